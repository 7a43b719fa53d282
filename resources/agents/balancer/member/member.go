// Package member is the native agent ocf:paceline:member: while it runs, the node is a backend of a balancer or of DNS names, and its stop
// drains the node. It belongs in a cloned group, after the service.
//
// Guarantees: new connections arrive from the end of start until stop begins; stop returns once resolver caches have expired and all
// connections are idle, or the drain time is over; a node without a coordinator does not wait.
//
// Tested in network namespaces, and in the lab with real clusters.
package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"paceline/resources"
	"paceline/resources/agents/balancer/dataplane"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
	"paceline/resources/plugin"
)

var Agent = supervisor.Builtin(pool.MemberType)

const (
	// idle is how long a connection must be inactive before a drain ignores it.
	idle = 5 * time.Second
	// notice is how long the other backends know of a drain before the holder does. A holder that has taken over sends them the packets of
	// connections that it does not know, and a backend that is not prepared for that resets them.
	notice = 500 * time.Millisecond
	// settle is the minimum drain: until the balancer knows of it and packets in flight have arrived.
	settle = time.Second
	// pollInterval is the pause between two counts of connections.
	pollInterval = 250 * time.Millisecond
	// linger is how long after its stop a node still accepts packets of known connections, while the service stops.
	linger = pool.Linger + 5*time.Second
	// updateTimeout bounds a background update of the backend's state.
	updateTimeout = 10 * time.Second
	// retry is the pause after a failure.
	retry = time.Second
	// steps is the number of steps in a slow start.
	steps = 10
)

// member holds the agent's parameters.
type member struct {
	Balancer  string        `ra:"balancer" short:"Name of the ocf:paceline:balancer resource that sends connections to this node"`
	Weight    int           `ra:"weight,reloadable" default:"100" min:"0" max:"256" short:"Share of new connections, relative to the other backends; 0 means none"`
	SlowStart time.Duration `ra:"slow_start,reloadable" default:"0s" short:"Time over which the share ramps up to the full weight after a start"`
	Drain     time.Duration `ra:"drain,reloadable" default:"30s" short:"Maximum time that a stop waits for connections to close; connections idle for 5 s are not waited for"`
	Health    int           `ra:"health_port" default:"0" min:"0" max:"65535" short:"Health check port for external load balancers such as HAProxy; 0 disables it" long:"HTTP checks get status 200 or 503. HAProxy's agent-check gets up with the current share, or drain."`
	Needs     string        `ra:"needs,reloadable" short:"Node attribute that this backend depends on: its weight is 0 while the attribute is 0 or missing" long:"For example the attribute of an ocf:paceline:check. Established TCP connections stay, UDP flows move, and health_port reports the backend as draining. The service is not restarted."`
	Ports     string        `ra:"ports" short:"Ports whose connections are drained before a stop; by default the balancer's ports"`

	r *Runner
}

// Validate checks that the backend can get traffic. Whether a DNS name points to it is only known at start.
func (m *member) Validate(context.Context) error {
	if m.Balancer == "" && m.Health == 0 && m.r.host == nil {
		return plugin.Errorf(plugin.NotConfigured, "neither balancer nor health_port is set, so this backend would get no traffic")
	}
	if m.Needs != "" && m.Balancer == "" && m.Health == 0 {
		return plugin.Errorf(plugin.NotConfigured, "parameter needs: requires balancer or health_port; it has no effect on DNS names")
	}
	if strings.ContainsFunc(m.Needs, unicode.IsSpace) {
		return plugin.Errorf(plugin.NotConfigured, "parameter needs: %q is not the name of one node attribute", m.Needs)
	}
	if m.Ports == "" {
		return nil
	}
	if _, err := pool.ReadPorts(m.Ports, ""); err != nil {
		return plugin.Errorf(plugin.NotConfigured, "parameter %v", err)
	}
	return nil
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	host   cluster.Host
	notes  native.Notes
	kernel dataplane.Kernel
	log    *slog.Logger
	loops  supervisor.Supervisor[*instance]
	expiry dataplane.Expiry
	linger time.Duration // tests shorten it
}

