package coordinator

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/fencing"
)

// duel is a partition of two nodes, whose devices fail for a while and then need seconds to switch.
type duel struct {
	*rand.Rand
	now     time.Duration
	agenda  map[time.Duration][]func()
	sides   [2]*duelist
	broken  time.Duration // until then orders fail
	failure time.Duration // how long that takes
	hangs   bool          // the network to the devices is down, and a waiting order gets through when it returns
	query   time.Duration // how long each query takes, if the devices are only slow
	takes   time.Duration // how long a device needs to switch
	trace   []string

	takesOf map[string]time.Duration // by device, instead of takes
	silent  string                   // the ID of a device that is unreachable from the start; what waits for it gets through when it returns
	returns time.Duration            // that device
}

type nameSet = map[string]bool

type duelist struct {
	*Takeover
	off, won bool
	outlets  nameSet       // the devices whose outlets are on, if it needs only one of several
	lag      time.Duration // by which gossip reports the failure later than usual
}

const (
	duelTick   = 100 * time.Millisecond
	duelSwitch = 2500 * time.Millisecond
	lostQuery  = time.Hour // as duel.query: the first one is lost, and the others are quick
	oneWay     = duelTick  // as duel.query: they are quick, the devices switch slowly, and the link fails in one direction
)

func (d *duel) after(delay time.Duration, do func()) {
	at := d.now + max(delay+duelTick-1, duelTick).Truncate(duelTick)
	d.agenda[at] = append(d.agenda[at], do)
}

func (d *duel) within(limit time.Duration) time.Duration {
	return time.Duration(d.Int64N(int64(limit)))
}
func (d *duel) of(choices ...string) string { return choices[d.IntN(len(choices))] }
func (d *duel) clock() time.Time            { return time.Unix(1_800_000_000, 0).Add(d.now) }
func (d *duel) note(text string)            { d.trace = append(d.trace, fmt.Sprint(d.now, " ", text)) }

func (d *duel) tell(side int, ev Event) {
	s := d.sides[side]
	if s.off || s.won {
		return
	}
	for _, effect := range s.Step(d.clock(), ev) {
		switch e := effect.(type) {
		case TakeOver:
			s.won = true
		case SendFence:
			o := e.Order
			if own, _ := fencing.ParseTime(o.Device.Params["delay"]); o.Action != fencing.Status {
				o.Delay, o.Budget = o.Delay+own, o.Budget-own
			}
			d.after(o.Delay, func() { d.release(side, o) })
		}
	}
}

// release hands an order to the device, which switches even if the sender loses its power meanwhile.
func (d *duel) release(side int, o fencing.Order) {
	answer := func(ok bool) {
		d.tell(side, FenceReported{Result: fencing.Result{Fence: o.Fence, Step: o.Step, Node: d.sides[side].self, OK: ok}})
	}
	switch s := d.sides[side]; {
	case s.off || o.Delay > 0 && s.Due() != o.Fence:
		answer(false)
	case o.Device.ID == d.silent && d.now < d.returns:
		if wait := d.returns - d.now; wait < o.Budget {
			o.Delay, o.Budget = 0, o.Budget-wait
			d.after(wait, func() { d.release(side, o) })
		} else {
			d.after(o.Budget, func() { answer(false) })
		}
	case d.hangs && d.now < d.broken && d.broken+time.Second < d.now+min(d.failure, o.Budget):
		o.Delay = 0
		d.after(d.broken-d.now+d.within(time.Second), func() { d.release(side, o) })
	case o.Action == fencing.Status && d.now >= d.broken:
		took := cmp.Or(d.query, d.within(2*time.Second))
		if d.query == lostQuery && d.now > 1500*time.Millisecond {
			took = duelTick
		}
		d.after(min(took, o.Budget), func() { answer(took <= o.Budget) })
	case d.now < d.broken:
		d.note(s.self + " fails")
		d.after(min(d.failure, o.Budget), func() { answer(false) })
	default:
		d.note(s.self + " switches")
		d.after(cmp.Or(d.takesOf[o.Device.ID], d.takes), func() {
			peer := d.sides[1-side]
			delete(peer.outlets, o.Device.ID)
			peer.off = len(peer.outlets) == 0
			answer(true)
		})
	}
}

