# A move that a blocked instance prevents stops nothing.
node a b c
option fencing-enabled false
primitive base
primitive disk
clone disks disk
order base disks
locate base a 1
run
fail disk b stop 1
locate base c 100
plan
----
nothing to do
blocked: stop disk:1 on b: it failed and is blocked: stop on b: error
# base stays on a: its move is blocked: disks stop is blocked: disk:1 stop is blocked: it is blocked by a failure: stop on b: error
# disk:0 stays on a: the node has the highest score, 1
# disk:1 is blocked on b: stop on b: error; fix the cause, then clean up the failure
# disk:2 stays on c: the node has the highest score, 1

# An instance that cannot be restarted is no reason to restart what is ordered after its clone.
anew
node a b
option fencing-enabled false
primitive disk op.monitor=10s
clone disks disk
primitive web
clone webs web
order disks webs
run
fail web b stop 1
fail disk b monitor:10000 1
run

# Nor is a group that cannot start its other members.
anew
node a b
option fencing-enabled false
primitive disk op.monitor=10s/block
group store disk fs
clone stores store
primitive web
clone webs web
order stores webs
run
history fs a stop 0
fail disk a monitor:10000 1
run

# An instance whose promotion is blocked is monitored in the role that it keeps.
anew
node a
option fencing-enabled false
primitive base target-role=Stopped
primitive db op.monitor=10s op.monitor=9s//Promoted
clone dbs db promotable=true
order base dbs:promote
score a db 10
history base a monitor 7
history db a start 0
plan
----
monitor db:0 every 10000ms on a: it is not monitored yet
blocked: promote db:0 on a: base start is blocked: there is no node to run it on
# base is not running: its target-role is Stopped
# db:0 is not promoted on a: base start is blocked: there is no node to run it on

# That monitor is not cancelled for the promotion.
do
plan
----
nothing to do
blocked: promote db:0 on a: base start is blocked: there is no node to run it on
# base is not running: its target-role is Stopped
# db:0 is not promoted on a: base start is blocked: there is no node to run it on

# So is a primary that cannot be demoted.
anew
node a
option fencing-enabled false
primitive db op.monitor=10s op.monitor=9s//Promoted
primitive web
group stack db web
clone stacks stack promotable=true
score a db 10
run
meta web is-managed=false
meta db target-role=Unpromoted
plan
----
nothing to do
blocked: demote db:0 on a: web:0 is not managed
# db:0 is demoted on a
# web:0 is left as it is on a: it is not managed

# An instance does not stop under a resource that cannot stop, unless its ticket is lost.
anew
node a b
option fencing-enabled false
primitive disk
clone disks disk
ticket disks t stop
granted t yes
primitive web
locate web a 1
order disks web
run
meta web is-managed=false
standby a on
plan
----
nothing to do
blocked: stop disk:0 on a: web still runs there, and cannot be stopped
# no resources are placed on a: it is in standby
# disk:0 stops on a: no node can run it (a: it is in standby; b: another instance is already placed there)
# disk:1 stays on b: it is the only eligible node
# web is left as it is on a: it is not managed

granted t no
plan
----
stop disk:0 on a: ticket t is not granted here
stop disk:1 on b: ticket t is not granted here
# no resources are placed on a: it is in standby
# disk:0 stops on a: ticket t is not granted here
# disk:1 stops on b: ticket t is not granted here
# web is left as it is on a: it is not managed

# A primary that could not be promoted now is monitored all the same.
anew
node a
option fencing-enabled false
primitive base target-role=Stopped
primitive db op.monitor=9s//Promoted
clone dbs db promotable=true
order base dbs:promote
score a db 10
history base a monitor 7
history db a promote 0
plan
----
monitor db:0 every 9000ms on a: it is not monitored yet
# base is not running: its target-role is Stopped
# db:0 stays on a: it is the only eligible node
