package scheduler

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// Remote nodes have no daemon of their own: a cluster node runs their operations through a connection, which is a
// resource. A guest is a remote node inside of another resource, its container, and lives and dies with it.

// unpackRemote decides whether a remote node is up, by its connection. It returns false while that is not known yet.
func (w *world) unpackRemote(n *node, s *cib.NodeState, last bool) bool {
	c := n.conn
	if n.draining = facts.Stranded.Of(s) && (c == nil || len(c.running) == 0 && (c.removed || w.futile[c.id+"_start_0"])); n.draining {
		n.online, n.wasOnline, n.shutdown, n.unclean, n.unseen = true, true, true, false, false
		return true
	}
	if c == nil {
		return last
	}
	if s != nil {
		n.unseen = false
	}
	if in := w.byRsc[n.attrs[facts.Container.Name]]; in != nil && c.removed && c.container == nil {
		n.kind, c.container, c.containerRemoved = kindGuest, in, true // a guest that is configured no more still ends with its container
	}
	if in := c.container; in != nil && in.migratable && !in.failed && n.attrs[facts.Container.Name] != "" {
		// A guest that runs our daemon stops its services when it is without a connection for long: that migrates with the machine.
		c.migratable = w.flag(c, "allow-migrate", true)
	}
	n.online = c.role >= roleStarted
	if n.online && (c.next == roleStopped || c.target == roleStopped) {
		n.shutdown = true
	}
	host := c.current()
	if c.runsInMaintenance() || c.container != nil && c.container.runsInMaintenance() {
		n.maintenance, c.managed = true, c.managed && host != nil // the maintenance extends to the node, which is not connected again meanwhile
	}
	switch {
	case c.container != nil && (c.container.failedUnder(c) || slices.ContainsFunc(c.container.running, func(h *node) bool { return h.kind == kindGuest && h.needsReset })):
		n.online, n.needsReset = false, true
		n.uncleanWhy = "its container " + c.container.id + " failed"
	case c.failed:
		n.online = false
		if n.kind == kindGuest && c.container != nil && c.container.managed && !n.unclean {
			n.needsReset = true
		}
	case c.container != nil && len(c.container.running) == 0 && len(c.container.dangling) > 0:
		n.online, n.needsReset, n.uncleanWhy = false, true, "its container "+c.container.id+" was lost in a migration"
	case c.role < roleStarted || c.container != nil && c.container.role < roleStarted:
		n.online, n.needsReset = false, false
	case host != nil && host.unclean && (!host.online || c.container != nil && c.container.isRunningOn(host)):
		n.online = false
		if c.container != nil || n.kind == kindGuest {
			n.needsReset = true
			n.uncleanWhy = "its host " + host.name + " failed"
		}
	}
	n.wasOnline = n.online
	if n.online {
		n.unclean = false
	}
	return true
}

// holdsLease reports whether a remote node may have a session even without a connection. The coordinator then marks it as stranded, or takes
// it out of the membership when the lease has expired.
func (n *node) holdsLease() bool {
	return n.kind == kindRemote && settings.InMembership(n.stat) && n.stat.Boot != ""
}

// failedUnder reports whether a container has failed in a way that may have ended the guest behind a connection. A probe or monitor on
// another node says nothing about that guest, so its resources can still stop cleanly.
func (r *rsc) failedUnder(conn *rsc) bool {
	host := conn.current()
	return r.failed && (r.failedTask != taskMonitor || conn.failed || !r.isRunningOn(host) || r.failedOn[host])
}

// unpackReconnect reads how long a lost connection is left alone: so long its failure lasts.
func (w *world) unpackReconnect(r *rsc) {
	v, ok := w.paramsOn(r, nil)["reconnect_interval"]
	if !ok {
		return
	}
	ms, err := cib.ParseMilliseconds(v)
	if err != nil {
		w.problemf("resource %s: reconnect_interval: %v; it is ignored", r.id, err)
		return
	}
	if ms > 0 {
		r.reconnect, r.failTimeout = ms, ms
	}
}

// runsInMaintenance reports whether r is active on a node in maintenance. An interrupted migration leaves it on two.
func (r *rsc) runsInMaintenance() bool {
	return slices.ContainsFunc(r.running, func(h *node) bool { return h.maintenance })
}

