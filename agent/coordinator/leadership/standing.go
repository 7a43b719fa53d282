package leadership

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/resources/host/clock"
)

const (
	// unrecordedMax bounds the fencing results that are kept for waiting commands.
	unrecordedMax = 8
	// recordPause is the delay between attempts to record one.
	recordPause = time.Second
)

func faultOf(err error) quorum.Fault {
	switch {
	case err == nil, errors.Is(err, store.ErrClosed):
		return ""
	case errors.Is(err, store.ErrHalted):
		return quorum.StoreHalted
	case strings.Contains(err.Error(), syscall.ENOSPC.Error()): // bbolt does not wrap every error
		return quorum.DiskFull
	}
	return quorum.StoreFailed
}

// announce publishes the verdict's standing in gossip on each signal. It has its own goroutine, because it may block and the takeover loop
// must not.
func (m *Monitor) announce(poke <-chan struct{}) {
	for clock.Wait(m.ctx, poke) {
		m.c.Announce(m.Verdict().standing.String())
	}
}

// lastFenceOrder returns the order that the takeover may adopt.
func (m *Monitor) lastFenceOrder() *coordinator.Ordered {
	o, r, ok := m.c.Exec.LastFence()
	if !ok {
		return nil
	}
	return &coordinator.Ordered{Order: o, Result: r}
}

// recordFence retries until a coordinator has recorded a fencing result in the history.
func (m *Monitor) recordFence(ev cib.FenceEvent) {
	m.mu.Lock()
	m.unrecorded = append(m.unrecorded[max(len(m.unrecorded)+1-unrecordedMax, 0):], ev)
	m.mu.Unlock()
	m.c.Changed()
	for m.c.RecordFence(m.ctx, ev) != nil {
		if !clock.Sleep(m.ctx, recordPause) {
			return
		}
	}
}

// Unrecorded returns the latest fencing results that this node saw without a coordinator, oldest first. The history may not have them yet.
func (m *Monitor) Unrecorded() []cib.FenceEvent {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.unrecorded)
}
