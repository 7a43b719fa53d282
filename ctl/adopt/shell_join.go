package adopt

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources"
	"paceline/resources/host/secret"
	"paceline/resources/host/statefile"
)

// Node is the adoption on this machine.
type Node struct {
	API *api.Client
	Yes bool         // the operator accepts the decisions
	Say func(string) // reports progress

	compared time.Time // when this command last compared paceline's probes with Pacemaker's status
}

// Adoption is the result of `cluster adopt`.
type Adoption struct {
	Schema   int       `json:"schema"`
	Node     string    `json:"node"`
	Phase    Phase     `json:"phase,omitempty"`    // empty before this node has joined
	Findings *Findings `json:"findings,omitempty"` // of a dry run
	Replay   *Replay   `json:"replay,omitempty"`   // of a dry run
	// Tokens has a join token for each node that has not joined yet.
	Tokens map[string]string `json:"tokens,omitempty"`
	Notes  []string          `json:"notes,omitempty"`
}

// survey reads the running Pacemaker and assesses it. It needs no daemon.
func (n *Node) survey(ctx context.Context) (*Source, Findings, error) {
	s, err := readSource(ctx, liveCIB)
	if err != nil {
		return nil, Findings{}, err
	}
	facts := Facts{Exists: statefile.Exists, ReadSecret: func(parameter, reference string) error {
		_, err := secret.Store(nil).Resolve(resources.Request{Params: map[string]string{parameter: reference}})
		return err
	}}
	if facts.Instances, err = theirInstances(ctx); err != nil {
		return nil, Findings{}, err
	}
	if status, err := n.API.Status(ctx); err == nil {
		facts.Witness = slices.ContainsFunc(status.Nodes, func(n api.Node) bool { return n.Role == api.RoleWitness && n.Online })
	}
	facts.Service, err = readService(ctx)
	f := Assess(s, facts)
	if inMaintenance(s.CIB) {
		f.block("Pacemaker is in maintenance mode, so its status may be outdated: end that first")
	}
	if u, errUnit := unitOf(ctx, "pacemaker"); errUnit != nil || !u.active {
		f.block("Pacemaker does not run as the systemd unit pacemaker.service, so it cannot be stopped and masked")
	} else if err != nil {
		f.block("%v", err)
	}
	return s, f, nil
}

func theirName(ctx context.Context) (string, error) {
	out, err := tool(ctx, "", "crm_node", "--name")
	return strings.TrimSpace(string(out)), err
}

// DryRun reports what a hand-over would do, and changes nothing.
func (n *Node) DryRun(ctx context.Context, goal Goal) (*Adoption, error) {
	r := &Adoption{Schema: api.Schema}
	if state, _, err := n.state(ctx); err == nil {
		r.Phase = state.Phase
	}
	if goal == GiveBack {
		h, err := n.API.Health(ctx)
		if err != nil {
			return nil, err
		}
		blockers, err := n.returnBlockers(ctx)
		r.Node, r.Findings = h.Node, &Findings{Maps: []string{}, Decisions: []string{}, Blockers: append([]string{}, blockers...)}
		return r, err
	}
	_, f, err := n.survey(ctx)
	if err != nil {
		return nil, err
	}
	if r.Phase != "" { // a node that has not joined may not have the daemon yet
		checkEnabled(ctx, &f)
	}
	r.Findings, r.Replay = &f, replay(ctx)
	r.Node, err = theirName(ctx)
	return r, err
}

// refusedf is the error for a step that the state of the cluster does not allow.
func refusedf(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeRefused, "", format, args...)
}

// Refusal returns the error for blockers, or nil.
func Refusal(blockers []string) error {
	if len(blockers) == 0 {
		return nil
	}
	return refusedf("the hand-over is blocked:\n  %s", strings.Join(blockers, "\n  ")).WithHint("fix what is listed, and repeat the command")
}

