package coordinator

import (
	"fmt"
	"math/rand/v2"
	"sort"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/fencing"
)

// Config is what a Core needs to know that does not change while it leads.
type Config struct {
	Self   string // name of this node
	SelfID string
	Timing Timing
	// Plan is the scheduler.
	Plan func(c *cib.CIB, now time.Time) *scheduler.Result
	// Clock says what the machine's clock shows at a moment, where moments have a time of their own; nil: they are the clock's. By it runs of
	// jobs begin.
	Clock func(now time.Time) time.Time
	// Rand draws delays of fencing devices (pcmk_delay_max).
	Rand *rand.Rand
	// FenceAgent says how a fence agent fences (a value of cib.FenceAgentFacts), empty if this node cannot tell; asked is false
	// while that is being found out. It must not block. Nil: nobody can tell, and devices are not checked.
	FenceAgent func(agent string) (how string, asked bool)
	// Compacts reports whether probes that found nothing are recorded in compact form (cib.RecordStopped). It must not block. Nil: never.
	Compacts func(c *cib.CIB) bool
}

// Core is the coordinator's decisions while it leads: one Core a term. It is not safe for concurrent use.
type Core struct {
	cfg  Config
	term uint64

	snap           Snapshot // the newest committed state
	definitions    definitions
	nodeIndex      nodeIndex
	view           membership.View
	voters         map[string]bool
	answered       map[string]bool // voters that answered at the election
	changingVoters bool

	sessions map[string]*session  // by node name
	heard    map[string]time.Time // by node name: when it answered over its session
	commits  map[uint64]func(now time.Time, err error)
	seq      uint64

	ready  bool      // sessions of all that are heard are up, or waited for long enough
	joinBy time.Time // when waiting for them ends
	// reunited says that the voters found each other just before the election; see mayReturn.
	reunited bool
	comesUp  bool     // the whole cluster was off, and not all that wait-for-all demands were heard since
	awaits   []string // for whom it waits
	started  time.Time
	cold     coldStart

	machine    *transition.Machine   // the current transition
	draining   []*transition.Machine // superseded ones that have operations in flight; see overlap.go
	gates      []gate
	held       []*transition.Action // of the newest plan, if all of it waits for gates
	issued     time.Time            // when the last order was handed out
	looked     uint64               // revision that lookAhead has seen
	plan       *scheduler.Result
	unwatched  scheduler.Unwatched // see probeResumed
	unsafe     UnsafePlan
	graphs     uint64    // number of the newest transition of this term
	dirty      string    // why a new plan is needed; empty if none is
	dirtySince time.Time // when it was first looked at, while more events are waited for
	plans      int       // plans since something new came from outside
	calmTill   time.Time
	failures   []string // operations that have failed in those plans
	cycle      cycle
	recheck    time.Time
	planned    uint64 // revision of the newest plan

	fences   map[string]*fence // by target
	tests    map[string]*rehearsal
	checks   deviceChecks
	power    powerOns
	fenceNo  uint64
	tied     map[string]time.Time // by node: when its last session of this term was seen to begin or end
	fencedAt map[string]fenced    // targets confirmed fenced in this term
	restarts restarts             // of daemons that announced them
	silences silences
	policies policies
	jobs     jobTracker
	remotes  remoteTracker
	keptOut  map[string]string // node ID -> ID of the machine whose name it has, and that is to be fenced first
	letGo    map[string]string // node ID -> incarnation that was let go: it does not join again, even if it is forgotten

	overloadEnds time.Time // see detectOverload
	askedSince   time.Time // since when plans wait for what fence agents say of themselves

	handovers  map[string]handover // by resource
	compaction *outcome.Compaction // the last one that was needed

	busy map[string]bool // node commits under way
	// recording has the resources, by node and name, whose results are being committed, and what came of them meanwhile:
	// each result is judged by what was committed of those before it.
	recording map[string][]func(now time.Time)

	effects []Effect
	wakes   []time.Time
}

type session struct {
	node        string
	id          string // of the node that answers
	remote      bool   // it is no member
	via         string // the member that relays; empty if none does
	up          bool
	opening     bool
	failing     bool // people know that it cannot be opened
	incarnation string
	boot        string
	presumed    time.Duration // SessionUp.PresumedDead
	watchdog    string
	releases    bool              // SessionUp.Releases
	withdrawn   bool              // see withdraw
	works       bool              // SessionUp.Works
	batches     bool              // SessionUp.Batches
	pillWait    time.Duration     // SessionUp.PillWait
	told        uint64            // number of the newest Inform that the node has taken
	attributes  map[string]string // SessionUp.Attributes, until they are committed
	downSince   time.Time
	why         string
	retryAt     time.Time
	// stranger is since when another incarnation answers than the one that gossip hears, whoever of the two is behind; zero: none does.
	stranger time.Time
	// inFlight counts, by resource, the results that are to come of operations that coordinators before ordered; they are waited
	// for until inFlightBy.
	inFlight   map[string]int
	inFlightBy time.Time
	tasks      map[string]string  // SessionUp.Tasks
	repeatsBy  time.Time          // until when plans wait for repeats
	repeats    []string           // those of inFlight that have ended already, and come first
	inventory  *outcome.Inventory // the newest, until it is compared with the status
}

