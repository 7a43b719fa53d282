// Package pair runs the resources that are declared safe-to-duplicate on a node without fencing, while it has no coordinator.
// It is the only exception to safety rules 1, 2, 6 and 10.
//
// Guarantees: nothing is committed, and only declared resources are started. An address is started only after probes have found its link
// up, a gateway responding and no other owner but a peer that hangs.
// Nothing begins once a coordinator has a session. All operations go through the executor, so
// the next coordinator learns of them, and stops a second copy. The holder then announces its addresses.
//
// plan.go turns the last committed configuration into a plan for this node, isolation.go and core.go decide, and this file carries that out.
package pair

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/services/overview/summary"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
	"paceline/resources/host/watch"
)

const (
	// activePoll is the interval of the loop without a coordinator, and idlePoll with one. Nothing signals a change of the executor's state.
	activePoll, idlePoll = 50 * time.Millisecond, time.Second
	// planLifetime is how long a plan is reused for the same input: rules may depend on the time.
	planLifetime = 5 * time.Second
	// probeTimeout bounds a probe. Reading a full BGP table for the gateway takes seconds.
	probeTimeout = 15 * time.Second
)

// Node is what a Pair needs from its node.
type Node interface {
	State() *cib.CIB // the latest committed state known here; may be nil
	View() membership.View
	Coordinator() (string, error)
	Voter() bool
}

// Config configures a Pair.
type Config struct {
	ID, Boot string // of this node
	Node     Node
	Exec     *executor.Executor
	Store    *store.Store
	// Segment probes and announces addresses; nil if this node has no agent for that.
	Segment cluster.Segment
	// Peers returns the IDs of the other nodes by MAC address.
	Peers func() map[string]string
	// Attributes returns this node's transient attributes that are not committed yet.
	Attributes    func() map[string]string
	Lease, Detect time.Duration // the node lease, and gossip's failure detection time
	// Changed returns a channel that is poked when Node may answer differently. Notify is called when Report has changed.
	Changed func(ctx context.Context) <-chan struct{}
	Notify  func()
	Logger  *slog.Logger
}

// Report is the state of a node of a pair. It is never modified.
type Report struct {
	// Declared are the resources that this node runs without a coordinator; none if it is not one of a pair.
	Declared []string
	// Starting is set until this daemon first has a coordinator, or acts alone. The peer may have failed long ago.
	Starting bool
	// Alone is the cluster state as this node sees it while it acts without a coordinator; nil otherwise.
	Alone *cib.CIB
	// Overview is the same for agents.
	Overview *cluster.State
	// Attributes are the transient attributes that this node has set since it lost its coordinator.
	Attributes map[string]string
	// Waiting says, by unit, why a node that is alone does not run it. Conflicts says who else responds for one that it holds.
	Waiting, Conflicts map[string]string
}

// Pair is the shell around a Core.
type Pair struct {
	c       Config
	report  atomic.Pointer[Report]
	leaving atomic.Bool
	wg      sync.WaitGroup
	ended   chan func() // applies the result of an effect to the core

	mu        sync.Mutex
	defenders []string // MAC addresses of peers that Config.Peers lacks, as after a restart of all nodes

	// The other fields belong to Run.
	core     *Core
	started  time.Time
	term     uint64
	calls    []int64 // see peerCalls
	epoch    int64   // of the configuration, as a coordinator has last reported it
	state    *cib.CIB
	declared settings.Pair
	saved    uint64 // the configuration's revision whose commit is on disk

	attributes map[string]string
	view       *cib.CIB
	local      map[string]Local
	plan       []Resource
	overview   *cluster.State
	planned    time.Time
}

// New returns a Pair that is idle until Run is called.
func New(c Config) *Pair {
	now := time.Now()
	p := &Pair{c: c, core: NewCore(now), started: now, ended: make(chan func())}
	p.report.Store(&Report{})
	if p.applies() { // the executor's lease is running already
		p.publish(&Report{Declared: p.declared.IDs(), Starting: true})
	}
	return p
}

// Report returns the current state.
func (p *Pair) Report() *Report { return p.report.Load() }

// SetLeaving says whether this node is shutting down, and must not start anything.
func (p *Pair) SetLeaving(leaving bool) { p.leaving.Store(leaving) }

// Run works until ctx ends. Resources keep running.
func (p *Pair) Run(ctx context.Context) {
	defer p.wg.Wait()
	commits, changed := p.c.Store.Watch(ctx), p.c.Changed(ctx)
	for {
		var poll <-chan time.Time
		if wait := p.step(ctx); wait > 0 {
			poll = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return
		case _, open := <-commits:
			if !open {
				return
			}
		case apply := <-p.ended:
			apply()
		case <-changed:
		case <-poll:
		}
	}
}

