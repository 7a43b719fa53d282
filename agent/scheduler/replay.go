package scheduler

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// replay goes through the history of one instance on one node and leaves the instance in the state that it means.
func (w *world) replay(r *rsc, n *node, records []*record) {
	if w.silent(n) && !w.leftAlone(r, n) && records[len(records)-1].task != taskMigrateTo {
		return // but what was on its way from there may have arrived
	}
	s := &replayed{w: w, r: r, n: n, role: roleStopped}
	for _, k := range records {
		w.settle(k)
		if k.failed {
			k.fail = w.answerTo(k)
			w.expire(k)
		}
	}
	for _, k := range records {
		s.step(k)
		if k.failed && slices.ContainsFunc(records, func(later *record) bool { return instance.NotesRecovery(later.op, k.op) }) {
			s.role, s.also, s.refused = roleStopped, nil, nil
			s.clear()
		}
	}
	if s.fail == failRestart && n.online && !n.maintenance && !r.exchangeable() && slices.ContainsFunc(records, (*record).inconclusive) {
		s.role, s.dangling = roleStopped, true // it is stopped here, which is no reason to restart it elsewhere
	}
	s.finish()
	for _, k := range records {
		if n.maintenance && !n.unclean {
			w.holdFor(r, n, instance.Held(k.op))
		}
	}
}

// silent tells whether the history of a node means nothing: the node is gone, and where nodes are not fenced nothing will ever settle
// what it did. What ran in a guest ended with its container, and a remote node whose connection failed will be heard again.
func (w *world) silent(n *node) bool {
	switch {
	case w.opts.fencing || n.online:
		return false
	case n.kind == kindGuest:
		return n.container() != nil && len(n.conn.container.running)+len(w.possibleHosts(n.conn.container)) == 0
	case n.maintenance: // one that was lost before its maintenance has stopped its resources
		return n.hasJoined() && n.expectedUp && n.attrs[cib.LeftAloneAttribute] != settings.Everything
	case n.holdsLease():
		return false
	}
	return n.kind != kindRemote || n.conn == nil || len(n.conn.running) == 0
}

// replayed is the state of a replay.
type replayed struct {
	w        *world
	r        *rsc
	n        *node
	role     role
	fail     onFail
	failure  *record
	next     role
	pending  string
	dangling bool
	also     *node   // another node where it may be, after a migration that failed
	refused  *record // the live migration that left it here, if nothing was done with it since
}

func (s *replayed) step(k *record) {
	if k.task == taskNotify || k.task == "meta-data" || k.status == cib.OpCancelled {
		return
	}
	if !k.expired && (!k.failed || !k.probe() || k.fail != failIgnore || k.expectsActive()) && k.tells() {
		s.r.markKnown(s.n)
	}
	switch {
	case k.status == cib.OpPending:
		s.inFlight(k)
	case !k.failed:
		s.succeeded(k)
	case k.expired && k.isMaskedProbe():
		s.unknown()
	case k.expired && k.refused(): // the instance stayed, and this record has replaced that of its start
		s.r.markKnown(s.n)
		s.role = max(s.role, roleStarted)
	case k.expired:
	default:
		s.failedStep(k)
	}
}

// unknown notes that a probe which said that the instance cannot be here is too old to believe, and so is all that was known before it: the node is
// probed again.
func (s *replayed) unknown() {
	s.role = roleStopped
	for _, l := range s.r.equivalents() {
		l.known.remove(s.n)
	}
}

// markKnown notes that the node need not be probed any more.
func (r *rsc) markKnown(n *node) {
	for _, l := range r.equivalents() {
		l.known.add(n)
	}
}

func (s *replayed) inFlight(k *record) {
	r := s.r
	switch k.task {
	case taskStart:
		r.startPending = true
		s.role = roleStarted
	case taskPromote:
		s.role = rolePromoted
	case taskMigrateTo:
		s.w.migrateToPending(s, k)
	case taskMigrateFrom:
		s.w.migrateFromPending(s, k)
	}
	if k.task != taskMonitor {
		s.pending = k.task
	}
}