// mustFenceFirst tells whether a lost connection is not made again, however much time has passed, because its node has
// not been fenced yet.
func (w *world) mustFenceFirst(k *record) bool {
	n := w.byName[k.rsc.id]
	return k.task == taskMonitor && k.rsc.reconnect > 0 && n != nil && !n.fencedOnce && w.opts.fencing
}

// reconnectedSince reports whether a remote node has joined through another member, while the one that had lost it was away.
func (w *world) reconnectedSince(k *record) bool {
	return w.mustFenceFirst(k) && w.byName[k.rsc.id].joinedAfter(k) && !k.rsc.awaitsRecovery(k.node)
}

// joinedAfter reports whether a remote node is in the membership, and entered it after an operation of its connection.
func (n *node) joinedAfter(k *record) bool {
	return settings.InMembership(n.stat) && n.stat.Since/1000 > k.changed()
}

// outlived reports whether a remote node has joined after the last failure of its connection, as after a reboot in maintenance.
// It is then fenced only if it cannot be reconnected.
func (n *node) outlived(conn *rsc) bool {
	return conn.failedOnly(n.joinedAfter)
}

// failedOnly reports whether a resource has failures, and all of them match.
func (r *rsc) failedOnly(match func(*record) bool) bool {
	return r.hist.has(func(k *record) bool { return k.failed }) && !r.hist.has(func(k *record) bool { return k.failed && !match(k) })
}

// loseConnection does what a connection's failure calls for: its node is fenced, and it is made again at once, or only
// when reconnect_interval has passed.
func (w *world) loseConnection(r *rsc, from *node) {
	r.failed = true
	if r.reconnect > 0 {
		r.next, r.target = roleStopped, roleStopped
		r.stopWhy = "its connection was lost, and reconnect_interval has not elapsed"
	}
	n := w.byName[r.id]
	if !w.opts.fencing || n == nil || n.kind != kindRemote || n.fencedOnce || n.leaves() || from.lost() || n.outlived(r) {
		return // what was lost with the node that had connected to it is found again from another one
	}
	n.needsReset = true
	w.mark(n, "remote connection is unrecoverable")
}

// keepOffRemotes bans what cannot run on remote nodes: connections, what holds guests, and fencing devices.
func (w *world) keepOffRemotes() {
	for _, r := range w.all {
		if !r.primitive() || !r.isConnection() && !r.isDevice() && !r.definesGuest() {
			continue
		}
		for _, n := range w.nodes {
			if n.remote() {
				r.scores[n.idx] = banned
			}
		}
	}
}

// banPrerequisites bans from each guest or remote node the primitives and groups that its container or connection is ordered after, directly or not: neither could start first.
func (w *world) banPrerequisites() {
	for _, container := range w.all {
		g, chain := guestIn(container), []*rsc{container}
		if container.isRemote && container.container == nil {
			g = w.byName[container.id]
		}
		for i := 0; g != nil && !g.bundle && i < len(chain); i++ {
			for _, o := range w.orderings {
				awaited := o.first != nil && o.flags&needsFirst != 0 && o.thenTask == taskStart && (inside(chain[i], o.then) || inside(o.then, chain[i]))
				if !awaited || slices.Contains(chain, o.first) {
					continue
				}
				if chain = append(chain, o.first); !o.first.hasInstances() {
					o.first.excludeFor(g, container.id+" is ordered after it")
				}
			}
		}
	}
}

// definesGuest reports whether r is configured as the container of a guest, even if that still runs in a former one.
func (r *rsc) definesGuest() bool { return r.meta["remote-node"] != "" && r.inClone() == nil }

// holdsGuest tells whether a guest node runs inside of r.
func holdsGuest(r *rsc) bool { return guestIn(r) != nil }

// guestIn is the guest node that runs inside of r, or nil.
func guestIn(r *rsc) *node {
	for _, f := range r.fills {
		if f.guest != nil {
			return f.guest
		}
	}
	return nil
}

