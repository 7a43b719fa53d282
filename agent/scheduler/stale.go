package scheduler

import (
	"fmt"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
)

// A stale instance (see instance.Facts) is planned in its last observed state, so that it keeps its place and its capacity. It is probed
// with that state as the expected result, and whatever relies on the state waits. Any other answer ends the transition.

// markStale notes that the state of r on n needs a probe, or is unknown until n returns.
func (r *rsc) markStale(n *node, mark *cib.OpRecord) {
	for _, l := range r.equivalents() {
		if (!n.online || n.shutdown || n.pending) && !n.unclean && slices.Contains(mark.Extra, instance.UnansweredNote) {
			l.unanswered = append(l.unanswered, n)
			l.withhold(n)
			continue
		}
		l.stale.add(n)
		l.known.remove(n)
		if n.remote() && (slices.Contains(mark.Extra, instance.ResumedNote) || slices.Contains(mark.Extra, instance.UnansweredNote)) {
			l.due.add(n)
		}
	}
}

// markUnreachable makes all that is known of a disconnected remote or guest node stale, so that a plan which connects to it probes it too. What a lost
// node of any kind had left to an operator may be active there, so it waits for that node's fencing, or else for its return.
func (w *world) markUnreachable() {
	for _, n := range w.nodes {
		retried := n.conn != nil && (w.keepsFailing(n.conn) || n.conn.startPending) // a pending attempt makes it look online
		if !n.lost() && !retried || n.stat == nil || n.stat.Boot == "" {
			continue
		}
		n.vanished = w.hasVanished(n) && (n.lost() || !w.opts.fencing && w.keepsFailing(n.conn))
		disconnected := !n.online && (n.kind == kindRemote || n.isDetached())
		for _, r := range w.all {
			hidden := w.mayBeHidden(r, n)
			if r.known.has(n) && (hidden && n.kind != kindMember && !n.online || disconnected && n.stat.InCCM == "false") {
				r.stale.add(n)
				r.known.remove(n)
			}
			if hidden && w.isFencedFor(r, n) {
				r.known.remove(n)
			} else if hidden {
				r.unanswered = append(r.unanswered, n)
				r.withhold(n)
			}
		}
	}
}

// hasVanished reports whether a node that cannot be reached may be running, judging by its present state. See also facts.Vanished.
func (w *world) hasVanished(n *node) bool {
	if n.container() != nil {
		return len(n.conn.container.running)+len(w.possibleHosts(n.conn.container)) > 0
	}
	return n.kind == kindMember && n.expectedUp ||
		n.kind == kindRemote && n.conn != nil && !n.leaves() && (n.conn.target != roleStopped && !w.opts.stopAll || n.conn.failed)
}

// isUnprobed reports whether a node has become unreachable without a last probe of r. Where that is on record, neither a request to shut down
// nor a change of the configuration ends it.
func (n *node) isUnprobed(r *rsc) bool {
	return n.vanished || r.due.has(n) || facts.Vanished.Of(n.stat)
}

// mayBeHidden reports whether an operator may have started or promoted r on a node that has vanished since. A removed resource
// counts even while it is unmanaged, because its service may be managed under a new name.
func (w *world) mayBeHidden(r *rsc, n *node) bool {
	fits := n.kind != kindGuest || !n.bundle && !holdsGuest(r) || r.container == n.conn.container
	return n.isUnprobed(r) && !n.fencedOnce && r.primitive() && (r.managed || r.leftOn != nil || r.removed) && !r.isConnection() && !r.isDevice() &&
		(r.known.has(n) || r.stale.has(n) || w.opts.probes && n.discovery && !r.removed && fits) && w.discoverable(r, n) && n.leftRunning(r)
}

// isFencedFor reports whether the fencing of a node settles that r may be hidden there. It marks a remote node for that, unless the node
// answers, is in maintenance, or has a connection that is stopped or unmanaged.
func (w *world) isFencedFor(r *rsc, n *node) bool {
	if n.kind == kindGuest {
		return n.needsReset && n.conn.container.managed
	}
	if n.kind == kindRemote && n.vanished && w.opts.fencing && !n.maintenance {
		failing := w.keepsFailing(n.conn)
		returned := n.stat.InCCM == "true" && failing // the coordinator reaches it again, so it will be probed
		if returned || !n.conn.active(false) && !n.conn.failed && (!failing || r.answeredSinceFailures(n)) {
			return false
		}
		w.lostWith(n, r)
	}
	return w.opts.fencing && n.unclean
}

