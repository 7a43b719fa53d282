# A dependent that stays for its move-delay draws no second instance of its primary to its zone.
node a b c
option fencing-enabled false
attribute a zone west
attribute b zone east
attribute c zone west
primitive store
clone stores store clone-max=2
primitive web move-delay=60s
colocate web stores INFINITY zone
standby c on
run
standby c off
locate web b 10
plan
----
nothing to do
# store:0 stays on a: the node has the highest score, 1
# store:1 stays on b: the node has the highest score, 11
# web stays on a: it moves to b at 13:47:40 (move-delay)
# store:2 is not running: the clone already has its maximum number of instances
again in 1m0s
