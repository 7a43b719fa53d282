package daemon

import (
	"context"
	"errors"
	"testing"
	"time"

	"paceline/agent/api"
)

// Attributes that are set through any node are read through any other, and outlive the coordinator.
func TestAttributes(t *testing.T) {
	s := newSite(t, "alpha", "beta", "gamma")
	s.form("alpha", "beta", "gamma")
	set := func(node string, changes ...api.AttributeChange) {
		t.Helper()
		if err := s.nodes[node].client.SetAttributes(t.Context(), api.AttributesRequest{Changes: changes, Origin: "resource db"}); err != nil {
			t.Fatal(err)
		}
	}
	read := func(node string, want api.Attribute) string {
		t.Helper()
		r, err := s.nodes[node].client.Attributes(t.Context(), want)
		if err != nil {
			t.Fatal(err)
		}
		out := ""
		for _, a := range r.Attributes {
			out += a.Node + " " + a.Name + "=" + a.Value + "; "
		}
		return out
	}
	set("beta", api.AttributeChange{Scope: api.ScopeTransient, Name: "master-db", Value: new("10")})
	set("gamma", api.AttributeChange{Scope: api.ScopeTransient, Name: "master-db", Value: new("5")},
		api.AttributeChange{Scope: api.ScopePermanent, Node: "beta", Name: "db-data-status", Value: new("LATEST")},
		api.AttributeChange{Scope: api.ScopeOption, Set: "replication", Name: "db_INFO", Value: new("beta")})
	for _, node := range []string{"alpha", "beta", "gamma"} {
		if got := read(node, api.Attribute{Scope: api.ScopeTransient, Node: "*", Name: "master-db"}); got != "beta master-db=10; gamma master-db=5; " {
			t.Errorf("%s reads %q", node, got)
		}
		if got := read(node, api.Attribute{Scope: api.ScopePermanent, Node: "beta", Name: "db-data-status"}); got != "beta db-data-status=LATEST; " {
			t.Errorf("%s reads %q", node, got)
		}
		if got := read(node, api.Attribute{Scope: api.ScopeOption, Set: "replication"}); got != " db_INFO=beta; " {
			t.Errorf("%s reads %q", node, got)
		}
	}
	err := s.nodes["beta"].client.SetAttributes(t.Context(), api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Node: "nobody", Name: "x", Value: new("1")}}})
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.CodeNotFound {
		t.Errorf("an attribute of a node that is not there: %v", err)
	}
	// The coordinator goes while an agent asks: the change is made by the next one. Of two voters the other could make none.
	s.await("beta", "three voters", func(st *api.Status) bool { return st.Quorum.Total == 3 })
	s.crash("alpha")
	set("beta", api.AttributeChange{Scope: api.ScopeTransient, Name: "master-db", Value: new("20")})
	if got := read("gamma", api.Attribute{Scope: api.ScopeTransient, Node: "*", Name: "master-db"}); got != "beta master-db=20; gamma master-db=5; " {
		t.Errorf("after the coordinator's change gamma reads %q", got)
	}
}

// Every node is told a private attribute by the node that has it, whoever coordinates, and nothing is committed for it.
func TestPrivateAttributesOfOtherNodes(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		ctx, name := context.Background(), "lsn"
		ask := func(on *wholeNode, node string) string {
			list, err := on.daemon().current().attributes.Get(ctx, api.Attribute{Scope: api.ScopePrivate, Node: node, Name: name})
			out := ""
			for _, a := range list {
				out += a.Node + "=" + a.Value + " "
			}
			if err != nil {
				out += err.Error()
			}
			return out
		}
		set := func(on *wholeNode, scope, node string, value *string) {
			r := api.AttributesRequest{Changes: []api.AttributeChange{{Scope: scope, Node: node, Name: name, Value: value}}}
			if err := on.daemon().current().attributes.Set(ctx, r); err != nil {
				w.violate("set it on %s: %v", node, err)
			}
		}
		a, b, c := w.nodes[0], w.nodes[1], w.nodes[2]
		before := a.daemon().current().store.Snapshot().Revision
		set(a, api.ScopePrivate, "", new("7"))
		set(a, api.ScopePrivate, b.name, new("8"))
		set(b, api.ScopeTransient, "", new("9")) // it is private, and stays so
		if got, want := ask(c, "*"), a.name+"=7 "+b.name+"=9 "; got != want || ask(c, a.name) != a.name+"=7 " || ask(c, c.name) != "" {
			w.violate("%s tells %q and of one %q, want %q", c.name, got, ask(c, a.name), want)
		}
		if now := a.daemon().current().store.Snapshot().Revision; now != before {
			w.violate("private attributes made revision %d of %d", now, before)
		}
		first := w.coordinator()
		for _, n := range w.nodes {
			if n.daemon() == first {
				n.reload(time.Second)
			}
		}
		if !w.settle(time.Minute, false, "have a coordinator again") {
			return
		}
		if got, want := ask(c, "*"), a.name+"=7 "+b.name+"=9 "; got != want {
			w.violate("after a change of the coordinator %q is told, want %q", got, want)
		}
	})
}
