package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
)

// n1 continues from a log in which a remote node runs nothing. n2 has given it a service since, and has died.
func TestAStaleLogDoesNotSpeakForARemoteNode(t *testing.T) {
	skipIfShort(t)
	for _, idle := range []string{"disabled", "banned", "never joined", "connection banned"} {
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
		time.Sleep(5 * time.Second)
		if _, err := stale.daemon().current().removeOther(context.Background(), other.name); !strings.Contains(fmt.Sprint(err), "may still be running") {
			w.violate("the removal of the awaited member: %v", err)
		}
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

// A remote node is disabled and off. Nothing is in doubt if all members return, even if one is late and the coordinator restarts.
func TestAColdStartOfAllMembersSparesARemoteNode(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		far := w.remote("far")
		w.addIdleRemote(far, "disabled")
		time.Sleep(15 * time.Second)
		far.off(true, "it is being repaired")
		for _, n := range slices.Backward(w.nodes) {
			w.powerDown(n, time.Minute)
			time.Sleep(3 * time.Second)
		}
		w.nodes[0].on()
		time.Sleep(5 * time.Second)
		w.nodes[0].off(false, "its daemon crashes")
		for _, n := range w.nodes {
			time.Sleep(5 * time.Second)
			n.on()
		}
		if time.Sleep(time.Minute); len(w.activeOn("web")) != 1 || w.fencings() > 0 {
			w.violate("web is active on %v after %d fencings", w.activeOn("web"), w.fencings())
		}
	})
}

// An old failure of its connection does not deny a remote node its attempt after a fork.
func TestAForkConnectsARemoteNodeThatFailedEarlier(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		w.addIdleRemote(far, "disabled")
		w.apply("a fail count", cib.Change{SetTransient: &cib.SetTransient{NodeID: w.nodeState(w.nodes[0]).ID, Name: "fail-count-far#start_0", Value: new("1")}})
		time.Sleep(15 * time.Second)
		w.expectFencing()
		w.kill(w.nodes[1])
		w.kill(w.nodes[2])
		time.Sleep(10 * time.Second)
		w.force(w.nodes[0])
		select {
		case <-far.done:
			w.violate("the remote node was fenced")
		case <-time.After(time.Minute):
			w.must(time.Second, "run web", w.runsOn("web", "n1"))
		}
	})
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
	if ban, ok := map[string][2]string{"banned": {"web", far.name}, "connection banned": {far.name, "n1"}}[why]; ok {
		c := allowed
		c.Constraints = append([]*cib.Constraint{{Location: &cib.Location{ID: "ban", Resource: ban[0], Node: ban[1], Score: "-INFINITY"}}}, c.Constraints...)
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
