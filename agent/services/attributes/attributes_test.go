package attributes

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func text(s string) *string { return &s }

// What agents ask for, translated: what is so already costs nothing, sums are of what came before, errors are of one change.
func TestPlanAttributes(t *testing.T) {
	c := &cib.CIB{
		Configuration: cib.Configuration{
			Nodes: []*cib.Node{
				{ID: "1", Uname: "alpha", Attributes: []cib.NVSet{{ID: "nodes-1", Pairs: []cib.NVPair{{Name: "site", Value: "x"}}}}},
				{ID: "2", Uname: "beta"},
			},
			Options: []cib.NVSet{{ID: "own", Pairs: []cib.NVPair{{Name: "info", Value: "a"}}}},
		},
		Status: cib.Status{Nodes: []*cib.NodeState{{ID: "1", Uname: "alpha", Attributes: []cib.NVSet{{ID: "status-1", Pairs: []cib.NVPair{
			{Name: "score", Value: "5"}, {Name: "word", Value: "abc"}, {Name: "full", Value: "INFINITY"},
		}}}}}},
	}
	change := func(scope, node, set, name string, value *string) api.AttributeChange {
		return api.AttributeChange{Scope: scope, Node: node, Set: set, Name: name, Value: value}
	}
	for _, k := range []struct {
		name    string
		changes []api.AttributeChange
		want    string
	}{
		{"set", []api.AttributeChange{change("transient", "alpha", "", "score", text("7"))}, `status 1 score=7 ; `},
		{"as it is", []api.AttributeChange{change("transient", "alpha", "", "score", text("5")), change("permanent", "alpha", "", "site", text("x")),
			change("option", "", "own", "info", text("a")), change("transient", "alpha", "", "none", nil)}, ` ; `},
		{"delete", []api.AttributeChange{change("transient", "alpha", "", "score", nil)}, `status 1 score ; `},
		{"there and back", []api.AttributeChange{change("transient", "alpha", "", "score", text("7")), change("transient", "alpha", "", "score", text("5"))},
			`status 1 score=7, status 1 score=5 ; `},
		{"sums", []api.AttributeChange{change("transient", "alpha", "", "score", text("score++")), change("transient", "alpha", "", "score", text("value+=10")),
			change("transient", "alpha", "", "word", text("word++")), change("transient", "alpha", "", "new", text("value++")),
			change("transient", "alpha", "", "full", text("full++"))},
			`status 1 score=6, status 1 score=16, status 1 word=1, status 1 new=1 ; `},
		{"permanent and option", []api.AttributeChange{change("permanent", "beta", "", "site", text("y")), change("option", "", "own", "info", text("b"))},
			`node beta site=y, option own info=b, node beta kept-by-agents=site, option own kept-by-agents=info ; `},
		{"nobody", []api.AttributeChange{change("transient", "gamma", "", "a", text("1")), change("transient", "beta", "", "a", text("1")),
			change("transient", "alpha", "", "a", text("1"))},
			`status 1 a=1 ; there is no node "gamma" in the cluster; node beta has never joined, so it has no transient attributes`},
	} {
		p := planChanges(c, k.changes)
		got, sep := "", ""
		show := func(what string, v *string) {
			got += sep + what
			if v != nil {
				got += "=" + *v
			}
			sep = ", "
		}
		for _, ch := range append(p.status, p.configuration...) {
			switch {
			case ch.SetTransient != nil:
				show("status "+ch.SetTransient.NodeID+" "+ch.SetTransient.Name, ch.SetTransient.Value)
			case ch.SetNodeAttr != nil:
				show("node "+ch.SetNodeAttr.Node+" "+ch.SetNodeAttr.Name, ch.SetNodeAttr.Value)
			case ch.SetOption != nil:
				show("option "+ch.SetOption.Set+" "+ch.SetOption.Name, ch.SetOption.Value)
			default:
				t.Errorf("%s: %+v", k.name, ch)
			}
		}
		got += " ; "
		sep = ""
		for _, e := range p.errors {
			if e != "" {
				got += sep + e
				sep = "; "
			}
		}
		if got != k.want {
			t.Errorf("%s:\ngot  %s\nwant %s", k.name, got, k.want)
		}
		if len(p.errors) != len(k.changes) {
			t.Errorf("%s: %d answers to %d changes", k.name, len(p.errors), len(k.changes))
		}
	}
}

// The queue: order is kept, a dampened attribute is due once and with its last value, a failed batch stays.
func TestQueue(t *testing.T) {
	k := newQueue("beta")
	now := time.Unix(1000, 0)
	second := func(n int) time.Time { return now.Add(time.Duration(n) * time.Second) }
	set := func(at time.Time, name, value string, delay ...time.Duration) []*pendingChange {
		r := api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Node: "alpha", Name: name, Value: &value}}}
		if len(delay) > 0 {
			d := api.Duration(delay[0])
			r.Delay = &d
		}
		return k.add(r, nil, at, 10*time.Second)
	}
	due := func(at time.Time) ([]*pendingChange, string) {
		list, next := k.due(at)
		out := ""
		for _, a := range list {
			out += a.change.Name + "=" + *a.change.Value + " "
		}
		if !next.IsZero() {
			out += fmt.Sprint("next ", next.Sub(now))
		}
		return list, out
	}
	if got := set(second(0), "ping", "1", 5*time.Second); got != nil {
		t.Error("a dampened change is waited for")
	}
	set(second(1), "ping", "2")
	a := set(second(1), "a", "1")
	set(second(2), "b", "1")
	if v, ok := k.pending(key{api.ScopeTransient, "alpha", "", "ping"}); !ok || *v != "2" {
		t.Error("what is not committed yet cannot be read")
	}
	list, got := due(second(2))
	if got != "a=1 b=1 next 5s" {
		t.Errorf("due is %q", got)
	}
	set(second(3), "a", "2")
	if lost := k.fail(list, second(3), false, errors.New("nobody")); len(lost) > 0 {
		t.Errorf("given up: %v", lost)
	}
	if _, got := due(second(6)); got != "ping=2 a=1 b=1 a=2 " {
		t.Errorf("due is %q", got)
	}
	if lost := k.fail(list, second(60), false, errors.New("nobody")); len(lost) != 2 {
		t.Errorf("given up: %v", lost)
	}
	if err := <-a[0].done; err == nil || err.Error() != "nobody" {
		t.Errorf("who waits is told %v", err)
	}
	if _, got := due(second(60)); got != "ping=2 a=2 " {
		t.Errorf("left is %q", got)
	}
}

// However long a node is isolated, it keeps the last value of each of its own attributes, and no more.
func TestQueueKeepsOwnChanges(t *testing.T) {
	q, now := newQueue("alpha"), time.Unix(1000, 0)
	for i := range 1000 {
		change := api.AttributeChange{Scope: api.ScopeTransient, Node: "alpha", Name: fmt.Sprint("score", min(i, 1)), Value: new(fmt.Sprint(i))}
		q.add(api.AttributesRequest{Changes: []api.AttributeChange{change}}, nil, now, time.Second)
		now = now.Add(time.Minute)
		list, _ := q.due(now)
		q.fail(list, now, true, errors.New("there is no coordinator"))
	}
	if got := fmt.Sprint(len(q.list), q.uncommitted(now), q.hasLate()); got != "2 map[score0:0 score1:999] true" {
		t.Errorf("the queue holds %s", got)
	}
}
