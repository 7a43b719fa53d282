# Replicas move to a host that is better; one goes, and the other stays.
node a b c
option fencing-enabled false
primitive web
bundle pod 2 web
run
locate pod c 400
plan
----
stop pod-podman-0 on a: it moves to c
    after stop pod-0 on a
start pod-podman-0 on c: the node has the highest score, 400
    after stop pod-podman-0 on a
    after stop web:0 on pod-0
monitor pod-podman-0 every 60000ms on c: it is not monitored yet
    after start pod-podman-0 on c
    after stop pod-podman-0 on a
stop pod-0 on a: it moves to c
    after stop web:0 on pod-0
start pod-0 on c: the node has the highest score, 10000
    after start pod-podman-0 on c
    after stop pod-0 on a
monitor pod-0 every 30000ms on c: it is not monitored yet
    after start pod-0 on c
    after stop pod-0 on a
stop web:0 on pod-0: pod-0 stops
start web:0 on pod-0: pod-podman-0 starts
    after start pod-0 on c
    after start pod-podman-0 on c
    after stop pod-podman-0 on a
    after stop web:0 on pod-0
# web:0 restarts on pod-0: pod-0 stops
# web:1 stays on pod-1: it is the only eligible node
# pod-podman-0 moves from a to c: c scores 400, a scores 0
# pod-0 moves from a to c: c scores 10000, a scores 0
# pod-podman-1 stays on b: no node is preferred, and this one is the least loaded
# pod-1 stays on b: the node has the highest score, 10000

# A stop that is to be tried again costs no node.
anew
node a b
primitive power class=stonith
primitive web op.stop=0/restart
run
fail web b stop 1
plan
----
stop web on b: it moves to a
start web on a: it is the only eligible node
    after stop web on b
# power stays on a: no node is preferred, and this one is the least loaded
# web moves from b to a: it is banned from b: its stop failed there
# web cannot run on b: its stop failed there

# Where a whole group is to be blocked, all of it is; else what comes after the member that is active twice stops.
anew
node a b
option fencing-enabled false
primitive lease multiple-active=block
primitive queue
group inbox lease queue
run
history lease b start 0
plan
----
stop queue on a: lease start is blocked: it is blocked by a failure: it is active on 2 nodes, and multiple-active is block
blocked: start queue on a: lease start is blocked: it is blocked by a failure: it is active on 2 nodes, and multiple-active is block
blocked: stop lease on a: it failed and is blocked: it is active on 2 nodes, and multiple-active is block
# lease is blocked on a: it is active on 2 nodes, and multiple-active is block; stop all copies but one, then refresh it
# queue stops on a: lease start is blocked: it is blocked by a failure: it is active on 2 nodes, and multiple-active is block

# The preferred host goes to the replica that is there. The other one stays, although a new host has less load.
anew
node a b
option fencing-enabled false
primitive web
primitive db
primitive log
bundle pod 2 web
locate db a INFINITY
locate log b INFINITY
run
node c
locate pod b 400
plan
----
monitor db on c: its state there is unknown
monitor log on c: its state there is unknown
monitor pod-podman-0 on c: its state there is unknown
monitor pod-0 on c: its state there is unknown
monitor pod-podman-1 on c: its state there is unknown
monitor pod-1 on c: its state there is unknown
# db stays on a: the node has the highest score, INFINITY
# log stays on b: the node has the highest score, INFINITY
# web:0 stays on pod-0: it is the only eligible node
# web:1 stays on pod-1: it is the only eligible node
# pod-podman-0 stays on a: no node is preferred, and this one is the least loaded
# pod-0 stays on a: the node has the highest score, 10000
# pod-podman-1 stays on b: the node has the highest score, 400
# pod-1 stays on b: the node has the highest score, 10000
