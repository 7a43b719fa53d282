# A replica stays where another one can take the better host.
node a b
option fencing-enabled false
primitive web
bundle pod 2 web
standby b on
run
standby b off
locate pod b 100
plan
----
monitor pod-1 on a: its state there is unknown
    after start pod-podman-1 on b
monitor pod-1 on b: its state there is unknown
    after start pod-podman-1 on b
start pod-podman-1 on b: it is the only eligible node
monitor pod-podman-1 every 60000ms on b: it is not monitored yet
    after start pod-podman-1 on b
start pod-1 on b: the node has the highest score, 10000
    after monitor pod-1 on a
    after monitor pod-1 on b
    after start pod-podman-1 on b
monitor pod-1 every 30000ms on b: it is not monitored yet
    after start pod-1 on b
start web:1 on pod-1: it is the only eligible node
    after start pod-1 on b
    after start pod-podman-1 on b
# web:0 stays on pod-0: it is the only eligible node
# web:1 starts on pod-1: it is the only eligible node
# pod-podman-0 stays on a: it is the only eligible node
# pod-0 stays on a: the node has the highest score, 10000
# pod-podman-1 starts on b: it is the only eligible node
# pod-1 starts on b: the node has the highest score, 10000

# So does one with an address of its own.
anew
node a b
option fencing-enabled false
primitive web
bundle pod 2 web ip-range-start=192.0.2.1
standby b on
run
standby b off
locate pod b 100
plan
----
monitor pod-1 on a: its state there is unknown
    after start pod-podman-1 on b
monitor pod-1 on b: its state there is unknown
    after start pod-podman-1 on b
start pod-ip-192.0.2.2 on b: it is the only eligible node
monitor pod-ip-192.0.2.2 every 60000ms on b: it is not monitored yet
    after start pod-ip-192.0.2.2 on b
start pod-podman-1 on b: it is the only eligible node
    after start pod-ip-192.0.2.2 on b
monitor pod-podman-1 every 60000ms on b: it is not monitored yet
    after start pod-podman-1 on b
start pod-1 on b: the node has the highest score, 10000
    after monitor pod-1 on a
    after monitor pod-1 on b
    after start pod-podman-1 on b
monitor pod-1 every 30000ms on b: it is not monitored yet
    after start pod-1 on b
start web:1 on pod-1: it is the only eligible node
    after start pod-1 on b
    after start pod-podman-1 on b
# web:0 stays on pod-0: it is the only eligible node
# web:1 starts on pod-1: it is the only eligible node
# pod-ip-192.0.2.1 stays on a: it is the only eligible node
# pod-podman-0 stays on a: it is the only eligible node
# pod-0 stays on a: the node has the highest score, 10000
# pod-ip-192.0.2.2 starts on b: it is the only eligible node
# pod-podman-1 starts on b: it is the only eligible node
# pod-1 starts on b: the node has the highest score, 10000

# A replica that failed keeps the best host, and the other one goes on.
anew
node a b
option fencing-enabled false
primitive web
bundle pod 2 web
run
locate pod a 100
fail pod-podman-0 a monitor 1
plan
----
stop pod-podman-0 on a: it failed: monitor on a: error
    after stop pod-0 on a
start pod-podman-0 on a: the node has the highest score, 100
    after stop pod-podman-0 on a
monitor pod-podman-0 every 60000ms on a
    after start pod-podman-0 on a
    after stop pod-podman-0 on a
clear_failcount pod-podman-0 on a: the parameters of pod-podman-0 have changed since it failed
    after stop pod-podman-0 on a
stop pod-0 on a: pod-podman-0 stops
start pod-0 on a: pod-podman-0 starts
    after start pod-podman-0 on a
    after stop pod-0 on a
    after stop pod-podman-0 on a
monitor pod-0 every 30000ms on a: pod-0 starts
    after start pod-0 on a
    after stop pod-0 on a
start web:0 on pod-0: pod-podman-0 starts
    after start pod-0 on a
    after start pod-podman-0 on a
    after stop pod-podman-0 on a
# web:0 restarts on pod-0: pod-podman-0 starts
# web:1 stays on pod-1: it is the only eligible node
# pod-podman-0 restarts on a: it failed: monitor on a: error
# pod-0 restarts on a: pod-podman-0 stops
# pod-podman-1 stays on b: it is the only eligible node
# pod-1 stays on b: the node has the highest score, 10000

# A replica stops when it is known where the containers are.
anew
node a
option fencing-enabled false
primitive web
bundle pod 1 web
run
node b
meta pod target-role=Stopped
plan
----
monitor pod-podman-0 on b: its state there is unknown
monitor pod-0 on b: its state there is unknown
stop pod-podman-0 on a: its target-role is Stopped
    after monitor pod-0 on b
    after monitor pod-podman-0 on b
    after stop pod-0 on a
stop pod-0 on a: its target-role is Stopped
    after monitor pod-podman-0 on b
    after stop web:0 on pod-0
stop web:0 on pod-0: its target-role is Stopped
    after monitor pod-podman-0 on b
# no resources are placed on pod-0: it is shutting down
# web:0 stops on pod-0: its target-role is Stopped
# pod-podman-0 stops on a: its target-role is Stopped
# pod-0 stops on a: its target-role is Stopped
