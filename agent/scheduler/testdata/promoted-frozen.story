# Without quorum, and with no-quorum-policy=freeze, nobody is promoted, and nobody stops either.
node a b c
option no-quorum-policy freeze
primitive power class=stonith
primitive db op.monitor=10s
clone dbs db promotable=true
score a db 50
score b db 40
score c db 60
run
lose c
quorum no
plan
----
nothing to do
blocked: promote db:0 on a: there is no quorum, and no-quorum-policy is freeze
blocked: stop db:2 on c: c must be fenced first, which is not possible: there is no quorum
blocked: demote db:2 on c: c must be fenced first, which is not possible: there is no quorum
# no resources are placed on c: its state is unknown (peer is no longer part of the cluster)
# power stays on a: no node is preferred, and this one is the least loaded
# db:0 is not promoted on a: there is no quorum, and no-quorum-policy is freeze
# db:1 stays on b: it is the only eligible node
# db:2 stops on c: no node can run it (a: another instance is already placed there; b: another instance is already placed there; c: its state is unknown (peer is no longer part of the cluster))

# Where the unpromoted role belongs to a place, another instance is promoted.
anew
node a b
option fencing-enabled false
primitive backup
primitive db
clone dbs db promotable=true
colocate dbs:Unpromoted backup INFINITY
locate backup a 900
score a db 50
score b db 40
run
plan
----
nothing to do
# backup stays on a: the node has the highest score, 900
# db:0 stays on a: the node has the highest score, 51
# db:1 stays on b: it is the only eligible node
