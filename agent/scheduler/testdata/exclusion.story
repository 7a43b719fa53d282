# A promotion waits for the probe of the primary, although the plan starts no instance.
node a b
primitive db
clone c db promotable=true
score a db 10
score b db 5
run
maintenance a on
forget db a
plan
----
monitor db:0 on a: its state there is unknown
promote db:0 on b: it was chosen for promotion here
    after monitor db:0 on a
# no resources are placed on a: it is in maintenance, so its resources are left as they are
# db:0 is promoted on b
# db:1 is not running: no node can run it (a: it is in maintenance, so its resources are left as they are; b: another instance is already placed there)

# The guest of an unmanaged container is not taken for stopped when its connection fails.
anew
node a b
primitive vm remote-node=inside
primitive web
locate web inside 10
run
meta vm maintenance=true
fail inside a monitor:30000 1
locate web b 100
plan
----
stop web on inside: it moves to b
    after start inside on a
start web on b: the node has the highest score, 100
    after stop web on inside
stop inside on a: it failed: monitor on a: error
start inside on a: it is the only eligible node
    after stop inside on a
monitor inside every 30000ms on a
    after start inside on a
    after stop inside on a
# vm is left as it is on a: it is not managed
# web moves from inside to b: b scores 100, inside scores 10
# inside restarts on a: it failed: monitor on a: error

# A promotion waits for the probe of the connection behind which the primary was.
anew
node a
remote far
primitive db
clone c db promotable=true
score a db 5
run
score far db 10
run
meta far is-managed=false
forget far a
forget db far
plan
----
monitor far on a: its state there is unknown
promote db:0 on a: it was chosen for promotion here
    after monitor far on a
# no resources are placed on far: it is offline
# far is not started: it is not managed
# db:0 is promoted on a
# db:1 is not running: no node can run it (a: another instance is already placed there; far: it is offline)

# A guest that is ordered after the promotion is probed before it restarts.
anew
node a b
primitive db
clone c db promotable=true clone-max=2
primitive vm remote-node=inside
locate c inside -INFINITY
order c:promote vm
score a db 5
score b db 10
run
score b db 1
forget db b
forget db inside
plan
----
monitor db:1 on b: its state there is unknown
monitor db:0 on inside: its state there is unknown
promote db:0 on a: it was chosen for promotion here
    after monitor db:0 on inside
    after monitor db:1 on b
    after start db:1 on b
start db:1 on b: it is the only eligible node
    after monitor db:0 on inside
    after monitor db:1 on b
stop vm on a: c is promoted
    after stop inside on a
start vm on a: c is promoted
    after monitor db:0 on inside
    after monitor db:1 on b
    after promote db:0 on a
    after start db:1 on b
    after stop inside on a
    after stop vm on a
stop inside on a: vm stops
    after monitor db:0 on inside
start inside on a: vm starts
    after start vm on a
    after stop inside on a
monitor inside every 30000ms on a: inside starts
    after start inside on a
    after stop inside on a
# db:0 is promoted on a
# db:0 cannot run on inside: constraint l-c-inside
# db:1 starts on b: it is the only eligible node
# db:1 cannot run on inside: constraint l-c-inside
# vm restarts on a: c is promoted
# inside restarts on a: vm stops

# A guest that migrates takes its services along, so it is probed first.
anew
node a b
primitive vm remote-node=inside allow-migrate=true
primitive web
locate web inside 10
run
locate web b 100
standby a on
locate vm b 100
forget web inside
plan
----
monitor web on inside: its state there is unknown
stop vm on a: it moves to b
    after migrate_from vm on b
    after stop inside on a
start web on b: the node has the highest score, 100
    after monitor web on inside
stop inside on a: it moves to b
    after monitor web on inside
start inside on b: it is the only eligible node
    after migrate_from vm on b
    after stop inside on a
    after stop vm on a
monitor inside every 30000ms on b: it is not monitored yet
    after start inside on b
    after stop inside on a
migrate_from vm on b: it migrates live from a
    after migrate_to vm on a
migrate_to vm on a: it migrates live to b
    after stop inside on a
# no resources are placed on a: it is in standby
# vm migrates live from a to b: a is unavailable: it is in standby
# web starts on b: the node has the highest score, 100
# inside moves from a to b: a is unavailable: it is in standby

