package access

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/coordinator/jobs"
)

func TestLimitedUsersGetNoOutput(t *testing.T) {
	c, err := cib.Apply(sample(t), jobs.State{Past: []jobs.Run{{Outcome: jobs.Done, Reason: "printed"}, {Reason: "failed; last output: printed"}}}.Change("web"))
	if err == nil {
		c, err = Of(&c.Configuration, User{Name: "alice"}).Read(c)
	}
	if err != nil || strings.Contains(text(t, c), "printed") || len(jobs.StateOf(c, "web").Past) != 2 {
		t.Errorf("the job's runs have their output, or are lost: %v", err)
	}
	m := NewMask(nil, nil, nil)
	for _, text := range []string{"failed; last output: x", "failed; last line of its log: x; y"} {
		if got := Filter(m, api.Problem{What: text}).What; got != "failed" {
			t.Errorf("got %q", got)
		}
	}
	if got := Filter(m, api.JobRun{Outcome: api.RunDone, Reason: "its last line"}).Reason; got != "" {
		t.Errorf("got %q", got)
	}
}
