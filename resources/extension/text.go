package extension

import (
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// List joins names for a sentence, and abbreviates a long list.
func List(names []string) string {
	const most = 8
	if len(names) > most {
		return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
	}
	return cib.Enumerate(names, "and")
}

// Moment formats a time in the local time zone.
func Moment(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format(time.DateTime)
}

// Spent rounds a duration for display.
func Spent(d time.Duration) time.Duration {
	if d > time.Minute {
		return d.Round(time.Second)
	}
	return d.Round(10 * time.Millisecond)
}

// Table aligns tab-separated columns. The caller must flush it.
func Table(w io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(w, 0, 0, 2, ' ', 0) }

// ConfigurationProblem converts a finding of cib.Validate for the API.
func ConfigurationProblem(p cib.Problem) api.Problem {
	severity := api.SeverityWarning
	if p.Severity == cib.SeverityError {
		severity = api.SeverityError
	}
	return api.Problem{Name: "configuration", Severity: severity, Object: p.Object, Attribute: p.Attribute, What: p.Message, Hint: p.Hint}
}
