// Package keyring holds the cluster keys that this node accepts, and rotates them.
//
// A rotation has three steps, each completed on all members before the next: accept the new key, use it, drop the old one. So any two nodes
// always share a key, and an interrupted rotation can be resumed. The file is authoritative and is written first.
package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/services/config"
	"paceline/agent/sys/lists"
)

const (
	// bodyMax bounds a request or response between nodes.
	bodyMax = 4 << 10
	// rotationGrace is how long two keys may be accepted before status reports it: a rotation takes a second.
	rotationGrace = 15 * time.Second
)

// Node is what a Keyring needs from its node.
type Node interface {
	nodeapi.Cluster
	State() *cib.CIB             // the latest committed state known here; may be nil
	PeerPort() http.RoundTripper // reaches the peer port of any host:port
	Dial(ctx context.Context, address string) (net.Conn, error)
	UseKeys(peer.Ring) error // installs the keys in gossip and on the peer port
}

// Config configures a Keyring.
type Config struct {
	File    config.File
	ID      string // of the node
	Version string
	Path    string // of the file with the keys
	// Accepted re-encrypts stored data during a rotation, once all members accept the new key and before the old one is dropped. An error
	// stops the rotation.
	Accepted func(ctx context.Context) error
	Node     Node
	Logger   *slog.Logger
}

// Keyring is the keys of one node.
type Keyring struct {
	Config

	mu       sync.Mutex
	ring     peer.Ring
	since    time.Time // since when a rotation is under way here
	unused   bool      // UseKeys failed; a repeated step tries again
	mismatch string    // a peer whose different key this node cannot fetch, or ""
}

// New returns the keyring with the keys of the file.
func New(c Config, ring peer.Ring) *Keyring {
	return &Keyring{Config: c, ring: ring}
}

// Serve registers the keyring's handlers at s.
func (k *Keyring) Serve(s *nodeapi.Server) {
	keysCall.Handle(s, func(context.Context, peer.Identity, nodeapi.None) (state, error) { return stateOf(k.Current()), nil })
	stepCall.Handle(s, k.handleStep)
}

// Current returns the keys that this node accepts.
func (k *Keyring) Current() peer.Ring {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ring
}

// Gossip returns the gossip encryption keys, the current one first.
func (k *Keyring) Gossip() [][]byte { return GossipKeys(k.Current()) }

// GossipKeys returns a ring's gossip encryption keys, the current one first.
func GossipKeys(r peer.Ring) [][]byte {
	var out [][]byte
	for _, k := range r.Keys() {
		out = append(out, k.GossipKey())
	}
	return out
}

// Steps of a rotation. Each can be repeated.
const (
	Accept = "accept" // accept the new key too
	Use    = "use"    // make it current, and still accept the old one
	Drop   = "drop"   // accept only the current key
)

// Any member may make these calls: holding one of the keys proves membership.
var (
	keysCall = nodeapi.Call[nodeapi.None, state]{Method: "GET", Path: "/node/v1/keys", Max: bodyMax}
	stepCall = nodeapi.Call[Step, state]{Method: "POST", Path: "/node/v1/keys", Max: bodyMax}
)

// Step is one step of a rotation, as the coordinator asks for it. The reply is the state after it.
type Step struct {
	Step        string `json:"step"`
	Key         string `json:"key,omitempty"`         // of accept: a secret
	Fingerprint string `json:"fingerprint,omitempty"` // of the key that use and drop are about, in full
}

// state is one node's keys. They are secret, and sent only to members over the peer port.
type state struct {
	Current string `json:"current"`
	Next    string `json:"next,omitempty"`
	Old     string `json:"old,omitempty"`
}

func stateOf(r peer.Ring) state {
	s := state{Current: r.Current.Hex()}
	if r.Next != nil {
		s.Next = r.Next.Hex()
	}
	if r.Old != nil {
		s.Old = r.Old.Hex()
	}
	return s
}

func (s state) ring() (peer.Ring, error) {
	current, err := peer.ParseKey(s.Current)
	optional := func(text string) *peer.Key {
		if text == "" {
			return nil
		}
		k, invalid := peer.ParseKey(text)
		err = cmp.Or(err, invalid)
		return &k
	}
	r := peer.Ring{Current: current, Next: optional(s.Next), Old: optional(s.Old)}
	return r, err
}

// change replaces the ring by what f makes of it: in the file, then in the gossip and on the peer port.
func (k *Keyring) change(f func(peer.Ring) (peer.Ring, error)) (peer.Ring, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next, err := f(k.ring)
	if err != nil {
		return k.ring, err
	}
	if slices.Equal(next.Keys(), k.ring.Keys()) && !k.unused {
		return next, nil
	}
	if err := next.Save(k.Path); err != nil {
		return k.ring, err
	}
	k.ring, k.since, k.mismatch = next, time.Now(), ""
	k.Logger.Info("the accepted cluster keys have changed", "current", next.Current.CAFingerprint().String(), "accepted", len(next.Keys()))
	err = k.Node.UseKeys(next)
	k.unused = err != nil
	return next, err
}

