package attributes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi/nodeapitest"
	"paceline/agent/store"
)

// commits are the state that a cluster committed, and by whom.
type commits struct {
	mu      sync.Mutex
	c       *cib.CIB
	number  uint64 // of c
	term    uint64
	authors []string
	private bool // of the last command
}

// member is a node of a cluster in memory.
type member struct {
	*nodeapitest.Node
	*commits
	cutOff bool
}

func (m *member) State() *cib.CIB     { m.mu.Lock(); defer m.mu.Unlock(); return m.c }
func (m *member) LastKnown() *cib.CIB { return m.State() }

func (m *member) Snapshot() store.Snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	return store.Snapshot{CIB: m.c, ConfigRevision: m.number, Term: m.term}
}

func (m *member) CannotWait() bool { m.mu.Lock(); defer m.mu.Unlock(); return m.cutOff }
func (m *member) Leads() bool      { name, _ := m.Coordinator(); return name == m.Name }

func (m *member) Commit(_ context.Context, cmd store.Command) (store.Applied, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if cmd.BaseRevision != 0 && cmd.BaseRevision != m.number {
		return store.Applied{}, &store.Conflict{Have: m.number, Want: cmd.BaseRevision}
	}
	next, err := cib.Apply(m.c, cmd.Change)
	if err == nil {
		m.private = cmd.Private
		m.c, m.number, m.authors = next, m.number+1, append(m.authors, cmd.User)
	}
	return store.Applied{}, err
}

// An agent's change waits for a coordinator, is committed once by whoever it is, and holds nothing up on a node that is cut off.
func TestWhatAgentsSetIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		var cluster nodeapitest.Cluster
		log := &commits{number: 1, c: &cib.CIB{
			Configuration: cib.Configuration{Nodes: []*cib.Node{{ID: "alpha-id", Uname: "alpha"}, {ID: "beta-id", Uname: "beta"}}},
			Status:        cib.Status{Nodes: []*cib.NodeState{{ID: "alpha-id", Uname: "alpha"}, {ID: "beta-id", Uname: "beta"}}},
		}}
		nodes, keepers := map[string]*member{}, map[string]*Manager{}
		for _, name := range []string{"alpha", "beta"} {
			nodes[name] = &member{Node: cluster.Add(name), commits: log}
			keepers[name] = New(ctx, Config{
				Name: name, ID: name + "-id", Boot: "1", File: filepath.Join(t.TempDir(), "private.json"), Node: nodes[name], Logger: slog.New(slog.DiscardHandler),
			}, nodes[name].Server)
			go keepers[name].Run()
		}
		set := func(on, scope, node, name, value string) error {
			return keepers[on].Set(ctx, api.AttributesRequest{Origin: "resource db", Changes: []api.AttributeChange{{Scope: scope, Node: node, Name: name, Value: &value}}})
		}
		read := func(on, scope, name string) string {
			list, err := keepers[on].Get(ctx, api.Attribute{Scope: scope, Node: "*", Name: name})
			var out []string
			for _, a := range list {
				out = append(out, a.Node+"="+a.Value)
			}
			return strings.TrimSpace(fmt.Sprint(strings.Join(out, " "), " ", errors.Unwrap(err)))
		}
		time.AfterFunc(time.Second, func() { cluster.Lead("beta") })
		began := time.Now()
		if err := set("alpha", api.ScopeTransient, "", "score", "5"); err != nil || time.Since(began) < time.Second || time.Since(began) > 2*time.Second {
			t.Errorf("set after %v: %v", time.Since(began), err)
		}
		for _, on := range []string{"alpha", "beta"} {
			if got := read(on, api.ScopeTransient, "score"); got != "alpha=5 <nil>" {
				t.Errorf("%s reads %q", on, got)
			}
		}
		if got := fmt.Sprint(log.authors); got != "[resource db on alpha]" {
			t.Errorf("committed by %s", got)
		}
		if err := set("alpha", api.ScopePrivate, "beta", "lsn", "7"); err != nil || read("alpha", api.ScopePrivate, "lsn") != "beta=7 <nil>" || len(log.authors) != 1 {
			t.Errorf("a private attribute of another node: %v, %q, %d commits", err, read("alpha", api.ScopePrivate, "lsn"), len(log.authors))
		}
		nodes["alpha"].Lose(true)
		log.mu.Lock()
		nodes["alpha"].cutOff = true
		log.mu.Unlock()
		began = time.Now()
		if err := set("alpha", api.ScopeTransient, "", "score", "6"); err != nil || time.Since(began) > time.Second {
			t.Errorf("an agent that is stopped waited %v: %v", time.Since(began), err)
		}
		if err := set("alpha", api.ScopePermanent, "", "site", "x"); err == nil {
			t.Error("a permanent attribute was set without a coordinator")
		}
		nodes["alpha"].Lose(false)
		time.Sleep(time.Second)
		if got := read("beta", api.ScopeTransient, "score"); got != "alpha=6 <nil>" {
			t.Errorf("after the cut: %q", got)
		}
	})
}
