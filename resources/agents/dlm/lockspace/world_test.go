package lockspace

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"paceline/resources/agents/dlm/plock"
)

// defect is a rule that a run breaks on purpose.
type defect string

const (
	lostIsFenced defect = "a lost node counts as fenced"
	leftIsFenced defect = "a node whose daemon has stopped counts as fenced"
	hideSilent   defect = "a new coordinator does not wait for every registered node"
	obeyOldTerms defect = "a node obeys a deposed coordinator"
	skipStop     defect = "a node does not stop before a change"
	keepPeers    defect = "a node keeps its connection to a failed member"
	forgetLocks  defect = "a node does not report its POSIX locks"

	noSurveys         defect = "nobody surveys the paths"
	staleAnswers      defect = "an old answer to a survey counts"
	hastySurveys      defect = "a short interruption counts as a blocked path"
	ignoreMaintenance defect = "a node is fenced in maintenance"
	noRecovery        defect = "a node is chosen by the paths that happen to be in use"
	verdictsLast      defect = "a fencing that keeps failing is never withdrawn"
	joinsCount        defect = "a node that cannot join counts as a member"
)

var spaceNames = []string{lockedFS, "b"}

// world is a cluster on one thread: machines, coordinators, and connections that deliver in order or break.
type world struct {
	rand     *rand.Rand
	broken   defect
	encode   bool // messages pass through JSON
	now      time.Time
	serial   int
	machines []*machine
	facts    map[string]Facts // committed
	stale    map[string]Facts // an older state, for a forced quorum
	terms    []*Coordinator   // a deposed one may not have noticed
	leader   *Coordinator     // nil: no quorum
	pipes    []*pipe
	journals map[journal]bool // not closed by an unmount
	network
	seen      map[string]int
	violation string
}

type journal struct{ token, space string }

// pipe is a connection. Its ends notice separately that it is broken.
type pipe struct {
	conn                Conn
	m                   *machine
	c                   *Coordinator
	up                  []Up
	down                []Down
	nodeOpen, coordOpen bool
}

func newWorld(seed uint64, size int, broken defect) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 1)), broken: broken, encode: seed%8 == 0, now: time.Unix(1e9, 0), facts: map[string]Facts{}, seen: map[string]int{}}
	w.journals, w.severed, w.stalls = map[journal]bool{}, map[pair]bool{}, map[pair]stall{}
	for i := range size {
		m := &machine{w: w, id: fmt.Sprint("n", i+1), number: uint32(i + 1)}
		w.machines = append(w.machines, m)
		w.powerOn(m)
	}
	w.elect()
	for _, m := range w.machines {
		w.join(m)
	}
	return w
}

func (w *world) violate(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
	}
}

func (w *world) unique() string {
	w.serial++
	return fmt.Sprint(w.serial)
}

func (w *world) reaches(m *machine) bool { return w.leader != nil && m.on && m.daemon && !m.cut }

// joined reports whether the cluster would run an operation on the machine.
func (w *world) joined(m *machine) bool {
	f := w.facts[m.id]
	return w.reaches(m) && f.Boot == m.boot && !f.Fenced && !f.Lost && !f.Left
}

func (w *world) commit(m *machine, change func(*Facts)) {
	if w.leader != nil {
		f := w.facts[m.id]
		change(&f)
		w.facts[m.id] = f
		w.publish()
	}
}

func (w *world) publish() {
	facts := maps.Clone(w.facts)
	for id, f := range facts {
		f.Fenced = f.Fenced || w.broken == lostIsFenced && f.Lost || w.broken == leftIsFenced && f.Left
		if w.broken == hideSilent && f.Left {
			f.Attribute = ""
		}
		f.Coordinator, f.Maintenance = id == w.machines[len(w.terms)%len(w.machines)].id, w.maintenance
		if w.broken == ignoreMaintenance {
			f.Maintenance = false
		}
		facts[id] = f
	}
	w.leader.SetFacts(facts, true)
	w.flush()
}

func (w *world) elect() {
	if w.leader != nil {
		w.seen["election while stopping"] += len(w.leader.changes)
	}
	for _, p := range w.pipes {
		if slices.ContainsFunc(p.down, func(d Down) bool { return d.Order != nil && d.Order.Verb == Start }) {
			w.seen["election while starting"]++
		}
	}
	w.leader = NewCoordinator(uint64(len(w.terms) + 1))
	w.terms = append(w.terms, w.leader)
	w.publish()
}

