package daemon

import (
	"context"
	"errors"
	"net"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/peer"
	"paceline/agent/scheduler"
	"paceline/agent/server"
	"paceline/agent/server/status"
	"paceline/agent/services/overview"
	"paceline/agent/store"
	"paceline/resources/builtin"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// agentHost implements cluster.Host for the native agents of a member.
type agentHost struct {
	*overview.Overview
	cluster.Store
	n *node
}

func (h agentHost) ClusterName() string { return h.n.file.Cluster }

func (h agentHost) LogLineage() string { return h.n.store.Lineage().String() }

func (h agentHost) Password(purpose string) string {
	return h.n.keys.Current().Current.Password(purpose)
}

func (h agentHost) Dial(ctx context.Context, node string) (net.Conn, error) {
	return h.n.dialWatched(ctx, node, peer.ALPNMove, func() bool { return true })
}

func (h agentHost) SetDampened(ctx context.Context, name, value string, delay time.Duration) error {
	return h.set(ctx, api.AttributeChange{Scope: api.ScopeTransient, Name: name}, value, new(api.Duration(min(delay, time.Hour))))
}

func (h agentHost) SetPrivate(ctx context.Context, node, name, value string) error {
	return h.set(ctx, api.AttributeChange{Scope: api.ScopePrivate, Node: node, Name: name}, value, nil)
}

func (h agentHost) set(ctx context.Context, c api.AttributeChange, value string, delay *api.Duration) error {
	if err := server.CheckAttribute(c.Name, &value); err != nil {
		return err
	}
	return h.n.attributes.SetForAgent(ctx, c, value, delay)
}

func (h agentHost) Private(ctx context.Context, name string) (values []string, err error) {
	if err := h.n.attributes.Await(ctx); err != nil {
		return nil, err
	}
	for _, node := range []string{h.n.file.Node, "*"} {
		list, err := h.n.attributes.Get(ctx, api.Attribute{Scope: api.ScopePrivate, Node: node, Name: name})
		for _, a := range list {
			if a.Value != "" {
				values = append(values, a.Value)
			}
		}
		if err != nil || len(list) > 0 {
			return values, err
		}
	}
	return nil, nil
}

// sample returns the samples with a name that this node's agents measure.
func (n *node) sample(name string) (all []cluster.Sample, err error) {
	for _, s := range builtin.Runners[extension.Sampler](n.registry) {
		samples, failure := s.Sample(name)
		all, err = append(all, samples...), errors.Join(err, failure)
	}
	return all, err
}

// planWait bounds the wait for the coordinator's plan: a stalled loop must not hold up what agents see.
const planWait = 250 * time.Millisecond

// plan returns the coordinator's plan of a committed state, or else the one that the status shows.
func (n *node) plan(ctx context.Context, snap store.Snapshot) (*scheduler.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, planWait)
	defer cancel()
	p, _ := n.leadership.Progress(ctx) // empty where this node does not coordinate
	return n.d.server.Plan(status.Snapshot{Revision: snap.Revision, CIB: snap.CIB}, p.Plan, p.Planned)
}