// Join makes this node a member of a paceline cluster that mirrors Corosync's and manages nothing. Without a token it creates that cluster.
func (n *Node) Join(ctx context.Context, token string) (*Adoption, error) {
	h, err := n.API.Health(ctx)
	if err != nil {
		return nil, err
	}
	s, f, err := n.survey(ctx)
	if err != nil {
		return nil, err
	}
	name, err := theirName(ctx)
	if err != nil {
		return nil, err
	}
	switch {
	case h.Cluster == "":
		if err := n.enter(ctx, s, name, token, f); err != nil {
			return nil, err
		}
	case h.Cluster != s.clusterName() || h.Node != name:
		return nil, refusedf("this machine is already node %s of paceline cluster %s, but Corosync has it as %s of %s", h.Node, h.Cluster, name, s.clusterName())
	}
	state, conf, err := n.state(ctx)
	if err != nil {
		return nil, err
	}
	if token != "" && len(conf.Configuration.Nodes) == 1 {
		return nil, refusedf("this node has already created a cluster of its own").
			WithHint("only one node runs the command without a token; run `paceline cluster leave` here, and repeat the command")
	}
	if state.Phase == "" {
		if len(conf.Configuration.Resources) > 0 {
			return nil, refusedf("this paceline cluster already has resources, which adoption would replace").
				WithHint("use `paceline configure import` for an existing cluster")
		}
		if err := n.commit(ctx, state, Joined, "", s.nodeTimeoutChange()); err != nil {
			return nil, err
		}
		state.Phase = Joined
	}
	r := &Adoption{Schema: api.Schema, Node: name, Phase: state.Phase, Tokens: map[string]string{}, Notes: f.Decisions}
	for _, other := range s.Names() {
		if token == "" && conf.Configuration.NodeByName(other) == nil {
			t, err := n.API.Token(ctx, api.TokenRequest{})
			if err != nil {
				return nil, err
			}
			r.Tokens[other] = t.Token
		}
	}
	return r, nil
}

// enter creates or joins the cluster, with Corosync's name and addresses for this node.
func (n *Node) enter(ctx context.Context, s *Source, name, token string, f Findings) error {
	if err := Refusal(f.Blockers); err != nil {
		return err
	}
	m, ok := s.Member(name)
	if !ok {
		return fmt.Errorf("this node, %s, is not in %s", name, corosyncConf)
	}
	addresses := slices.Clone(m.Addresses)
	for i, host := range addresses {
		if _, err := netip.ParseAddr(host); err != nil && len(addresses) > 1 { // several links must be IP addresses
			found, err := net.DefaultResolver.LookupHost(ctx, host)
			if err != nil {
				return fmt.Errorf("resolve an address in %s: %w", corosyncConf, err)
			}
			addresses[i] = found[0]
		}
	}
	var err error
	if token == "" {
		_, err = n.API.Init(ctx, api.InitRequest{Cluster: s.clusterName(), Node: name, Address: addresses[0], Links: addresses[1:]})
	} else {
		_, err = n.API.Join(ctx, api.JoinRequest{Token: token, Node: name, Address: addresses[0], Links: addresses[1:]})
	}
	return err
}

func (n *Node) state(ctx context.Context) (State, *api.ConfigurationReply, error) {
	r, err := n.API.Configuration(ctx, 0)
	if err != nil {
		return State{}, nil, err
	}
	s, err := StateOf(r.Configuration)
	return s, r, err
}

// commit enters a phase, unless another node has left the given state meanwhile.
func (n *Node) commit(ctx context.Context, from State, phase Phase, cause string, more ...cib.Change) error {
	return n.configure(ctx, from, "cluster adopt: phase "+string(phase), func(base *cib.Configuration) (*cib.Configuration, error) {
		return edited(base, append(more, from.Enter(phase, cause)...)...)
	})
}

// configure replaces the configuration, unless another node has left the given state meanwhile.
func (n *Node) configure(ctx context.Context, from State, message string, change func(*cib.Configuration) (*cib.Configuration, error)) error {
	return until(ctx, settleMax, func() error {
		now, r, err := n.state(ctx)
		if err != nil || now.Step != from.Step {
			return err
		}
		next, err := change(r.Configuration)
		if err != nil {
			return final{err}
		}
		_, err = n.API.Change(ctx, api.ChangeRequest{Configuration: next, BaseRevision: r.Revision, Message: message, Yes: true})
		if err != nil && slices.Contains([]api.Code{api.CodeInvalid, api.CodeForbidden, api.CodeUsage}, api.AsError(err, "", "").Code) {
			return final{err}
		}
		return err
	})
}
