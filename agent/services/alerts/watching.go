package alerts

import (
	"context"
	"slices"
	"time"

	"paceline/resources/host/clock"
)

// watchFindings reports cluster problems and their resolution while this node is the coordinator.
func (a *Alerts) watchFindings(ctx context.Context) {
	changed := a.c.Changed(ctx)
	w := debouncer{}
	for pause := checkDelay; ; {
		select {
		case <-ctx.Done():
			return
		case <-changed: // coalesce a burst of changes
			if !clock.Sleep(ctx, checkDelay) {
				return
			}
		case <-time.After(pause):
		}
		pause = checkInterval
		if again := a.checkFindings(ctx, &w); !again.IsZero() {
			pause = min(pause, max(time.Until(again), checkDelay))
		}
	}
}

// checkFindings queues events for the findings that have settled.
func (a *Alerts) checkFindings(ctx context.Context, w *debouncer) (again time.Time) {
	a.mu.Lock()
	wanted := slices.ContainsFunc(a.receivers, func(r Receiver) bool { return r.findings })
	a.mu.Unlock()
	if !wanted {
		return time.Time{}
	}
	st, err := a.c.Status(ctx)
	if err != nil || st.Stale {
		return time.Time{} // a stale status proves nothing
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.leads || ctx.Err() != nil {
		return time.Time{}
	}
	events, open, again := w.update(time.Now(), a.q.Open, findings(st))
	if len(events) == 0 {
		return again
	}
	a.q.Open, a.q.Looked = open, a.q.Looked+1
	a.q.appendEvents(a.receivers, time.Now(), events...)
	a.markDirty()
	a.pushToAll(ctx)
	for _, s := range a.senders {
		s.poke()
	}
	return again
}
