package coordinator

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
)

// Config is what a Core needs to know that does not change while it leads.
type Config struct {
	Self   string // name of this node
	SelfID string
	Timing lifecycle.Timing
	// Plan is the scheduler.
	Plan func(c *cib.CIB, now time.Time) *scheduler.Result
	// Earlier returns the configuration of a revision. It must not block.
	Earlier func(revision uint64) (*cib.Configuration, error)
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
	// Unusable reports whether a node is known to be unable to receive the log. It must not block. Nil: never.
	Unusable func(node string) bool
}

// Core makes the coordinator's decisions for one term. It runs the transitions, and connects the members' life cycles, the Fencer and the
// scheduler. It is not safe for concurrent use.
type Core struct {
	cfg Config
	outbox
	replicated
	election
	planning
	transitions

	view           membership.View
	voters         map[string]bool
	changingVoters bool

	cluster lifecycle.Cluster
	members map[string]*tracked // by ID
	polling bool                // the power of an unreachable member may be queried

	sessions map[string]*session  // by node name
	heard    map[string]time.Time // by node name: when it responded over its session
	tied     map[string]time.Time // by node name: when its last session of this term began or ended

	fencer    *fencer.Fencer
	policies  policies
	jobs      jobTracker
	remotes   remoteTracker
	handovers map[string]handover // by resource
}

// replicated is the committed state, and the commits in flight.
type replicated struct {
	snap       Snapshot
	nodeIndex  nodeIndex
	compaction *outcome.Compaction // the last one that was needed
	commits    map[uint64]func(now time.Time, err error)
	seq        uint64
	busy       map[string]bool // subjects that have one commit in flight at most
	// recording has the resources, by node and name, whose results are being committed, and what has arrived for them meanwhile: each
	// result is judged by the committed effect of those before it.
	recording map[string][]func(now time.Time)
}

// election is the beginning of the term.
type election struct {
	term     uint64
	answered map[string]bool // voters that responded at the election
	ready    bool            // planning has begun: the reachable members have sessions, or were waited for long enough
	comesUp  bool            // the whole cluster was down, and wait-for-all is not satisfied yet
	awaits   []string        // the nodes that wait-for-all lacks
	restarts bool            // an earlier coordinator has left resource restarts unfinished
	cold     coldStart
}

// planning is the newest plan, and when the next one is due.
type planning struct {
	plan          *scheduler.Result
	planned       uint64               // its revision
	plannedConfig uint64               // and that of its configuration
	skipped       []*cib.Configuration // see noteRemovals
	migrating     map[string]bool      // see migratingResources
	looked        uint64               // revision that lookAhead has seen
	recheck       time.Time
	unwatched     scheduler.Unwatched // see probeResumed
	resumed       uint64              // revision of the last plan that resumed responsibility for something
	unsafe        UnsafePlan
	dirty         string    // why a new plan is needed; empty if none is
	dirtySince    time.Time // when transition-delay began
	plans         int       // plans since the last new cause
	failures      []string  // operations that have failed in those plans
	calmTill      time.Time
	cycle         cycle
}

// transitions are those that have not ended.
type transitions struct {
	machine  *transition.Machine   // the current one
	draining []*transition.Machine // superseded ones that have operations in flight; see overlap.go
	gates    []gate
	held     []*transition.Action // of the newest plan, if all of it waits for gates
	issued   time.Time            // when the last order was sent
	graphs   uint64               // number of the newest one
}

// NewCore returns a Core that waits for Elected.
func NewCore(cfg Config) *Core {
	c := &Core{
		cfg:        cfg,
		replicated: replicated{commits: map[uint64]func(time.Time, error){}, busy: map[string]bool{}, recording: map[string][]func(time.Time){}},
		planning:   planning{unwatched: new(scheduler.Result).Unwatched()},
		cluster:    lifecycle.Cluster{Timing: cfg.Timing},
		members:    map[string]*tracked{},
		sessions:   map[string]*session{},
		tied:       map[string]time.Time{},
		jobs:       jobTracker{dispatched: map[string]string{}, pause: map[string]time.Time{}, read: map[string]readState{}},
		remotes:    remoteTracker{waiting: map[string][]pendingConnect{}},
		handovers:  map[string]handover{},
	}
	c.fencer = c.newFencer()
	return c
}

// Hear takes in when each node lived for sure, by its session. It goes before a Step.
func (c *Core) Hear(at map[string]time.Time) { c.heard = at }