func (s *replayed) succeeded(k *record) {
	clear := false
	if k.task != taskMonitor {
		s.dangling, s.also, s.refused = false, nil, nil
	}
	if k.task != taskMonitor && k.rc == rcNotRunning && k.target == rcNotRunning {
		s.role = roleStopped // an operation that was to find nothing, whatever it is called
		s.clear()
		return
	}
	switch k.task {
	case taskMonitor:
		switch {
		case k.rc == rcNotRunning:
			if k.target == rcNotRunning || k.probe() || !s.r.managed {
				s.role = roleStopped
				clear = true
			}
		case k.rc == rcPromoted:
			s.role = rolePromoted
		case s.role < roleStarted:
			s.role = roleStarted
		case k.probe() && k.rc == rcOK && s.role == rolePromoted:
			s.role = roleUnpromoted
		}
		reconnected := s.fail == failResetRemote && k.probe() && k.rc == rcOK // as after a reboot in maintenance
		if s.failure != nil && s.failure.task == taskMonitor && (reconnected || s.failure.interval == k.interval && k.interval > 0) {
			clear = true
		}
	case taskStart:
		s.role, clear = roleStarted, true
		s.r.startPending = false
	case taskStop:
		s.role, clear = roleStopped, true
		s.pending = ""
	case taskPromote:
		s.role, clear = rolePromoted, true
	case taskDemote:
		// It makes good what a demotion was called for; a failed instance that is demoted has still failed.
		s.role, clear = roleUnpromoted, s.fail == failDemote
	case taskMigrateFrom:
		s.role, clear = roleStarted, true
	case taskMigrateTo:
		s.w.migrateToDone(s, k)
	default:
		s.role = max(s.role, roleStarted)
	}
	if clear {
		s.clear()
	}
}

// clear forgets a past failure that the present success makes good.
func (s *replayed) clear() {
	if s.failure != nil && (s.w.hopeless(s.failure) || s.awaitsContainer()) {
		return
	}
	switch s.fail {
	case failNothing:
	case failStop, failBan, failStandby, failFence:
		// These stay until the failure is forgotten.
	case failResetRemote:
		if s.r.reconnect > 0 {
			return // it lasts until it is time to connect again
		}
		fallthrough
	case failBlock, failIgnore, failRestart, failDemote, failRestartContainer:
		s.fail, s.failure, s.next = failNothing, nil, roleUnknown
	}
}

// awaitsContainer reports whether the failed connection to a guest has stopped, but its container has yet to restart.
func (s *replayed) awaitsContainer() bool {
	if s.fail != failRestartContainer || s.r.guest == nil || s.role != roleStopped || !s.n.hasJoined() {
		return false
	}
	f := instance.On(s.n.stat, s.r.container.id)
	return f.Last != nil && f.MayBeActive() && !f.MigratedAway() && instance.Call(f.Last) < int64(s.failure.call)
}

