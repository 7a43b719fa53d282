# A machine that three members called in vain is left alone for a while by the fourth, too.
node a b c d
option fencing-enabled false
option start-failure-is-fatal false
remote far failure-backoff=4s
history far d monitor 7
fail far a start 1
count far a start_0 1
history far a stop 0
fail far b start 1
count far b start_0 1
history far b stop 0
fail far c start 1
count far c start_0 1
history far c stop 0
plan
after 8s
plan
----
nothing to do
blocked: start far on d: the remote node did not respond to 3 attempts: next attempt at 13:46:48 (failure-backoff)
# no resources are placed on far: it is offline
# far should start on d but cannot: the remote node did not respond to 3 attempts: next attempt at 13:46:48 (failure-backoff)
# far cannot run on a: its start failed there: next attempt on that node at 13:46:44 (failure-backoff)
# far cannot run on b: its start failed there: next attempt on that node at 13:46:44 (failure-backoff)
# far cannot run on c: its start failed there: next attempt on that node at 13:46:44 (failure-backoff)
again in 4s
start far on a: no node is preferred, and this one is the least loaded
# no resources are placed on far: it is offline
# far starts on a: no node is preferred, and this one is the least loaded