func (d *duel) drawState() *cib.CIB {
	c := device(&cib.CIB{})
	timeout, delay, standby := d.of("0", "3s", "8s", "15s"), d.of("0", "0", "0", "5s", "a:4500ms", "b:4500ms", "a:5s", "b:5s", "a:12s", "b:12s"), d.of("", "", "", "a", "b")
	d.note(fmt.Sprintf("node-timeout=%s pcmk_delay_base=%s standby=%s", timeout, delay, standby))
	c.Configuration.Options = []cib.NVSet{{Pairs: []cib.NVPair{{Name: cib.NodeTimeoutOption, Value: timeout}}}}
	params := &c.Configuration.Resources[0].Params[0]
	params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_base", Value: delay})
	if d.IntN(4) == 0 {
		d.note("two levels")
		second := device(&cib.CIB{}).Configuration.Resources[0]
		second.ID, c.Configuration.Resources = "second", append(c.Configuration.Resources, second)
		c.Configuration.Topology = []cib.FencingLevel{
			{TargetPattern: ".", Index: "1", Devices: []string{"power"}}, {TargetPattern: ".", Index: "2", Devices: []string{"second"}},
		}
	}
	for _, name := range []string{"a", "b"} {
		n := &cib.Node{ID: "id-" + name, Uname: name, Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "standby", Value: fmt.Sprint(name == standby)}}}}}
		c.Configuration.Nodes = append(c.Configuration.Nodes, n)
		c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: n.ID, Uname: name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member", Boot: "1", Incarnation: "1"})
	}
	return c
}

// drawOperator lets an operator fence the peer of one node, or shut that node down.
func (d *duel) drawOperator() {
	side := d.IntN(2)
	for range d.IntN(3) {
		var ev Event = FenceAsked{Target: d.sides[1-side].self, Action: fencing.Reboot, Origin: "user root"}
		if d.IntN(3) == 0 {
			ev = Stopping{}
		}
		d.after(d.within(30*time.Second), func() {
			d.note(fmt.Sprintf("%s gets %T", d.sides[side].self, ev))
			d.tell(side, ev)
		})
	}
}

// drawRevival lets one side receive a message, as over a link that has failed in one direction. Its peer counts as alive
// until gossip misses it again.
func (d *duel) drawRevival(members []membership.Member) {
	side := d.IntN(2)
	report := func(status membership.Status) {
		seen := slices.Clone(members)
		peer := &seen[1-side]
		peer.Status, peer.Since, peer.Standing = status, d.clock(), d.sides[1-side].Standing().String()
		d.note(fmt.Sprint(d.sides[side].self, " sees its peer as ", status))
		d.tell(side, Viewed{View: membership.View{Members: seen}})
	}
	d.after(time.Second+d.within(8*time.Second), func() {
		report(membership.Alive)
		d.after(time.Second+d.within(3*time.Second), func() { report(membership.Failed) })
	})
}

// playDuel plays a partition. monitor is how long the last monitor of the device took. A twist changes the last that each side has learned.
func playDuel(seed uint64, query, monitor time.Duration, twists ...func(d *duel, last *[2]LeaderIs)) *duel {
	d := &duel{query: query, takes: duelSwitch, Rand: rand.New(rand.NewPCG(seed, 1)), agenda: map[time.Duration][]func(){}}
	d.broken, d.failure = d.within(time.Minute)-15*time.Second, d.within(time.Second<<d.IntN(5))
	state := LeaderIs{ID: "id-a", Voters: []string{"id-a", "id-b"}, CIB: d.drawState(), Committed: true, Contact: 1, Term: 1}
	state.CIB.Status.Nodes[0].Resources = []*cib.ResourceHistory{{ID: "power", Ops: []*cib.OpRecord{{RC: "0", ExecTime: fmt.Sprint(monitor.Milliseconds())}}}}
	if query > 0 {
		d.broken = 0
	}
	if d.hangs = d.IntN(3) == 0; d.hangs || query > 0 {
		d.note(fmt.Sprint("verified devices, unreachable for ", d.broken))
		d.failure += 3 * time.Second
		state.CIB = withVerifiedDevices(state.CIB)
	}
	members := []membership.Member{member("a", "1", "1"), member("b", "1", "1")}
	for side, m := range members {
		d.sides[side] = &duelist{Takeover: NewTakeover(m.Name, m.ID, "1", time.Second, 3*time.Second, d.Rand)}
		d.tell(side, Viewed{View: membership.View{Members: members}})
		d.tell(side, state)
		d.after(500*time.Millisecond+d.within(300*time.Millisecond), func() {
			seen := slices.Clone(members)
			peer := &seen[1-side]
			if peer.Status, peer.Since, peer.Refused = membership.Failed, d.clock(), d.IntN(6) == 0 && query != oneWay; peer.Refused {
				d.note(m.Name + " is rejected")
			}
			report := func() { d.tell(side, Viewed{View: membership.View{Members: seen}}) }
			if lag := d.sides[side].lag; lag > 0 {
				peer.Since = peer.Since.Add(lag)
				d.after(lag, report)
			} else {
				report()
			}
		})
	}
	switch query {
	case 0:
		if d.drawOperator(); d.IntN(3) == 0 {
			d.drawRevival(members)
		}
	case oneWay:
		d.takes = 4 * time.Second
		d.drawRevival(members)
	}
	last := [2]LeaderIs{state, state}
	for _, twist := range twists {
		twist(d, &last)
	}
	for side := range last {
		d.tell(side, last[side])
		last[side].ID = ""
	}
	for end := 4 * time.Minute; d.now < end; d.now += duelTick {
		for _, do := range d.agenda[d.now] {
			do()
		}
		for side, s := range d.sides {
			if d.tell(side, last[side]); s.off {
				end = min(end, d.now+d.takes+duelTick)
			}
		}
	}
	return d
}