func (s *replayed) failedStep(k *record) {
	w, r := s.w, s.r
	if k.isMaskedProbe() { // it cannot be here, whatever was done before
		w.banInstance(r, s.n, "a probe reported: "+k.words())
		s.role = roleStopped
		return
	}
	fail := k.fail
	switch {
	case fail != failIgnore:
	case k.status == cib.OpNotInstalled:
		fail = w.restartKind(r) // there is no agent that could look after it
	default:
		s.ignored(k)
		return
	}
	if k.task == taskStop && fail == failRestartContainer {
		s.ignored(k) // the stop of the container does what this one could not
		s.fail, s.failure = max(fail, s.fail), k
		return
	}
	switch k.status {
	case cib.OpErrorFatal:
		why := "its agent rejected its configuration"
		if r.isRemote && r.guest == nil {
			why = "the connection was refused, and is not retried until the failure is cleaned up"
		}
		for _, l := range r.likes() { // not what else is in its group
			l.excludeFor(nil, why)
		}
		if p := r.parent; p.isClone() {
			p.ban() // what it prefers means nothing to others any more
		}
	case cib.OpErrorHard, cib.OpNotInstalled, cib.OpInvalid:
		if k.task != taskStop || fail == failRestart {
			w.banInstance(r, s.n, k.task+" reported: "+k.words())
		}
	}
	switch k.task {
	case taskStop:
		s.role = max(s.role, roleStarted)
		if fail != failFence && !s.n.bundle { // a fenced node, or a container that is started anew, has no part in it any more
			r.excludeFor(s.n, "its stop failed there")
		}
	case taskPromote:
		s.role = rolePromoted
		if fail == failRestart {
			s.next = roleUnpromoted // another instance has its turn
		}
	case taskDemote:
		if s.role = roleUnpromoted; fail == failBlock {
			s.role, s.next = rolePromoted, roleStopped
		}
	case taskMigrateTo:
		w.migrateToFailed(s, k)
	case taskMigrateFrom:
		w.migrateFromFailed(s, k)
	default:
		if k.mayBePromoted() {
			s.role = rolePromoted
		} else if s.role < roleStarted {
			s.role = roleStarted
		}
	}
	if fail == failStop {
		s.next = roleStopped
	}
	if fail > s.fail || s.failure == nil {
		s.fail, s.failure = max(fail, s.fail), k
	}
}

// mayBePromoted reports whether a failure leaves the instance a possible primary, whatever its on-fail says.
func (h *record) mayBePromoted() bool {
	return h.rc == rcFailedPromoted || h.rc == rcPromoted && h.task == taskMonitor || instance.MayBePromoted(h.op)
}

// ignored takes a failure with on-fail=ignore as if it had gone as expected.
func (s *replayed) ignored(k *record) {
	if k.refused() {
		s.role, s.refused = max(s.role, roleStarted), k
		return
	}
	switch k.task {
	case taskStart:
		s.role = roleStarted
	case taskStop:
		s.role = roleStopped
	case taskPromote:
		s.role = rolePromoted
	case taskDemote:
		s.role = roleUnpromoted
	case taskMonitor:
		switch {
		case k.target == rcPromoted || k.mayBePromoted():
			s.role = rolePromoted
		case s.role < roleStarted && k.target != rcNotRunning:
			s.role = roleStarted
		}
	}
}

// likes lists r and, in a clone, its counterparts in the other instances.
func (r *rsc) likes() []*rsc {
	c := r.inClone()
	if c == nil {
		return []*rsc{r}
	}
	var out []*rsc
	for _, k := range c.kids {
		if l := leafOf(k, r.base); l != nil {
			out = append(out, l)
		}
	}
	return out
}

// banInstance forbids a node to an instance; for an anonymous clone to all of them.
func (w *world) banInstance(r *rsc, n *node, why string) {
	if r.exchangeable() {
		r = r.inClone()
	}
	r.exclude(n)
	r.banWhy(n, why)
}

// banWhy keeps why a node is forbidden, for the reasons.
func (r *rsc) banWhy(n *node, why string) {
	if r.bans == nil {
		r.bans = map[*node]string{}
	}
	if _, have := r.bans[n]; !have {
		r.bans[n] = why
	}
}

// bannedWhy tells why a node is forbidden to an instance, or to all of its clone; "" if no ban names it.
func (r *rsc) bannedWhy(n *node) string {
	for x := r; x != nil; x = x.parent {
		if why := x.bans[n]; why != "" {
			return why
		}
	}
	return ""
}

// words are the exit code's name and what the agent said.
func (k *record) words() string {
	if k.op.ExitReason == "" {
		return exitName(k.rc)
	}
	return exitName(k.rc) + ": " + k.op.ExitReason
}

func exitName(rc int) string {
	return cmp.Or(map[int]string{0: "exit code 0", 3: "unimplemented feature", 9: "failed while promoted"}[rc], resources.ExitCode(rc).String())
}

