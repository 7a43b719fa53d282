// Package overview gives a node's native agents a view of the cluster: it is the reading half of cluster.Host.
//
// The coordinator builds the overview from the latest committed state, on demand: a node starts requesting it when one of its agents first
// reads it. Requests are long polls, so a change reaches every node within one message's latency.
//
// What needs no plan (committed.go) is read from the local store on voters, and polled elsewhere. Samples are gathered on demand
// (samples.go).
package overview

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/scheduler"
	"paceline/agent/services/overview/summary"
	"paceline/agent/store"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
)

const (
	// longPollMax is when an unchanged overview is returned: well within nodeapi.Timeout.
	longPollMax = 2 * time.Second
	// pollPause separates two polls, to coalesce changes.
	pollPause = 50 * time.Millisecond
	// retryPause follows a failed poll.
	retryPause = 250 * time.Millisecond
	// staleAfter is how long a response counts as fresh: an election takes less.
	staleAfter = 5 * time.Second
	// rebuildFactor times the duration of a build passes before the next one: a large cluster's plan takes some 100 ms.
	rebuildFactor = 4
	// cacheTTL is how long the overview of an unchanged state is reused: rules may depend on the time.
	cacheTTL = time.Minute
)

var errNotCoordinator = errors.New("this node is not the coordinator")

// Node is what an Overview needs from its node.
type Node interface {
	nodeapi.Cluster
	Snapshot() store.Snapshot // the latest committed state known here; its CIB may be nil
	Voter() bool              // Snapshot follows every commit
	Epoch() int64             // changes with the configuration; 0: unknown
	CutOff() bool             // no coordinator renews this node's lease
	Leads() bool              // this node coordinates
}

// Config configures an Overview.
type Config struct {
	Name string // of this node
	Node Node
	// Changed returns a channel that is poked when Snapshot, View, Coordinator or Sites may answer differently, until ctx ends.
	Changed func(ctx context.Context) <-chan struct{}
	// Plan returns the plan of a committed state: the coordinator's own if it has one. A scheduler panic is an error.
	Plan func(ctx context.Context, snap store.Snapshot) (*scheduler.Result, error)
	// Sample returns the samples with a name that the agents of this node measure.
	Sample func(name string) ([]cluster.Sample, error)
	// Sites returns the cluster's site name and the state that other sites report. It may be nil.
	Sites func() (self string, others []cluster.Site)
	// Pair returns the state as this node sees it while it acts alone as one of a pair, or else nil, and Committed.PairCutOff. It may be nil.
	Pair func() (alone *cib.CIB, cutOff map[string]bool)
	// Alone returns what this node runs while it acts alone, or else nil, and the resources that may act on that. It may be nil.
	Alone  func() (*cluster.State, []string)
	Logger *slog.Logger
}

// Overview is what the agents of one node see.
type Overview struct {
	c      Config
	board  cluster.Board
	wanted chan struct{} // closed when an agent first reads the overview
	want   func()

	local    follower
	gathered gathered

	mu       sync.Mutex
	received clusterView // from the coordinator
	at       time.Time   // when the coordinator last confirmed it

	building  sync.Mutex  // held while a plan is awaited
	built     clusterView // built by this node as coordinator
	builtFrom *cib.CIB    // the state that built comes from
	builtAt   time.Time
	took      time.Duration
}

// pollRequest has the digest of the overview that the node already has.
type pollRequest struct {
	Seen string `json:"seen,omitempty"`
}

type clusterView struct {
	Digest    string             `json:"digest"`
	Nodes     []cluster.Node     `json:"nodes"`
	Instances []cluster.Instance `json:"instances"`
	Resources []cluster.Resource `json:"resources,omitempty"`
	Tickets   []cluster.Ticket   `json:"tickets,omitempty"`
	sites
}

// sites is the part of an overview that does not come from the CIB.
type sites struct {
	Site  string         `json:"site,omitempty"`
	Sites []cluster.Site `json:"sites,omitempty"`
}

// pollCall waits on the coordinator for an overview with another digest.
var pollCall = nodeapi.Call[pollRequest, clusterView]{Method: "POST", Path: "/node/v1/overview", Max: 8 << 20}

// New returns an overview that is empty until Run runs, and registers its handlers at s.
func New(c Config, s *nodeapi.Server) *Overview {
	o := &Overview{c: c, wanted: make(chan struct{})}
	o.want = sync.OnceFunc(func() { close(o.wanted) })
	o.local.committed.CutOff = true
	pollCall.Handle(s, o.handlePoll)
	sharedCall.Handle(s, o.handleShared)
	samplesCall.Handle(s, func(_ context.Context, _ peer.Identity, name string) ([]cluster.Sample, error) { return c.Sample(name) })
	configuredCall.Handle(s, o.handleConfigured)
	return o
}

