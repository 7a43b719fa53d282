package leadership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// environment connects the coordinator to the store, gossip and the executors.
type environment struct {
	m    *Monitor
	term uint64 // commits of another term are rejected
}

func (e *environment) Apply(ctx context.Context, ch cib.Change, base uint64) (coordinator.Snapshot, error) {
	release, err := e.m.holdRecords(ctx)
	if err != nil {
		return coordinator.Snapshot{}, err
	}
	defer release()
	if ch = (cib.Change{Batch: outcome.Applicable(e.m.snapshot().CIB, ch)}); ch.Batch != nil {
		_, err = e.m.c.Store.Apply(ctx, store.Command{Change: ch, BaseRevision: base, User: "coordinator", Term: e.term})
	}
	return e.m.snapshot(), err
}

func (e *environment) Views(ctx context.Context) <-chan membership.View {
	out := make(chan membership.View)
	kick := e.m.c.Viewed(ctx)
	e.m.wg.Go(func() {
		defer close(out)
		for {
			select {
			case out <- e.m.c.View():
			case <-ctx.Done():
				return
			}
			if !clock.Wait(ctx, kick) {
				return
			}
		}
	})
	return out
}

// ChangeVoters chooses the step again before a removal, without relying on voters that answer no heartbeat now. Gossip shows neither a blocked
// port nor a recent loss of power, and a voter set whose majority does not respond cannot be changed back.
func (e *environment) ChangeVoters(ctx context.Context, step quorum.Step, nodes []quorum.Candidate) ([]string, error) {
	began, c := time.Now(), &e.m.c
	for i, n := range nodes {
		if step.Remove != "" && step.Remove != n.ID && n.Voter && n.Heard && n.ID != c.Self.ID && !n.Unusable && !c.Store.AwaitHeard(ctx, n.ID, began, c.Timing.Suspected) {
			nodes[i].Heard, nodes[i].Alive = false, false
		}
	}
	var err error
	step = quorum.Next(c.Self.ID, nodes)
	switch m, _ := c.View().ByID(step.Admit); {
	case step.Remove != "":
		err = c.Store.Remove(ctx, step.Remove)
	case step.None():
		clock.Sleep(ctx, c.Timing.Suspected) // the core asks again at once
	case c.Reaches(m):
		err = c.Store.Admit(ctx, m.ID, m.PeerAddress())
	default: // its admission would hold up all other changes
		nodes[slices.IndexFunc(nodes, func(n quorum.Candidate) bool { return n.ID == step.Admit })].Unusable = true
		return e.ChangeVoters(ctx, quorum.Next(c.Self.ID, nodes), nodes)
	}
	e.m.askTakeover(e.m.look)
	return e.m.Voters(), err
}

// Dial opens a session to a node's executor. The local one is reached through a pipe.
func (e *environment) Dial(ctx context.Context, name, addr string, term uint64) (coordinator.Session, coordinator.SessionUp, error) {
	m := e.m
	c := m.snapshot().CIB
	if r, ok := settings.RemoteNodeByName(c, name); ok {
		r.Address = addr // a stranded node is at its last address, which may no longer be the configured one
		return e.dialRemote(ctx, c, r, term)
	}
	id := m.c.Self.ID
	var conn net.Conn
	heard := time.Now
	var relayable func() bool
	if name == m.c.Self.Node {
		mine, its := net.Pipe()
		m.wg.Go(func() { _ = m.c.Exec.Serve(m.ctx, its) }) // Serve logs its own errors
		conn = mine
	} else {
		p, err := m.c.Dial(ctx, addr)
		if err != nil {
			return nil, coordinator.SessionUp{}, err
		}
		if got := p.Peer().Node; got != name {
			p.Close()
			return nil, coordinator.SessionUp{}, fmt.Errorf("%s responded at %s instead of %s", got, addr, name)
		}
		conn, id, heard = p, p.Peer().ID, func() time.Time { return m.c.Store.Heard(id) }
		relayable = func() bool { return len(m.c.View().Members) > 2 }
	}
	configured := name
	if known := c.NodeByID(id); known != nil { // it may have been renamed
		configured = known.Uname
	}
	opened := time.Now()
	voteless := func() bool { // Raft is not relayed, so a session may reach a voter that the log does not
		return !slices.Contains(m.Voters(), id) || min(time.Since(opened), time.Since(heard())) > m.c.Timing.NodeLease/5
	}
	return e.open(ctx, conn, name, executor.Hello{
		Term: term, Heard: heard, Relayable: relayable, Voteless: voteless(), VotelessNow: voteless, Policy: m.policyOf(c, configured),
	})
}