type fenced struct {
	boot string
	at   time.Time
}

// NewCore returns a Core that waits for Elected.
func NewCore(cfg Config) *Core {
	return &Core{
		cfg:       cfg,
		unwatched: new(scheduler.Result).Unwatched(),
		voters:    map[string]bool{},
		sessions:  map[string]*session{},
		commits:   map[uint64]func(time.Time, error){},
		fences:    map[string]*fence{},
		tests:     map[string]*rehearsal{},
		busy:      map[string]bool{},
		recording: map[string][]func(time.Time){},
		fencedAt:  map[string]fenced{},
		letGo:     map[string]string{},
		keptOut:   map[string]string{},
		restarts:  newRestarts(cfg.Timing.Restart),
		tied:      map[string]time.Time{},
		remotes:   newRemoteTracker(),
		jobs:      jobTracker{dispatched: map[string]string{}, pause: map[string]time.Time{}, read: map[string]readState{}},

		definitions: definitions{migrating: map[string]*transition.Action{}},
	}
}

// Hear takes in when each node lived for sure, by its session. It goes before a Step.
func (c *Core) Hear(at map[string]time.Time) { c.heard = at }

// Step takes events in and returns what is to be done, in order. now must not go back. All events but the last are Routine ones: a step looks
// at every node, and may make a plan, while a large cluster has thousands of results and a hundred changes in a second.
func (c *Core) Step(now time.Time, events ...Event) []Effect {
	c.effects, c.wakes = nil, nil
	for _, ev := range events {
		c.take(now, ev)
	}
	if c.term != 0 {
		c.detectOverload(now)
		c.noteRestarts(now)
		c.recordLeftAlone()
		c.reconcileNodes(now)
		c.reconcileRemotes(now)
		c.reconcileVoters(now)
		c.reconcileInventories(now)
		c.catchUpDefinitions(now)
		c.advance(now)
		c.tendFences(now)
		c.stepSilences(now)
		c.stepJobs(now)
	}
	c.wake()
	return c.effects
}

// Routine tells whether an event may share its step with those that follow it.
func Routine(ev Event) bool {
	switch ev.(type) {
	case Reported, Probed, Committed, Told, Changed, Inventoried:
		return true
	}
	return false
}

func (c *Core) take(now time.Time, ev Event) {
	switch e := ev.(type) {
	case Elected:
		c.elected(now, e)
	case Viewed:
		c.view = e.View
		c.afresh()
	case VotersAre:
		c.votersAre(e)
	case SessionUp:
		c.sessionUp(now, e)
		c.inheritMigrations(e)
		c.session(e.Node).inventory = e.Inventory
	case Inventoried:
		c.session(e.Node).inventory = e.Inventory
	case Blocked:
		c.postpone(now, e.Node)
	case SessionDown:
		c.sessionDown(now, e)
	case Reported:
		c.session(e.Result.Node).landed(e.Result)
		c.reported(now, e.Result)
	case Probed:
		c.probed(now, e)
	case Told:
		c.session(e.Node).told = e.Number
	case RunReported:
		c.runReported(now, e)
	case JobAsked:
		c.jobAsked(now, e)
	case FenceReported:
		c.fenceReported(now, e.Result)
		c.powerReported(e.Result)
		c.handlePowerResult(now, e.Result)
	case Committed:
		c.committed(now, e)
	case Changed:
		if !c.isOwnEffect(e) {
			c.afresh()
		}
		c.adopt(e.Snapshot)
		c.replan(e.Why)
	case FenceRehearsed:
		c.rehearse(now, e)
	case FenceAsked:
		c.fenceAsked(now, e)
	case FenceConfirmed:
		c.fenceConfirmed(now, e)
	case Responded:
		c.restarts.renew(now, e.ID)
	case Tick:
	default:
		panic(fmt.Sprintf("coordinator: unknown event %T", ev))
	}
}

