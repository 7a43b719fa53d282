package executor

import (
	"paceline/agent/cib"
	"paceline/resources"
)

// Holdings returns the agents of the resources that may be active here or are expected to be, and the resources that the policy leaves
// alone. A resource is listed before its start begins. The channel is closed when the answer may have changed.
func (e *Executor) Holdings() (active []cib.Agent, unmanaged []string, changed <-chan struct{}) {
	e.j.view(func(s *State) {
		for _, a := range s.Active {
			active = append(active, a.Action.Agent)
		}
		for _, r := range s.Recurring {
			if r.Action.TargetRC != int(resources.NotRunning) {
				active = append(active, r.Action.Agent)
			}
		}
		unmanaged, changed = s.Policy.Unmanaged, e.j.changed.Next()
	})
	return active, unmanaged, changed
}
