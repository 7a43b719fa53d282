# What is ordered after a bundle keeps running when the bundle loses a replica elsewhere.
node a b
option fencing-enabled false
primitive db
bundle box 2 db
primitive web
locate web a 100
order box web
run
standby b on
plan
----
stop box-podman-1 on b: no node can run it (a: another instance is already placed there; b: it is in standby; box-0: no constraint allows it (symmetric-cluster is false); box-1: no constraint allows it (symmetric-cluster is false))
    after stop box-1 on b
stop box-1 on b: it moves to a
    after stop db:1 on box-1
stop db:1 on box-1: no node can run it (a: no constraint allows it (symmetric-cluster is false); box-0: no constraint allows it (symmetric-cluster is false); box-1: constraints give it a score of 501)
blocked: start box-1 on a: box-podman-1 start is blocked: there is no node to run it on
# no resources are placed on b: it is in standby
# db:0 stays on box-0: it is the only eligible node
# db:1 stops on box-1: no node can run it (a: no constraint allows it (symmetric-cluster is false); box-0: no constraint allows it (symmetric-cluster is false); box-1: constraints give it a score of 501)
# box-podman-0 stays on a: it is the only eligible node
# box-0 stays on a: it is the only eligible node
# box-podman-1 stops on b: no node can run it (a: another instance is already placed there; b: it is in standby; box-0: no constraint allows it (symmetric-cluster is false); box-1: no constraint allows it (symmetric-cluster is false))
# box-1 should move from b to a (b is unavailable: it is in standby) but cannot start there: box-podman-1 start is blocked: there is no node to run it on
# web stays on a: it is the only eligible node

# It also keeps running when that replica returns.
run
standby b off
plan
----
start box-podman-1 on b: it is the only eligible node
monitor box-podman-1 every 60000ms on b: it is not monitored yet
    after start box-podman-1 on b
start box-1 on b: the node has the highest score, 10000
    after start box-podman-1 on b
monitor box-1 every 30000ms on b: it is not monitored yet
    after start box-1 on b
start db:1 on box-1: it is the only eligible node
    after start box-1 on b
    after start box-podman-1 on b
# db:0 stays on box-0: it is the only eligible node
# db:1 starts on box-1: it is the only eligible node
# box-podman-0 stays on a: no node is preferred, and this one is the least loaded
# box-0 stays on a: the node has the highest score, 10000
# box-podman-1 starts on b: it is the only eligible node
# box-1 starts on b: the node has the highest score, 10000
# web stays on a: the node has the highest score, 100

# The host of a container may be a guest, whose history comes after that of the container's node.
anew
node a
option fencing-enabled false
primitive db
bundle box 1 db
run
primitive vm remote-node=guest
run
locate box guest INFINITY
run

# What runs in a container is left alone when its host is in maintenance, wherever the connection runs.
anew
node a
option fencing-enabled false
remote far
primitive db
bundle box 1 db
locate box far INFINITY
run
maintenance far on
meta db target-role=Stopped
plan
----
cancel box-podman-0 every 60000ms on far: it is in maintenance
# no resources are placed on far: it is in maintenance, so its resources are left as they are
# no resources are placed on box-0: it is in maintenance, so its resources are left as they are
# far stays on a: it is the only eligible node
# db:0 is left as it is on box-0: it is not managed
# box-podman-0 is left as it is on far: it is not managed
# box-0 stays on a: it is the only eligible node
# box-0 cannot run on far: the connection to far, which hosts box-podman-0, runs on another node
# box-0 cannot run on box-0: the connection to far, which hosts box-podman-0, runs on another node