// followContainer lets the connection to a guest go wherever its container may, also in an asymmetric cluster, where no
// constraint can name it.
func (w *world) followContainer(conn *rsc) {
	for _, n := range w.nodes {
		if conn.scores[n.idx] == absent && n.kind == kindMember {
			conn.scores[n.idx] = 0
		}
	}
}

// within returns the implicit order between the parts of a bundle, or between a container and its content.
func within(r *rsc) orderSpec {
	return orderSpec{id: "#within-" + r.id, symmetric: true, firstTask: taskStart, thenTask: taskStart}
}

// bindContainers keeps what runs inside of a container with it: on its node, started after it and stopped before it.
// Where the container is a guest node, what is inside runs there, and is ordered as everything on guest nodes is.
func (w *world) bindContainers() {
	for _, r := range w.all {
		c := r.container
		if gone := w.byRsc[r.meta["container"]]; c == nil && r.removed && gone != nil {
			c, r.containerRemoved = gone, true // its history came first
		}
		if c != nil && (c.removed || r.removed && r.isRemote) {
			w.orderPair(within(c), c, r, "") // what is inside stops first
		}
		if c == nil || r.containerRemoved || c.parent.isBundle() {
			continue
		}
		if r.guest != nil {
			w.followContainer(r)
		} else if g := guestIn(c); g != nil {
			for _, n := range w.nodes {
				if n != g {
					r.scores[n.idx] = banned
					r.banWhy(n, "it runs inside "+c.id)
				}
			}
			continue
		}
		w.bind(within(c).id, infinity, r, c, true)
		w.orderPair(within(c), c, r, "")
	}
}

// connectionPlaced settles whether a remote node can be used, once its connection has its place.
func (w *world) connectionPlaced(r *rsc) {
	n := w.byName[r.id]
	if n == nil || n.conn != r || n.draining {
		return
	}
	if r.assigned == nil && facts.Stranded.Of(n.stat) {
		w.futile[r.id+"_start_0"] = true
	}
	needed := slices.ContainsFunc(n.running, func(x *rsc) bool { return x.managed }) || w.sparesFencing(r)
	if r.assigned != nil && (!n.online || r.startPending) && !needed && (w.pauses(r, r.assigned) != "" || w.retriesStart(r) || w.staysUnconnected(n)) {
		n.online, n.shutdown = false, true // nothing waits for a connection that may keep failing, or is blocked
		return
	}
	if r.assigned != nil && r.next != roleStopped {
		n.online = n.online || r.managed // an unmanaged connection that has failed is not made again
		n.unclean = n.unclean && n.needsReset && !n.unseen
		return
	}
	n.shutdown = true
	lost := r.failed && !w.isVacated(n) || r.current() != nil && r.current().unclean && !r.current().online && w.mayHide(n)
	if lost && r.managed && r.target != roleStopped && n.kind == kindRemote && !n.fencedOnce && w.opts.fencing && !n.leaves() && !w.neverThere(r, n) {
		w.mark(n, "no remaining node can connect to it")
	}
}

// staysUnconnected reports whether a node is not waited for because the start of its connection is blocked. One that was never in use may run
// adopted services, so a prerequisite must be disabled, without a node, or failing.
func (w *world) staysUnconnected(n *node) bool {
	down := func(r *rsc) bool {
		return r.anyLeaf(func(l *rsc) bool {
			return l.target == roleStopped || l.placed && l.assigned == nil || !w.anyAvailable(l.scores) || w.hasFailedStart(l)
		})
	}
	return w.futile[n.conn.id+"_start_0"] && (n.stat != nil && n.stat.Since != 0 || slices.ContainsFunc(w.prerequisitesOf(n.conn.uber()), down))
}

// sparesFencing reports whether r is the connection to a remote node that is fenced unless it is connected again.
func (w *world) sparesFencing(r *rsc) bool {
	n := w.byName[r.id]
	return n != nil && n.conn == r && n.unclean && !n.needsReset && !n.unseen
}

// retriesStart reports whether a connection is assigned to a node on which its start has failed. For a remote node, any member's failure
// counts; a guest on another host is a new one.
func (w *world) retriesStart(r *rsc) bool {
	return r.isRemote && w.effective(r, r.assigned).count > 0 && rawFailures(r, r.assigned, taskStart).count > 0 || r.guest == nil && w.keepsFailing(r)
}

