package render

import (
	"fmt"
	"io"
	"strings"

	"paceline/agent/api"
)

const (
	// shownCauses bounds the causes under the health line, and shownServices the names before each.
	shownCauses   = 5
	shownServices = 5
)

// HealthText is the health of the services in one line; empty if the coordinator is too old to report it.
func HealthText(st *api.Status) string {
	h := st.Health
	of := func(n int, state string) string {
		verb := "are"
		if n == 1 {
			verb = "is"
		}
		return fmt.Sprintf("%s: %d of %s %s %s", h.State, n, Plural(h.Services, "service"), verb, state)
	}
	switch {
	case h.State == "":
		return ""
	case h.State == api.HealthUnknown:
		return "unknown: this node has no current status"
	case h.State == api.HealthOutage:
		return of(h.Services-h.Running, "down")
	case h.State == api.HealthDegraded:
		return of(len(h.Impaired), "degraded")
	case h.Services == 0:
		return "healthy: no service is configured to run"
	}
	return of(h.Running, "running")
}

// HealthCauses returns one line for each cause of an outage or a degradation, with the services that it affects.
func HealthCauses(st *api.Status) []string {
	var lines []string
	for _, group := range grouped(st.Health.Impaired, func(i api.Impairment) api.Impairment { i.Resource = ""; return i }) {
		var names []string
		for _, i := range group[:min(len(group), shownServices)] {
			names = append(names, i.Resource)
		}
		text := strings.Join(names, ", ")
		if more := len(group) - len(names); more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		state := "degraded"
		if group[0].State == api.HealthOutage {
			state = "down"
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s", text, state, group[0].Cause))
	}
	return lines
}

// GroupFailures groups the failures that differ only in node, time and fail count.
func GroupFailures(list []api.Failure) [][]api.Failure {
	return grouped(list, func(f api.Failure) api.Failure {
		return api.Failure{Resource: f.Resource, Operation: f.Operation, IntervalMS: f.IntervalMS, RC: f.RC, Status: f.Status, Reason: f.Reason, Output: f.Output}
	})
}

// grouped groups the items with the same key, in the order in which the keys first appear.
func grouped[T any, K comparable](list []T, key func(T) K) [][]T {
	var groups [][]T
	index := map[K]int{}
	for _, item := range list {
		k := key(item)
		if _, known := index[k]; !known {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// health writes the first lines of the summary.
func (v View) health(w io.Writer, st *api.Status) {
	state, rest, known := strings.Cut(HealthText(st), ":")
	if !known {
		return
	}
	paint := v.Paint.Warn
	switch st.Health.State {
	case api.HealthHealthy:
		paint = v.Paint.Good
	case api.HealthOutage:
		paint = v.Paint.Bad
	}
	_, _ = fmt.Fprintf(w, "  * Health: %s,%s\n", paint(state), rest)
	for _, line := range AtMost(HealthCauses(st), shownCauses, "... and %d more (--json lists all)") {
		_, _ = fmt.Fprintf(w, "      - %s\n", line)
	}
}