// New creates the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{host: c.Host, notes: native.NewNotes(c.RunDir, "member"), log: supervisor.Logger(c.Logger), linger: linger}
	r.Agent = plugin.NewWith(plugin.Info{
		Name: Agent.Type, Version: "1.0", Short: "Makes the node a backend of a load balancer or DNS name, and drains it before a stop",
		Long: "Put this resource after the service in a cloned group. The node receives new connections from the end of the start operation until the stop " +
			"operation begins. The stop drains the node: it waits for open connections to close and, if an ocf:paceline:dns name points to the node, for " +
			"resolver caches to expire. Set the stop timeout higher than drain. This agent runs only inside the paceline daemon.",
		Timeouts: map[string]time.Duration{resources.Start: time.Minute, resources.Stop: 2 * time.Minute},
	}, func(m *member) { m.r = r })
	return r
}

// instance is the state of a member that runs on this node.
type instance struct {
	resource string
	node     string

	mu      sync.Mutex // guards the fields below
	m       member
	began   time.Time // start of the slow start; zero once it is over
	notice  bool
	leaving bool
	unmet   bool // the attribute that needs names is 0 or missing
	left    int  // open connections while draining
	last    *dataplane.Member
	health  *health // nil without a health port
	err     error
}

func (m *member) newInstance(req resources.Request) *instance {
	return &instance{resource: req.Resource, node: req.Node, m: *m}
}

// note is what a start records for a restarted daemon.
type note struct {
	Balancer string
	Address  netip.Addr // of the balancer
}

func (m *member) Start(ctx context.Context) error {
	if m.r.host == nil {
		return plugin.Errorf(plugin.NotInstalled, "the member agent runs only inside the paceline daemon, which registers it with the balancer")
	}
	if m.Balancer == "" && m.Health == 0 {
		if err := m.r.awaitName(ctx); err != nil {
			return err
		}
	}
	plugin.Doing(ctx, "waiting for balancer %s to appear in the configuration", m.Balancer)
	for m.Balancer != "" {
		facts, changed := pool.Watch(m.r.host, m.Balancer)
		if facts.Balancer != nil && !facts.CutOff { // a coordinator has ordered this start, so CutOff will clear in a moment
			break
		}
		if !clock.Wait(ctx, changed) {
			if facts.Balancer != nil {
				return errors.New("this node is isolated from the cluster and cannot register as a backend")
			}
			return fmt.Errorf("balancer %s is not in the configuration: the balancer parameter must name an ocf:paceline:balancer resource", m.Balancer)
		}
	}
	req := plugin.Request(ctx)
	s := m.newInstance(req)
	if m.SlowStart > 0 {
		s.began = time.Now()
	}
	plugin.Doing(ctx, "notifying balancer %s", m.Balancer)
	m.r.expiry.Cancel(req.Resource)
	if err := m.r.reconcile(ctx, s); err != nil {
		s.closeHealth() // no stop would find it
		return err
	}
	m.r.supervise(ctx, s)
	return nil
}

// reconcile updates the rules and the backend's node attribute, and records the result.
func (r *Runner) reconcile(ctx context.Context, s *instance) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil { // a stop may have closed the health port and deregistered the backend
		return ctx.Err()
	}
	s.err = r.apply(ctx, s)
	return s.err
}