// Now implements cluster.View.
func (o *Overview) Now() (cluster.State, <-chan struct{}) {
	o.want()
	return o.board.Now()
}

// Run keeps the overview up to date until ctx ends, as soon as an agent wants it.
func (o *Overview) Run(ctx context.Context) {
	if !clock.Wait(ctx, o.wanted) {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { o.pollLoop(ctx) })
	changed := o.c.Changed(ctx)
	tick := time.Tick(time.Second)
	for {
		o.publish()
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (o *Overview) pollLoop(ctx context.Context) {
	for ctx.Err() == nil {
		o.mu.Lock()
		seen := o.received.Digest
		o.mu.Unlock()
		pause := pollPause
		news, err := pollCall.Ask(ctx, o.c.Node, pollRequest{Seen: seen})
		if err != nil {
			o.c.Logger.Debug("the cluster view for resource agents is out of date", "err", err)
			pause = retryPause
		} else {
			o.mu.Lock()
			o.received, o.at = news, time.Now()
			o.mu.Unlock()
			o.publish()
		}
		clock.Sleep(ctx, pause)
	}
}

// publish combines the coordinator's overview with this node's membership view.
func (o *Overview) publish() {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := cluster.State{Self: o.c.Name, Fresh: !o.at.IsZero() && time.Since(o.at) < staleAfter, Instances: o.received.Instances, Resources: o.received.Resources}
	s.Tickets, s.Site, s.Sites = o.received.Tickets, o.received.Site, o.received.Sites
	s.Coordinator, _ = o.c.Node.Coordinator() // "" where there is none
	view := o.c.Node.View()
	withGossip := func(nodes []cluster.Node) (out []cluster.Node) {
		for _, n := range nodes {
			m, _ := view.Member(n.Name)
			n.Heard, n.Address = n.Name == o.c.Name || m.Alive(), m.Addr
			out = append(out, n)
		}
		return out
	}
	if s.Nodes = withGossip(o.received.Nodes); o.c.Alone != nil {
		if local, ids := o.c.Alone(); local != nil {
			alone := &cluster.State{Self: s.Self, Site: s.Site, Fresh: true, Nodes: withGossip(local.Nodes), Instances: local.Instances, Resources: local.Resources}
			s.Alone = map[string]*cluster.State{}
			for _, id := range ids {
				s.Alone[id] = alone
			}
		}
	}
	o.board.Set(s)
}

// handlePoll responds when the overview has changed, or after longPollMax.
func (o *Overview) handlePoll(ctx context.Context, _ peer.Identity, q pollRequest) (clusterView, error) {
	ctx, cancel := context.WithTimeout(ctx, longPollMax)
	defer cancel()
	changed := o.c.Changed(ctx)
	for {
		now, wait, err := o.build(ctx)
		if err != nil || now.Digest != q.Seen {
			return now, err
		}
		if !clock.Await(ctx, changed, wait) {
			return now, nil
		}
	}
}

// build returns the latest overview, shared by all requests. It may return the previous one; wait says when to call it again.
func (o *Overview) build(ctx context.Context) (now clusterView, wait time.Duration, err error) {
	o.building.Lock()
	defer o.building.Unlock()
	led := o.c.Node.Leads() // the state is authoritative only if this node leads before and after reading it
	var others sites
	if o.c.Sites != nil { // read before the state, which then includes their purges
		others.Site, others.Sites = o.c.Sites()
	}
	snap := o.c.Node.Snapshot()
	c := snap.CIB
	if c == nil || !led || !o.c.Node.Leads() {
		return clusterView{}, 0, errNotCoordinator
	}
	age := time.Since(o.builtAt)
	switch {
	case o.builtFrom == c && age < cacheTTL && reflect.DeepEqual(o.built.sites, others):
		return o.built, cacheTTL - age, nil
	case o.builtFrom != nil && age < rebuildFactor*o.took:
		return o.built, rebuildFactor*o.took - age, nil
	}
	began := time.Now()
	plan, err := o.c.Plan(ctx, snap)
	if err != nil {
		return clusterView{}, 0, err
	}
	if !o.c.Node.Leads() {
		return clusterView{}, 0, errNotCoordinator
	}
	made, err := viewOf(summary.Of(c, plan, began), others)
	if err != nil {
		return clusterView{}, 0, err
	}
	o.built, o.builtFrom, o.builtAt, o.took = made, c, time.Now(), time.Since(began)
	return o.built, cacheTTL, nil
}

// viewOf converts a state and computes its digest.
func viewOf(s cluster.State, others sites) (clusterView, error) {
	t := clusterView{Nodes: s.Nodes, Instances: s.Instances, Resources: s.Resources, Tickets: s.Tickets, sites: others}
	text, err := json.Marshal(t)
	if err != nil {
		return clusterView{}, err
	}
	sum := sha256.Sum256(text)
	t.Digest = hex.EncodeToString(sum[:8])
	return t, nil
}
