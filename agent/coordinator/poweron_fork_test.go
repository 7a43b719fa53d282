package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

// forceQuorum makes a the only voter while c is unreachable.
func (w *world) forceQuorum() {
	w.view.Members[2].Status = membership.Failed
	term := w.core.term + 1
	w.core = NewCore(w.core.cfg)
	w.step(Elected{Term: term, Snapshot: w.snap, View: w.view, Voters: []string{"id-a"}, Forked: true})
	w.up("a", "boot1", "inc1")
	w.up("b", "boot1", "inc1")
}

// The operator has powered the former voters off. If they booted before the network is repaired, they would fence the survivor.
func TestNodesStayOffAfterAForcedQuorum(t *testing.T) {
	for name, rebootAction := range map[string]string{"off and on": "", "one-step reboot": "reboot"} {
		t.Run(name, func(t *testing.T) {
			w := switched(t, "bmc")
			if params := &w.snap.CIB.Resource("bmc").Params[0]; rebootAction != "" {
				params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_reboot_action", Value: rebootAction})
			}
			w.forceQuorum()
			w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
			w.sleep(time.Second)
			w.orderEnds(w.ordered("bmc", fencing.Off), "")
			if w.state("c").Fenced == "" {
				t.Fatal("the fencing was not committed")
			}
			w.sleep(time.Minute)
			w.noOrder("after the fencing")
		})
	}
}

func TestForcedQuorumCancelsAPowerOn(t *testing.T) {
	w := switched(t, "bmc")
	w.loseC("bmc")
	w.orderEnds(w.ordered("bmc", fencing.On), "no route to host")
	w.forceQuorum()
	w.sleep(time.Minute)
	w.noOrder("after the forced quorum")
	if _, pending := w.owed(); pending {
		t.Error("the power-on is still recorded")
	}
}

// A poison pill remains a reset, because "off" would keep the node's daemon from starting. That must not power the node on at another device.
func TestNodesWithAPoisonPillStayOffAfterAForcedQuorum(t *testing.T) {
	w := switched(t, "bmc")
	c := &w.snap.CIB.Configuration
	bmc := &w.snap.CIB.Resource("bmc").Params[0]
	bmc.Pairs = append(bmc.Pairs, cib.NVPair{Name: "pcmk_reboot_action", Value: "reboot"}, cib.NVPair{Name: "pcmk_off_retries", Value: "0"})
	c.Resources = append(c.Resources, &cib.Resource{
		ID: "pill", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: settings.PillAgent},
		Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "pcmk_host_list", Value: "a b c"}}}},
	})
	c.Topology = []cib.FencingLevel{{ID: "l1", Target: "c", Index: "1", Devices: []string{"bmc"}}, {ID: "l2", Target: "c", Index: "2", Devices: []string{"pill"}}}
	w.forceQuorum()
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
	w.sleep(time.Second)
	for len(w.fences) > 0 && w.fences[0].Order.Device.ID == "bmc" { // each node tries it
		w.orderEnds(w.ordered("bmc", fencing.Off), "no route to host")
	}
	w.ordered("pill", fencing.Reboot)
}

func TestAnOperatorsOffOutlastsColdStarts(t *testing.T) {
	w := switched(t, "bmc")
	w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
	w.cutsPower(w.ordered("bmc", fencing.Off))
	for _, boot := range []string{"boot2", "boot3"} {
		w.view.Members = []membership.Member{member("a", boot, boot), member("b", boot, boot)}
		term := w.core.term + 1
		w.core = NewCore(w.core.cfg)
		w.step(Elected{Term: term, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b"}})
		w.up("a", boot, boot)
		w.up("b", boot, boot)
		w.sleep(time.Minute)
		w.fences = nil // power queries
		w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
		w.orderEnds(w.ordered("bmc", fencing.Off), "")
		w.sleep(time.Minute)
		w.noOrder("after the cold start in " + boot)
	}
}

// The outlet of a machine that its BMC has switched off is still on, whichever device responds first.
func TestOneOffOutweighsAnOutletAtAColdStart(t *testing.T) {
	for _, order := range [][]string{{"bmc", "pdu"}, {"pdu", "bmc"}} {
		w := switched(t, "bmc", "pdu")
		w.snap.CIB.Configuration.Topology = []cib.FencingLevel{
			{ID: "l1", Target: "c", Index: "1", Devices: []string{"bmc"}}, {ID: "l2", Target: "c", Index: "2", Devices: []string{"pdu"}},
		}
		w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
		w.cutsPower(w.ordered("bmc", fencing.Off))
		w.view.Members = []membership.Member{member("a", "boot2", "boot2"), member("b", "boot2", "boot2")}
		term := w.core.term + 1
		w.core, w.dropsQueries = NewCore(w.core.cfg), false
		w.step(Elected{Term: term, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b"}})
		w.up("a", "boot2", "boot2")
		w.up("b", "boot2", "boot2")
		w.sleep(w.core.cfg.Timing.Unseen - time.Second)
		for _, device := range order {
			i := slices.IndexFunc(w.fences, func(f SendFence) bool { return f.Order.Device.ID == device && f.Order.Target == "c" })
			w.orderEnds(w.fences[i], map[string]string{"bmc": saysOff, "pdu": saysOn}[device])
		}
		if w.sleep(2 * time.Second); w.state("c").Cause != fencer.LostWhileOff {
			t.Errorf("after the responses of %v, c is recorded as %q", order, w.state("c").Cause)
		}
	}
}

func TestAForcedQuorumDoesNotWaitForAReleasedDaemon(t *testing.T) {
	w := switched(t, "bmc")
	w.snap.CIB.NodeState("id-b").Expected = "down"
	if w.forceQuorum(); facts.Awaited.Has(w.snap.CIB.NodeState("id-b")) {
		t.Error("b is awaited, but cannot join")
	}
}
