// Package reach tests whether this node reaches the networks of the virtual IPs, and publishes the result (settings.LinkReport).
//
// Guarantees: a node reports an outage only after several rounds in which no neighbor has answered ARP or neighbor discovery. Another node
// confirms it only with a reply that it has received since. The scheduler acts only on confirmed outages, so a failure that affects all
// nodes moves nothing.
//
// It also defends the addresses that are safe to duplicate, so that a peer without a coordinator can tell this node from one that hangs.
package reach

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/store"
	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

const (
	// fastRound is the interval of the tests if addresses are safe to duplicate. Otherwise a move may restart a database, and slowRound applies.
	fastRound, slowRound = 500 * time.Millisecond, 2 * time.Second
	// patienceMin is the least number of unanswered rounds that make an outage.
	patienceMin = 3
	// Interfaces and routes are read at least surveyInterval apart, and for at most one part in surveyShare of the time.
	surveyInterval, surveyShare = 10 * time.Second, 200
)

// Config configures a Service.
type Config struct {
	ID      string // of this node
	Store   *store.Store
	Segment cluster.Segment // nil if this node has no agent for addresses
	// Voter reports whether Store follows the commits, and Connected whether this node has a coordinator.
	Voter, Connected func() bool
	// Publish sets facts.Network without waiting.
	Publish func(ctx context.Context, value string) error
	// Claimed is called when a peer announces the address of a resource that is on this node.
	Claimed func(ctx context.Context, resource string)
}

// Service is the shell around the links.
type Service struct {
	c Config

	mu    sync.Mutex
	peers map[string]string

	// The other fields belong to Run.
	revision  uint64
	surveyDue time.Time
	round     time.Duration
	located   map[[2]string]cluster.Link // by the parameters ip and nic
	order     []cluster.Link
	links     map[cluster.Link]*link
	except    []netip.Addr                 // the virtual IPs
	declared  map[string]map[string]string // parameters of the addresses to defend, by resource
	published bool
}

// New returns a Service that is idle until Run is called.
func New(c Config) *Service { return &Service{c: c, peers: map[string]string{}} }

// Peers returns the IDs of the other nodes by MAC address. It includes nodes that have lost their attributes since.
func (s *Service) Peers() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.peers)
}

// Run works until ctx ends.
func (s *Service) Run(ctx context.Context) {
	commits := s.c.Store.Watch(ctx)
	var d defense
	defer d.stop()
	for open := s.c.Segment != nil; open; {
		began := time.Now()
		if snap := s.c.Store.Snapshot(); snap.CIB != nil && snap.CIB.NodeByID(s.c.ID) != nil {
			if snap.ConfigRevision != s.revision || began.After(s.surveyDue) && len(s.except) > 0 {
				s.revision = snap.ConfigRevision
				s.survey(ctx, snap.CIB)
			}
			others := s.readReports(snap.CIB)
			d.update(ctx, s.c, s.declared, lists.SortedKeys(s.Peers()))
			s.test(ctx, snap.CIB, others)
		}
		if len(s.except) > 0 {
			open = clock.Sleep(ctx, s.round-time.Since(began)) && ctx.Err() == nil
			continue
		}
		_, open = <-commits // it closes when ctx ends
	}
}

