package executor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
	"paceline/resources"
	"paceline/resources/host/clock"
)

type monitorKey struct {
	operation  string
	intervalMS int64
}

// monitor is a recurring monitor, or, with an interval of 0, one that only events cause. Its runs never overlap: each is a job of
// its resource.
type monitor struct {
	action   *transition.Action
	numbers  transition.Numbers
	event    string // why it is due, if that is an event
	rc       int    // and status: what the coordinator was last told
	status   int
	reason   string    // that came with them
	reasonAt time.Time // when that was
	tookMS   int64     // how long that run took
	due      bool      // wants to run
	first    bool      // New waits for its first run
	again    bool      // an event came while it ran
	gone     bool
	began    time.Time // of the last run
	timer    *time.Timer
}

func (r *resource) keys() []monitorKey {
	return slices.SortedFunc(maps.Keys(r.monitors), func(a, b monitorKey) int {
		return cmp.Or(cmp.Compare(a.operation, b.operation), cmp.Compare(a.intervalMS, b.intervalMS))
	})
}

// due returns the monitor whose turn it is: of several, the one that waits longest; e.mu is held.
func (e *Executor) due(r *resource) *monitor {
	if e.overdue && !e.spares(r.name) {
		return nil
	}
	var best *monitor
	for _, k := range r.keys() {
		if m := r.monitors[k]; m.due && (best == nil || m.began.Before(best.began)) && !e.isSuspended(r, m.action) {
			best = m
		}
	}
	return best
}

// suspendMonitors cancels the recurring monitors while the lease is overdue, and repeats them when it is renewed. No coordinator could
// act on their results meanwhile, and an agent that queries the cluster would only wait. Probes are canceled when the lease expires. e.mu is held.
func (e *Executor) suspendMonitors() {
	was, expired := e.overdue, e.lease.frozen || e.lease.acted != ""
	if e.overdue = e.lease.isOverdue(e.lease.ticked); !was && !e.overdue {
		return
	}
	for name, r := range e.resources {
		if e.overdue && !e.spares(name) {
			if j := r.running; j != nil && (j.kind == jobRecurring || expired && j.action.Operation == resources.Monitor && j.awaits == nil) {
				j.preempt()
			}
			for _, m := range r.monitors {
				r.doubtScore(m)
			}
		}
		e.pump(r)
	}
}

// doubtScore has a monitor that has missed its turns run before the resource can be promoted: the agent may withdraw its promotion score.
func (r *resource) doubtScore(m *monitor) {
	if promotable(Active{Action: m.action}) {
		m.due, r.unscored = true, true
	}
}

// whyUnscored is why a promotion is refused, and so planned again.
const whyUnscored = "the promotion was planned before this node could update its attributes"

func (j *job) promotes() bool { return j.action.Operation == resources.Promote }

// awaitsScore reports whether a job lets a monitor go first, because of doubtScore.
func (r *resource) awaitsScore(j *job) bool {
	return r.unscored && j.kind == jobOrdered && !deactivates(j.action.Operation)
}

// watched says whether a recurring monitor looks after the resource being active; e.mu is held.
func (e *Executor) watched(r *resource) bool {
	for _, m := range r.monitors {
		if m.watches() && m.action.IntervalMS > 0 && !e.isSuspended(r, m.action) {
			return true
		}
	}
	return false
}

func (m *monitor) interval() time.Duration {
	return milliseconds(m.action.IntervalMS)
}

func (m *monitor) watches() bool { return m.action.TargetRC != int(resources.NotRunning) }

// monitor adds a recurring monitor, in place of the one of the same key, with the outcome that the coordinator knows; e.mu is held.
func (e *Executor) monitor(r *resource, a *transition.Action, n transition.Numbers, rc, status int) *monitor {
	key := monitorKey{a.Operation, a.IntervalMS}
	e.dropMonitor(r, key)
	m := &monitor{action: a, numbers: n, rc: rc, status: status}
	r.monitors[key] = m
	m.timer = time.AfterFunc(cmp.Or(m.interval(), never), func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if m.gone {
			return
		}
		if wait := m.gap(); wait > 0 {
			m.timer.Reset(wait) // it ran just now, for an event
			return
		}
		m.due = true
		e.pump(r)
	})
	return m
}

// activeAs says whether an operation that ended so leaves its resource active, and as what.
func activeAs(a *transition.Action, res transition.Result) (Role, bool) {
	if res.Status != cib.OpDone || !running(resources.ExitCode(res.RC)) {
		return "", false
	}
	switch a.Operation {
	case resources.Start, resources.MigrateFrom, resources.Demote:
		return RoleStarted, true
	case resources.Promote:
		return RolePromoted, true
	case resources.Monitor:
		if code := resources.ExitCode(res.RC); code == resources.RunningPromoted || code == resources.DegradedPromoted {
			return RolePromoted, a.IntervalMS == 0
		}
		return RoleStarted, a.IntervalMS == 0
	}
	return "", false
}

