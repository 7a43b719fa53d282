package lockspace

import (
	"maps"
	"slices"
	"testing"
	"time"

	"paceline/integration/testrun/suite"
	"paceline/resources/agents/dlm/plock"
)

const stepsPerSeed = 2500

// simulate runs one seed: random work and faults, then a healed cluster that must finish all work.
func simulate(seed uint64, broken defect) *world {
	w := newWorld(seed, 2+int(seed%3), broken)
	w.unsurveyed = seed%4 != 3 // surveys take the turns of other messages, which makes races rarer
	faultEvery := []int{15, 40, 150}[w.rand.IntN(3)]
	for range stepsPerSeed {
		if m := w.machines[w.rand.IntN(len(w.machines))]; w.rand.IntN(faultEvery) == 0 {
			w.fault(m)
		} else {
			w.work(m)
		}
		if w.flush(); w.violation != "" {
			return w
		}
	}
	w.checkLiveness()
	return w
}

func (w *world) work(m *machine) {
	name := spaceNames[w.rand.IntN(len(spaceNames))]
	switch n := w.rand.IntN(100); {
	case n < 55:
		for _, p := range slices.Clone(w.pipes) {
			if p.m == m && w.rand.IntN(3) > 0 && w.deliverUp(p) {
				w.deliverUp(p)
			}
			if p.m == m && w.rand.IntN(3) > 0 && w.deliverDown(p) {
				w.deliverDown(p)
			}
		}
	case n < 65:
		w.tick(time.Duration(w.rand.IntN(3000)) * time.Millisecond)
	case n < 77:
		w.repair(m)
	case n < 83:
		w.mount(m, name)
	case n < 85:
		w.unmount(m, name)
	case n < 87:
		w.killProcesses(m)
	case n < 89 && !w.unsurveyed:
		m.request(name, w.machines[w.rand.IntN(len(w.machines))])
	default:
		owner, start := w.rand.Uint64N(2), w.rand.Uint64N(fileSize)
		kind, mode := []plock.Kind{plock.SetLock, plock.WaitLock, plock.GetLock}[w.rand.IntN(3)], plock.Mode(w.rand.IntN(3))
		if mode == plock.Unlocked {
			kind = plock.SetLock
		}
		if s := m.spaces[lockedFS]; s != nil && s.used && !m.processes[owner].calling {
			m.call(owner, kind, start, start+w.rand.Uint64N(fileSize-start), mode)
		}
	}
}

// repair does one thing that the cluster or an operator would do about a machine, sooner or later.
func (w *world) repair(m *machine) {
	f, soon := w.facts[m.id], w.rand.IntN(4) == 0
	switch {
	case w.leader == nil:
		if soon {
			w.elect()
		}
	case m.doomed && !f.Fenced:
		w.fence(m, false)
	case !w.reaches(m) && !f.Lost:
		w.commit(m, func(f *Facts) { f.Lost = true })
	case !w.reaches(m) || m.noStorage || m.controller != nil && f.Boot != m.boot:
		switch {
		case !soon:
		case !f.Fenced && w.rand.IntN(2) == 0:
			w.fence(m, w.rand.IntN(3) == 0)
		case !m.on || m.noStorage:
			w.powerOff(m)
			w.powerOn(m)
		default:
			m.cut, m.daemon = false, true
		}
	case !w.joined(m):
		w.join(m)
	case m.controller == nil || f.Attribute != m.controller.token:
		w.register(m, w.rand.IntN(2) == 0)
	case m.pipe == nil || m.pipe.c != w.leader && soon:
		w.connect(m, w.leader)
	case soon:
		m.blocked = false
	}
}

