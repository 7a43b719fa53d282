package outcome

import (
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// Inventory is what a node runs according to its own journal.
type Inventory struct {
	Active []Held
	// Unsettled names resources that cannot be compared with the status: an operation is in flight, a result is not acknowledged yet, or the node
	// is not sure of their state.
	Unsettled map[string]bool
	// Monitors has the intervals, in milliseconds, of the recurring operations of each resource for which the node has listed them.
	Monitors map[string][]int64
}

// Held is a resource that a node started or found running.
type Held struct {
	Resource string
	Agent    cib.Agent
	Promoted bool
	// Digest and the timeouts are those of the order that started it.
	Digest                         string
	StopTimeoutMS, DemoteTimeoutMS int64
}

// Mismatch is a resource on which the status and a node's inventory disagree, with the changes that have it probed again.
type Mismatch struct {
	Resource string
	Why      string
	Changes  []cib.Change
}

// Reconcile compares the status of a node with its inventory. Every result that the node sent before the inventory must be in st, or its resource
// among the unsettled ones. Where they disagree, the instance is probed, and counts as active until then.
func Reconcile(c *cib.CIB, st *cib.NodeState, inv *Inventory) (out []Mismatch) {
	held := make(map[string]*cib.ResourceHistory, len(inv.Active))
	for _, x := range inv.Active {
		held[x.Resource] = nil
	}
	for _, h := range st.Resources {
		intervals, listed := inv.Monitors[h.ID]
		if ended := endedMonitors(h, intervals); listed && len(ended) > 0 {
			out = append(out, Mismatch{h.ID, "the node no longer monitors it", []cib.Change{Reprobe(st, h, ended...)}})
		}
		if _, is := held[h.ID]; is {
			held[h.ID] = h
		} else if !h.IsCompact() && !inv.Unsettled[h.ID] && h.Agent != settings.RemoteAgent {
			ended := endedMonitors(h, nil) // the probe may find that it was started by hand
			if f := instance.Of(h); len(ended) > 0 || isRunning(f) && !f.Stale && f.Last.Operation != resources.MigrateTo {
				out = append(out, Mismatch{h.ID, "the node has no record of running it", []cib.Change{Reprobe(st, h, ended...)}})
			}
		}
	}
	for _, x := range inv.Active {
		f, h, why := instance.Of(held[x.Resource]), &cib.ResourceHistory{ID: x.Resource, Agent: x.Agent}, ""
		switch {
		case inv.Unsettled[x.Resource], f.Pending != nil:
		case f.State == instance.Unknown && NewestCall(st, h.ID) > 0 && !IsConfigured(c, h): // see Release
		case f.State == instance.Unknown:
			why = "it is running on the node, but the status has no record of it"
		case f.State == instance.Stopped:
			why = "it is running on the node, but the status records it as stopped"
		case f.State == instance.Started && x.Promoted:
			why = "it is promoted on the node, but the status records it as unpromoted"
		}
		if why == "" {
			continue
		}
		definition, rc := &cib.OpRecord{OpDigest: x.Digest}, resources.OK
		if definition.SetEndTimeouts(x.StopTimeoutMS, x.DemoteTimeoutMS); x.Promoted {
			rc = resources.RunningPromoted
		}
		out = append(out, Mismatch{h.ID, why, assume(st, h, definition, rc)})
	}
	return out
}

// endedMonitors returns the IDs of the monitor records that have no monitor on the node, as after an interrupted stop.
func endedMonitors(h *cib.ResourceHistory, intervals []int64) (ids []string) {
	f := instance.Of(h)
	for _, m := range f.Monitors {
		if ms, _ := strconv.ParseInt(m.IntervalMS, 10, 64); isRunning(f) && !slices.Contains(intervals, ms) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// isRunning reports whether an instance was observed to be active and healthy, and has no pending operation.
func isRunning(f instance.Facts) bool {
	return f.Last != nil && !IsAssumed(f.Last) && (f.State == instance.Started || f.State == instance.Promoted)
}

// StillActive lists the resources that a node's history shows as active, or whose last probe has failed when the node left. It leaves out fence devices.
// For a node that has vanished, it adds what that may hide, with the word "any" for all resources.
func StillActive(st *cib.NodeState) []string {
	var out []string
	for _, h := range st.Resources {
		if f := instance.Of(h); h.Agent.Class != "stonith" && (f.MayBeActive() || f.Unanswered) {
			out = append(out, h.ID)
		}
	}
	if facts.Vanished.Of(st) {
		hidden := strings.Replace(facts.LeftAlone.Of(st), settings.Everything, "any", 1)
		out = lists.SortUnique(append(out, strings.Fields(hidden)...))
	}
	return out
}
