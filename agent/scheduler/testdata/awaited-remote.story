# After a start from a stale log, a remote node may run anything. Nothing starts until it is connected, even if its connection is disabled.
node a b
primitive power class=stonith
remote far op.monitor=10s
run
meta far target-role=Stopped
run
primitive web
attribute far #awaited true
plan
----
monitor web on a: its state there is unknown
monitor web on b: its state there is unknown
monitor web on far: its state there is unknown
    after start far on a
start far on a: no node is preferred, and this one is the least loaded
monitor far every 10000ms on a: it is not monitored yet
    after start far on a
blocked: start web on far: it may be active on remote node far, which has yet to connect: if its connection cannot start, run `paceline node fence far`
# power stays on b: no node is preferred, and this one is the least loaded
# far starts on a: no node is preferred, and this one is the least loaded
# web should start on far but cannot: it may be active on remote node far, which has yet to connect: if its connection cannot start, run `paceline node fence far`

# If the connection fails, the node is fenced before anything starts.
fail far a start 1
plan
----
reboot  on far: it cannot be connected, and may run resources of which this cluster has no record
monitor web on a: its state there is unknown
monitor web on b: its state there is unknown
stop far on a: it moves to b
start far on b: it is the only eligible node
    after reboot  on far
    after stop far on a
monitor far every 10000ms on b: it is not monitored yet
    after start far on b
    after stop far on a
start web on a: no node is preferred, and this one is the least loaded
    after monitor web on a
    after monitor web on b
    after reboot  on far
# no resources are placed on far: its state is unknown (it cannot be connected, and may run resources of which this cluster has no record)
# power stays on b: no node is preferred, and this one is the least loaded
# far moves from a to b: it is banned from a: it failed there, and is not retried until the failure is cleaned up
# far cannot run on a: it failed there, and is not retried until the failure is cleaned up
# web starts on a: no node is preferred, and this one is the least loaded
