package daemon

import (
	"time"

	"paceline/agent/api"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/server/status"
)

// awaitedOf describes the nodes that are waited for, by name.
func awaitedOf(list []coordinator.Awaited) map[string]status.Awaited {
	left := func(t time.Time) string { return time.Until(t).Round(100 * time.Millisecond).String() }
	out := map[string]status.Awaited{}
	for _, a := range list {
		state, cause := api.NodePending, a.Reason+"; it is considered failed in "+left(a.Deadline)
		switch {
		case time.Until(a.Until) <= 0:
			continue
		case time.Since(a.Since) < time.Second && (a.Wait == lifecycle.Session || a.Wait == lifecycle.RemoteSession):
			state, cause = "", ""
		case a.Wait == lifecycle.Order:
			cause = a.Reason + ": it gets no work until that has ended, or for " + left(a.Until)
		case a.Wait == lifecycle.Reload:
			state, cause = api.NodeRestarting, "its daemon announced a restart and is expected back within "+left(a.Until)+": it is not fenced until then, and a slow start gets more time"
		case a.Wait.Polls:
			cause = a.Reason + ", and will be fenced unless it responds within " + left(a.Deadline)
		}
		out[a.Node] = status.Awaited{State: state, Cause: cause}
	}
	return out
}