func TestAPartitionHasOneWinner(t *testing.T) {
	for seed := range uint64(1500) {
		if d := playDuel(seed, 0, 0); d.sides[0].off == d.sides[1].off {
			t.Errorf("seed %d: both nodes are off, or neither: %s", seed, strings.Join(d.trace, "; "))
		}
	}
}

func TestASlowOrLostQueryDoesNotChangeTheWinner(t *testing.T) {
	for seed := range uint64(450) {
		query, monitor := []time.Duration{3 * time.Second, lostQuery, 4500 * time.Millisecond}[seed%3], time.Duration(0)
		if seed%3 == 2 { // the device is always that slow
			monitor = query
		}
		quick, slow := playDuel(seed, time.Second, monitor), playDuel(seed, query, monitor)
		inTime := !strings.HasPrefix(slow.trace[0], "0s node-timeout=0 ") // the query can begin before the fencing is due
		if slow.sides[0].off == slow.sides[1].off || inTime && quick.sides[0].off != slow.sides[0].off {
			t.Errorf("seed %d: %s", seed, strings.Join(slow.trace, "; "))
		}
	}
}

// A revival must not use up the head start, which is all that covers a slow device.
func TestAOneWayLinkHasOneWinner(t *testing.T) {
	for seed := range uint64(600) {
		if d := playDuel(seed, oneWay, 0); d.sides[0].off == d.sides[1].off {
			t.Errorf("seed %d: both nodes are off, or neither: %s", seed, strings.Join(d.trace, "; "))
		}
	}
}

// plainState returns a state without delays or standby, in which b runs a resource with a priority.
func plainState(known *cib.CIB, priority string) *cib.CIB {
	c := device(known)
	c.Configuration.Topology, c.Configuration.Nodes = nil, []*cib.Node{{ID: "id-a", Uname: "a"}, {ID: "id-b", Uname: "b"}}
	c.Configuration.Options = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "priority-fencing-delay", Value: "15s"}}}}
	c.Configuration.Resources = append(c.Configuration.Resources,
		&cib.Resource{ID: "web", Kind: cib.KindPrimitive, Meta: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "priority", Value: priority}}}}})
	b := *c.Status.Nodes[1]
	b.Resources = []*cib.ResourceHistory{{ID: "web", Ops: []*cib.OpRecord{{ID: "web_last_0", Operation: "start", CallID: "1", RC: "0", OpStatus: "0", IntervalMS: "0"}}}}
	c.Status.Nodes = []*cib.NodeState{c.Status.Nodes[0], &b}
	return c
}

// withOutlets returns a state without delays or standby, in which the verified devices "power" and "second" form the given levels for both nodes.
func withOutlets(known *cib.CIB, params []cib.NVPair, levels ...[]string) *cib.CIB {
	c := plainState(known, "0")
	second := device(c).Configuration.Resources[0]
	second.ID, c.Configuration.Resources = "second", append(c.Configuration.Resources, second)
	for i, devices := range levels {
		c.Configuration.Topology = append(c.Configuration.Topology, cib.FencingLevel{TargetPattern: ".", Index: fmt.Sprint(1 + i), Devices: devices})
	}
	if params != nil { // b gets a first device of its own
		own := device(c).Configuration.Resources[0]
		own.ID, own.Params[0].Pairs = "own", append(own.Params[0].Pairs, params...)
		c.Configuration.Resources = append(c.Configuration.Resources, own)
		c.Configuration.Topology[0].TargetPattern = "a"
		c.Configuration.Topology = append(c.Configuration.Topology, cib.FencingLevel{Target: "b", Index: "1", Devices: []string{"own"}})
	}
	return withVerifiedDevices(c)
}