// keepsFailing reports whether the connection to a remote node is down after a failed start. It is no load then, or each attempt on another node
// would move the resources that have no stickiness.
func (w *world) keepsFailing(r *rsc) bool {
	return r.isRemote && (r.failed || r.startPending || len(r.running) == 0) && w.hasFailedStart(r)
}

func (w *world) hasFailedStart(r *rsc) bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool { return rawFailures(r, n, taskStart).count > 0 })
}

// isVacated reports whether a remote node was in use, and is known to run nothing. A connection to it that cannot be made, as after a
// mistyped address, leaves nothing to recover. The loss of an established connection is handled by loseConnection.
func (w *world) isVacated(n *node) bool {
	return n.stat != nil && n.stat.Boot != "" && len(n.running) == 0 && !w.mayHide(n)
}

// mayHide tells whether something may run on a node that was never searched for there.
func (w *world) mayHide(n *node) bool {
	return w.opts.probes && n.discovery && slices.ContainsFunc(w.all, func(r *rsc) bool { return r.primitive() && w.unsearched(r, n) && !r.stale.has(n) })
}

// leaves tells whether a node asked to be let go. If something still runs on a remote node that is lost then, that calls for its fencing (lostWith).
func (n *node) leaves() bool { return n.attrs["shutdown"] != "" && n.attrs["shutdown"] != "0" }

// neverThere tells whether the machine of a remote node answered that it runs nothing for the cluster, and never did: then nothing is to be
// recovered from it, and somebody has to install it first.
func (w *world) neverThere(conn *rsc, n *node) bool {
	return (n.stat == nil || n.stat.Boot == "") && conn.failedOnly(func(k *record) bool { return k.task == taskStart && k.rc == rcNotInstalled })
}

// neverGuest tells whether the connection into a machine found, and said, that nothing of ours runs there, as nothing ever did: no other host mends that.
func neverGuest(conn *rsc, k *record) bool {
	n := conn.guest
	return n != nil && !n.bundle && (n.stat == nil || n.stat.Boot == "") && k.task == taskStart && k.rc == rcNotConfigured && k.op.ExitReason != ""
}

// guestReady tells whether what a remote node hangs on lets anything run there.
func (w *world) guestReady(n *node) bool {
	c := n.container()
	return n.kind != kindGuest || c == nil || !c.placed || c.assigned != nil && n.conn.next != roleStopped
}

// orderGuestProbes lets the probes of a connection into a guest wait until the guest runs. One that migrates does all the time.
func (w *world) orderGuestProbes() {
	for _, r := range w.all {
		if r.guest == nil || r.container == nil || r.guest.bundle {
			continue
		}
		if !r.container.migrating {
			w.orderEach(r.container.acting(taskStart), r.acting(taskMonitor), needsFirst)
		}
		if !r.migrating { // one that does follows its container
			w.orderEach(r.acting(taskStop), r.container.acting(taskStart), 0)
		}
	}
}

// orderRemotes orders the actions on remote nodes after (or before) what happens to their connections and containers.
func (w *world) orderRemotes() {
	for _, a := range w.actions {
		if a.rsc == nil || a.node == nil || !a.node.remote() || a.node.conn == nil || a.node.draining || !a.rsc.primitive() || a.isLeftRunning() {
			continue
		}
		if a.kind == "cluster" {
			w.clearBehind(a)
			continue
		}
		if a.node.kind == kindGuest && a.node.conn.container != nil && (a.node.needsReset || !a.node.conn.failed) {
			w.orderInGuest(a)
		} else {
			w.orderBehindConnection(a)
		}
	}
}

// clearBehind lets a cleared fail count wait for a connection that is recovered.
func (w *world) clearBehind(a *action) {
	for _, s := range a.node.conn.acting(taskStart) {
		if !a.rsc.removed || w.stateOf(a.node) != connectionAlive { // else its stop follows this, and precedes the connection's move
			w.order(s, a, 0)
		}
	}
}

