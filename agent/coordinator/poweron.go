package coordinator

import (
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// A reboot is done as off and on. Recovery needs only the confirmed off, so the commit that records the fencing also records that the node
// has to be switched on (settings.PowerOnAttribute). Whichever node coordinates does that in the background, and nothing waits for it.

const (
	// powerOffMin is how long the power stays off at least: power supplies bridge shorter gaps, and BMCs refuse commands in quick succession.
	powerOffMin = time.Second
	// powerOnRetryMax bounds the pause between attempts.
	powerOnRetryMax = 5 * time.Minute
)

type powerOns struct {
	jobs   map[string]*powerOn // by target; nil until the state was first read
	frozen map[string]int      // by target: commits under way that replace or cancel its power-on
	orders []*onOrder
}

// powerOn switches the devices of one target on, one after the other.
type powerOn struct {
	settings.PowerOn
	round     []string // devices that this attempt has yet to try; the machine works on the first
	failures  []string // of this attempt
	machine   *fencing.Machine
	number    uint64
	attempt   int
	notBefore time.Time
	writing   bool // its attribute is being committed
}

// defersOn reports whether a reboot of the target may leave it off until the fencing is committed. It may not if that commit needs the
// target's own vote.
func (c *Core) defersOn(target string) bool {
	st := c.stateByName(target)
	if st == nil || !c.voters[st.ID] {
		return st != nil
	}
	others := 0
	for _, m := range c.view.Members {
		if c.voters[m.ID] && m.ID != st.ID && heard(c.view, c.snap.CIB, m.Name) {
			others++
		}
	}
	return 2*others > len(c.voters)
}

// offRequested reports whether an operator has just tried to power off the target of a fencing. If that killed the coordinator, or was not
// confirmed, the target is fenced as a lost node, and must not be powered on afterwards.
func offRequested(now time.Time, c *cib.CIB, ev cib.FenceEvent) bool {
	for _, e := range slices.Backward(append(slices.Clone(c.Status.Fencing), &ev)) {
		switch {
		case e.Target != ev.Target || e.Action != fencing.Off && e.Action != fencing.Reboot:
		case strings.HasPrefix(e.Origin, "user "):
			return e.Action == fencing.Off && e.State != fencing.StateOK && now.Sub(time.UnixMilli(e.Started)) < 2*settings.FencingTimeout(c)
		case e.State == fencing.StateOK && e != &ev:
			return false
		}
	}
	return false
}

// fencedChanges returns what a confirmed fencing means for its target, with the power-on that completes a reboot. That is due after an
// agent's one-step reboot too, which succeeds even if the power stays off.
func (c *Core) fencedChanges(now time.Time, ev cib.FenceEvent, staysOff bool) []cib.Change {
	st := c.stateByName(ev.Target)
	if ev.Action == fencing.Reboot && (staysOff || offRequested(now, c.snap.CIB, ev)) {
		ev.Action = fencing.Off
	}
	changes := outcome.Fenced(c.snap.CIB, st, ev.Action, now)
	if st == nil || ev.Action != fencing.Reboot {
		return changes
	}
	devices := settings.Devices(c.snap.CIB)
	var confirmed []fencing.Device
	for id := range strings.SplitSeq(ev.Device, "+") {
		d := fencing.Device{ID: id, Switching: fencing.NoOn} // the watchdog
		if at := slices.IndexFunc(devices, func(d fencing.Device) bool { return d.ID == id }); at >= 0 {
			d = devices[at]
		}
		confirmed = append(confirmed, d)
	}
	off := fencing.LeftOff(confirmed)
	if len(off) == 0 {
		return changes
	}
	value := settings.PowerOn{Since: now, Devices: off, Shared: len(off) > 1}.String()
	return append(changes, cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: settings.PowerOnAttribute, Value: &value}})
}

// freezePowerOn ends the target's power-on, and keeps it from being read again until thaw is called after the commit that decides on it.
func (c *Core) freezePowerOn(target string) (thaw func()) {
	if c.power.frozen == nil {
		c.power.frozen = map[string]int{}
	}
	c.power.frozen[target]++
	delete(c.power.jobs, target)
	return func() {
		if c.power.frozen[target]--; c.power.frozen[target] == 0 {
			delete(c.power.frozen, target)
		}
	}
}

func (c *Core) cancelPowerOn(target string) {
	st := c.stateByName(target)
	if _, recorded := settings.PendingPowerOn(st); st == nil || !recorded && c.power.jobs[target] == nil && c.power.frozen[target] == 0 {
		delete(c.power.jobs, target)
		return
	}
	thaw := c.freezePowerOn(target)
	c.commit(cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: settings.PowerOnAttribute}}, func(time.Time, error) { thaw() })
}

// loadPowerOns loads the recorded power-ons. After the first call, only fenced nodes can have a new one.
func (c *Core) loadPowerOns(now time.Time) {
	first := c.power.jobs == nil
	if first {
		c.power.jobs = map[string]*powerOn{}
		c.power.orders = onOrders(now, c.snap.CIB)
	}
	for _, st := range c.snap.CIB.Status.Nodes {
		if !first && st.Fenced == "" || c.power.jobs[st.Uname] != nil || c.power.frozen[st.Uname] > 0 {
			continue
		}
		if p, ok := settings.PendingPowerOn(st); ok && c.stateByName(st.Uname) == st {
			p.Since = earlier(p.Since, now) // clocks may differ
			c.power.jobs[st.Uname] = &powerOn{PowerOn: p, notBefore: now.Add(powerOffMin)}
		}
	}
}

