# With multiple-active=stop_unexpected the copy that is where it belongs is left alone until it is the only one; only then do orderings have their say.
node a b
option fencing-enabled false
primitive net target-role=Stopped
primitive web multiple-active=stop_unexpected
order net web
history net a monitor 7
history net b monitor 7
history web a start 0
history web b monitor 0
locate web a 10
plan
----
stop web on b: it moves to a
# net is not running: its target-role is Stopped
# web is active on a and b at the same time; it is stopped where it is not expected (multiple-active=stop_unexpected)

do
plan
----
stop web on a: net start is blocked: there is no node to run it on
blocked: start web on a: net start is blocked: there is no node to run it on
# net is not running: its target-role is Stopped
# web stops on a: net start is blocked: there is no node to run it on

# The copy that the cluster has started keeps its stickiness.
anew
node a b
option fencing-enabled false
primitive db multiple-active=stop_unexpected resource-stickiness=100
history db b start 0 transition=1
history db a monitor 0
plan
----
stop db on a: it moves to b
# db is active on a and b at the same time; it is stopped where it is not expected (multiple-active=stop_unexpected)
