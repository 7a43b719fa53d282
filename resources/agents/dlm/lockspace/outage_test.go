package lockspace

import (
	"slices"
	"time"
)

// outage blocks the kernels' paths between two sides of a cluster whose daemons stay connected.
type outage struct {
	*world
	sides  [2][]*machine // a machine on neither reaches both
	fenced []*machine

	deviceFails bool
	planDelay   int // seconds before the coordinator acts on a request, as with transition-delay
	due         int // seconds for which a request has stood
}

// simulateOutage runs one seed: an outage that is brief, ends at some time, or lasts.
func simulateOutage(seed uint64, broken defect) *world {
	w := newWorld(seed, 2+int(seed%5), broken)
	w.heal()
	for _, m := range w.machines {
		if w.mount(m, lockedFS); w.rand.IntN(2) == 0 {
			w.mount(m, spaceNames[1])
		}
	}
	w.flush()
	w.settle()

	o, order := &outage{world: w}, slices.Clone(w.machines)
	w.rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	split := 1 + w.rand.IntN(len(order)/2)
	if o.sides = [2][]*machine{order[:split], order[split:]}; w.rand.IntN(4) == 0 {
		o.sides = [2][]*machine{order[:1], order[1:2]}
	}
	kind := seed % 6
	if kind == 0 {
		w.machines[w.rand.IntN(len(order))].outdated = true
		w.elect()
		w.heal()
	}
	o.run(w.rand.IntN(10), false)
	o.begin()
	switch kind {
	case 0:
		w.seen["blocked path beside an older controller"]++
		o.run(150, false)
		o.expectNoFencing("beside an older controller")
	case 1:
		w.seen["short interruption"]++
		o.run(1+w.rand.IntN(45), true)
		o.expectNoFencing("for a short interruption")
	case 2:
		o.deviceFails = seed%12 == 2
		if o.run(w.rand.IntN(150), true); o.deviceFails {
			o.calm()
			o.run(150+w.rand.IntN(150), false)
			clear(o.severed)
			o.run(55, false)
			o.expectNoneDue("55 s after the repair")
		}
		o.end()
		o.run(30, false)
		o.expectNoneDue("after TCP has resumed")
	default:
		o.planDelay = 25 * int(seed/6%2)
		o.run(20, false)
		o.expectWaits()
		o.run(w.rand.IntN(2)*w.rand.IntN(200), true)
		o.calm()
		o.run((90+o.planDelay+int(rtoMax/time.Second))*split, false)
		o.expectOneSide()
	}
	if w.violation == "" && broken == "" {
		w.checkLiveness()
	}
	return w
}

// begin severs the paths. Often only one of them has traffic.
func (o *outage) begin() {
	for _, a := range o.sides[0] {
		for _, b := range o.sides[1] {
			if o.severed[between(a, b)] = true; o.rand.IntN(6) == 0 {
				b.request(lockedFS, a)
			}
		}
	}
	from := o.rand.IntN(2)
	o.sides[from][0].request(lockedFS, o.sides[1-from][0])
}

// end repairs the paths, and waits for TCP to notice.
func (o *outage) end() {
	clear(o.severed)
	o.run(int(rtoMax/time.Second), true)
	o.calm()
}

// run lets seconds pass. A noisy cluster has elections, reloads, maintenance, nodes whose messages are delayed, and slow fence devices.
func (o *outage) run(seconds int, noisy bool) {
	var slow *machine
	for range seconds {
		if m := o.machines[o.rand.IntN(len(o.machines))]; noisy {
			switch o.rand.IntN(200) {
			case 0:
				o.elect()
			case 1:
				o.disconnect(m)
			case 2:
				o.maintenance = !o.maintenance
				o.publish()
			case 3, 4:
				slow = m
			case 5:
				slow = nil
			}
		}
		o.tick(time.Second)
		if o.due++; !slices.ContainsFunc(o.machines, func(m *machine) bool { return m.doomed }) {
			o.due = 0
		}
		for _, m := range o.machines {
			tried := m.doomed && o.due > o.planDelay
			if tried {
				o.commit(m, func(f *Facts) { f.LastAttempt = o.now.UnixMilli() })
			}
			if tried && !o.deviceFails && (!noisy || o.rand.IntN(60) == 0) {
				o.fence(m, false)
				o.fenced = append(o.fenced, m)
			} else if m.pipe == nil || m.pipe.c != o.leader {
				o.connect(m, o.leader)
			}
		}
		for busy := true; busy; {
			busy = false
			for _, p := range o.pipes {
				for p.m != slow && (o.deliverUp(p) || o.deliverDown(p)) {
					busy = true
				}
			}
		}
	}
}

func (o *outage) calm() {
	o.maintenance = false
	o.publish()
	o.run(2, false)
}

func (o *outage) expectNoFencing(when string) {
	if o.end(); o.seen["fencing for a blocked path"] > 0 {
		o.violate("a node is fenced %s", when)
	}
}

func (o *outage) expectNoneDue(when string) {
	if slices.ContainsFunc(o.machines, func(m *machine) bool { return m.doomed }) {
		o.violate("a node is still to be fenced %s", when)
	}
}

// expectWaits checks that every member names a blocked path, and excuses operations that time out: failed stops would get both sides fenced.
func (o *outage) expectWaits() {
	for _, m := range o.machines {
		st := m.controller.Status()
		named := func(w Wait) bool {
			return w.Reason == Unreachable && o.severed[between(o.machines[o.facts[w.From].Number-1], o.machines[o.facts[w.Node].Number-1])]
		}
		if !st.Blocked || !slices.ContainsFunc(st.Spaces[0].Waits, named) {
			o.violate("20 s after a path was blocked, %s has %+v", m.id, st)
		}
	}
}

// expectOneSide checks that the smaller side is fenced, and that its nodes cost no more than a failed mount when they return.
func (o *outage) expectOneSide() {
	for _, m := range o.fenced {
		o.powerOn(m)
		o.join(m)
		o.register(m, true)
		o.register(m, true)
	}
	for range 8 {
		for _, m := range o.fenced[:min(1, len(o.fenced))] {
			o.mount(m, lockedFS)
		}
		o.run(10, false)
	}
	o.run(30, false)
	is := func(side []*machine) bool {
		return len(side) == len(o.sides[0]) && len(o.fenced) == len(side) && !slices.ContainsFunc(side, func(m *machine) bool { return !slices.Contains(o.fenced, m) })
	}
	if !is(o.sides[0]) && !is(o.sides[1]) {
		o.violate("the paths between %v and %v are blocked, and %v are fenced", ids(o.sides[0]), ids(o.sides[1]), ids(o.fenced))
	}
	for _, m := range o.machines {
		if o.violation != "" {
			return
		}
		if st := m.controller.Status(); st.Blocked || !slices.Contains(o.fenced, m) && st.Spaces[0].State != Running {
			o.violate("after the fencing, %s has %+v", m.id, st)
		}
	}
	o.end()
}

func ids(machines []*machine) (out []string) {
	for _, m := range machines {
		out = append(out, m.id)
	}
	return out
}
