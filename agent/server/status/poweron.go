package status

import (
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// failedPowerOns lists the nodes that were switched off for a reboot and could not be switched on again.
func failedPowerOns(c *cib.CIB, now time.Time) []api.Problem {
	var out []api.Problem
	for _, st := range c.Status.Nodes {
		p := facts.PowerOn.Of(st)
		if p.Failure == "" || !settings.WantsPowerOn(st, p) {
			continue
		}
		what := fmt.Sprintf("%s was fenced and is still off: powering it on with %s failed: %s", st.Uname, List(p.Devices), p.Failure)
		hint := "fix the device and run `paceline node fence " + st.Uname + " --action on`, or power the node on manually"
		if settings.Online(st) {
			what = fmt.Sprintf("%s was fenced and is running without one of its power supplies: switching on %s failed: %s", st.Uname, List(p.Devices), p.Failure)
			hint = "switch that outlet on manually, then clear this problem with `paceline node fence " + st.Uname + " --action on`"
		}
		if end := p.Since.Add(settings.PowerOnWindow); now.Before(end) {
			what += "; retrying until " + end.Local().Format(time.TimeOnly)
		}
		appendTo(&out)("power-on-failed", api.SeverityWarning, st.Uname, what, hint)
	}
	return out
}
