package leadership

import (
	"context"
	"errors"
	"time"

	"paceline/agent/coordinator"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/beat"
	"paceline/fencing"
	"paceline/fencing/manual"
	"paceline/resources/host/watch"
)

// Verdict is the quorum's state and the fencing of a takeover.
type Verdict struct {
	quorum.Verdict
	Fencing []fencer.Status
	Awaited []coordinator.Awaited // the peer, if it is waited for
	due     uint64                // number of the fencing that is still called for
	// MayFence names the peer that this node can fence although there is no coordinator; "" if there is none.
	MayFence string
	standing quorum.Standing
}

// takeoverPoll is how often the takeover looks at the voters and at what is known when nothing tells it to.
const takeoverPoll = 150 * time.Millisecond

// takeoverMax bounds the rewriting of the voter set after confirmed fencing: one election, with room.
const takeoverMax = 15 * time.Second

// look returns who leads, who votes and what is known now. Only the takeover's loop looks: made elsewhere and handed over, an older
// one could come after a newer one, and who died would count as a voter until the next.
func (m *Monitor) look() coordinator.Event { return m.ledBy(m.lastElection()) }

// ledBy is look under that leadership, the newest or one shortly before it.
func (m *Monitor) ledBy(l store.Leadership) coordinator.Event {
	voters, growing, committed := m.group()
	// In this order: the state is no older than Undecided and the fence order, and the term no older than the contact.
	return coordinator.LeaderIs{
		ID: l.LeaderID, Voters: voters, Committed: committed, Growing: growing, Fault: faultOf(m.c.Store.Health()),
		Undecided: m.c.Store.Undecided(), Ordered: m.lastFenceOrder(), CIB: m.c.Store.Snapshot().CIB, Contact: m.c.Store.Contact(), Term: m.c.Store.Term(),
	}
}

// askTakeover lets the takeover's loop make an event and take it in; it never waits for longer than the node lives.
func (m *Monitor) askTakeover(what func() coordinator.Event) {
	select {
	case m.takeover <- what:
	case <-m.ctx.Done():
	}
}

// Tell hands an event to the takeover's loop.
func (m *Monitor) Tell(ev coordinator.Event) {
	m.askTakeover(func() coordinator.Event { return ev })
}

// takeoverLoop runs the machine that lets one of two go on alone after the other's confirmed fencing.
func (m *Monitor) takeoverLoop() {
	machine := coordinator.NewTakeover(m.c.Self.Node, m.c.Self.ID, m.c.Incarnation, m.c.Detect, m.c.Timing.Restart, newRand())
	timer := time.NewTimer(time.Hour)
	views := m.c.Viewed(m.ctx)
	// The set of voters and what is known change without an election too. The machine looks as soon as either is known to be
	// committed: a pair of which the coordinator dies in the moment in which the other has joined it is a pair. What else there is to
	// see (when its peer was last in contact) it looks at now and then.
	states, groups := m.c.Store.Watch(m.ctx), m.c.Store.Groups(m.ctx)
	poll := time.NewTimer(beat.Until(takeoverPoll))
	announce := make(chan struct{}, 1)
	m.wg.Go(func() { m.announce(announce) })
	step := func(ev coordinator.Event) {
		for _, e := range machine.Step(time.Now(), ev) {
			m.takeoverEffect(e, timer)
		}
		// Only a fresh look at the voters holds the lease: if this loop hangs, the lease ends.
		if _, fresh := ev.(coordinator.LeaderIs); fresh && machine.HoldsLease() {
			m.c.Exec.HoldLease(machine.HoldDependsOn()...)
		}
		now := Verdict{Verdict: machine.Verdict(), due: machine.Due(), Awaited: machine.Awaited(), MayFence: machine.MayFence(), standing: machine.Standing()}
		if f, ok := machine.Fencing(); ok {
			now.Fencing = append(now.Fencing, f)
		}
		m.mu.Lock()
		changed := m.verdict.Verdict != now.Verdict || len(m.verdict.Fencing) != len(now.Fencing) || len(m.verdict.Awaited) != len(now.Awaited)
		news := m.verdict.standing != now.standing
		m.verdict = now
		m.mu.Unlock()
		if news {
			watch.Wake(announce)
		}
		if changed {
			m.c.Changed()
		}
	}
	// Gossip may have told of the peer before the loop began to listen, and say no more until the peer is lost.
	step(coordinator.Viewed{View: m.c.View()})
	for {
		select {
		case <-m.ctx.Done():
			return
		case what := <-m.takeover:
			step(what())
		case <-views:
			step(coordinator.Viewed{View: m.c.View()})
		case _, ok := <-states:
			if !ok {
				states = nil
			}
			step(m.look())
		case _, ok := <-groups:
			if !ok {
				groups = nil
			}
			poll.Reset(beat.Until(takeoverPoll))
			step(m.look())
		case <-poll.C:
			every, now := takeoverPoll, m.look()
			if l, ok := now.(coordinator.LeaderIs); ok && len(l.Voters) > 2 && l.ID != "" { // only a pair acts on it
				every *= 6
			}
			poll.Reset(beat.Until(every))
			step(now)
		case <-timer.C:
			step(coordinator.Tick{})
		}
	}
}

func (m *Monitor) takeoverEffect(e coordinator.Effect, timer *time.Timer) {
	switch e := e.(type) {
	case coordinator.SendFence:
		m.wg.Go(func() { m.fenceForTakeover(e.Order) })
	case coordinator.TakeOver:
		m.wg.Go(func() { m.takeOver(e) })
	case coordinator.CheckDisk:
		m.wg.Go(func() { m.Tell(coordinator.DiskChecked{Err: m.c.CheckDisk()}) })
	case coordinator.Unrecorded:
		m.wg.Go(func() { m.recordFence(e.Event) })
	case coordinator.Wake:
		timer.Reset(e.In(time.Now()))
	case coordinator.Say:
		e.Log(m.ctx, m.log)
	}
}

// fenceForTakeover runs a fence order on this node itself: there is nobody else.
func (m *Monitor) fenceForTakeover(o fencing.Order) {
	start := time.Now()
	err := m.c.Exec.FenceAlone(m.ctx, o, func() bool { return m.Verdict().due == o.Fence }, coordinator.Revokers(m.c.Store.Snapshot().CIB, m.c.Self.Node)...)
	r := fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: m.c.Self.Node, OK: err == nil, Took: time.Since(start)}
	if err != nil {
		r.Detail = err.Error()
	}
	m.Tell(coordinator.FenceReported{Result: r})
}

// takeOver rewrites the voter set to this node alone. The fencing is handed to the coordinator that is then elected.
func (m *Monitor) takeOver(e coordinator.TakeOver) {
	ctx, cancel := context.WithTimeout(m.ctx, takeoverMax)
	defer cancel()
	m.mu.Lock()
	m.fenced = append(m.fenced, e.Fenced)
	m.mu.Unlock()
	err := m.c.Store.Takeover(ctx, e.PeerID, e.Contact)
	if errors.Is(err, store.ErrNotTogether) && e.Fenced.Device == manual.Device {
		// The machine asks only for what rule 5 allows, or for what a person vouched for: of two voters each log holds
		// all that was ever acknowledged, so the one that started alone may go on, too.
		err = m.c.Store.ForceQuorum(ctx)
	}
	if err != nil {
		m.mu.Lock()
		m.fenced = nil
		m.mu.Unlock()
	}
	m.Tell(coordinator.TakenOver{Err: err})
	m.askTakeover(m.look)
}