func (w *world) orderInGuest(a *action) {
	conn := a.node.conn
	c := conn.container
	switch a.task {
	case taskStart, taskPromote:
		w.orderBefore(c.acting(taskStart), a, needsFirst|forcesThen)
		w.orderBefore(conn.acting(taskStart), a, needsFirst|forcesThen)
		w.leaveForRemote(a)
	case taskStop, taskDemote:
		if c.failedUnder(conn) {
			return
		}
		if a.node.isDetached() || c.leftOn != nil && len(conn.running) == 0 {
			w.order(w.existing(conn, taskStart, conn.assigned), a, needsFirst)
		}
		for _, s := range conn.acting(taskStop) {
			w.order(a, s, forcesFirst)
			if a.task == taskStop {
				w.orderStop(a.rsc, s, yields) // its probes, too, say whether it is there
			}
		}
	default:
		w.orderWithConnection(a)
	}
}

// leaveForRemote lets a resource or a promotion that moves to a remote node leave its old node only when the remote node is connected.
// Of a clone, that is any instance that has to go.
func (w *world) leaveForRemote(start *action) {
	for _, l := range start.rsc.likes() {
		moves := l == start.rsc || l.exchangeable() && !inBundle(l) && l.assigned == nil
		for _, a := range slices.Concat(l.acting(taskStop), l.acting(taskDemote)) {
			if a.node != start.node && (a.task == taskStop && moves || a.task == taskDemote && start.task == taskPromote && !inBundle(l)) {
				w.orderBefore(start.node.conn.acting(taskStart), a, yields)
			}
		}
	}
}

// connectionState is what one can do through a connection.
type connectionState uint8

const (
	connectionAlive     connectionState = iota // it works, and may be stopped or moved in good order
	connectionResting                          // it is down and not wanted
	connectionRecovered                        // it is down and will be up again
	connectionFailed                           // the node must be fenced
)

func (w *world) stateOf(n *node) connectionState {
	c := n.conn
	switch {
	case n.needsReset || n.unclean:
		return connectionFailed
	case c.failed || len(c.running) == 0 || c.current().lost():
		if c.assigned != nil && c.next != roleStopped {
			return connectionRecovered
		}
		if c.failed {
			return connectionFailed
		}
		return connectionResting
	case c.partialTo != nil && c.partialTo == c.assigned && len(w.prerequisitesOf(c.uber())) == 0:
		return connectionRecovered // the move ends first. If a prerequisite could prevent that, the source is used: it is still connected
	}
	return connectionAlive
}

// isReaddressed reports whether a remote node has yet to join at a new address, which may be that of another machine.
func (w *world) isReaddressed(name string) bool {
	configured, _ := settings.RemoteNodeByName(w.cib, name)
	return configured.Previous != ""
}

// isLeftOn reports whether r, or one of its instances, runs unmanaged on n, and not because a failure has blocked it.
func (r *rsc) isLeftOn(n *node) bool {
	return r.anyLeaf(func(l *rsc) bool { return !l.managed && !l.blocked && l.isRunningOn(n) })
}

func (w *world) orderBehindConnection(a *action) {
	conn := a.node.conn
	state := w.stateOf(a.node)
	switch a.task {
	case taskStart, taskPromote:
		w.orderBefore(conn.acting(taskStart), a, needsFirst)
		w.leaveForRemote(a)
	case taskStop, taskDemote:
		if host := conn.current(); conn.failed && !w.opts.fencing && host != nil && !host.lost() && !a.rsc.stale.has(a.node) {
			state = connectionAlive // the node is not fenced: while its session lasts, its resources stop before it is reconnected
		}
		switch state {
		case connectionAlive:
			for _, s := range conn.acting(taskStop) {
				w.order(a, s, 0)
				w.afterMemberProbes(a.rsc, s)
				if conn.restart && w.isReaddressed(a.node.name) {
					w.order(a, s, forcesFirst)
				}
				// Without the connection, it would count as stopped, or its node would be fenced.
				if conn.assigned == nil && (a.rsc.blocked && !w.opts.fencing || (s.node.standby || w.opts.stopAll || conn.target == roleStopped && a.rsc.managed) && !s.node.shutdown) {
					w.order(a, s, needsFirst)
				}
				if conn.assigned == nil && s.need && (s.node.standby || w.opts.stopAll) && !s.node.shutdown && a.rsc.isLeftOn(a.node) {
					s.block(a.rsc.id + " is left as it is on " + a.node.name)
				}
			}
		case connectionRecovered:
			w.orderBefore(conn.acting(taskStart), a, needsFirst)
		case connectionFailed:
			if conn.next == roleStopped {
				return // there is nothing to wait for: what runs there ends with the fencing
			}
			for _, s := range conn.acting(taskStop) {
				w.order(a, s, 0)
				if a.task == taskStop {
					w.order(w.fences[a.node], s, 0) // even if a is blocked: the next plan would not know of the failure
					w.orderStop(a.rsc, s, yields)
				}
			}
		}
	default:
		w.orderWithConnection(a)
	}
}

