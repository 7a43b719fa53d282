package simulation

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/invariants"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources"
)

// executor is what carries orders out on a node. What is active, and the operations that run, belong to the machine and
// outlive the daemon; callID, highest and unacked are in its journal.
type executor struct {
	n      *node
	active map[string]*service
	runs   map[string]*operation // by resource: at most one at a time
	starts int

	callID   int64
	highest  uint64
	hellos   int         // sessions that it has accepted
	atDevice []sentOrder // fence orders without an end in the journal
	unacked  []transition.Result
	begun    map[string]*transition.Action // operations without an end in the journal

	lost     []string        // what runs although its stop ended well: it was told to stop something else
	tried    map[string]bool // whose start was ever begun in this boot
	foreign  map[string]bool // where somebody else has put something in the place of a resource
	handsOff []string        // what the node was last told to leave alone

	run *run // of the scheduled job: the newest

	session  *session
	policy   string
	leased   time.Duration // when the lease was last prolonged
	held     time.Duration // until when the takeover of two holds the lease
	grace    time.Duration // see facts.GracePeriod
	config   *cib.CIB      // the newest that a coordinator sent
	stopping *selfStop
	cut      bool
	queue    map[string][]job
	monitors map[string]*monitor
}

type service struct {
	action   *transition.Action
	order    int
	promoted bool
}

type operation struct {
	job job
	inc int    // of the daemon that began it
	end func() // ends it before its time
}

type job struct {
	order   transition.Order
	unasked bool
	batch   *probeBatch
}

type monitor struct {
	action *transition.Action
	order  transition.Order
	rc     int
}

// reset is a machine without power.
func (e *executor) reset() {
	e.endRun(jobs.Lost)
	*e = executor{n: e.n, run: e.run, callID: e.callID, highest: e.highest, atDevice: e.atDevice, active: map[string]*service{}, runs: map[string]*operation{},
		queue: map[string][]job{}, monitors: map[string]*monitor{}, begun: map[string]*transition.Action{}, tried: map[string]bool{}, foreign: map[string]bool{}}
}

func (e *executor) daemonEnds() {
	e.session, e.stopping, e.held = nil, nil, 0
	e.queue = map[string][]job{}
	if e.run != nil {
		e.run.asked = nil
	}
}

// daemonStarts finds again what runs: each resource is asked how it is, once no operation of the daemon before runs on it.
func (e *executor) daemonStarts() {
	e.queue, e.cut = map[string][]job{}, false
	known := map[string]*transition.Action{}
	for name, s := range e.active {
		known[name] = s.action
	}
	if e.n.w.opt.Broken.ForgetsResults {
		e.unacked = nil
	}
	if e.n.w.opt.Broken.ForgetsRuns {
		e.run = nil
	}
	for name, a := range e.begun {
		known[name] = a
	}
	for _, m := range e.monitors {
		if known[m.action.Resource] == nil {
			known[m.action.Resource] = m.action
		}
	}
	e.begun = map[string]*transition.Action{}
	e.renewed()
	for _, name := range sorted(known) {
		e.ask(name, known[name])
	}
}

// ask runs a monitor that nobody ordered.
func (e *executor) ask(name string, a *transition.Action) {
	probe := *a
	probe.Operation, probe.IntervalMS = resources.Monitor, 0
	e.enqueue(name, job{order: transition.Order{Action: &probe}, unasked: true})
}

// hello takes a session of a coordinator, or says why not.
func (e *executor) hello(s *session) string {
	if s.term < e.highest && !e.n.w.opt.Broken.StaleOrders {
		return "an earlier term"
	}
	e.highest, e.hellos = max(e.highest, s.term), e.hellos+1
	e.n.w.fact(invariants.Fact{Kind: invariants.Session, Node: e.n.name, Term: s.term})
	if e.session != nil && !e.n.w.opt.Broken.StaleOrders {
		e.session.endTo()
	}
	if e.cut { // what it would have stopped by itself is the coordinator's to decide again
		e.dropQueued()
	}
	e.session, e.cut, e.stopping, e.held, e.grace = s, false, nil, 0, 0
	e.told(s.from.snapshot().CIB)
	e.renewed()
	return ""
}

