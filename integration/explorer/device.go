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
type device struct{ broken bool }

func (w *world) device(id string) *device {
	if w.devices[id] == nil {
		w.devices[id] = &device{}
	}
	return w.devices[id]
}

// fence carries out a fence order. A fenced machine boots again whatever the action, as if an operator had powered it on.
func (a agent) fence(_ context.Context, o fencing.Order) (err error) {
	time.Sleep(fenceTime)
	w := a.m.w
	w.call(a.m.name+" fence "+o.Target+" "+o.Device.ID, func() {
		target := w.machine(o.Target)
		switch {
		case !a.alive() || a.m.isolated || w.device(o.Device.ID).broken:
			w.logf("%s cannot reach %s", a.m.name, o.Device.ID)
			err = errors.New("the device does not respond")
		case o.Action == fencing.Status && !target.powered:
			err = fencing.ErrPowerOff
		case o.Action == fencing.On:
			target.unfenced = true
		case o.Action == fencing.Off || o.Action == fencing.Reboot:
			w.logf("%s fences %s with %s", a.m.name, target.name, o.Device.ID)
			w.checkFencing(target)
			target.powerOff("fenced")
			target.unfenced = false
			w.after(bootTime, func() {
				if !target.unplugged {
					target.powerOn()
				}
			})
		}
	})
	return err
}
