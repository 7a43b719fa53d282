# Without fencing, on-fail=fence blocks a resource whose stop has failed. It does not start elsewhere.
node a b
option fencing-enabled false
primitive web op.stop=0/fence
locate web a 10
run
standby a on
fail web a stop 1
plan
----
nothing to do
blocked: stop web on a: it failed and is blocked: stop on a: error
# no resources are placed on a: it is in standby
# web is blocked on a: stop on a: error; fix the cause, then clean up the failure
problem: resource web: on-fail=fence for stop requires fencing, which is disabled; using block

# A policy that does not apply to an operation is reported, and the resource is restarted.
anew
node a b
option fencing-enabled false
primitive one op.monitor=10s/demote
primitive two op.monitor=10s/stay
primitive three op.monitor=10s/shrug
run
fail one a monitor:10000 1
fail two b monitor:10000 1
fail three a monitor:10000 1
plan
----
stop one on a: it failed: monitor on a: error
start one on a: no node is preferred, and this one is the least loaded
    after stop one on a
monitor one every 10000ms on a
    after start one on a
    after stop one on a
stop two on b: it failed: monitor on b: error
start two on b: no node is preferred, and this one is the least loaded
    after stop two on b
monitor two every 10000ms on b
    after start two on b
    after stop two on b
stop three on a: it failed: monitor on a: error
start three on a: no node is preferred, and this one is the least loaded
    after stop three on a
monitor three every 10000ms on a
    after start three on a
    after stop three on a
# one restarts on a: it failed: monitor on a: error
# two restarts on b: it failed: monitor on b: error
# three restarts on a: it failed: monitor on a: error
problem: resource one: on-fail=demote is valid only for promote and for monitors of the promoted role, not for monitor; using the default
problem: resource three: invalid on-fail="shrug" for monitor; using the default
problem: resource two: on-fail=stay is valid only for migrate_to, not for monitor; using the default

# on-fail=migrate bans the node at the first failure.
anew
node a b
option fencing-enabled false
primitive web op.monitor=10s/migrate
locate web a 10
run
fail web a monitor:10000 1
plan
----
stop web on a: it moves to b
start web on b: it is the only eligible node
    after stop web on a
monitor web every 10000ms on b: it is not monitored yet
    after start web on b
    after stop web on a
# web moves from a to b: it is banned from a: a failure with on-fail=migrate
# web cannot run on a: a failure with on-fail=migrate

# An ignored failure of a start or a promotion counts as a success, so no second copy is made.
anew
node a b
option fencing-enabled false
primitive db op.promote=0/ignore
clone dbs db promotable=true
primitive web op.start=0/ignore
locate web a 10
score a db 10
score b db 5
run
fail web a start 1
fail db a promote 1
plan
----
nothing to do
# db:0 stays on a: the node has the highest score, 11
# db:1 stays on b: it is the only eligible node
# web stays on a: the node has the highest score, 10
