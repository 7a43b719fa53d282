package status

import (
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// watchdogOf says how the nodes of a cluster are presumed dead by their watchdogs; nil if that is not asked for.
func watchdogOf(c *cib.CIB, live Live, nodes []api.Node) *api.WatchdogFencing {
	if !settings.WatchdogFencing(c) {
		return nil
	}
	out := &api.WatchdogFencing{Armed: []api.WatchdogNode{}, Unarmed: []string{}, Why: map[string]string{}}
	for _, n := range nodes {
		st := settings.StateOf(c, n.Name)
		if !n.IsFullMember() || st == nil || !n.Online && n.State != api.NodeUnclean {
			continue
		}
		if after, why := settings.PresumedDead(c, st, live.Quorum.Total); after > 0 {
			out.Armed = append(out.Armed, api.WatchdogNode{Node: n.Name, PresumedDead: api.Duration(after)})
		} else {
			out.Unarmed, out.Why[n.Name] = append(out.Unarmed, n.Name), why
		}
	}
	if len(out.Armed) == 0 && len(out.Unarmed) > 0 {
		out.Useless = out.Why[out.Unarmed[0]]
		for _, why := range out.Why {
			if why != out.Useless {
				out.Useless = ""
				break
			}
		}
	}
	return out
}

// endsByWatchdog says whether a lost node ends by its own watchdog. Of a cluster that does not count on that it is false.
func endsByWatchdog(w *api.WatchdogFencing, node string) bool {
	return w != nil && slices.ContainsFunc(w.Armed, func(n api.WatchdogNode) bool { return n.Node == node })
}

// watchdogGaps says what is missing for every node to be fenced by its watchdog, in words; nil if nothing is.
func watchdogGaps(w *api.WatchdogFencing) []string {
	if w.Useless != "" {
		return []string{"no node can be fenced by its watchdog: " + w.Useless}
	}
	var out []string
	for _, n := range w.Unarmed {
		out = append(out, n+" cannot be fenced by its watchdog, so if it fails, recovery waits for an operator: "+w.Why[n])
	}
	return out
}

// longestWatchdog is how long recovery waits, at most, for a node to be dead.
func longestWatchdog(w *api.WatchdogFencing) time.Duration {
	var most time.Duration
	for _, n := range w.Armed {
		most = max(most, time.Duration(n.PresumedDead))
	}
	return most
}

// selfFencing lists the nodes that a network outage would still reset, although the operator has switched that off.
func selfFencing(c *cib.CIB) (out []api.Problem) {
	selfFences := settings.SelfFencing(c)
	enforced := slices.ContainsFunc(c.Status.Tickets, func(t *cib.TicketState) bool { _, is := settings.Enforced(t); return is })
	for _, st := range c.Status.Nodes {
		var when, hint string
		switch {
		case selfFences(st.Uname), !settings.InMembership(st) && st.Expected != "member": // a lost node has confirmed nothing
			continue
		case facts.PresumedDead.Has(st) || settings.Releasing(st):
			when, hint = "quorum", "wait for the node to confirm the change; an older release needs `systemctl reload pacelined`"
		case !settings.NetworkMaintenance(c):
			continue
		case enforced:
			when, hint = "a ticket whose resources it cannot stop", "move the ticket to another site first: its resources stop even in maintenance mode"
		case facts.Pill.Has(st):
			when, hint = "both quorum and its SBD disks", "keep the disks reachable during the work"
		default:
			continue
		}
		appendTo(&out)("self-fencing", api.SeverityWarning, st.Uname, st.Uname+" still resets itself if it loses "+when, hint)
	}
	return out
}
