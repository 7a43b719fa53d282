package executor

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// noteUnstarted tracks the resources that count as active here only because a probe failed: this node never began to start them, and no
// monitor saw them run. If their stop fails too, the agent is at fault, and leaving them is safe. x is the previous record.
func (s *State) noteUnstarted(e Entry, x *Active, r *transition.Result) {
	was := slices.Contains(s.Unstarted, e.Resource)
	is := was
	switch {
	case r == nil: // it begins
		is = was && !activates(e.Operation) && e.Operation != resources.Promote
	case e.Operation == resources.Stop && succeeded(r):
		is = false
	case e.Operation == resources.Monitor && r.Status != cib.OpCancelled:
		is = !isConclusive(*r) && (was || x == nil && e.IntervalMS == 0)
	}
	if is && !was {
		s.Unstarted = append(slices.Clip(s.Unstarted), e.Resource)
	} else if was && !is {
		s.Unstarted = lists.Without(s.Unstarted, e.Resource)
	}
}

// isConclusive reports whether a monitor determined the resource's state.
func isConclusive(r transition.Result) bool {
	code := resources.ExitCode(r.RC)
	return r.Status == cib.OpDone && (running(code) || code == resources.NotRunning || code == resources.FailedPromoted)
}

// markUnstarted sets Unstarted on a failed stop if this node never began to start the resource.
func (e *Executor) markUnstarted(res *transition.Result) {
	if res.Operation != resources.Stop || succeeded(res) {
		return
	}
	e.j.view(func(s *State) { res.Unstarted = slices.Contains(s.Unstarted, res.Resource) })
}
