package daemon

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/invariants"
	"paceline/resources"
	"paceline/resources/host/clock"
)

// The faults of TestWholeNodesUnderFaults that take their time: slow devices, long operations, and the openings, which need a cluster at rest.

// drawDurations makes the device of every other run take 0.01 to 30 s. One resource takes 5 s to 10 min to stop, once, in few runs and
// small clusters only: a virtual minute costs as much as a whole ordinary run.
func (w *whole) drawDurations(rng *rand.Rand) {
	scale := func(lo, hi time.Duration, x float64) time.Duration {
		return time.Duration(float64(lo) * math.Pow(float64(hi)/float64(lo), x)).Round(time.Millisecond)
	}
	if x := rng.Float64(); rng.IntN(2) == 0 {
		w.takes.device = scale(10*time.Millisecond, 30*time.Second, math.Sqrt(x))
	}
	if x := rng.Float64(); len(w.nodes) <= 3 && (rng.IntN(5) == 0 || w.calm) {
		w.takes.long = scale(5*time.Second, 10*time.Minute, x*x)
		w.takes.longLeft = true
	}
}

// longResource is the last member of a group, so that another has to wait for its stop.
const longResource = "g2"

// longOperations configures the timeout of the long stop.
func (w *whole) longOperations() string {
	if w.takes.long == 0 {
		return ""
	}
	return fmt.Sprintf(`<operations><op id="g2-t" name="stop" interval="0" timeout="%dms"/></operations>`, (w.takes.long*5/4 + 5*time.Second).Milliseconds())
}

// longStop returns how long a request takes if it is the long stop of the run, and 0 otherwise. The lock is held.
func (w *whole) longStop(req resources.Request, node string) time.Duration {
	if !w.takes.longLeft || !w.troubled || req.Resource != longResource || req.Operation != resources.Stop || !w.active[req.Resource][node] {
		return 0
	}
	w.takes.longLeft = false
	w.faults["long stop"]++
	return w.takes.long
}

func (w *whole) count(fault string) {
	w.say("fault: %s", fault)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults[fault]++
}

// opening is the first fault of a run. Nothing else happens meanwhile, so more can be demanded of the outcome.
func (w *whole) opening(rng *rand.Rand) {
	switch kind := rng.IntN(10); {
	case w.takes.long > 0 && kind < 5:
		w.count("network outage")
		w.outage(6*time.Second + time.Duration(rng.Int64N(int64(6*time.Second))))
	case kind < 3:
		w.singleFailure(rng)
	case kind == 5:
		w.coldStart(rng)
	case kind == 6, kind == 7:
		w.forcedQuorum(rng)
	case kind > 7 && len(w.nodes) > 2:
		others, _ := w.followers()
		w.brokenPath(others[rng.IntN(len(others))])
	}
}

// routine is what operators do on any day. None of it is a reason to fence a node or to cut a stop short.
func (w *whole) routine(rng *rand.Rand) {
	n := w.on(longResource)
	if n == nil {
		return
	}
	switch rng.IntN(3) {
	case 0:
		w.count("graceful shutdown")
		n.leave()
		n.off(true, "it has shut down")
	case 1:
		w.count("reload during a stop")
		on := "true"
		w.apply("standby "+n.name, cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: n.name, Name: "standby", Value: &on}})
		time.Sleep(time.Duration(rng.Int64N(int64(time.Second + w.takes.long/2))))
		n.reloadNow(time.Duration(rng.Int64N(int64(time.Second))))
	default:
		time.Sleep(20 * time.Second)
	}
}

// reloadNow is a reload at any moment: the daemon may be gone already, or lose its power in the middle.
func (n *wholeNode) reloadNow(away time.Duration) {
	d := n.daemon()
	if d == nil || d.reloadGate().prepare(d.ctx) != nil || d.current().announceRestart(d.ctx) != nil {
		return
	}
	if n.daemon() == d {
		n.off(false, "SIGHUP")
		time.Sleep(away)
		n.on()
	}
}

// partition cuts or heals the links between two sets of nodes.
func (w *whole) partition(these, those []*wholeNode, cut bool) {
	for _, a := range these {
		for _, b := range those {
			if a != b {
				w.wires.set(a.ip, b.ip, cut)
				w.wires.set(b.ip, a.ip, cut)
			}
		}
	}
}

// outage is a switch that restarts.
func (w *whole) outage(d time.Duration) {
	w.partition(w.nodes, w.nodes, true)
	time.Sleep(d)
	w.partition(w.nodes, w.nodes, false)
}

