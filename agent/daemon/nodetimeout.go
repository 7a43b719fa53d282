package daemon

import (
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/agent/services/stonith"
)

// nodeTimeoutVirtual is the node-timeout that is proposed for virtual machines, which snapshots and live migrations pause for seconds.
const nodeTimeoutVirtual = 10 * time.Second

// proposeNodeTimeout returns the node-timeout to propose for a new cluster; 0 if there is no reason to change it.
func proposeNodeTimeout(profile string) api.Duration {
	if profile != "" || !stonith.InHypervisor("/") {
		return 0
	}
	return api.Duration(nodeTimeoutVirtual)
}

// timeoutProblems reports what keeps node-timeout from having its effect on this node.
func (n *node) timeoutProblems() []api.Problem {
	timeout := n.exec.Policy().NodeTimeout
	var out []api.Problem
	if p := n.profile.gossip; timeout > 0 && timeout < p.ProbeInterval+p.Suspicion(3) && n.Leads() {
		out = append(out, api.Problem{
			Name: "node-timeout", Severity: api.SeverityWarning,
			What: fmt.Sprintf("node-timeout is %v, but the profile %s needs at least %v to detect a failure other than a loss of power",
				timeout, p.Name, p.ProbeInterval+p.Suspicion(3)),
			Hint: "raise node-timeout, or change to a faster profile (docs/how-to/node-timeout.md)",
		})
	}
	if w := n.file.Watchdog; w != nil && n.guard.Armed() && timeout > time.Duration(w.Timeout)*time.Second {
		out = append(out, n.problem("node-timeout", api.SeverityWarning,
			fmt.Sprintf("the watchdog resets %s after a stall of %ds, although node-timeout is %v", n.file.Node, w.Timeout, timeout),
			"raise the watchdog's timeout in paceline.json on that node (docs/how-to/node-timeout.md), or lower node-timeout"))
	}
	return out
}