// force makes a coordinator from a log that is out of date about the nodes that are cut off. They do not return before they are fenced.
func (w *world) force() {
	for _, m := range w.machines {
		if old, ok := w.stale[m.id]; ok && m.cut && !old.Fenced && !old.Left {
			old.Lost, old.Boot = true, "before "+old.Boot
			w.facts[m.id] = old
			w.seen["forced quorum"]++
		}
	}
	w.elect()
}

func (w *world) powerOn(m *machine) {
	*m = machine{w: w, id: m.id, number: m.number, boot: w.unique(), on: true, daemon: true, spaces: map[string]*kernelSpace{}, unacked: map[uint32]time.Time{}}
}

func (w *world) powerOff(m *machine) {
	if m.pipe != nil {
		m.pipe.nodeOpen = false
	}
	*m = machine{w: w, id: m.id, number: m.number}
}

func (w *world) join(m *machine) {
	f := w.facts[m.id]
	if !w.reaches(m) || m.doomed || m.noStorage || m.controller != nil && f.Boot != m.boot {
		return
	}
	w.commit(m, func(f *Facts) {
		if f.Boot != m.boot {
			f.Attribute = ""
		}
		*f = Facts{Boot: m.boot, Attribute: f.Attribute, Number: m.number, Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(m.number)})}
	})
}

func (w *world) fence(m *machine, storageOnly bool) {
	if w.leader == nil {
		return
	}
	if m.noStorage = m.on && storageOnly; !m.noStorage {
		w.powerOff(m)
	}
	w.seen["fencing"]++
	w.commit(m, func(f *Facts) { f.Fenced, f.Lost, f.Left, f.Doomed, f.Attribute = true, true, false, false, "" })
}

// register is the agent's work: it starts a controller if asked to, and commits its token or its end.
func (w *world) register(m *machine, start bool) {
	switch {
	case !w.joined(m):
	case m.controller == nil && start:
		m.peers = map[uint32]Member{}
		m.controller = NewNode(w.unique(), m)
	case m.controller != nil:
		w.commit(m, func(f *Facts) { f.Attribute = m.controller.token })
	case w.facts[m.id].Attribute != "":
		w.commit(m, func(f *Facts) { f.Attribute = Off })
	}
}

func (w *world) connect(m *machine, c *Coordinator) {
	if c == nil || m.controller == nil || !m.daemon || m.cut {
		return
	}
	w.disconnect(m)
	w.serial++
	m.pipe = &pipe{conn: Conn(w.serial), m: m, c: c, nodeOpen: true, coordOpen: true}
	w.pipes = append(w.pipes, m.pipe)
	m.controller.Connected(w.now)
	w.flush()
}

func (w *world) disconnect(m *machine) {
	if m.pipe != nil {
		m.pipe.nodeOpen, m.pipe = false, nil
		m.controller.Disconnected(w.now)
	}
}

func (w *world) mount(m *machine, name string) {
	if m.controller != nil && m.controller.Status().Ready && m.spaces[name] == nil {
		m.spaces[name] = &kernelSpace{known: map[uint32]*kernelSpace{}}
		m.controller.Online(w.now, name)
	}
}

func (w *world) unmount(m *machine, name string) {
	s := m.spaces[name]
	if s == nil || !s.used {
		return
	}
	if name == lockedFS {
		if w.killProcesses(m); m.processes[0].calling || m.processes[1].calling {
			return
		}
	}
	s.used, s.leaving = false, true
	delete(w.journals, journal{m.controller.token, name})
	m.controller.Offline(w.now, name)
}

// killProcesses ends those that are not in an uninterruptible call.
func (w *world) killProcesses(m *machine) {
	for owner := range uint64(len(m.processes)) {
		if s := m.spaces[lockedFS]; s != nil && s.used && !slices.Contains(m.unanswered, owner) {
			m.call(owner, plock.Close, 0, fileSize-1, plock.Unlocked)
			m.processes[owner].holds = [fileSize]plock.Mode{} // a lock that was granted in this moment ends with the process
		}
	}
}

