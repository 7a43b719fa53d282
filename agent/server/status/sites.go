package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
)

func siteProblems(c *cib.CIB, s *api.Sites, add addProblem) {
	checkTicketStops(c, add)
	if s == nil {
		return
	}
	if s.Self == "" {
		add("site-removed", api.SeverityWarning, "", "the other sites have removed this site: it cannot hold tickets",
			"run `paceline site leave`; the site can then join again")
		return
	}
	checkTicketLease(c, time.Duration(s.Lease), add)
	for _, m := range s.Members {
		if off := time.Duration(m.ClockOff).Abs(); off > skewMax && m.Fault == "" {
			add("site-clock", api.SeverityWarning, m.Name, fmt.Sprintf("the clock of %s differs from this site's by %v", m.Name, off.Round(time.Second)),
				"tickets do not depend on the clock, but logs, tokens and certificates do: use NTP on both sides")
		}
		if m.Fault == "" || m.Ago != 0 && time.Duration(m.Ago) < siteGrace {
			continue
		}
		what := fmt.Sprintf("%s is unreachable from this site: %s", m.Name, m.Fault)
		if m.Ago != 0 {
			what = fmt.Sprintf("%s has been unreachable from this site for %v: %s", m.Name, time.Duration(m.Ago).Round(time.Second), m.Fault)
		}
		add("site-silent", api.SeverityWarning, m.Name, what, "check that it is running and that "+strings.Join(m.Addresses, ", ")+" is reachable from here; to remove it permanently: paceline site remove "+m.Name)
	}
	for _, t := range s.Tickets {
		switch {
		case t.Idle:
		case t.Holder == "" && len(settings.DependenciesOn(c, t.Name)) > 0:
			add("ticket-nowhere", api.SeverityError, t.Name, "no site holds ticket "+t.Name+": the resources that depend on it are not running anywhere",
				"a grant needs a majority of the sites and arbitrators: `paceline site status` shows which are reachable")
		case t.Stays != "":
			add("ticket-stays", api.SeverityWarning, t.Name, fmt.Sprintf("if %s fails, ticket %s does not fail over automatically: %s", t.Holder, t.Name, t.Stays),
				t.Takeover())
		}
	}
}

// checkTicketLease compares node-timeout with the ticket lease. A node that is waited for gets no renewal, and a site of two nodes renews
// nothing meanwhile. A little more than half of the lease is left when a renewal is due.
func checkTicketLease(c *cib.CIB, lease time.Duration, add addProblem) {
	if timeout := settings.NodeTimeout(c); lease > 0 && timeout > lease/2 && len(settings.TicketDependencies(c)) > 0 {
		add("node-timeout", api.SeverityWarning, "ticket lease",
			fmt.Sprintf("node-timeout (%s) is more than half the ticket lease (%s): tickets can expire while the cluster waits for a node, and their loss-policy then applies", short(timeout), short(lease)),
			fmt.Sprintf("lower node-timeout to %s, or set the sites up with `site init --lease %s`", short(lease/2), short(2*timeout)))
	}
}

// siteGrace is how long another site may be unreachable before that is reported, to tolerate packet loss.
const siteGrace = 12 * time.Second

// checkTicketStops compares the stop timeouts of an enforced ticket's dependents with the time until the watchdogs reset their nodes.
func checkTicketStops(c *cib.CIB, add addProblem) {
	var order *transition.StopOrder
	for _, t := range c.Status.Tickets {
		window, enforced := settings.Enforced(t)
		if !enforced {
			continue
		}
		if order == nil {
			order = scheduler.StopOrder(c, time.Time{})
		}
		if need := stopTime(c, order, t.ID); need > window {
			quiet, _ := settings.GivenBySites(t)
			add(api.ProblemTicketStop, api.SeverityWarning, t.ID,
				fmt.Sprintf("the timeouts allow the resources of ticket %s up to %s to stop, but a watchdog resets their node %s after the site loses the ticket", t.ID, short(need), short(window)),
				fmt.Sprintf("shorten the stop and demote timeouts if the resources allow it, or set the sites up with `site init --quiet %s`", short(quiet+need-window)))
		}
	}
}

// stopTime is how long the self-stop for a ticket takes if everything is active on one node, and every operation uses up its timeout.
func stopTime(c *cib.CIB, order *transition.StopOrder, ticket string) time.Duration {
	var active []transition.StopInstance
	s, deps := settings.Of(&c.Configuration), settings.CoveredBy(c, ticket)
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		x := transition.StopInstance{Name: r.ID, Promoted: s.MetaTrue(r, ancestors, "promotable", false)}
		for _, h := range deps {
			switch {
			case h.Resource != r.ID:
			case h.Loss == "demote":
				x.Goal = max(x.Goal, transition.GoalDemote)
			default:
				x.Goal = transition.GoalStop
			}
		}
		active = append(active, x)
	})
	var now time.Duration
	ends := map[string]time.Duration{}
	for {
		begin, _ := order.Next(active)
		for _, op := range begin {
			ends[op.Instance] = now + op.Timeout
			x := &active[slices.IndexFunc(active, func(x transition.StopInstance) bool { return x.Name == op.Instance })]
			if op.Operation == "demote" {
				x.Demote = transition.AttemptRunning
			} else {
				x.Stop = transition.AttemptRunning
			}
		}
		if len(ends) == 0 {
			return now
		}
		now = slices.Min(slices.Collect(maps.Values(ends)))
		for i := range active {
			if x := &active[i]; ends[x.Name] == now && x.Demote == transition.AttemptRunning {
				x.Promoted, x.Demote = false, transition.AttemptNone
			}
		}
		active = slices.DeleteFunc(active, func(x transition.StopInstance) bool {
			return ends[x.Name] == now && x.Stop == transition.AttemptRunning
		})
		maps.DeleteFunc(ends, func(_ string, end time.Duration) bool { return end == now })
	}
}

// ticketHolderText names the other site that holds a ticket; "" if unknown.
func ticketHolderText(id string, s *api.Sites) string {
	if s == nil {
		return ""
	}
	for _, t := range s.Tickets {
		if t.Name == id && !t.Here {
			return " (" + strings.TrimPrefix(t.Text(), id+": ") + ")"
		}
	}
	return ""
}
