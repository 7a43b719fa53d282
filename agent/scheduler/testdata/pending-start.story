# A start that is on its way cannot be told of new parameters by a reload: it is done again.
node a b
option fencing-enabled false
primitive db
param db size=2
history db a monitor 7
history db b start 193 status=-1 digest=changed restart=f2317cad3d54cec5d7d7aa7d0bf35cf8/file
plan
----
stop db on b: its parameters changed
start db on b: no node is preferred, and this one is the least loaded
    after stop db on b
# db restarts on b: its parameters changed

# A start that is told again, because nobody knows how it ended, lets all that is up after it be: members of its group, and what is ordered
# after the group. Something new waits for it.
anew
node a b
option fencing-enabled false
primitive disk resource-stickiness=1
primitive files
primitive web
primitive late
group store disk files
clone webs web
order store webs
order store late
history disk a start 193 status=-1
history disk b monitor 7
history files a start 0
history files b monitor 7
history web a start 0
history web b start 0
history late a monitor 7
history late b monitor 7
plan
----
start late on a: no node is preferred, and this one is the least loaded
    after start disk on a
start disk on a: its start has not completed
# late starts on a: no node is preferred, and this one is the least loaded
# disk stays on a: the node has the highest score, 1
# files stays on a: it is the only eligible node
# web:0 stays on a: the node has the highest score, 1
# web:1 stays on b: it is the only eligible node

# Where something before it has to start, all of the group restarts.
anew
node a b
option fencing-enabled false
primitive net
primitive disk resource-stickiness=1
primitive files
group store disk files
order net store
history net a monitor 7
history net b monitor 7
history disk a start 193 status=-1
history disk b monitor 7
history files a start 0
history files b monitor 7
plan
----
start net on a: no node is preferred, and this one is the least loaded
    after stop disk on a
    after stop files on a
stop disk on a: net starts
    after stop files on a
start disk on a: net starts
    after start net on a
    after stop disk on a
    after stop files on a
stop files on a: disk stops
start files on a: net starts
    after start disk on a
    after start net on a
    after stop disk on a
    after stop files on a
# net starts on a: no node is preferred, and this one is the least loaded
# disk restarts on a: net starts
# files restarts on a: disk stops

# It may be up already, and is told of the others as if it were.
anew
node a b
option fencing-enabled false
primitive web
clone webs web notify=true
history web a start 193 status=-1
history web b monitor 7
plan
----
start web:0 on a: its start has not completed
    after notify(pre-start) web:0 on a
start web:1 on b: it is the only eligible node
    after notify(pre-start) web:0 on a
notify(pre-start) web:0 on a: instances of webs are notified of each other's actions
notify(post-start) web:0 on a: instances of webs are notified of each other's actions
    after notify(pre-start) web:0 on a
    after start web:0 on a
    after start web:1 on b
notify(post-start) web:1 on b: instances of webs are notified of each other's actions
    after notify(pre-start) web:0 on a
    after start web:0 on a
    after start web:1 on b
# web:0 stays on a: the node has the highest score, 1
# web:1 starts on b: it is the only eligible node

# A stop that is on its way tells nothing, where nothing else is known, of whether anything runs there.
anew
node a
option fencing-enabled false
primitive web
history web a stop 193 status=-1
plan
----
monitor web on a: its state there is unknown
start web on a: it is the only eligible node
    after monitor web on a
# web starts on a: it is the only eligible node

# A start that is sent again is no news for the other instances.
anew
node a b
option fencing-enabled false
primitive web
clone webs web notify=true
history web a start 0
history web b start 193 status=-1
plan
----
start web:1 on b: its start has not completed
# web:0 stays on a: the node has the highest score, 1
# web:1 stays on b: it is the only eligible node
