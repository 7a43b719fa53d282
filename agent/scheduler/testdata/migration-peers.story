# An abandoned migration to a remote node is stopped there.
node a
option fencing-enabled false
remote far
primitive vm allow-migrate=true
locate vm a 100
run
history vm a migrate_to 1 target=far at=2000000
plan
----
stop vm on far: it moves to a
stop vm on a: it failed: migrate_to on a: error
start vm on a: the node has the highest score, 100
    after stop vm on a
    after stop vm on far
# far stays on a: it is the only eligible node
# vm is active on far and a at the same time; it is stopped everywhere, then started on one node (multiple-active=stop_start)

# That waits for the connection if it has to be made again.
anew
node a
primitive power class=stonith
remote far
primitive vm allow-migrate=true
locate vm a 100
run
history vm a migrate_to 0 target=far at=2000000
history far a stop 0
plan
----
start far on a: it is the only eligible node
stop vm on far: it moves to a
    after start far on a
stop vm on a: it failed: migrate_to on a: exit code 0
start vm on a: the node has the highest score, 100
    after start far on a
    after stop vm on a
    after stop vm on far
# power stays on a: it is the only eligible node
# far starts on a: it is the only eligible node
# vm is active on far and a at the same time; it is stopped everywhere, then started on one node (multiple-active=stop_start)

# Nothing is done on a target in maintenance, and the resource starts nowhere else.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm b monitor 7 at=1
history vm a start 0 at=2
history vm a migrate_to 1 target=b at=3
maintenance b on
plan
----
nothing to do
# no resources are placed on b: it is in maintenance, so its resources are left as they are
# vm is left as it is on b: it is not managed

# The remainder on a source in maintenance is left until that ends.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm a migrate_to 0 target=b at=3
history vm b migrate_from 0 source=a at=4
maintenance a on
plan
----
nothing to do
# no resources are placed on a: it is in maintenance, so its resources are left as they are
# vm stays on b: it is the only eligible node

# A stop on the target in a later transition ends the migration, even within the same second.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
locate vm b 100
history vm a migrate_to 0 target=b at=3 transition=4
history vm b stop 0 at=3 transition=5
plan
----
stop vm on a: an incomplete migration left it there
start vm on b: the node has the highest score, 100
    after stop vm on a
# vm starts on b: the node has the highest score, 100