// Step takes events in and returns what is to be done, in order. now must not go back. All events but the last are Routine ones: a step looks
// at every node, and may make a plan, while a large cluster has thousands of results and a hundred changes in a second.
func (c *Core) Step(now time.Time, events ...Event) []Effect {
	for _, ev := range events {
		c.take(now, ev)
	}
	if c.term != 0 && c.snap.CIB != nil {
		c.detectOverload(now)
		c.noteRestarts(now)
		c.recordLeftAlone()
		c.fencer.StepOrders(now)
		c.reconcileNodes(now)
		c.reconcileRemotes(now)
		c.reconcileVoters(now)
		c.reconcileInventories(now)
		c.catchUpDefinitions(now)
		c.advance(now)
		c.finishRestarts()
		c.fencer.Step(now)
		c.expireHandovers(now)
		c.reconcileFacts()
		c.stepJobs(now)
	}
	return c.flush()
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
		c.view, c.fencer.View = e.View, e.View.Seq
		c.afresh()
	case VotersAre:
		c.votersAre(e)
	case SessionUp:
		c.sessionUp(now, e)
	case Inventoried:
		c.session(e.Node).Inventory = e.Inventory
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
		c.fencer.Report(now, e.Result)
	case Committed:
		c.committed(now, e)
	case Changed:
		if e.Private { // an agent may set them in the transition that waits for it
			c.adopt(e.Snapshot)
			c.dirty = cmp.Or(c.dirty, e.Why)
			break
		}
		if !c.isOwnEffect(e) {
			c.afresh()
		}
		c.adopt(e.Snapshot)
		c.replan(e.Why)
	case FenceRehearsed:
		c.fencer.Test(now, e.Target, e.Origin)
	case FenceAsked:
		c.fencer.Ask(now, e.Target, e.Action, e.Origin)
	case FenceConfirmed:
		c.fencer.Confirm(now, e.Target, e.Origin)
	case Responded:
		c.member(e.ID).Responded(now)
	case Tick:
	default:
		panic(fmt.Sprintf("coordinator: unknown event %T", ev))
	}
}

func (c *Core) elected(now time.Time, e Elected) {
	c.term, c.view, c.voters, c.answered = e.Term, e.View, lists.Set(e.Voters), lists.Set(e.Answered)
	c.fencer.Term, c.fencer.View = e.Term, e.View.Seq
	c.adopt(e.Snapshot)
	c.cluster.Elected, c.cluster.Forked = now, e.Forked
	c.comesUp = comesUp(c.snap.CIB, c.view)
	c.beginColdStart(e)
	batch := []cib.Change{{SetQuorum: &cib.SetQuorum{HaveQuorum: true, DC: c.cfg.SelfID}}}
	if c.snap.CIB != nil {
		c.restarts = len(settings.FinishRestarts(&c.snap.CIB.Configuration, now)) > 0
		batch = append(batch, c.inheritLeftAlone()...)
		for _, st := range c.snap.CIB.Status.Nodes {
			batch = append(batch, outcome.ConvertNotes(st)...)
		}
	}
	var afterwards []func()
	for _, f := range e.Fenced {
		if f.State != fencing.StateOK {
			batch = append(batch, fencer.Record(f))
			continue
		}
		changes, committed := c.fencer.Conclude(now, f)
		batch, afterwards = append(batch, changes...), append(afterwards, committed)
	}
	c.commit(func(time.Time, error) {
		for _, f := range afterwards {
			f()
		}
	}, batch...)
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

// commit asks for changes to be committed together. then, which may be nil, is called when they are committed or refused.
func (c *Core) commit(then func(time.Time, error), changes ...cib.Change) {
	c.commitOn(0, then, changes)
}

// commitOn is commit for changes that hold for the configuration of a revision only; 0 is any.
func (c *Core) commitOn(base uint64, then func(time.Time, error), changes []cib.Change) {
	c.seq++
	c.commits[c.seq] = then
	c.emit(Commit{Seq: c.seq, Change: cib.Change{Batch: changes}, Base: base})
}

// commitOnce commits changes, if there are any, unless a commit with that key is in flight.
func (c *Core) commitOnce(key string, changes ...cib.Change) {
	if len(changes) > 0 && !c.busy[key] {
		c.commit(c.occupy(key, func(time.Time, error) {}), changes...)
	}
}

// occupy marks a key as busy, and returns the callback for a commit that frees the key before it calls then.
func (c *Core) occupy(key string, then func(time.Time, error)) func(time.Time, error) {
	c.busy[key] = true
	return func(now time.Time, err error) {
		delete(c.busy, key)
		then(now, err)
	}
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

// happened tells a cause, for the history.
func (c *Core) happened(kind HappenedKind, now time.Time, node, resource, text string) {
	c.emit(Happened{Kind: kind, Now: now, Node: node, Resource: resource, Revision: c.snap.Revision, Text: text})
}

// tell reports a change of a node in the log and in the history.
func (c *Core) tell(level string, now time.Time, node, text string) {
	c.say(level, text)
	c.happened(HappenedMembership, now, node, "", text)
}
