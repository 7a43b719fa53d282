package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/cibxml"
	"paceline/agent/scheduler/whatif"
)

// Three hosts have room for what any of them runs, until one machine more is there.
func TestCapacityCheck(t *testing.T) {
	for _, x := range []struct {
		strategy string
		machines []int // what each needs
		want     string
	}{
		{"balanced", []int{4, 4, 4, 4}, ""},
		{"balanced", []int{6, 6, 6}, "if a fails, no other node has enough capacity for vm0"},
		{"default", []int{6, 6, 6}, ""},
	} {
		var nodes, machines, states strings.Builder
		st := &api.Status{}
		for i, n := range []string{"a", "b", "c"} {
			fmt.Fprintf(&nodes, `<node id="%d" uname="%s"><utilization id="u%d"><nvpair id="v%d" name="memory" value="8"/></utilization></node>`, i, n, i, i)
			fmt.Fprintf(&states, `<node_state id="%d" uname="%s" in_ccm="true" crmd="online" join="member" expected="member"/>`, i, n)
			st.Nodes = append(st.Nodes, api.Node{Name: n, Online: true, Role: api.RoleVoter})
		}
		for i, needs := range x.machines {
			fmt.Fprintf(&machines, `<primitive id="vm%d" class="ocf" provider="test" type="Dummy"><utilization id="m%d"><nvpair id="n%d" name="memory" value="%d"/></utilization></primitive>`, i, i, i, needs)
		}
		c, _, err := cibxml.Decode(strings.NewReader(fmt.Sprintf(`<cib have-quorum="1"><configuration><crm_config><cluster_property_set id="o">
			<nvpair id="f" name="fencing-enabled" value="false"/><nvpair id="p" name="placement-strategy" value="%s"/></cluster_property_set></crm_config>
			<nodes>%s</nodes><resources>%s</resources><constraints/></configuration><status>%s</status></cib>`, x.strategy, &nodes, &machines, &states)))
		if err != nil {
			t.Fatal(err)
		}
		now := time.Unix(1_800_000_000, 0)
		run, err := whatif.Play(c, now, nil)
		if err != nil || !run.Settled {
			t.Fatal(err, run.Circles)
		}
		check := DoctorInput{CIB: run.Steps[len(run.Steps)-1].After, Status: st, Now: now}.capacity()
		got := ""
		if len(check.Findings) > 0 {
			got = check.Findings[0].What
		}
		if got != x.want {
			t.Errorf("%s %v: %q, want %q", x.strategy, x.machines, got, x.want)
		}
	}
}
