package fencer

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// A reboot is done as off and on. Recovery needs only the confirmed off, so the commit that records the fencing also records that the node
// has to be switched on (facts.PowerOn). Whichever node coordinates does that in the background, and nothing waits for it.

const (
	// powerOffMin is how long the power stays off at least: power supplies bridge shorter gaps, and BMCs refuse commands in quick succession.
	powerOffMin = time.Second
	// powerOnRetryMax bounds the pause between attempts.
	powerOnRetryMax = 5 * time.Minute
)

// The reboot of a member with one of these recorded causes leaves it off.
const (
	// LostAtFork is that of a member that was missing when quorum was forced. If a majority of the former voters booted and could not reach
	// this node, it would continue the former history and fence this node.
	LostAtFork = "it has not joined since quorum was forced"
	// LostWhileOff is that of a member that was missing at a cold start, and had been switched off. Someone may be working on it.
	LostWhileOff = "it was switched off, and has not joined since the cluster started"
)

type powerOns struct {
	jobs   map[string]*powerOn // by target
	frozen map[string]int      // by target: commits in flight that replace or cancel its power-on
}

// powerOn switches the devices of one target on, one after the other.
type powerOn struct {
	facts.PendingOn
	round     []string // devices that this attempt has yet to try; the task works on the first
	failures  []string // of this attempt
	task      *task
	attempt   int
	notBefore time.Time
	writing   bool // its record is being committed
}

// offRequested reports whether an operator has tried to power off a node just now, or since it was lost. If that killed the coordinator, or
// was not confirmed, the node is fenced with a reboot, and must not be powered on afterwards.
func offRequested(now time.Time, c *cib.CIB, st *cib.NodeState, reboot cib.FenceEvent) bool {
	at := facts.OffAsked.Of(st)
	overridden := strings.HasPrefix(reboot.Origin, "user ") && reboot.Started > at
	return at != 0 && !overridden && (now.Sub(time.UnixMilli(at)) < 2*settings.FencingTimeout(c) || !settings.InMembership(st) && at > st.Since)
}

// keepOff returns Request.StayOff. The action stays a reboot, so that its timeouts and retries apply, and because a poison pill "off" would
// keep the daemon from starting.
func (f *Fencer) keepOff(x *fence, st *cib.NodeState, devices []fencing.Device) (stayOff []string) {
	wasOff := st.Cause == LostWhileOff || facts.Awaited.Has(st) && st.Cause == outcome.FencedCause(fencing.Off) // the latter is a remote node
	if x.manual || x.Action != fencing.Reboot || st.Cause != LostAtFork && !wasOff || f.Link(x.Target).Reachable {
		return nil
	}
	x.staysOff = true
	for _, d := range devices {
		if (len(d.Actions) == 0 || slices.Contains(d.Actions, fencing.Command(d, fencing.Off))) && !ByAccess(d) && !isTimed(d) {
			stayOff = append(stayOff, d.ID)
		}
	}
	return stayOff
}

// powerOnAfter records the power-on that completes a reboot. It is due after a one-step reboot too, which succeeds even if the power stays off.
func powerOnAfter(now time.Time, st *cib.NodeState, confirmed []fencing.Device) []cib.Change {
	off := fencing.LeftOff(confirmed)
	return facts.PowerOn.Update(&cib.NodeState{ID: st.ID}, facts.PendingOn{Since: now, Devices: off, Shared: len(off) > 1})
}

// freezePowerOn ends the target's power-on, and keeps it from being read again until thaw is called after the commit that decides on it.
func (f *Fencer) freezePowerOn(target string) (thaw func()) {
	if p := f.power.jobs[target]; p != nil {
		p.task.cancel()
	}
	delete(f.power.jobs, target)
	f.power.frozen[target]++
	return func() { f.power.frozen[target]-- }
}

// Concluding reports whether the fencing of a node, or the cancellation of its power-on, is being committed.
func (f *Fencer) Concluding(node string) bool { return f.power.frozen[node] > 0 }

// CancelPowerOn leaves a node off.
func (f *Fencer) CancelPowerOn(target string) {
	st := f.node(target)
	mayBeRecorded := st != nil && (facts.PowerOn.Has(st) || f.power.jobs[target] != nil || f.Concluding(target))
	if thaw := f.freezePowerOn(target); mayBeRecorded {
		f.Commit(func(time.Time, error) { thaw() }, facts.PowerOn.Clear(st.ID))
	} else {
		thaw()
	}
}