// finish applies what the history on this node means to the instance.
func (s *replayed) finish() {
	r, n, w := s.r, s.n, s.w
	// What was left running stays active. So does a removed resource, because its new name may be managed.
	if n.hasLeft() && !w.leftAlone(r, n) && (!w.opts.fencing || !r.managed && !r.removed && !n.leftRunning(r) || r.isDevice() || r.isRemote) {
		return // the node shut down cleanly, so the resource is not active there
	}
	if s.role < roleStarted {
		if s.dangling && (n.online && !n.maintenance || n.unclean) {
			r.dangling = append(r.dangling, n)
		}
		s.stoppedHere()
		return
	}
	if r.promotable() && s.role == roleStarted {
		s.role = roleUnpromoted
	}
	if s.also != nil {
		w.activate(r, s.also, roleStarted)
	}
	w.activate(r, n, s.role)
	r.refused = s.refused
	if s.pending != "" {
		r.pendingT = s.pending
	}
	switch s.next {
	case roleStopped:
		r.next, r.stopWhy = s.next, w.stoppedFor(s.failure)
	case roleUnpromoted:
		r.unfit = true
	}
	if s.fail == failBlock && w.needsFencing(n) {
		s.fail = failRestart // the fencing of the node does what the stop could not
	}
	if s.fail != failNothing && s.fail != failIgnore {
		w.applyFailure(r, n, s.fail, s.failure)
	}
}

// hasLeft reports whether n is a member that is offline, and neither unclean nor in maintenance.
func (n *node) hasLeft() bool { return !n.online && !n.unclean && !n.maintenance && !n.remote() }

func (s *replayed) stoppedHere() {
	switch s.fail {
	case failStandby, failFence, failStop, failRestartContainer, failResetRemote:
		failed := s.r.failed // where it runs now it did not
		s.w.applyFailure(s.r, s.n, s.fail, s.failure)
		s.r.failed = failed
	}
}

// promotable tells whether instances of r have a promoted role.
func (r *rsc) promotable() bool {
	c := r.inClone()
	return c != nil && c.clone.promotable
}

// leftAlone tells whether a node that is gone was told to leave r running: nobody knows that it has ended. Where nodes are fenced that
// settles it.
func (w *world) leftAlone(r *rsc, n *node) bool {
	return !w.opts.fencing && !n.online && !n.unclean && n.kind != kindGuest && !r.isDevice() && (n.leftRunning(r) || n.hasArrived(r))
}

// leftRunning reports whether the node's daemon was told not to stop r when it leaves, or was released while r was active: the maintenance
// of another node may have held it.
func (n *node) leftRunning(r *rsc) bool {
	return settings.IsLeftAlone(n.attrs[cib.LeftAloneAttribute], cib.BaseID(r.id)) ||
		n.hasJoined() && !n.expectedUp && n.stat.Expected != "member" && !isRemoteAgent(r.agent) && instance.On(n.stat, r.nameOn(n)).MayBeActive()
}

// hasJoined reports whether n is a member whose state a coordinator has recorded, as opposed to an imported one.
func (n *node) hasJoined() bool { return n.kind == kindMember && n.stat != nil && n.stat.Boot != "" }

// instanceOf stands for all instances of one primitive of a clone.
type instanceOf struct {
	clone *rsc
	base  string
}

// runOn adds a node to those where r is active.
func (r *rsc) runOn(n *node) {
	r.running = append(r.running, n)
	n.running = append(n.running, r)
	if c := r.inClone(); c != nil {
		if n.instances == nil {
			n.instances = map[instanceOf]bool{}
		}
		n.instances[instanceOf{c, r.base}] = true
	}
}

// activate notes that r runs on n.
func (w *world) activate(r *rsc, n *node, as role) {
	if !r.isRunningOn(n) {
		r.runOn(n)
	}
	if r.role = max(r.role, as); as == rolePromoted {
		r.promotedOn.add(n)
	}
	if n.remote() && !n.online && !n.maintenance && r.managed && (w.opts.fencing || w.rebooted[n.name]) && (!n.holdsLease() || n.conn != nil && n.conn.failed) {
		w.lostWith(n, r)
	}
	if r.managed && w.leftAlone(r, n) {
		r.leftOn, r.arrived = n, n.hasArrived(r)
	}
	if n.maintenance || r.leftOn != nil {
		r.managed = false
	}
}

