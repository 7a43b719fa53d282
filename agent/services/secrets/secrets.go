// Package secrets stores the values of `paceline secret set`, and provides them to the agents of a node.
//
// A secret is in the replicated log, encrypted with the cluster key. A voter reads its own copy, so it needs neither quorum nor a network.
// A node without a log asks a voter for each operation, and falls back to the last answer (see Cache).
//
// Guarantees: a change returns after every reachable voter has saved it; a key rotation drops the old key only after every reachable voter
// has saved copies for the new one; a remote node gets only the secrets of resources that the coordinator places on it.
//
// Tested with whole daemons in virtual time, in package daemon.
package secrets

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/scheduler"
	"paceline/agent/store"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

// Node is what Secrets needs from its node.
type Node interface {
	nodeapi.Cluster
	Snapshot() store.Snapshot
	Voter() bool
	Leads() bool
	Commit(ctx context.Context, cmd store.Command) (store.Applied, error)
}

// Config configures Secrets.
type Config struct {
	Name  string // of this node
	Node  Node
	Keys  func() peer.Ring
	Cache string // see NewCache
	// Save makes the node's committed state survive a start without quorum.
	Save func() error
	// Plan returns the coordinator's current plan, or nil.
	Plan func(ctx context.Context) (*scheduler.Result, uint64)
	// Started is closed when Node can be used. The executor monitors what was left running even before that.
	Started <-chan struct{}
	Logger  *slog.Logger
}

// Secrets is one node's access to the cluster's secrets.
type Secrets struct {
	Config
	cache *Cache
	// writing is held from reading the keys to the commit, so that Reseal sees every secret that lacks the new key.
	writing chan struct{}
}

// New returns the service, and registers its handlers at server. It asks other nodes until ctx ends.
func New(ctx context.Context, c Config, server *nodeapi.Server) *Secrets {
	s := &Secrets{Config: c, writing: make(chan struct{}, 1)}
	s.cache = NewCache(ctx, c.Cache, s.askVoters, c.Logger)
	valueCall.Handle(server, s.handleValue)
	saveCall.Handle(server, s.handleSave)
	return s
}

func (s *Secrets) lock(ctx context.Context) (unlock func(), err error) {
	select {
	case s.writing <- struct{}{}:
		return func() { <-s.writing }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for another change of the secrets: %w", ctx.Err())
	}
}

// purpose binds a ciphertext to the secret's name.
func purpose(name string) string { return "secret " + name }

func (s *Secrets) open(x store.Secret) (string, error) {
	value, err := s.Keys().Open(purpose(x.Name), x.Sealed)
	if err != nil {
		return "", fmt.Errorf("decrypt secret %s on %s: %w", x.Name, s.Name, err)
	}
	return string(value), nil
}

// ListSecrets implements server.Secrets.
func (s *Secrets) ListSecrets() []api.Secret {
	var out []api.Secret
	for _, x := range s.Node.Snapshot().Secrets {
		out = append(out, api.Secret{Name: x.Name, Changed: time.Unix(x.Changed, 0), By: x.By})
	}
	return out
}

// SecretValues returns the values in this node's log by name. With an error, it lacks those that cannot be decrypted.
func (s *Secrets) SecretValues() (map[string]string, error) {
	out := map[string]string{}
	var errs []error
	for _, x := range s.Node.Snapshot().Secrets {
		value, err := s.open(x)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		out[x.Name] = value
	}
	return out, errors.Join(errs...)
}

// SetSecret implements server.Secrets.
func (s *Secrets) SetSecret(ctx context.Context, name, value, user string) error {
	unlock, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	x := store.Secret{Name: name, Sealed: s.Keys().Seal(purpose(name), []byte(value)), Changed: time.Now().Unix(), By: user}
	return s.commit(ctx, store.Command{Secret: &x, User: user, Message: "secret " + name + " was set"})
}

// RemoveSecret implements server.Secrets.
func (s *Secrets) RemoveSecret(ctx context.Context, name, user string, configRevision uint64) error {
	unlock, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return s.commit(ctx, store.Command{Secret: &store.Secret{Name: name}, BaseRevision: configRevision, User: user, Message: "secret " + name + " was removed"})
}

func (s *Secrets) commit(ctx context.Context, cmd store.Command) error {
	applied, err := s.Node.Commit(ctx, cmd)
	_, conflict := errors.AsType[*store.Conflict](err)
	switch {
	case conflict:
		return api.Errorf(api.CodeConflict, "", "the configuration was changed at the same time").WithHint("run the command again")
	case errors.Is(err, store.ErrFormat):
		return api.Errorf(api.CodeRefused, "", "%v", err).WithHint("all voters must be online when the first secret is set")
	case errors.Is(err, store.ErrNotLeader):
		return api.Errorf(api.CodeNoCoordinator, "", "%v", err)
	case err != nil:
		return err
	}
	if err := s.saveEverywhere(ctx, applied.Revision); err != nil { // it is committed, and the voter will catch up
		s.Logger.Warn("a node has not confirmed the change of a secret", "name", cmd.Secret.Name, "err", err)
	}
	return nil
}

// Reseal encrypts every secret with all accepted keys. It runs on the coordinator during a key rotation.
func (s *Secrets) Reseal(ctx context.Context) error {
	unlock, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	list := s.Node.Snapshot().Secrets
	if len(list) == 0 {
		return nil
	}
	for _, x := range list {
		value, err := s.open(x)
		if err != nil {
			return fmt.Errorf("%w; set it again with `paceline secret set %s`", err, x.Name)
		}
		x.Sealed = s.Keys().Seal(purpose(x.Name), []byte(value))
		if _, err := s.Node.Commit(ctx, store.Command{Secret: &x, User: "paceline", Message: "a cluster key rotation"}); err != nil {
			return err
		}
	}
	return s.saveEverywhere(ctx, s.Node.Snapshot().Revision)
}

// saveCall returns when the node has applied and saved a revision, or at once if it has no vote.
var saveCall = nodeapi.Call[uint64, nodeapi.None]{Method: "POST", Path: "/node/v1/secrets/save"}

// savePoll is how often a voter checks whether it has applied a revision.
const savePoll = 10 * time.Millisecond

func (s *Secrets) handleSave(ctx context.Context, _ peer.Identity, revision uint64) (nodeapi.None, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeapi.Timeout)
	defer cancel()
	for s.Node.Voter() {
		if s.Node.Snapshot().Revision >= revision {
			return nodeapi.None{}, s.Save()
		}
		if !clock.Sleep(ctx, savePoll) {
			return nodeapi.None{}, fmt.Errorf("revision %d is not applied yet", revision)
		}
	}
	return nodeapi.None{}, nil
}

func (s *Secrets) saveEverywhere(ctx context.Context, revision uint64) error {
	members := s.Node.View().Members
	errs := make([]error, len(members))
	parallel.Each(members, func(i int, m membership.Member) {
		if !m.Alive() {
			return
		}
		if _, err := saveCall.AskNode(ctx, s.Node, m.Name, revision); err != nil {
			errs[i] = fmt.Errorf("save the secrets on %s: %w", m.Name, err)
		}
	})
	return errors.Join(errs...)
}
