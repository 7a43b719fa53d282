package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/services/config"
	"paceline/agent/services/selffencing"
	"paceline/agent/services/stonith"
	"paceline/resources/host/clock"
)

// Init makes this node the first of a new cluster.
func (b backend) Init(ctx context.Context, req api.InitRequest) (api.InitReply, error) {
	d := b.d
	release, err := d.reserve("cluster init", false)
	if err != nil {
		return api.InitReply{}, err
	}
	defer release()
	f, err := config.New(req.Cluster, req.Node, req.Address, req.Links, req.GossipPort, req.PeerPort, req.Profile)
	if err == nil {
		err = selffencing.Configure(ctx, &f, d.opt.RunDir, req.Watchdog, req.WatchdogTimeout, req.SBD)
	}
	if err != nil {
		return api.InitReply{}, api.Errorf(api.CodeUsage, "cluster init", "%v", err)
	}
	f.Bootstrap = true
	n, err := d.adopt(f, peer.NewKey(), nil)
	if err != nil {
		return api.InitReply{}, api.Errorf(api.CodeFailed, "cluster init", "%v", err)
	}
	if err := n.waitMember(ctx); err != nil {
		return api.InitReply{}, api.Errorf(api.CodeTimeout, "cluster init", "the new cluster did not start: %v", err).
			WithHint("see the daemon's log for the cause; `paceline cluster leave` undoes the initialization")
	}
	if err := n.setDefaults(ctx, req.Profile == ""); err != nil {
		return api.InitReply{}, api.Errorf(api.CodeFailed, "cluster init", "cannot set the defaults of the new cluster: %v", err)
	}
	t, err := n.token(tokenTTLDefault)
	return api.InitReply{
		Cluster: f.Cluster, Node: f.Node, Address: f.Address, Token: t.Encode(), Expires: t.Expires, Fencing: stonith.Propose(f),
		ProposedNodeTimeout: proposeNodeTimeout(req.Profile),
	}, err
}

// setDefaults gives a new cluster what most people want and would have to find out: services stay where they are unless
// there is a reason to move them (resource-stickiness, as crmsh sets it, too), and one that fails again and again is tried
// again at growing intervals (failure-backoff; a configuration that is imported has none, as Pacemaker has not), and then
// on another node (failure-move-after). Unless a profile was chosen, a node that stalls briefly is not fenced (node-timeout).
func (n *node) setDefaults(ctx context.Context, patient bool) error {
	c := n.State().Configuration
	if patient {
		c.Options = []cib.NVSet{cib.NewClusterOptions()}
	}
	c.RscDefaults = []cib.NVSet{cib.NewClusterDefaults()}
	return n.commitHere(ctx, "defaults of a new cluster", cib.Change{Configure: &cib.Configure{Configuration: c}})
}

