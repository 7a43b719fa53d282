# Where resources are locked to nodes that shut down, what runs on a node that is leaving is locked to it already. Clones never are.
node a b
option fencing-enabled false
option shutdown-lock true
primitive disk
primitive web
clone webs web clone-max=1
locate disk a 10
locate webs a 10
run
leave a
plan
----
stop disk on a: no node can run it (a: it is shutting down; b: it is locked to a, which is shutting down)
stop web:0 on a: it moves to b
start web:0 on b: it is the only eligible node
    after stop web:0 on a
do_shutdown  on a: a is shutting down
    after stop disk on a
    after stop web:0 on a
# no resources are placed on a: it is shutting down
# disk stops on a: no node can run it (a: it is shutting down; b: it is locked to a, which is shutting down)
# disk cannot run on b: it is locked to a, which is shutting down
# web:0 moves from a to b: a is unavailable: it is shutting down
# web:1 is not running: the clone already has its maximum number of instances

# A lock is over when its resource was started elsewhere.
anew
node a b
option fencing-enabled false
option shutdown-lock true
primitive disk
history disk a stop 0
history disk b start 0
lock disk a
plan
----
lrm_delete disk on a: the shutdown lock of disk to a has ended: it was started elsewhere
# disk stays on b: no node is preferred, and this one is the least loaded

# It stays locked to the node that was shut down with it, until the limit has passed.
anew
node a b
option fencing-enabled false
option shutdown-lock true
option shutdown-lock-limit 10min
primitive disk
locate disk a 100
run
leave a
run
plan
----
nothing to do
# no resources are placed on a: it is offline
# disk is not running: no node can run it (a: it is offline; b: it is locked to a, which is shutting down)
# disk cannot run on b: it is locked to a, which is shutting down
again in 10m1s

after 11m
plan
----
lrm_delete disk on a: the shutdown lock of disk to a has ended: it has expired
start disk on b: it is the only eligible node
# no resources are placed on a: it is offline
# disk starts on b: it is the only eligible node

# Without fencing, nobody makes sure that what a node had when it went has ended: it waits for its node as well.
anew
node a b
option fencing-enabled false
option shutdown-lock true
option shutdown-lock-limit 10min
primitive disk
locate disk a 100
run
leave a
lose a
plan
----
nothing to do
# no resources are placed on a: it is offline
# disk is not running: no node can run it (a: it is offline; b: it is locked to a, which is shutting down)
# disk cannot run on b: it is locked to a, which is shutting down
again in 10m1s

# What runs on a node that is lost after all is recovered from it; the lock is over.
anew
node a b
option shutdown-lock true
primitive power class=stonith
primitive db
history power b start 0
history db a start 0
history db b monitor 7
lock db a
lose a
plan
----
reboot  on a: peer is no longer part of the cluster
lrm_delete db on a: the shutdown lock of db to a has ended: a will be fenced
start db on b: it is the only eligible node
    after reboot  on a
# no resources are placed on a: its state is unknown (peer is no longer part of the cluster)
# power stays on b: it is the only eligible node
# db moves from a to b: a is unavailable: its state is unknown (peer is no longer part of the cluster)

# A container is locked to its node with what runs in it.
anew
node a b
option fencing-enabled false
option shutdown-lock true
primitive box
primitive app container=box
history box b monitor 7
history app a start 0
leave a
lose a
plan
----
nothing to do
# no resources are placed on a: it is offline
# box is not running: no node can run it (a: it is offline; b: it is locked to a, which is shutting down)
# box cannot run on b: it is locked to a, which is shutting down
# app is not running: constraint #within-box colocates it with box, which is not running: no node can run it (a: it is offline; b: it is locked to a, which is shutting down)
# app cannot run on b: it is locked to a, which is shutting down

# The lock also holds in a plan that is made after the stop, and before the node has left.
anew
node a b
option fencing-enabled false
option shutdown-lock true
primitive disk
locate disk a 100
run
leave a
history disk a stop 0
plan
----
do_shutdown  on a: a is shutting down
# no resources are placed on a: it is shutting down
# disk is not running: no node can run it (a: it is shutting down; b: it is locked to a, which is shutting down)
# disk cannot run on b: it is locked to a, which is shutting down

# What has moved before locks were enabled is not locked to its former node by a later stop.
anew
node a b
option fencing-enabled false
primitive disk
locate disk a 100
run
leave a
run
option shutdown-lock true
plan
----
lrm_delete disk on a: the shutdown lock of disk to a has ended: it was started elsewhere
# no resources are placed on a: it is offline
# disk stays on b: it is the only eligible node
