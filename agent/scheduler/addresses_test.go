package scheduler

import (
	"fmt"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// expectA plans, commits the plan's attributes, and compares where a is placed.
func (s *story) expectA(t *testing.T, when, want string) *Result {
	t.Helper()
	plan, got := Plan(s.c, s.now), ""
	for _, p := range plan.Placements {
		if p.Resource == "a" {
			got = p.Node
		}
	}
	if got != want {
		t.Errorf("%s: a is placed on %q, want %s", when, got, want)
	}
	for _, change := range plan.DefinitionUpdates() {
		var err error
		if s.c, err = cib.Apply(s.c, change); err != nil {
			t.Fatal(err)
		}
	}
	return plan
}

func TestMoveDelay(t *testing.T) {
	s := &story{now: propertyTime, c: settledCluster(t, `group g a b meta move-delay=5s
location better g rule 1000: x eq better
location must g rule inf: x eq must
location never b rule -inf: x eq never`)}
	for range 2 { // the second time, the delay begins again
		s.transient("n1", "x", "better")
		if plan := s.expectA(t, "at first", "n2"); !plan.Recheck.Equal(s.now.Add(5 * time.Second)) {
			t.Errorf("the next plan is due at %v", plan.Recheck)
		}
		s.now = s.now.Add(5 * time.Second)
		s.expectA(t, "after the delay", "n1")
		s.transient("n1", "x", "equal")
		s.expectA(t, "without the score", "n2")
	}
	s.transient("n1", "x", "must")
	s.expectA(t, "with an infinite score", "n1")
	s.transient("n1", "x", "better")
	s.transient("n2", "x", "never")
	s.expectA(t, "with a ban", "n1")
}

func TestOutages(t *testing.T) {
	for more, want := range map[string]string{"": "n1", "location only b rule -inf: #uname ne n2": "n2"} {
		s := &story{now: propertyTime, c: settledCluster(t, "group g a b\nlocation next g 10: n1\n"+more)}
		s.transient("n2", facts.Network.Name, `[{"name":"eth0","resources":["a"],"outage":"new"}]`)
		s.transient("n1", facts.Network.Name, `[{"confirms":["old"]}]`)
		s.expectA(t, "unconfirmed", "n2")
		s.transient("n1", facts.Network.Name, `[{"confirms":["new"]}]`)
		s.expectA(t, "confirmed "+more, want)
	}
}

func TestOldFailuresDoNotPinWhatIsSafeToDuplicate(t *testing.T) {
	for _, operation := range []string{"monitor_10000", "start_0"} {
		for declared, want := range map[string]string{"true": "n1", "false": "n2"} {
			s := &story{now: propertyTime, c: settledCluster(t,
				"location better g rule 1000: defined x\ngroup g a meta failure-backoff=1s failure-move-after=3 safe-to-duplicate="+declared)}
			s.transient("n1", "fail-count-a#"+operation, "3")
			s.transient("n1", "last-failure-a#"+operation, fmt.Sprint(s.now.Unix()))
			s.transient("n1", "x", "1")
			s.expectA(t, "just after "+operation, "n2")
			s.now = s.now.Add(time.Hour)
			s.expectA(t, "long after "+operation, want)
		}
	}
}
