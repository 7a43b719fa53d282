package balancer

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/watch"
)

// publishTimeout bounds the commit of a balancer's faults.
const publishTimeout = 10 * time.Second

// health collects what the checks of servers and the probes of members have found.
type health struct {
	mu      sync.Mutex
	checked []pool.Fault // by checkServer
	probed  []pool.Fault // by probeMembers
	watched []netip.Addr
	changed watch.Signal
}

// newHealth keeps those of the known faults that a check or probe of this service can clear again.
func newHealth(s pool.Service, known []pool.Fault) *health {
	h := &health{}
	for _, f := range known {
		if f.Cause != pool.CauseCheck {
			h.probed = append(h.probed, f) // replaced by the first round
		} else if slices.ContainsFunc(s.Servers, func(m pool.Member) bool { return m.Node == f.Backend && isChecked(s, m) }) {
			h.checked = append(h.checked, f)
		}
	}
	return h
}

// state returns the faults, the members whose clients to watch, and a channel that is closed when either changes.
func (h *health) state() ([]pool.Fault, []netip.Addr, <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Concat(h.checked, h.probed), h.watched, h.changed.Next()
}

// setChecked replaces a server's fault, or removes it if fault is nil.
func (h *health) setChecked(server string, fault *pool.Fault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checked = slices.DeleteFunc(h.checked, func(f pool.Fault) bool { return f.Backend == server })
	if fault != nil {
		h.checked = append(h.checked, *fault)
		slices.SortFunc(h.checked, func(a, b pool.Fault) int { return strings.Compare(a.Backend, b.Backend) })
	}
	h.changed.Notify()
}

// setProbed replaces the results of the probes, and reports whether the faults differ.
func (h *health) setProbed(faults []pool.Fault, watched []netip.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	differ := !slices.Equal(h.probed, faults)
	if differ || !slices.Equal(h.watched, watched) {
		h.probed, h.watched = faults, watched
		h.changed.Notify()
	}
	return differ
}

// keepPublishing keeps the faults in a node attribute, for status and for the next holder. The rules do not wait for that.
func (r *Runner) keepPublishing(ctx context.Context, h *instance) {
	for ctx.Err() == nil {
		_, changed := r.host.Committed()
		faults, _, checked := h.health.state()
		var again <-chan time.Time
		if !r.publish(ctx, h.resource, h.node, faults) {
			again = time.After(retry)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-checked:
		case <-again:
		}
	}
}

// publish commits faults if they differ and there is a coordinator. It returns false if the commit failed.
func (r *Runner) publish(ctx context.Context, resource, node string, faults []pool.Fault) bool {
	state, _ := r.host.Committed()
	text := pool.FormatFaults(faults)
	if state.CutOffFor(resource) || pool.FactsOf(state, resource).Faults[node] == text {
		return true
	}
	commit, done := context.WithTimeout(ctx, publishTimeout)
	defer done()
	err := r.host.SetTransient(commit, node, pool.FaultsAttribute(resource), text)
	if watch.Failed(ctx, err) {
		r.log.Warn("cannot publish the state of the backends; status may be out of date", "res", resource, "err", err)
	}
	return err == nil
}
