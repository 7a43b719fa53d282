package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/agent/network/peer"
	"paceline/agent/server/status"
	"paceline/agent/sites"
	"paceline/agent/sites/register"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// siteNode adapts a node for package sites.
type siteNode struct{ *node }

// clock is the time since the machine's boot.
func (o *Options) clock() func() register.Reading {
	if o.uptime != nil {
		return o.uptime
	}
	return executor.Uptime
}

// permitsPath is where the executor preserves the expiry times of tickets across a reload.
func (o *Options) permitsPath() string { return filepath.Join(o.RunDir, "permits.json") }

// Leading returns the current term, and whether this node is the coordinator.
func (n siteNode) Leading() (uint64, bool) {
	_, here := n.leadership.Coordinator()
	return n.leadership.Term(), here
}

func (n siteNode) Verify(ctx context.Context, term uint64) error { return n.store.Verify(ctx, term) }
func (n siteNode) Permit(until map[string]time.Duration)         { n.leadership.Permit(until) }
func (n siteNode) Keys() peer.Ring                               { return n.keys.Current() }
func (n siteNode) Host(guest *peer.Peer)                         { n.peer.Host(guest) }

// Guarantees returns each node's reported guarantee for the loss of a ticket.
func (n siteNode) Guarantees() map[string]sites.Guarantee {
	out := map[string]sites.Guarantee{}
	for name, g := range n.leadership.Guarantees() {
		out[name] = sites.Guarantee{Watchdog: g.Watchdog, Tickets: g.Tickets, At: g.At}
	}
	return out
}

// OnRemoteNodes lists what the newest plan found on remote and guest nodes, or puts there.
func (n siteNode) OnRemoteNodes(ctx context.Context) []sites.Placement {
	remotes := settings.RemoteNodes(n.State())
	if len(remotes) == 0 {
		return nil
	}
	p, _ := n.leadership.Progress(ctx)
	if p.Plan == nil {
		return nil
	}
	var out []sites.Placement
	for _, at := range slices.Concat(p.Plan.Initial, p.Plan.Placements, p.Plan.InitialInside, p.Plan.PlacementsInside) {
		if slices.ContainsFunc(remotes, func(r settings.RemoteNode) bool { return r.Name == at.Node }) {
			out = append(out, sites.Placement(at))
		}
	}
	return out
}

// Migrating lists what the coordinator migrates, and what the newest plan finds on two nodes, as it does after a failed migration.
func (n siteNode) Migrating(ctx context.Context) (ids []string, planned bool) {
	p, _ := n.leadership.Progress(ctx)
	if p.Plan == nil {
		return nil, false
	}
	for _, a := range slices.Concat(p.InFlight, p.Waiting, p.Plan.Graph.Actions) {
		if a.Operation == resources.MigrateTo || a.Operation == resources.MigrateFrom {
			ids = append(ids, a.Resource)
		}
	}
	seen := map[string]bool{}
	for _, at := range p.Plan.Initial {
		if seen[at.Resource] {
			ids = append(ids, at.Resource)
		}
		seen[at.Resource] = true
	}
	return lists.SortUnique(ids), true
}

// Addresses lists the peer ports of all members for other sites, this node's first.
func (n siteNode) Addresses() []string {
	out := n.addressesWithPort(n.file.PeerPort)
	for _, m := range n.View().Members {
		if m.ID != n.id.ID && m.Status != membership.Left {
			out = lists.AppendNew(out, m.PeerAddress())
		}
	}
	return out
}

// Inactive reports that nothing that needs a ticket is active in the newest state, and that nothing is left to do for it. Operations of
// other resources do not matter.
func (n siteNode) Inactive(ctx context.Context, ticket string) bool {
	snap := n.store.Snapshot()
	p, _ := n.leadership.Progress(ctx)
	if !p.Current || p.Plan == nil || p.Seen < snap.Revision || len(p.Fences) > 0 {
		return false
	}
	c := snap.CIB
	deps := settings.CoveredBy(c, ticket)
	concerns := func(a *transition.Action) bool {
		// What was removed from the configuration may have needed the ticket.
		base := cib.BaseID(a.Resource)
		return a.Kind == transition.KindFence || a.Kind == transition.KindResource && c.Resource(base) == nil && c.NodeByName(base) == nil ||
			slices.ContainsFunc(deps, func(h settings.TicketDependency) bool { return h.Resource == base })
	}
	if slices.ContainsFunc(slices.Concat(p.InFlight, p.Waiting), concerns) {
		return false
	}
	plan := p.Plan
	if p.Planned < snap.Revision {
		var err error
		if plan, err = n.d.server.Plan(status.Snapshot{Revision: snap.Revision, CIB: c}, nil, 0); err != nil {
			return false
		}
	}
	for _, h := range deps {
		for _, at := range slices.Concat(plan.Initial, plan.InitialInside) {
			if h.Covers(at.Resource, at.Role) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(plan.Graph.Actions, concerns)
}

// BlockedStop says which resource of a ticket cannot be stopped or demoted, and why; "" if there is none, or if waiting may still help.
func (n siteNode) BlockedStop(ctx context.Context, ticket string) string {
	snap := n.store.Snapshot()
	p, _ := n.leadership.Progress(ctx)
	if !p.Current || p.Plan == nil || len(p.Plan.Blocked) == 0 || p.Seen < snap.Revision || len(p.Fences)+len(p.Awaited) > 0 {
		return ""
	}
	deps := settings.CoveredBy(snap.CIB, ticket)
	covered := func(id string) bool {
		return slices.ContainsFunc(deps, func(h settings.TicketDependency) bool { return h.Resource == cib.BaseID(id) })
	}
	if slices.ContainsFunc(slices.Concat(p.InFlight, p.Waiting), func(a *transition.Action) bool { return covered(a.Resource) }) {
		return ""
	}
	for _, b := range p.Plan.Blocked {
		if (b.Operation == resources.Stop || b.Operation == resources.Demote) && covered(b.Resource) && settings.Online(snap.CIB.NodeState(b.Node)) {
			return fmt.Sprintf("cannot %s %s on %s: %s", b.Operation, b.Resource, b.Node, b.Text)
		}
	}
	return ""
}
