package explorer

import (
	"context"
	"errors"
	"time"

	"paceline/fencing"
)

const (
	fenceTime = 200 * time.Millisecond
	bootTime  = 3 * time.Second
)

// device is a fence device. Each one controls the power of every machine.
type device struct {
	broken bool
	lag    time.Duration // from accepting an order to cutting the power
}

func (w *world) device(id string) *device {
	if w.devices[id] == nil {
		w.devices[id] = &device{}
	}
	return w.devices[id]
}

// fence carries out a fence order. A device that has accepted one switches the power even if the agent has died meanwhile.
func (a agent) fence(ctx context.Context, o fencing.Order) (err error) {
	time.Sleep(fenceTime)
	w, lags, switched := a.m.w, false, make(chan struct{})
	w.call(a.m.name+" fence "+o.Target+" "+o.Device.ID, func() {
		target, d := w.machine(o.Target), w.device(o.Device.ID)
		switch {
		case !a.alive() || a.m.isolated || d.broken:
			w.logf("%s cannot reach %s", a.m.name, o.Device.ID)
			err = errors.New("the device does not respond")
		case o.Action == fencing.Status && !target.powered:
			err = fencing.ErrPowerOff
		case o.Action == fencing.On:
			target.unfenced = true
		case o.Action == fencing.Off || o.Action == fencing.Reboot:
			w.logf("%s fences %s with %s", a.m.name, target.name, o.Device.ID)
			w.checkFencing(target)
			if lags = d.lag > 0 && fenceTime+d.lag < o.Budget; lags { // the manual demands a timeout that covers the device
				target.switchOffAfter(d.lag, switched)
			} else {
				target.switchOff(bootTime)
			}
		}
	})
	if !lags {
		return err
	}
	select {
	case <-switched:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// switchOffAfter cuts the power after a device's lag. Until then, the machine must be given no work.
func (m *machine) switchOffAfter(lag time.Duration, switched chan<- struct{}) {
	w, given := m.w, m.activations
	w.expectReaction(lag + bootTime)
	w.after(lag, func() {
		if m.activations != given {
			w.violate(RuleFenced, w.lastInput, "%s was given work while a device was switching it off", m.name)
		}
		w.noteCause()
		m.expectLoss()
		m.switchOff(bootTime + lag) // a server boots more slowly than its device switches
		close(switched)
	})
}

// switchOff cuts the power. The machine boots again whatever the action, as if an operator had powered it on.
func (m *machine) switchOff(boot time.Duration) {
	m.powerOff("fenced")
	m.unfenced = false
	m.w.after(boot, func() {
		if !m.unplugged {
			m.powerOn()
		}
	})
}
