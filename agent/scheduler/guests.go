package scheduler

import (
	"cmp"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// guestConnection makes the implicit resource that connects to a guest node. It runs wherever its container does.
func (w *world) guestConnection(container *rsc, n *node) {
	m := container.meta
	conf := &cib.Resource{
		ID: n.name, Kind: cib.KindPrimitive,
		Agent: settings.RemoteAgent,
	}
	var params []string
	for _, name := range []string{"addr", "port"} { // without an address of its own, a guest is reached by its name
		if v := m["remote-"+name]; v != "" {
			params = append(params, name, v)
		}
	}
	conf.Params = setOf(n.name+"-params", params...)
	meta := []string{"internal-resource", "true", "container", container.id}
	if v, ok := m["remote-allow-migrate"]; ok {
		meta = append(meta, "allow-migrate", v)
	}
	for _, name := range []string{"is-managed", "allow-unhealthy-nodes"} {
		if v, ok := m[name]; ok {
			meta = append(meta, name, v)
		}
	}
	conf.Meta = setOf(n.name+"-meta", meta...)
	conf.Operations.Ops = []*cib.Op{
		{Name: "monitor", Interval: "30s", Timeout: "30s"},
		{Name: "start", Interval: "0", Timeout: cmp.Or(m["remote-connect-timeout"], "60s")},
	}
	r := w.build(conf, nil, "")
	if r == nil {
		return
	}
	n.conn = r
	r.guest = n
	r.container = container
	container.fills = append(container.fills, r)
	w.top = append(w.top, r)
}

// isDetached reports whether n is a healthy guest whose connection was stopped, as for the migration of its container. Its resources keep
// running until it is connected again. The container of a bundle is restarted instead.
func (n *node) isDetached() bool {
	if n.kind != kindGuest || n.conn == nil || n.conn.failed || len(n.conn.running) > 0 {
		return false
	}
	c := n.conn.container
	return c != nil && !n.bundle && !c.failed && len(c.running) > 0 && !slices.ContainsFunc(c.running, (*node).lost)
}

// isMissing reports whether r runs on no node that is up. A node that the plan connects again is not up yet.
func (r *rsc) isMissing() bool {
	return !slices.ContainsFunc(r.running, func(n *node) bool { return n.reached() && !n.unclean })
}

// possibleHosts lists the unreachable members to which an operator may have moved a container that is missing.
func (w *world) possibleHosts(container *rsc) []*node {
	return lists.Filter(w.nodes, func(n *node) bool {
		return n.kind == kindMember && n.expectedUp && (n.lost() || n.pending) && n.leftRunning(container) && container.isMissing()
	})
}

// isEnding reports whether the plan stops the container of a guest, other than by a migration.
func (n *node) isEnding() bool {
	if n.container() == nil {
		return false
	}
	c := n.conn.container
	return !c.migrating && slices.ContainsFunc(c.acting(taskStop), func(a *action) bool { return a.done() && !a.isRemainder() })
}

// learnFromGuests finds the detached guests that end or cannot be reconnected, so that their resources cannot be stopped through a connection.
func (w *world) learnFromGuests() {
	for _, n := range w.nodes {
		if n.isDetached() && len(n.running) > 0 && (n.isEnding() || n.container().removed || n.container().managed && n.container().assigned == nil || slices.ContainsFunc(n.conn.acting(taskStart), (*action).isBlocked)) {
			w.rebooted[n.name] = true
		}
	}
}
