package executor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paceline/agent/transition"
	"paceline/resources"
)

// jobKind says who wants an operation.
type jobKind int

const (
	jobOrdered   jobKind = iota // the coordinator
	jobAlone                    // this node, being cut off or completing an interrupted operation
	jobProbe                    // this node, after a restart of the daemon
	jobRecurring                // a recurring monitor whose turn has come
)

// job is one operation, waiting or in flight.
type job struct {
	kind     jobKind
	action   *transition.Action
	asked    *transition.Action // of an ordered probe: the action as the order has it
	numbers  transition.Numbers
	monitor  *monitor    // of jobRecurring
	role     Role        // of jobProbe: what is expected
	awaits   *Open       // of jobProbe: the previous daemon's unfinished operation, or nil
	reported bool        // of jobProbe: awaits was reported as running
	why      string      // of jobAlone; of jobRecurring the event that caused it, or empty
	quiet    bool        // of jobAlone: its result is not sent
	batch    *probeBatch // of an ordered probe; nil if it came alone
	answered bool        // its result goes into the answer of its batch
	tickets  []string    // of jobOrdered: whose permits it needed when it was ordered
	call     int64
	ctx      context.Context
	cancel   context.CancelFunc
	done     chan struct{} // closed when it has ended and its result is kept
	result   transition.Result
	noSecret error // why the agent ran with a reference instead of a secret

	expiry    *time.Timer // while waiting
	withdrawn bool        // see CancelMigration
	unmanaged bool        // of jobProbe: an operator may be working on the resource
	preempted bool        // something more important wants the resource
}

// resource is one resource instance: at most one job of it runs at a time.
type resource struct {
	name      string
	queue     []*job
	running   *job
	starved   bool // waits for a slot
	unscored  bool // see doubtScore
	monitors  map[monitorKey]*monitor
	watch     context.CancelFunc // ends its Watcher; nil if there is none
	watchOf   map[string]string  // the parameters that it watches
	last      *transition.Result
	announced *announcement // what a notification said to be about to happen; nil for nothing
}

// changes says whether an operation changes the resource: then its begin has to be on disk before its agent runs, and it
// does not wait for a recurring monitor.
func changes(operation string) bool {
	switch operation {
	case resources.Monitor, resources.Notify, resources.ValidateAll, resources.MetaDataOp:
		return false
	}
	return true
}

func (e *Executor) resource(name string) *resource {
	r := e.resources[name]
	if r == nil {
		r = &resource{name: name, monitors: map[monitorKey]*monitor{}}
		e.resources[name] = r
	}
	return r
}

// prepare gives a job its context, and the channel that signals its end.
func (e *Executor) prepare(j *job) *job {
	j.done = make(chan struct{})
	j.ctx, j.cancel = context.WithCancel(e.ctx)
	return j
}

// enqueue adds a job; e.mu is held. What the node wants being cut off goes before all else.
func (e *Executor) enqueue(r *resource, j *job) {
	e.prepare(j)
	if j.kind == jobAlone {
		first := 0
		for first < len(r.queue) && r.queue[first].kind == jobAlone {
			first++
		}
		r.queue = slices.Insert(r.queue, first, j)
		return
	}
	r.queue = append(r.queue, j)
	if j.kind != jobOrdered {
		return
	}
	if p := r.running; p != nil && p.isCheck() && !r.awaitsScore(j) && (changes(j.action.Operation) || j.action.IsProbe()) {
		p.preempt()
	}
	j.expiry = time.AfterFunc(j.action.Budget(), func() { e.expire(r, j) })
}

// expire answers an order that waited for its whole budget.
func (e *Executor) expire(r *resource, j *job) {
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.Index(r.queue, j)
	if i < 0 || e.closing {
		return
	}
	r.queue = slices.Delete(r.queue, i, i+1)
	why := "timed out in the queue: too many operations are running on this node"
	if p := r.running; p != nil {
		why = "timed out in the queue: an earlier " + p.action.Operation + " is still running"
	}
	e.cancelOrder(j, why)
}

// void answers all orders of a resource that have not begun; e.mu is held.
func (e *Executor) void(r *resource, why string) {
	r.queue = slices.DeleteFunc(r.queue, func(j *job) bool {
		if j.kind == jobOrdered {
			e.cancelOrder(j, why)
		}
		return j.kind == jobOrdered
	})
}

// cancelOrder answers an order that did not run, without waiting for the disk; e.mu is held.
func (e *Executor) cancelOrder(j *job, why string) {
	if j.expiry != nil {
		j.expiry.Stop()
	}
	res := e.cancelled(j, why)
	e.wg.Go(func() {
		res.CallID = e.j.nextCall()
		e.settle(j, res, time.Time{})
		j.cancel()
		close(j.done)
	})
}

