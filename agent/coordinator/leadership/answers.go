package leadership

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/store"
)

// Coordinator returns the name of the coordinator, "" if none is known, and whether it is this node and ready.
func (m *Monitor) Coordinator() (name string, here bool) {
	m.mu.Lock()
	l, runner, leaving := m.leader, m.runner, m.leaving
	m.mu.Unlock()
	if l.Leader {
		if runner == nil {
			return "", false // elected, but not yet coordinating
		}
		return m.c.Self.Node, true
	}
	if l.LeaderID != "" {
		if known, ok := m.c.View().ByID(l.LeaderID); ok {
			return known.Name, false
		}
	}
	// A non-voter learns the coordinator from its executor's session. So does a leaving node, which must not wait for a Raft leader that it
	// may never hear from again.
	if leaving || !m.Voter() {
		if s := m.c.Exec.Status(); s.Connected {
			return s.Coordinator, false
		}
	}
	return "", false
}

// Leads reports whether this node is the Raft leader. It may not be coordinating yet.
func (m *Monitor) Leads() bool { return m.lastElection().Leader }

// Term returns the term of the newest election that this node knows of.
func (m *Monitor) Term() uint64 { return m.lastElection().Term }

func (m *Monitor) lastElection() store.Leadership {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leader
}

// Heard reports whether this node has had contact with a coordinator since the daemon started.
func (m *Monitor) Heard() bool {
	name, _ := m.Coordinator()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard = m.heard || name != ""
	return m.heard
}

// Voter reports whether this node has a vote, and so receives the log. Its own log cannot tell that it has missed its removal, or that only a
// relay reaches it. So while it knows no leader, it trusts the coordinator of its latest session. An earlier leader proves nothing: the
// vote may have been reassigned just after the node started.
func (m *Monitor) Voter() bool {
	if m.lastElection().LeaderID == "" && m.c.Exec.Status().Voteless {
		return false
	}
	return slices.Contains(m.Voters(), m.c.Self.ID)
}

// Leave records that this node has asked to leave. From then on it identifies the coordinator by its executor's session.
func (m *Monitor) Leave() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leaving = true
}

// Verdict returns the state of the quorum as this node sees it.
func (m *Monitor) Verdict() Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.verdict
}

// Progress returns the coordinator's progress, if it runs on this node.
func (m *Monitor) Progress(ctx context.Context) (coordinator.Progress, bool) {
	runner := m.currentRunner()
	if runner == nil {
		return coordinator.Progress{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, progressMax)
	defer cancel()
	p, err := runner.Progress(ctx)
	return p, err == nil
}

func (m *Monitor) currentRunner() *coordinator.Runner {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runner
}

// Post hands an event to the coordinator, and reports false if it is not here.
func (m *Monitor) Post(ctx context.Context, ev coordinator.Event) bool {
	runner := m.currentRunner()
	if runner != nil {
		runner.Post(ctx, ev)
	}
	return runner != nil
}

// Commit commits a command on the coordinator and notifies its loop.
func (m *Monitor) Commit(ctx context.Context, cmd store.Command) (store.Applied, error) {
	a, err := m.c.Store.Apply(ctx, cmd)
	if err == nil {
		m.notify(ctx, cmd)
	}
	return a, err
}

// CommitDerived is Commit for changes of operation records. They are derived from the very state that they apply to, because on an older
// one they would overwrite the results that were committed since. derive may be nil.
func (m *Monitor) CommitDerived(ctx context.Context, cmd store.Command, derive func(*cib.CIB) []cib.Change) (store.Applied, error) {
	if derive == nil {
		return m.Commit(ctx, cmd)
	}
	release, err := m.holdRecords(ctx)
	if err != nil {
		return store.Applied{}, err
	}
	cmd.Term = m.Term()
	now := m.snapshot()
	a := store.Applied{Revision: now.Revision, ConfigRevision: now.ConfigRevision}
	if cmd.Change = (cib.Change{Batch: derive(now.CIB)}); len(cmd.Change.Batch) > 0 {
		a, err = m.c.Store.Apply(ctx, cmd)
	}
	if release(); err == nil {
		m.notify(ctx, cmd)
	}
	return a, err
}

func (m *Monitor) holdRecords(ctx context.Context) (release func(), err error) {
	select {
	case m.writer <- struct{}{}:
		return func() { <-m.writer }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (m *Monitor) notify(ctx context.Context, cmd store.Command) {
	why := cmp.Or(cmd.Message, "a change by "+cmd.User)
	_, node, _ := strings.Cut(cmd.User, " on ") // see api.ProgramOn
	m.Post(ctx, coordinator.Changed{Snapshot: m.snapshot(), Why: why, Node: node, Private: cmd.Private})
}
