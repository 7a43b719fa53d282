package daemon

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/coordinator"
	"paceline/agent/scheduler"
)

func TestUnsafePlanProblems(t *testing.T) {
	now, unsafe := time.Now(), []string{"start web on b: web may still be active on a"}
	if got := unsafePlanProblems(coordinator.Progress{}, now); got != nil {
		t.Errorf("without a finding: %v", got)
	}
	p := coordinator.Progress{Plan: &scheduler.Result{Unsafe: unsafe}, Unsafe: coordinator.UnsafePlan{At: now, Actions: unsafe, Transition: "3.7"}}
	later := now.Add(2 * unsafePlanShown)
	if got := unsafePlanProblems(p, later); len(got) != 1 || got[0].Severity != api.SeverityError || !strings.Contains(got[0].What, unsafe[0]) {
		t.Errorf("while it is held back: %v", got)
	}
	p.Plan = &scheduler.Result{}
	if got := unsafePlanProblems(p, now); len(got) != 1 || got[0].Severity != api.SeverityWarning || !strings.Contains(got[0].Hint, "history export 3.7") {
		t.Errorf("after a sound plan: %v", got)
	}
	if got := unsafePlanProblems(p, later); got != nil {
		t.Errorf("two days later: %v", got)
	}
}