func withVerifiedDevices(c *cib.CIB) *cib.CIB {
	var digests []string
	for _, dev := range settings.Devices(c) {
		digests = append(digests, settings.Digest(dev))
	}
	for _, id := range []string{"id-a", "id-b"} {
		c, _ = cib.Apply(c, facts.Trusted.Set(id, digests)) // both nodes exist
	}
	return c
}

// drawOutlets gives each node two power supplies, whose devices together need 60 % of the head start to switch.
func (d *duel) drawOutlets(last *[2]LeaderIs) {
	lead := []time.Duration{0, 0, 6 * time.Second, 20 * time.Second}[d.IntN(4)]
	c := withOutlets(last[0].CIB, nil, []string{"power", "second"})
	params := &c.Configuration.Resources[0].Params[0]
	params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_base", Value: "a:" + lead.String()})
	c = withVerifiedDevices(c)
	d.takes = cmp.Or(lead, headStart(c)) * 6 / 10
	first := duelTick + d.within(d.takes-2*duelTick)
	last[0].CIB, last[1].CIB, d.takesOf = c, c, map[string]time.Duration{"power": first, "second": d.takes - first}
	for _, s := range d.sides {
		s.outlets = nameSet{"power": true, "second": true}
	}
	d.note(fmt.Sprint("lead ", lead, ", the outlets take ", d.takesOf))
}

func TestTheLoserCutsNoOutletWhileDevicesWork(t *testing.T) {
	for seed := range uint64(200) {
		d := playDuel(seed, 2*duelTick, 0, func(d *duel, last *[2]LeaderIs) { d.drawOutlets(last) })
		isPunctual := !strings.Contains(strings.Join(d.trace, ";"), "rejected") // the wait for a restart may use up the turn
		if left := len(d.sides[0].outlets) + len(d.sides[1].outlets); left != 2 && isPunctual || d.sides[0].off == d.sides[1].off {
			t.Fatalf("seed %d: %d outlets are on: %s", seed, left, strings.Join(d.trace, "; "))
		}
	}
}

