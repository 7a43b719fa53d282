package pair

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

var seeds = flag.Int("seeds", 40, "how many random runs of two nodes to check")

func TestIsolation(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		contact Contact
		want    time.Duration
	}{
		"a coordinator":                   {Contact{Session: true, Coordinator: true}, never},
		"a silent peer":                   {Contact{PeerSilent: epoch.Add(-time.Second)}, time.Second},
		"a peer that has long been gone":  {Contact{}, electionAllowance},
		"a peer that responds, no quorum": {Contact{PeerAlive: true}, 5 * time.Second},
		"a leader that opens no session":  {Contact{PeerAlive: true, Coordinator: true}, 5 * time.Second},
		"the session of a dead leader":    {Contact{Session: true, PeerSilent: epoch}, 2 * time.Second},
	} {
		c.contact.Timeout, c.contact.Lease = 2*time.Second, 5*time.Second
		var s isolation
		got := never
		for d := time.Duration(0); d < time.Minute && !s.alone; d += activePoll {
			if s.step(epoch.Add(d), c.contact); s.alone {
				got = d
			}
		}
		if got != c.want {
			t.Errorf("%s: alone after %v, want %v", name, got, c.want)
		}
		if s.alone {
			if s.step(epoch.Add(never), Contact{Session: true}); s.alone {
				t.Errorf("%s: still alone with a new session", name)
			}
		}
	}
}

// model is two cores on one segment, with operations and probes that take a random time.
type model struct {
	t        *testing.T
	rng      *rand.Rand
	state    *cib.CIB
	plans    map[string][]Resource // by input; the scheduler is most of the cost
	now      time.Time
	nodes    [2]*modelNode
	neighbor *modelNode // where clients send their packets
	flaky    bool       // operations may fail
	log      []string
	changes  int // starts and stops
}

type modelNode struct {
	id                   string
	core                 *Core
	local                map[string]Local
	off, cut, sick       bool
	coordinated, leaving bool
	sawFree              time.Time // when its last probe ended, if that found no obstacle
	pending              []pendingEnd
}

type pendingEnd struct {
	at  time.Time
	end func()
}

func (m *model) say(n *modelNode, format string, args ...any) {
	m.log = append(m.log, fmt.Sprintf("%v node %s: ", m.now.Sub(epoch), n.id)+fmt.Sprintf(format, args...))
}

func (m *model) must(ok bool, format string, args ...any) {
	m.t.Helper()
	if !ok {
		m.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(m.log[max(len(m.log)-50, 0):], "\n"))
	}
}

func (m *model) peer(n *modelNode) *modelNode {
	if n == m.nodes[0] {
		return m.nodes[1]
	}
	return m.nodes[0]
}

// restart ends a daemon. What it was doing has an unknown result.
func (m *model) restart(n *modelNode) {
	n.core, n.pending, n.leaving = NewCore(m.now), nil, false
	for id, l := range n.local {
		n.local[id] = Local{Active: l.Active, Failed: l.Active && (l.Failed || l.Busy), Intervals: l.Intervals}
	}
}

func (m *model) fault() {
	n, kind := m.nodes[m.rng.IntN(2)], m.rng.IntN(8)
	switch kind {
	case 0:
		n.off = !n.off
		clear(n.local)
		m.restart(n)
	case 1:
		m.restart(n)
	case 2, 3:
		n.cut = !n.cut
	case 4:
		n.sick = !n.sick
	case 5:
		n.coordinated = !n.coordinated
	case 6:
		n.leaving = true
	case 7:
		if id := []string{"before", "ip", "after", "chk"}[m.rng.IntN(4)]; n.local[id].Active && !n.local[id].Busy {
			n.local[id] = Local{Active: true, Failed: true}
		}
	}
	m.say(n, "fault %d: off %v, cut %v, sick %v, coordinated %v", kind, n.off, n.cut, n.sick, n.coordinated)
}

func (m *model) plan(n *modelNode) []Resource {
	attributes := map[string]string{"chk": "1"}
	if n.sick {
		attributes["chk"] = "0"
	}
	key := fmt.Sprint(n.id, n.sick, n.local["before"].Active, n.local["ip"].Active, n.local["after"].Active, n.local["chk"].Active)
	if m.plans[key] == nil {
		m.plans[key] = makePlan(localView(m.state, n.id, "", attributes), settings.PairOf(m.state), n.id, n.local, epoch)
	}
	plan := slices.Clone(m.plans[key])
	for i := range plan {
		plan[i].Local = n.local[plan[i].ID]
	}
	return plan
}

func (m *model) run(d time.Duration) {
	for end := m.now.Add(d); m.now.Before(end); m.now = m.now.Add(activePoll) {
		for i, n := range m.nodes {
			if n.off {
				continue
			}
			waiting := n.pending
			n.pending = nil
			for _, p := range waiting {
				if p.at.After(m.now) {
					n.pending = append(n.pending, p)
				} else {
					p.end()
				}
			}
			n.core.Observe(m.now, Contact{Session: n.coordinated, Coordinator: n.coordinated, Leaving: n.leaving}, i)
			for _, e := range n.core.Step(m.now, m.plan(n)) {
				m.carryOut(n, e)
			}
		}
	}
}

