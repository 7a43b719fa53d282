package overview

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/services/overview/summary"
	"paceline/agent/store"
	"paceline/agent/sys/beat"
	"paceline/resources/cluster"
	"paceline/resources/extension"
	"paceline/resources/host/watch"
)

// pollInterval is how often a node without a vote asks for shared state, and how often any node checks whether it is cut off.
const pollInterval = time.Second

// sharedCall asks the coordinator for the shared state.
var sharedCall = nodeapi.Call[nodeapi.None, summary.Shared]{Method: "GET", Path: "/node/v1/shared", Max: 8 << 20, Often: true}

// follower holds the shared state of one node.
type follower struct {
	cached atomic.Pointer[sharedOf]
	shared summary.Shared // owned by updateShared
	epoch  int64          // owned by updateShared: the configuration's epoch at the coordinator's last response
	knewAt time.Time      // owned by updateShared: when the node last knew an epoch

	mu        sync.Mutex
	committed cluster.Committed
	units     []string
	disabled  []string
	owners    []summary.UnitOwner
	current   bool // units are those of the newest configuration
	changed   watch.Signal
}

// sharedOf caches the shared part of one state.
type sharedOf struct {
	state  *cib.CIB
	at     time.Time
	shared summary.Shared
}

// Committed implements cluster.Host.
func (o *Overview) Committed() (cluster.Committed, <-chan struct{}) {
	o.local.mu.Lock()
	defer o.local.mu.Unlock()
	return o.local.committed, o.local.changed.Next()
}

// Units returns the systemd units that the configuration names. ok is false if this node's knowledge may be out of date.
func (o *Overview) Units() (names []string, ok bool) {
	_, err := o.c.Node.Coordinator()
	o.local.mu.Lock()
	defer o.local.mu.Unlock()
	return o.local.units, o.local.current && err == nil
}

// DisabledUnits returns those of Units that this node is to keep disabled.
func (o *Overview) DisabledUnits() []string {
	o.local.mu.Lock()
	defer o.local.mu.Unlock()
	return o.local.disabled
}

// UnitOwners returns the resources of Units, as last known.
func (o *Overview) UnitOwners() []summary.UnitOwner {
	o.local.mu.Lock()
	defer o.local.mu.Unlock()
	return o.local.owners
}

// read caches the shared part of a state, however many nodes request it.
func (f *follower) read(c *cib.CIB) summary.Shared {
	r := f.cached.Load()
	if now := time.Now(); r == nil || r.state != c || now.Sub(r.at) >= cacheTTL {
		r = &sharedOf{c, now, summary.SharedOf(extension.NewConfig(c, now))}
		f.cached.Store(r)
	}
	return r.shared
}

func (o *Overview) handleShared(context.Context, peer.Identity, nodeapi.None) (summary.Shared, error) {
	c := o.c.Node.Snapshot().CIB
	if c == nil || !o.c.Node.Leads() {
		return summary.Shared{}, errNotCoordinator
	}
	return o.local.read(c), nil
}

// Follow keeps Committed and Units up to date with commits and membership views until ctx ends.
func (o *Overview) Follow(ctx context.Context, commits <-chan store.Snapshot, views <-chan struct{}) {
	for newView := false; ; {
		o.updateShared(ctx, newView)
		newView = false
		select {
		case <-ctx.Done():
			return
		case _, ok := <-commits:
			if !ok {
				commits = nil
			}
		case <-views:
			newView = true
		case <-beat.Tick(pollInterval):
		}
	}
}

// updateShared updates the shared state. If no primitive shares anything, the coordinator is asked only after a change of the
// configuration.
func (o *Overview) updateShared(ctx context.Context, newView bool) {
	f, node, current := &o.local, o.c.Node, true
	epoch, shares := node.Epoch(), len(f.shared.Params)+len(f.shared.Attributes) > 0
	if epoch != 0 {
		f.knewAt = time.Now()
	}
	if c := node.Snapshot().CIB; c != nil && node.Voter() {
		f.shared = f.read(c)
	} else if epoch == 0 && !shares && time.Since(f.knewAt) < staleAfter {
		current = false // the next session brings the epoch; if all nodes asked a new coordinator at once, they would delay its recovery
	} else if epoch == 0 || epoch != f.epoch || shares {
		current = false
		if len(f.shared.Params) > 0 || !newView {
			if s, err := sharedCall.Ask(ctx, node, nodeapi.None{}); err == nil { // otherwise the last known state stays in use
				f.shared, f.epoch, current = s, epoch, true
			}
		}
	}
	var failed []string
	for _, m := range node.View().Members {
		if m.Status == membership.Failed { // a node that left cleanly may have left its resources running
			failed = append(failed, m.Name)
		}
	}
	next := f.shared.WithFailed(failed)
	if o.c.Pair != nil {
		alone, cutOff := o.c.Pair()
		if alone != nil {
			next = f.read(alone).Committed
		}
		next.PairCutOff = cutOff
	}
	next.CutOff = node.CutOff()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.units, f.disabled, f.owners, f.current = f.shared.Units, f.shared.Disabled, f.shared.Owners, current
	if !reflect.DeepEqual(f.committed, next) {
		f.committed = next
		f.changed.Notify()
	}
}