// loadPowerOns loads the recorded power-ons, also those of renamed nodes.
func (f *Fencer) loadPowerOns(now time.Time) {
	for _, st := range f.state().Status.Nodes {
		if facts.PowerOn.Has(st) && f.power.jobs[st.Uname] == nil && !f.Concluding(st.Uname) && f.node(st.Uname) == st {
			p := facts.PowerOn.Of(st)
			p.Since = lifecycle.Earliest(p.Since, now) // clocks may differ
			f.power.jobs[st.Uname] = &powerOn{PendingOn: p, notBefore: now.Add(powerOffMin)}
		}
	}
}

// stepPowerOns starts the power-ons that are due. None starts during a fencing, because many devices accept one login at a time.
func (f *Fencer) stepPowerOns(now time.Time) {
	f.loadPowerOns(now)
	for _, target := range lists.SortedKeys(f.power.jobs) {
		p, st := f.power.jobs[target], f.node(target)
		switch {
		case p.Shared && st != nil && st.Fenced == "" && !settings.InMembership(st): // it has left, and may have been shut down: this waits for its return
			p.task.cancel()
			p.round = nil
		case !settings.WantsPowerOn(st, p.PendingOn):
			f.CancelPowerOn(target)
			continue
		case f.Due(target):
			p.task.cancel()
			p.round = nil
		case p.task.running(), f.Runs(target):
		case !now.Before(p.Since.Add(settings.PowerOnWindow)):
			p.Failure = cmp.Or(p.Failure, "no coordinator could attempt it in time")
		case !f.Before(now, p.notBefore) && f.Cluster().Ready && !f.anyRuns(f.Attempts):
			f.startPowerOn(now, target, p)
		}
		if update := facts.PowerOn.Update(st, p.PendingOn); update != nil && !p.writing {
			p.writing = true
			f.Commit(func(_ time.Time, err error) { p.writing = err != nil }, update...) // a refused change is not repeated
		}
	}
}

func (f *Fencer) startPowerOn(now time.Time, target string, p *powerOn) {
	if len(p.round) == 0 {
		p.attempt++
		p.round, p.failures = slices.Clone(p.Devices), nil
	}
	id, s := p.round[0], Status{Target: target, Action: fencing.On, Origin: "coordinator", Attempt: p.attempt}
	req := f.request(s, slices.DeleteFunc(settings.DevicesFor(f.state(), target), ByAccess))
	if req.Levels = [][]string{{id}}; f.state().Resource(id) == nil { // it was renamed or replaced
		req.Levels, req.Devices = nil, slices.DeleteFunc(req.Devices, func(d fencing.Device) bool { return !cutsPower(d, target) })
	} else {
		req.Devices = settings.ToVerify(f.state(), req.Devices) // one of several supplies counts as wrong while it is off
	}
	t := &task{machine: fencing.NewMachine(req), done: func(now time.Time, d fencing.Done) { f.powerOnEnded(now, s, p, d) }}
	t.ask = func(_ time.Time, ask fencing.Ask) {
		f.sendRecorded(ask, func() bool { return t.running() && settings.WantsPowerOn(f.node(target), p.PendingOn) })
	}
	p.task = f.start(now, t)
}

func (f *Fencer) powerOnEnded(now time.Time, s Status, p *powerOn, d fencing.Done) {
	device := p.round[0]
	if p.round = p.round[1:]; d.OK {
		p.Devices = lists.Without(p.Devices, device)
		maps.DeleteFunc(f.survey.retries, func(_ subject, r retry) bool { return r.failures > 0 }) // the next query may withdraw its verdict
		f.Say("info", "fenced node powered on", "node", s.Target, "device", device, "executor", d.Node)
	} else {
		p.failures = append(p.failures, d.Detail)
	}
	if len(p.round) > 0 || len(p.failures) == 0 {
		f.WakeAt(now)
		return
	}
	first := p.Failure == ""
	p.Failure, p.notBefore = outcome.Bounded(strings.Join(p.failures, "; ")), now.Add(backoff(RetryMin, powerOnRetryMax, p.attempt-1))
	f.WakeAt(p.notBefore)
	f.Say("error", "cannot power on a fenced node", "node", s.Target, "attempt", p.attempt, "cause", p.Failure)
	// The history raises the alert. Once the node has rejoined, an entry for "on" would be taken for its unfencing.
	if st := f.node(s.Target); first && st != nil && st.Fenced != "" && !f.Link(s.Target).Committing && f.fences[s.Target] == nil {
		f.Commit(nil, Record(s.Event(now, fencing.Done{Device: strings.Join(p.Devices, "+"), Detail: p.Failure, Started: d.Started})))
	}
}
