package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/network/remote"
	"paceline/agent/services/config"
	connection "paceline/resources/agents/remote"
	"paceline/resources/agents/remote/guest"
	"paceline/resources/host/clock"
)

// remotes holds this node's connections to remote nodes, and the tokens that it issued for them.
type remotes struct {
	*remote.Connections
	tokens    *peer.Issued
	redeeming chan struct{} // semaphore for concurrent redemptions
}

// remoteSecret is the hashed token secret of a machine that wants to become a remote node.
type remoteSecret struct {
	Hash string `json:"hash"`
}

// askRemoteToken redeems a remote node's token on the member that issued it.
var askRemoteToken = nodeapi.Call[remoteSecret, bool]{Method: "POST", Path: "/node/v1/remote-token", Max: 4 << 10}

func (n *node) startRemotes(started <-chan struct{}) {
	n.remotes.tokens = peer.OpenIssued(filepath.Join(n.d.opt.DataDir, "remote-tokens.json"))
	n.remotes.redeeming = make(chan struct{}, redeemsAtOnce)
	askRemoteToken.Handle(n.asked, func(_ context.Context, _ peer.Identity, q remoteSecret) (bool, error) {
		if q.Hash == "" {
			return false, nil
		}
		return n.remotes.tokens.Redeem(q.Hash)
	})
	n.remotes.Connections = remote.NewConnections(remote.Config{
		Name: n.file.Node, Cluster: n.file.Cluster, Timing: remote.Timing{Silence: n.profile.gossip.Detect(2), Patience: n.profile.timing.Restart},
		NodeTimeout: func() time.Duration { return n.exec.Policy().NodeTimeout }, // the executor is started later
		HasCoordinator: func() bool {
			if !clock.Wait(n.ctx, started) {
				return false
			}
			name, _ := n.leadership.Coordinator()
			m, _ := n.View().Member(name) // a non-voter's session outlasts a partition by up to a lease
			return m.Alive()
		},
		Peer: n.peer, Dial: n.dialRemoteAddress, Around: n.relayRoutes, Redeem: n.redeemRemote, Known: n.knowsRemote,
		Leaving: n.remoteLeaves, Logger: n.log,
		Answer: func(node string) http.Handler {
			return n.secrets.ServeRemote(node, n.overview.ServeRemote(n.d.server.RemoteNodeHandler(node)))
		},
	})
	n.parts.onStop("connections to remote nodes", n.remotes.Close)
}

// dialRemoteAddress resolves member names through gossip: a container without an address of its own uses its host's name, which may not be
// in DNS.
func (n *node) dialRemoteAddress(ctx context.Context, address string) (net.Conn, error) {
	if host, port, err := net.SplitHostPort(address); err == nil {
		if m, member := n.View().Member(host); member {
			host, _, _ = net.SplitHostPort(m.PeerAddress())
			address = net.JoinHostPort(host, port)
		}
	}
	return n.plainDial()(ctx, address)
}

// knowsRemote reports whether a remote node of that name has connected before. A non-voter has no state and returns false.
func (n *node) knowsRemote(name string) bool {
	st := n.State().NodeState(name)
	return n.Voter() && st != nil && st.Boot != ""
}

// relayRemotes lets the other members reach remote nodes through this one.
func (n *node) relayRemotes() {
	l := n.peer.Listener(peer.ALPNRelay)
	n.wg.Go(func() { remote.Relay(n.ctx, l, n.mayRelay, n.dialRemoteAddress, n.log) })
}

// mayRelay allows only a remote node of this cluster, or a member's peer port, as the target.
func (n *node) mayRelay(name, address string) error {
	if m, member := n.View().Member(name); member && m.PeerAddress() == address || n.remotes.Holds(name, address) {
		return nil
	}
	if r, ok := settings.RemoteNodeByName(n.currentState(), name); ok && (r.Address == address || r.Previous == address) {
		return nil
	}
	return fmt.Errorf("%s does not know a remote node %s at %s", n.file.Node, name, address)
}

// dialRemote connects to a remote node's executor.
func (n *node) dialRemote(ctx context.Context, r settings.RemoteNode) (net.Conn, string, error) {
	n.members.Forget(r.Name) // it may be a former member, whose last state in gossip no longer applies
	return n.reachRemote(ctx, r, peer.ALPNExec)
}

// remoteTransport returns a transport to a remote node's records.
func (n *node) remoteTransport(r settings.RemoteNode) (http.RoundTripper, error) {
	if len(r.Via) == 0 || r.Lost {
		return nil, api.Errorf(api.CodeUnreachable, "reach "+r.Name, "no cluster node is connected to it")
	}
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, _, err := n.reachRemote(ctx, r, peer.ALPNHTTP)
		return c, err
	}}, nil
}

