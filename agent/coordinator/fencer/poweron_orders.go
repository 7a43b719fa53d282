package fencer

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
)

// An "on" in flight cannot be canceled, and may outlive its coordinator. It must not take effect after a permanent "off", or between the
// two "off" of a node's power supplies. So each is committed before it is sent, as a fact of the node that runs it: if that node is fenced
// or reboots, the order and its record end together. No clocks are compared: a coordinator that finds a record waits for the order's full
// timeout.

// onOrder is an "on" that may still be carried out.
type onOrder struct {
	facts.OnOrder
	nodeID, key string    // of its record
	until       time.Time // zero while its record is being committed
}

func onOrderKey(term, fence uint64, step int) string {
	return fmt.Sprintf("%d.%d.%d", term, fence, step)
}

func (f *Fencer) loadOnOrders(now time.Time) {
	for o := range facts.PoweringOn.All(f.state()) {
		f.power.orders = append(f.power.orders, &onOrder{o.Value, o.Node.ID, o.Key, now.Add(o.Value.Budget + orderGrace)})
	}
}

// mayUndo reports whether an order could undo a fencing. A reboot by a single device is safe from it: the device confirms that the power
// was off, and the node is to be switched on anyway.
func mayUndo(c *cib.CIB, o facts.OnOrder, s Status) bool {
	return o.Target == s.Target && (s.Action == fencing.Off || s.Action == fencing.Reboot && sharesLevel(c, o.Device, s.Target))
}

// sendOn records an order, and sends it if it is still wanted then.
func (f *Fencer) sendOn(ask fencing.Ask, wanted func() bool) {
	st, order := f.node(ask.Node), ask.Order
	if st == nil {
		return // the machine times out and tries another node
	}
	o := &onOrder{OnOrder: facts.OnOrder{Target: order.Target, Device: order.Device.ID, Budget: order.Budget}, nodeID: st.ID, key: onOrderKey(order.Term, order.Fence, order.Step)}
	f.power.orders = append(f.power.orders, o)
	f.Commit(func(now time.Time, err error) {
		if o.until = now; err == nil && wanted() && f.Link(ask.Node).Up {
			o.until = now.Add(order.Budget + orderGrace)
			f.Send(now, ask)
		}
	}, facts.PoweringOn.For(o.key).Set(st.ID, o.OnOrder))
}

// Report takes in the result of an order, of this term or an earlier one.
func (f *Fencer) Report(now time.Time, r fencing.Result) {
	f.dropOnOrders(func(o *onOrder) bool { return o.key == onOrderKey(r.Term, r.Fence, r.Step) })
	f.Handle(now, r)
}

func (f *Fencer) isRecorded(o *onOrder) bool {
	return facts.PoweringOn.For(o.key).Has(f.state().NodeState(o.nodeID))
}

func (f *Fencer) dropOnOrders(isOver func(*onOrder) bool) {
	f.power.orders = slices.DeleteFunc(f.power.orders, func(o *onOrder) bool {
		over := isOver(o)
		if over && f.isRecorded(o) {
			f.Commit(nil, facts.PoweringOn.For(o.key).Clear(o.nodeID))
		}
		return over
	})
}
