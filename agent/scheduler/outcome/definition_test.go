package outcome

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/ctl/crm"
	"paceline/resources"
)

func TestProbeRecordsWhoMayHaveStartedAService(t *testing.T) {
	svc, other := cib.Agent{Class: "ocf", Provider: "test", Type: "svc"}, cib.Agent{Class: "ocf", Provider: "test", Type: "other"}
	for _, test := range []struct {
		name, configured string
		agent            cib.Agent
		digest           string
		wasStopped       bool
		want             string
	}{
		{name: "renamed", agent: svc, digest: "of a", want: "a"},
		{name: "renamed and changed", agent: svc, digest: "new", want: "a b"},
		{name: "one candidate is still configured", configured: "b", agent: svc, digest: "new", want: "a"},
		{name: "copied before the deletion", configured: "a b", agent: svc, digest: "of a", want: "a"},
		{name: "nothing was removed", configured: "a b", agent: svc, digest: "new"},
		{name: "moved here by hand", agent: svc, digest: "new", wasStopped: true},
		{name: "replaced by another agent", agent: other, digest: "of a", want: "a"},
		{name: "another agent beside it", configured: "a b", agent: other, digest: "of a"},
		{name: "unrelated", agent: other, digest: "new"},
	} {
		t.Run(test.name, func(t *testing.T) {
			text := "node n: n\nprimitive x " + test.agent.String() + "\n"
			for id := range strings.FieldsSeq(test.configured) {
				text += "primitive " + id + " ocf:test:svc\n"
			}
			conf, err := crm.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			st := &cib.NodeState{ID: "n", Uname: "n"}
			record := func(id string, agent cib.Agent, operation string) {
				op := opRecord(transition.Result{Resource: id, Operation: operation, CallID: 1, Digest: "of " + id})
				op.ID = id + "_last_0"
				st.Resources = append(st.Resources, &cib.ResourceHistory{ID: id, Agent: agent, Ops: []*cib.OpRecord{&op}})
			}
			record("a", svc, resources.Start)
			record("b", svc, resources.Start)
			if test.wasStopped {
				record("x", test.agent, resources.Stop)
			}
			c := &cib.CIB{Configuration: *conf}
			c.Status.Nodes = []*cib.NodeState{st}
			probe := opRecord(transition.Result{Resource: "x", Operation: resources.Monitor, TargetRC: int(resources.NotRunning), CallID: 2, Digest: test.digest})
			Define(c, st, "x", test.agent, nil, &probe)
			var want []transition.Ref
			for id := range strings.FieldsSeq(test.want) {
				want = append(want, transition.RefOf(id))
			}
			slices.Sort(want)
			if got := transition.DefinitionOf(&probe).Origins; !slices.Equal(got, want) {
				t.Errorf("the origins are %v, want %v (%s)", got, want, test.want)
			}
		})
	}
}