// step returns when it wants to be called again; 0 if only after a change.
func (p *Pair) step(ctx context.Context) time.Duration {
	now := time.Now()
	revision := p.c.Store.Snapshot().ConfigRevision
	p.epoch = cmp.Or(p.c.Exec.Status().Epoch, p.epoch)
	applies := p.applies()
	if applies && revision != p.saved || !applies && len(p.Report().Declared) > 0 { // also the change that ends the pair
		p.saved = revision
		p.saveCommit(ctx)
	}
	if !applies {
		p.core.isolation, p.attributes = isolation{}, nil
		p.publish(&Report{})
		return 0
	}
	status, wasAlone := p.c.Exec.Status(), p.core.Alone()
	if calls := p.peerCalls(); status.Term != p.term || !slices.Equal(calls, p.calls) {
		p.term, p.calls = status.Term, calls
		p.core.Interrupted(now)
	}
	contact, rank := p.contact(status)
	p.core.Observe(now, contact, rank)
	switch alone := p.core.Alone(); {
	case alone && !wasAlone:
		p.c.Logger.Warn("there is no coordinator; this node runs the resources that are safe to duplicate on its own")
		p.c.Exec.EndSession("this node has no coordinator")
	case wasAlone && !alone:
		p.c.Logger.Info("a coordinator is back and manages the resources that are safe to duplicate")
	}
	if p.core.Idle(now) {
		p.publish(&Report{Declared: p.declared.IDs()})
		return idlePoll
	}
	p.replan(now)
	p.publish(p.describe(now))
	for _, effect := range p.core.Step(now, p.plan) {
		p.carryOut(ctx, effect)
	}
	return activePoll
}

// peerCalls identifies the latest operations of the other nodes on the addresses. A holder that has kept its coordinator through a
// partition has no other sign of a second copy.
func (p *Pair) peerCalls() (out []int64) {
	for _, st := range p.state.Status.Nodes {
		for _, r := range p.declared.Resources {
			if r.Address && st.ID != p.c.ID {
				out = append(out, outcome.NewestCall(st, r.ID))
			}
		}
	}
	return out
}

// applies reports whether this node would run declared resources without a coordinator.
func (p *Pair) applies() bool {
	c := p.c.Node.State()
	if c == nil || c.NodeByID(p.c.ID) == nil || settings.FencingEnabled(c) {
		return false
	}
	if c != p.state {
		p.state, p.declared, p.view = c, settings.PairOf(c), nil
	}
	// A node without a vote receives no changes. It may have left a small cluster with the latest ones, and now start alone.
	return p.declared.Active() && (len(c.Configuration.Nodes) <= quorum.VotersMax && p.epoch <= c.Header.Epoch || p.c.Node.Voter())
}

// Claimed takes in that a peer has announced the address of a resource that is on this node.
func (p *Pair) Claimed(ctx context.Context, id string) {
	select {
	case <-ctx.Done():
	case p.ended <- func() {
		if i := slices.Index(p.declared.IDs(), id); i >= 0 {
			p.core.Claimed(time.Now(), p.declared.Resources[i].Unit)
		}
	}:
	}
}

// saveCommit makes sure that a daemon that starts alone finds the latest configuration.
func (p *Pair) saveCommit(ctx context.Context) {
	p.wg.Go(func() { // a stalled disk must not delay a takeover
		if err := p.c.Store.SaveCommitIndex(); watch.Failed(ctx, err) {
			p.c.Logger.Warn("cannot save the commit index; if this node starts alone, it may use the previous configuration", "err", err)
		}
	})
}

func (p *Pair) contact(status executor.Status) (c Contact, rank int) {
	_, err := p.c.Node.Coordinator()
	c = Contact{
		Session: status.Connected, Coordinator: err == nil, Leaving: p.leaving.Load(), PeerSilent: p.started.Add(p.c.Detect),
		Timeout: settings.NodeTimeout(p.state), Lease: p.c.Lease,
	}
	group, _ := p.c.Store.Group()
	ids := map[string]bool{} // a witness is not in the configuration, and a node that has left is not in the group
	for _, m := range group {
		ids[m.ID] = true
	}
	for _, n := range p.state.Configuration.Nodes {
		if ids[n.ID] = true; n.Uname < p.state.NodeByID(p.c.ID).Uname {
			rank++
		}
	}
	alive, view := 0, p.c.Node.View()
	for id := range ids {
		switch m, known := view.ByID(id); {
		case id == p.c.ID || m.Alive():
			alive++
		case known && m.Since.Add(-p.c.Detect/2).After(c.PeerSilent):
			c.PeerSilent = m.Since.Add(-p.c.Detect / 2)
		}
	}
	c.PeerAlive = 2*alive > len(ids)
	return c, rank
}

