// Package attributes manages node attributes for the resource agents on this node.
//
// Transient and permanent attributes and options are in the CIB: a node sends them to the coordinator in batches, and retries while there
// is none. Private attributes are stored on their node and never committed, except those of a remote node: they are
// committed as transient ones, but abort no transition.
//
// Guarantee: a query returns the coordinator's state, and when Set succeeds, a change without a delay is committed. The exception is a node
// that cannot wait (Node.CannotWait): it reads its last known state, and only queues the changes of its own transient attributes. Those are
// never given up while the daemon runs. A change is never applied after one that its node sent later, and an increment at most once; release
// 852a561 guarantees neither, as sender or as coordinator.
package attributes

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi"
	"paceline/agent/store"
	"paceline/resources/host/clock"
)

const (
	// tryPause is the retry interval; an election takes a few of them.
	tryPause = 100 * time.Millisecond
	// lateWindow is how long after a late commit an order from an earlier plan may still arrive. Revisions can go back after a forced quorum.
	lateWindow = 10 * time.Second
	// bodyMax bounds a request or response between nodes.
	bodyMax = 8 << 20
)

// Node is what a Manager needs from its node.
type Node interface {
	nodeapi.Cluster
	Snapshot() store.Snapshot // the latest committed state known here
	Leads() bool              // this node is the coordinator
	CannotWait() bool         // this node is isolated, and its agents must go on without a coordinator
	LastKnown() *cib.CIB      // for those agents; nil if there is none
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
	outbox

	name string
	node Node

	privates *privates
	seen     atomic.Uint64 // the revision of the coordinator's last reply
	late     atomic.Uint64 // the revision of a recent late commit, or 0
	nonce    string        // for the next request to the coordinator; only Run uses it

	running chan struct{} // closed when Run begins, when the node is fully initialized

	committing chan struct{}  // capacity 1: held while this node commits as coordinator
	limiter    commitLimiter  // guarded by committing
	served     map[string]int // requests, by the ID of their sender, or the name of their remote node; guarded by committing
}

// New returns a manager that lives until ctx ends, and registers its handlers at s. Nothing is committed before Run.
func New(ctx context.Context, c Config, s *nodeapi.Server) *Manager {
	k := &Manager{
		outbox: outbox{ctx, newQueue(c.Name), c.Node.CannotWait, c.Logger}, name: c.Name, node: c.Node,
		limiter: commitLimiter{}, served: map[string]int{}, running: make(chan struct{}), committing: make(chan struct{}, 1),
	}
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
	if r.Nonce != "" {
		return k.relay(ctx, r)
	}
	own := k.splitPrivate(&r)
	if err := k.setPrivate(ctx, own); err != nil || len(r.Changes) == 0 {
		return err
	}
	if err := k.enqueue(ctx, r, nil); err != nil {
		return err
	}
	k.noteDeleted(ctx, r.Changes)
	return nil
}

// Uncommitted returns the transient attributes that this node has set for itself, and that are not committed yet. An empty value is a removal.
func (k *Manager) Uncommitted() map[string]string { return k.queue.uncommitted(time.Now()) }

// Outdates reports whether a plan for that revision may lack a change of this node's transient attributes that had to wait for a coordinator.
func (k *Manager) Outdates(revision uint64) bool {
	return k.queue.hasLate() || k.late.Load() > revision
}

// Seen returns the revision of the coordinator's last reply to a query or a change; 0 with release 852a561.
func (k *Manager) Seen() uint64 { return k.seen.Load() }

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
	if list, ok := k.queue.query(want); ok {
		return list, nil
	}
	// The local copy may lack commits, so a query waits for a coordinator for as long as its caller can.
	for {
		reply, err := attributesCall.Ask(ctx, k.node, request{Want: &want})
		if err == nil {
			k.seen.Store(reply.Revision)
			return reply.Attributes, nil
		}
		if k.node.CannotWait() && ctx.Err() == nil { // an operation that a stop has just canceled must not get the copy
			if last := k.node.LastKnown(); last != nil {
				return inCIB(last, want), nil
			}
			return nil, api.Errorf(api.CodeUnreachable, "", "%v", err)
		}
		if !clock.Sleep(ctx, tryPause) {
			return nil, api.Errorf(api.CodeNoCoordinator, "", "%v", err)
		}
	}
}

// Run sends due changes to the coordinator until the manager's context ends.
func (k *Manager) Run() {
	close(k.running)
	k.run(k.commit)
}

// End deletes the private attributes when the node has left the cluster.
func (k *Manager) End() error { return k.privates.clear() }
