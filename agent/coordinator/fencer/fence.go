package fencer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/fencing/manual"
)

// RetryMin and RetryMax bound the pause between attempts to fence one target.
const (
	RetryMin = time.Second
	RetryMax = time.Minute
)

// Status is the state of one fencing.
type Status struct {
	Target, Action, Origin string
	Since                  time.Time
	Attempt                int
	Detail                 string // why the last attempt failed
	Blocked                string // why no attempt can succeed
	Running                bool
	SelfFenced             time.Time // when the target's watchdog will have reset it; zero if no attempt has counted on it
}

// Event returns the history's entry for the end of an attempt.
func (s Status) Event(now time.Time, d fencing.Done) cib.FenceEvent {
	ev := eventOf(d.Record(fencing.Request{Target: s.Target, Action: s.Action, Origin: s.Origin}, now))
	ev.Attempt = s.Attempt
	return ev
}

// Failed notes a failed attempt, and returns when the next one is due.
func (s *Status) Failed(now time.Time, d fencing.Done) time.Time {
	s.Detail, s.Blocked = d.Detail, d.Blocked
	return now.Add(backoff(RetryMin, RetryMax, s.Attempt-1))
}

func eventOf(r fencing.Record) cib.FenceEvent {
	return cib.FenceEvent{
		Target: r.Target, Action: r.Action, Device: r.Device, Executor: r.Executor, Origin: r.Origin, State: r.State, Detail: outcome.Bounded(r.Detail),
		Started: r.Started, Completed: r.Completed, Attempt: r.Attempt,
	}
}

// Manual returns the history's entry for an operator's confirmation that a node is off, and why it does not count.
func Manual(now time.Time, target, origin string, reachable bool) (cib.FenceEvent, error) {
	c := manual.Confirmation{Node: target, User: strings.TrimPrefix(origin, "user "), At: now}
	return eventOf(c.Record()), c.Check(reachable)
}

// fence is the fencing or unfencing of one target. It outlives transitions.
type fence struct {
	Status
	attempt   *task
	manual    bool          // only an operator has asked for it, so it is tried once
	cause     string        // why the plan wants it
	delay     time.Duration // priority-fencing-delay, as planned
	notBefore time.Time
	epoch     int64 // of the configuration of the last attempt; -1 if a node has joined since
	waited    bool  // for an order that unfences the target
	staysOff  bool  // see keepOff
	offAsked  int64 // facts.OffAsked, which may not be committed yet
	canceled  string

	// ordered and began are the state and the contact when the last attempt began. Its result is judged by them, whatever has changed since.
	ordered *cib.CIB
	began   Link
	// doubtful says that the target's silence may have another cause than a loss of power: it has responded after a confirmation, its daemon
	// restarts, or the device may have switched off its relay.
	doubtful bool
}

// confirmation is a success in this term.
type confirmation struct {
	boot string
	at   time.Time
}

func (x *fence) unfences() bool { return x.Action == fencing.On }

// text puts the prefix for an unfencing in the place of the tilde.
func (x *fence) text(pattern string) string {
	if x.unfences() {
		return strings.Replace(pattern, "~", "un", 1)
	}
	return strings.Replace(pattern, "~", "", 1)
}

// join returns the target's fencing, which is new unless there is one that serves the action. An unfencing serves no fencing.
func (f *Fencer) join(now time.Time, target, action, origin string) (x *fence, isNew bool) {
	if x = f.fences[target]; x != nil {
		if !x.unfences() || action == fencing.On {
			return x, false
		}
		x.attempt.cancel()
	}
	f.fences[target] = &fence{Target: target, Action: action, Origin: origin, Since: now, manual: true}
	return f.fences[target], true
}

// Order takes on a transition's fence action.
func (f *Fencer) Order(now time.Time, a *transition.Action) {
	x, isNew := f.join(now, a.Node, a.Operation, "coordinator")
	if isNew {
		f.Say("warn", x.text("~fencing node"), "node", a.Node, "action", a.Operation, "cause", a.Reason)
	}
	x.manual, x.canceled, x.cause, x.delay = false, "", a.Reason, time.Duration(a.StartDelayMS)*time.Millisecond
}

