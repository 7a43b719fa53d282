package executor

import (
	"context"
	"fmt"
	"time"

	"paceline/resources/host/clock"
)

// quiescePoll is how often Quiesce polls. It also bridges the gaps between the steps of a fencing or a self-stop.
const quiescePoll = 100 * time.Millisecond

// Quiesce waits until no operation, fencing or incoming migration is in flight; each is bounded by a timeout. From then on no ordered operation
// begins, so the daemon can exit without cutting one short. Until then orders are carried out as usual: a recovery must not wait for an
// unrelated slow operation. Monitors continue. Orders that arrive later are answered by Close, or run after Resume.
func (e *Executor) Quiesce(ctx context.Context) error {
	for {
		what, ended := e.tryQuiesce()
		if what == "" {
			return nil
		}
		if !clock.Await(ctx, ended, quiescePoll) {
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
}

// tryQuiesce blocks further orders if nothing is in flight. Otherwise it names what is, with its completion channel if that is an order.
func (e *Executor) tryQuiesce() (what string, ended <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range e.names() {
		j := e.resources[name].running
		if j == nil || j.kind != jobOrdered && j.kind != jobAlone && j.awaits == nil {
			continue
		}
		if what = j.action.Operation + " of " + j.action.Resource; j.kind == jobOrdered {
			return what, j.done
		}
	}
	if e.fencings > 0 {
		what = "a fencing"
	} else if m := e.cfg.Migrator; m != nil && m.Receiving() {
		what = "an incoming migration"
	}
	if what != "" {
		e.sequelDue = time.Now().Add(2 * quiescePoll)
		return what, nil
	}
	if time.Now().Before(e.sequelDue) {
		return "the next step of a fencing or a self-stop", nil
	}
	e.quiescing = true
	return "", nil
}

// Resume undoes Quiesce.
func (e *Executor) Resume() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.quiescing = false
	for _, name := range e.names() {
		e.pump(e.resources[name])
	}
}

// countFencing makes Quiesce wait until done is called.
func (e *Executor) countFencing() (done func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fencings++
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.fencings--
	}
}