// onEvents makes the monitor of a resource that is active and may have no recurring one: it runs when an event says that something
// has changed; e.mu is held. a is what made the resource what it is. Where the agent sees no events there is none.
func (e *Executor) onEvents(r *resource, a *transition.Action, n transition.Numbers, role Role) {
	if e.watcherOf(a) != nil && !e.closing {
		probe := probeOf(Active{Action: a, Role: role})
		e.monitor(r, probe, n, probe.TargetRC, cib.OpDone)
		e.tendWatch(r)
	}
}

// watcherOf returns the agent of an action if it sees events; else nil.
func (e *Executor) watcherOf(a *transition.Action) resources.Watcher {
	runner, _ := e.runnerOf(a) // a missing agent sees none
	w, _ := runner.(resources.Watcher)
	return w
}

// gap is how long the monitor must not run yet because it just has; not positive if it may.
func (m *monitor) gap() time.Duration {
	if m.began.IsZero() {
		return 0
	}
	return min(eventGapMin, cmp.Or(m.interval(), never)) - time.Since(m.began)
}

// dropMonitor ends a recurring monitor, and its run in flight; e.mu is held.
func (e *Executor) dropMonitor(r *resource, key monitorKey) {
	m := r.monitors[key]
	if m == nil {
		return
	}
	m.gone = true
	m.timer.Stop()
	delete(r.monitors, key)
	if m.first {
		m.first = false
		e.wasProbed()
	}
	if p := r.running; p != nil && p.monitor == m {
		p.preempt()
	}
}

// dropWatchers ends the monitors that expect a resource to be active, after a probe has found it stopped. No stop follows that would end them.
func (e *Executor) dropWatchers(r *resource) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for key, m := range r.monitors {
		if m.watches() {
			e.dropMonitor(r, key)
		}
	}
	e.tendWatch(r)
}

// endMonitors ends the monitors that an operation would make fail, whether or not a plan has canceled them.
func (e *Executor) endMonitors(r *resource, a *transition.Action) {
	var forgotten []Entry
	e.mu.Lock()
	for _, key := range r.keys() {
		if !instance.EndsMonitor(a.Operation, r.monitors[key].action.TargetRC) {
			continue
		}
		e.dropMonitor(r, key)
		if a.Operation != resources.Stop && key.intervalMS > 0 { // the entry of a stop implies it
			forgotten = append(forgotten, Entry{Kind: KindForget, Resource: a.Resource, Operation: key.operation, IntervalMS: key.intervalMS})
		}
	}
	if changes(a.Operation) {
		e.tendWatch(r)
	}
	e.mu.Unlock()
	for _, line := range forgotten {
		e.j.note(line)
	}
}

// recur makes a recurring monitor of an order whose first run has ended. The second run comes after half to one interval,
// so that many monitors ordered at once do not stay in step; from then on the interval counts from begin to begin.
func (e *Executor) recur(r *resource, j *job, res transition.Result) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closing {
		return
	}
	m := e.monitor(r, j.action, j.numbers, res.RC, res.Status)
	m.remember(res)
	m.began = time.Now()
	m.timer.Reset(e.phase(m.interval()))
	e.tendWatch(r)
}

// phase draws half to one interval; e.mu is held.
func (e *Executor) phase(interval time.Duration) time.Duration {
	return interval/2 + time.Duration(e.phases.Int64N(int64(interval/2)+1))
}

// runRecurring runs a recurring monitor once and reports what changed.
func (e *Executor) runRecurring(r *resource, j *job) {
	m := j.monitor
	e.mu.Lock()
	began := m.began
	skip := j.preempted
	e.mu.Unlock()
	var out resources.Result
	var back <-chan struct{}
	if !skip {
		if runner, err := e.runnerOf(j.action); err != nil {
			out = resources.Errorf(resources.NotInstalled, "%v", err)
		} else {
			called := time.Now()
			out, back = e.callWithin(j, runner, e.request(j))
			e.timings.add(j.action, time.Since(called))
		}
	}
	res := e.outcome(j, out, began)
	res.Event = j.why
	failed := res.Status != cib.OpDone || res.RC != res.TargetRC
	if failed && res.ExitReason == "" {
		res.ExitReason = res.Event // the monitor only knows that it is gone, the event how
	}
	e.mu.Lock()
	told := j.ctx.Err() == nil // dropMonitor cancels it too
	report := told && (m.rc != res.RC || m.status != res.Status || m.otherReason(res) || !failed && m.changedSpeed(res))
	if report {
		m.remember(res)
	}
	if told {
		m.rc, m.status = res.RC, res.Status
		r.last = &res
	}
	e.mu.Unlock()
	if report {
		res.CallID = e.j.nextCall()
		e.settle(j, e.withOutput(j, res, began), began)
		if failed {
			e.log.Info("monitor detected a failure", "res", res.Resource, "rc", res.RC, "cause", res.ExitReason, "event", res.Event)
		}
	}
	e.mu.Lock()
	if j.preempted && m.event == "" {
		m.event = j.why
	}
	if told && r.unscored {
		if r.unscored = false; slices.ContainsFunc(r.queue, (*job).promotes) {
			e.void(r, "refused: "+whyUnscored)
		}
	}
	e.rearm(m, j.preempted)
	if m.first && (told || j.preempted) {
		m.first = false
		e.wasProbed()
	}
	e.mu.Unlock()
	if back != nil {
		<-back // nothing else may run on the resource before the agent is gone
	}
}

