package sites

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/whatif"
	"paceline/agent/sys/lists"
)

// placementObstacle simulates a grant of a ticket, and returns why this site would not run its resources, or "".
//
// Resources that the operator has stopped are accepted if another one would run, and so are indirect dependents then, which may follow them.
func placementObstacle(c *cib.CIB, ticket string, now time.Time) (obstacle string) {
	defer func() {
		if fault := recover(); fault != nil {
			obstacle = fmt.Sprintf("the scheduler failed: %v", fault)
		}
	}()
	deps := settings.CoveredBy(c, ticket)
	plan, err := planWithTicket(c, ticket, now)
	if err == nil {
		// An agent may report its promotion score only once the site holds the ticket.
		if waiting := unpromoted(plan, deps); len(waiting) > 0 {
			plan, err = planWithTicket(whatif.WithPromotionScores(c, func(string) bool { return true }, waiting...), ticket, now)
		}
	}
	if err != nil {
		return "the simulation failed: " + err.Error()
	}
	if waiting := unpromoted(plan, deps); len(waiting) > 0 {
		if isInBundle(plan, waiting[0]) && !inMaintenance(c, ticket) { // the score ends with its container, so the simulation cannot presume it
			return ""
		}
		return withReasons(plan, waiting[0], " would not be promoted")
	}
	var stopped, unplaced []string
	running := false
	for _, d := range deps { // the direct ones come first
		switch {
		case len(plannedRoles(plan, d.Resource)) > 0:
			running = true
		case slices.ContainsFunc(plan.Why(d.Resource), func(w scheduler.Why) bool { return w.Kind == scheduler.WhyTargetRole }):
			stopped = append(stopped, d.Resource)
		case d.Indirect && (len(stopped) > 0 || c.Resource(d.Resource) == nil): // a bundle may have more replicas than there are nodes
		default:
			unplaced = append(unplaced, d.Resource)
		}
	}
	if !running {
		unplaced = append(unplaced, stopped...)
	}
	if len(unplaced) == 0 {
		return ""
	}
	return withReasons(plan, unplaced[0], " would not start")
}

func isInBundle(plan *scheduler.Result, resource string) bool {
	return slices.ContainsFunc(plan.PlacementsInside, func(p scheduler.Placement) bool { return cib.BaseID(p.Resource) == resource })
}

// plannedRoles lists the roles of a primitive's instances in a plan.
func plannedRoles(plan *scheduler.Result, resource string) []string {
	var roles []string
	for _, p := range slices.Concat(plan.Placements, plan.PlacementsInside) {
		if cib.BaseID(p.Resource) == resource {
			roles = append(roles, p.Role)
		}
	}
	return roles
}

// unpromoted lists the dependencies of which a plan has only unpromoted instances.
func unpromoted(plan *scheduler.Result, deps []settings.TicketDependency) []string {
	var out []string
	for _, d := range deps {
		if roles := plannedRoles(plan, d.Resource); slices.Contains(roles, "Unpromoted") && !slices.Contains(roles, "Promoted") {
			out = append(out, d.Resource)
		}
	}
	return out
}

// planWithTicket returns the plan of the stable state that follows a grant.
func planWithTicket(c *cib.CIB, ticket string, now time.Time) (*scheduler.Result, error) {
	events := []whatif.Event{{Kind: whatif.Ticket, Name: ticket, State: "granted"}}
	if t := settings.Ticket(c, ticket); settings.True(t.Standby, false) && !slices.ContainsFunc(t.Extra, isMovingMark) {
		events = append(events, whatif.Event{Kind: whatif.Ticket, Name: ticket, State: "standby"}) // the operator's standby outlasts a grant
	}
	granted, err := whatif.Apply(c, now, events...)
	if err != nil {
		return nil, err
	}
	run, err := whatif.Play(granted, now, nil)
	if err != nil {
		return nil, err
	}
	return run.Rest, nil
}

// withReasons names a resource, its outcome, and the scheduler's first reasons for it.
func withReasons(plan *scheduler.Result, resource, outcome string) string {
	const reasonsMax = 3
	var reasons []string
	for _, w := range plan.Why(resource) {
		if len(reasons) < reasonsMax {
			reasons = lists.AppendNew(reasons, w.Text)
		}
	}
	text := resource + outcome
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}
	return text
}
