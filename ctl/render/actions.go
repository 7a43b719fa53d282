package render

import (
	"fmt"
	"io"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
)

// shownActions bounds how many actions of a plan are listed: more are only counted.
const shownActions = 30

// EffectiveActions drops the actions that change nothing: monitors, their cancellations, and notifications.
func EffectiveActions(list []api.Action) []api.Action {
	return lists.WithoutFunc(list, func(a api.Action) bool {
		return a.Operation == "monitor" || a.Operation == "cancel" || a.Operation == "notify"
	})
}

// Actions lists the effective actions of a plan.
func Actions(w io.Writer, list []api.Action) {
	list = EffectiveActions(list)
	if len(list) == 0 {
		fmt.Fprintln(w, "  nothing")
	}
	for i, a := range list {
		if i == shownActions {
			fmt.Fprintf(w, "  ... and %d more\n", len(list)-shownActions)
			return
		}
		text := "  " + a.Label()
		if a.Reason != "" {
			text += "  (" + a.Reason + ")"
		}
		fmt.Fprintln(w, text)
	}
}

// Problems lists problems with their objects and hints.
func Problems(w io.Writer, list []api.Problem) {
	for _, p := range list {
		where := p.Object
		if p.Attribute != "" {
			where = strings.TrimSpace(where + " " + p.Attribute)
		}
		if where != "" {
			where += ": "
		}
		fmt.Fprintf(w, "%s: %s%s\n", p.Severity, where, p.What)
		if p.Hint != "" {
			fmt.Fprintf(w, "    %s\n", p.Hint)
		}
	}
}
