package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// A guest node is a remote node inside a resource, its container. It needs no fence device: it is down once its container has stopped.

// reconcileGuest removes a guest whose container has stopped or that is no longer configured. It reports whether the guest is fully
// handled.
func (c *Core) reconcileGuest(now time.Time, r settings.RemoteNode, st *cib.NodeState) bool {
	there := settings.InMembership(st)
	if r.Former && len(r.Via) == 0 && !there && c.isUnreferenced(r.Name) && !c.mayRunResources(r.Name) {
		c.nodeCommit(r.ID, "guest node "+r.Name+" is no longer configured", []cib.Change{{DropNode: &cib.DropNode{Uname: r.Name}}})
		return true
	}
	cleared := st == nil || !there && len(st.Resources) == 0
	if !r.Guest.Ended || !cleared && c.mayHaveMoved(r.Guest.Container) {
		return false
	}
	why := r.Name + " stopped together with " + r.Guest.Container
	c.finishConnecting(r.Name, false)
	if c.sessions[r.Name] != nil {
		c.dropSession(now, r.Name, why)
	}
	if cleared || c.busy["node:"+r.ID] {
		return true
	}
	batch := append(outcome.Cleared(c.snap.CIB, st), containerChange(r),
		cib.Change{NodeStatus: &cib.NodeStatus{ID: r.ID, InCCM: "false", Since: now.UnixMilli(), Cause: r.Guest.Container + " is not running"}})
	if c.machine != nil {
		c.commitExpected(r, why, batch)
	} else {
		c.nodeCommit(r.ID, why, batch)
	}
	return true
}

// mayHaveMoved reports whether an operator may have moved a container to a member that has not been probed or fenced since. One that the
// plan has stopped has not moved.
func (c *Core) mayHaveMoved(container string) bool {
	if c.plan == nil || c.unwatched.Primitives[container] && !c.unwatched.Missing[container] {
		return true
	}
	plans := func(operation, node string) bool {
		return slices.ContainsFunc(c.plan.Graph.Actions, func(a *transition.Action) bool {
			return a.Kind == transition.KindResource && a.Resource == container && a.Operation == operation && a.IntervalMS == 0 && (node == "" || a.Node == node)
		})
	}
	return slices.ContainsFunc(c.snap.CIB.Status.Nodes, func(st *cib.NodeState) bool {
		unreachable := st.Expected == "member" && !c.isUp(st.Uname) && settings.IsLeftAlone(facts.LeftAlone.Of(st), container)
		return unreachable && !plans(resources.Stop, "") || instance.On(st, container).Stale && plans(resources.Monitor, st.Uname)
	})
}

// isUnreferenced reports whether no attribute, utilization or location constraint refers to a node.
func (c *Core) isUnreferenced(node string) bool {
	if n := c.snap.CIB.NodeByName(node); n != nil && len(n.Attributes)+len(n.Utilization) > 0 {
		return false
	}
	return !slices.ContainsFunc(c.snap.CIB.Configuration.Constraints, func(k *cib.Constraint) bool { return k.Location != nil && k.Location.Node == node })
}

// mayRunResources reports whether a node's history has a resource that may be active, or the node may hide one.
func (c *Core) mayRunResources(node string) bool {
	st := c.stateByName(node)
	return st != nil && slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool { return !settings.Inactive(h) }) || facts.Vanished.Of(st)
}

// containerChange returns the change that records a remote node's container, or its absence.
func containerChange(r settings.RemoteNode) cib.Change {
	if r.Guest == nil {
		return facts.Container.Clear(r.ID)
	}
	return facts.Container.Set(r.ID, r.Guest.Container)
}

// isMigrating reports whether a guest is being live-migrated. It may be paused meanwhile, so it does not time out.
func (c *Core) isMigrating(r settings.RemoteNode) bool {
	if r.Guest == nil {
		return false
	}
	flying, _ := c.pending()
	return slices.ContainsFunc(flying, func(a *transition.Action) bool {
		calls := a.Resource == r.Name && len(c.remotes.waiting[r.Name]) == 0 // its connection is moving, and is not established yet
		return (a.Resource == r.Guest.Container || calls) && (a.Operation == resources.MigrateTo || a.Operation == resources.MigrateFrom)
	})
}

// addGuestMeta adds guest meta attributes to an action: a container gets its node, a connection its container, and a resource inside the
// guest the physical host.
func (c *Core) addGuestMeta(a *transition.Action) {
	for _, r := range c.remoteNodes() {
		switch g := r.Guest; {
		case g == nil:
		case a.Resource == g.Container && !r.Former:
			a.Meta["remote_node"], a.Meta["remote_port"] = r.Name, g.Port
		case a.Resource == r.Name:
			a.Meta["container"] = g.Container
		case a.Node == r.Name && g.HostAttributes:
			a.Meta["container_attribute_target"], a.Meta["physical_host"] = "host", g.Host
		}
	}
}
