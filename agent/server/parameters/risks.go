package parameters

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources"
	"paceline/resources/builtin"
	"paceline/resources/cluster"
	"paceline/resources/extension"
	"paceline/resources/host/parallel"
)

// checkMax bounds the wait for the nodes' checks. A slow node, or one of an earlier release, does not block the change.
const checkMax = 3 * time.Second

// change is a resource whose parameters are about to be changed.
type change struct {
	Agent    resources.Agent   `json:"agent"`
	Resource string            `json:"resource"`
	Old      map[string]string `json:"old"`
	Next     map[string]string `json:"next"`
}

// nodeCheck checks changed parameters on a node. The response has one reason per change, empty if the check passed.
var nodeCheck = nodeapi.Call[[]change, []string]{Method: "POST", Path: "/node/v1/parameters", Max: 16 << 20}

func (r *Review) checkHere(ctx context.Context, _ peer.Identity, changes []change) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	out := make([]string, len(changes))
	for i, c := range changes {
		checker := r.checker(c.Agent)
		if checker == nil {
			continue
		}
		check := func(params map[string]string) error {
			// Resolve secrets as a start does: a reference may be mistyped, and an agent that rejects its text checks nothing else.
			req, err := r.Secrets.Resolve(resources.Request{Agent: c.Agent, Resource: c.Resource, Params: params, Timeout: checkMax})
			if err != nil {
				return err
			}
			if err := checker.CheckNode(ctx, req); err != nil {
				return errors.New(req.Hide(err.Error()))
			}
			return nil
		}
		// What fails in the same way with the old parameters is not caused by the change.
		if err := check(c.Next); err != nil {
			if old := check(c.Old); ctx.Err() == nil && (old == nil || old.Error() != err.Error()) {
				out[i] = hidePasswords(err.Error(), c.Next)
			}
		}
	}
	return out, nil
}

// Risks implements status.ParameterReview.
func (r *Review) Risks(ctx context.Context, preview status.Preview) []string {
	old, next := r.primitives(preview.Old), r.primitives(preview.Next)
	out := diskConflicts(old, next)
	for _, reviewer := range builtin.Runners[extension.DefinitionReviewer](r.registry) {
		out = append(out, reviewer.Conflicts(r.definitions(reviewer, preview.Old), r.definitions(reviewer, preview.Next))...)
	}
	before, changes := byID(old), map[string][]change{}
	for _, p := range next {
		was, existed := before[p.id]
		if !existed || p.sameParams(was) {
			continue
		}
		nodes := nodesKeeping(preview, p.id)
		if len(nodes) == 0 {
			continue
		}
		if reviewer, ok := p.checker.(extension.ChangeReviewer); ok {
			out = append(out, reviewer.Risks(cluster.Change{
				Resource: p.id, Old: was.params(), Next: p.params(), Restarts: stops(preview.After, p.id) && !stops(preview.Before, p.id),
				Configured: func(id string) bool { return preview.Next.Resource(id) != nil },
			})...)
		}
		if len(p.variants) > 1 { // which parameters hold on a node depends on rules
			continue
		}
		for _, node := range nodes {
			changes[node] = append(changes[node], change{p.agent, p.id, was.params(), p.params()})
		}
	}
	return append(out, r.askNodes(ctx, changes)...)
}

// CanHold implements status.ParameterReview.
func (r *Review) CanHold(ip netip.Addr) bool {
	return !slices.ContainsFunc(builtin.Runners[extension.AddressChecker](r.registry), func(c extension.AddressChecker) bool { return c.CheckAddress(ip) != nil })
}

// InUse implements status.ParameterReview.
func (r *Review) InUse(ctx context.Context, ip string) bool {
	return slices.ContainsFunc(builtin.Runners[cluster.Segment](r.registry), func(s cluster.Segment) bool {
		owner, _, _ := s.ProbeAddress(ctx, map[string]string{"ip": ip}, nil, nil) // if that is unknown, the start checks again
		return owner != ""
	})
}

// nodesKeeping lists the nodes on which a primitive is active and stays after the change.
func nodesKeeping(p status.Preview, id string) []string {
	var out []string
	for _, now := range p.Before.Active {
		if status.BaseID(now.Resource) != id || !status.Runs(now) || slices.Contains(out, now.Node) {
			continue
		}
		if slices.ContainsFunc(p.After.Wanted, func(w status.Placement) bool {
			return status.BaseID(w.Resource) == id && w.Node == now.Node && w.Role != "Stopped"
		}) {
			out = append(out, now.Node)
		}
	}
	return out
}

func stops(p status.Plan, id string) bool {
	return slices.ContainsFunc(p.Actions, func(a api.Action) bool { return a.Operation == resources.Stop && status.BaseID(a.Resource) == id })
}

func (r *Review) askNodes(ctx context.Context, changes map[string][]change) []string {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	nodes := lists.SortedKeys(changes)
	found := make([][]string, len(nodes))
	parallel.Each(nodes, func(i int, node string) {
		reasons, err := nodeCheck.AskNode(ctx, r.cluster, node, changes[node])
		if err != nil || len(reasons) != len(changes[node]) {
			return
		}
		for j, why := range reasons {
			if why != "" {
				found[i] = append(found[i], fmt.Sprintf("%s would fail to start on %s: %s", changes[node][j].Resource, node, why))
			}
		}
	})
	return slices.Concat(found...)
}