// Join makes this node a member.
func (b backend) Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	d := b.d
	release, err := d.reserve("cluster join", false)
	if err != nil {
		return api.JoinReply{}, err
	}
	defer release()
	if peer.IsRemoteToken(req.Token) {
		return d.becomeRemote(req)
	}
	t, err := peer.ParseToken(req.Token)
	if err == nil {
		err = t.Check(time.Now())
	}
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeUsage, "cluster join", "%v", err).WithHint("run `paceline cluster token` on a cluster node to get a new token")
	}
	f, err := config.New("", req.Node, req.Address, req.Links, req.GossipPort, req.PeerPort, "")
	if err == nil {
		err = selffencing.Configure(ctx, &f, d.opt.RunDir, req.Watchdog, req.WatchdogTimeout, req.SBD)
	}
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeUsage, "cluster join", "%v", err)
	}
	role := membership.RoleVoter
	if req.Witness {
		role = membership.RoleWitness
	}
	reply, err := peer.Join(ctx, t, peer.JoinRequest{
		Secret: t.SecretText(), Name: f.Node, ID: d.id.ID, Address: f.Address, Links: f.Links, GossipPort: f.GossipPort, PeerPort: f.PeerPort,
		Role: string(role), Version: d.opt.Version,
	}, nil)
	if refused, ok := errors.AsType[*peer.JoinRefused](err); ok {
		var e api.Error
		if json.Unmarshal(refused.Body, &e) == nil && e.Why != "" {
			return api.JoinReply{}, &e
		}
		return api.JoinReply{}, api.Errorf(api.CodeRefused, "cluster join", "%v", err)
	}
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeUnreachable, "cluster join", "%v", err).
			WithHint("the node that issued the token must be reachable on its peer port")
	}
	key, err := peer.ParseKey(reply.Key)
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeFailed, "cluster join", "%s did not send a valid key", reply.Node)
	}
	f.Cluster, f.Profile, f.Witness = reply.Cluster, reply.Profile, req.Witness
	n, err := d.adopt(f, key, reply.Gossip)
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeFailed, "cluster join", "%v", err)
	}
	if err := n.waitMember(ctx); err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeTimeout, "cluster join", "the cluster accepted this node, but it is not a full member yet: %v", err).
			WithHint("run `paceline status` here and on %s to see what is missing", reply.Node)
	}
	return api.JoinReply{Cluster: f.Cluster, Node: f.Node, Address: f.Address, Role: n.role()}, nil
}

// slotWait is how long a join waits for the SBD devices. If they fail, `status` says so.
const slotWait = 3 * time.Second

// waitMember waits until this node is a full member: a coordinator gives it orders. A witness takes no orders; for it a
// known leader is enough, and, where its vote would make their number even, so that it gets none, that it is heard.
func (n *node) waitMember(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	began := time.Now()
	kick := n.d.notify.Subscribe(ctx)
	for {
		// Without a coordinator all members are asked why: once, when the time is over.
		name, _ := n.leadership.Coordinator()
		// The node takes its SBD slot once it is admitted, and cannot be fenced until it has reported that.
		fenceable := n.file.Witness || n.guard.Station() == nil || n.exec.Announce().PillSet != "" || time.Since(began) > slotWait
		if name != "" && fenceable && n.notMember(ctx) == "" || n.spareWitness() && time.Since(began) > witnessVoteWait {
			return nil
		}
		if ctx.Err() != nil {
			if why := n.notMember(context.WithoutCancel(ctx)); why != "" {
				return errors.New(why)
			}
			return nil
		}
		clock.Await(ctx, kick, 100*time.Millisecond)
	}
}

// spareWitness says whether this node is a witness without a vote that others hear.
func (n *node) spareWitness() bool {
	return n.file.Witness && !n.Voter() && len(n.othersAlive()) > 0
}

// keptOut asks the living members why this node is not taken in: the one that coordinates knows, and has no session to it.
func (n *node) keptOut(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, nodeapi.Timeout)
	defer cancel()
	for _, m := range n.othersAlive() {
		if st, err := askState.AskNode(ctx, n, m.Name, nodeapi.None{}); err == nil && st.Cause != "" {
			return " here, and " + m.Name + " refuses to admit this node: " + st.Cause
		}
	}
	return ""
}

func (n *node) notMember(ctx context.Context) string {
	name, _ := n.leadership.Coordinator()
	if name == "" {
		if text := n.contact.Silence(); text != "" {
			return text
		}
		return "no coordinator is known" + n.keptOut(ctx)
	}
	if n.file.Witness {
		return ""
	}
	st, err := askState.Ask(ctx, n, nodeapi.None{})
	switch {
	case err == nil && st.Join != "member" && st.Cause != "":
		return "the coordinator, " + name + ", refuses to admit this node: " + st.Cause
	case !n.exec.Status().Connected:
		return "the coordinator, " + name + ", has no session with this node"
	case err != nil:
		return "the coordinator, " + name + ", does not respond: " + err.Error()
	case st.Join != "member" || st.Incarnation != n.id.Incarnation:
		return "the coordinator, " + name + ", has not admitted this node yet"
	}
	return ""
}
