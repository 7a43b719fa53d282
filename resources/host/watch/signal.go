// Package watch notifies goroutines of changes. A Signal says only that something changed; a Topic also carries the latest value.
// Neither blocks the sender, and a slow receiver never misses the last change. It also has helpers for the end of a context.
package watch

import (
	"context"
	"sync"
)

// Signal announces that something changed. The zero value is ready to use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{}
	subs map[chan struct{}]bool
}

// Notify closes the channel that Next returned and wakes every subscriber.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
	for ch := range s.subs {
		Wake(ch)
	}
}

// Wake notifies the one receiver of a channel of capacity 1, unless a notification is already waiting there.
func Wake(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Next returns a channel that the next Notify closes. To miss no change, call it before reading the state, or under the state's lock.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Subscribe returns a channel that receives a value after each Notify until ctx ends. Unread notifications merge into one.
// The channel is never closed.
func (s *Signal) Subscribe(ctx context.Context) <-chan struct{} {
	ch := make(chan struct{}, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.subs == nil {
		s.subs = map[chan struct{}]bool{}
	}
	s.subs[ch] = true
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.subs, ch)
	})
	return ch
}

// Signals is a Signal for each name. The zero value is ready for use.
type Signals struct{ byName sync.Map }

// Of returns the signal with that name.
func (s *Signals) Of(name string) *Signal {
	signal, _ := s.byName.LoadOrStore(name, &Signal{})
	return signal.(*Signal)
}
