# No instance starts on a node that its clone dislikes, whoever likes that.
node a b
option fencing-enabled false
primitive web
clone webs web
primitive ip
locate webs b -10
locate ip b 500
colocate ip webs INFINITY
run
plan
----
nothing to do
# web:0 stays on a: it is the only eligible node
# web:1 is not running: no node can run it (a: another instance is already placed there; b: constraints give it a score of -INFINITY)
# ip stays on a: it is the only eligible node
# ip cannot run on b: constraint c-ip-webs colocates it with webs

# A resource does not give way to one that only wishes to be apart from it.
anew
node a b
option fencing-enabled false
primitive db
primitive log
locate log b -INFINITY
colocate log db -50
run
plan
----
nothing to do
# db stays on a: no node is preferred, and this one is the least loaded
# log stays on a: it is the only eligible node
# log cannot run on b: constraint l-log-b

# A wish to be apart from a role that is everywhere counts nowhere.
anew
node a b c
option fencing-enabled false
primitive db
clone dbs db promotable=true
primitive log
colocate log dbs:Unpromoted -20
run
plan
----
nothing to do
# db:0 stays on a: the node has the highest score, 1
# db:1 stays on b: the node has the highest score, 1
# db:2 stays on c: it is the only eligible node
# log stays on a: no node is preferred, and this one is the least loaded

# An instance that runs nowhere counts against every node.
anew
node a b c
option fencing-enabled false
primitive web
clone webs web
primitive log
colocate log webs 40
standby c on
run
plan
----
nothing to do
# no resources are placed on c: it is in standby
# web:0 stays on a: the node has the highest score, 1
# web:1 stays on b: it is the only eligible node
# web:2 is not running: no node can run it (a: another instance is already placed there; b: another instance is already placed there; c: it is in standby)
# log stays on a: no node is preferred, and this one is the least loaded

# Of two wishes about the same clone, that which draws counts first.
anew
node a b
option fencing-enabled false
primitive web
clone webs web
primitive log
colocate log webs -20
colocate log webs:Started 70
run
plan
----
nothing to do
# web:0 stays on a: the node has the highest score, 1
# web:1 stays on b: it is the only eligible node
# log stays on a: the node has the highest score, 50

# Of equal instances, that is promoted which is where the company of its clone likes to be.
anew
node a b
option fencing-enabled false
primitive db
clone dbs db promotable=true
primitive fs
primitive ip
group base fs ip
locate ip b 30
colocate dbs base 30
run
score a db 5
score b db 5
plan
----
promote db:1 on b: it was chosen for promotion here
# db:0 stays on a: it is the only eligible node
# db:1 is promoted on b
# fs stays on b: the node has the highest score, 30
# ip stays on b: it is the only eligible node

# What is blocked on two nodes draws nothing to either.
anew
node a b c
option fencing-enabled false
primitive ip
primitive db multiple-active=block
colocate db ip 50
history ip a start 0
history db b start 0
history db c start 0
run
plan
----
nothing to do
blocked: stop db on b: it failed and is blocked: it is active on 2 nodes, and multiple-active is block
# ip stays on a: no node is preferred, and this one is the least loaded
# db is blocked on b: it is active on 2 nodes, and multiple-active is block; stop all copies but one, then refresh it

# Nor does what is left stopped for being active twice.
anew
node a b
option fencing-enabled false
primitive ip
primitive db multiple-active=stop_only
colocate db ip INFINITY
run
locate db b 100
history db b start 0
plan
----
stop db on a: it is active on multiple nodes, and stays stopped for an operator to inspect
stop db on b: it is active on multiple nodes, and stays stopped for an operator to inspect
# ip stays on a: no node is preferred, and this one is the least loaded
# db is active on a and b at the same time; it is stopped everywhere (multiple-active=stop_only)

# What a clone must be with goes where that can run when its ticket comes.
anew
node a b
option fencing-enabled false
primitive web
clone webs web
primitive ip
colocate webs ip INFINITY
locate webs a -INFINITY
ticket webs site stop
granted site no
run
plan
----
nothing to do
# web:0 is not running: ticket site is not granted here
# web:0 cannot run on a: constraint l-webs-a
# web:1 is not running: ticket site is not granted here
# web:1 cannot run on a: constraint l-webs-a
# ip stays on b: it is the only eligible node
