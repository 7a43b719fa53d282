# A migration of which the second half never began: nobody knows in what state the machine is at its target. It is stopped there
# and started anew, once the source has let it go.
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm b monitor 7 at=1
history vm a start 0 at=2
history vm a migrate_to 0 target=b at=3
history vm a stop 0 at=4
plan
----
stop vm on b: its migration from a did not complete
start vm on b: no node is preferred, and this one is the least loaded
    after stop vm on b
# vm restarts on b: its migration from a did not complete

# While the source still has it, the migration goes on.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm b monitor 7 at=1
history vm a start 0 at=2
history vm a migrate_to 0 target=b at=3
locate vm b 100
plan
----
stop vm on a: it moves to b
    after migrate_from vm on b
migrate_from vm on b: it migrates live from a
# vm stays on b: the node has the highest score, 100

# Where the target tells nothing of it, it is searched for first.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm a start 0 at=2
history vm a migrate_to 0 target=b at=3
history vm a stop 0 at=4
plan
----
monitor vm on b: its state there is unknown
start vm on a: no node is preferred, and this one is the least loaded
    after monitor vm on b
# vm starts on a: no node is preferred, and this one is the least loaded

# The remainder of a migration is stopped first. The next plan migrates the resource again.
anew
node a b c
option fencing-enabled false
primitive vm allow-migrate=true
history vm c monitor 7 at=1
history vm a start 0 at=2
history vm a migrate_to 0 target=b at=3
history vm b migrate_from 0 source=a at=4
locate vm c 100
plan
----
stop vm on a: an incomplete migration left it there
# vm stays on b: no node is preferred, and this one is the least loaded

# A clock that was set back does not make an earlier monitor of the source a newer one: the source has let it go.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
history vm b monitor 7 at=10
history vm a start 0 at=8
history vm a monitor 0 interval=10 at=9
history vm a migrate_to 0 target=b at=3
plan
----
stop vm on a: an incomplete migration left it there
start vm on a: no node is preferred, and this one is the least loaded
    after stop vm on a
# vm starts on a: no node is preferred, and this one is the least loaded

# A clone's instance completes its migration too, although it now belongs on the source.
anew
node a b
option fencing-enabled false
primitive vm allow-migrate=true
clone vms vm clone-max=1
history vm b monitor 7 at=1
history vm a start 0 at=2
history vm a migrate_to 0 target=b at=3
locate vms a 100
plan
----
stop vm:0 on a: it moves to b
    after migrate_from vm:0 on b
migrate_from vm:0 on b: it migrates live from a
# vm:0 stays on b: no node is preferred, and this one is the least loaded
# vm:1 is not running: the clone already has its maximum number of instances

# A ban migrates the only instance of a clone.
anew
node a b c
option fencing-enabled false
primitive vm allow-migrate=true
clone vms vm clone-max=1
run
locate vms a -INFINITY
plan
----
stop vm:0 on a: it moves to b
    after migrate_from vm:0 on b
migrate_from vm:0 on b: it migrates live from a
    after migrate_to vm:0 on a
migrate_to vm:0 on a: it migrates live to b
# vm:0 migrates live from a to b: it is banned from a: constraint l-vms-a
# vm:0 cannot run on a: constraint l-vms-a
# vm:1 is not running: the clone already has its maximum number of instances
# vm:1 cannot run on a: constraint l-vms-a