func (m *model) later(n *modelNode, end func()) {
	n.pending = append(n.pending, pendingEnd{m.now.Add(time.Duration(m.rng.IntN(200)) * time.Millisecond), end})
}

func (m *model) fails() bool { return m.flaky && m.rng.IntN(10) == 0 }

func (m *model) begin(n *modelNode, operation, id string) {
	m.say(n, "%s %s", operation, id)
	l := n.local[id]
	m.must(id != "db" && !n.coordinated && !l.Busy, "%s of %s: undeclared, busy, or there is a coordinator", operation, id)
	l.Active, l.Busy = true, true
	n.local[id] = l
	m.changes++
}

func (m *model) carryOut(n *modelNode, effect Effect) {
	switch e := effect.(type) {
	case Probe:
		var f Finding
		if peer := m.peer(n); n.cut && !n.local["ip"].Active {
			f.Obstacle = "no gateway"
		} else if !n.cut && !peer.cut && peer.local["ip"].Active {
			f = Finding{Conflict: true, Yield: n == m.nodes[1], Obstacle: "in use"}
		}
		m.later(n, func() {
			if n.sawFree = (time.Time{}); f.Obstacle == "" {
				n.sawFree = m.now
			}
			n.core.Probed(m.now, e.Unit, f)
		})
	case Announce:
		if !n.cut && n.local["ip"].Active {
			m.neighbor = n
			if peer := m.peer(n); !peer.cut && peer.local["ip"].Active {
				peer.core.Claimed(m.now, e.Addresses[0].Unit)
			}
		}
	case Run:
		m.start(n, e)
	case Stop:
		for _, id := range e.Resources {
			m.begin(n, resources.Stop, id)
		}
		m.later(n, func() {
			for _, id := range e.Resources {
				failed := m.fails()
				n.local[id] = Local{Active: failed, Failed: failed}
			}
			n.core.Ended(e.Resources...)
		})
	}
}

func (m *model) start(n *modelNode, e Run) {
	id, done := e.Action.Resource, Local{Active: true}
	if e.Action.Operation == resources.Start {
		needs := map[string]string{"ip": "before", "after": "ip"}[id]
		l := n.local[needs]
		m.must(!n.local[id].Active && !n.leaving, "%s starts although it is active, or the node shuts down", id)
		m.must(needs == "" || l.Active && !l.Busy && !l.Failed, "%s starts before %s", id, needs)
		m.must(id == "chk" || !n.sick, "%s starts although the tracker fails", id)
		m.must(id == "chk" || id != "ip" && n.local["ip"].Active || m.now.Sub(n.sawFree) <= probeValidity, "%s starts without a recent probe that found it free", id)
		if id == "ip" && !n.cut {
			m.neighbor = n
		}
	} else {
		done.Intervals = []int64{e.Action.IntervalMS}
	}
	m.begin(n, e.Action.Operation, id)
	m.later(n, func() {
		done.Failed = m.fails()
		n.local[id] = done
		n.core.Ended(id)
	})
}

// Whatever happens, a core starts only what it may. Two nodes that end up on one segment, still without a coordinator, settle on one
// holder, which clients reach.
func TestTwoCoresUnderFaults(t *testing.T) {
	state, plans := committed(t, ""), map[string][]Resource{}
	for seed := range uint64(*seeds) {
		m := &model{t: t, rng: rand.New(rand.NewPCG(seed, 1)), state: state, plans: plans, now: epoch, flaky: true}
		for i := range m.nodes {
			m.nodes[i] = &modelNode{id: fmt.Sprint(i + 1), core: NewCore(epoch), local: map[string]Local{}}
		}
		if seed%2 == 0 { // begin with two holders
			m.run(5 * time.Second)
			m.nodes[0].cut = true
			m.run(5 * time.Second)
		}
		for range m.rng.IntN(20) {
			m.fault()
			m.run(time.Duration(m.rng.IntN(3000)) * time.Millisecond)
		}
		m.flaky = false
		for _, n := range m.nodes {
			n.cut, n.coordinated, n.leaving = false, false, false
		}
		m.run(2*backoffMax + announceInterval)
		m.changes = 0
		m.run(5 * time.Second)
		m.must(m.changes == 0, "seed %d: the nodes do not settle", seed)
		holders, able := 0, 0
		for _, n := range m.nodes {
			if !n.off && !n.sick {
				able++
			}
			held := n.local["ip"].Active
			m.must(n.local["before"].Active == held && n.local["after"].Active == held, "seed %d: node %s runs part of the group", seed, n.id)
			m.must(n.off || len(n.local["chk"].Intervals) == 1, "seed %d: node %s does not monitor its tracker", seed, n.id)
			if held {
				holders++
				m.must(!n.sick && m.neighbor == n, "seed %d: node %s holds the address, but is sick or not reached", seed, n.id)
			}
		}
		m.must(holders == min(able, 1), "seed %d: %d nodes hold the address, and %d could", seed, holders, able)
	}
}
