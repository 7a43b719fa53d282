package outcome

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
)

// refusalMemory is how long a rejected migration is remembered: longer than any default backoff.
const refusalMemory = 10 * time.Minute

// refusals lists the nodes that recently rejected a resource, starting with the target of the migration that just failed.
func refusals(f instance.Facts, r transition.Result, now time.Time) []cib.Refusal {
	out := []cib.Refusal{{Node: r.MigrateTarget, Count: 1, At: now.Unix()}}
	if f.Failure == nil {
		return out
	}
	for _, x := range f.Failure.Refusals() {
		switch {
		case now.Sub(time.Unix(x.At, 0)) > refusalMemory:
		case x.Node == r.MigrateTarget:
			out[0].Count += x.Count
		default:
			out = append(out, x)
		}
	}
	return out
}
