package status

import (
	"context"
	"net/netip"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// ParameterReview validates the parameters of built-in agents with the agents' own code. Package parameters implements it.
type ParameterReview interface {
	// Problems lists the primitives whose parameters cannot work on any node.
	Problems(c *cib.Configuration) []api.Problem
	// NewProblems lists those that a change introduces, and misspelled parameters that it adds to existing primitives.
	NewProblems(old, next *cib.Configuration) []api.Problem
	// SecretProblems lists the primitives that would reject a value of a cluster secret.
	SecretProblems(c *cib.Configuration, name, value string) []api.Problem
	// Preserve adds to next the parameters that keep virtual hardware stable, with a note for each. Without notes it returns next.
	Preserve(old, next *cib.Configuration) (*cib.Configuration, []string, error)
	// Risks lists the active resources that the changed parameters would interrupt unexpectedly.
	Risks(ctx context.Context, p Preview) []string
	// CanHold reports whether this node has an interface for a virtual IP.
	CanHold(netip.Addr) bool
	// InUse reports whether another host on this node's segment responds for an address.
	InUse(ctx context.Context, ip string) bool
}

// Displaced describes the primitives that a change moves or stops, other than the given ones: "db moves from node2 to node1".
func Displaced(before, after Plan, except []string) []string {
	var out []string
	stays, next := map[[2]string]bool{}, map[string]Placement{}
	for _, p := range before.Wanted {
		stays[[2]string{p.Resource, p.Node}] = true
	}
	for _, p := range slices.Backward(after.Wanted) {
		next[p.Resource] = p
	}
	for _, now := range before.Active {
		switch then := next[now.Resource]; {
		case !Runs(now) || !stays[[2]string{now.Resource, now.Node}] || slices.Contains(except, BaseID(now.Resource)):
		case !Runs(then):
			out = append(out, now.Resource+" stops on "+now.Node)
		case then.Node != now.Node:
			out = append(out, now.Resource+" moves from "+now.Node+" to "+then.Node)
		}
	}
	return out
}
