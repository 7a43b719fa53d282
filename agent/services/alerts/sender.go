package alerts

import (
	"context"
	"slices"
	"time"

	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// deliverer sends one event to an alert agent, or several in a message. lost counts the events dropped before them. With an error, final
// means that a retry is pointless.
type deliverer interface {
	deliver(ctx context.Context, to Receiver, events []Event, lost int) (final bool, err error)
}

// sender delivers to one receiver, in order, while this node coordinates.
type sender struct {
	a    *Alerts
	key  string
	kick chan struct{} // capacity 1: events may be queued
	stop context.CancelFunc
	// Owned by the run goroutine.
	retry    time.Duration // the last pause after a failed attempt
	last     time.Time     // when the last message was begun
	pause    time.Duration // the batching delay before it
	repeated time.Time     // when the firing alerts were last sent again

	// Guarded by the lock of a.
	to      Receiver
	failure string   // why the last attempt failed; empty if it did not
	tried   Position // the last event of that attempt; a retry sends the same batch, so that the receiver can detect duplicates
}

func (s *sender) poke() { watch.Wake(s.kick) }

func (s *sender) run(ctx context.Context) {
	for {
		to, events, lost := s.next()
		if len(events) == 0 {
			select {
			case <-ctx.Done():
				return
			case <-s.kick:
			case <-s.repeatDue(to):
				s.repeat(ctx, to)
			}
			continue
		}
		if !to.IsAgent() && s.retry == 0 {
			if !clock.Sleep(ctx, s.batchDelay(time.Now())) {
				return
			}
			if to, events, lost = s.next(); len(events) == 0 {
				continue // the receiver was removed
			}
		}
		pause := s.deliver(ctx, to, events, lost)
		if every := to.format().repeat; pause == 0 && every > 0 && time.Since(s.repeated) >= every { // a stream of events must not starve it
			s.repeat(ctx, to)
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// repeatDue returns a channel that is ready when the firing alerts are to be sent again; nil if the receiver does not need that.
func (s *sender) repeatDue(to Receiver) <-chan time.Time {
	every := to.format().repeat
	if every == 0 {
		return nil
	}
	return time.After(time.Until(s.repeated.Add(every)))
}

// repeat sends the firing alerts again. A receiver that forgets them by a timeout, or in a restart, would otherwise take them for resolved.
func (s *sender) repeat(ctx context.Context, to Receiver) {
	s.repeated = time.Now()
	s.a.mu.Lock()
	events := s.a.q.firingFor(&to)
	s.a.mu.Unlock()
	if len(events) == 0 {
		return
	}
	one, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	_, err := s.a.out.deliver(one, to, events, 0)
	if ctx.Err() != nil {
		return
	}
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	if s.failure = ""; err != nil {
		s.failure = errorText(err)
	}
}

// batchDelay returns how long to wait for more events before a message.
func (s *sender) batchDelay(now time.Time) time.Duration {
	if now.Sub(s.last) > calmAfter {
		s.pause = 0
	}
	s.last = now
	s.pause = min(max(2*s.pause, gatherMin), gatherMax)
	return s.pause
}

// next returns the next batch for the receiver.
func (s *sender) next() (to Receiver, events []Event, lost int) {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	s.a.q.expire(time.Now().Add(-AgeMax))
	n := batchMax
	if s.to.IsAgent() {
		n = 1
	}
	events = s.to.format().fit(s.a.q.next(s.key, n))
	if again := slices.IndexFunc(events, func(e Event) bool { return e.At.Compare(s.tried) > 0 }); s.failure != "" && again > 0 {
		events = events[:again]
	}
	return s.to, events, s.a.q.Lost[s.key]
}

// deliver tries once, and returns how long to wait before the next try.
func (s *sender) deliver(ctx context.Context, to Receiver, events []Event, lost int) time.Duration {
	one, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	final, err := s.a.out.deliver(one, to, events, lost)
	if ctx.Err() != nil {
		return 0 // the next coordinator delivers them
	}
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	s.failure, s.tried = "", events[len(events)-1].At
	if err != nil {
		s.failure = errorText(err)
		s.a.c.Logger.Warn("alert delivery failed", "alert", to.Alert, "recipient", to.displayName(), "event", events[0].Text, "err", err)
	}
	if err == nil || final {
		when := time.Now()
		if err == nil {
			delete(s.a.q.Lost, s.key)
		} else {
			when = s.a.q.Marks[s.key].When
			s.a.q.countLost(s.key, len(events))
		}
		s.a.q.markDelivered(s.key, mark{s.tried, when})
		s.a.markDirty()
		s.a.pushToAll(ctx)
		s.retry = 0
		return 0
	}
	s.retry = min(max(2*s.retry, retryMin), retryMax)
	return s.retry
}