// open performs the handshake with a node's executor.
func (e *environment) open(ctx context.Context, conn net.Conn, name string, hello executor.Hello) (coordinator.Session, coordinator.SessionUp, error) {
	c := &e.m.c
	hello.Coordinator, hello.Cluster, hello.NodeLease, hello.Uptime = c.Self.Node, c.Self.Cluster, c.Timing.NodeLease, c.Uptime
	if c.Disks != nil {
		hello.Stamps = e.m.stamps
	}
	s, w, err := executor.Dial(ctx, conn, hello)
	if err != nil {
		return nil, coordinator.SessionUp{}, err
	}
	s.RequestInventory(inventoryEvery)
	live := &session{Session: s, node: name, term: hello.Term, m: e.m, events: make(chan coordinator.Event)}
	e.m.permits.join(live)
	e.m.wg.Go(func() {
		defer e.m.permits.leave(live)
		live.pump()
	})
	return live, sessionUpFrom(&w), nil
}

// sessionUpFrom converts a node's Welcome. Recurring monitors do not count as running: one that has not run yet can end without a result.
func sessionUpFrom(w *executor.Welcome) coordinator.SessionUp {
	up := coordinator.SessionUp{
		Node: w.Node, ID: w.ID, Incarnation: w.Incarnation, Boot: w.Boot, Machine: w.Machine, PresumedDead: w.PresumedDead,
		Watchdog: w.Watchdog, Releases: w.Releases, PillWait: w.PillWait, PillSet: w.PillSet,
		Batches: w.Batches, Unacked: w.Unacked, Attributes: w.Attributes, FenceOrders: w.FenceOrders,
	}
	up.Inventory = inventoryOf(w.Inventory, w.Unacked)
	up.Inventory.Monitors = w.Monitors()
	for _, r := range w.Running {
		up.Inventory.Unsettled[r.Resource] = true
		if r.IntervalMS == 0 {
			up.Runs(r.Resource, r.Operation)
		}
	}
	return up
}

// session adapts an executor.Session to coordinator.Session.
type session struct {
	*executor.Session
	node   string
	term   uint64
	m      *Monitor
	events chan coordinator.Event
}

func (s *session) AskRun(a coordinator.AskRun) error {
	return s.Run(executor.RunOrder{Term: s.term, Resource: a.Resource, Key: a.Key, Due: a.Due})
}

func (s *session) Close() error                     { s.Session.Close(); return nil }
func (s *session) Events() <-chan coordinator.Event { return s.events }
func (s *session) Inform(c *cib.CIB, number uint64) error {
	s.SetPace(s.m.c.Timing.Pace(c))
	s.SetEpoch(c.Header.Epoch)
	policy := s.m.policyOf(c, s.node)
	if n := c.NodeByName(s.node); n != nil {
		policy.Grace = settings.GraceOf(c.NodeState(n.ID)).Granted
	}
	return s.SetPolicy(policy, number)
}