// remember keeps the details of a reported result.
func (m *monitor) remember(res transition.Result) {
	m.reason, m.reasonAt, m.tookMS = res.ExitReason, time.Now(), res.TookMS
}

// changedSpeed reports whether a fence device is slower or faster than the history shows. Two nodes derive their turns to fence from that.
func (m *monitor) changedSpeed(res transition.Result) bool {
	return m.action.Agent.Class == "stonith" && max(res.TookMS-m.tookMS, m.tookMS-res.TookMS) > speedChangeMin.Milliseconds()
}

// otherReason says whether a resource is degraded for another reason than people are told. Some agents give figures that always change.
func (m *monitor) otherReason(res transition.Result) bool {
	code := resources.ExitCode(res.RC)
	return (code == resources.Degraded || code == resources.DegradedPromoted) && m.reason != res.ExitReason && time.Since(m.reasonAt) >= reasonGapMin
}

// rearm sets when a monitor runs next; e.mu is held.
func (e *Executor) rearm(m *monitor, now bool) {
	if m.gone {
		return
	}
	interval := m.interval()
	wait := interval - time.Since(m.began)
	switch {
	case now:
		m.due = true
		return
	case m.again:
		wait = m.gap()
	case interval == 0:
		wait = never
	case m.first: // of many that New runs at once
		wait = e.phase(interval) - time.Since(m.began)
	}
	m.timer.Reset(max(wait, 0))
}

// event is called when a resource may have changed: its monitors look at once.
func (e *Executor) event(r *resource, why string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	recurring := e.watched(r)
	for _, k := range r.keys() {
		m := r.monitors[k]
		if recurring && k.intervalMS == 0 {
			continue
		}
		m.event = cleanReason(why)
		if p := r.running; p != nil && p.monitor == m {
			m.again = true
			continue
		}
		if wait := m.gap(); wait > 0 {
			m.timer.Reset(wait)
			continue
		}
		m.due = true
	}
	e.log.Debug("resource event", "res", r.name, "cause", why)
	e.pump(r)
}

// tendWatch starts or ends the Watcher of a resource: there is one, for the parameters that it has now, while a monitor wants it
// active. e.mu is held.
func (e *Executor) tendWatch(r *resource) {
	var a *transition.Action // of a recurring monitor rather than that of events: it has the newest parameters
	for _, k := range r.keys() {
		if m := r.monitors[k]; m.watches() && !e.closing {
			a = e.asStarted(m.action)
		}
	}
	if r.watch != nil && (a == nil || !maps.Equal(r.watchOf, a.Params)) {
		r.watch()
		r.watch = nil
	}
	if a == nil || r.watch != nil {
		return
	}
	w := e.watcherOf(a)
	if w == nil {
		return
	}
	req := e.request(&job{action: a})
	ctx, cancel := context.WithCancel(e.ctx)
	r.watch, r.watchOf = cancel, a.Params
	e.wg.Go(func() { e.watch(ctx, r, w, req) })
}

func (e *Executor) watch(ctx context.Context, r *resource, w resources.Watcher, req resources.Request) {
	changed := func(why string) {
		if ctx.Err() == nil {
			e.event(r, why)
		}
	}
	pause := watchRetryMin
	for {
		began := time.Now()
		full, missing := e.cfg.Secrets.Resolve(req)
		full.Earlier = e.Given()
		watching, cancel := context.WithCancel(ctx)
		if missing != nil { // like a monitor, the watcher gets the references, but only until the next attempt: it may look after the service
			time.AfterFunc(pause, cancel)
		}
		err := cmp.Or(missing, w.Watch(watching, full, func(why string) { changed(full.Hide(why)) }))
		cancel()
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > watchRetryMax {
			pause = watchRetryMin
		}
		e.cfg.Logger.Debug("resource events are temporarily unavailable; the monitor keeps running", "res", r.name, "cause", full.Hide(fmt.Sprint(err)))
		if !clock.Sleep(ctx, pause) {
			return
		}
		pause = min(2*pause, watchRetryMax)
		changed("events may have been missed")
	}
}
