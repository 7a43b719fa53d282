# A connection that could not be made has lost nothing: it is tried again, and nobody is fenced for it.
node a b
primitive fence class=stonith
remote far op.monitor=20s migration-threshold=3
locate far a 10
run
fail far a start 1
plan
----
stop far on a: it moves to b
start far on b: it is the only eligible node
    after stop far on a
monitor far every 20000ms on b: it is not monitored yet
    after start far on b
    after stop far on a
# no resources are placed on far: it is offline
# fence stays on b: no node is preferred, and this one is the least loaded
# far moves from a to b: it is banned from a: it failed there, and is not retried until the failure is cleaned up
# far cannot run on a: it failed there, and is not retried until the failure is cleaned up

# Where the machines answer that nothing of the cluster runs there, nobody is fenced either: somebody has to install it first.
anew
node a
primitive fence class=stonith
remote far op.monitor=20s
run
fail far a start 5
plan
----
stop far on a: no node can run it (a: start reported: not installed; far: it is offline)
# no resources are placed on far: it is offline
# fence stays on a: it is the only eligible node
# far stops on a: no node can run it (a: start reported: not installed; far: it is offline)
# far cannot run on a: start reported: not installed
