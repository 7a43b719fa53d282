package daemon

import (
	"context"
	"slices"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/agent/server/status"
)

// The status shows that a remote node's daemon is gone while its connection is unmanaged, and a cleanup finds it again without fencing.
func TestRemoteNodeWithAnUnmanagedConnection(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(5 * time.Second)
		shows := func(state api.NodeState) func() string {
			return func() string {
				st, err := w.coordinator().server.Status(context.Background())
				if err != nil {
					return err.Error()
				}
				for _, n := range st.Nodes {
					if n.Name == "far" && (n.State != state || state == api.NodeUnclean && st.Protected.Yes) {
						return "it is " + string(n.State)
					}
				}
				return ""
			}
		}
		w.apply("unmanage", cib.Change{SetMeta: &cib.SetMeta{Resource: "far", Name: "is-managed", Value: new("false")}})
		time.Sleep(5 * time.Second)
		far.off(false, "its daemon ends")
		<-far.done
		if !w.must(2*time.Minute, "show that the node is lost", shows(api.NodeUnclean)) {
			return
		}
		time.Sleep(time.Minute)
		far.on()
		time.Sleep(5 * time.Second)
		batch, _, _ := status.ForgetFailures(w.coordinator().current().State(), "", map[string]bool{"far": true})
		w.apply("cleanup", cib.Change{Batch: batch})
		time.Sleep(20 * time.Second)
		if !w.must(time.Second, "show that the node is back", shows(api.NodeOnline)) {
			return
		}
		w.apply("manage", cib.Change{SetMeta: &cib.SetMeta{Resource: "far", Name: "is-managed"}})
		time.Sleep(time.Minute)
		if fencings := w.coordinator().current().State().Status.Fencing; len(fencings) > 0 {
			w.violate("%s was fenced", fencings[0].Target)
		}
		w.must(time.Second, "run web on the remote node", w.runsOn("web", "far"))
	})
}

// A remote node that shuts down keeps its daemon until the coordinator has acknowledged the result of its last stop.
func TestRemoteNodeDeliversItsLastStop(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(time.Second)
		close(far.leave)
		for end := time.Now().Add(time.Minute); w.runsOn("web", "far")() == "" && time.Now().Before(end); {
			time.Sleep(100 * time.Microsecond)
		}
		delay := func(on bool) {
			for _, n := range w.nodes {
				w.wires.set(far.ip, n.ip, on)
				w.wires.set(n.ip, far.ip, on)
			}
		}
		delay(true)
		time.Sleep(2*leavePoll + 50*time.Millisecond)
		delay(false)
		<-far.done
		entries, err := executor.ReadJournals(far.options().DataDir)
		if left := executor.Fold(entries).Unacked; err != nil || len(left) > 0 {
			w.violate("the daemon ended with %d results that were not acknowledged (%v)", len(left), err)
		}
	})
}

// All members but one have failed to connect before the machine was set up.
func TestRemoteNodeThatJoinedLateSurvivesItsMember(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		far, last := w.remote("far"), w.nodes[3]
		standby := func(value *string) {
			w.apply("standby", cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: last.name, Name: "standby", Value: value}})
		}
		standby(new("on"))
		machine := &plug{w: w.wires, ips: []string{far.ip}}
		if _, err := machine.Listen(context.Background(), far.ip+":22"); err != nil { // it refuses connections to other ports
			w.violate("%v", err)
		}
		w.connect(far, "web")
		time.Sleep(10 * time.Second)
		far.on()
		standby(nil)
		if !w.must(time.Minute, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(5 * time.Second)
		if failures := status.Failures(w.coordinator().current().State()); len(failures) > 0 {
			w.violate("members cannot take the connection over: %+v", failures)
		}
	})
}

// A remote node is in maintenance for as long as a member in maintenance connects it, which can end without a change of the configuration.
func TestRemoteNodeLeavesTheMaintenanceOfALostMember(t *testing.T) {
	tell(t, 5, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		recorded := func(want bool) func() string {
			return func() string {
				if d := w.coordinator(); d == nil || facts.LeftAlone.Has(d.current().State().NodeState("far")) != want {
					return "the record is outdated"
				}
				return ""
			}
		}
		_, coordinator := w.followers() // an election would send the policy anyway
		w.apply("standby", cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: coordinator.name, Name: "standby", Value: new("true")}})
		time.Sleep(10 * time.Second)
		r, _ := settings.RemoteNodeByName(w.coordinator().current().State(), "far")
		member := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return n.name == r.Via[0] })]
		w.apply("maintenance", cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: member.name, Name: "maintenance", Value: new("true")}})
		if !w.must(10*time.Second, "record the inherited maintenance", recorded(true)) {
			return
		}
		w.expectFencing()
		w.kill(member)
		w.must(time.Minute, "record its end", recorded(false))
	})
}