// survey finds the links of the configured addresses.
func (s *Service) survey(ctx context.Context, c *cib.CIB) {
	began, known, pair, conf := time.Now(), s.links, settings.PairOf(c), settings.Of(&c.Configuration)
	s.order, s.links, s.except, s.declared, s.round = nil, map[cluster.Link]*link{}, nil, map[string]map[string]string{}, slowRound
	addresses := lists.WithoutFunc(c.Primitives(), func(r *cib.Resource) bool {
		return !conf.HoldsAddress(r) && (conf.Agent(r).String() != "ocf:paceline:postgres" || conf.Params(r)["ip"] == "")
	})
	if len(addresses) == 0 || len(c.Configuration.Nodes) < 2 {
		return
	}
	full := began.After(s.surveyDue)
	if full {
		s.located = map[[2]string]cluster.Link{}
	}
	parameters := scheduler.ReadParameters(c, began)
	for _, r := range addresses {
		params := parameters.On(r, c.NodeByID(s.c.ID).Uname)
		ip, _ := netip.ParseAddr(params["ip"]) // an invalid address has no link
		s.except = append(s.except, ip.WithZone(""))
		key := [2]string{params["ip"], params["nic"]}
		if s.located[key] == nil {
			s.located[key] = s.c.Segment.LinkOf(params)
		}
		at := s.located[key]
		if at == nil {
			continue
		}
		if s.links[at] == nil {
			l := cmp.Or(known[at], &link{})
			l.Name, l.Resources, s.links[at], s.order = at.Name(), nil, l, append(s.order, at)
		}
		s.links[at].Resources = append(s.links[at].Resources, r.ID)
		if pair.Active() && slices.Contains(pair.IDs(), r.ID) {
			s.declared[r.ID], s.round = params, fastRound
		}
	}
	for at, l := range s.links {
		l.MACs, l.Address, l.gateways = at.Describe(s.except)
		l.patience = max(patienceMin, int(settings.NodeTimeout(c)/s.round))
	}
	if full {
		s.surveyDue = began.Add(min(max(surveyInterval, surveyShare*time.Since(began)), time.Hour))
	}
	for at, l := range s.links {
		if l.Obstacle = ""; len(s.declared) > 0 && len(l.gateways) > 0 && l.misses == 0 {
			if err := at.ReachGateway(ctx, s.except); err != nil {
				l.Obstacle = err.Error()
			}
		}
	}
}

// readReports returns the reports of the other nodes that are online, and records the MAC addresses of all.
func (s *Service) readReports(c *cib.CIB) (out []settings.LinkReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range c.Status.Nodes {
		if st.ID == s.c.ID || len(s.links) == 0 {
			continue
		}
		for _, r := range settings.LinkReports(st) {
			for _, mac := range r.MACs {
				s.peers[mac] = st.ID
			}
			if settings.Online(st) {
				out = append(out, r)
			}
		}
	}
	return out
}

// test runs one round on all links, and publishes what has changed.
func (s *Service) test(ctx context.Context, c *cib.CIB, all []settings.LinkReport) {
	if !s.c.Voter() { // it cannot read the other reports, and withdraws its own
		s.published = s.published && s.c.Publish(ctx, "") != nil
		return
	}
	if !s.c.Connected() { // an outage would be over by the time that it is committed
		for _, l := range s.links {
			l.misses = 0
		}
		return
	}
	reports := make([]settings.LinkReport, len(s.order))
	parallel.Each(s.order, func(i int, at cluster.Link) {
		l := s.links[at]
		others := lists.Filter(all, func(o settings.LinkReport) bool { return slices.Contains(o.Resources, l.Resources[0]) })
		targets, mac := l.targets(others, at.Neighbors, s.except)
		l.record(targets, at.Ask(ctx, l.Address, targets, mac, s.round*9/10), others, rand.Text()[:8])
		reports[i] = l.LinkReport
	})
	var text []byte
	if len(reports) > 0 {
		text, _ = json.Marshal(reports) // cannot fail for this type
	}
	if s.published = len(reports) > 0; string(text) != facts.Network.Of(c.NodeState(s.c.ID)) && s.c.Connected() {
		_ = s.c.Publish(ctx, string(text)) // the next round repeats it
	}
}

// defense runs cluster.Segment.DefendAddress for some addresses.
type defense struct {
	addresses map[string]map[string]string
	peers     []string
	cancel    context.CancelFunc
	wg        sync.WaitGroup
}

func (d *defense) update(ctx context.Context, c Config, addresses map[string]map[string]string, peers []string) {
	if reflect.DeepEqual(addresses, d.addresses) && slices.Equal(peers, d.peers) {
		return
	}
	d.stop()
	d.addresses, d.peers = addresses, peers
	ctx, d.cancel = context.WithCancel(ctx)
	for id, params := range addresses {
		d.wg.Go(func() {
			for ctx.Err() == nil {
				_ = c.Segment.DefendAddress(ctx, params, peers, func() { c.Claimed(ctx, id) }) // it fails when the link goes down
				clock.Sleep(ctx, fastRound)
			}
		})
	}
}

func (d *defense) stop() {
	if d.cancel != nil {
		d.cancel()
	}
	d.wg.Wait()
}
