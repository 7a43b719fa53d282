package scheduler

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/agent/transition"
)

// applyStickiness lets resources prefer the node where they are. What is not managed is nowhere else, and what is placed before it or
// with it has to reckon with that. What is active on several nodes prefers none, unless its expected copy is to be kept.
func (w *world) applyStickiness() {
	for _, r := range w.all {
		for _, n := range r.running {
			if r.recovery == multiStopUnexpected && r.activeTwice() && slices.ContainsFunc(sinceStop(r, n), (*record).wasExpected) {
				r.addAt(n, r.sticky)
			}
		}
		if !r.primitive() || len(r.running) != 1 {
			continue
		}
		sticky := r.sticky
		r.ifManaged = add(r.at(r.current()), sticky)
		if !r.managed || w.pinned[r.id] != "" {
			sticky = infinity
		}
		r.addAt(r.current(), sticky)
	}
}

// applyTargets bans resources that are meant to be stopped.
func (w *world) applyTargets() {
	for _, r := range w.all {
		if r.primitive() && (r.target == roleStopped || r.next == roleStopped) {
			if r.stopWhy == "" {
				r.stopWhy = "its target-role is Stopped"
				if r.removed {
					r.stopWhy = "it is no longer configured"
				}
			}
			r.next = roleStopped
		}
	}
}

// applyTickets keeps resources away whose ticket this site does not hold.
func (w *world) applyTickets() {
	for _, r := range w.all {
		for _, t := range r.tickets {
			w.applyTicket(r, t)
		}
	}
}

// whyLacking returns why this site may not use a ticket, or "".
func (t *ticket) whyLacking() string {
	switch {
	case !t.granted:
		return "ticket " + t.id + " is not granted here"
	case t.standby:
		return "ticket " + t.id + " is in standby"
	}
	return ""
}

// applyTicket applies the loss policy of a revoked ticket; one in standby fences and freezes nothing. A dependency of the promoted role forbids
// only that role, unless the policy is stop.
func (w *world) applyTicket(r *rsc, t *rscTicket) {
	why, revoked := t.ticket.whyLacking(), !t.ticket.granted
	if why == "" {
		return
	}
	least := roleStarted
	if t.role == rolePromoted {
		least = rolePromoted
	}
	if revoked && t.loss == "fence" {
		w.ticketFence(r, t, least)
	}
	freezes := revoked && t.loss == "freeze"
	switch {
	case least == rolePromoted && t.loss != "stop":
		r.noPromotion = why
		r.leaves(func(l *rsc) {
			if freezes && l.role == rolePromoted {
				l.managed, l.frozen = false, true
			}
		})
	case freezes:
		r.leaves(func(l *rsc) {
			if len(l.running) > 0 {
				l.managed, l.frozen = false, true
			} else {
				l.excludeFor(nil, why)
			}
		})
	default:
		r.banWhy(nil, why)
		r.leaves(func(l *rsc) { l.excludeFor(nil, why) })
	}
}

func (w *world) ticketFence(r *rsc, t *rscTicket, least role) {
	r.leaves(func(l *rsc) {
		if l.role < least {
			return
		}
		for _, n := range l.running {
			if !w.ticketSpares(t.ticket, l, n, least) {
				w.mark(n, fmt.Sprintf("ticket %s was lost while %s was active there", t.ticket.id, l.id))
				for _, hosted := range n.running {
					if g := hosted.guest; g != nil { // it ends with its host
						w.unpackRemote(g, g.stat, true)
					}
				}
			}
		}
	})
}

// ticketSpares reports whether loss-policy=fence leaves a node alone although l is recorded there in a role that needs a shared ticket:
//   - l is unmanaged, and no site takes the ticket over without an operator.
//   - Only a failed probe suggests that l is active. It is stopped instead, because the probe would fail again after the reboot.
//   - The operation that gives l that role has no result yet. A node refuses it without a lease, and applies the policy itself if the
//     lease ends after the operation has begun.
func (w *world) ticketSpares(t *ticket, l *rsc, n *node, least role) bool {
	if !t.shared {
		return false
	}
	if !t.enforced && (w.opts.maintenance || n.maintenance || l.maintenance || !w.flag(l, "is-managed", true)) || onlyProbeFailed(l, n) {
		return true
	}
	gains := taskStart
	if least == rolePromoted {
		gains = taskPromote
	}
	return l.pendingT == gains && len(l.running) == 1
}

// endLock forgets the history that holds a lock which is over.
func (w *world) endLock(r *rsc, why string) {
	a := w.actionVariant(r, taskUnlock, r.lockNode, 0, "lock")
	a.kind = transition.KindCluster
	a.runnable, a.blocked = true, ""
	a.require("the shutdown lock of " + r.id + " to " + r.lockNode.name + " has ended: " + why)
	r.lockNode = nil
}

// isLockable reports whether a shutdown lock can hold r. Instances, devices and connections are never locked.
func (r *rsc) isLockable() bool {
	return r.managed && !r.isDevice() && !r.isConnection() && !r.removed && r.inClone() == nil && !inBundle(r)
}

// lock finds the node that r is locked to, and since when: its own, or that of what runs inside of it.
func (w *world) lock(r *rsc) {
	if r.lockNode != nil || !r.isLockable() {
		return
	}
	r.lockNode, r.lockSince = w.leftWith(r)
	for _, in := range r.fills {
		if r.lockNode == nil && len(r.running) == 0 && in.isLockable() {
			r.lockNode, r.lockSince = w.leftWith(in)
		}
	}
}

// leftWith finds the node that shuts down while r is active there, or was shut down with it. Nothing has to be recorded for that: a node that left
// keeps the mark that it asked to, and its history, until it joins again.
func (w *world) leftWith(r *rsc) (at *node, since int64) {
	host := r.current()
	if host != nil && host.shutdown && !host.lost() && !host.remote() && len(r.running) == 1 {
		return host, w.now.Unix()
	}
	for _, n := range r.hist.nodes {
		asked, _ := strconv.ParseInt(n.attrs["shutdown"], 10, 64)
		if n.online && (!n.shutdown || host != nil) || n.unclean || n.remote() || n.expectedUp {
			continue
		}
		list := r.hist.on(n)
		last := list[len(list)-1]
		stopped := last.task == taskStop && !last.failed && asked > 0 && last.changed() >= asked
		left := host == nil && !w.opts.fencing && everActive(list) // neither a stop nor a fencing confirms its end
		if (stopped || left) && last.changed() > since {
			at, since = n, last.changed()
		}
	}
	return at, since
}

// applyLocks keeps resources on the node that shut down cleanly with them, for as long as locks hold.
func (w *world) applyLocks() {
	if !w.opts.shutdownLock {
		return
	}
	for _, r := range w.all {
		if !r.primitive() || !r.managed {
			continue
		}
		if w.lock(r); r.lockNode == nil {
			continue
		}
		switch {
		case len(r.running) == 0:
		case !r.isRunningOn(r.lockNode):
			w.endLock(r, "it was started elsewhere")
			continue
		case r.lockNode.unclean: // it was not shut down with it, but is recovered from it
			w.endLock(r, r.lockNode.name+" will be fenced")
			continue
		}
		if limit := w.opts.shutdownLockMS; limit > 0 && !w.isAhead(unixTime(r.lockSince).Add(time.Duration(limit)*time.Millisecond)) {
			w.endLock(r, "it has expired")
			continue
		}
		for _, n := range w.nodes {
			if n != r.lockNode && r.scores[n.idx] != absent {
				r.excludeFor(n, "it is locked to "+r.lockNode.name+", which is shutting down")
			}
		}
	}
}
