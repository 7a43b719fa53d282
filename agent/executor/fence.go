package executor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/agent/sys/lists"
	"paceline/fencing"
	"paceline/resources/host/clock"
)

var errNoFence = errors.New("this node is not set up to run fence devices")

// fence takes a fence order in; e.mu is held. Every order is answered.
func (e *Executor) fence(o fencing.Order) {
	arrived := time.Now()
	why := e.fenceForbidden(o, arrived)
	switch {
	case why != "":
	case e.lease.isDelayed(e.now()): // another node may have fenced the target meanwhile
		why = "the request may have been delayed by a network outage"
	case e.fencings >= fencesParallel:
		why = fmt.Sprintf("%d fence requests are already running on this node", e.fencings)
	}
	if why != "" {
		e.fenced(o, arrived, errors.New("refused: "+why))
		return
	}
	e.fencings++
	e.wg.Go(func() {
		err := e.runFence(o, arrived)
		e.mu.Lock()
		e.fencings--
		e.fenced(o, arrived, err)
		e.mu.Unlock()
	})
}

// againstItself is why an order is refused whose target is the node that it was sent to.
const againstItself = "a node does not run a device against itself"

// unfences says that an order gives the target back what the device took from it, or asks about that: the target may do so itself.
func unfences(o fencing.Order) bool {
	return o.Device.Unfencing != "" && (o.Action == fencing.On || o.Action == fencing.List)
}

// fenceForbidden says why a fence order is void; empty if it is not. e.mu is held.
func (e *Executor) fenceForbidden(o fencing.Order, arrived time.Time) string {
	if o.Target == e.cfg.Node && !unfences(o) {
		return againstItself
	}
	if o.Term < e.term {
		return fmt.Sprintf("the request is from term %d, but %s has seen term %d", o.Term, e.cfg.Node, e.term)
	}
	if o.Term > e.term {
		return fmt.Sprintf("the request is from term %d, but the session is from term %d", o.Term, e.term)
	}
	if arrived.Before(e.opened) { // see Welcome.FenceOrders
		return "a newer session has replaced that of the request"
	}
	if o.Budget <= 0 || o.Delay < 0 {
		return "the request has no valid timeout"
	}
	if late := time.Since(arrived); late >= o.Delay+o.Budget {
		return fmt.Sprintf("the request expired: it arrived %v ago and was valid for %v", late.Round(time.Millisecond), o.Delay+o.Budget)
	}
	return e.leaseObstacle()
}

// runFence waits for the delay and runs the device. The order is judged again at the last moment: in the delay a higher term
// may have begun, the node may have been paused or cut off.
func (e *Executor) runFence(o fencing.Order, arrived time.Time) error {
	if e.cfg.Fence == nil {
		return errNoFence
	}
	if o.Delay > 0 && !clock.Sleep(e.ctx, o.Delay) {
		return errClosing
	}
	if e.isServed(o) {
		return nil
	}
	ctx, cancel := context.WithDeadline(e.ctx, arrived.Add(o.Delay+o.Budget))
	defer cancel()
	return e.runDevice(ctx, o, func() string { return e.fenceForbidden(o, arrived) })
}

// beginFence writes that a device is about to run. A failure does not prevent that, which would block recovery forever: the device's own
// history, the coordinator's and the log have it.
func (e *Executor) beginFence(o fencing.Order) {
	o.Device, o.Delay, o.StartedMS = fencing.Device{ID: o.Device.ID, Agent: o.Device.Agent}, 0, time.Now().UnixMilli()
	line := Entry{Kind: KindFenceBegin, Fence: fenceLine(o)}
	line.Fence.Order = &o
	if err := e.j.append(line, true, journalWait); err != nil {
		e.log.Error("running a fence request that could not be written to the operation log", "target", o.Target, "cause", err)
		e.j.force(line)
	}
}

func fenceLine(o fencing.Order) *FenceLine {
	return &FenceLine{Term: o.Term, View: o.View, Fence: o.Fence, Step: o.Step, Device: o.Device.ID, Action: o.Action, Target: o.Target}
}

func (e *Executor) fenceResult(o fencing.Order, err error) fencing.Result {
	r := fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: e.cfg.Node, OK: err == nil || errors.As(err, new(fencing.Match))}
	if err != nil {
		r.Detail = cleanReason(err.Error())
	}
	return r
}

// fenced keeps a fence order's result until it is sent; e.mu is held.
func (e *Executor) fenced(o fencing.Order, arrived time.Time, err error) {
	r := e.fenceResult(o, err)
	r.Took = time.Since(arrived)
	line := fenceLine(o)
	line.OK = r.OK
	if r.OK || e.ctx.Err() == nil { // otherwise the exit has killed the agent, and the device may continue
		e.j.note(Entry{Kind: KindFenceEnd, Fence: line, Reason: r.Detail})
	}
	e.fenceOut = append(e.fenceOut, r)
	if len(e.fenceOut) > OutboxMax {
		e.fenceOut = e.fenceOut[1:]
	}
	e.wakeSession()
}

// fenceSent forgets a result that was written to the session.
func (e *Executor) fenceSent(r fencing.Result) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fenceOut = lists.Without(e.fenceOut, r)
}
