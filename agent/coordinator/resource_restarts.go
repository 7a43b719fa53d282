package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// finishRestarts starts what an earlier coordinator has disabled for `resource restart`, once that has stopped.
func (c *Core) finishRestarts() {
	if !c.restarts || c.plan == nil || c.dirty != "" || len(c.commits) > 0 || slices.ContainsFunc(c.plan.Graph.Actions, c.isOutstandingStop) {
		return
	}
	changes := settings.FinishRestarts(&c.snap.CIB.Configuration, c.cluster.Elected)
	if c.restarts = len(changes) > 0; c.restarts {
		c.commitOn(c.snap.ConfigRevision, func(_ time.Time, err error) { c.restarts = err != nil }, changes)
		c.replan("an interrupted restart continues")
	}
}

// isOutstandingStop reports whether an action has yet to stop an instance that the plan leaves stopped.
func (c *Core) isOutstandingStop(a *transition.Action) bool {
	return a.Operation == resources.Stop && instance.On(c.stateOf(a.Node), outcome.HistoryName(a)).MayBeActive() &&
		!slices.ContainsFunc(c.plan.Placements, func(p scheduler.Placement) bool { return p.Resource == a.Resource })
}
