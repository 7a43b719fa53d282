package explorer

import (
	"slices"
	"sort"
	"strings"
	"sync"
	"testing/synctest"
	"time"
)

// loop makes a run repeatable although the product has goroutines. It runs one event of the models at a time, and only while every other
// goroutine is blocked. Those goroutines reach the models only through post and call, and what they post at the same moment is ordered by
// its source, not by the Go scheduler. The models therefore need no locks.
type loop struct {
	events []event // by time, then in the order of scheduling
	wake   chan struct{}

	mu    sync.Mutex
	inbox []event
}

type event struct {
	at     time.Time
	source string
	run    func()
}

// after schedules an event. Only events may call it.
func (l *loop) after(d time.Duration, run func()) {
	at := time.Now().Add(d)
	i := sort.Search(len(l.events), func(i int) bool { return l.events[i].at.After(at) })
	l.events = slices.Insert(l.events, i, event{at: at, run: run})
}

// post schedules an event from another goroutine.
func (l *loop) post(source string, run func()) {
	l.mu.Lock()
	l.inbox = append(l.inbox, event{source: source, run: run})
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// call posts an event and waits until it has run.
func (l *loop) call(source string, run func()) {
	done := make(chan struct{})
	l.post(source, func() { run(); close(done) })
	<-done
}

// runUntil runs events until done reports true, or for the given time. It returns done's last answer.
func (l *loop) runUntil(limit time.Duration, done func() bool) bool {
	deadline := time.Now().Add(limit)
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		synctest.Wait()
		l.collect()
		if done() {
			return true
		}
		now, next := time.Now(), deadline
		if len(l.events) > 0 && l.events[0].at.Before(deadline) {
			if next = l.events[0].at; !next.After(now) {
				run := l.events[0].run
				l.events = slices.Delete(l.events, 0, 1)
				run()
				continue
			}
		}
		if !now.Before(deadline) {
			return false
		}
		timer.Reset(next.Sub(now))
		select {
		case <-timer.C:
		case <-l.wake:
		}
	}
}

// collect schedules what was posted.
func (l *loop) collect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortStableFunc(l.inbox, func(a, b event) int { return strings.Compare(a.source, b.source) })
	for _, e := range l.inbox {
		l.after(0, e.run)
	}
	l.inbox = l.inbox[:0]
	select {
	case <-l.wake:
	default:
	}
}