// Ask takes on an operator's request.
func (f *Fencer) Ask(now time.Time, target, action, origin string) {
	if action == fencing.On && f.Due(target) {
		refusal := fencing.Done{Detail: "the node is being fenced; repeat the request when that has ended", Started: now}
		batch := []cib.Change{Record(Status{Target: target, Action: action, Origin: origin}.Event(now, refusal))}
		for _, e := range f.state().Status.Fencing { // the refusal replaces a pending unfencing, which unfencedUntil needs
			if e.Target == target && e.Action == action && e.State == fencing.StatePending {
				batch = append(batch, Record(*e))
			}
		}
		f.Commit(nil, batch...)
		return
	}
	x, _ := f.join(now, target, action, origin)
	if x.notBefore = now; action == fencing.Off {
		x.offAsked = now.UnixMilli()
		f.CancelPowerOn(target)
	}
	if st := f.node(target); st != nil && facts.OffAsked.Of(st) != x.offAsked {
		f.Commit(nil, facts.OffAsked.Set(st.ID, x.offAsked))
	}
}

// Confirm takes an operator's confirmation that a node is off.
func (f *Fencer) Confirm(now time.Time, target, origin string) {
	ev, err := Manual(now, target, origin, f.Link(target).Reachable)
	if err != nil {
		ev.State, ev.Detail = fencing.StateFailed, err.Error()
		f.Commit(nil, Record(ev))
		f.Say("error", "manual fence confirmation rejected", "node", target, "cause", err)
		return
	}
	x, _ := f.join(now, target, fencing.Off, origin)
	x.attempt.cancel()
	f.succeeded(now, x, ev)
}

// Admit takes in that a node joins again. With a reason, it also cancels its fencing.
func (f *Fencer) Admit(node, why string) {
	if x := f.fences[node]; x != nil && why != "" {
		x.canceled = why
	}
	for _, x := range f.fences {
		x.epoch = -1 // the node may be able to run the device of a blocked one
	}
	delete(f.confirmed, node)
}

// Retain cancels the fencings that a new plan does not ask for. An attempt to fence that is under way ends first, and is not repeated.
func (f *Fencer) Retain(g *transition.Graph) {
	for _, x := range f.fences {
		if !x.manual && (!x.unfences() || !x.attempt.running()) && !slices.ContainsFunc(g.Actions, func(a *transition.Action) bool { return a.Kind == transition.KindFence && a.Node == x.Target }) {
			x.canceled = "it is no longer needed"
		}
	}
}

// Due reports whether a node is to be fenced.
func (f *Fencer) Due(node string) bool { return f.fences[node] != nil && !f.fences[node].unfences() }

// Runs reports whether a node may lose its power at any moment.
func (f *Fencer) Runs(node string) bool {
	return !f.OrdersEnd(node).IsZero() || f.Due(node) && f.fences[node].attempt.running()
}

// Attempts reports whether an attempt to fence a node is running, or an operator's request waits for its turn. Such a node does not join.
func (f *Fencer) Attempts(node string) bool {
	return f.Due(node) && (f.fences[node].manual || f.fences[node].attempt.running())
}

// Claims reports whether a node must get no work.
func (f *Fencer) Claims(node string) bool { return f.Runs(node) || f.Attempts(node) }

func (f *Fencer) anyRuns(matches func(target string) bool) bool {
	return slices.ContainsFunc(f.Pending(), func(s Status) bool { return f.Runs(s.Target) && matches(s.Target) })
}

// ConfirmedAt returns when a node was fenced in this term; the zero time if it was not, or has joined since.
func (f *Fencer) ConfirmedAt(node string) time.Time { return f.confirmed[node].at }

// Pending lists the fencings and unfencings that have not succeeded.
func (f *Fencer) Pending() (list []Status) {
	for _, target := range lists.SortedKeys(f.fences) {
		x := f.fences[target]
		x.Running = x.attempt.running()
		list = append(list, x.Status)
	}
	return list
}

