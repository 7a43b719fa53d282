package status

import (
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/whatif"
)

// capacity reports the resources that could not fail over for lack of capacity (utilization).
func (p DoctorInput) capacity() api.Check {
	c := api.Check{Name: "room", Text: "there is enough spare capacity for any one node to fail"}
	if v, _ := settings.Of(&p.CIB.Configuration).Option("placement-strategy"); v == "" || v == "default" {
		return c // utilization is ignored
	}
	active := scheduler.Plan(p.CIB, p.Now).Initial
	for _, n := range p.Status.Nodes {
		if !n.Online || !n.IsFullMember() {
			continue
		}
		if without := p.strandedWithout(n.Name, active); len(without) > 0 {
			add(&c, api.SeverityWarning, "no-room", n.Name, "paceline simulate --node-down "+n.Name+" --run",
				"if %s fails, no other node has enough capacity for %s", n.Name, List(without))
		}
	}
	return c
}

// strandedWithout lists the active resources for which no other node has capacity if the node fails.
func (p DoctorInput) strandedWithout(node string, active []scheduler.Placement) []string {
	lost, err := whatif.Apply(p.CIB, p.Now, whatif.Event{Kind: whatif.NodeDown, Name: node})
	if err != nil {
		return nil
	}
	run, err := whatif.Play(lost, p.Now, nil)
	if err != nil || !run.Settled {
		return nil
	}
	var out []string
	for _, e := range run.Effects(active) {
		full := func(w scheduler.Why) bool { return w.Kind == scheduler.WhyUtilization && w.Node != node }
		if e.Lost && slices.ContainsFunc(run.Rest.Why(e.Resource), full) {
			out = append(out, e.Resource)
		}
	}
	return out
}
