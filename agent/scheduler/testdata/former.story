# A promoted resource that was deleted is demoted and stopped within the time that it had. What is new waits for that.
node a
option fencing-enabled false
primitive db op.monitor=10s
clone dbs db promotable=true
timeout db stop 90s
timeout db demote 70s
score a db 10
run
remove dbs
primitive db2
primitive other class=lsb
details
----
monitor db2 on a
monitor other on a
start db2 on a
start other on a
stop db on a
    within 90000 ms
demote db on a
    within 70000 ms
delete db on a

plan
----
monitor db2 on a: its state there is unknown
    after demote db on a
    after stop db on a
monitor other on a: its state there is unknown
    after demote db on a
    after stop db on a
start db2 on a: it is the only eligible node
    after demote db on a
    after monitor db2 on a
    after stop db on a
start other on a: it is the only eligible node
    after demote db on a
    after monitor other on a
    after stop db on a
stop db on a: it is no longer configured
    after demote db on a
demote db on a: it is no longer configured
delete db on a: it is no longer configured
    after stop db on a
# db2 starts on a: it is the only eligible node
# other starts on a: it is the only eligible node
# db stops on a: it is no longer configured

# A resource whose agent was changed, and one that takes over what it had.
do
run
class other systemd
primitive heir class=lsb
plan
----
monitor heir on a: its state there is unknown
    after stop other on a
stop other on a: its agent changed
start other on a: it is the only eligible node
    after delete other on a
    after stop other on a
delete other on a: its agent changed
    after stop other on a
start heir on a: it is the only eligible node
    after monitor heir on a
    after stop other on a
# db2 stays on a: it is the only eligible node
# other restarts on a: its agent changed
# heir starts on a: it is the only eligible node