// stepPowerOns starts the power-ons that are due. None starts during a fencing, because many devices accept one login at a time.
func (c *Core) stepPowerOns(now time.Time) {
	if c.snap.CIB == nil {
		return
	}
	c.loadPowerOns(now)
	c.expireOnOrders(now)
	for _, target := range slices.Sorted(maps.Keys(c.power.jobs)) {
		p, st := c.power.jobs[target], c.stateByName(target)
		switch f := c.fences[target]; {
		case len(p.Devices) == 0 || !p.Wanted(st):
			c.cancelPowerOn(target)
			continue
		case f != nil && !f.unfences():
			p.machine, p.round = nil, nil
		case p.machine != nil:
			c.stepPowerOn(now, target, p, nil)
		case !now.Before(p.Since.Add(settings.PowerOnWindow)):
			if p.Failure == "" {
				p.Failure = "no coordinator could attempt it in time"
			}
		case now.Before(p.notBefore):
			c.wakeAt(p.notBefore)
		case c.ready && !c.fencingRuns():
			c.startPowerOn(now, target, p)
		}
		c.recordPowerOn(st, p)
	}
}

func (c *Core) fencingRuns() bool {
	for _, f := range c.fences {
		if f.running() && !f.unfences() {
			return true
		}
	}
	return false
}

// devicesBusy reports whether a fencing or a power-on may keep a device from answering.
func (c *Core) devicesBusy() bool { return len(c.fences) > 0 || len(c.power.orders) > 0 }

func (c *Core) recordPowerOn(st *cib.NodeState, p *powerOn) {
	value := p.String()
	if p.writing || len(p.Devices) == 0 || attribute(c.snap.CIB, st, settings.PowerOnAttribute) == value {
		return
	}
	p.writing = true
	c.commit(cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: settings.PowerOnAttribute, Value: &value}}, func(_ time.Time, err error) {
		p.writing = err != nil // a refused change is not repeated
	})
}

func (c *Core) startPowerOn(now time.Time, target string, p *powerOn) {
	if len(p.round) == 0 {
		p.attempt++
		p.round, p.failures = slices.Clone(p.Devices), nil
	}
	id := p.round[0]
	devices := slices.DeleteFunc(settings.DevicesFor(c.snap.CIB, target), func(d fencing.Device) bool { return d.ID != id || d.Unfencing != "" })
	c.fenceNo++
	p.number = c.fenceNo
	p.machine = fencing.NewMachine(fencing.Request{
		Number: p.number, Target: target, Action: fencing.On, Origin: "coordinator", Term: c.term, View: c.view.Seq,
		Timeout: settings.FencingTimeout(c.snap.CIB), Devices: devices, Levels: [][]string{{id}}, Live: c.live(),
		Self: c.cfg.Self, Attempt: p.attempt,
	})
	c.stepPowerOn(now, target, p, nil)
}

// stepPowerOn advances a power-on. A nil event is a timer tick.
func (c *Core) stepPowerOn(now time.Time, target string, p *powerOn, ev fencing.Event) {
	machine := p.machine
	for _, e := range machine.Step(now, ev) {
		switch e := e.(type) {
		case fencing.Ask:
			c.sendOn(e, func() bool {
				return c.power.jobs[target] == p && p.machine == machine && p.Wanted(c.stateByName(target))
			})
		case fencing.Done:
			c.powerOnEnded(now, target, p, e)
			return
		}
	}
	c.wakeAt(machine.Deadline())
}

func (c *Core) powerOnEnded(now time.Time, target string, p *powerOn, d fencing.Done) {
	device := p.round[0]
	p.machine, p.round = nil, p.round[1:]
	if d.OK {
		p.Devices = slices.DeleteFunc(p.Devices, func(id string) bool { return id == device })
		c.say("info", "fenced node powered on", "node", target, "device", device, "executor", d.Node)
	} else {
		p.failures = append(p.failures, d.Detail)
	}
	if len(p.round) > 0 || len(p.failures) == 0 {
		c.wakeAt(now)
		return
	}
	first := p.Failure == ""
	p.Failure = outcome.Bounded(strings.Join(p.failures, "; "))
	p.notBefore = now.Add(min(fenceRetryMin<<min(p.attempt-1, 10), powerOnRetryMax))
	c.wakeAt(p.notBefore)
	c.say("error", "cannot power on a fenced node", "node", target, "attempt", p.attempt, "cause", p.Failure)
	// The history raises the alert. Once the node has rejoined, an entry for "on" would be taken for its unfencing.
	if st := c.stateByName(target); first && st != nil && st.Fenced != "" && !c.busy["node:"+st.ID] && c.fences[target] == nil {
		c.commit(cib.Change{RecordFence: &cib.RecordFence{Event: cib.FenceEvent{
			Target: target, Action: fencing.On, Device: strings.Join(p.Devices, "+"), Origin: "coordinator", State: fencing.StateFailed,
			Detail: p.Failure, Started: d.Started.UnixMilli(), Completed: now.UnixMilli(), Attempt: p.attempt,
		}}}, nil)
	}
}

func (c *Core) handlePowerOnEvent(now time.Time, ev fencing.Event) {
	if r, ok := ev.(fencing.Result); ok {
		c.handleOnResult(r)
	}
	for _, target := range slices.Sorted(maps.Keys(c.power.jobs)) {
		if p := c.power.jobs[target]; p.machine != nil {
			c.stepPowerOn(now, target, p, ev)
		}
	}
}
