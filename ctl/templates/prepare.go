package templates

import (
	"context"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// Codes of the problems that Prepare finds, besides those that the nodes report.
const (
	CodeNoSecret  = "secret-missing"
	codeNoAgent   = "agent-missing"
	codeUnmet     = "requirement-missing"
	codeUnchecked = "node-unchecked"
)

// Cluster is the part of api.Client that templates use.
type Cluster interface {
	CIB(ctx context.Context) (*api.CIBReply, error)
	Status(ctx context.Context) (*api.Status, error)
	Inspect(ctx context.Context, agents, paths, addresses []string) (*api.InspectionsReply, error)
	Secrets(ctx context.Context) (*api.SecretsReply, error)
	SetSecret(ctx context.Context, name, value string) error
}

// needs is what a rendered template requires of the nodes.
type needs struct {
	next      *cib.Configuration // with the text loaded
	agents    []string
	unit      string // which the cluster will disable
	files     []needed
	addresses []string           // virtual IPs, which need a subnet
	secrets   []string           // which must exist already
	logins    []api.FenceRequest // see TestLogins
	// node says what a node's state lacks; c has the new configuration.
	node func(c *cib.CIB, n *cib.NodeState, voters int) (what, hint string)
}

// needed is a file that must match one of several patterns.
type needed struct {
	patterns   []string
	severity   string
	what, hint string
}

// literal returns the pattern that matches only the given path.
func literal(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

// Prepare renders the template for a cluster, and checks every node. It changes nothing.
func (t *Template) Prepare(ctx context.Context, cluster Cluster, v Values) (*Result, error) {
	state, err := cluster.CIB(ctx)
	if err != nil {
		return nil, err
	}
	r, err := t.Render(v, &state.CIB.Configuration)
	if err != nil {
		return nil, err
	}
	r.Revision = state.ConfigRevision
	st, err := cluster.Status(ctx)
	if err != nil {
		return nil, err
	}
	var patterns []string
	for _, f := range r.needs.files {
		patterns = append(patterns, f.patterns...)
	}
	found, err := cluster.Inspect(ctx, slices.Compact(r.needs.agents), patterns, r.needs.addresses)

	if err != nil {
		return nil, err
	}
	next := *state.CIB
	next.Configuration = *r.needs.next
	for _, n := range st.Nodes {
		if !n.IsFullMember() {
			continue
		}
		i := slices.IndexFunc(found.Nodes, func(x api.Inspection) bool { return x.Node == n.Name })
		if i < 0 {
			r.report(n.Name, codeUnchecked, api.SeverityWarning, "the node was not checked, because it did not respond", "run `paceline doctor` when it is back")
			continue
		}
		r.checkInspection(found.Nodes[i])
		if ns := next.NodeState(n.ID); ns != nil && r.needs.node != nil {
			if what, hint := r.needs.node(&next, ns, st.Quorum.Total); what != "" {
				r.report(n.Name, codeUnmet, api.SeverityError, what, hint)
			}
		}
	}
	r.checkSubnets(found.Nodes)
	return r, r.checkSecrets(ctx, cluster)
}

// checkSubnets refuses a virtual IP that is in use or that no node can hold, and warns if only some can.
func (r *Result) checkSubnets(nodes []api.Inspection) {
	for _, address := range r.needs.addresses {
		lacking := lists.WithoutFunc(nodes, func(n api.Inspection) bool { return !slices.Contains(n.MissingSubnets, address) })
		severity, hint := api.SeverityWarning, "the address can run only on the other nodes"
		if len(lacking) == len(nodes) {
			severity, hint = api.SeverityError, "choose an unused address in the nodes' subnet; for a routed address, configure the resource yourself, with nic and cidr_netmask"
		}
		for _, n := range lacking {
			r.report(n.Node, codeUnmet, severity, "no interface has a subnet that contains "+address+" as a host address", hint)
		}
		for _, n := range nodes {
			if slices.Contains(n.UsedAddresses, address) && inUse(nodes, address) {
				r.report(n.Node, codeUnmet, api.SeverityError, address+" is already in use by another host",
					"choose an unused address; with proxy ARP, add dad=no to the output of --print, and load that")
			}
		}
	}
}

// inUse reports whether every node that can hold an address finds another owner. One that has it does not, and the cluster takes it over.
func inUse(nodes []api.Inspection, address string) bool {
	return !slices.ContainsFunc(nodes, func(n api.Inspection) bool {
		return !slices.Contains(n.UsedAddresses, address) && !slices.Contains(n.MissingSubnets, address)
	})
}

// StillEnabled names a node on which the template's unit still starts at boot; empty if there is none.
func (r *Result) StillEnabled(ctx context.Context, cluster Cluster) (string, error) {
	if r.needs.unit == "" {
		return "", nil
	}
	found, err := cluster.Inspect(ctx, []string{"systemd:" + r.needs.unit}, nil, nil)
	if err != nil {
		return "", err
	}
	for _, n := range found.Nodes {
		if slices.ContainsFunc(n.Problems, func(p api.Problem) bool { return p.DisablingFixes(r.needs.unit) }) {
			return r.needs.unit + " is still enabled at boot on " + n.Node, nil
		}
	}
	return "", nil
}

func (r *Result) checkInspection(found api.Inspection) {
	for _, agent := range found.Missing {
		what := "the agent " + agent + " is not installed"
		if unit, ok := strings.CutPrefix(agent, "systemd:"); ok {
			what = "the unit " + unit + " does not exist"
		}
		r.report(found.Node, codeNoAgent, api.SeverityError, what, "check the name, and install it on every node")
	}
	for _, f := range r.needs.files {
		if !slices.ContainsFunc(f.patterns, func(p string) bool { return !slices.Contains(found.MissingPaths, p) }) {
			r.report(found.Node, codeUnmet, f.severity, f.what, f.hint)
		}
	}
	for _, p := range found.Problems {
		if p.Severity == api.SeverityError {
			r.report(found.Node, p.Name, p.Severity, p.What, p.Hint)
		} else if !p.DisablingFixes(r.needs.unit) {
			r.Problems = append(r.Problems, p)
		}
	}
}

// report adds a problem of a node. One that several nodes have is listed once.
func (r *Result) report(node, code, severity, what, hint string) {
	if i := slices.IndexFunc(r.Problems, func(p api.Problem) bool { return p.What == what }); i >= 0 {
		r.Problems[i].Object += ", " + node
		return
	}
	r.Problems = append(r.Problems, api.Problem{Name: code, Severity: severity, Object: node, What: what, Hint: hint})
}

// Refusal returns an error if a problem rules out the commit.
func (r *Result) Refusal() error {
	if !slices.ContainsFunc(r.Problems, func(p api.Problem) bool { return p.Severity == api.SeverityError }) {
		return nil
	}
	return &api.Error{
		Code: api.CodeRefused, What: r.Message, Why: "a requirement is not met", Problems: r.Problems,
		Hint: "nothing was changed; fix the listed errors and retry",
	}
}