# Without the history of its container, a guest counts as lost only once the probe has confirmed that.
anew
node a b
primitive vm remote-node=inside
primitive web
locate web inside 10
run
locate web b 100
forget vm a
plan
----
monitor vm on a: its state there is unknown
start vm on a: no node is preferred, and this one is the least loaded
    after monitor vm on a
    after stop inside on a
start web on b: the node has the highest score, 100
    after monitor vm on a
stop inside on a: vm starts
    after monitor vm on a
start inside on a: vm starts
    after monitor vm on a
    after start vm on a
    after stop inside on a
monitor inside every 30000ms on a: inside starts
    after start inside on a
    after stop inside on a
# vm starts on a: no node is preferred, and this one is the least loaded
# web moves from inside to b: b scores 100, inside scores 10
# inside restarts on a: vm starts

# No instance is promoted beside a group that is partly promoted on a node in maintenance.
anew
node a b
primitive disk
primitive db
group g disk db
clone c g promotable=true
score a disk 10
score b disk 5
run
history db a demote 0
maintenance a on
plan
----
nothing to do
blocked: promote disk:1 on b: disk:0 cannot be demoted on a
blocked: promote db:1 on b: disk:1 promote is blocked: disk:0 cannot be demoted on a
# no resources are placed on a: it is in maintenance, so its resources are left as they are
# disk:0 is left as it is on a: it is not managed
# db:0 is left as it is on a: it is not managed
# disk:1 is not promoted on b: disk:0 cannot be demoted on a
# db:1 is not promoted on b: disk:1 promote is blocked: disk:0 cannot be demoted on a

# No instance is promoted beside one whose demotion failed, and that cannot be stopped.
anew
node a b
primitive db
clone c db promotable=true
score a db 10
score b db 5
run
fail db a demote 1
maintenance a on
plan
----
nothing to do
blocked: promote db:1 on b: db:0 cannot be demoted on a
# no resources are placed on a: it is in maintenance, so its resources are left as they are
# db:0 is left as it is on a: it is not managed
# db:1 is not promoted on b: db:0 cannot be demoted on a

# A guest that fails takes its services down without an ordering loop, although they are ordered after its container.
anew
node a
primitive vm remote-node=inside
primitive web
order vm web
locate web inside 10
run
fail vm a monitor:10000 1
plan
----
stop vm on a: it failed: monitor on a: error
    after stop inside on a
start vm on a: it is the only eligible node
    after cancel vm every 10000ms on a
    after stop inside on a
    after stop vm on a
cancel vm every 10000ms on a: it is no longer needed
    after stop vm on a
clear_failcount vm on a: the definition of vm has changed
    after stop vm on a
start web on inside: vm starts
    after start inside on a
    after start vm on a
    after stop vm on a
stop inside on a: vm stops
start inside on a: vm starts
    after start vm on a
    after stop inside on a
    after stop vm on a
monitor inside every 30000ms on a: inside starts
    after start inside on a
    after stop inside on a
# vm restarts on a: it failed: monitor on a: error
# web restarts on inside: vm stops
# inside restarts on a: vm stops

# A group stops after the instances that depend on it, although one of them is in maintenance and stays.
anew
node a b
primitive fs
group g fs
primitive app
clone c app
order g c
locate g a 10
run
maintenance b on
param fs size=2
plan
----
stop fs on a: its parameters changed
    after stop app:0 on a
start fs on a: it is the only eligible node
    after stop app:0 on a
    after stop fs on a
stop app:0 on a: g stops
start app:0 on a: g starts
    after start fs on a
    after stop app:0 on a
    after stop fs on a
# no resources are placed on b: it is in maintenance, so its resources are left as they are
# fs restarts on a: its parameters changed
# app:0 restarts on a: g stops
# app:1 is left as it is on b: it is not managed

# A healthy group does not stop under a dependent that cannot.
anew
node a b
primitive fs
group g fs
primitive app
order g app
locate g a 10
locate app b 10
run
pending b
meta g target-role=Stopped
plan
----
nothing to do
blocked: stop fs on a: app stop is blocked: b is joining or unreachable
blocked: stop app on b: b is joining or unreachable
blocked: start app on a: g start is blocked: fs cannot run
# no resources are placed on b: it is joining or unreachable
# fs stops on a: its target-role is Stopped
# app should move from b to a (b is unavailable: it is joining or unreachable) but cannot start there: g start is blocked: fs cannot run
