package agent

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"paceline/agent/invariants"
	"paceline/resources"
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
	}
}

// reloadNow is a reload at any moment: the daemon may be gone already, or lose its power in the middle.
func (n *wholeNode) reloadNow(away time.Duration) {
	d := n.daemon()
	if d == nil {
		return
	}
	d.announceRestart(d.ctx)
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
	if rng.IntN(3) == 0 {
		w.partition(nodes[:1], nodes, true)
	} else {
		nodes[0].off(true, "a power cut")
	}
	time.Sleep(w.takes.device + 7*time.Second)
	w.known = append(w.known, invariants.Fact{At: time.Duration(time.Now().UnixNano()), Kind: invariants.Troubled})
	w.mu.Lock()
	w.over = false
	w.mu.Unlock()
	w.partition(nodes[:1], nodes, false)
	nodes[0].on()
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
	for name, count := range rules.Judged() {
		w.judged[name] = count
	}
}