// replan makes a new plan if its input has changed.
func (p *Pair) replan(now time.Time) {
	busy := p.c.Exec.Busy() // first, so that the inventory is at least as new
	local := map[string]Local{}
	for _, id := range busy {
		local[id] = Local{Busy: true}
	}
	for _, item := range p.c.Exec.Inventory() {
		l := Local{Active: true, Busy: local[item.Resource].Busy}
		l.Failed = item.Role == executor.RoleUnsure && !l.Busy
		for _, m := range item.Recurring {
			l.Intervals = append(l.Intervals, m.IntervalMS)
		}
		local[item.Resource] = l
	}
	// An attribute that a new leader commits before this node has joined is cleared again by the join, so none is forgotten before that.
	attributes := map[string]string{}
	if !p.core.isolation.coordinated() {
		maps.Copy(attributes, p.attributes)
		maps.Copy(attributes, p.c.Attributes())
	}
	if p.view == nil || !maps.Equal(attributes, p.attributes) {
		p.attributes, p.view, p.plan = attributes, localView(p.state, p.c.ID, p.c.Boot, attributes), nil
	}
	if p.plan == nil || !reflect.DeepEqual(local, p.local) || now.Sub(p.planned) >= planLifetime {
		p.local, p.planned, p.plan = local, now, p.makePlan(local, now)
	}
}

// makePlan returns an empty plan if the scheduler panics, so that the daemon survives, and the configuration can be rolled back.
func (p *Pair) makePlan(local map[string]Local, now time.Time) (plan []Resource) {
	defer func() {
		if cause := recover(); cause != nil {
			p.c.Logger.Error("the scheduler failed; nothing is taken over without a coordinator", "cause", cause)
			plan = []Resource{}
		}
	}()
	c := schedulerInput(p.view, p.declared.IDs(), p.c.ID, local)
	p.overview = new(summary.Of(c, scheduler.Plan(c, now), now))
	return makePlan(p.view, p.declared, p.c.ID, local, now)
}

func (p *Pair) describe(now time.Time) *Report {
	r := &Report{Declared: p.declared.IDs(), Attributes: p.attributes, Waiting: map[string]string{}, Conflicts: map[string]string{}}
	if p.core.Alone() {
		r.Alone, r.Overview = p.view, p.overview
	}
	r.Starting = p.Report().Starting && r.Alone == nil && !p.core.isolation.coordinated()
	for _, members := range unitsOf(p.plan) {
		name := members[0].Unit
		switch f := p.core.Finding(now, name); {
		case name == "" || r.Alone == nil:
		case holds(members):
			maps.Copy(r.Waiting, p.core.unit(name).finding.Foreign)
			if f.Conflict {
				r.Conflicts[name] = f.Obstacle
			}
		case members[0].Unmanaged:
			r.Waiting[name] = "it is unmanaged"
		case !members[0].Wanted:
			r.Waiting[name] = members[0].Why
		case f.Obstacle != "":
			r.Waiting[name] = f.Obstacle
		}
	}
	return r
}

func (p *Pair) publish(r *Report) {
	old := p.Report()
	if slices.Equal(r.Declared, old.Declared) && r.Starting == old.Starting && r.Alone == old.Alone && r.Overview == old.Overview &&
		maps.Equal(r.Attributes, old.Attributes) && maps.Equal(r.Waiting, old.Waiting) && maps.Equal(r.Conflicts, old.Conflicts) {
		return
	}
	for unit, why := range r.Waiting {
		if why != old.Waiting[unit] {
			p.c.Logger.Info("not taking over", "res", unit, "cause", why)
		}
	}
	p.c.Exec.Spare(r.Declared)
	p.report.Store(r)
	p.c.Notify()
}

// carryOut runs an effect in the background, and hands its result to the loop.
func (p *Pair) carryOut(ctx context.Context, effect Effect) {
	gateways := p.notGateways()
	p.wg.Go(func() {
		var apply func()
		switch e := effect.(type) {
		case Run:
			p.run(ctx, e)
			apply = func() { p.core.Ended(e.Action.Resource) }
		case Stop:
			p.c.Logger.Warn("stopping resources without a coordinator", "res", e.Resources, "cause", e.Why)
			if err := p.c.Exec.StopAlone(ctx, e.Resources, e.Why); watch.Failed(ctx, err) {
				p.c.Logger.Error("cannot stop resources without a coordinator", "res", e.Resources, "err", err)
			}
			apply = func() { p.core.Ended(e.Resources...) }
		case Probe:
			f := p.probe(ctx, e.Addresses, gateways)
			apply = func() { p.core.Probed(time.Now(), e.Unit, f) }
		case Announce:
			p.announce(e.Addresses)
			return
		}
		select {
		case p.ended <- apply:
		case <-ctx.Done():
		}
	})
}

