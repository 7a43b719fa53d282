package alerts

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/store"
	"paceline/agent/sys/durable"
	"paceline/resources/host/clock"
	"paceline/resources/host/secret"
	"paceline/resources/host/statefile"
	"paceline/resources/host/watch"
)

// Config configures Alerts.
type Config struct {
	Name, ID string // of this node
	Cluster  string
	Version  string // of this paceline
	File     string // persists the queue across restarts
	Tools    string // directory of the tools that alert agents call (crm_attribute etc.); first in their PATH
	Socket   string // the API socket for those tools
	Node     nodeapi.Cluster
	Secrets  secret.Store    // may be nil
	Given    func() []string // the secrets of the node's resources; may be nil
	// Follow streams the store's commits. Changed signals a possible change of coordinator or membership.
	Follow  func(ctx context.Context) <-chan []store.Snapshot
	Changed func(ctx context.Context) <-chan struct{}
	// Status returns the cluster's status; it is called only on the coordinator.
	Status func(ctx context.Context) (*api.Status, error)
	Logger *slog.Logger

	// Variables returns the operator's environment variables for alert agents; it may be nil.
	Variables func() map[string]string
}

// Alerts is one node's alert service.
type Alerts struct {
	c   Config
	out deliverer

	mu        sync.Mutex
	q         queue
	receivers []Receiver
	revision  uint64             // of the latest state, which receivers come from
	config    uint64             // revision of their configuration
	senders   map[string]*sender // by receiver key; empty on a follower
	leads     bool
	resign    context.CancelFunc // cancels the coordinator's work; nil on a follower
	peers     map[string]*follower

	dirty chan struct{} // capacity 1: the file is out of date
	wg    sync.WaitGroup
}

// New registers the service's handlers at s. Nothing else happens before Run.
func New(c Config, s *nodeapi.Server) *Alerts {
	a := &Alerts{c: c, senders: map[string]*sender{}, peers: map[string]*follower{}, dirty: make(chan struct{}, 1)}
	a.out = &dispatcher{c: c}
	a.load()
	a.serve(s)
	return a
}

// Run queues the events of commits, and delivers them while this node is the coordinator, until ctx ends.
func (a *Alerts) Run(ctx context.Context) {
	defer a.wg.Wait()
	a.wg.Go(func() { a.persistLoop(ctx) })
	commits, changed := a.c.Follow(ctx), a.c.Changed(ctx)
	for {
		select {
		case <-ctx.Done():
			a.stopSenders()
			return
		case steps, ok := <-commits:
			if !ok {
				commits = nil
				continue
			}
			a.applyCommits(ctx, steps)
		case <-changed:
			// A new coordinator's store has all earlier commits: queue their events before delivering.
			select {
			case steps := <-commits:
				a.applyCommits(ctx, steps)
			default:
			}
		}
		a.updateRole(ctx)
	}
}

func (a *Alerts) applyCommits(ctx context.Context, steps []store.Snapshot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	news := false
	for _, s := range steps {
		if s.CIB == nil {
			continue
		}
		at := s.Time
		if at.Unix() <= 0 {
			at = time.Now()
		}
		news = a.q.applyCommit(s.Revision, at, s.CIB) || news
		a.revision = s.Revision
		if s.ConfigRevision == a.config && a.receivers != nil {
			continue
		}
		a.config = s.ConfigRevision
		if next := Receivers(&s.CIB.Configuration); a.receivers == nil || !reflect.DeepEqual(next, a.receivers) {
			a.receivers = append([]Receiver{}, next...)
			a.q.retain(a.receivers)
			a.syncSenders(ctx)
		}
	}
	if news {
		a.markDirty()
		for _, s := range a.senders {
			s.poke()
		}
	}
}

// updateRole starts delivery when this node becomes the coordinator, and stops it when the node steps down.
func (a *Alerts) updateRole(ctx context.Context) {
	name, err := a.c.Node.Coordinator()
	here := err == nil && name == a.c.Name
	a.mu.Lock()
	was, quiet := a.leads, len(a.receivers) == 0
	a.mu.Unlock()
	switch {
	case here && !was:
		var others []state
		if !quiet {
			others = a.fetchQueues(ctx)
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.q.rewind(a.revision)
		for _, o := range others {
			a.q.merge(o)
		}
		a.leads, a.q.Current = true, true
		a.syncSenders(ctx)
		term, resign := context.WithCancel(ctx)
		a.resign = resign
		a.wg.Go(func() { a.watchFindings(term) })
	case !here && was:
		a.stopSenders()
	case here:
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pushToNewPeers(ctx)
	}
}

// syncSenders runs one sender per receiver on the coordinator. The caller holds the lock.
func (a *Alerts) syncSenders(ctx context.Context) {
	if !a.leads {
		return
	}
	known := map[string]bool{}
	for _, r := range a.receivers {
		known[r.Key] = true
		if s := a.senders[r.Key]; s != nil {
			s.to = r
			s.poke()
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		s := &sender{a: a, key: r.Key, to: r, kick: make(chan struct{}, 1), stop: stop}
		a.senders[r.Key] = s
		a.wg.Go(func() { s.run(ctx) })
	}
	for key, s := range a.senders {
		if !known[key] {
			s.stop()
			delete(a.senders, key)
		}
	}
}

func (a *Alerts) stopSenders() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leads = false
	if a.resign != nil {
		a.resign()
		a.resign = nil
	}
	for _, s := range a.senders {
		s.stop()
	}
	clear(a.senders)
}

// saved is the file's content. A node that leaves its cluster gets a new ID, which invalidates the file.
type saved struct {
	ID string `json:"id"`
	state
}

func (a *Alerts) load() {
	var s saved
	err := durable.ReadJSON(a.c.File, &s)
	switch {
	case err == nil && s.ID == a.c.ID:
		a.q.state, a.q.Current = s.state, false
	case statefile.IsFailure(err):
		a.c.Logger.Warn("alerts queued on this node are lost, unless another node has them", "err", err)
	}
}

func (a *Alerts) markDirty() { watch.Wake(a.dirty) }

// persistLoop writes the queue to the file after changes, at most once per persistInterval.
func (a *Alerts) persistLoop(ctx context.Context) {
	for clock.Wait(ctx, a.dirty) {
		a.mu.Lock()
		s := saved{a.c.ID, a.q.snapshot()}
		a.mu.Unlock()
		if err := durable.WriteJSON(a.c.File, 0o600, s); err != nil {
			a.c.Logger.Warn("queued alerts would be lost if all nodes restarted", "err", err)
		}
		if !clock.Sleep(ctx, persistInterval) {
			return
		}
	}
}