func (f *Fencer) stepFences(now time.Time) {
	for _, s := range f.Pending() {
		x := f.fences[s.Target]
		if !x.manual && !settings.FencingEnabled(f.state()) { // plans then wait for the lost node
			x.canceled = "fencing is disabled"
		}
		switch {
		case s.Running:
		case x.canceled != "" && !x.manual:
			f.Say("info", "fencing canceled", "node", x.Target, "cause", x.canceled)
			delete(f.fences, x.Target)
			f.Replan("fencing of " + x.Target + " was canceled")
		case !x.manual && f.Cluster().Replanning: // each attempt needs a current plan: the next one may withdraw it
		case x.manual && !f.Cluster().Ready && f.Before(now, x.Since.Add(RetryMin)): // a new coordinator has no sessions yet
		case x.manual && f.Link(x.Target).Committing: // the order must name the boot that is joining
		case x.offAsked != 0 && f.Cluster().Committing && facts.OffAsked.Of(f.node(x.Target)) != x.offAsked: // the order may kill this coordinator
		case f.dying.running(): // with swapped plugs, this fencing would make the other's confirmation come true
		case !f.mayBeUnblocked(x) && f.Before(now, x.notBefore), !x.manual && f.Before(now, f.Link(x.Target).Spared):
		case slices.ContainsFunc(f.orders, func(o *powerOrder) bool { return !o.cuts() && mayUndo(f.state(), o.Value, x.Status) }):
			x.Detail = "waiting for a power-on of the node to finish"
		case f.costsQuorum(now, x):
			x.Detail = "waiting for a majority without this node; bring back or remove the unreachable voters"
		default:
			f.startFence(now, x)
		}
	}
}

// mayBeUnblocked reports whether a blocked fencing is worth an early retry.
func (f *Fencer) mayBeUnblocked(x *fence) bool {
	c := f.Cluster()
	return x.Blocked != "" && x.epoch != c.CIB.Header.Epoch && !c.Committing
}

// costsQuorum reports whether a fencing has to wait because the majority needs its target, so that no result could be committed. The survivor
// of two voters needs none. An operator's request waits for the fencing timeout at most.
func (f *Fencer) costsQuorum(now time.Time, x *fence) bool {
	c, st := f.Cluster(), f.node(x.Target)
	return !x.unfences() && f.Link(x.Target).Up && st != nil && !f.QuorateWithout(st) &&
		(f.anyRuns(func(other string) bool { return f.Link(other).Reachable }) ||
			(len(c.Voters) > 2 || c.Regrouping) && (!x.manual || f.Before(now, x.Since.Add(settings.FencingTimeout(c.CIB)))))
}

func (f *Fencer) startFence(now time.Time, x *fence) {
	st := f.node(x.Target)
	x.epoch = f.state().Header.Epoch
	x.doubtful = x.doubtful || f.Link(x.Target).Relayed
	devices := f.devices(now, x, st)
	if until := unfencedUntil(now, f.state(), x.Target, devices); !x.unfences() && !x.waited && f.Before(now, until) {
		x.waited, x.notBefore, x.Detail = true, until, "waiting until an earlier unfencing of the node can no longer take effect"
		return
	}
	x.Attempt++
	x.ordered = f.state()
	req := f.request(x.Status, devices)
	req.PriorityDelay, req.Rand, req.Exhaustive = x.delay, f.Cluster().Rand, x.manual
	for i, d := range req.Devices {
		req.Devices[i].FailsOn = slices.Concat(d.FailsOn, lists.Filter(req.Live, f.Runs)) // they might not finish a reboot
	}
	if st != nil {
		req.DeferOn, req.StayOff = f.QuorateWithout(st), f.keepOff(x, st, devices)
		// The previous coordinator's order against this boot counts, unless it proved false or relies on the passing of time.
		if !x.unfences() && x.Attempt == 1 && st.Fenced == "" && f.confirmed[x.Target].boot != st.Boot && facts.Survivor.Of(st) != st.Boot && !slices.ContainsFunc(devices, isTimed) {
			req.Boot = st.Boot
		}
	}
	f.Commit(nil, Record(cib.FenceEvent{Target: x.Target, Action: x.Action, Origin: x.Origin, State: fencing.StatePending, Started: now.UnixMilli(), Attempt: x.Attempt}))
	t := &task{machine: fencing.NewMachine(req), done: func(now time.Time, d fencing.Done) { f.awaitDeath(now, x, d) }}
	t.ask = func(now time.Time, ask fencing.Ask) {
		if isCut(ask.Order) {
			f.sendRecorded(ask, t.running)
		} else {
			f.Send(now, ask)
		}
	}
	x.attempt = f.start(now, t)
}

