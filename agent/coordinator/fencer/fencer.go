// Package fencer is the coordinator's use of fence devices: fencings, the power-ons that complete reboots, and the checks, surveys and
// tests that judge each device. Package fencing runs a single attempt.
//
// A success is committed before anything relies on it (safety rule 2), and a fencing is retried for as long as a plan asks for it. The
// package is a core: it acts only through its Host.
package fencer

import (
	"math/rand/v2"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

// Host is the coordinator.
type Host struct {
	Cluster func() Cluster
	Link    func(node string) Link
	// Live returns the members that have a session, best first.
	Live func() []string
	// Commit commits changes together. then may be nil.
	Commit func(then func(time.Time, error), changes ...cib.Change)
	Say    func(level, text string, attrs ...any)
	// Before reports whether now is before at, and if so asks for a step at that time.
	Before     func(now, at time.Time) bool
	WakeAt     func(time.Time)
	Replan     func(why string)
	Disconnect func(now time.Time, node, why string)
	// PoweredOff is called before the history of a node that has lost its power is cleared.
	PoweredOff func(time.Time, *cib.NodeState)
	// Fenced is called when the success of a fencing or an unfencing is committed.
	Fenced func(cib.FenceEvent)
	// QuorateWithout reports whether a commit does not need a node's vote.
	QuorateWithout func(*cib.NodeState) bool
}

// Cluster is the coordinator's current state.
type Cluster struct {
	CIB        *cib.CIB
	Self       string
	Voters     map[string]bool // by ID
	HeardAgain time.Duration   // see lifecycle.Timing
	Rand       *rand.Rand
	// Describe says how a fence agent fences; see coordinator.Config.FenceAgent. It may be nil.
	Describe func(agent string) (how string, asked bool)

	Ready      bool // planning has begun
	Replanning bool
	Regrouping bool // the voter set is changing
	Transition bool // one is running
	Committing bool
	Waiting    bool // for an unreachable node
}

// Link is the coordinator's contact with a node.
type Link struct {
	Reachable  bool      // by gossip, or as a remote node by its session
	Up         bool      // it has a session
	Committing bool      // a change of its membership is being committed
	Tied       time.Time // when its last session began or ended, or else the election: the previous coordinator may have had one until then
	Heard      time.Time
	Spared     time.Time // until when no plan gets it fenced

	Boot       string // by its session, or else by gossip, or else on record
	Relayed    bool   // it is a remote node whose session passes through another node
	Heartbeats bool   // gossip has it alive in that boot
	Restarting bool   // its daemon has announced a restart, or its machine refuses connections
}

// Fencer serves one term. It is not safe for concurrent use.
type Fencer struct {
	Host
	Tasks

	fences    map[string]*fence // by target
	confirmed map[string]confirmation
	tests     map[string]*task
	orders    []*powerOrder // nil until the recorded ones were read
	dying     *task         // see death
	power     powerOns
	checks    checks
	survey    survey
	agents    agents
}

// New returns an idle Fencer.
func New(h Host, send func(time.Time, fencing.Ask)) *Fencer {
	return &Fencer{
		Host: h, Send: send, fences: map[string]*fence{}, confirmed: map[string]confirmation{}, tests: map[string]*task{},
		power:  powerOns{jobs: map[string]*powerOn{}, frozen: map[string]int{}},
		checks: checks{running: map[string]bool{}, times: map[string]*checkTimes{}},
		survey: survey{retries: map[subject]retry{}},
	}
}

// Step starts what is due.
func (f *Fencer) Step(now time.Time) {
	f.Handle(now, nil)
	f.stepChecks(now)
	f.stepPowerOns(now)
	f.stepFences(now)
	f.stepSurvey(now)
	f.Deadlines(f.WakeAt)
}

func (f *Fencer) state() *cib.CIB { return f.Cluster().CIB }

func (f *Fencer) node(name string) *cib.NodeState { return settings.StateOf(f.state(), name) }

// Request returns the request for an attempt, with a new number.
func (t *Tasks) Request(c *cib.CIB, s Status, devices []fencing.Device, self string, live []string) fencing.Request {
	return fencing.Request{
		Number: t.Next(), Term: t.Term, View: t.View, Target: s.Target, Action: s.Action, Origin: s.Origin, Attempt: s.Attempt,
		Timeout: settings.FencingTimeout(c), Devices: aimed(c, devices, settings.StateOf(c, s.Target)), Levels: settings.Levels(c, s.Target), Live: live, Self: self,
	}
}

func (f *Fencer) request(s Status, devices []fencing.Device) fencing.Request {
	return f.Request(f.state(), s, devices, f.Cluster().Self, f.Live())
}

// Record returns the change that adds an event to the fencing history.
func Record(ev cib.FenceEvent) cib.Change {
	return cib.Change{RecordFence: &cib.RecordFence{Event: ev}}
}
