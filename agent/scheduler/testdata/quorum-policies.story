# With no-quorum-policy=fence, a partition that is not known to have had quorum stops its resources, and fences no node.
node a b c d e
option no-quorum-policy fence
primitive power class=stonith
primitive web
run
lose c
lose d
lose e
quorum no
plan
----
stop power on a: there is no quorum
stop web on b: there is no quorum
blocked: start power on a: there is no quorum
blocked: start web on b: there is no quorum
# no resources are placed on c: its state is unknown (peer is no longer part of the cluster)
# no resources are placed on d: its state is unknown (peer is no longer part of the cluster)
# no resources are placed on e: its state is unknown (peer is no longer part of the cluster)
# power stops on a: there is no quorum
# web stops on b: there is no quorum

# With no-quorum-policy=demote, the primary is demoted, the instances keep running, and all else stops.
anew
node a b
option fencing-enabled false
option no-quorum-policy demote
primitive db
clone dbs db promotable=true
primitive web
score a db 10
score b db 5
run
quorum no
plan
----
demote db:0 on a: it does not keep this role here
stop web on a: there is no quorum
blocked: start web on a: there is no quorum
# db:0 is demoted on a
# db:1 stays on b: it is the only eligible node
# web stops on a: there is no quorum

# No other instance is promoted in its place.
do
score b db 20
plan
----
nothing to do
blocked: start web on a: there is no quorum
# db:0 stays on a: it is the only eligible node
# db:1 stays on b: the node has the highest score, 21
# web should start on a but cannot: there is no quorum
