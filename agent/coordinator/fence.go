package coordinator

import (
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/fencing/manual"
)

// fence is the fencing of one target: it outlives transitions, retries with growing pauses, and is never given up while
// the plan asks for it (liveness bound L7).
type fence struct {
	target, action string
	origin         string // "coordinator", or who asked
	person         bool   // asked for by a person: tried once
	machine        *fencing.Machine
	number         uint64
	contact        uint64 // Takeover: the contact with the peer when it was ordered
	cause          string // why the plan wants it
	waited         bool   // for an order that unfences the target
	staysOff       bool   // an operator asked for "off" while it was under way
	void           bool   // a success counts no more: the target may have been cut, come back and been given work since
	attempt        int
	since          time.Time
	delay          time.Duration // priority-fencing-delay, as planned
	notBefore      time.Time
	waiters        []waiter
	detail         string // why the last attempt failed
	blocked        string // why no attempt can succeed by itself
	cancelled      string
	presumedFrom   time.Time // since when time is counted, if the target's own watchdog is a way to fence: a tie to the target since then makes it void
}

// waiter is an action of a transition that waits for the fencing.
type waiter struct {
	machine *transition.Machine
	action  int
	on      bool // it waits for the node to have its access, and not for its end
}

func (f *fence) running() bool     { return f.machine != nil }
func (f *fence) cancel(why string) { f.cancelled = why }

// fenceOrdered takes a fence action of the transition on: a fencing of the same target that runs already serves it too.
func (c *Core) fenceOrdered(now time.Time, a *transition.Action) {
	f := c.underWay(a.Node, a.Operation)
	if f == nil {
		f = &fence{target: a.Node, action: a.Operation, origin: "coordinator", since: now}
		c.fences[a.Node] = f
		text := "fencing node"
		if f.unfences() {
			text = "unfencing node"
		}
		c.say("warn", text, "node", a.Node, "action", a.Operation, "cause", a.Reason)
	}
	f.person, f.cancelled, f.cause = false, "", a.Reason
	f.delay = time.Duration(a.StartDelayMS) * time.Millisecond
	f.waiters = append(f.waiters, waiter{c.machine, a.ID, a.Operation == fencing.On})
}

// refusedByOlder is what daemons answer that do not know unfencing when they are told to give their own node its access back. What they run had to do
// without that, and goes on to.
const refusedByOlder = "a node does not run a device against itself"

// unfences says that it is no fencing: it gives the node power, or its access to shared storage.
func (f *fence) unfences() bool { return f.action == fencing.On }

// underWay returns the fencing of a target that serves an action too. One that gives the target its access back serves no other
// action: the target is fenced instead.
func (c *Core) underWay(target, action string) *fence {
	f := c.fences[target]
	if f != nil && f.unfences() && action != fencing.On {
		return nil
	}
	return f
}

func (c *Core) fenceAsked(now time.Time, e FenceAsked) {
	if c.underWay(e.Target, e.Action) == nil {
		c.fences[e.Target] = &fence{target: e.Target, action: e.Action, origin: e.Origin, person: true, since: now}
	}
	f := c.fences[e.Target]
	f.notBefore, f.staysOff = now, f.staysOff || e.Action == fencing.Off
	if e.Action == fencing.Off {
		c.cancelPowerOn(e.Target)
	}
}

// fenceConfirmed takes a person's word that a node is off: the fencing counts as done, unless the node is heard right now.
func (c *Core) fenceConfirmed(now time.Time, e FenceConfirmed) {
	word := manual.Confirmation{Node: e.Target, User: strings.TrimPrefix(e.Origin, "user "), At: now}
	ev := eventOf(word.Record())
	if err := word.Check(heard(c.view, c.snap.CIB, e.Target) || c.isRemote(e.Target) && c.isUp(e.Target)); err != nil {
		ev.State, ev.Detail = fencing.StateFailed, err.Error()
		c.commit(cib.Change{RecordFence: &cib.RecordFence{Event: ev}}, nil)
		c.say("error", "manual fence confirmation rejected", "node", e.Target, "cause", err)
		return
	}
	f := c.underWay(e.Target, fencing.Off)
	if f == nil {
		f = &fence{target: e.Target, action: fencing.Off, since: now}
		c.fences[e.Target] = f
	}
	f.machine = nil
	c.fenceDone(now, f, ev)
}

func eventOf(r fencing.Record) cib.FenceEvent {
	return cib.FenceEvent{
		Target: r.Target, Action: r.Action, Device: r.Device, Executor: r.Executor, Origin: r.Origin, State: r.State, Detail: r.Detail,
		Started: r.Started, Completed: r.Completed, Attempt: r.Attempt,
	}
}

