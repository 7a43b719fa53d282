package daemon

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/services/keyring"
	"paceline/agent/store"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// node implements nodeapi.Cluster and the Node interfaces of the services.

func (n *node) identity() peer.Identity {
	return peer.Identity{Cluster: n.file.Cluster, Node: n.file.Node, ID: n.id.ID}
}

// Coordinator names the coordinator, or says why none is known.
func (n *node) Coordinator() (string, error) {
	if name, _ := n.leadership.Coordinator(); name != "" {
		return name, nil
	}
	return "", errors.New("there is no coordinator: " + n.verdictText())
}

// isSole reports whether the cluster has no other member, and lacks no vote.
func (n *node) isSole() bool {
	return len(n.State().Configuration.Members()) == 1 && n.leadership.Verdict().Quorate
}

// verdictText says why there is no coordinator, or may be none soon.
func (n *node) verdictText() string {
	reason := cmp.Or(n.copyText(), n.leadership.Verdict().Reason, "this node has just started")
	if text := n.contact.Silence(); text != "" {
		reason += "; " + text
	}
	return reason
}

// View returns the gossip membership without removed nodes.
func (n *node) View() membership.View {
	v, state := n.gossipView(), n.State()
	if gone := func(m membership.Member) bool { return state.Removed(m.ID) && n.isRemoved(m.ID) }; slices.ContainsFunc(v.Members, gone) {
		v.Members = lists.WithoutFunc(v.Members, gone)
	}
	return v
}

func (n *node) gossipView() membership.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.view
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// Transport reaches a node's peer port; this node's own without the network.
func (n *node) Transport(name string) http.RoundTripper {
	if name == n.file.Node {
		return n.asked.LocalTransport(n.identity())
	}
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		m, known := n.View().Member(name)
		if !known {
			return nil, errors.New(name + " is unreachable")
		}
		r = r.Clone(r.Context())
		r.URL.Scheme, r.URL.Host = "http", m.PeerAddress()
		if nodeapi.Kept(r) {
			return n.kept.RoundTrip(r)
		}
		t := n.peer.Transport()
		if n.coordinates(name) {
			t.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
				return n.dialCoordinator(ctx, name, address)
			}
		}
		return t.RoundTrip(r)
	})
}

func (n *node) coordinates(name string) bool {
	coordinator, _ := n.leadership.Coordinator()
	return name == coordinator
}

// dialCoordinator connects to the coordinator, through a relay if necessary: a node with a relayed session must be able to leave. A machine
// without power does not refuse the connection, so a slow attempt goes on only while its target is still the coordinator, and alive in gossip.
func (n *node) dialCoordinator(ctx context.Context, name, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for clock.Sleep(ctx, n.profile.lease/10) && n.coordinates(name) && n.View().IsAlive(name) {
		}
		cancel()
	}()
	conn, err := n.peer.DialBy(ctx, n.dialOrRelay, address, peer.ALPNHTTP)
	if errors.Is(err, context.Canceled) {
		err = errors.New("it does not respond")
	}
	return conn, err
}

// PeerPort reaches the peer port of any host:port.
func (n *node) PeerPort() http.RoundTripper { return n.peer.Transport() }

// Dial connects to a host:port over the best link.
func (n *node) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.links.Dial(ctx, address)
}

// UseKeys installs the keys in gossip, on the peer port and on remote nodes.
func (n *node) UseKeys(r peer.Ring) error {
	err := errors.Join(n.peer.SetKeys(r.Keys()), n.members.SetKeys(keyring.GossipKeys(r)))
	ctx, cancel := context.WithTimeout(n.ctx, remoteKeysMax)
	defer cancel()
	n.remotes.Renew(ctx) // must finish before the rotation's next step
	return err
}

// State returns the latest committed state known here; it is never nil.
func (n *node) State() *cib.CIB { return n.store.Snapshot().CIB }

// Snapshot is State with its revisions.
func (n *node) Snapshot() store.Snapshot { return n.store.Snapshot() }

// Voter reports whether this node has a vote, so that State follows every commit.
func (n *node) Voter() bool { return n.leadership.Voter() }

// Epoch returns the configuration's epoch as last received from the coordinator; 0 if unknown.
func (n *node) Epoch() int64 { return n.exec.Status().Epoch }

// Leads reports whether this node was elected.
func (n *node) Leads() bool { return n.leadership.Leads() }

// CutOff reports whether this node has had no coordinator for longer than its lease, so that the lease has expired or is frozen, or acts
// alone as one of a pair.
func (n *node) CutOff() bool {
	return n.exec.Status().CutOff != "" || n.exec.Frozen() || n.pair.Report().Alone != nil
}

// Commit commits on the coordinator and notifies its loop.
func (n *node) Commit(ctx context.Context, cmd store.Command) (store.Applied, error) {
	return n.leadership.Commit(ctx, cmd)
}
