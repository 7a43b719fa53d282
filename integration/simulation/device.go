package simulation

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/invariants"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// device is the power switch of the cluster: it reaches every node, whatever the network does.
type device struct {
	w    *world
	mode string // "", fails, hangs, slow
	// pending are the orders that it has not carried out yet: a slow one may act long after who gave it is gone.
	pending int
}

// describe says how the device's agent fences. In one run of four it has only a one-step reboot.
func (d *device) describe(string) (how string, asked bool) {
	if d.w.out.Seed%4 == 3 {
		return cib.FencesPower, true
	}
	return cib.WithSwitching(cib.FencesPower, string(fencing.OffOn)), true
}

// ordersNoFencing sends an order of the coordinator that takes no power away, and reports whether it is one. Checks of the device succeed.
func (n *node) ordersNoFencing(e coordinator.SendFence) bool {
	w, o, core := n.w, e.Order, n.core
	switch o.Action {
	case fencing.Off, fencing.Reboot:
		return false
	case fencing.On:
		w.say("%s orders %s: on %s", n.name, e.Node, o.Target)
		last := ""
		for _, f := range n.snapshot().CIB.Status.Fencing {
			if f.Target == o.Target && f.State == fencing.StateOK {
				last = f.Action
			}
		}
		st := settings.StateOf(n.snapshot().CIB, o.Target) // a reboot under an inherited order is recorded only there
		if last != fencing.Reboot && (st == nil || st.Cause != outcome.FencedCause(fencing.Reboot)) {
			w.violate(onFollowsReboot, "%s is switched on, and its last committed fencing is %q", o.Target, last)
		}
		n.with(e.Node, func(s *session) { s.fence(o) })
	default:
		n.later(time.Millisecond, func() {
			if n.core == core {
				r := fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: e.Node, OK: true}
				if o.Action == fencing.Status && w.timeoutMax > 0 && !w.node(o.Target).power {
					r.OK, r.Detail = false, fencing.ErrPowerOff.Error()
				}
				n.tellCore(coordinator.FenceReported{Result: r})
			}
		})
	}
	return true
}

// onFollowsReboot is the rule that a node is switched on only after a reboot whose off is committed.
const onFollowsReboot = "power-on follows a committed reboot"

// switchOn carries out the second half of a reboot.
func (d *device) switchOn(by *node, o fencing.Order, reply func(ok bool, detail string)) {
	w, boot := d.w, by.boot
	took := w.fencingTakes()
	if d.mode == "slow" {
		took = w.between(time.Second, 20*time.Second)
	}
	switch {
	case d.mode == "fails":
		w.after(min(took, o.Budget), func() { reply(false, "the device refuses") })
	case d.mode == "hangs" || took > o.Budget:
		w.after(o.Budget, func() { reply(false, "the device does not answer") })
	default:
		w.after(took, func() {
			if by.boot == boot && by.power {
				w.powerOn(w.node(o.Target), 0)
				reply(true, "")
			}
		})
	}
}

// askPower has the device tell the takeover whether the peer has power. It looks at some moment before it answers.
func (n *node) askPower(o fencing.Order) {
	w, inc := n.w, n.inc
	took := w.statusTakes()
	w.after(w.between(0, took), func() {
		r := fencing.Result{Fence: o.Fence, Step: o.Step, Node: n.name}
		switch mode := w.device.mode; {
		case mode == "fails" || mode == "hangs" || mode == "slow":
			r.Detail = "the device does not answer"
		case !w.node(o.Target).power || w.opt.Broken.SilentIsOff && n.log.leader == "":
			r.Detail = fencing.ErrPowerOff.Error()
		default:
			r.OK = true
		}
		w.after(took/2, func() { n.when(inc, func() { n.tellTakeover(coordinator.FenceReported{Result: r}) }) })
	})
}

func (d *device) do(by *node, o fencing.Order, expires time.Duration, reply func(ok bool, detail string)) {
	w := d.w
	target := w.node(o.Target)
	took := w.fencingTakes()
	w.lasts(took)
	unmeasured := (w.takes.quickStatus || !w.takes.measured) && took > 4*time.Second
	if d.mode == "fails" || d.mode == "hangs" || d.mode == "slow" || unmeasured {
		w.fact(invariants.Fact{Kind: invariants.FenceSlow, Node: by.name, Target: o.Target})
	}
	switch {
	case w.opt.Broken.LyingDevice:
		w.after(took, func() { reply(true, "") })
		return
	case d.mode == "fails":
		w.after(took, func() { reply(false, "the device refuses") })
		return
	case d.mode == "hangs":
		w.after(o.Budget, func() { reply(false, "the device does not answer") })
		return
	case d.mode == "slow":
		took = w.between(time.Second, 20*time.Second)
	}
	boot := by.boot
	if w.opt.Broken.FenceBeforeStart {
		w.after(took, func() { reply(true, "") })
		w.after(took+w.between(time.Second, 4*time.Second), func() { w.powerOff(target, "late") })
		return
	}
	// The agent dies with its node; what it has sent by then the device carries out.
	sent, acts := w.between(0, min(took, 20*time.Millisecond)), w.between(min(took, 20*time.Millisecond), took)
	if d.mode == "slow" {
		sent = acts
	} else if w.takes.device > 0 { // logging in takes its share
		sent = w.between(sent, acts)
	}
	gone, work := false, target.work
	w.after(sent, func() { gone = by.boot != boot || !by.power })
	d.pending++
	w.after(acts, func() {
		d.pending--
		if gone || d.mode == "slow" && (by.boot != boot || !by.power) {
			return
		}
		if w.now > expires && !w.opt.Broken.LateFences {
			return // the agent was ended when its time was over
		}
		if unmeasured { // the two may have met since the order
			w.fact(invariants.Fact{Kind: invariants.FenceSlow, Node: by.name, Target: o.Target})
		}
		w.out.Fencings++
		w.fact(invariants.Fact{Kind: invariants.FenceActs, Node: by.name, Target: target.name, Until: expires})
		if target.work != work && target.name == o.Target { // an order does not follow a rename
			w.violate(noWorkBeforeCut, "%s was given work after %s had sent the order to switch it off", target.name, by.name)
		}
		if w.out.Violation != nil {
			return
		}
		w.powerOff(target, "fenced by "+by.name)
		back := w.between(200*time.Millisecond, 4*time.Second)
		if o.Action == fencing.Off {
			back = w.between(4*time.Second, 20*time.Second) // an operator switches it on again, unless the cluster has done so
		}
		w.powerOn(target, back)
		switch d.mode {
		case "late answer":
			w.after(w.between(time.Second, 120*time.Second), func() { reply(true, "") })
		case "says no":
			reply(false, "the device says that it failed")
		default:
			w.after(took-acts, func() { reply(true, "") })
		}
	})
	w.after(o.Budget, func() { reply(false, "time-out") }) // an answer after the first is not taken
}