// heard reports whether gossip has the node alive that is known by that name, whatever it is called now.
func heard(v membership.View, c *cib.CIB, name string) bool {
	m, ok := v.Member(name)
	if c != nil {
		if known := c.NodeByName(name); known != nil {
			m, ok = v.ByID(known.ID)
		}
	}
	return ok && m.Status == membership.Alive
}

// tendFences starts what is due and gives up what nobody wants any more.
func (c *Core) tendFences(now time.Time) {
	c.tendRehearsals(now)
	c.stepPowerOns(now)
	c.expireHandovers(now)
	for _, target := range slices.Sorted(maps.Keys(c.fences)) {
		f := c.fences[target]
		switch {
		case f.running():
			c.stepFence(now, f, nil)
			if f.machine != nil {
				c.wakeAt(f.machine.Deadline())
			}
		case f.cancelled != "":
			c.say("info", "fencing canceled", "node", target, "cause", f.cancelled)
			delete(c.fences, target)
			c.replan("fencing of " + target + " was canceled")
		case now.Before(f.notBefore):
			c.wakeAt(f.notBefore)
		case !f.person && now.Before(c.returning(target)):
			c.wakeAt(c.returning(target))
		case c.awaitsOn(f):
			f.detail = "waiting for a power-on of the node to finish"
		default:
			c.startFence(now, f)
		}
	}
}

// returning returns until when a lost node is not fenced, because its machine has started anew: gossip hears it in another boot than it
// was lost in. Its session will say so, too, and what it ran is then known to be over. It has the time of a lease for that.
func (c *Core) returning(target string) time.Time {
	st := c.stateByName(target)
	if st == nil || st.Boot == "" {
		return time.Time{}
	}
	m, ok := c.view.ByID(st.ID)
	if !ok || m.Status != membership.Alive || m.Boot == "" || m.Boot == st.Boot {
		return time.Time{}
	}
	return maxOf(m.Since, c.started).Add(c.cfg.Timing.NodeLease)
}

// ended returns the boot of a target if its fencing may count that a coordinator before ordered, and did not hear of any more. One that
// was committed for this boot, and was none, does not count again; nor does a device that is believed for the passing of time.
func (c *Core) ended(f *fence, devices []fencing.Device) string {
	st := c.stateByName(f.target)
	if f.unfences() || f.attempt > 1 || st == nil || st.Fenced != "" || c.fencedAt[f.target].boot == st.Boot ||
		slices.ContainsFunc(devices, func(d fencing.Device) bool { return counted(c.snap.CIB, d.ID) }) {
		return ""
	}
	return st.Boot
}

func (c *Core) startFence(now time.Time, f *fence) {
	devices := c.devices(now, f)
	if until := unfencedUntil(now, c.snap.CIB, f.target, devices); !f.unfences() && !f.waited && now.Before(until) {
		f.waited, f.notBefore, f.detail = true, until, "waiting until an earlier unfencing of the node can no longer take effect"
		c.wakeAt(until)
		return
	}
	stayOff := c.keepOff(f, devices)
	f.attempt++
	c.fenceNo++
	f.number, f.void = c.fenceNo, false
	f.machine = fencing.NewMachine(fencing.Request{
		Number: f.number, Target: f.target, Action: f.action, Origin: f.origin, Term: c.term, View: c.view.Seq,
		Timeout: settings.FencingTimeout(c.snap.CIB), Devices: devices, Boot: c.ended(f, devices), Levels: settings.Levels(c.snap.CIB, f.target),
		Live: c.live(), Self: c.cfg.Self, Attempt: f.attempt, PriorityDelay: f.delay, Rand: c.cfg.Rand, DeferOn: c.defersOn(f.target), Exhaustive: f.person,
		StayOff: stayOff,
	})
	c.commit(cib.Change{RecordFence: &cib.RecordFence{Event: cib.FenceEvent{
		Target: f.target, Action: f.action, Origin: f.origin, State: fencing.StatePending, Started: now.UnixMilli(), Attempt: f.attempt,
	}}}, nil)
	c.stepFence(now, f, nil)
}

// stepFence moves one fencing on. A nil event is the passing of time.
func (c *Core) stepFence(now time.Time, f *fence, ev fencing.Event) {
	for _, e := range f.machine.Step(now, ev) {
		switch e := e.(type) {
		case fencing.Ask:
			c.effects = append(c.effects, SendFence{Node: e.Node, Order: e.Order})
		case fencing.Done:
			f.machine = nil
			c.fenceEnded(now, f, e)
			return
		}
	}
	if f.machine != nil {
		c.wakeAt(f.machine.Deadline())
	}
}