// pump translates events until the session is lost. The consumer must read Events until it is closed.
func (s *session) pump() {
	defer close(s.events)
	why := errors.New("the session was closed")
	for ev := range s.Session.Events() {
		switch {
		case ev.Result != nil:
			s.events <- coordinator.Reported{Result: *ev.Result}
		case ev.Probed != nil:
			s.events <- coordinator.Probed{Node: s.node, Answer: *ev.Probed}
		case ev.Run != nil:
			s.events <- runOf(s.node, ev.Run)
		case ev.Fence != nil:
			s.events <- coordinator.FenceReported{Result: *ev.Fence}
		case ev.Stock != nil:
			s.events <- coordinator.Inventoried{Node: s.node, Inventory: inventoryOf(ev.Stock.Items, ev.Stock.Unsettled)}
		case ev.Blocked:
			s.events <- coordinator.Blocked{Node: s.node}
		case ev.Told != 0:
			s.events <- coordinator.Told{Node: s.node, Number: ev.Told}
		}
		if ev.Lost != nil { // the last event
			why = ev.Lost
			break
		}
	}
	s.events <- coordinator.SessionDown{Node: s.node, Why: why.Error()}
}

func runOf(node string, r *executor.RunResult) coordinator.RunReported {
	out := coordinator.RunReported{Node: node, Resource: r.Resource, Key: r.Key, Begun: r.Begun}
	out.Run = jobs.Run{Outcome: jobs.Failed, Reason: r.Reason, BeganMS: r.BeganMS, TookMS: r.TookMS}
	switch {
	case r.Lost:
		out.Run.Outcome = jobs.Lost
	case r.Stopped:
		out.Run.Outcome = jobs.Stopped
	case r.RC == 0:
		out.Run.Outcome = jobs.Done
	}
	return out
}

func (m *Monitor) policyOf(c *cib.CIB, node string) executor.Policy {
	web, tokens := settings.RemoteAccess(c)
	release, noQuorum := settings.Releasing(c.NodeState(node)), settings.NoQuorumPolicy(c)
	if settings.NetworkMaintenance(c) {
		noQuorum = executor.PolicyStop // which leaves unmanaged resources running
	}
	return executor.Policy{
		Revision: m.snapshot().Revision, WebListen: web, Tokens: tokens, Members: c.Configuration.MemberNames(),
		NoQuorum: noQuorum, Unmanaged: settings.Unmanaged(c, node), WatchdogFencing: settings.SelfFencing(c)(node) && !release, Release: release,
		Tickets: ticketDependencies(c), Frozen: frozen(c), StopOrder: m.stopOrders.get(c), NodeTimeout: settings.NodeTimeout(c),
	}
}

func (e *environment) dialRemote(ctx context.Context, c *cib.CIB, r settings.RemoteNode, term uint64) (coordinator.Session, coordinator.SessionUp, error) {
	m := e.m
	conn, via, err := m.c.DialRemote(ctx, r)
	if err != nil {
		return nil, coordinator.SessionUp{}, err
	}
	silence := m.c.Detect // leaves time to try another route before its lease ends
	if r.Guest != nil {
		silence = m.c.Timing.NodeLease // its host may pause it for a few seconds
	}
	s, up, err := e.open(ctx, conn, r.Name, executor.Hello{
		Term: term, Policy: m.policyOf(c, r.Name), Voteless: true,
		Silence: silence,
	})
	up.Node, up.ID, up.Via = r.Name, r.ID, via
	return s, up, err
}

// inventoryEvery is how often the coordinator compares the status with what a node runs.
const inventoryEvery = time.Minute

func inventoryOf(items []executor.Item, unsettled []string) *outcome.Inventory {
	inv := &outcome.Inventory{Unsettled: lists.Set(unsettled)}
	for _, i := range items {
		if i.Role == executor.RoleUnsure { // after a failure that was reported; a cleanup of it is the operator's decision
			inv.Unsettled[i.Resource] = true
			continue
		}
		inv.Active = append(inv.Active, outcome.Held{
			Resource: i.Resource, Agent: i.Agent, Promoted: i.Role == executor.RolePromoted, Digest: i.Digest,
			StopTimeoutMS: i.StopTimeoutMS, DemoteTimeoutMS: i.DemoteTimeoutMS,
		})
	}
	return inv
}