// told takes in what the configuration wants of the node when it is cut off.
func (e *executor) told(c *cib.CIB) {
	e.config = c
	e.policy, e.handsOff = settings.NoQuorumPolicy(c), settings.Unmanaged(c, e.n.name)
	if e.n.w.opt.Broken.OwnReading {
		e.handsOff = unmanagedAtAnyLevel(c.Configuration.Resources, settings.Of(&c.Configuration).Maintenance())
	}
}

// running reports the operations that run or wait, except monitors that nobody waits for.
func (e *executor) running(up *coordinator.SessionUp) {
	up.FenceOrders = e.ordersAtDevice()
	add := func(name string, j job) {
		if a := j.order.Action; a.IntervalMS == 0 && !(j.unasked && a.Operation == resources.Monitor) {
			up.Runs(name, a.Operation)
		}
	}
	for _, name := range sorted(e.runs) {
		if op := e.runs[name]; op.inc == e.n.inc || op.job.order.Action.Operation != resources.Monitor { // not an earlier daemon's probe
			add(name, op.job)
		}
	}
	for _, name := range sorted(e.queue) {
		for _, j := range e.queue[name] {
			add(name, j)
		}
	}
}

func (e *executor) sessionEnds(s *session) {
	if e.session == s {
		e.session = nil
		s.openTo = false
	}
}

// renewed prolongs the lease: when it is over the node acts for itself (rule 6).
func (e *executor) renewed() {
	e.leased = e.n.w.now
	at := e.leased
	e.n.w.fact(invariants.Fact{Kind: invariants.Renewed, Node: e.n.name, Until: at + nodeLease})
	e.n.w.fact(invariants.Fact{Kind: invariants.Queues, Node: e.n.name, Number: uint64(e.waiting())})
	e.n.later(nodeLease, func() { e.leaseEnds(at) })
}

// leaseEnds acts on the end of the lease that began at a moment. While the lease is held, or within its grace, the node only gives up its session.
func (e *executor) leaseEnds(at time.Duration) {
	switch w := e.n.w; {
	case e.leased != at || e.cut || w.opt.Broken.NoLease:
	case w.now < max(e.held, at+nodeLease+e.grace):
		e.endSession()
		e.n.later(max(e.held, at+nodeLease+e.grace)-w.now, func() { e.leaseEnds(at) })
	default:
		e.cutOff()
	}
}

func (e *executor) endSession() {
	if e.session != nil {
		e.session.endTo()
		e.session = nil
	}
}

func (e *executor) leaseOver() bool {
	b := &e.n.w.opt.Broken
	return e.n.w.now-e.leased > nodeLease && !b.NoLease && !b.StartsWithoutLease
}

func (e *executor) waiting() int {
	n := len(e.unacked)
	for _, q := range e.queue {
		n += len(q)
	}
	return n
}

func (e *executor) cutOff() {
	if e.cut || e.n.w.opt.Broken.StartsWithoutLease {
		return
	}
	e.cut = true
	e.endSession()
	e.dropQueued()
	if len(e.active) == 0 || e.config == nil || e.policy == "freeze" || e.policy == "ignore" {
		return
	}
	e.n.w.say("%s is cut off and stops what it runs", e.n.name)
	e.stopAlone()
}

// dropQueued voids what has not begun, except the monitors by which a new daemon finds out how an operation has ended.
func (e *executor) dropQueued() {
	for _, name := range sorted(e.queue) {
		var kept []job
		for _, j := range e.queue[name] {
			if j.unasked && j.order.Action.Operation == resources.Monitor {
				kept = append(kept, j)
			}
			e.void(j)
		}
		if e.queue[name] = kept; kept == nil {
			delete(e.queue, name)
		}
	}
}

// void answers an order that was not begun.
func (e *executor) void(j job) {
	if !j.unasked {
		e.report(j, 0, cib.OpCancelled)
	}
}

// order takes an order in.
func (e *executor) order(o transition.Order, s *session) { e.accept(job{order: o}, s) }