func (c *Core) fenceReported(now time.Time, r fencing.Result) {
	c.rehearsalEvent(now, r)
	for _, target := range slices.Sorted(maps.Keys(c.fences)) {
		if f := c.fences[target]; f.running() && f.number == r.Fence && r.Term == c.term {
			c.stepFence(now, f, r)
			return
		}
	}
}

func (c *Core) fenceNodeLost(now time.Time, f *fence, node string) {
	if f != nil && f.running() {
		c.stepFence(now, f, fencing.NodeLost{Node: node})
	}
}

func (c *Core) fenceEnded(now time.Time, f *fence, d fencing.Done) {
	if f.unfences() && f.cancelled != "" { // the node has started anew meanwhile: it says nothing of its present life
		d.OK, d.Detail = false, f.cancelled
	}
	if f.unfences() && !d.OK && strings.Contains(d.Detail, f.target+": refused: "+refusedByOlder) {
		d.OK, d.Detail = true, "skipped: the daemon on "+f.target+" runs an older version; it unfences at its first start after the upgrade"
	}
	ev := cib.FenceEvent{
		Target: f.target, Action: f.action, Device: d.Device, Executor: d.Node, Origin: f.origin, State: fencing.StateFailed,
		Detail: d.Detail, Cause: f.cause, Started: d.Started.UnixMilli(), Completed: now.UnixMilli(), Attempt: f.attempt,
	}
	ev.Detail = outcome.Bounded(ev.Detail)
	if d.OK && f.void {
		d.OK, d.Detail = false, "confirmed, but operations were sent to the node in the meantime: its resources may have started after the fencing"
		ev.Detail = d.Detail
	}
	if d.OK && c.tied[f.target].After(f.presumedFrom) && counted(c.snap.CIB, d.Device) {
		d.OK, d.Detail = false, "the node had a new session, which restarted its watchdog countdown"
		ev.Detail = d.Detail
	}
	if d.OK {
		ev.State = fencing.StateOK
		c.fenceDone(now, f, ev)
		return
	}
	f.detail, f.blocked = d.Detail, d.Blocked
	pause := fenceRetryMin << min(f.attempt-1, 6)
	f.notBefore = now.Add(min(pause, fenceRetryMax))
	c.commit(cib.Change{RecordFence: &cib.RecordFence{Event: ev}}, nil)
	text := "fencing failed"
	if f.unfences() {
		text = "unfencing failed"
		if f.attempt == 1 {
			c.replan(text) // what was to run there need not wait
		}
	}
	c.say("error", text, "node", f.target, "action", f.action, "attempt", f.attempt, "cause", d.Detail, "again", f.notBefore.Sub(now))
	if f.person {
		delete(c.fences, f.target)
		return
	}
	c.wakeAt(f.notBefore)
}

// fenceDone commits a confirmed fencing; only then what waits for it goes on (safety rule 2).
func (c *Core) fenceDone(now time.Time, f *fence, ev cib.FenceEvent) {
	delete(c.fences, f.target)
	if st := c.stateByName(f.target); st != nil && !f.unfences() {
		c.fencedAt[f.target] = fenced{boot: st.Boot, at: now}
	}
	batch := []cib.Change{{RecordFence: &cib.RecordFence{Event: ev}}}
	batch = append(batch, c.fencedChanges(now, ev, f.staysOff)...)
	thaw := func() {}
	if f.action != fencing.On {
		thaw = c.freezePowerOn(f.target)
		c.fencedOff(now, ev)
		c.dropSession(now, f.target, "the node was fenced")
	} else if f.person {
		c.cancelPowerOn(f.target)
	}
	c.commit(cib.Change{Batch: batch}, func(_ time.Time, err error) {
		thaw()
		if err != nil {
			return // refused: the plan will ask for the fencing again
		}
		text, then := "node fenced", " was fenced"
		if f.unfences() {
			text, then = "node unfenced", " was unfenced"
		}
		c.say("warn", text, "node", ev.Target, "action", ev.Action, "device", ev.Device, "executor", ev.Executor)
		served := false
		for _, w := range f.waiters {
			if w.machine == c.machine && c.machine != nil && w.on == f.unfences() {
				w.machine.Confirm(w.action)
				served = true
			}
		}
		if !served || f.unfences() { // now things may be placed there
			c.afresh()
			c.replan(ev.Target + then)
		}
	})
}

// dropUnwanted calls off fencings that the new plan does not ask for.
func (c *Core) dropUnwanted() {
	wanted := map[string]bool{}
	for _, a := range c.plan.Graph.Actions {
		if a.Kind == transition.KindFence {
			wanted[a.Node] = true
		}
	}
	for _, f := range c.fences {
		if !wanted[f.target] && !f.person && !f.running() {
			f.cancel("it is no longer needed")
		}
	}
}
