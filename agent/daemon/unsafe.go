package daemon

import (
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/agent/coordinator"
)

// unsafePlanShown is how long status reports an unsafe plan after it has been replaced.
const unsafePlanShown = 24 * time.Hour

// unsafePlanProblems reports the actions that the verifier held back: as an error while that lasts, and then as a warning.
func unsafePlanProblems(p coordinator.Progress, now time.Time) []api.Problem {
	u, severity := p.Unsafe, api.SeverityWarning
	if p.Plan != nil && p.Plan.Unsafe != nil {
		severity = api.SeverityError
	} else if now.Sub(u.At) > unsafePlanShown {
		return nil
	}
	hint := "this is a bug in paceline: please report it, with the file from `paceline report`"
	if u.Transition != "" {
		hint += " and the scheduler's input from `paceline history export " + u.Transition + "`"
	}
	what := fmt.Sprintf("an unsafe action (1 of %d) was held back at %s: %s", len(u.Actions), u.At.Format(time.DateTime), u.Actions[0])
	return []api.Problem{{Name: "unsafe-plan", Severity: severity, What: what, Hint: hint}}
}
