package hook

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"paceline/resources/cluster/attribute"
	"paceline/resources/host/netinfo"
)

const (
	// trackerWait is how long the first state of a hook waits for the first results of its trackers.
	trackerWait = 5 * time.Second
	// retryPause is the wait after an error from the kernel.
	retryPause = 200 * time.Millisecond
)

// hasAddress reports whether the address is on the interface, or without one on any but the loopback interface, where the servers behind
// a balancer have it all the time.
func hasAddress(ip netip.Addr, nic string) (bool, error) {
	list, err := netinfo.Find(ip.Unmap())
	for _, a := range list {
		link, err := net.InterfaceByIndex(a.LinkIndex)
		if err != nil {
			return false, err
		}
		if link.Name == nic || nic == "" && link.Flags&net.FlagLoopback == 0 {
			return true, nil
		}
	}
	return false, err
}

// nextState returns the state for the address and the trackers' results. A tracker without a result neither begins nor ends a fault.
func nextState(current state, here bool, results []string, waitForTrackers bool) state {
	switch {
	case here:
		return master
	case slices.Contains(results, attribute.Failing):
		return fault
	case slices.Contains(results, "") && (current == fault || current == "" && waitForTrackers):
		return current
	}
	return backup
}

// observe enters the state that the node is in now. After the last observation, it does nothing.
func (m *machine) observe(last bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ending {
		return nil
	}
	m.ending = last
	here, err := hasAddress(m.hook.IP, m.hook.NIC)
	if err != nil {
		return err
	}
	var results []string
	for name := range strings.FieldsSeq(m.hook.Track) {
		results = append(results, m.hook.r.config.Tracked.Get(name))
	}
	m.enterLocked(nextState(m.note.State, here, results, time.Since(m.began) < trackerWait))
	return nil
}

// follow observes after every change until ctx ends.
func (m *machine) follow(ctx context.Context, addresses <-chan struct{}, tracked *attribute.Local) {
	waited := time.After(trackerWait)
	for {
		results, reloaded := tracked.Changed(), m.changed.Next()
		var retry <-chan time.Time
		if err := m.observe(false); err != nil {
			m.log.Debug("cannot list the node's addresses; retrying", "cause", err)
			retry = time.After(retryPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-addresses:
		case <-results:
		case <-reloaded:
		case <-waited:
		case <-retry:
		}
	}
}
