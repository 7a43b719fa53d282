package fencer

import (
	"slices"
	"time"

	"paceline/fencing"
)

const (
	// resultGrace allows for delivering the result of a query.
	resultGrace = 2 * time.Second
	// nodeLost is the detail of a query whose node was lost.
	nodeLost = "the node was lost in the meantime"
	// pollPauseMin and pollPauseMax bound the pause, which doubles, between queries for the power of an unreachable node.
	pollPauseMin = 250 * time.Millisecond
	pollPauseMax = 2 * time.Second
	// PowerTime bounds a power query. A slower device could not shorten a wait.
	PowerTime = 10 * time.Second
)

// machine is a fencing, a test or a query. It ignores the results of others.
type machine interface {
	Step(time.Time, fencing.Event) []fencing.Effect
	Deadline() time.Time
}

type task struct {
	machine // nil when the task is over
	ask     func(time.Time, fencing.Ask)
	done    func(time.Time, fencing.Done)
}

func (t *task) running() bool { return t != nil && t.machine != nil }

func (t *task) cancel() {
	if t != nil {
		t.machine = nil
	}
}

func (t *task) step(now time.Time, ev fencing.Event) {
	if !t.running() {
		return
	}
	for _, e := range t.Step(now, ev) {
		switch e := e.(type) {
		case fencing.Ask:
			t.ask(now, e)
		case fencing.Done:
			t.cancel()
			t.done(now, e)
		}
	}
}

// Tasks numbers the orders to fence devices, and delivers their results and timeouts.
type Tasks struct {
	Term, View uint64
	Send       func(time.Time, fencing.Ask)

	number uint64
	list   []*task
}

// Next returns the number for a new fencing or query.
func (t *Tasks) Next() uint64 {
	t.number++
	return t.number
}

func (t *Tasks) start(now time.Time, added *task) *task {
	t.list = append(t.list, added)
	added.step(now, nil)
	return added
}

// Handle delivers a result, the loss of a node, or with nil the passing of time. The newest task gets it first.
func (t *Tasks) Handle(now time.Time, ev fencing.Event) {
	t.list = slices.DeleteFunc(t.list, func(x *task) bool { return !x.running() })
	for _, x := range slices.Backward(slices.Clone(t.list)) {
		x.step(now, ev)
	}
}

// Deadlines reports when Handle is due without an event.
func (t *Tasks) Deadlines(wakeAt func(time.Time)) {
	for _, x := range t.list {
		if x.running() {
			wakeAt(x.Deadline())
		}
	}
}

// query is the machine of a single order.
type query struct {
	fencing.Ask
	until time.Time
}

func (q query) Deadline() time.Time { return q.until }

func (q query) Step(now time.Time, ev fencing.Event) []fencing.Effect {
	var done fencing.Done
	switch r, _ := ev.(fencing.Result); {
	case r.Term == q.Order.Term && r.Fence == q.Order.Fence && r.Step == q.Order.Step:
		done.OK, done.Detail = r.OK, r.Detail
	case ev == fencing.NodeLost{Node: q.Node}:
		done.Detail = nodeLost
	case now.Before(q.until):
		return nil
	default:
		done.Detail = "no response within " + q.Order.Budget.String()
	}
	return []fencing.Effect{done}
}

// await calls then once, with the result of an order or the reason why there is none.
func (t *Tasks) await(now time.Time, ask fencing.Ask, then func(time.Time, fencing.Result)) *task {
	return t.start(now, &task{machine: query{ask, now.Add(ask.Order.Budget + resultGrace)}, done: func(now time.Time, d fencing.Done) {
		then(now, fencing.Result{OK: d.OK, Detail: d.Detail})
	}})
}

// query has a node run an action that does not touch the power.
func (t *Tasks) query(now time.Time, node string, o fencing.Order, then func(time.Time, fencing.Result)) *task {
	o.Term, o.View, o.Fence, o.Step = t.Term, t.View, t.Next(), 1
	ask := fencing.Ask{Node: node, Order: o}
	t.Send(now, ask)
	return t.await(now, ask, then)
}

func powerQuery(d fencing.Device, target string, budget time.Duration) fencing.Order {
	return fencing.Order{Device: d, Action: fencing.Status, Target: target, Budget: budget}
}

// backoff returns a pause that doubles with each round, from least up to most.
func backoff(least, most time.Duration, rounds int) time.Duration {
	return min(least<<min(rounds, 10), most)
}
