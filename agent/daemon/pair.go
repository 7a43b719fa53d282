package daemon

import (
	"context"
	"maps"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/server/status"
	"paceline/agent/services/pair"
	"paceline/agent/services/reach"
	"paceline/resources"
	"paceline/resources/cluster"
)

func (n *node) newPair() *pair.Pair {
	runner, _ := n.registry.Find(resources.Agent{Class: "ocf", Provider: "paceline", Type: "vip"}) // the registry of a test may lack it
	segment, _ := runner.(cluster.Segment)
	n.reach = reach.New(reach.Config{
		ID: n.id.ID, Store: n.store, Segment: segment, Voter: n.Voter,
		Connected: func() bool {
			_, err := n.Coordinator()
			return err == nil && n.exec.Status().Connected
		},
		Publish: func(ctx context.Context, value string) error {
			change := api.AttributeChange{Scope: api.ScopeTransient, Name: facts.Network.Name}
			return n.attributes.SetForAgent(ctx, change, value, new(api.Duration(time.Millisecond)))
		},
		Claimed: func(ctx context.Context, resource string) { n.pair.Claimed(ctx, resource) },
	})
	return pair.New(pair.Config{
		ID: n.id.ID, Boot: n.id.Boot, Node: n, Exec: n.exec, Store: n.store, Segment: segment, Attributes: n.attributes.Uncommitted,
		Lease: n.profile.lease, Detect: n.profile.gossip.Detect(2), Changed: n.d.notify.Subscribe, Logger: n.log, Peers: n.reach.Peers,
		Notify: func() {
			n.viewed.Notify() // for the overview
			n.d.notify.Notify()
		},
	})
}

// sessionAttributes implements executor.Config.Attributes.
func (n *node) sessionAttributes() map[string]string {
	r := n.pair.Report()
	if len(r.Declared) == 0 {
		return nil
	}
	all := map[string]string{}
	maps.Copy(all, r.Attributes)
	maps.Copy(all, n.attributes.Uncommitted())
	return all
}

// pairState implements overview.Config.Pair.
func (n *node) pairState() (alone *cib.CIB, cutOff map[string]bool) {
	r := n.pair.Report()
	if r.Starting || r.Alone != nil {
		cutOff = map[string]bool{}
		for _, id := range r.Declared {
			cutOff[id] = r.Starting
		}
	}
	return r.Alone, cutOff
}

// pairOverview implements overview.Config.Alone.
func (n *node) pairOverview() (*cluster.State, []string) {
	r := n.pair.Report()
	return r.Overview, r.Declared
}

// alone returns status.Live.Alone.
func (n *node) alone() *status.Alone {
	r := n.pair.Report()
	if r.Alone == nil {
		return nil
	}
	out := &status.Alone{State: r.Alone, Declared: r.Declared, Waiting: r.Waiting, Conflicts: r.Conflicts}
	for _, item := range n.exec.Inventory() {
		if slices.Contains(r.Declared, item.Resource) {
			out.Active = append(out.Active, item.Resource)
		}
	}
	return out
}