// Apply performs one rotation step on this node.
func (k *Keyring) Apply(s Step) (peer.Ring, error) {
	return k.change(func(r peer.Ring) (peer.Ring, error) {
		if s.Step == Accept {
			next, err := peer.ParseKey(s.Key)
			if err != nil {
				return r, err
			}
			return r.Accept(next)
		}
		f, err := peer.ParseFingerprint(s.Fingerprint)
		switch {
		case err != nil:
			return r, err
		case s.Step == Use:
			return r.Use(f)
		case s.Step == Drop:
			return r.Drop(f)
		}
		return r, fmt.Errorf("unknown key rotation step %q", s.Step)
	})
}

func (k *Keyring) handleStep(_ context.Context, from peer.Identity, s Step) (state, error) {
	k.Logger.Info("key rotation step", "step", s.Step, "from", from.Node)
	ring, err := k.Apply(s)
	return stateOf(ring), nodeapi.WithStatus(http.StatusConflict, err)
}

// ask returns the keys of the node at an address, after it has applied s, if not nil.
func (k *Keyring) ask(ctx context.Context, address string, s *Step) (peer.Ring, error) {
	var theirs state
	var err error
	if s == nil {
		theirs, err = keysCall.Over(ctx, k.Node.PeerPort(), address, nodeapi.None{})
	} else {
		theirs, err = stepCall.Over(ctx, k.Node.PeerPort(), address, *s)
	}
	if refused, ok := errors.AsType[*nodeapi.Refusal](err); ok {
		return peer.Ring{}, errors.New(refused.Text)
	}
	if err != nil {
		return peer.Ring{}, err
	}
	return theirs.ring()
}

// Fetch asks the peers that do not respond to gossip for their keys: this node may have missed a rotation.
func (k *Keyring) Fetch(ctx context.Context, gossip []string) {
	for _, at := range gossip {
		host, _, err := net.SplitHostPort(at)
		if err != nil || slices.Contains(k.File.Addresses(), host) {
			continue
		}
		theirs, err := k.ask(ctx, net.JoinHostPort(host, strconv.Itoa(k.File.PeerPort)), nil)
		switch {
		case errors.Is(err, peer.ErrOtherKey):
			k.mu.Lock()
			reported := k.mismatch != ""
			k.mismatch = host
			k.mu.Unlock()
			if !reported {
				k.Logger.Error("the cluster key was replaced while this node was offline: it cannot participate until it has the new key (run paceline cluster token on "+
					"another node, then paceline cluster renew-key TOKEN here)", "peer", host)
			}
		case err == nil && k.adopt(theirs):
			return
		}
	}
}

// adopt installs another member's keys if it is further along in a rotation, and reports whether it did.
func (k *Keyring) adopt(theirs peer.Ring) bool {
	if !k.Current().Behind(theirs) {
		return false
	}
	if _, err := k.change(func(peer.Ring) (peer.Ring, error) { return theirs, nil }); err != nil {
		k.Logger.Error("cannot install the new cluster key", "err", err)
		return false
	}
	k.Logger.Warn("the cluster key was rotated while this node was offline; it now has the new key")
	return true
}

// Problems reports an unfinished rotation or a replaced key.
func (k *Keyring) Problems() []api.Problem {
	k.mu.Lock()
	ring, since, foiled := k.ring, k.since, k.mismatch
	k.mu.Unlock()
	var out []api.Problem
	if ring.Rotating() && time.Since(since) > rotationGrace {
		out = append(out, api.Problem{
			Name: "key-rotation", Severity: api.SeverityWarning, Object: k.File.Node, Since: since,
			What: "a cluster key rotation is unfinished: " + k.File.Node + " accepts two keys",
			Hint: "run `paceline cluster rotate-key` to finish it",
		})
	}
	if foiled != "" && len(lists.Without(k.Node.View().Alive(), k.File.Node)) == 0 {
		out = append(out, api.Problem{
			Name: "key-replaced", Severity: api.SeverityError, Object: k.File.Node,
			What: fmt.Sprintf("%s has a different cluster key than %s: the key was replaced while %s was offline", foiled, k.File.Node, k.File.Node),
			Hint: "run `paceline cluster token` on another node, then `paceline cluster renew-key TOKEN` here",
		})
	}
	return out
}