// reachRemote opens a stream to a remote node: through the member that holds the connection, or else by any other route.
func (n *node) reachRemote(ctx context.Context, r settings.RemoteNode, alpn string) (net.Conn, string, error) {
	var routes []remote.Route
	over := func(via string, dial peer.DialFunc) remote.Route {
		return remote.Route{Via: via, Dial: func(ctx context.Context) (net.Conn, error) {
			c, _, err := n.peer.DialRemote(ctx, dial, r.Address, r.Name, alpn, false)
			if err != nil {
				return nil, err
			}
			return c, nil
		}}
	}
	members := n.othersAlive()
	slices.SortStableFunc(members, func(a, b membership.Member) int { // the connection's holders first
		return slices.Index(r.Via, b.Name) - slices.Index(r.Via, a.Name)
	})
	for _, m := range members[:min(len(members), remoteWays-1)] {
		routes = append(routes, over(m.Name, func(ctx context.Context, address string) (net.Conn, error) {
			return n.dialThrough(ctx, m, r.Name, address)
		}))
	}
	direct := min(len(routes), 1)
	if slices.Contains(r.Via, n.file.Node) {
		direct = 0
	}
	routes = slices.Insert(routes, direct, over("", n.dialRemoteAddress))
	stagger := remote.Stagger
	if r.Guest != nil {
		stagger = guestStagger
	}
	c, route, err := remote.DialFirst(ctx, stagger, routes)
	return c, route.Via, err
}

// dialThrough connects to an address through another member, which gets half of the failure detection time to reach it.
func (n *node) dialThrough(ctx context.Context, m membership.Member, name, address string) (net.Conn, error) {
	c, err := n.peer.Dial(ctx, m.PeerAddress(), peer.ALPNRelay)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.profile.gossip.Detect(2)/2)
	defer cancel()
	return remote.Through(ctx, c, name, address)
}

// relayRoutes lists the routes to a node through other members. Two members with the same view choose the same relays to each other.
func (n *node) relayRoutes(name, address string) (routes []remote.Route) {
	for _, m := range n.othersAlive() {
		if len(routes) < remoteWays && m.Name != name {
			routes = append(routes, remote.Route{Via: m.Name, Dial: func(ctx context.Context) (net.Conn, error) { return n.dialThrough(ctx, m, name, address) }})
		}
	}
	return routes
}

// redeemRemote redeems a remote node's token by asking each member whether it issued it.
func (n *node) redeemRemote(ctx context.Context, name, secret string) error {
	select { // a member limits concurrent handshakes per host, and a hundred machines may join at once
	case n.remotes.redeeming <- struct{}{}:
		defer func() { <-n.remotes.redeeming }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	q := remoteSecret{Hash: peer.HashRemoteSecret(name, secret)}
	causes := []error{errors.New("its token was issued for another name, has already been used, has expired, or was issued by a node that is offline")}
	for _, m := range n.alive() {
		good, err := askRemoteToken.AskNode(context.WithoutCancel(ctx), n, m.Name, q) // a token can be redeemed only once
		if good {
			return nil
		}
		if err != nil {
			causes = append(causes, fmt.Errorf("cannot query %s: %w", m.Name, err))
		}
	}
	return errors.Join(causes...)
}

// remoteLeaves moves the resources off a remote node that is shutting down.
func (n *node) remoteLeaves(ctx context.Context, name string) error {
	now := strconv.FormatInt(time.Now().Unix(), 10)
	return n.attributes.Set(ctx, api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Node: name, Name: "shutdown", Value: &now}}})
}

// tokenForRemote issues a remote node's token.
func (n *node) tokenForRemote(name string, ttl time.Duration) (api.TokenReply, error) {
	what := "create a token for remote node " + name
	if !config.ValidName(name) {
		return api.TokenReply{}, api.Errorf(api.CodeUsage, what, "invalid node name: use at most 63 letters, digits, dots, dashes and underscores")
	}
	port := connection.DefaultPort
	c := n.currentState()
	if known := c.NodeByName(name); known != nil && known.Type != cib.NodeRemote {
		return api.TokenReply{}, api.Errorf(api.CodeRefused, what, "%s is already a cluster node", name).WithHint("give the remote node another name")
	}
	r, _ := settings.RemoteNodeByName(c, name)
	if _, p, err := net.SplitHostPort(r.Address); err == nil {
		port = p
	}
	t, err := n.remoteToken(name, port, ttl)
	return api.TokenReply{Token: t.Encode(), Expires: t.Expires}, err
}

// remoteToken issues a single-use token for the named remote node.
func (n *node) remoteToken(name, port string, ttl time.Duration) (peer.RemoteToken, error) {
	t, err := peer.NewRemoteToken(n.keys.Current().Current, name, port, time.Now().Add(ttl))
	if err != nil {
		return t, err
	}
	return t, n.remotes.tokens.Add(t.SecretHash(), t.Expires)
}

// outfit returns what this member provides to the VMs and containers that it starts as guest nodes.
func (n *node) outfit() guest.Provisioner {
	return guest.Provisioner{Program: n.d.opt.Program, Token: func(name, port string) (string, error) {
		t, err := n.remoteToken(name, port, guestTokenLife)
		return t.Encode(), err
	}}
}

// dialOrRelay connects to a member's peer port. Where the direct path is broken, another member relays the connection. The log is
// not relayed, so a voter may then lose its vote to another node; see quorum.Next.
func (n *node) dialOrRelay(ctx context.Context, address string) (net.Conn, error) {
	members := n.alive()
	at := slices.IndexFunc(members, func(m membership.Member) bool { return m.PeerAddress() == address })
	if at < 0 {
		return n.peer.NetDial(ctx, address)
	}
	routes := []remote.Route{{Dial: func(ctx context.Context) (net.Conn, error) { return n.peer.NetDial(ctx, address) }}}
	routes = append(routes, n.relayRoutes(members[at].Name, address)...)
	c, route, err := remote.DialFirst(ctx, min(n.profile.lease/10, 2*remote.Stagger), routes)
	if route.Via != "" {
		n.relayed.Notify()
	}
	return c, err
}
