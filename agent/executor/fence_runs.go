package executor

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// fenceReuse is how long a confirmed run serves other orders. That covers an election; a later order suggests that the target has survived.
const fenceReuse = 30 * time.Second

// fenceRun is an order that has reached its device. It cannot be recalled, so it outlives its session and its coordinator.
type fenceRun struct {
	fencing.Order
	done   chan struct{}
	result *fencing.Result // set under Executor.mu before done is closed
	ended  time.Time       // likewise
}

func (r *fenceRun) isExpired() bool { return r.result != nil && time.Since(r.ended) >= fenceReuse }

// runDevice journals and runs an order, unless obstacle, which is called with e.mu held, returns a reason not to. For revokers, see FenceAlone.
func (e *Executor) runDevice(ctx context.Context, o fencing.Order, obstacle func() string, revokers ...fencing.Device) error {
	e.beginFence(o)
	e.mu.Lock()
	defer e.mu.Unlock()
	if why := obstacle(); why != "" {
		return errors.New("refused: " + why)
	}
	run := &fenceRun{Order: o, done: make(chan struct{})}
	e.fenceRuns = append(slices.DeleteFunc(e.fenceRuns, (*fenceRun).isExpired), run)
	if o.Completes && o.Term != 0 { // the orders of a takeover have no term
		e.lastFence = run
	}
	ctx, cancel := context.WithTimeout(ctx, o.Budget)
	defer cancel()
	before, limit := revokers, o.Budget/4
	if o.Device.Unfencing == "" { // a query would use up its head start
		before, limit = nil, accessWait
	}
	err := e.checkAccess(ctx, limit, before)
	if err == nil {
		e.mu.Unlock()
		err = e.cfg.Fence(ctx, o)
		e.mu.Lock()
		err = cmp.Or(err, e.checkAccess(ctx, limit, revokers))
	}
	run.result, run.ended = new(e.fenceResult(o, err)), time.Now()
	close(run.done)
	return err
}

// isServed reports whether the device has just confirmed the same action against the boot that an order names. It waits for a run that is
// under way, as long as the order is valid.
func (e *Executor) isServed(o fencing.Order) (served bool) {
	e.mu.Lock()
	runs, limit := slices.Clone(e.fenceRuns), time.After(o.Budget)
	e.mu.Unlock()
	for _, r := range runs {
		if o.Boot != "" && r.Boot == o.Boot && r.Target == o.Target && r.Device.ID == o.Device.ID && maps.Equal(r.Device.Params, o.Device.Params) {
			select {
			case <-r.done:
				served = r.result.OK && r.Action == o.Action && !r.isExpired()
			case <-limit:
				return false
			}
		}
	}
	return served
}

// ordersAtDevices returns Welcome.FenceOrders. A device outlives the daemon and the boot that gave the order, so the wall clock has to serve.
func (e *Executor) ordersAtDevices() []fencing.Order {
	out := []fencing.Order{}
	for _, o := range e.j.snapshot().Fences {
		if o.Budget = timeLeft(o, time.Now().UnixMilli()); o.Budget > 0 {
			out = append(out, o)
		}
	}
	return out
}

// timeLeft returns the rest of a journaled order's budget. A clock that was set back uses it up, too.
func timeLeft(o fencing.Order, wallMS int64) time.Duration {
	return o.Budget - time.Duration(wallMS-o.StartedMS).Abs()*time.Millisecond
}

func (s *State) noteFence(e Entry) {
	f := cmp.Or(e.Fence, &FenceLine{})
	s.Fences = lists.Filter(s.Fences, func(o fencing.Order) bool {
		return timeLeft(o, e.WallMS) > 0 && (o.Term != f.Term || o.Fence != f.Fence || o.Step != f.Step)
	})
	if f.Order != nil {
		s.Fences = append(s.Fences, *f.Order)
	}
}

// LastFence returns the latest coordinator's order that this node sent to a device and that completes a fencing, with its result if it has
// ended. The result outlives the session, because the coordinator of two voters loses its majority by that fencing.
func (e *Executor) LastFence() (o fencing.Order, r *fencing.Result, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.lastFence == nil {
		return o, nil, false
	}
	return e.lastFence.Order, e.lastFence.result, true
}