// pump starts the next job of a resource if it may; e.mu is held.
func (e *Executor) pump(r *resource) {
	if r.running != nil || e.closing {
		return
	}
	var j *job
	if len(r.queue) > 0 && (!r.awaitsScore(r.queue[0]) || e.due(r) == nil) {
		j = r.queue[0]
		if e.quiescing && j.kind == jobOrdered {
			return
		}
	} else if m := e.due(r); m != nil {
		j = e.prepare(&job{kind: jobRecurring, action: e.asStarted(m.action), numbers: m.numbers, monitor: m})
	} else {
		e.tidy(r)
		return
	}
	slots, limit := e.slots(j)
	if slots != nil && *slots >= limit {
		if j.kind == jobRecurring {
			j.cancel()
		}
		if !r.starved {
			r.starved = true
			e.starved = append(e.starved, r)
		}
		return
	}
	if slots != nil {
		*slots++
	}
	if j.kind == jobRecurring {
		j.why = j.monitor.event
		j.monitor.due, j.monitor.again, j.monitor.event, j.monitor.began = false, false, "", time.Now()
	} else {
		r.queue = r.queue[1:]
	}
	if j.expiry != nil {
		j.expiry.Stop()
	}
	r.running = j
	e.wg.Go(func() {
		if j.kind == jobRecurring {
			e.runRecurring(r, j)
		} else {
			e.run(r, j)
		}
		e.finished(r, j, slots)
	})
}

// slots returns which count of running jobs a job belongs to, and its limit; nil if it is not limited.
func (e *Executor) slots(j *job) (*int, int) {
	switch {
	case j.kind == jobRecurring, j.kind == jobProbe:
		return &e.monitoring, monitorsParallel
	case j.action.Operation == resources.Stop, j.kind == jobAlone:
		return nil, 0
	}
	return &e.busy, e.cfg.Parallel
}

func (e *Executor) finished(r *resource, j *job, slots *int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	j.cancel()
	r.running = nil
	e.endAwaited(j)
	if changes(j.action.Operation) {
		r.announced.cancel()
		r.announced = nil
	}
	if slots != nil {
		*slots--
	}
	close(j.done)
	e.pump(r)
	if slots == nil {
		return
	}
	waiting := e.starved
	e.starved = nil
	for _, w := range waiting {
		w.starved = false
		e.pump(w)
	}
}

// tidy forgets a resource of which nothing is left but the name.
func (e *Executor) tidy(r *resource) {
	if r.running == nil && len(r.queue) == 0 && len(r.monitors) == 0 && r.watch == nil && !r.starved && r.last == nil {
		delete(e.resources, r.name)
	}
}

// accept queues or refuses the job of an order, and ignores a duplicate; e.mu is held.
func (e *Executor) accept(j *job) {
	if e.seen[j.numbers] || e.seenBefore[j.numbers] {
		e.cfg.Logger.Debug("ignoring a duplicate request", "res", j.action.Resource, "op", j.action.Operation)
		return
	}
	if len(e.seen) >= seenMax {
		e.seenBefore, e.seen = e.seen, map[transition.Numbers]bool{}
	}
	e.seen[j.numbers] = true
	if why := e.refusal(j); why != "" {
		e.cancelOrder(e.prepare(j), "refused: "+why)
		return
	}
	r := e.resource(j.action.Resource)
	e.enqueue(r, j)
	e.pump(r)
}

// refusal says why an order is not queued; empty if it is. e.mu is held.
func (e *Executor) refusal(j *job) string {
	if why := e.leaseObstacle(); why != "" {
		return why
	}
	a, r := j.action, e.resources[j.action.Resource]
	switch {
	case j.numbers.Term != e.term:
		return fmt.Sprintf("the request is from term %d, but the session is from term %d", j.numbers.Term, e.term)
	case a.Resource == "" || a.Operation == "":
		return "a request needs a resource and an operation"
	case r != nil && len(r.queue) >= QueueMax:
		return fmt.Sprintf("%d requests are already queued for this resource", len(r.queue))
	}
	return ""
}

// isCheck reports whether a job is a monitor that the coordinator does not know of, so that an order must not wait for it.
func (j *job) isCheck() bool { return j.kind == jobRecurring || j.kind == jobProbe && j.awaits == nil }

// preempt ends a job because something more important wants its resource.
func (j *job) preempt() {
	j.preempted = true
	j.cancel()
}