func (e *executor) accept(j job, s *session) {
	o := j.order
	stale := e.session != s || o.Numbers.Term < e.highest
	if e.cut || stale && !e.n.w.opt.Broken.StaleOrders {
		return
	}
	if e.leaseOver() { // it woke from a pause: the lease is looked at before anything is done
		e.leaseEnds(e.leased)
		return
	}
	e.n.w.fact(invariants.Fact{Kind: invariants.Ordered, Node: e.n.name, Term: o.Numbers.Term})
	a := o.Action
	switch {
	case a.Operation == "cancel":
		delete(e.monitors, monitorKey(a))
		e.report(job{order: o}, 0, cib.OpDone)
	default:
		e.enqueue(a.Resource, j)
	}
}

func monitorKey(a *transition.Action) string {
	return a.Resource + "/" + time.Duration(a.IntervalMS).String()
}

func (e *executor) enqueue(name string, j job) {
	e.queue[name] = append(e.queue[name], j)
	e.pump(name)
}

// pump begins the next operation of a resource.
func (e *executor) pump(name string) {
	if e.runs[name] != nil && !e.n.w.opt.Broken.OperationsOverlap || len(e.queue[name]) == 0 {
		return
	}
	j := e.queue[name][0]
	e.queue[name] = e.queue[name][1:]
	if len(e.queue[name]) == 0 {
		delete(e.queue, name)
	}
	e.begin(name, j)
}

// begin runs an operation: its process outlives the daemon, its result does not.
func (e *executor) begin(name string, j job) {
	n, w := e.n, e.n.w
	a := e.asStarted(j.order.Action)
	if !j.unasked && e.leaseOver() {
		e.void(j)
		e.pump(name)
		return
	}
	silent := a.Agent.Class == "stonith" || a.Operation == "delete" // nothing runs for a record
	op := &operation{job: j, inc: n.inc}
	e.runs[name], e.begun[name] = op, a
	boot, inc := n.boot, n.inc
	began := w.now
	took, rc, status := w.ends(a)
	if long := e.long(a); long > 0 && status == cib.OpDone {
		took = long
	}
	if took > a.Budget() {
		took, rc, status = a.Budget(), 1, cib.OpTimeout
	}
	if a.Resource == w.takes.resource || a.Agent.Class == "stonith" {
		w.lasts(took)
	}
	if rc == 0 {
		rc = e.forcedExitCode(name, a)
	}
	if rc != 0 {
		w.news()
	}
	told := invariants.Fact{
		Node: n.name, Resource: name, Operation: a.Operation, Interval: a.IntervalMS, Unasked: j.unasked, Term: j.order.Numbers.Term,
		Revision: j.order.Numbers.Revision,
	}
	tell := func(kind invariants.Kind, rc int) {
		if !silent {
			told.Kind, told.RC = kind, rc
			w.fact(told)
		}
	}
	tell(invariants.Begin, 0)
	switch a.Operation {
	case resources.Start, resources.MigrateFrom:
		e.tried[name] = true
		if e.foreign[name] || useless(a) {
			break // it refuses
		}
		w.started(a)
		w.recovered(n, name)
		e.starts++
		e.active[name] = &service{action: a, order: e.starts} // from its first moment on it may be active
	case resources.Promote:
		if s := e.active[name]; s != nil {
			s.promoted = true
		}
	}
	lied := a.Operation == resources.Stop && w.opt.Broken.StopLies
	if lied {
		rest := took + w.between(time.Second, 5*time.Second)
		w.after(rest, func() {
			if n.power && n.boot == boot {
				e.inactive(name)
			}
		})
	}
	over := func() {
		if !n.power || n.boot != boot || e.runs[name] != op && !w.opt.Broken.OperationsOverlap {
			return
		}
		truly := rc
		runs := e.active[name]
		misses := runs != nil && !sameInstance(runs.action, a)
		switch {
		case misses && a.Operation == resources.Monitor:
			rc, truly = int(resources.NotRunning), 0
		case misses && rc == 0 && a.Operation == resources.Stop: // there is nothing where it looks
			truly = 1
			e.lost = append(e.lost, name)
			e.forget(name)
		case a.Operation == resources.Monitor:
			if rc == 0 {
				rc = e.look(name)
			}
			truly = rc
		case lied:
			rc, truly = 0, 1
		case rc != 0: // it may be active, or not: the coordinator has to find out, or to make sure
		case a.Operation == resources.Stop, a.Operation == resources.MigrateTo:
			e.forget(name)
		case a.Operation == resources.Demote && e.active[name] != nil:
			e.active[name].promoted = false
		}
		if status == cib.OpTimeout {
			told.Killed = w.now - began
		}
		tell(invariants.End, truly)
		delete(e.runs, name)
		if n.up && n.inc == inc {
			if a.Operation == resources.Monitor && a.IntervalMS > 0 {
				e.monitors[monitorKey(a)] = &monitor{action: a, order: j.order, rc: rc}
			}
			n.when(inc, func() {
				delete(e.begun, name)
				e.reportAfter(j, rc, status, took)
			})
			if promotable(name) && e.active[name] != nil {
				n.agentRates(name)
			}
		}
		if n.up { // of the daemon before: the present one asks how it ended, in its turn
			e.stopEnded(name, a.Operation, rc != 0)
			e.pump(name)
		}
	}
	op.end = func() {
		rc, status = 1, cib.OpTimeout
		w.after(w.between(time.Millisecond, 5*time.Millisecond), over)
	}
	w.after(took, over)
}