func (r *Runner) apply(ctx context.Context, s *instance) error {
	state, _ := r.host.Committed()
	if !state.CutOffFor(cluster.Base(s.resource)) {
		s.updateNeeds(state)
	}
	if err := s.updateHealth(); err != nil {
		return err
	}
	if s.m.Balancer == "" {
		return r.notes.Save(s.resource, note{})
	}
	facts := pool.FactsOf(state, s.m.Balancer)
	if facts.Balancer == nil || facts.CutOff {
		return nil // keep the current state
	}
	service, err := pool.ReadService(facts.Balancer)
	if err != nil {
		return fmt.Errorf("balancer %s: parameter %w", s.m.Balancer, err)
	}
	link, self, err := dataplane.BackendAddress(service)
	if err != nil {
		return err
	}
	want := dataplane.Member{Balancer: s.m.Balancer, Service: service, Link: link.Attrs().Index, Self: self}
	attr := pool.Member{Address: self, Weight: s.weight(time.Now()), Leaving: s.leaving, Notice: s.notice, Left: s.left}
	others := slices.DeleteFunc(facts.Members(service.Address), func(m pool.Member) bool { return m.Address == self })
	for _, m := range others {
		if m.Leaving || m.Notice {
			want.Draining = append(want.Draining, m.Address)
		}
	}
	if s.leaving {
		want.Draining = append(want.Draining, self)
	}
	if !attr.Takes() {
		want.Instead = pool.Substitute(s.node, others)
	}
	if !service.NAT {
		if want.Gate, err = dataplane.NeedsGate(service.Address); err != nil {
			r.log.Warn("cannot tell whether the firewall applies to the balancer's clients", "res", s.resource, "err", err)
			want.Gate = s.last != nil && s.last.Gate
		}
	}
	if s.last == nil || !reflect.DeepEqual(*s.last, want) {
		if err := r.notes.Save(s.resource, note{s.m.Balancer, service.Address}); err != nil {
			return err
		}
		if !service.NAT { // with NAT, backends need no rules
			if err := r.kernel.SetMember(want); err != nil {
				return err
			}
			if s.last == nil || !slices.Equal(s.last.Service.Ports, service.Ports) {
				if err := dataplane.AdoptFlows(service); err != nil {
					r.log.Warn("UDP senders that began before the backend may not be served", "res", s.resource, "err", err)
				}
			}
		}
		s.last = &want
	}
	if s.unmet {
		attr.Unmet = s.m.Needs
	}
	attr.Exposed = want.Gate && !r.kernel.CanGate(service.Address)
	copy(attr.MAC[:], link.Attrs().HardwareAddr)
	attr.MTU, attr.Strict = link.Attrs().MTU, !service.NAT && dataplane.HasStrictRPFilter(link, service.Address)
	if text := attr.String(); facts.Attributes[s.node] != text {
		return r.host.SetTransient(ctx, s.node, pool.Attribute(s.m.Balancer), text)
	}
	return nil
}

// updateNeeds reads the attribute that the backend depends on. A slow start begins when it is met.
func (s *instance) updateNeeds(state cluster.Committed) {
	value := state.Attributes[s.m.Needs][s.node]
	unmet := s.m.Needs != "" && (value == "" || value == "0")
	if s.unmet && !unmet && s.m.SlowStart > 0 {
		s.began = time.Now()
	}
	s.unmet = unmet
}

// updateHealth opens the health port, if there is one, and sets its answer.
func (s *instance) updateHealth() (err error) {
	if s.m.Health == 0 {
		return nil
	}
	if s.health == nil {
		if s.health, err = openHealth(s.m.Health); err != nil {
			return err
		}
	}
	percent := 0
	if !s.leaving && !s.unmet && s.m.Weight > 0 {
		percent = max(1, 100*s.weight(time.Now())/s.m.Weight)
	}
	s.health.percent.Store(int32(percent))
	return nil
}

func (s *instance) closeHealth() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.health != nil {
		s.health.Close()
		s.health = nil
	}
}

// weight returns the current weight, which ramps up during a slow start.
func (s *instance) weight(now time.Time) int {
	if s.unmet {
		s.began = time.Time{}
		return 0
	}
	if s.began.IsZero() || s.m.Weight == 0 {
		return s.m.Weight
	}
	step := 1 + int(steps*now.Sub(s.began)/max(s.m.SlowStart, 1))
	if step >= steps {
		s.began = time.Time{}
		return s.m.Weight
	}
	return max(1, s.m.Weight*step/steps)
}