func TestSidesThatDifferHaveOneWinner(t *testing.T) {
	for name, twist := range map[string]func(*duel, *[2]LeaderIs){
		"only a may know the winner of the last election": func(d *duel, last *[2]LeaderIs) {
			last[0].ID, last[0].Term = d.of("", "id-b"), 2
			last[1].ID, last[1].Term = "", 2
		},
		"the link is lossy before it fails": func(d *duel, _ *[2]LeaderIs) {
			for _, s := range d.sides {
				s.lag = d.within(8*time.Second) - 2*time.Second
				d.note(fmt.Sprint(s.self, " lags by ", s.lag))
			}
		},
		"a retransmitted message reaches b": func(d *duel, last *[2]LeaderIs) {
			late := time.Second + d.within(4*time.Second)
			d.after(late, func() { last[1].ID, last[1].Contact = "id-a", 2 })
			d.after(late+500*time.Millisecond, func() { last[1].ID = "" })
			d.sides[0].lag, d.sides[1].lag = late+time.Second, late+time.Second
			d.note(fmt.Sprint("it arrives after ", late))
		},
		"short terms follow, of which each side learns a part": func(d *duel, last *[2]LeaderIs) {
			at := time.Second
			for term := range uint64(1 + d.IntN(6)) {
				leader := d.of("id-a", "id-b")
				for side := range last {
					known := d.of("", leader, leader)
					d.after(at, func() { last[side].ID, last[side].Term, last[side].Contact = known, 2+term, 2+term })
					d.after(at+d.within(3*time.Second), func() { last[side].ID = "" })
				}
				at += 3*time.Second + d.within(2*time.Second)
			}
			for _, s := range d.sides {
				s.lag = at + d.within(3*time.Second)
			}
		},
		"the link fails as a term becomes steady": func(d *duel, last *[2]LeaderIs) {
			leader, begins := d.of("id-a", "id-b"), time.Second+d.within(10*time.Second)
			ends := begins + steadyAfter - 2*time.Second + d.within(6*time.Second)
			for side, s := range d.sides {
				knows := ends + d.within(700*time.Millisecond)
				d.after(begins, func() { last[side].ID, last[side].Term = leader, 2 })
				for at := begins; at < ends; at += duelTick {
					d.after(at, func() { last[side].Contact++ })
				}
				d.after(knows, func() { last[side].ID = "" })
				s.lag = ends
			}
			d.note(fmt.Sprint(leader, " leads for ", ends-begins))
		},
		"b has not learned of a commit": func(d *duel, last *[2]LeaderIs) {
			last[0].CIB, last[1].CIB = plainState(last[0].CIB, d.of("0", "10")), plainState(last[1].CIB, d.of("0", "10"))
			last[1].Undecided = true
		},
		"there are also reservations": func(d *duel, last *[2]LeaderIs) {
			c := plainState(last[0].CIB, "0")
			scsi := device(c).Configuration.Resources[0]
			scsi.ID, scsi.Agent.Type, c.Configuration.Resources = "scsi", "fence_scsi", append(c.Configuration.Resources, scsi)
			c.Configuration.Topology = []cib.FencingLevel{{TargetPattern: ".", Index: "1", Devices: []string{"power"}}, {TargetPattern: ".", Index: "2", Devices: []string{"scsi"}}}
			if d.IntN(2) == 0 {
				c.Configuration.Topology = []cib.FencingLevel{{TargetPattern: ".", Index: "1", Devices: []string{"power", "scsi"}}}
			}
			c.Status.Nodes[1].Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: cib.FenceAgentsAttribute, Value: "fence_scsi=" + cib.UnfencedByTarget}}}}
			last[0].CIB, last[1].CIB = c, c
		},
		"an agent delays its own action, and the devices fail for a while": func(d *duel, last *[2]LeaderIs) {
			delay := d.of("5", "8", "15")
			c := withOutlets(last[0].CIB, []cib.NVPair{{Name: "delay", Value: delay}}, []string{"power"}, []string{"second"})
			last[0].CIB, last[1].CIB, d.broken, d.hangs, d.failure = c, c, d.within(time.Minute), false, d.within(time.Second)
			d.note(fmt.Sprint("delay=", delay, ", failing for ", d.broken))
		},
		"the second of two outlets is unreachable for a while": func(d *duel, last *[2]LeaderIs) {
			d.drawOutlets(last)
			d.silent, d.returns = "second", d.within(time.Minute)
			d.note(fmt.Sprint("it returns after ", d.returns))
		},
		"a daemon announces a restart, gets no answer, and keeps running": func(d *duel, last *[2]LeaderIs) {
			side := d.IntN(2)
			self, peer := d.sides[side], d.sides[1-side]
			d.tell(side, Announcing{})
			if side == 0 {
				last[0].ID, last[0].Term, last[1].ID, last[1].Term = peer.selfID, 2, peer.selfID, 2
			}
			announced, _ := cib.Apply(last[0].CIB, facts.Restart.Set(self.selfID, facts.Daemon{Boot: "1", Incarnation: "1"})) // the node exists
			switch knows := d.of("nobody", "the peer", "both"); knows {
			case "both":
				last[0].CIB, last[1].CIB = announced, announced
			case "the peer":
				last[1-side].CIB = announced
				fallthrough
			default:
				last[side].Undecided = true
				d.note(knows + " knows")
			}
			d.note(self.self + " announces")
		},
		"b has two power supplies": func(d *duel, last *[2]LeaderIs) {
			c := plainState(last[0].CIB, "0")
			second := device(c).Configuration.Resources[0]
			second.ID, c.Configuration.Resources = "second", append(c.Configuration.Resources, second)
			c.Configuration.Topology = []cib.FencingLevel{{Target: "b", Index: "1", Devices: []string{"power", "second"}}, {Target: "a", Index: "1", Devices: []string{"power"}}}
			last[0].CIB, last[1].CIB, d.sides[1].outlets, d.takes = c, c, nameSet{"power": true, "second": true}, 3*time.Second
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(200) {
				if d := playDuel(seed, 2*duelTick, 0, twist); d.sides[0].off == d.sides[1].off {
					t.Fatalf("seed %d: both nodes are off, or neither: %s", seed, strings.Join(d.trace, "; "))
				}
			}
		})
	}
}