// ends draws how long an operation takes and how it ends.
func (w *world) ends(a *transition.Action) (took time.Duration, rc, status int) {
	took, status = w.between(time.Millisecond, 60*time.Millisecond), cib.OpDone
	if a.Agent.Class == "stonith" { // the device is asked: that takes as long as its other work
		return w.statusTakes(), 0, status
	}
	if w.agents == "busy" { // every agent has its time-out for itself, all of it
		if took = w.between(8*time.Second, 15*time.Second); w.opt.Broken.GivesUpEarly && took > 10*time.Second {
			return 10 * time.Second, 1, cib.OpTimeout
		}
		return took, 0, status
	}
	if w.over || w.opt.Calm || w.profile.unrelated {
		return took, 0, status
	}
	if w.chance(0.03) || w.agents == "slow" && w.chance(0.5) {
		took = w.between(500*time.Millisecond, 4*time.Second)
	}
	switch {
	case a.Operation == resources.Monitor:
	case !w.profile.fencing && (a.Operation == resources.Stop || a.Operation == resources.Demote):
		// Without fencing nobody can make good a stop that fails on a node that is cut off: nothing is promised then.
	case w.agents == "hang" && w.chance(0.3):
		took, rc, status = a.Budget(), 1, cib.OpTimeout
	case w.agents == "no start" && a.Operation == resources.Start:
		rc = 1
	case w.chance(0.01) || w.agents == "fail" && w.chance(0.3):
		rc = 1
	}
	return took, rc, status
}

// look is what a monitor finds.
func (e *executor) look(name string) int {
	switch s := e.active[name]; {
	case s == nil:
		return int(resources.NotRunning)
	case s.promoted:
		return int(resources.RunningPromoted)
	}
	return 0
}

// inactive ends a service without an operation.
func (e *executor) inactive(name string) {
	if s := e.active[name]; s != nil {
		if s.action.Agent.Class != "stonith" {
			e.n.w.fact(invariants.Fact{Kind: invariants.Gone, Node: e.n.name, Resource: name})
		}
		e.forget(name)
	}
}

func (e *executor) forget(name string) {
	e.n.w.busy()
	delete(e.active, name)
	if name == jobName { // its run ends with it
		e.endRun(jobs.Stopped)
	}
	for key, m := range e.monitors {
		if m.action.Resource == name {
			delete(e.monitors, key)
		}
	}
}

// crash ends a service by itself; its recurring monitor sees it.
func (e *executor) crash(name string) {
	s := e.active[name]
	if s == nil || e.runs[name] != nil || s.action.Agent.Class == "stonith" || name == jobName {
		return
	}
	e.n.w.say("%s on %s dies", name, e.n.name)
	e.n.w.busy()
	e.n.w.fact(invariants.Fact{Kind: invariants.Gone, Node: e.n.name, Resource: name})
	delete(e.active, name)
	for _, key := range sorted(e.monitors) {
		if m := e.monitors[key]; m.action.Resource == name {
			e.n.later(e.n.w.between(5*time.Millisecond, 2*time.Second), func() {
				if e.monitors[key] == m && e.active[name] == nil && e.runs[name] == nil {
					e.report(job{order: m.order, unasked: true}, 7, cib.OpDone)
				}
			})
		}
	}
}