// lostWith notes that a remote node is gone that something ran on. A guest is recovered with its container; another
// remote node must be fenced, unless its connection did not fail itself and can be made again.
func (w *world) lostWith(n *node, r *rsc) {
	if n.isDetached() && !w.rebooted[n.name] || n.conn == nil && facts.Container.Has(n.stat) { // no device fences a former guest
		return
	}
	why := r.id + " may still be active there"
	if n.kind == kindGuest || n.conn != nil && n.conn.failed && !n.conn.current().lost() && !n.outlived(n.conn) {
		w.mark(n, why)
		return
	}
	if !n.unclean && (n.conn == nil || n.conn.managed) {
		n.unclean, n.uncleanWhy = true, why
	}
}

// applyFailure does to the instance (or its node) what the worst of its failures calls for.
func (w *world) applyFailure(r *rsc, n *node, fail onFail, k *record) {
	what := fmt.Sprintf("%s failed there", r.id)
	if k != nil {
		r.failedWhy = fmt.Sprintf("%s on %s: %s", k.task, n.name, exitName(k.rc))
		r.failedTask = k.task
	}
	r.failedOn[n] = true
	switch fail {
	case failFence:
		if k != nil && k.task == taskStop && n.online && w.isFencingLoop(n, what, k) {
			r.managed, r.blocked, r.failed = false, true, true
			r.blockedWhy = r.failedWhy + ", and fencing the node twice did not help"
			w.problemf("%s was fenced twice because %s failed to stop, and the stop failed again: %s is blocked there and does not start elsewhere; fix the cause, "+
				"then run: paceline resource cleanup %s", n.name, r.id, r.id, r.id)
			return
		}
		if n.online || !n.remote() || n.isDetached() {
			w.mark(n, what)
		}
		if r.failed = true; r.isRunningOn(n) && n.online && !n.unclean && !n.needsReset {
			w.applyFailure(r, n, failBlock, k) // the node is not fenced while its container or connection is unmanaged
		}
	case failStandby:
		n.standby, n.standbyFail = true, true
		r.failed = r.failed || r.isRunningOn(n) // where it was stopped there, it need not be restarted elsewhere
	case failBlock:
		r.managed, r.blocked, r.failed = false, true, true
		r.blockedWhy = r.failedWhy
		if k != nil && k.unstarted() {
			r.blockedWhy += " (it was never started there: its agent can neither determine its state nor stop it)"
		}
	case failStop:
		r.failed = true
		for _, l := range r.equivalents() { // all of it stops, or another one would take its place
			l.next, l.target, l.stopWhy = roleStopped, roleStopped, w.stoppedFor(k)
		}
	case failBan:
		w.banInstance(r, n, "a failure with on-fail=migrate")
		r.failed = true
	case failDemote:
		r.failed = true
		r.demoteOnly = true
	case failResetRemote:
		w.loseConnection(r, n)
	case failRestartContainer:
		r.failed = true
		if c := r.container; c != nil && c.managed {
			if r.guest == nil {
				c.dangling = append(c.dangling, n) // where its content is it may be as well
			}
			c.failed = true
			c.stopWhy = r.id + " failed inside it"
			if c.failedWhy == "" {
				c.failedWhy = r.id + " inside it: " + r.failedWhy
			}
		}
	case failRestart:
		r.failed = true
	}
}

// stoppedFor tells which failure stops an instance until it is cleaned up.
func (w *world) stoppedFor(k *record) string {
	if k != nil && w.onFailText(k.rsc, k.task, k.interval) == "fence" {
		return "a failure with on-fail=fence, and fencing is disabled"
	}
	return "a failure with on-fail=stop"
}

func unixTime(s int64) time.Time { return time.Unix(s, 0).UTC() }