// supervise keeps the backend registered until it is stopped.
func (r *Runner) supervise(ctx context.Context, s *instance) {
	balancer := s.m.Balancer // not reloadable; Reload writes s.m concurrently
	r.loops.Start(ctx, s.resource, s, func(ctx context.Context) {
		var firewall <-chan struct{}
		if balancer != "" {
			var err error
			if firewall, err = dataplane.WatchRuleset(ctx); err != nil {
				r.log.Warn("a change of the firewall is noticed only when the pool changes", "res", s.resource, "err", err)
			}
		}
		for ctx.Err() == nil {
			_, changed := pool.Watch(r.host, balancer) // subscribe first, so that no change is missed
			updateCtx, done := context.WithTimeout(ctx, updateTimeout)
			err := r.reconcile(updateCtx, s)
			done()
			var again <-chan time.Time
			s.mu.Lock()
			if !s.began.IsZero() {
				again = time.After(s.m.SlowStart / steps)
			}
			s.mu.Unlock()
			if watch.Failed(ctx, err) {
				r.log.Warn("cannot update the backend's state; the balancer may use stale values", "res", s.resource, "err", err)
				again = time.After(retry)
			}
			select {
			case <-ctx.Done():
			case <-changed:
			case <-firewall:
			case <-again:
			}
		}
	})
}

// Stop stops new connections, waits until the open ones are idle, and deregisters the backend.
func (m *member) Stop(ctx context.Context) error {
	req := plugin.Request(ctx)
	var n note
	m.r.notes.Load(req.Resource, &n)
	if m.r.host != nil {
		s := m.r.loops.Cancel(req.Resource)
		if s == nil { // the daemon has restarted
			s = m.newInstance(req)
		}
		plugin.Doing(ctx, "notifying balancer %s", m.Balancer)
		if m.r.announce(ctx, s, &s.notice) {
			clock.Sleep(ctx, min(notice, req.Timeout/4))
		}
		m.r.announce(ctx, s, &s.leaving)
		m.drain(ctx, s)
		s.closeHealth()
		if m.Balancer == "" {
			return m.r.notes.Forget(req.Resource)
		}
		if err := m.r.host.SetTransient(ctx, req.Node, pool.Attribute(m.Balancer), ""); err != nil { // the attribute also goes when the node leaves
			m.r.log.Warn("cannot deregister the backend; the balancer still sees it as draining", "res", req.Resource, "err", err)
		}
		m.r.retire(s, n)
	} else if n.Address.IsValid() {
		if err := m.r.kernel.RemoveMember(n.Balancer, n.Address); err != nil {
			return err
		}
	}
	return m.r.notes.Forget(req.Resource)
}

// announce sets a stage of the stop and publishes it. It reports whether other backends have to act on it.
func (r *Runner) announce(ctx context.Context, s *instance, stage *bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	*stage = true
	if s.err = r.apply(ctx, s); s.err != nil {
		r.log.Warn("cannot notify the balancer that the backend is draining", "res", s.resource, "err", s.err)
	}
	facts, _ := pool.Watch(r.host, s.m.Balancer)
	return s.last != nil && !s.last.Service.NAT && !facts.CutOff
}

// drain waits until connections are idle and resolver caches have expired.
func (m *member) drain(ctx context.Context, s *instance) {
	service := pool.Service{}
	if s.last != nil {
		service = s.last.Service
	}
	if m.Ports != "" {
		service.Ports, _ = pool.ReadPorts(m.Ports, "") // checked by Validate
	}
	if facts, _ := pool.Watch(m.r.host, m.Balancer); facts.CutOff {
		return // an isolated node must stop its resources in time, and cannot hand over its clients
	}
	cached := m.r.dnsDrainTime(ctx, s.resource)
	began := time.Now()
	least, most := max(settle, cached), max(m.Drain, cached)
	if deadline, ok := ctx.Deadline(); ok { // leave time for the rest: a failed stop gets the node fenced
		most = min(most, deadline.Sub(began)*3/4)
	}
	if m.Health != 0 {
		least = max(least, minHealthDrain)
	}
	for reported := began; time.Since(began) < most; {
		if facts, _ := pool.Watch(m.r.host, m.Balancer); facts.CutOff {
			return
		}
		all, moving, err := dataplane.CountConnections(service, idle)
		if err != nil {
			m.r.log.Warn("cannot count connections; not waiting for them to close", "res", s.resource, "err", err)
			return
		}
		if moving == 0 && time.Since(began) > least {
			return
		}
		if all != s.left && time.Since(reported) > settle { // progress for status
			s.mu.Lock()
			s.left = all
			s.mu.Unlock()
			if err := m.r.reconcile(ctx, s); err != nil {
				m.r.log.Warn("cannot report the progress of the drain", "res", s.resource, "err", err)
			}
			reported = time.Now()
		}
		if time.Since(began) < cached {
			plugin.Doing(ctx, "waiting for this node's address to expire from resolver caches")
		} else {
			plugin.Doing(ctx, "waiting for connections to close: %d open, %d active", all, moving)
		}
		if !clock.Sleep(ctx, pollInterval) {
			return
		}
	}
}

