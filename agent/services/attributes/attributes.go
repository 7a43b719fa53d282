// Package attributes manages node attributes for the resource agents on this node.
//
// Transient and permanent attributes and options are in the CIB: a node sends them to the coordinator in batches, and retries while there
// is none. Private attributes are stored on their node and never committed.
//
// Guarantee: when Set succeeds, a change without a delay is committed. The exception is an isolated node, which queues transient changes so
// that its stop operations do not wait for them. A change is never applied after one that its node sent later, and an increment at most
// once; release 852a561 guarantees neither, as sender or as coordinator.
package attributes

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/store"
	"paceline/resources/host/clock"
)

const (
	// tryPause is the retry interval; an election takes a few of them.
	tryPause = 100 * time.Millisecond
	// bodyMax bounds a request or response between nodes.
	bodyMax = 8 << 20
)

// Node is what a Manager needs from its node.
type Node interface {
	nodeapi.Cluster
	Snapshot() store.Snapshot // the latest committed state known here
	Voter() bool              // Snapshot follows every commit
	Leads() bool              // this node is the coordinator
	CutOff() bool             // this node is isolated and its lease has expired
	CannotWait() bool         // its agents must go on without a coordinator
	Commit(context.Context, store.Command) (store.Applied, error)
}

// Config configures a Manager.
type Config struct {
	Name     string // of this node
	ID, Boot string // private attributes of another node ID or boot are discarded
	File     string // for private attributes, in the run directory
	Node     Node
	Logger   *slog.Logger
}

// Manager reads and sets attributes for this node's agents.
type Manager struct {
	name string
	node Node
	log  *slog.Logger

	queue    *queue
	privates *privates
	own      uncommitted
	seen     atomic.Uint64 // the revision of the coordinator's last reply; an older local copy would go back in time
	nonce    string        // for the next request to the coordinator; only Run uses it

	running chan struct{} // closed when Run begins, when the node is fully initialized

	committing chan struct{}  // capacity 1: held while this node commits as coordinator
	limiter    commitLimiter  // guarded by committing
	served     map[string]int // requests, by the ID of their sender; guarded by committing
	ctx        context.Context
}

// New returns a manager that lives until ctx ends, and registers its handlers at s. Nothing is committed before Run.
func New(ctx context.Context, c Config, s *nodeapi.Server) *Manager {
	k := &Manager{name: c.Name, node: c.Node, log: c.Logger, queue: newQueue(), limiter: commitLimiter{}, served: map[string]int{}, running: make(chan struct{}), committing: make(chan struct{}, 1), ctx: ctx}
	var err error
	if k.privates, err = openPrivates(c.File, c.ID, c.Boot); err != nil {
		k.log.Error("this node's private attributes were lost; agents will set them again", "err", err)
	}
	attributesCall.Handle(s, k.handleRequest)
	privateCall.Handle(s, k.handlePrivate)
	swapCall.Handle(s, k.handleSwap)
	return k
}

// Set implements the API's SetAttributes.
func (k *Manager) Set(ctx context.Context, r api.AttributesRequest) error {
	r.Changes = slices.Clone(r.Changes)
	for i := range r.Changes {
		r.Changes[i].Node = k.nodeOf(r.Changes[i].Scope, r.Changes[i].Node)
	}
	own := k.splitPrivate(&r)
	if err := k.setPrivate(ctx, own); err != nil || len(r.Changes) == 0 {
		return err
	}
	if err := k.enqueue(ctx, r); err != nil {
		return err
	}
	k.noteDeleted(ctx, r.Changes)
	return nil
}

// enqueue returns when the changes are committed, or deferred.
func (k *Manager) enqueue(ctx context.Context, r api.AttributesRequest) error {
	if k.node.CutOff() && slices.ContainsFunc(r.Changes, func(c api.AttributeChange) bool { return c.Scope != api.ScopeTransient }) {
		_, err := k.node.Coordinator()
		if err == nil {
			err = errors.New("this node is isolated")
		}
		return api.Errorf(api.CodeNoCoordinator, "set attributes", "%v", err)
	}
	within := clock.Remaining(ctx, api.RequestMax)
	if k.node.CutOff() {
		within = retryWindow
	}
	poll := time.Tick(tryPause) // nothing signals that the node has become isolated
	k.noteRequest(r)
	var errs []error
	for _, a := range k.queue.add(r, time.Now(), within) {
	wait:
		for {
			select {
			case err := <-a.done:
				errs = append(errs, err)
				break wait
			case <-poll:
				// An isolated node stops its resources, and must not wait for a commit that cannot happen. Its transient attributes concern
				// only itself, and are committed if it rejoins.
				if a.change.Scope == api.ScopeTransient && k.node.CutOff() {
					break wait
				}
			case <-ctx.Done():
				return ctx.Err()
			case <-k.ctx.Done():
				return errors.New("the daemon is exiting")
			}
		}
	}
	return errors.Join(errs...)
}

func (k *Manager) nodeOf(scope, name string) string {
	switch {
	case scope == api.ScopeOption:
		return ""
	case name == "":
		return k.name
	}
	return name
}

// Get implements the API's Attributes. It includes this node's uncommitted changes.
func (k *Manager) Get(ctx context.Context, want api.Attribute) ([]api.Attribute, error) {
	want.Node = k.nodeOf(want.Scope, want.Node)
	if want.Scope == api.ScopePrivate {
		return k.getPrivate(ctx, want)
	}
	if v, ok := k.queue.pending(keyOf(api.AttributeChange{Scope: want.Scope, Node: want.Node, Set: want.Set, Name: want.Name})); ok {
		if v == nil {
			return nil, nil
		}
		want.Value = *v
		return []api.Attribute{want}, nil
	}
	// The local copy may lack commits, so a query waits for a coordinator for as long as its caller can.
	for {
		reply, err := attributesCall.Ask(ctx, k.node, request{Want: &want})
		if err == nil {
			k.seen.Store(reply.Revision)
			return reply.Attributes, nil
		}
		local, urgent := k.node.Snapshot(), k.node.CannotWait()
		if urgent && k.node.Voter() && local.Revision >= k.seen.Load() {
			return inCIB(local.CIB, want), nil
		}
		if urgent || !clock.Sleep(ctx, tryPause) {
			return nil, api.Errorf(api.CodeNoCoordinator, "", "%v", err)
		}
	}
}

// Run sends due changes to the coordinator until the manager's context ends.
func (k *Manager) Run() {
	close(k.running)
	for {
		list, next := k.queue.popDue(time.Now())
		if len(list) > 0 {
			if k.commit(list) {
				continue
			}
			next = time.Now().Add(tryPause)
		}
		var timer <-chan time.Time
		if !next.IsZero() {
			timer = time.After(time.Until(next))
		}
		select {
		case <-k.ctx.Done():
			return
		case <-k.queue.kick:
			if len(list) > 0 && !clock.Sleep(k.ctx, time.Until(next)) { // do not shorten the pause after a failure
				return
			}
		case <-timer:
		}
	}
}

// End deletes the private attributes when the node has left the cluster.
func (k *Manager) End() error { return k.privates.clear() }
