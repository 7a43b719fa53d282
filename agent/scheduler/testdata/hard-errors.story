# No other instance starts where the stop of one said that nothing is installed.
node a b
primitive power class=stonith
primitive web op.stop=0/restart
clone webs web clone-max=3
run
fail web a stop 5
plan
----
stop web:0 on a: no node may run it (a: it did not stop there; b: another instance has its place there)
# power stays on a: no node is preferred, and it is the least loaded
# web:0 stops on a: no node may run it (a: it did not stop there; b: another instance has its place there)
# web:0 cannot run on a: it did not stop there
# web:1 stays on b: it is the only node that may run it
# web:1 cannot run on a: stop says not installed
# web:2 is not running: no node may run it (a: stop says not installed; b: another instance has its place there)
# web:2 cannot run on a: stop says not installed

# A clone that its agent does not accept draws nothing to the node that it prefers.
anew
node a b
option fencing-enabled false
primitive web
clone webs web
primitive ip
colocate webs ip INFINITY
run
locate webs b 100
fail web a monitor 6
plan
----
stop web:0 on a: its configuration is not accepted by its agent
# web:0 stops on a: its configuration is not accepted by its agent
# web:1 is not running: its configuration is not accepted by its agent
# ip stays on a: no node is preferred, and it is the least loaded
