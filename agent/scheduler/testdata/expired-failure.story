# A search that said "not installed" long ago says nothing any more, and voids what was known before it: the node is searched again.
node a b
option fencing-enabled false
primitive db failure-timeout=60s
history db b monitor 7
history db a start 0
history db a monitor 5
after 2m
plan
----
monitor db on a: its state there is unknown
start db on a: no node is preferred, and this one is the least loaded
    after monitor db on a
# db starts on a: no node is preferred, and this one is the least loaded

# What failed on a node that is gone may still be there, however long ago it failed, and though the node had asked to leave.
anew
node a b
option fencing-enabled true
primitive power class=stonith
primitive db failure-timeout=60s op.monitor=10s
history db b monitor 7
history db a monitor:10000 1
leave a
lose a
after 2m
plan
----
reboot  on a: it was lost before its shutdown was complete
monitor power on b: its state there is unknown
start power on b: it is the only eligible node
    after monitor power on b
    after reboot  on a
start db on b: it is the only eligible node
    after reboot  on a
monitor db every 10000ms on b: it is not monitored yet
    after reboot  on a
    after start db on b
# no resources are placed on a: its state is unknown (it was lost before its shutdown was complete)
# power starts on b: it is the only eligible node
# db moves from a to b: a is unavailable: its state is unknown (it was lost before its shutdown was complete)

# A fail count is cleared when all that failed has expired, also what failed since and was not counted.
anew
node a
option fencing-enabled false
primitive web failure-timeout=60s
history web a start 0
count web a monitor_0 2
attribute a last-failure-web#monitor_0 1000000
after 10s
history web a monitor:10000 1
after 10m
plan
----
cancel web every 10000ms on a: it is no longer needed
clear_failcount web on a: the failures of web on a have expired
# web stays on a: it is the only eligible node