// members lists the other live members, and the configured nodes and witnesses that are offline.
func (k *Keyring) members() (there []membership.Member, absent []string) {
	alive := map[string]bool{k.File.Node: true}
	for _, m := range k.Node.View().Members {
		if m.Alive() && m.Name != k.File.Node {
			alive[m.Name] = true
			there = append(there, m)
		}
		if m.IsWitness() && m.Status == membership.Failed {
			absent = append(absent, m.Name)
		}
	}
	if c := k.Node.State(); c != nil {
		for _, known := range c.Configuration.Nodes {
			if known.Type != "remote" && !alive[known.Uname] {
				absent = append(absent, known.Uname)
			}
		}
	}
	return there, absent
}

// Rotate replaces the cluster key on all members without downtime. It resumes an interrupted rotation.
func (k *Keyring) Rotate(ctx context.Context, req api.KeyRotateRequest) (api.KeyRotateReply, error) {
	what := "rotate the cluster key"
	fail := func(step string, err error) (api.KeyRotateReply, error) {
		return api.KeyRotateReply{}, api.Errorf(api.CodeFailed, what, "%s: %v", step, err).
			WithHint("both the old and the new key remain valid; run the same command again to continue")
	}
	there, absent := k.members()
	next, err := k.nextKey(ctx, there)
	if err != nil {
		return fail("check the nodes' keys", err)
	}
	reply := api.KeyRotateReply{Key: next.CAFingerprint().String(), Absent: absent}
	full := next.CAFingerprint().Hex()
	steps := []Step{{Step: Accept, Key: next.Hex()}, {Step: Use, Fingerprint: full}, {Step: Drop, Fingerprint: full}}
	for _, s := range steps {
		if s.Step == Drop && len(absent) > 0 && !req.WithoutAbsent {
			reply.Waiting = true
			break
		}
		for _, m := range there {
			if _, err := k.ask(ctx, m.PeerAddress(), &s); err != nil {
				return fail(fmt.Sprintf("%s the new key on %s", s.Step, m.Name), err)
			}
		}
		if _, err := k.Apply(s); err != nil {
			return fail(fmt.Sprintf("%s the new key on %s", s.Step, k.File.Node), err)
		}
		if s.Step == Accept && k.Accepted != nil {
			if err := k.Accepted(ctx); err != nil {
				return fail("re-encrypt data with the new key", err)
			}
		}
	}
	for _, m := range there {
		reply.Nodes = append(reply.Nodes, m.Name)
	}
	reply.Nodes = append(reply.Nodes, k.File.Node)
	slices.Sort(reply.Nodes)
	return reply, nil
}

// nextKey returns the key of a rotation in progress, or generates one.
func (k *Keyring) nextKey(ctx context.Context, there []membership.Member) (peer.Key, error) {
	rings := []peer.Ring{k.Current()}
	for _, m := range there {
		r, err := k.ask(ctx, m.PeerAddress(), nil)
		if err != nil {
			return peer.Key{}, fmt.Errorf("%s: %w", m.Name, err)
		}
		rings = append(rings, r)
	}
	for _, r := range rings {
		if r.Next != nil {
			return *r.Next, nil
		}
	}
	for _, r := range rings {
		if r.Old != nil {
			return r.Current, nil
		}
	}
	return peer.NewKey(), nil
}

// Renew fetches the cluster's key with a join token, for a node that was away while the key was replaced.
func (k *Keyring) Renew(ctx context.Context, token string) (api.KeyRotateReply, error) {
	what := "renew the cluster key"
	t, err := peer.ParseToken(token)
	if err == nil {
		err = t.Check(time.Now())
	}
	if err != nil {
		return api.KeyRotateReply{}, api.Errorf(api.CodeUsage, what, "%v", err).WithHint("run `paceline cluster token` on another node to get a new token")
	}
	got, err := peer.Join(ctx, t, peer.JoinRequest{
		Secret: t.SecretText(), Name: k.File.Node, ID: k.ID, Address: k.File.Address, Links: k.File.Links,
		GossipPort: k.File.GossipPort, PeerPort: k.File.PeerPort, Version: k.Version,
	}, k.Node.Dial)
	if err != nil {
		return api.KeyRotateReply{}, api.Errorf(api.CodeUnreachable, what, "%v", err)
	}
	if got.Cluster != k.File.Cluster {
		return api.KeyRotateReply{}, api.Errorf(api.CodeRefused, what, "the token is for cluster %s, but this node belongs to %s", got.Cluster, k.File.Cluster)
	}
	key, err := peer.ParseKey(got.Key)
	if err != nil {
		return api.KeyRotateReply{}, api.Errorf(api.CodeFailed, what, "%s did not send a valid key", got.Node)
	}
	if _, err := k.change(func(peer.Ring) (peer.Ring, error) { return peer.Ring{Current: key}, nil }); err != nil {
		return api.KeyRotateReply{}, api.Errorf(api.CodeFailed, what, "%v", err)
	}
	return api.KeyRotateReply{Key: key.CAFingerprint().String(), Nodes: []string{k.File.Node}}, nil
}