func (c *Core) elected(now time.Time, e Elected) {
	c.term, c.view, c.started = e.Term, e.View, now
	c.adopt(e.Snapshot)
	for _, id := range e.Voters {
		c.voters[id] = true
	}
	c.answered = map[string]bool{}
	for _, id := range e.Answered {
		c.answered[id] = true
	}
	c.joinBy = now.Add(c.cfg.Timing.JoinWait)
	c.reunited = reunited(c.view, c.voters, c.cfg.SelfID, now.Add(-c.cfg.Timing.JoinWait))
	c.comesUp = comesUp(c.snap.CIB, c.view)
	c.beginColdStart(e)
	var settled []string // nodes whose state this commit decides: nothing else may be said of them meanwhile
	batch := []cib.Change{{SetQuorum: &cib.SetQuorum{HaveQuorum: true, DC: c.cfg.SelfID}}}
	if c.snap.CIB != nil {
		batch = append(batch, c.inheritLeftAlone()...)
		for _, st := range c.snap.CIB.Status.Nodes {
			batch = append(batch, outcome.ConvertNotes(st)...)
		}
	}
	for _, f := range e.Fenced {
		batch = append(batch, cib.Change{RecordFence: &cib.RecordFence{Event: f}})
		if f.State == fencing.StateOK {
			batch = append(batch, c.fencedChanges(now, f, false)...)
			c.fencedOff(now, f)
			if st := c.stateByName(f.Target); st != nil {
				settled = append(settled, "node:"+st.ID)
				c.busy["node:"+st.ID] = true
				c.fencedAt[f.Target] = fenced{boot: st.Boot, at: now}
			}
		}
	}
	c.commit(cib.Change{Batch: batch}, func(time.Time, error) {
		for _, key := range settled {
			delete(c.busy, key)
		}
	})
	c.replan("a coordinator was elected")
	c.say("info", "this node is now the coordinator", "term", e.Term)
	c.happened(HappenedElection, now, c.cfg.Self, "", fmt.Sprintf("%s is the coordinator for term %d", c.cfg.Self, e.Term))
}

// adopt takes a snapshot as the newest, unless it is older than what is known.
func (c *Core) adopt(s Snapshot) {
	if s.CIB == nil || s.Revision < c.snap.Revision {
		return
	}
	c.noteRemovals(s)
	c.snap = s
}

// commit asks for a change; then is called when it is committed or refused.
func (c *Core) commit(ch cib.Change, then func(now time.Time, err error)) { c.commitOn(0, ch, then) }

// commitOn asks for a change that holds for the configuration of a revision only; 0 is any.
func (c *Core) commitOn(base uint64, ch cib.Change, then func(now time.Time, err error)) {
	c.seq++
	if then == nil {
		then = func(time.Time, error) {}
	}
	c.commits[c.seq] = then
	c.effects = append(c.effects, Commit{Seq: c.seq, Change: ch, Base: base})
}

func (c *Core) committed(now time.Time, e Committed) {
	then := c.commits[e.Seq]
	delete(c.commits, e.Seq)
	if e.Err == nil {
		c.adopt(e.Snapshot)
	} else {
		c.say("error", "cluster state change refused", "err", e.Err)
		c.replan("a change was refused")
	}
	if then != nil {
		then(now, e.Err)
	}
}

// replan asks for a new plan, and aborts the transition that runs. The first reason is kept.
func (c *Core) replan(why string) {
	if c.dirty == "" {
		c.dirty = why
	}
	if c.machine != nil {
		c.machine.Abort(why)
	}
}

func (c *Core) say(level, text string, attrs ...any) {
	c.effects = append(c.effects, Say{Level: level, Text: text, Attrs: attrs})
}

// happened tells a cause, for the history.
func (c *Core) happened(kind HappenedKind, now time.Time, node, resource, text string) {
	c.effects = append(c.effects, Happened{Kind: kind, Now: now, Node: node, Resource: resource, Revision: c.snap.Revision, Text: text})
}

// wakeAt asks for a Tick at t at the latest.
func (c *Core) wakeAt(t time.Time) {
	if !t.IsZero() {
		c.wakes = append(c.wakes, t)
	}
}

func (c *Core) wake() {
	sort.Slice(c.wakes, func(i, j int) bool { return c.wakes[i].Before(c.wakes[j]) })
	var at time.Time
	if len(c.wakes) > 0 {
		at = c.wakes[0]
	}
	c.effects = append(c.effects, Wake{At: at})
}

func (c *Core) session(node string) *session {
	s := c.sessions[node]
	if s == nil {
		s = &session{node: node}
		c.sessions[node] = s
	}
	return s
}

func (c *Core) isUp(node string) bool { return c.sessions[node] != nil && c.sessions[node].up }

// live returns the names of the members that have a session, this one first, then sorted.
func (c *Core) live() []string {
	var out []string
	for name, s := range c.sessions {
		if s.up && name != c.cfg.Self && !s.remote {
			out = append(out, name)
		}
	}
	sort.Strings(out)
	if c.isUp(c.cfg.Self) {
		out = append([]string{c.cfg.Self}, out...)
	}
	return out
}
