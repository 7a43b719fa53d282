# A resource does not take the capacity of what it is ordered after.
node a
option fencing-enabled false
option placement-strategy utilization
capacity a cpu 4
primitive base needs.cpu=1
primitive db needs.cpu=2 resource-stickiness=1
primitive web needs.cpu=2 resource-stickiness=1
group stack db web
order base stack
run
plan
----
nothing to do
# base stays on a: it is the only eligible node
# db stays on a: it is the only eligible node
# web is not running: no node can run it (a: not enough capacity left)

# A clone keeps its rank when it loses an instance.
anew
node a b
option fencing-enabled false
option placement-strategy utilization
capacity a cpu 4
capacity b cpu 2
primitive disk needs.cpu=2
clone disks disk
primitive db needs.cpu=1
primitive web needs.cpu=2
group stack db web
locate disks b INFINITY
locate stack a 10
run

# A resource does not follow an optional dependent to a node where only one of them fits.
anew
node a b
option fencing-enabled false
option placement-strategy utilization
capacity a cpu 3
capacity b cpu 3
primitive db needs.cpu=2 resource-stickiness=100
primitive web needs.cpu=2 resource-stickiness=100
primitive log resource-stickiness=200
group stack web log
colocate stack db 50
run

# A resource does not flee from a dependent that has to follow it.
anew
node a b
option fencing-enabled false
primitive db resource-stickiness=INFINITY
primitive web resource-stickiness=INFINITY
primitive log resource-stickiness=INFINITY
group stack web log
colocate stack db -100
colocate stack db INFINITY
run
