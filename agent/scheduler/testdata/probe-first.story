# What restarts for another stops only when it is known where that is, on remote nodes as well.
node a
option fencing-enabled false
primitive store
clone stores store
primitive app
remote far
order stores app
history store a monitor 7
history app a start 0
history far a monitor 7
plan
----
monitor store:0 on far: its state there is unknown
    after start far on a
monitor app on far: its state there is unknown
    after start far on a
start store:0 on far: no node is preferred, and this one is the least loaded
    after monitor store:0 on far
    after start far on a
    after stop app on a
start store:1 on a: it is the only eligible node
    after monitor store:0 on far
    after stop app on a
stop app on a: it moves to far
    after monitor store:0 on far
    after start far on a
start app on far: no node is preferred, and this one is the least loaded
    after monitor app on far
    after monitor store:0 on far
    after start far on a
    after start store:0 on far
    after start store:1 on a
    after stop app on a
start far on a: it is the only eligible node
# store:0 starts on far: no node is preferred, and this one is the least loaded
# store:1 starts on a: it is the only eligible node
# app moves from a to far: far scores 0, a scores 0
# far starts on a: it is the only eligible node

# What leaves one remote node for another waits until that is there.
anew
node a
option fencing-enabled false
primitive app
remote far
remote near
run
standby far on
fail near a monitor 1
plan
----
stop app on far: it moves to near
    after start near on a
start app on near: no node is preferred, and this one is the least loaded
    after start near on a
    after stop app on far
stop near on a: it failed: monitor on a: error
start near on a: it is the only eligible node
    after stop near on a
# no resources are placed on far: it is in standby
# app moves from far to near: far is unavailable: it is in standby
# far stays on a: it is the only eligible node
# near restarts on a: it failed: monitor on a: error

# While the source of the last migration is to be fenced, the next move is a restart.
anew
node a b c
primitive power class=stonith
primitive vm allow-migrate=true
run
history vm c migrate_to 0 target=b at=999000
history vm b migrate_from 0 source=c at=999010
lose c
standby b on
plan
----
reboot  on c: peer is no longer part of the cluster
stop vm on b: it moves to a
start vm on a: it is the only eligible node
    after reboot  on c
    after stop vm on b
# no resources are placed on b: it is in standby
# no resources are placed on c: its state is unknown (peer is no longer part of the cluster)
# power stays on a: it is the only eligible node
# vm moves from b to a: b is unavailable: it is in standby