// answeredSinceFailures reports whether a remote node has reported on r after all failures of its connection.
func (r *rsc) answeredSinceFailures(n *node) bool {
	return slices.ContainsFunc(r.hist.on(n), func(answer *record) bool {
		return !n.conn.hist.has(func(k *record) bool { return k.failed && !answer.follows(k) })
	})
}

// isNeededToReach reports whether the connection to a remote node depends on r, which therefore cannot wait for a probe there.
func (w *world) isNeededToReach(n *node, r *rsc) bool {
	return n != nil && r != nil && n.conn != nil && slices.Contains(w.prerequisitesOf(n.conn.uber()), r.uber())
}

// awaitsUnreachable reports whether e is where a loop leads from a disconnected remote node back to what its connection needs, which has to go
// first. If safety rule 1 demands a probe or stop of that there, the connection goes first instead.
func (w *world) awaitsUnreachable(e *edge, loop []*edge) bool {
	f, t := e.first, e.then
	return slices.ContainsFunc(loop, func(k *edge) bool {
		switch n := k.then.node; {
		case t.node != nil && t.node.kind == kindRemote && k.first.node == t.node && k.then.rsc == t.node.conn: // a clone instance stops before it
			return f.node != t.node && w.isNeededToReach(t.node, t.rsc)
		case n == nil || n.bundle || n.kind == kindGuest && k.then.task != taskStart || !n.hangsOn(k.first.rsc) || endsRole(k.first) || t.node == n:
			return false
		case k.then.task != taskStart && w.isNeededToReach(n, k.then.rsc):
			return t.rsc == n.conn && w.isNeededToReach(n, f.rsc)
		case k.then.task == taskNotify:
			return f.node == n
		case endsRole(k.then): // what can be reached keeps its order
			return f.node == n && t.node != n
		default:
			return w.isNeededToReach(n, t.rsc) && (f.node == n || !w.isNeededToReach(n, f.rsc))
		}
	})
}

// unconfirmed says why a resource that runs nowhere cannot start, or a clone without a primary cannot promote: a node has left without
// answering its probe. It returns "" otherwise.
func (w *world) unconfirmed(r *rsc, task string) string {
	for _, n := range r.unanswered {
		if r.roleIsVacant(task) && !w.isNeededToReach(n, r) {
			return r.unansweredText(n)
		}
	}
	return ""
}

func (r *rsc) unansweredText(n *node) string {
	if n.isForeign() {
		return fmt.Sprintf("it may be active on %s, which belongs to another cluster: join it with `paceline node token %[1]s`, or run `paceline node fence %[1]s`; "+
			"if its address is wrong, correct that or delete the connection", n.name)
	} else if n.isUnprobed(r) {
		return fmt.Sprintf("it may be active on %s, which was lost in maintenance: bring it back, or if it is off, run `paceline node fence %[1]s --confirmed`", n.name)
	}
	return fmt.Sprintf("its probe failed on %s, which has left: start the daemon there, or if you are sure that it is stopped there, run `paceline resource refresh %s %[1]s`",
		n.name, r.base)
}

// roleIsVacant reports whether a start or promotion fills a role that only one instance may have, and that none was seen to have on a node that is up.
func (r *rsc) roleIsVacant(task string) bool {
	isSeen := func(l *rsc) bool { return l.hasStarted() && !l.isMissing() }
	return task == taskStart && (!isSeen(r) || r.activeTwice()) && !r.exchangeable() ||
		task == taskPromote && !slices.ContainsFunc(r.likes(), func(l *rsc) bool { return l.role == rolePromoted && isSeen(l) })
}

func (h *record) inconclusive() bool { return h.probe() && instance.IsInconclusive(h.op) }

