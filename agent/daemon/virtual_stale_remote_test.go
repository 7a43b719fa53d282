package daemon

import (
	"fmt"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
)

// n1 continues from a log in which a remote node runs nothing. n2 has given it a service since, and has died.
func TestAStaleLogDoesNotSpeakForARemoteNode(t *testing.T) {
	skipIfShort(t)
	for _, idle := range []string{"disabled", "banned", "never joined"} {
		for _, forks := range []bool{true, false} {
			for _, reachable := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s, fork %v, reachable %v", idle, forks, reachable), func(t *testing.T) {
					tell(t, 2, 1, func(w *whole) { w.continueBesideRemote(idle, forks, reachable) })
				})
			}
		}
	}
}

func (w *whole) continueBesideRemote(idle string, forks, reachable bool) {
	stale, other, far := w.nodes[0], w.nodes[1], w.remote("far")
	w.expectFencing()
	w.setClusterOption("no-quorum-policy", "freeze")
	use := w.addIdleRemote(far, idle)
	if time.Sleep(15 * time.Second); forks {
		w.powerDown(stale, time.Minute)
	} else { // n1 remains the only voter in its own log
		w.powerDown(other, time.Minute)
		time.Sleep(3 * time.Second)
		w.powerDown(stale, time.Minute)
		w.bootWithout(other, stale)
	}
	use()
	if !w.must(time.Minute, "run web on the remote node", w.runsOn("web", "far")) {
		return
	}
	w.kill(other)
	w.partition(w.nodes[:1], w.nodes[1:], true)
	w.cutRemote(far, !reachable)
	daemon := far.done
	if forks {
		w.bootWithout(stale, other)
	} else {
		stale.on()
	}
	time.Sleep(2 * time.Minute)
	if on := w.activeOn("web"); len(on) != 1 || !reachable && on[0] != stale.name {
		w.violate("web is active on %v", on)
	}
	select {
	case <-daemon:
		if forks && reachable { // without a fork, it refuses the older lineage
			w.violate("the remote node was fenced")
		}
	default:
	}
}

// addIdleRemote configures a remote node that cannot run web. The function that it returns ends that.
func (w *whole) addIdleRemote(far *wholeRemote, why string) (use func()) {
	role := func(value string) {
		w.apply("the connection's role", cib.Change{SetMeta: &cib.SetMeta{Resource: far.name, Name: "target-role", Value: &value}})
	}
	if why != "never joined" {
		far.on()
	} else {
		w.setClusterOption("stop-all-resources", "true")
	}
	w.connect(far, "web")
	time.Sleep(5 * time.Second)
	role("Stopped")
	w.setClusterOption("stop-all-resources", "false")
	allowed := w.coordinator().current().State().Configuration
	if c := allowed; why == "banned" {
		c.Constraints = append([]*cib.Constraint{{Location: &cib.Location{ID: "ban", Resource: "web", Node: far.name, Score: "-INFINITY"}}}, c.Constraints...)
		w.apply("a ban", cib.Change{Configure: &cib.Configure{Configuration: c}})
	}
	return func() {
		if why == "never joined" {
			token, err := w.coordinator().current().remoteToken(far.name, "3121", time.Hour)
			if err != nil {
				w.violate("no token: %v", err)
			}
			far.token = token.Encode()
			far.on()
			st := w.nodeState(w.nodes[1]) // its fork has tried the connection
			if cleanup := outcome.Expire(st, far.name); len(cleanup) > 0 {
				w.apply("a cleanup", cib.Change{Batch: cleanup})
			}
		}
		w.apply("no ban", cib.Change{Configure: &cib.Configure{Configuration: allowed}})
		role("Started")
	}
}

// bootWithout boots one of two nodes, and confirms that the other is off.
func (w *whole) bootWithout(n, off *wholeNode) {
	n.on()
	time.Sleep(5 * time.Second)
	w.confirmOff(n, off)
	time.Sleep(5 * time.Second)
}
