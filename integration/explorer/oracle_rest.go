package explorer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/whatif"
)

// The intervals of the monitors that every scenario configures.
const (
	monitorInterval         = 10 * time.Second
	monitorRound            = monitorInterval + 3500*time.Millisecond // by then the next monitor has ended, even at the slowest pace
	promotedMonitorInterval = 9 * time.Second
)

func baseID(x *instance) string { return cib.BaseID(x.resource) }

// isUnsearched reports whether an operator has started an instance where resource-discovery=never now forbids the probe that would find it.
func (l *layout) isUnsearched(c *cib.CIB, x *instance) bool {
	return x.byHand && slices.ContainsFunc(c.Configuration.Constraints, func(k *cib.Constraint) bool {
		ban := k.Location
		return ban != nil && ban.Discovery == "never" && ban.Node == x.on.name && slices.Contains(l.constrained(ban.Resource), l.leafOf(x.service)) &&
			!history.On(c.NodeState(x.on.name), baseID(x)).MayBeActive()
	})
}

// checkRest judges a cluster at rest in which nothing is unmanaged, failed or unreachable.
func (w *world) checkRest() {
	c := w.state()
	l := w.layout(c)
	for _, m := range w.machines { // the cluster has no connection or definition with which it could find these: docs/reference/operations.md
		m.instances = slices.DeleteFunc(m.instances, func(x *instance) bool {
			disconnected := x.byHand && !m.member && len(settings.ActiveOn(c, m.name)) == 0 && !history.On(c.NodeState(m.name), x.resource).MayBeActive()
			twice := slices.ContainsFunc(m.instances, func(y *instance) bool { return y != x && y.service == x.service && y.number == x.number })
			found := l.freezes && !twice && history.On(c.NodeState(m.name), x.resource).MayBeActive() // a freeze keeps its former parameters
			return disconnected || l.isUnsearched(c, x) || x.unseen && !found && (l.leafOf(x.service) == nil || x.place != l.Params(l.leafOf(x.service).Resource)["place"])
		})
	}
	if len(settings.FinishRestarts(&c.Configuration, time.Now())) > 0 {
		w.violate(RuleStaysDown, c, "a restart was not finished")
	}
	w.checkStatus(c, l)
	w.checkMonitors(c, l)
	for _, x := range l.list {
		w.checkInstances(c, l, x)
	}
	// What is frozen stays where it is. So does what was unmanaged on a remote node when stop-all-resources ended its connection.
	far := w.findMachine(remoteNode)
	if stranded := far != nil && len(far.instances) > 0 && stopsAll(&c.Configuration); !l.freezes && !stranded {
		w.checkConstraints(c, l)
	}
	if w.violation == nil && !l.pathDependent && (!l.freezes || !w.ticketLost) { // a new cluster has nothing frozen that could block others
		w.compareWithNewCluster(c, l)
	}
	for _, s := range w.services {
		s.byHand = false
	}
}

func (w *world) checkStatus(c *cib.CIB, l *layout) {
	plan := scheduler.Plan(c, time.Now())
	shown := map[*service][]string{}
	for _, p := range slices.Concat(plan.Initial, plan.InitialInside) {
		x := l.leaves[cib.BaseID(p.Resource)]
		if x == nil {
			continue
		}
		shown[x.service] = append(shown[x.service], p.Node)
		matches := func(y *instance) bool { return y.on.name == p.Node && y.promoted == (p.Role == "Promoted") }
		interrupted := l.freezes && w.ticketLost && l.migrates(x)                                                     // a migration is frozen on both of its nodes
		stranded := p.Node == remoteNode && len(settings.ActiveOn(c, remoteNode)) == 0 && !settings.FencingEnabled(c) // it was lost while unmanaged
		if x.bundle == nil && !interrupted && !stranded && !slices.ContainsFunc(w.running(x.service), matches) {
			w.violate(RulePhantom, c, "the status shows %s as %s on %s", p.Resource, p.Role, p.Node)
		}
	}
	for _, m := range w.machines {
		for _, x := range m.instances {
			blocked := func(b scheduler.Blocked) bool { return b.Resource == x.resource && b.Node == m.name }
			// What is frozen holds its deleted container or prerequisite.
			held := l.leafOf(x.service) == nil && l.freezes && w.ticketLost && (x.guest != "" || slices.ContainsFunc(plan.Blocked, blocked))
			if x.configured && x.running() && !held && !slices.Contains(shown[x.service], m.name) {
				w.violate(RuleLeak, c, "%s runs on %s, unknown to the cluster", x.resource, m.name)
			}
		}
	}
}

func (w *world) checkMonitors(c *cib.CIB, l *layout) {
	for _, m := range w.machines {
		if m.executor == nil || !m.member && len(settings.ActiveOn(c, m.name)) == 0 {
			continue
		}
		for _, item := range m.executor.Inventory() {
			x := l.leaves[cib.BaseID(item.Resource)]
			if x == nil || !x.monitored() || m.leaving && item.Role == executor.RoleUnsure { // its failed probe is repeated when it returns
				continue
			}
			has := func(interval time.Duration) bool {
				return slices.ContainsFunc(item.Recurring, func(r executor.RecurringItem) bool { return r.IntervalMS == interval.Milliseconds() })
			}
			// The monitor of the promoted role may remain after a demotion, because the executor suspends it.
			if promoted := item.Role == executor.RolePromoted; has(monitorInterval) == promoted || promoted && !has(promotedMonitorInterval) {
				w.violate(RuleMonitors, c, "%s is %s on %s, and has the monitors %+v", item.Resource, item.Role, m.name, item.Recurring)
			}
		}
	}
}

