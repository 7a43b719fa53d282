package attributes

import (
	"fmt"
	"path/filepath"
	"testing"

	"paceline/agent/api"
)

// Private attributes outlive the daemon, and neither the boot, nor the membership, nor the node that they are of.
func TestPrivateAttributes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "private.json")
	open := func(node, boot string) *privates {
		t.Helper()
		p, err := openPrivates(path, node, boot)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	set := func(name string, value *string) []api.AttributeChange {
		return []api.AttributeChange{{Scope: api.ScopePrivate, Name: name, Value: value}}
	}
	show := func(p *privates) (out string) {
		for _, a := range p.list("alpha", "") {
			out += fmt.Sprintf("%s=%q ", a.Name, a.Value)
		}
		return out
	}
	p := open("n1", "b1")
	for _, c := range [][]api.AttributeChange{set("lsn", new("7")), set("lsn", new("lsn+=3")), set("b", new("x")), set("b", nil), set("a", nil)} {
		if err := p.set(c); err != nil {
			t.Fatal(err)
		}
	}
	const want = `a="" b="" lsn="10" `
	if got := show(p); got != want || !p.has("lsn") || p.has("b") {
		t.Errorf("got %s", got)
	}
	if got := show(open("n1", "b1")); got != want {
		t.Errorf("after a restart of the daemon: %s", got)
	}
	if got := show(open("n1", "b2")) + show(open("n2", "b1")); got != "" {
		t.Errorf("another boot, or another node, has %s", got)
	}
	if err := p.clear(); err != nil || show(p) != "" || show(open("n1", "b1")) != "" {
		t.Errorf("after the node has left: %v, %s", err, show(p))
	}
}