// orderWithConnection orders an action that changes no role on a remote or guest node: before the connection moves or restarts, or else after that.
func (w *world) orderWithConnection(a *action) {
	after, before := needsFirst, yields
	switch {
	case w.isEarly(a):
		before = 0
	case a.cancelOf != "":
		after = 0 // it may be the last that is done there
	case a.interval > 0:
		after |= forcesThen // a new connection knows nothing of the monitors that the old one asked for
	}
	for _, b := range a.node.conn.acts {
		switch {
		case b.task == taskStart && before != 0:
			w.order(b, a, after)
		case b.task == taskStop && (a.cancelOf != "" || a.interval == 0 && w.stateOf(a.node) == connectionAlive):
			w.order(a, b, before)
		}
	}
}

// isEarly reports whether a cancellation, a probe or the deletion before it goes through the connection that works now, whose restart may have to wait for the probe.
// A bundle's container never waits for its content, which is probed early only if it was active.
func (w *world) isEarly(a *action) bool {
	n := a.node
	return (a.cancelOf != "" || a.isProbe() && (!n.bundle || a.rsc.stale.has(n)) || a.task == taskDelete && n.kind == kindRemote && w.isNeededToReach(n, a.rsc)) &&
		n.reached() && w.stateOf(n) == connectionAlive && !n.conn.startPending
}

// actGuestFences stands the loss of containers for the fencing of the guests in them.
func (w *world) actGuestFences() {
	for _, n := range w.nodes {
		if n.kind != kindGuest || !n.needsReset || n.container() == nil {
			continue
		}
		a := w.fence(n, "reboot")
		for _, s := range n.conn.container.stopsAndProbes() {
			if s.task == taskStop && w.fences[s.node] == nil {
				w.order(s, a, forcesFirst) // an unmanaged container does not stop, so its guest does not end
			}
			w.order(s, a, needsFirst)
		}
		for _, r := range w.all {
			if n.conn.removed && r.meta["remote-node"] == n.name { // the history of the guest stays until the new name of its container is probed
				for _, probe := range r.acting(taskMonitor) {
					w.order(probe, a, 0)
				}
			}
		}
		w.order(w.fences[n.conn.container.current()], a, 0)
		for _, host := range w.possibleHosts(n.conn.container) {
			if fence := w.fences[host]; fence != nil {
				w.order(fence, a, needsFirst)
			} else {
				a.block(n.conn.container.id + " may be active on " + host.name)
			}
		}
	}
}

// routerOf is the cluster node that carries out an operation on a remote node.
func (w *world) routerOf(a *action) string {
	n := a.node
	if n == nil || !n.remote() || n.conn == nil {
		return ""
	}
	c := n.conn
	now, then := c.current(), c.assigned
	if c.partialTo != nil {
		now = c.partialFrom
	}
	switch {
	case now == nil && then == nil:
		return ""
	case now == nil:
		return then.name
	case then == nil, now == then:
		return now.name
	}
	// The connection moves: what ends something goes by the old way, as far as that is open.
	old := false
	switch a.task {
	case taskStop, taskDemote, taskCancel, taskMigrateTo:
		old = w.stateOf(n) == connectionAlive
	case taskNotify:
		old = a.notify == "pre-stop" || a.notify == "pre-demote" || a.notify == "post-demote"
		old = old && w.stateOf(n) == connectionAlive
	case taskMonitor:
		old = w.isEarly(a)
	}
	if old {
		return now.name
	}
	return then.name
}
