package coordinator

import (
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// rehearsal is the rehearsal of a target's fencing.
type rehearsal struct {
	fencing.Request
	machine *fencing.Rehearsal
	order   fencing.Order  // the latest
	online  *cib.NodeState // the target when the test began; nil if it had no session
}

// rehearse asks the devices of a target whether they could fence it. One that runs already serves whoever asks.
func (c *Core) rehearse(now time.Time, e FenceRehearsed) {
	if c.tests[e.Target] != nil {
		return
	}
	c.fenceNo++
	req := fencing.Request{
		Number: c.fenceNo, Target: e.Target, Action: settings.FencingAction(c.snap.CIB), Origin: e.Origin, Term: c.term, View: c.view.Seq,
		Devices: aimed(c.snap.CIB, settings.ToVerify(c.snap.CIB, settings.DevicesFor(c.snap.CIB, e.Target)), c.stateByName(e.Target)), Levels: settings.Levels(c.snap.CIB, e.Target), Live: c.live(), Self: c.cfg.Self,
	}
	c.tests[e.Target] = &rehearsal{Request: req, machine: fencing.NewRehearsal(req, c.isUp(e.Target))}
	if c.isUp(e.Target) {
		c.tests[e.Target].online = c.stateByName(e.Target)
	}
	c.stepRehearsal(now, e.Target, nil)
}

// stepRehearsal moves a rehearsal on. A nil event is the passing of time.
func (c *Core) stepRehearsal(now time.Time, target string, ev fencing.Event) {
	t := c.tests[target]
	if r, ok := ev.(fencing.Result); ok && t.online != nil && r.Term == c.term && r.Fence == t.Number && r.Step == t.order.Step && t.order.Action == fencing.Status {
		for _, d := range t.Devices {
			if d.ID == t.order.Device.ID && reportsPower(c.snap.CIB, d, target) {
				c.observePower(now, surveyKey{t.online.ID, t.online.Boot, settings.Digest(d)}, d.ID, r)
				c.commitVerdicts(now) // before the test's own result
			}
		}
	}
	for _, e := range t.machine.Step(now, ev) {
		switch e := e.(type) {
		case fencing.Ask:
			t.order = e.Order
			c.effects = append(c.effects, SendFence{Node: e.Node, Order: e.Order})
		case fencing.Done:
			delete(c.tests, target)
			r := e.Record(t.Request, now)
			r.Action, r.Detail = fencing.Test, outcome.Bounded(r.Detail)
			c.say("info", "fence test finished", "node", target, "ok", e.OK, "devices", e.Device, "cause", e.Detail)
			c.commit(cib.Change{Batch: append(c.checkedByTest(now, target, e), cib.Change{RecordFence: &cib.RecordFence{Event: eventOf(r)}})}, nil)
			return
		}
	}
	c.wakeAt(t.machine.Deadline())
}

// tendRehearsals gives rehearsals, and the checks of devices, their time.
func (c *Core) tendRehearsals(now time.Time) {
	c.stepChecks(now)
	for _, target := range slices.Sorted(maps.Keys(c.tests)) {
		c.stepRehearsal(now, target, nil)
	}
}

// rehearsalEvent hands an event to the rehearsals, the checks of devices and the power-ons: a result, or the loss of a node.
func (c *Core) rehearsalEvent(now time.Time, ev fencing.Event) {
	c.handleCheckEvent(now, ev)
	c.handlePowerOnEvent(now, ev)
	for _, target := range slices.Sorted(maps.Keys(c.tests)) {
		c.stepRehearsal(now, target, ev)
	}
}
