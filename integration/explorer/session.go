package explorer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paceline/agent/cib"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/executor"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// This file connects a term to the executors, as agent/coordinator/leadership does in the daemon.

const dialTimeout = 2 * time.Second

// session is the coordinator's end of a session with an executor.
type session struct {
	*executor.Session

	unmanaged []string // by the last policy that was sent after its Hello; nil: none was
}

// heartbeats tell a session when its node last answered Raft, which saves most lease renewals.
type heartbeats struct{ stoppedAt atomic.Pointer[time.Time] }

func (h *heartbeats) last() time.Time {
	if at := h.stoppedAt.Load(); at != nil {
		return *at
	}
	return time.Now()
}

func (h *heartbeats) stop()   { h.stoppedAt.CompareAndSwap(nil, new(time.Now())) }
func (h *heartbeats) resume() { h.stoppedAt.Store(nil) }

func (t *term) dial(m *machine, address string) {
	w, e := t.w, m.executor
	if e == nil || !strings.HasPrefix(address, m.address) {
		t.notify(coordinator.SessionDown{Node: m.name, Why: "connection refused"})
		return
	}
	if m.blocked {
		t.after(dialTimeout, func() { t.notify(coordinator.SessionDown{Node: m.name, Why: "timeout"}) })
		return
	}
	m.dialed++
	name := fmt.Sprint(m.name, " session ", m.dialed)
	mine, its := newLink(name, m)
	m.links, t.leader.outgoing = append(m.links, mine, its), append(t.leader.outgoing, its)
	hello := executor.Hello{
		Term: t.number, Coordinator: t.leader.name, Cluster: "explorer", NodeLease: nodeLease, Policy: t.policies.of(w.state(), m.name),
		Voteless: !m.member, Uptime: w.uptime,
	}
	remote, isRemote := settings.RemoteNodeByName(w.state(), m.name)
	if !isRemote {
		hello.Heard = m.heartbeats.last
	} else if remote.Guest == nil {
		hello.Silence = detectTime
	}
	go func() { _ = e.Serve(w.ctx, its) }() // the other end reports why the session ended
	go func() {
		ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
		defer cancel()
		opened, welcome, err := executor.Dial(ctx, mine, hello)
		if err != nil {
			w.post(name, func() { t.notify(coordinator.SessionDown{Node: m.name, Why: err.Error()}) })
			return
		}
		s, up := &session{Session: opened}, sessionUp(&welcome)
		if isRemote {
			up.ID = remote.ID
		}
		s.RequestInventory(time.Minute)
		w.post(name, func() { t.opened(s, up) })
		for ev := range s.Events() {
			w.post(name, func() { t.received(m.name, s, ev) })
		}
	}()
}

func (t *term) opened(s *session, up coordinator.SessionUp) {
	if t.ended {
		go s.Close()
		return
	}
	if t.sessions[up.Node] != nil {
		t.closeSession(up.Node)
		t.notify(coordinator.SessionDown{Node: up.Node, Why: "a newer session replaced it"})
	}
	t.sessions[up.Node] = s
	t.notify(up)
}

func (t *term) received(node string, s *session, ev *executor.Event) {
	switch {
	case t.sessions[node] != s:
	case ev.Result != nil:
		t.notify(coordinator.Reported{Result: *ev.Result})
	case ev.Probed != nil:
		t.notify(coordinator.Probed{Node: node, Answer: *ev.Probed})
	case ev.Fence != nil:
		t.notify(coordinator.FenceReported{Result: *ev.Fence})
	case ev.Stock != nil:
		t.notify(coordinator.Inventoried{Node: node, Inventory: inventoryOf(ev.Stock.Items, ev.Stock.Unsettled)})
	case ev.Told != 0:
		t.notify(coordinator.Told{Node: node, Number: ev.Told})
	case ev.Lost != nil:
		t.closeSession(node)
		t.notify(coordinator.SessionDown{Node: node, Why: ev.Lost.Error()})
	}
}

func (t *term) send(node string, put func(*executor.Session) error) {
	if s := t.sessions[node]; s == nil || put(s.Session) != nil {
		t.closeSession(node)
		t.notify(coordinator.SessionDown{Node: node, Why: "no session is open"})
	}
}

// closeSession closes in a later event, so that what was sent before has left.
func (t *term) closeSession(node string) {
	if s := t.sessions[node]; s != nil {
		delete(t.sessions, node)
		t.w.after(0, func() { go s.Close() })
	}
}

func (t *term) inform(s *executor.Session, node string, e coordinator.Inform) error {
	policy := t.policies.of(e.CIB, node)
	if n := e.CIB.NodeByName(node); n != nil {
		policy.Grace = settings.GraceOf(e.CIB.NodeState(n.ID)).Granted
	}
	t.sessions[node].unmanaged = policy.Unmanaged
	s.SetEpoch(e.CIB.Header.Epoch)
	return s.SetPolicy(policy, e.Number)
}

// checkPolicies demands that each node has been sent what the committed state leaves alone there, once the core has seen that state.
func (t *term) checkPolicies() {
	c := t.w.state()
	if len(t.inbox) > 0 || t.checked == c {
		return
	}
	t.checked = c
	for _, m := range t.w.machines {
		if s := t.sessions[m.name]; s != nil && s.unmanaged != nil {
			want := lists.WithoutFunc(settings.Unmanaged(c, m.name), func(id string) bool { // deleted, and only marked for a probe: the node knows nothing of it
				h := history.History(c.NodeState(m.name), id)
				return c.Configuration.Resource(id) == nil && h != nil && history.Of(h).Latest() == nil
			})
			cleaned := func(id string) bool { return c.Configuration.Resource(id) == nil && !slices.Contains(want, id) } // deleted, with its history
			if !maps.Equal(lists.Set(lists.WithoutFunc(s.unmanaged, cleaned)), lists.Set(want)) {
				t.w.violate(RuleStalePolicy, c, "%s was told to leave %v alone, instead of %v", m.name, s.unmanaged, want)
			}
		}
	}
}

// policies tell nodes what to do when they are isolated. The stop order is computed once for each configuration.
type policies struct {
	epoch int64
	order *transition.StopOrder
}

func (p *policies) of(c *cib.CIB, node string) executor.Policy {
	if p.order == nil || p.epoch != c.Header.Epoch {
		p.epoch, p.order = c.Header.Epoch, scheduler.StopOrder(c, time.Now())
	}
	return executor.Policy{NoQuorum: settings.NoQuorumPolicy(c), Unmanaged: settings.Unmanaged(c, node), StopOrder: p.order, NodeTimeout: settings.NodeTimeout(c)}
}

func sessionUp(w *executor.Welcome) coordinator.SessionUp {
	up := coordinator.SessionUp{
		Node: w.Node, ID: w.ID, Incarnation: w.Incarnation, Boot: w.Boot, Batches: w.Batches, Unacked: w.Unacked, FenceOrders: w.FenceOrders,
		Inventory: inventoryOf(w.Inventory, w.Unacked),
	}
	up.Inventory.Monitors = w.Monitors()
	for _, r := range w.Running {
		up.Inventory.Unsettled[r.Resource] = true
		if r.IntervalMS == 0 {
			up.Runs(r.Resource, r.Operation)
		}
	}
	return up
}

func inventoryOf(items []executor.Item, unsettled []string) *outcome.Inventory {
	inv := &outcome.Inventory{Unsettled: map[string]bool{}}
	for _, name := range unsettled {
		inv.Unsettled[name] = true
	}
	for _, i := range items {
		if i.Role == executor.RoleUnsure {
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