// expectsActive reports whether a record is of a probe of an instance that was active.
func (h *record) expectsActive() bool {
	return h.probe() && (h.target == rcOK || h.target == rcPromoted)
}

// wasExpected reports whether a record shows an instance active where a coordinator expected it.
func (h *record) wasExpected() bool {
	return !h.failed && h.target != rcNotRunning && instance.Transition(h.op)[0] > 0
}

// expectedCode returns the answer to a probe that confirms what the plan assumes.
func (r *rsc) expectedCode(n *node) int {
	switch {
	case !r.stale.has(n) || !r.isRunningOn(n):
		return rcNotRunning
	case r.role == rolePromoted:
		return rcPromoted
	}
	return rcOK
}

// orderAfterStale makes the actions that are tied to a stale or unmanaged instance, and the shutdown of its node, wait for its probe.
func (w *world) orderAfterStale() {
	probes := map[*rsc][]*action{} // by top-level resource
	for _, a := range w.actions {
		if a.interval > 0 && a.cancelOf == "" && a.rsc != nil && a.node != nil && a.rsc.stale.has(a.node) {
			w.order(w.existing(a.rsc, taskMonitor, a.node), a, 0)
		}
		if a.isProbe() && a.done() && (a.rsc.stale.has(a.node) || !a.rsc.managed || w.ownsUnit(a.rsc)) {
			w.order(a, w.shutdownOf(a.node), 0)
			if a.probeFlags() == 0 || a.node.remote() && a.rsc.isRunningOn(a.node) {
				probes[a.rsc.uber()] = append(probes[a.rsc.uber()], a)
			}
		}
	}
	if len(probes) == 0 {
		return
	}
	t := w.ties()
	for _, top := range w.top {
		if probes[top] == nil {
			continue
		}
		t.eachTied(top, func(then *action) {
			if then.done() && !then.pseudo && !then.isProbe() {
				for _, probe := range probes[top] {
					w.order(probe, then, probe.probeFlags())
				}
			}
		})
	}
}

// orderAfterReconnects makes starts and promotions wait for a failing or lost connection if they rely on what runs behind it. That counts as active
// until the node is fenced or, without fencing, until its lease has expired.
func (w *world) orderAfterReconnects() {
	var t *ties
	for _, r := range w.all {
		if n := r.current(); n != nil && n.conn != nil && (w.keepsFailing(n.conn) || n.kind == kindRemote && (n.conn.startPending || !n.conn.current().operable())) && (r.role == rolePromoted || !r.exchangeable()) {
			if t == nil {
				t = w.ties()
			}
			t.eachTied(r, func(then *action) {
				if raises(then.task) {
					w.order(w.existing(n.conn, taskStart, n.conn.assigned), then, yields)
				}
			})
		}
	}
}

// probeFlags returns those of an ordering after a probe. One that has to wait, as for a connection, might wait for what follows it.
func (a *action) probeFlags() edgeFlag {
	if slices.ContainsFunc(a.in, func(e *edge) bool { return e.first.done() }) {
		return yields
	}
	return 0
}

// shutdownOf returns the action that releases a node, or nil.
func (w *world) shutdownOf(n *node) *action {
	return w.byKey[actionKey{nil, "do_shutdown", n, 0, "shutdown"}]
}

// holdFor keeps other nodes from taking over what an operator has stopped or demoted on a node in maintenance. A removed resource counts as
// still active, which holds the service under any name.
func (w *world) holdFor(r *rsc, n *node, held instance.State) {
	if r.removed && held == instance.Promoted {
		w.activate(r, n, rolePromoted)
	} else if r.removed && held == instance.Started {
		w.activate(r, n, roleStarted)
	}
	if held == instance.Promoted && r.promotable() && (r.role != rolePromoted || !r.isRunningOn(n)) {
		r.inClone().clone.reserved.add(n)
	}
	if held != instance.Unknown && !r.withhold(n) {
		r.managed, r.heldFor = false, n
	}
}

// withhold keeps one place of an anonymous clone for a node, and reports whether r is in such a clone.
func (r *rsc) withhold(n *node) bool {
	if r.exchangeable() {
		r.inClone().clone.withheld.add(n)
	}
	return r.exchangeable()
}