func (w *world) checkInstances(c *cib.CIB, l *layout, x *leaf) {
	list := w.running(x.service)
	frozen := l.freezes && w.ticketLost // surplus instances stay when their clone shrinks
	if !frozen && (x.single() && len(list) > 1 || x.clone != nil && len(list) > l.number(x.clone, "clone-max", len(list))) {
		w.violate(RulePlacement, c, "%s runs %d times", x.ID, len(list))
	}
	for _, y := range list {
		if y.place != l.Params(x.Resource)["place"] && !l.freezes {
			w.violate(RuleParameters, c, "%s runs on %s with place=%s", x.ID, y.on.name, y.place)
		}
		if l.Stopped(x.Resource, x.ancestors) && !l.freezes {
			w.violate(RulePlacement, c, "%s is to be stopped, and runs on %s", x.ID, y.on.name)
		}
	}
}

// nodesOf lists where the first primitive of a resource runs in a role. It returns no service for a bundle, whose nodes are not its hosts.
func (w *world) nodesOf(l *layout, id, role string) (service string, nodes []string) {
	list := l.under[id]
	if len(list) == 0 || list[0].bundle != nil {
		return "", nil
	}
	for _, y := range w.running(list[0].service) {
		if role == "" || role == "Started" || y.promoted == (role == "Promoted") {
			nodes = append(nodes, y.on.name)
		}
	}
	return list[0].service.name, nodes
}

func (w *world) checkConstraints(c *cib.CIB, l *layout) {
	for _, k := range l.colocations {
		_, mine := w.nodesOf(l, k.resource, k.role)
		primary, its := w.nodesOf(l, k.with, k.withRole)
		for _, node := range mine {
			together := slices.Contains(its, node)
			if primary != "" && k.attribute == "" && (k.score == "INFINITY" && !together || k.score == "-INFINITY" && together) {
				w.violate(RulePlacement, c, "colocation %s: %s runs on %v, and %s on %v", k.id, k.resource, mine, k.with, its)
			}
		}
	}
	for _, k := range c.Configuration.Constraints {
		if ban := k.Location; ban != nil && ban.Score == "-INFINITY" {
			if _, nodes := w.nodesOf(l, ban.Resource, ban.Role); slices.Contains(nodes, ban.Node) {
				w.violate(RulePlacement, c, "ban %s: %s runs on %s", ban.ID, ban.Resource, ban.Node)
			}
		}
	}
	role := map[bool]string{true: "Promoted"}
	for _, o := range l.orders {
		needed, first := w.nodesOf(l, o.first, role[o.firstPromoted])
		_, then := w.nodesOf(l, o.then, role[o.thenPromoted])
		if needed != "" && o.symmetrical && !o.thenPromoted && len(first) == 0 && len(then) > 0 {
			w.violate(RulePlacement, c, "order %s: %s runs without %s", o.id, o.then, o.first)
		}
	}
}

// compareWithNewCluster demands that every service runs that would run in a new cluster with the same configuration.
func (w *world) compareWithNewCluster(c *cib.CIB, l *layout) {
	if slices.ContainsFunc(l.list, func(x *leaf) bool { return history.On(c.NodeState(remoteNode), x.ID).Unanswered }) {
		return // it may be active on the disconnected node
	}
	fresh := *c
	fresh.Status.Nodes = nil
	for _, st := range c.Status.Nodes {
		if m := w.findMachine(st.Uname); m != nil && m.member {
			blank := *st
			blank.Resources = nil
			fresh.Status.Nodes = append(fresh.Status.Nodes, &blank)
		}
	}
	if !slices.ContainsFunc(l.list, func(x *leaf) bool { return len(w.running(x.service)) == 0 }) {
		return
	}
	if slices.ContainsFunc(c.Configuration.Nodes, func(n *cib.Node) bool {
		unhealthy := cmp.Or(l.Values(n.Attributes)["#health-disk"], "green") != "green"
		return (unhealthy || l.NodeTrue(n, c.NodeState(n.ID), "standby")) &&
			slices.ContainsFunc(l.list, func(x *leaf) bool { return x.bundle != nil && strings.HasPrefix(n.Uname, x.bundle.ID+"-") })
	}) {
		return // the standby or health belongs to one replica, and a new cluster may start another
	}
	for _, x := range l.list {
		if slices.ContainsFunc(w.running(x.service), func(y *instance) bool { return y.promoted && !y.on.member }) {
			return // the new cluster lacks the promotion score of a remote or guest node
		}
	}
	run, err := whatif.Play(&fresh, time.Now(), nil)
	if err != nil || !run.Settled {
		return
	}
	if slices.ContainsFunc(l.list, func(x *leaf) bool {
		return x.bundle == nil && len(w.running(x.service)) > 0 && !slices.ContainsFunc(run.Rest.Initial, func(p scheduler.Placement) bool { return cib.BaseID(p.Resource) == x.ID })
	}) {
		return // the constraints leave out one service or another
	}
	for _, p := range run.Rest.Initial {
		if x := l.leaves[cib.BaseID(p.Resource)]; x != nil && len(w.running(x.service)) == 0 {
			w.violate(RuleStaysDown, c, "%s runs nowhere, and would run in a new cluster", x.ID)
		}
	}
}