func (p *Pair) run(ctx context.Context, e Run) {
	a := *e.Action
	if a.Operation == resources.Start {
		// The probes have found no owner. The agent adds and announces an address at once, and checks for duplicates afterwards.
		a.Meta = maps.Clone(a.Meta)
		a.Meta[resources.HandoverMeta] = "true"
	}
	result, err := p.c.Exec.RunAlone(ctx, &a)
	switch {
	case err != nil:
		p.c.Logger.Debug("an operation without a coordinator did not run", "res", a.Resource, "op", a.Operation, "err", err)
		clock.Sleep(ctx, backoffMin) // the core repeats it at once
	case result.Status != cib.OpDone || result.RC != a.TargetRC:
		p.c.Logger.Error("an operation without a coordinator failed", "res", a.Resource, "op", a.Operation, "rc", result.RC, "cause", result.ExitReason)
	case a.Operation == resources.Start:
		p.c.Logger.Info("started a resource without a coordinator", "res", a.Resource)
	}
}

// notGateways returns the addresses that fail with a peer. Their silence says nothing about this node's link.
func (p *Pair) notGateways() []netip.Addr {
	var texts []string
	for _, m := range p.c.Node.View().Members {
		if m.ID != p.c.ID {
			texts = append(texts, m.Addresses()...)
		}
	}
	for _, r := range p.plan {
		if r.Address {
			texts = append(texts, r.Params["ip"])
		}
	}
	var out []netip.Addr
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil { // the agent rejects an invalid address
			out = append(out, a.WithZone(""))
		}
	}
	return out
}

// probe examines addresses in parallel. A conflict takes precedence over other obstacles.
func (p *Pair) probe(ctx context.Context, addresses []Resource, notGateways []netip.Addr) Finding {
	if p.c.Segment == nil {
		return Finding{Obstacle: "this node cannot probe for addresses"}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	peers, state := p.c.Peers(), p.c.Node.State()
	f := Finding{Foreign: map[string]string{}}
	p.mu.Lock()
	macs := slices.AppendSeq(slices.Clone(p.defenders), maps.Keys(peers))
	p.mu.Unlock()
	parallel.Each(addresses, func(_ int, r Resource) {
		owner, defended, err := p.c.Segment.ProbeAddress(ctx, r.Params, notGateways, macs)
		responds := fmt.Sprintf("%s responds for %s", owner, r.Params["ip"])
		p.mu.Lock()
		defer p.mu.Unlock()
		if defended && peers[owner] == "" {
			p.defenders = lists.AppendNew(p.defenders, owner)
		}
		switch peer, self := state.NodeByID(peers[owner]), state.NodeByID(p.c.ID); {
		case err != nil:
			f.Obstacle = cmp.Or(f.Obstacle, err.Error())
		case owner == "":
		case peer == nil && !slices.Contains(p.defenders, owner) || self == nil:
			f.Foreign[r.ID] = responds
		case defended:
			f.Conflict, f.Yield, f.Obstacle = true, f.Yield || peer != nil && peer.Uname < self.Uname, responds
		case peer != nil && p.expected(state, peer.ID):
			f.Obstacle = responds
		default:
			f.Hung = true
		}
	})
	if len(f.Foreign) == len(addresses) {
		f.Obstacle = f.Foreign[addresses[0].ID]
	}
	return f
}

// expected reports whether a peer's daemon runs, or is being restarted.
func (p *Pair) expected(c *cib.CIB, id string) bool {
	m, known := p.c.Node.View().ByID(id)
	restarts := m.Refused || m.Status == membership.Left || facts.Restart.Has(c.NodeState(id))
	return known && (m.Alive() || restarts && time.Since(m.Since) < 2*p.c.Lease)
}

func (p *Pair) announce(addresses []Resource) {
	if p.c.Segment == nil {
		return
	}
	for _, r := range addresses {
		if err := p.c.Segment.AnnounceAddress(r.ID, r.Params); err != nil {
			p.c.Logger.Warn("cannot announce the address", "res", r.ID, "err", err)
		}
	}
}
