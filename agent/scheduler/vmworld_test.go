package scheduler

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

var (
	vmNodes = []string{"n1", "n2", "n3"}
	vmNames = []string{"x", "y", "z"}
)

// vmWorld runs plans, and tracks where the guests and their storage really are. It fails the test if a guest runs twice or without its storage.
type vmWorld struct {
	t       *testing.T
	state   *cib.CIB
	now     time.Time
	base    string
	guests  map[string]string // VM to node
	storage map[string]bool   // by node; nil if the VMs need none
	lost    string            // a node that is cut off or fenced
	log     []string
}

// mishap is what goes wrong in one transition.
type mishap struct {
	drop     func(*transition.Action) bool // the transition is aborted before these actions
	vm, half string                        // this half of this VM's migration fails
	stays    bool                          // and leaves the VM running on its source
	arrives  bool                          // or on its target, as after a timeout
}

// newVMWorld returns a cluster with the given resources. The VMs' storage, if there is any, is named all.
func newVMWorld(t *testing.T, base string) *vmWorld {
	w := &vmWorld{t: t, state: &cib.CIB{}, now: time.Unix(1900000000, 0), base: base, guests: map[string]string{}, log: []string{base}}
	w.state.Header.HaveQuorum = "1"
	for _, n := range vmNodes {
		addMember(w.state, n)
	}
	if strings.Contains(base, " all ") {
		w.storage = map[string]bool{}
	}
	return w
}

func (w *vmWorld) fork() *vmWorld {
	other := *w
	other.state, other.guests, other.storage, other.log = owned(w.state), maps.Clone(w.guests), maps.Clone(w.storage), slices.Clone(w.log)
	return &other
}

func (w *vmWorld) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(w.log, "\n"))
}

// configure sets the location of x, such as "inf: n1", and the node that is in standby, if any.
func (w *vmWorld) configure(home, standby string) {
	text := "primitive power stonith:fence_test\n" + w.base + "location home x " + home + "\n"
	for _, n := range vmNodes {
		text += fmt.Sprintf("node %s: %[1]s attributes standby=%t utilization slots=2\n", n, n == standby)
	}
	conf, err := crm.Parse(text)
	if err != nil {
		w.t.Fatal(err)
	}
	w.state.Configuration = *conf
	w.log = append(w.log, fmt.Sprintf("home %s, standby: %s", home, standby))
}

func (w *vmWorld) change(what string, changes ...cib.Change) {
	next, err := cib.Apply(w.state, cib.Change{Batch: changes})
	if err != nil {
		w.fail("%s: %v", what, err)
	}
	w.state, w.log = owned(next), append(w.log, what)
}

func (w *vmWorld) refresh(vm, node string) {
	w.change("refresh "+vm+" on "+node, refresh(w.state, vm, node)...)
}

func (w *vmWorld) cutOff(node string) {
	if w.lost == "" {
		w.lost = node
		w.change(node+" is lost", cib.Change{NodeStatus: &cib.NodeStatus{ID: node, InCCM: "false", CRMD: "offline"}})
	}
}

// rejoin lets the lost node return if it has been fenced.
func (w *vmWorld) rejoin() {
	if w.lost != "" && w.state.NodeState(w.lost).Expected == "down" {
		w.change(w.lost+" returns", cib.Change{NodeStatus: &cib.NodeStatus{ID: w.lost, InCCM: "true", CRMD: "online", Join: "member", Expected: "member"}})
		w.lost = ""
	}
}

func (w *vmWorld) settle() {
	for range 6 {
		if !w.step(mishap{}) {
			return
		}
	}
	w.fail("the cluster does not settle")
}

// step plans and runs one transition, and reports whether it had an action.
func (w *vmWorld) step(m mishap) bool {
	w.now, w.log = w.now.Add(time.Second), append(w.log, "-")
	plan := Plan(w.state, w.now)
	if len(plan.Problems) > 0 {
		w.fail("problems: %q", plan.Problems)
	}
	var found []int // probes that find a guest abort the transition
	for _, a := range plan.Graph.Actions {
		if a.Operation == taskMonitor && a.IntervalMS == 0 && w.guests[a.Resource] == a.Node {
			a.TargetRC, found = rcOK, append(found, a.ID)
		}
	}
	graph := without(plan.Graph, func(a *transition.Action) bool {
		return m.drop != nil && a.Kind != transition.KindPseudo && m.drop(a) || slices.ContainsFunc(a.After, func(id int) bool { return slices.Contains(found, id) })
	})
	next, _, err := outcome.Execute(w.state, graph, w.now, func(a *transition.Action) outcome.Verdict { return w.run(a, m) })
	if err != nil {
		w.fail("%v", err)
	}
	w.state = owned(next)
	return len(plan.Graph.Actions) > 0
}

// run carries out one action.
func (w *vmWorld) run(a *transition.Action, m mishap) (v outcome.Verdict) {
	if a.Kind == transition.KindPseudo || a.Resource == "power" || a.Operation == taskMonitor {
		return v
	}
	at, fails := w.guests[a.Resource], a.Resource == m.vm && a.Operation == m.half
	w.log = append(w.log, fmt.Sprintf("%s %s on %s, fails: %t", a.Resource, a.Operation, a.Node, fails))
	switch {
	case a.Kind == transition.KindFence:
		maps.DeleteFunc(w.guests, func(_, n string) bool { return n == a.Node })
		delete(w.storage, a.Node)
	case !slices.Contains(vmNames, a.Resource):
		w.storage[a.Node] = a.Operation == taskStart
	case a.Operation == taskStart && at != "" && at != a.Node:
		w.fail("%s starts while it runs on %s", a.Resource, at)
	case a.Operation == taskStart:
		w.guests[a.Resource] = a.Node
	case at != a.Node:
		v.Failed = a.Operation != taskStop
	case a.Operation == taskStop:
		delete(w.guests, a.Resource)
	case a.Operation == taskMigrateTo && (!fails || m.arrives):
		w.guests[a.Resource], v.Failed = a.Meta["migrate_target"], fails
	default:
		v = outcome.Verdict{Failed: fails, Stays: fails && m.stays}
	}
	for vm, n := range w.guests {
		if w.storage != nil && !w.storage[n] {
			w.fail("%s runs on %s without its storage", vm, n)
		}
	}
	return v
}
