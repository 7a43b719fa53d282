package stonith

import (
	"context"
	"errors"

	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// errYielded ends a power-on whose device is needed for a fencing. The requester retries.
var errYielded = errors.New("interrupted because the device is needed to fence a node")

// switchingOn is a power-on that is under way.
type switchingOn struct {
	device string
	cancel context.CancelCauseFunc
}

// yielding returns the context in which an order runs. A device does one thing at a time, unless pcmk_action_limit says otherwise, and
// recovery must not wait for a slow power-on: so a fencing interrupts those of its device. Call done when the order has ended.
func (f *Fencer) yielding(ctx context.Context, o fencing.Order) (_ context.Context, done func()) {
	if limit := o.Device.Params["pcmk_action_limit"]; o.Device.Unfencing != "" || limit != "" && limit != "1" {
		return ctx, func() {}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.Action != fencing.On {
		for _, on := range f.ons {
			if on.device == o.Device.ID && (o.Action == fencing.Off || o.Action == fencing.Reboot) {
				on.cancel(errYielded)
			}
		}
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	own := &switchingOn{o.Device.ID, cancel}
	f.ons = append(f.ons, own)
	return ctx, func() {
		cancel(nil)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.ons = lists.Without(f.ons, own)
	}
}
