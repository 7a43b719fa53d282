package fencer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// An order that switches the power cannot be recalled, and outlives its attempt and its coordinator. The target of an "off" must get no
// work meanwhile. An "on" must not take effect after a permanent "off", or between the two "off" of a node's power supplies.
//
// So each "off", and the "on" that follows a recovery, is committed before it is sent, as a fact of the node that runs it. It counts until that
// node answers it, or opens a session without listing it, or until it expires. An "on" also ends when that node is fenced or reboots,
// because recovery may be waiting for it. The clocks of two nodes are never compared: a coordinator that finds a record waits for the
// order's full timeout. For an unfencing or an operator's "on", see unfencedUntil.

// orderRecord is an order as it is committed. Its Node is the executor.
type orderRecord = facts.Entry[facts.PowerOrder]

// powerOrder is an order that may still be carried out.
type powerOrder struct {
	orderRecord
	until time.Time // zero while its record is being committed
}

func (o *powerOrder) cuts() bool { return !strings.HasPrefix(o.Key, fencing.On) }

func orderNumber(term, fence uint64, step int) string {
	return fmt.Sprintf(":%d.%d.%d", term, fence, step)
}

func recordOf(executor *cib.NodeState, o fencing.Order) orderRecord {
	return orderRecord{
		Node:  executor,
		Key:   strings.Replace(o.Action, fencing.Reboot, fencing.Off, 1) + orderNumber(o.Term, o.Fence, o.Step),
		Value: facts.PowerOrder{Target: o.Target, Device: o.Device.ID, Budget: o.Delay + o.Budget, Executor: executor.ID},
	}
}

// isCut reports whether an order takes the power or the storage away. A poison pill is no such order: the target's next session or boot
// makes it void.
func isCut(o fencing.Order) bool {
	return (o.Action == fencing.Off || o.Action == fencing.Reboot) && !isTimed(o.Device)
}

// mayUndo reports whether an "on" could undo a fencing. A reboot by a single device is safe from it: the device confirms that the power
// was off, and the node is to be switched on anyway.
func mayUndo(c *cib.CIB, o facts.PowerOrder, s Status) bool {
	return o.Target == s.Target && (s.Action == fencing.Off || s.Action == fencing.Reboot && switchedWith(c, o.Device, s.Target) != o.Device)
}

// sendRecorded commits an order, and sends it if it is still wanted then.
func (f *Fencer) sendRecorded(ask fencing.Ask, wanted func() bool) {
	o := &powerOrder{orderRecord: recordOf(cmp.Or(f.node(ask.Node), &cib.NodeState{}), ask.Order)} // the commit for an unknown node is refused
	f.orders = append(f.orders, o)
	f.Commit(func(now time.Time, err error) {
		switch o.until = now; {
		case !wanted():
		case err == nil && f.Link(ask.Node).Up:
			o.until = now.Add(o.Value.Budget + orderGrace)
			f.Send(now, ask)
		default:
			f.Handle(now, fencing.NodeLost{Node: ask.Node})
		}
	}, facts.Powering.For(o.Key).Set(o.Node.ID, o.Value))
}

// inherit takes in an order that was sent earlier.
func (f *Fencer) inherit(now time.Time, e orderRecord) {
	f.orders = append(f.orders, &powerOrder{e, now.Add(e.Value.Budget + orderGrace)})
}

// Resume takes in the orders that a member lists when its session opens. They include those of a takeover, which cannot be committed.
func (f *Fencer) Resume(now time.Time, executor *cib.NodeState, listed []fencing.Order) {
	f.orders = slices.DeleteFunc(f.orders, func(o *powerOrder) bool { return o.Value.Executor == executor.ID && !o.until.IsZero() })
	for _, o := range listed {
		if isCut(o) || o.Action == fencing.On {
			f.inherit(now, recordOf(executor, o))
		}
	}
}

// OrdersEnd returns until when an order that was sent may cut a node's power; the zero time if there is none, or if no other member is
// reachable: the services would run nowhere meanwhile.
func (f *Fencer) OrdersEnd(node string) (end time.Time) {
	other := func(n *cib.Node) bool { return n.Uname != node && f.Link(n.Uname).Reachable }
	for _, o := range f.orders {
		if o.cuts() && o.Value.Target == node && slices.ContainsFunc(f.state().Configuration.Members(), other) {
			end = lifecycle.Latest(end, o.until)
		}
	}
	return end
}

// Report takes in the result of an order, of this term or an earlier one.
func (f *Fencer) Report(now time.Time, r fencing.Result) {
	for i, o := range f.orders {
		if o.Node.Uname == r.Node && strings.HasSuffix(o.Key, orderNumber(r.Term, r.Fence, r.Step)) { // the takeovers of two nodes use the same numbers
			f.orders = slices.Delete(f.orders, i, i+1)
			if r.OK && o.cuts() && !f.Attempts(o.Value.Target) { // or it would join by the session that it had before
				f.Disconnect(now, o.Value.Target, "the node was fenced")
			}
			break
		}
	}
	f.Handle(now, r)
}

// Rebooted returns the changes for a node that has rebooted under an order. No attempt concludes that order, so they include its power-on,
// or record that it stays off.
func (f *Fencer) Rebooted(now time.Time, st *cib.NodeState) []cib.Change {
	c := f.state()
	if settings.FencingAction(c) == fencing.Off || offRequested(now, c, st, cib.FenceEvent{}) {
		return outcome.Fenced(c, st, fencing.Off, now)
	}
	changes := outcome.Fenced(c, st, fencing.Reboot, now)
	for _, o := range f.orders {
		if o.Value.Target == st.Uname {
			changes = append(changes, powerOnAfter(now, st, named(c, switchedWith(c, o.Value.Device, st.Uname)))...)
		}
	}
	return changes
}

// StepOrders drops the orders that have ended, and their records. It must precede each use of Runs in a step.
func (f *Fencer) StepOrders(now time.Time) {
	c := f.Cluster()
	if f.orders == nil {
		f.orders = []*powerOrder{}
		for e := range facts.Powering.All(c.CIB) {
			if len(c.Voters) > 1 || e.Value.Target != c.Self { // the survivor of two has waited for the recorded orders before it took over
				f.inherit(now, e)
			}
		}
	}
	f.orders = slices.DeleteFunc(f.orders, func(o *powerOrder) bool {
		return !o.until.IsZero() && (!o.cuts() && !facts.Powering.For(o.Key).Has(c.CIB.NodeState(o.Node.ID)) || !f.Before(now, o.until))
	})
	for e := range facts.Powering.All(c.CIB) {
		if !c.Committing && !slices.ContainsFunc(f.orders, func(o *powerOrder) bool { return strings.HasPrefix(e.Key, o.Key) }) {
			f.Commit(nil, facts.Powering.For(e.Key).Clear(e.Node.ID))
		}
	}
}
