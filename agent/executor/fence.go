package executor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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
func (e *Executor) runFence(o fencing.Order, arrived time.Time) (err error) {
	if e.cfg.Fence == nil {
		return errNoFence
	}
	if o.Delay > 0 && !clock.Sleep(e.ctx, o.Delay) {
		return errClosing
	}
	own := e.fenceRun(o)
	if own == nil {
		return nil
	}
	defer func() {
		own.err, own.ended = err, time.Now()
		close(own.done)
	}()
	e.beginFence(o)
	e.mu.Lock()
	why := e.fenceForbidden(o, arrived)
	e.mu.Unlock()
	if why != "" {
		return errors.New("refused: " + why)
	}
	ctx, cancel := context.WithTimeout(e.ctx, min(o.Budget, o.Delay+o.Budget-time.Since(arrived)))
	defer cancel()
	ended := e.noteFence(o)
	err = e.cfg.Fence(ctx, o)
	ended(err)
	return err
}

// beginFence writes that a device is about to run. A failure does not prevent that, which would block recovery forever: the device's own
// history, the coordinator's and the log have it.
func (e *Executor) beginFence(o fencing.Order) {
	line := Entry{Kind: KindFenceBegin, Fence: fenceLine(o)}
	if err := e.j.append(line, true, journalWait); err != nil {
		e.log.Error("running a fence request that could not be written to the operation log", "target", o.Target, "cause", err)
		e.j.force(line)
	}
}

// fenceRun is one run of a device against one run of a machine.
type fenceRun struct {
	boot, device, action string
	done                 chan struct{} // closed when it has ended
	err                  error         // set before
	ended                time.Time     // likewise
}

// fenceReuse is how long a confirmed run serves other orders. That covers an election; a later order suggests that the target has survived.
const fenceReuse = 30 * time.Second

// fenceRun returns the run that an order is to make; nil if one that was confirmed serves it: what it names is over, whoever asked. One
// that is under way is waited for, as long as the order is good.
func (e *Executor) fenceRun(o fencing.Order) *fenceRun {
	own := &fenceRun{boot: o.Boot, device: o.Device.ID, action: o.Action, done: make(chan struct{})}
	if o.Boot == "" {
		return own
	}
	limit := time.After(o.Budget)
	for {
		e.mu.Lock()
		before := e.fenceRuns[o.Target]
		if before == nil || before.boot != own.boot || before.device != own.device {
			e.fenceRuns[o.Target] = own
			e.mu.Unlock()
			return own
		}
		e.mu.Unlock()
		select {
		case <-before.done:
		case <-limit:
			return own
		}
		if before.err == nil && before.action == own.action && time.Since(before.ended) < fenceReuse {
			return nil
		}
		e.mu.Lock()
		if e.fenceRuns[o.Target] == before {
			delete(e.fenceRuns, o.Target) // it failed, expired or did something else, so the device runs again
		}
		e.mu.Unlock()
	}
}

func fenceLine(o fencing.Order) *FenceLine {
	return &FenceLine{Term: o.Term, View: o.View, Fence: o.Fence, Step: o.Step, Device: o.Device.ID, Action: o.Action, Target: o.Target}
}

func (e *Executor) fenceResult(o fencing.Order, err error) fencing.Result {
	r := fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: e.cfg.Node, OK: err == nil}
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
	e.j.note(Entry{Kind: KindFenceEnd, Fence: line, Reason: r.Detail})
	// Results of terms that are over interest nobody.
	e.fenceOut = slices.DeleteFunc(e.fenceOut, func(x fencing.Result) bool { return x.Term < e.term })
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
	e.fenceOut = slices.DeleteFunc(e.fenceOut, func(x fencing.Result) bool { return x == r })
}