// report journals a result and sends it.
func (e *executor) report(j job, rc, status int) { e.reportAfter(j, rc, status, 0) }

func (e *executor) reportAfter(j job, rc, status int, took time.Duration) {
	a := j.order.Action
	e.callID++
	r := transition.Result{
		Numbers: j.order.Numbers, Node: e.n.name, Incarnation: e.n.incarnation(), Resource: a.Resource, Operation: a.Operation,
		IntervalMS: a.IntervalMS, CallID: e.callID, RC: rc, Status: status, StartedMS: e.n.wall().UnixMilli(), Unasked: j.unasked, TookMS: took.Milliseconds(),
		MigrateSource: a.Meta["migrate_source"], MigrateTarget: a.Meta["migrate_target"], Agent: a.Agent, Digest: a.Digest, RestartDigest: a.RestartDigest, TargetRC: a.TargetRC,
	}
	if j.unasked {
		r.Numbers = transition.Numbers{}
	}
	r.Unstarted = a.Operation == resources.Stop && rc != 0 && !e.tried[a.Resource] && !e.n.w.opt.Broken.StopOfNothing
	if e.endProbe(j, r) {
		return
	}
	e.unacked = append(e.unacked, r)
	if e.n.w.opt.Broken.CallsBeginAgain && e.callID%3 == 0 {
		e.callID -= 2
	}
	if e.session != nil {
		e.session.result(r)
	}
}

// repeats are the resources of the results that are to be sent again.
func (e *executor) repeats() []string {
	var out []string
	for _, r := range e.unacked {
		if r.IntervalMS == 0 {
			out = append(out, r.Resource)
		}
	}
	return out
}

func (e *executor) resend(s *session) {
	if e.session != s {
		return
	}
	for _, r := range e.unacked {
		r.Node = e.n.name
		s.result(r)
	}
}

func (e *executor) acked(call int64) {
	e.unacked = slices.DeleteFunc(e.unacked, func(r transition.Result) bool { return r.CallID == call })
}

// fence carries a fence order out on this node, and answers over the session that it has then. The order of a takeover has no term.
func (e *executor) fence(o fencing.Order, term uint64) {
	n, w := e.n, e.n.w
	inc, hellos := n.inc, e.hellos
	reply := func(ok bool, detail string) {
		n.when(inc, func() {
			e.atDevice = slices.DeleteFunc(e.atDevice, func(x sentOrder) bool { return x.Term == o.Term && x.Fence == o.Fence && x.Step == o.Step })
			r := fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: n.name, OK: ok, Detail: detail}
			if term == 0 {
				n.tellTakeover(coordinator.FenceReported{Result: r})
			}
			if e.session != nil {
				e.session.fenceResult(r)
			}
		})
	}
	if term < e.highest && term != 0 && !w.opt.Broken.StaleOrders {
		reply(false, "an order of an earlier term")
		return
	}
	if w.opt.Broken.UnconfirmedTakes && term == 0 {
		reply(true, "")
		return
	}
	expires := w.now + o.Delay + o.Budget
	n.later(o.Delay, func() {
		if (w.now > expires || term != 0 && (term < e.highest || hellos != e.hellos)) && !w.opt.Broken.LateFences {
			reply(false, "expired")
			return
		}
		if term == 0 && o.Delay > 0 && n.takeover.Due() != o.Fence {
			reply(false, "the peer came back meanwhile")
			return
		}
		e.atDevice = append(e.atDevice, sentOrder{o, w.now})
		if o.Action == fencing.On {
			w.device.switchOn(n, o, reply)
			return
		}
		w.fact(invariants.Fact{Kind: invariants.FenceSent, Node: n.name, Target: o.Target, Term: term, Number: o.Fence, Voters: w.names(n.log.latest())})
		w.device.do(n, o, expires, reply)
	})
}