// retire lets the last packets pass while the service stops, then removes the rules unless the member was started again.
func (r *Runner) retire(s *instance, n note) {
	if s.last != nil && !s.last.Service.NAT {
		last := *s.last
		last.Closed = true
		if err := r.kernel.SetMember(last); err != nil {
			r.log.Warn("cannot remove the backend's nftables rules", "res", s.resource, "err", err)
		}
	}
	if !n.Address.IsValid() {
		return
	}
	r.expiry.After(s.resource, r.linger, func() {
		if err := r.kernel.RemoveMember(n.Balancer, n.Address); err != nil {
			r.log.Warn("cannot remove the backend's unused nftables rules", "res", s.resource, "err", err)
		}
	})
}

// Monitor reports whether the node is in the pool.
func (m *member) Monitor(ctx context.Context) (plugin.State, error) {
	req := plugin.Request(ctx)
	var n note
	if !m.r.notes.Load(req.Resource, &n) {
		return plugin.Stopped, nil
	}
	s := m.r.loops.Get(req.Resource)
	if s == nil {
		if m.r.host != nil && req.Operation == resources.Monitor { // the daemon has restarted
			m.r.supervise(ctx, m.newInstance(req))
		}
		return plugin.Running, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil || s.last == nil || s.last.Service.NAT {
		return plugin.Running, s.err
	}
	there, err := m.r.kernel.HasMember(n.Balancer, n.Address)
	if err == nil && !there {
		err = fmt.Errorf("the nftables rules with which this node serves %s were removed outside the cluster", n.Address)
	}
	return plugin.Running, err
}

// Reload applies changed parameters, such as the weight.
func (m *member) Reload(ctx context.Context) error {
	req := plugin.Request(ctx)
	s := m.r.loops.Get(req.Resource)
	if s == nil {
		if m.r.host == nil {
			return plugin.Errorf(plugin.NotInstalled, "the member agent runs only inside the paceline daemon, which registers it with the balancer")
		}
		m.r.supervise(ctx, m.newInstance(req))
		return nil
	}
	s.mu.Lock()
	s.m = *m
	s.mu.Unlock()
	return m.r.reconcile(ctx, s)
}

// Close stops the background loops. The rules stay, and the node stays in the pool.
func (r *Runner) Close() {
	for _, s := range r.loops.Close() {
		s.closeHealth()
	}
	r.expiry.Close()
	r.kernel.Close()
}

// Risks implements extension.ChangeReviewer.
func (*Runner) Risks(c cluster.Change) []string {
	if name := c.Next["balancer"]; name != "" && name != c.Old["balancer"] && !c.Configured(name) {
		return []string{fmt.Sprintf("%s would fail to start: there is no balancer %s", c.Resource, name)}
	}
	return nil
}

// Maintain implements extension.Maintainer.
func (r *Runner) Maintain(ctx context.Context) {
	r.kernel.Maintain(ctx, dataplane.Members, func(balancer string) bool {
		return slices.ContainsFunc(r.notes.Resources(), func(id string) bool {
			var n note
			return r.notes.Load(id, &n) && n.Balancer == balancer
		})
	}, r.log)
}
