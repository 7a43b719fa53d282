package outcome

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
)

func TestFailedChecksInMaintenance(t *testing.T) {
	for _, k := range []struct {
		name, maintenance, event, shutdown string
		want                               instance.State
	}{
		{"an event", "true", "unmounted", "0", instance.Started},
		{"an event outside maintenance", "false", "unmounted", "0", instance.Failed},
		{"the probe of a leaving node", "true", "", "1700000000", instance.Started},
		{"another probe", "true", "", "0", instance.Failed},
	} {
		c := withWeb(t, "maintenance-mode="+k.maintenance, webPrimitive, started)
		c = after(t, c, append(Resumed(c, c.Status.Nodes[0], nil), cib.Change{SetTransient: &cib.SetTransient{NodeID: "1", Name: "shutdown", Value: &k.shutdown}}))
		st := c.Status.Nodes[0]
		c = after(t, c, Changes(c, st, transition.Result{
			Node: "a", Resource: "web", Agent: st.Resources[0].Agent, Operation: "monitor", CallID: 8, RC: 1, Event: k.event, Unasked: k.event != "",
		}, at))
		if f := instance.On(c.Status.Nodes[0], "web"); f.State != k.want || f.Stale != (k.event != "") {
			t.Errorf("%s: state %d, stale %v; want state %d", k.name, f.State, f.Stale, k.want)
		}
	}
}

// Its on-fail policy would otherwise fence a node for what an operator has done, and perhaps repaired since.
func TestFailureWhileUnmanagedGivesWayToTheProbe(t *testing.T) {
	for _, k := range []struct {
		maintenance string
		intervalMS  int64
	}{{"true", 10000}, {"true", 0}, {"false", 10000}, {"false", 0}} {
		maintenance := k.maintenance
		c := withWeb(t, "maintenance-mode="+maintenance, webPrimitive, started)
		st := c.Status.Nodes[0]
		c = after(t, c, Changes(c, st, transition.Result{
			Node: "a", Resource: "web", Agent: st.Resources[0].Agent, Operation: "monitor", IntervalMS: k.intervalMS, CallID: 8, RC: 1, Unasked: k.intervalMS > 0,
		}, at))
		c = after(t, c, Resumed(c, c.Status.Nodes[0], nil))
		if f := instance.On(c.Status.Nodes[0], "web"); (f.Failure == nil) != (maintenance == "true") || !f.Stale || !f.MayBeActive() {
			t.Errorf("maintenance-mode=%s: %+v", maintenance, f)
		}
	}
}

// The node was unreachable when the maintenance ended, so its record still lists what it leaves alone.
func TestFailureFromMaintenanceThatArrivesLateGivesWayToAProbe(t *testing.T) {
	for _, k := range []struct {
		leftAlone string
		call      int64
		late      bool
	}{{"web", 9, true}, {settings.Everything, 9, true}, {"other", 9, false}, {"web", 8, false}} { // the last is the coordinator's own
		leftAlone, late := k.leftAlone, k.late
		c := withWeb(t, "maintenance-mode=false", webPrimitive, started)
		monitor := transition.Result{Node: "a", Resource: "web", Agent: c.Status.Nodes[0].Resources[0].Agent, Operation: "monitor", IntervalMS: 10000, CallID: 8}
		c = after(t, c, append(Changes(c, c.Status.Nodes[0], monitor, at), facts.LeftAlone.Set("1", leftAlone)))
		monitor.CallID, monitor.RC, monitor.Unasked = k.call, 7, true
		c = after(t, c, Changes(c, c.Status.Nodes[0], monitor, at))
		if f := instance.On(c.Status.Nodes[0], "web"); (f.Failure == nil) != late || f.Stale != late || late && len(f.Monitors) > 0 {
			t.Errorf("with %q left alone: %+v", leftAlone, f)
		}
	}
}