func (f *Fencer) attemptEnded(now time.Time, x *fence, d fencing.Done) {
	switch {
	case x.unfences() && x.canceled != "" && (!x.manual || slices.ContainsFunc(settings.Devices(f.state()), ByAccess)): // the node has rebooted meanwhile
		d.OK, d.Detail = false, x.canceled
	case d.OK && f.Link(x.Target).Tied.After(x.began.Tied) && slices.ContainsFunc(named(x.ordered, d.Device), isTimed):
		d.OK, d.Detail = false, "the node had a new session, which restarted its watchdog countdown"
	}
	ev := x.Event(now, d)
	if ev.Cause = x.cause; d.OK {
		f.succeeded(now, x, ev)
		return
	}
	x.notBefore = x.Failed(now, d)
	f.WakeAt(x.notBefore)
	f.Commit(nil, Record(ev))
	f.Say("error", x.text("~fencing failed"), "node", x.Target, "action", x.Action, "attempt", x.Attempt, "cause", d.Detail, "again", x.notBefore.Sub(now))
	if x.unfences() && x.Attempt == 1 {
		f.Replan("unfencing failed") // what was to run there need not wait
	}
	if x.manual {
		delete(f.fences, x.Target)
	}
}

func (f *Fencer) succeeded(now time.Time, x *fence, ev cib.FenceEvent) {
	changes, committed := f.Conclude(now, ev)
	delete(f.fences, x.Target)
	if x.unfences() && x.manual {
		f.CancelPowerOn(x.Target)
	}
	f.Commit(func(_ time.Time, err error) {
		if committed(); err == nil { // otherwise the next plan asks for the fencing again
			f.Say("warn", x.text("node ~fenced"), "node", ev.Target, "action", ev.Action, "device", ev.Device, "executor", ev.Executor)
			f.Fenced(ev)
		}
	}, changes...)
}

// Conclude returns the changes for a confirmed fencing or unfencing. committed must be called when their commit has ended. An
// operator's "off" that a reboot has overtaken then follows it, because the device may have restored the power.
func (f *Fencer) Conclude(now time.Time, ev cib.FenceEvent) (changes []cib.Change, committed func()) {
	c, st, action := f.state(), f.node(ev.Target), ev.Action
	x := cmp.Or(f.fences[ev.Target], &fence{})
	offFollows := action == fencing.Reboot && (x.offAsked != 0 || offRequested(now, c, st, ev))
	if offFollows || x.staysOff {
		action = fencing.Off
	}
	changes = append([]cib.Change{Record(ev)}, outcome.Fenced(c, st, action, now)...)
	if action == fencing.On {
		return changes, func() {}
	}
	if c = cmp.Or(x.ordered, c); st != nil {
		f.confirmed[ev.Target] = confirmation{st.Boot, now}
		devices := confirmers(c, ev.Target, ev.Device)
		if st.Fenced != "" {
			devices = append(devices, facts.Confirmers.Of(st)...)
		}
		changes = append(changes, facts.Confirmers.Set(st.ID, devices))
		if action == fencing.Reboot {
			changes = append(changes, powerOnAfter(now, st, named(c, ev.Device))...)
		}
		if !revokesAccess(c, ev.Device) { // a node that has only lost its storage keeps its addresses
			f.PoweredOff(now, st)
		}
	}
	thaw := f.freezePowerOn(ev.Target)
	f.Disconnect(now, ev.Target, "the node was fenced")
	return changes, func() {
		if thaw(); offFollows {
			f.Ask(now, ev.Target, fencing.Off, ev.Origin)
		}
	}
}
