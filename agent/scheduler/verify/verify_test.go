package verify

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/transition"
)

// graphOf reads actions that are separated by semicolons: "OPERATION RESOURCE NODE ID...". The IDs, from 1, are those of its predecessors. A leading
// ~ makes it a pseudo action, and the node of a migration is SOURCE>TARGET.
func graphOf(text string) *transition.Graph {
	g := &transition.Graph{}
	for line := range strings.SplitSeq(text, ";") {
		f := strings.Fields(line)
		a := &transition.Action{ID: len(g.Actions) + 1, Kind: transition.KindResource, Operation: f[0], Resource: strings.Trim(f[1], "-"), Node: f[2]}
		if op, ok := strings.CutPrefix(f[0], "~"); ok {
			a.Kind, a.Operation = transition.KindPseudo, op
		} else if a.Resource == "" {
			a.Kind = transition.KindFence
		}
		if source, target, ok := strings.Cut(a.Node, ">"); ok {
			a.Meta, a.Node = map[string]string{"migrate_source": source, "migrate_target": target}, source
			if a.Operation == "migrate_from" {
				a.Node = target
			}
		}
		for _, word := range f[3:] {
			id, _ := strconv.Atoi(word)
			a.After = append(a.After, id)
		}
		g.Actions = append(g.Actions, a)
	}
	return g
}

func TestCheck(t *testing.T) {
	on := strings.Fields
	web := func(active, unknown string, more ...Instance) []Instance {
		return append(more, Instance{Name: "web", Active: on(active), Unknown: on(unknown)})
	}
	// db has one instance for each word: its node, with ! if it is promoted there, or - for none.
	db := func(nodes, unknown string, most, promoted int) (list []Instance) {
		for i, word := range on(nodes) {
			list = append(list, Instance{
				Name: "db:" + strconv.Itoa(i), Clone: "db", Max: most, PromotedMax: promoted,
				Active: on(strings.Trim(word, "!-")), Promoted: strings.HasSuffix(word, "!"), Unknown: on(unknown),
			})
		}
		return list
	}
	vm := Instance{Name: "vm", Active: on("a")}
	nodes := map[string]Node{
		"lost": {Lost: true}, "serviced": {Maintenance: true}, "guest": {Container: "vm"}, "hung": {Container: "vm", Lost: true}, "far": {Connection: "far"},
	}
	for _, c := range []struct {
		name      string
		instances []Instance
		graph     string
		held      []int
	}{
		{"a move", web("a", ""), "stop web a; ~mark - - 1; start web b 2", nil},
		{"a move out of order", web("a", "", vm), "stop web a; start web b; ~mark - - 2; stop vm a 3; monitor vm b", []int{2, 3, 4}},
		{"a move without a stop", web("a", ""), "start web b", []int{1}},
		{"a restart out of order", web("a", ""), "stop web a; start web a", []int{2}},
		{"a repeated start", web("a", ""), "start web a", nil},
		{"a stop in flight", web("a", ""), "~stop web a; start web b 1", nil},
		{"all probes", web("", "a b"), "monitor web a; monitor web b; start web a 1 2", nil},
		{"a late probe", web("", "a b"), "monitor web a; monitor web b; start web a 1", []int{3}},
		{"a missing probe", web("", "a b"), "monitor web a; start web a 1", []int{2}},
		{"a fencing", web("lost", ""), "reboot - lost; ~stop web lost 1; start web a 2", nil},
		{"a stop that a late fencing implies", web("lost", ""), "reboot - lost; ~stop web lost; start web a 2", []int{3}},
		{"an unfencing", web("", "lost"), "on - lost; start web a 1", []int{2}},
		{"a fence device", []Instance{{Name: "power", Active: on("lost"), Harmless: true}}, "start power a", nil},
		{"a migration", web("a", "c"), "monitor web c; migrate_to web a>b 1; migrate_from web a>b 2; stop web a 3", nil},
		{"a migration before a probe", web("a", "c"), "monitor web c; migrate_to web a>b; migrate_from web a>b 1 2; stop web a 3", []int{2, 3, 4}},
		{"the second half of a migration", web("a b", ""), "migrate_from web a>b; stop web a 1", nil},
		{"a guest that is stopped", web("hung", "", vm), "stop vm a; ~stop web hung 1; start web b 2", nil},
		{"a guest that is stopped late", web("hung", "", vm), "stop vm a; ~stop web hung; start web b 2", []int{3}},
		{"a container in its own guest", web("hung", "", Instance{Name: "vm", Active: on("hung")}), "start web b", []int{1}},
		{"a guest that migrates", web("", "guest", vm), "migrate_from vm a>b; stop vm a 1; start web b 2", []int{3}},
		{"a container that may have a second copy", web("hung", "", Instance{Name: "vm", Active: on("a"), Unknown: on("b")}), "monitor vm b; stop vm a; start web b 2", []int{3}},
		{"a container's probe on a disconnected node", web("hung", "", vm), "monitor vm far; stop vm a; start web b 2", nil},
		{"a guest that may be up", web("", "guest", Instance{Name: "vm", Unknown: on("a")}), "monitor vm a; start web b", []int{2}},
		{"a missing container is probed late on a disconnected node", web("", "guest", Instance{Name: "vm"}), "monitor vm far; start web b", nil},
		{"a remote node that is not in use", web("", "far", Instance{Name: "far"}), "monitor far a; start web b 1", nil},
		{"a remote node that may be in use", web("", "far", Instance{Name: "far"}), "monitor far a; start web b", []int{2}},
		{"a switchover", db("a! b", "", 2, 1), "demote db:0 a; promote db:1 b 1", nil},
		{"a switchover out of order", db("a! b", "", 2, 1), "demote db:0 a; promote db:1 b", []int{2}},
		{"a second primary that is allowed", db("a! b", "", 2, 2), "promote db:1 b", nil},
		{"two promotions for one place", db("a b", "", 2, 1), "promote db:0 a; promote db:1 b", []int{1, 2}},
		{"a promotion before a probe", db("- b", "a", 2, 1), "monitor db:0 a; promote db:1 b", []int{2}},
		{"a promotion after a probe", db("- b", "a", 2, 1), "monitor db:0 a; promote db:1 b 1", nil},
		{"a promotion before its own demotion", db("a! b", "", 2, 2), "demote db:0 a; promote db:0 a", []int{2}},
		{"a repeated promotion", db("a! b", "", 2, 1), "promote db:0 a", nil},
		{"one more instance", db("a -", "", 2, 0), "start db:1 b", nil},
		{"one instance too many", db("a -", "", 1, 0), "start db:1 b", []int{1}},
		{"an instance beside one that stops", db("a -", "", 2, 0), "stop db:0 a; start db:1 a", []int{2}},
		{"an instance before the probe of its node", db("- -", "a", 2, 0), "monitor db:0 a; start db:1 a", []int{2}},
		{"a migration to the node of another instance", db("a b", "", 2, 0), "stop db:1 b; migrate_to db:0 a>b", []int{2}},
		{"an unmanaged resource", []Instance{{Name: "web", Unmanaged: true}}, "monitor web a; stop web a; reload-agent web a", []int{2, 3}},
		{"a node in maintenance", web("serviced", ""), "monitor web serviced; stop web serviced", []int{2}},
		{"an unknown resource", nil, "start web a", []int{1}},
	} {
		var held []int
		for _, h := range Check(graphOf(c.graph), State{c.instances, nodes}) {
			held = append(held, h.Action.ID)
		}
		if slices.Sort(held); !slices.Equal(held, c.held) {
			t.Errorf("%s: held %v, want %v", c.name, held, c.held)
		}
	}
}