func (w *world) fault(m *machine) {
	switch w.rand.IntN(14) {
	case 0:
		w.powerOff(m)
	case 1: // a reboot that is faster than the fencing
		w.powerOff(m)
		w.powerOn(m)
	case 2:
		m.cut = m.on
	case 3: // a reload
		w.disconnect(m)
	case 4: // the daemon is stopped in maintenance mode
		if w.joined(m) {
			w.commit(m, func(f *Facts) { f.Left = true })
			w.disconnect(m)
			m.daemon = false
		}
	case 5, 6:
		w.elect()
	case 7:
		w.leader = nil
		w.seen["loss of quorum"]++
	case 8:
		w.connect(m, w.terms[max(len(w.terms)-1-w.rand.IntN(3), 0)])
	case 9: // a connection breaks, with whatever is on its way
		if p := m.pipe; p != nil {
			p.up, p.down = p.up[:w.rand.IntN(len(p.up)+1)], nil
			w.disconnect(m)
		}
	case 10:
		m.blocked = m.on
	case 11: // the resource is stopped
		if m.controller != nil && m.controller.Idle() {
			w.disconnect(m)
			m.controller = nil
		}
	case 12:
		w.stale = maps.Clone(w.facts)
	case 13:
		w.force()
	}
}

// checkLiveness has every node mount everything, lock a whole file, and shut down.
func (w *world) checkLiveness() {
	each := func(do func(*machine, string)) {
		for _, m := range w.machines {
			for _, name := range spaceNames {
				do(m, name)
			}
		}
		w.flush()
		w.settle()
	}
	w.surveyed = w.now.Add(2 * SurveyInterval) // too late for a verdict; the next answers end the waits
	w.heal()
	w.tick(3 * SurveyInterval)
	w.settle()
	each(func(m *machine, _ string) { w.killProcesses(m) })
	each(func(m *machine, _ string) { w.killProcesses(m) })
	each(w.mount)
	each(func(m *machine, name string) {
		if s := m.spaces[name]; s == nil || !s.used || !s.running || !s.settled || len(s.members) != len(w.machines) || m.controller.Status().Blocked {
			w.violate("in a healthy cluster, %s has %s as %+v", m.id, name, s)
		}
	})
	if w.violation != "" {
		return
	}
	for _, m := range w.machines {
		m.call(0, plock.SetLock, 0, fileSize-1, plock.Exclusive)
		w.settle()
		if m.processes[0].holds[0] != plock.Exclusive {
			w.violate("%s cannot lock a file that no process has open", m.id)
		}
		w.killProcesses(m)
		w.settle()
	}
	each(w.unmount)
	each(func(m *machine, name string) {
		if !m.controller.Idle() || m.spaces[name] != nil {
			w.violate("%s cannot leave %s at the shutdown of the cluster", m.id, name)
		}
	})
}

// The suite sim-dlm runs more seeds.
func TestSeeds(t *testing.T) {
	seeds := uint64(suite.Count(t, "sim-dlm", 60))
	seen := map[string]int{}
	check := func(kind string, seed uint64, w *world) {
		if w.violation != "" {
			t.Fatalf("%s %d: %s", kind, seed, w.violation)
		}
		for what, n := range w.seen {
			seen[what] += n
		}
	}
	for seed := range seeds {
		check("seed", seed, simulate(seed, ""))
	}
	for seed := range seeds / 4 { // an outage takes minutes of virtual time
		check("outage", seed, simulateOutage(seed, ""))
	}
	t.Logf("%d seeds: %v", seeds, seen)
	for _, what := range []string{
		"join", "leave", "refused join", "fencing", "fcntl", "loss during a recovery", "election while stopping", "election while starting",
		"loss of quorum", "forced quorum", "short interruption", "withdrawn fencing", "fencing for a blocked path", "blocked path beside an older controller",
	} {
		if seen[what] == 0 {
			t.Errorf("no seed has a %s", what)
		}
	}
}

func TestBrokenRulesAreFound(t *testing.T) {
	findDefects(t, simulate, lostIsFenced, leftIsFenced, hideSilent, obeyOldTerms, skipStop, keepPeers, forgetLocks)
	findDefects(t, simulateOutage, noSurveys, staleAnswers, hastySurveys, ignoreMaintenance, noRecovery, joinsCount, verdictsLast)
}

func findDefects(t *testing.T, simulate func(uint64, defect) *world, defects ...defect) {
	for _, broken := range defects {
		found := false
		for seed := uint64(0); seed < 2000 && !found; seed++ {
			if w := simulate(seed, broken); w.violation != "" {
				t.Logf("%s: seed %d: %s", broken, seed, w.violation)
				found = true
			}
		}
		if !found {
			t.Errorf("no seed finds that %s", broken)
		}
	}
}