func (w *whole) shuffled(rng *rand.Rand) []*wholeNode {
	nodes := slices.Clone(w.nodes)
	rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// singleFailure takes one node's power or links away. The others are healthy survivors until the fencing is over.
func (w *whole) singleFailure(rng *rand.Rand) {
	w.count("single failure")
	nodes := w.shuffled(rng)
	w.mu.Lock()
	w.over = true // no agent fails
	w.mu.Unlock()
	for _, n := range nodes[1:] {
		w.known = append(w.known, invariants.Fact{At: time.Duration(time.Now().UnixNano()), Kind: invariants.Survives, Node: n.name})
	}
	w.withCommands(nodes[1:], func() {
		if rng.IntN(3) == 0 {
			w.partition(nodes[:1], nodes, true)
		} else {
			nodes[0].off(true, "a power cut")
		}
	})
	time.Sleep(w.takes.device + 7*time.Second)
	w.known = append(w.known, invariants.Fact{At: time.Duration(time.Now().UnixNano()), Kind: invariants.Troubled})
	w.mu.Lock()
	w.over = false
	w.mu.Unlock()
	w.partition(nodes[:1], nodes, false)
	nodes[0].on()
}

// coldStart shuts all nodes down gracefully, one after the other. A majority with the one that went last then has to elect a coordinator.
func (w *whole) coldStart(rng *rand.Rand) {
	w.count("cold start")
	nodes := w.shuffled(rng)
	for _, n := range nodes {
		n.leave()
		n.off(true, "it has shut down")
	}
	last := len(nodes) - 1
	rng.Shuffle(last, func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	slices.Reverse(nodes)
	majority := len(nodes)/2 + 1
	for _, n := range nodes[:majority] {
		n.on()
	}
	w.must(15*time.Second, "elect a coordinator after a cold start", w.coordinated)
	for _, n := range nodes[majority:] {
		n.on()
	}
}

func (w *whole) coordinated() string {
	if w.coordinator() == nil {
		return "none or two coordinate"
	}
	return ""
}

// forcedMark is the attribute that is committed after a forced quorum.
const forcedMark = "committed-after-force"

// forcedQuorum has all nodes but one lose power, and the operator force a quorum on that one, which may have missed what the others did
// last. They return while the other faults of the run begin, at first perhaps without reaching the survivor.
func (w *whole) forcedQuorum(rng *rand.Rand) {
	w.count("forced quorum")
	nodes := w.shuffled(rng)
	survivor, lost := nodes[0], nodes[1:]
	w.mu.Lock()
	w.dark = true
	w.mu.Unlock()
	if rng.IntN(2) == 0 {
		survivor.off(true, "a power cut")
		time.Sleep(w.takes.device + 4*time.Second)
		w.apply("a change that the survivor misses", standbyOff(survivor))
	}
	w.mu.Lock()
	w.device = "refuses" // the BMCs have no power either
	w.mu.Unlock()
	w.withCommands(nodes[:1], func() {
		for _, n := range lost {
			n.off(true, "a power cut of the room")
		}
	})
	survivor.on()
	time.Sleep(3 * time.Second)
	w.mu.Lock()
	w.device = ""
	w.mu.Unlock()
	if n := survivor.daemon().current(); n.Voter() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		err := member{n}.ForceQuorum(ctx)
		for strings.Contains(fmt.Sprint(err), "did not report it") && clock.Sleep(ctx, time.Second) { // until gossip has noticed the power cut
			err = member{n}.ForceQuorum(ctx)
		}
		if err != nil {
			w.violate("force a quorum on %s: %v", survivor.name, err)
		}
		mark := cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: survivor.name, Name: forcedMark, Value: &survivor.name}}
		w.forced = w.must(10*time.Second, "commit after a forced quorum", func() string {
			if !w.apply("a change after the forced quorum", mark) {
				return "it fails"
			}
			return ""
		})
		time.Sleep(time.Duration(rng.Int64N(int64(8 * time.Second))))
	}
	w.mu.Lock()
	w.dark = false
	w.mu.Unlock()
	apart := time.Duration(rng.IntN(2)) * time.Duration(rng.Int64N(int64(25*time.Second)))
	w.partition(nodes[:1], lost, apart > 0)
	for _, n := range lost {
		n.on()
	}
	time.Sleep(apart)
	w.partition(nodes[:1], lost, false)
}

// keptAfterForce demands that the forced history has won.
func (w *whole) keptAfterForce() {
	d := w.coordinator()
	if !w.forced || d == nil {
		return
	}
	for _, n := range d.current().State().Configuration.Nodes {
		for _, set := range n.Attributes {
			if slices.ContainsFunc(set.Pairs, func(p cib.NVPair) bool { return p.Name == forcedMark }) {
				return
			}
		}
	}
	w.violate("a change that was acknowledged after the forced quorum is lost")
}

// judgeStops applies the rules that an audit leaves out because it does not know the whole run.
func (w *whole) judgeStops(parts []invariants.Part) {
	var others []string
	for _, r := range invariants.Rules() {
		if !strings.HasPrefix(r.Name, "S36 ") && !strings.HasPrefix(r.Name, "S37 ") {
			others = append(others, r.Name)
		}
	}
	rules := invariants.New(others...)
	for _, f := range invariants.Merge(append(parts, invariants.Part{Facts: w.known})) {
		if found := rules.See(f); found != nil {
			w.violate("%v (%+v)", found.Error(), found.Fact)
		}
	}
	maps.Copy(w.judged, rules.Judged())
}

// sayFactsNear logs the facts around a finding, because a seed does not fix the order of concurrent events.
func (w *whole) sayFactsNear(at time.Duration, parts []invariants.Part) {
	for _, f := range invariants.Merge(parts) {
		if (f.At - at).Abs() < time.Second {
			w.say("%v from the finding: %s %s %s on %s, rc %d, revision %d", f.At-at, f.Kind, f.Operation, f.Resource, f.Node, f.RC, f.Revision)
		}
	}
}