func roundTrip[T any](w *world, m T) (out T) {
	if !w.encode {
		return m
	}
	text, err := json.Marshal(m)
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	if err != nil {
		w.violate("%v", err)
	}
	return out
}

// flush moves what the cores have said into the pipes.
func (w *world) flush() {
	for _, m := range w.machines {
		if m.controller == nil {
			continue
		}
		if m.controller.fault != "" && m.writes() {
			w.violate("%s fails: %s", m.id, m.controller.fault)
		}
		for _, up := range m.controller.Drain() {
			m.pipe.up = append(m.pipe.up, roundTrip(w, up))
		}
	}
	for _, c := range w.terms {
		for _, o := range c.Drain() {
			if i := slices.IndexFunc(w.pipes, func(p *pipe) bool { return p.conn == o.Conn }); i >= 0 && o.Close {
				w.pipes[i].coordOpen = false
			} else if i >= 0 {
				w.pipes[i].down = append(w.pipes[i].down, roundTrip(w, o.Message))
			}
		}
	}
}

// deliverUp hands the coordinator the next message of a pipe, or its end.
func (w *world) deliverUp(p *pipe) (delivered bool) {
	switch {
	case !p.coordOpen || p.m.cut:
		return false
	case len(p.up) > 0:
		up := p.up[0]
		if p.up = p.up[1:]; up.Sync != nil && w.broken == forgetLocks {
			up.Sync.Locks = nil
		}
		p.c.Receive(p.conn, w.distort(p, up))
	case !p.nodeOpen:
		p.coordOpen = false
		p.c.Closed(p.conn)
	default:
		return false
	}
	w.flush()
	return true
}

func (w *world) deliverDown(p *pipe) (delivered bool) {
	switch {
	case !p.nodeOpen || p.m.cut:
		return false
	case len(p.down) > 0:
		down, n := p.down[0], p.m.controller
		if p.down = p.down[1:]; w.broken == obeyOldTerms {
			n.term = 0
		}
		if down.Order != nil && w.broken == keepPeers {
			down.Order.Gone = nil
		}
		if o := down.Order; w.broken == noRecovery && o != nil && o.Verb == Prepare && o.Members == nil && len(w.severed) > 0 {
			down.Order.Verb = ""
		}
		if n.Receive(w.now, down) != nil {
			w.disconnect(p.m)
		} else if down.Survey != 0 && !p.m.outdated {
			p.up = append(p.up, roundTrip(w, Up{Paths: &Paths{down.Survey, p.m.unresponsive()}}))
		}
	case !p.coordOpen:
		w.disconnect(p.m)
	default:
		return false
	}
	w.flush()
	return true
}

func (w *world) tick(d time.Duration) {
	w.now = w.now.Add(d)
	w.retransmit(d)
	w.survey()
	for _, m := range w.machines {
		if m.controller != nil && m.controller.NextTick(w.now) > 0 {
			m.controller.Tick(w.now)
		}
	}
	w.flush()
	w.pipes = slices.DeleteFunc(w.pipes, func(p *pipe) bool { return !p.nodeOpen && !p.coordOpen })
}

// settle delivers messages, and lets a little time pass, until nothing more happens.
func (w *world) settle() {
	for range 1000 {
		busy := false
		w.tick(time.Millisecond)
		for _, p := range w.pipes {
			for w.deliverUp(p) || w.deliverDown(p) {
				busy = true
			}
		}
		if !busy {
			return
		}
	}
	w.violate("the messages never end")
}

// heal ends all faults. Machines that are off, or that the cluster has given up, are fenced.
func (w *world) heal() {
	if w.leader == nil {
		w.elect()
	}
	for _, m := range w.machines {
		if !m.on || m.doomed || m.noStorage || m.controller != nil && w.facts[m.id].Boot != m.boot {
			w.fence(m, false)
			w.powerOn(m)
		}
		m.daemon, m.cut, m.blocked = true, false, false
		clear(m.unacked)
		w.join(m)
		w.register(m, true)
		w.register(m, true)
		if m.pipe == nil || m.pipe.c != w.leader || !m.pipe.coordOpen {
			w.connect(m, w.leader)
		}
	}
	w.settle()
	for _, m := range w.machines {
		if m.pipe == nil { // the late Hello of an earlier connection has displaced the new one, and the daemon dials again
			w.connect(m, w.leader)
		}
	}
	w.settle()
}
