package scheduler

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
)

// Result is a plan: what to do next, and why.
type Result struct {
	Graph *transition.Graph `json:"graph"`
	// InitialInside and PlacementsInside are the primitives of bundles on their guest nodes, of which the next two list the replicas on their hosts.
	InitialInside, PlacementsInside []Placement `json:"-"`
	// Initial is what the CIB says is active now; Placements what is active once every action has succeeded.
	Initial    []Placement `json:"initial"`
	Placements []Placement `json:"placements"`
	Reasons    []Reason    `json:"reasons"`
	Blocked    []Blocked   `json:"blocked,omitempty"`
	// Problems are faults of the configuration, each with what was assumed instead.
	Problems []string `json:"problems,omitempty"`
	// Unsafe lists the actions that the verifier held back, each with the reason. Any is a bug in the scheduler. Graph has neither them nor their
	// dependents.
	Unsafe []string `json:"unsafe,omitempty"`
	// Recheck is when the plan may change by the passing of time alone; zero if never.
	Recheck time.Time    `json:"recheck,omitzero"`
	Nodes   []NodeStatus `json:"nodes"`

	world *world

	definitions []cib.Change
}

// Scores lists what every node was worth to every instance when it was placed. It is made on demand: in a large cluster
// it is by far the largest part of a plan.
func (r *Result) Scores() []Score {
	if r.world == nil {
		return nil
	}
	return r.world.scoreList()
}

// Placement says that an instance is active on a node.
type Placement struct {
	Resource string `json:"resource"`
	Node     string `json:"node"`
	Role     string `json:"role"` // Started, Unpromoted, Promoted
}

// Reason is one sentence about a resource: why it is, or is not, on a node, or why something is done with it.
type Reason struct {
	Resource string `json:"resource,omitempty"`
	Node     string `json:"node,omitempty"`
	Text     string `json:"text"`
}

// Blocked is something that would have to be done and cannot be.
type Blocked struct {
	Resource  string `json:"resource,omitempty"`
	Node      string `json:"node,omitempty"`
	Operation string `json:"operation"`
	Text      string `json:"text"`
}

// Score is what a node was worth to an instance when its place was chosen. Promotion scores have no node.
type Score struct {
	Resource  string `json:"resource"`
	Node      string `json:"node"`
	Score     string `json:"score"`
	Promotion bool   `json:"promotion,omitempty"`
}

// NodeStatus is how the plan sees a node.
type NodeStatus struct {
	Name  string `json:"name"`
	State string `json:"state"` // online, offline, standby, maintenance, pending, unclean
	Why   string `json:"why,omitempty"`
}

// Plan decides what the cluster does next. It is pure: the same input gives the same result.
func Plan(c *cib.CIB, now time.Time) *Result {
	return delayMoves(avoidOutages(joinPrimaries(planFrom(newLessons(), c, now))))
}

// planFrom plans until there are no new lessons.
func planFrom(l lessons, c *cib.CIB, now time.Time) *Result {
	for {
		known := l.count()
		if res := planWith(l, c, now); l.count() == known {
			return res
		}
	}
}

// planWith plans with the lessons, and adds to them. If it does, the result may be nil, and must be discarded. It stops at the first kind of
// lesson that it finds: the rest of an outdated plan would teach false ones.
func planWith(l lessons, c *cib.CIB, now time.Time) *Result {
	w := l.unpack(c, now)
	initial, inside := w.active(false), w.inside(false)
	w.applyConstraints()
	w.placeAllButWaiting()
	known := l.count()
	if w.learnFromEvictions(); l.count() > known {
		return nil
	}
	w.checkParameters()
	w.findDependencies()
	w.actAll()
	w.actFences()
	w.actUnfencing()
	w.orderAll()
	w.orderApart()
	w.orderFormer()
	w.orderReaders()
	w.orderAsStarted()
	w.orderRenamed()
	w.followBlocked()
	w.orderLoad()
	w.planMigrations()
	w.orderGuestProbes()
	w.orderRemotes()
	w.actShutdowns()
	w.propagate()
	for w.holdForDisks() || w.holdApart() || w.holdStorage() || w.holdExcess() {
		w.propagate()
	}
	for _, learn := range []func(){w.findWaits, w.learnFromGuests, w.learnFromBlocks, w.learnFromRestarts, w.learnFromRepulsions, w.learnFromOutlooks} {
		if learn(); l.count() > known {
			return nil
		}
	}
	w.keepMonitors()
	w.actMigrations()
	w.actNotifications()
	w.keepEndMarks()
	w.orderRestartsAfterProbes()
	w.orderInstances()
	w.orderExclusion()
	w.orderAfterStale()
	w.orderAfterReconnects()
	w.skipLateProbes()
	g, unsafe := w.verified(w.emit())
	w.learnFromForcers()
	res := &Result{Graph: g, Unsafe: unsafe, Initial: initial, Placements: w.active(true), Problems: w.problems, Recheck: w.recheck, world: w}
	res.InitialInside, res.PlacementsInside = inside, w.inside(true)
	if res.definitions = w.definitionUpdates(); len(g.Actions) == 0 { // no recovery waits for their commit
		res.definitions = append(res.definitions, w.policies...)
	}
	w.explain(res)
	return res
}

// unpack interprets the CIB as a world.
func unpack(c *cib.CIB, now time.Time) *world { return lessons{}.unpack(c, now) }

func (l lessons) unpack(c *cib.CIB, now time.Time) *world {
	w := &world{
		lessons: l, cib: c, now: now, index: cib.NewIndex(&c.Configuration), byName: map[string]*node{}, byID: map[string]*node{},
		byKey: map[actionKey]*action{}, ordered: map[orderKey]*ordering{}, fences: map[*node]*action{}, seen: map[string]bool{}, problems: []string{},
	}
	w.unpackOptions()
	w.unpackNodes()
	w.guestNodes()
	w.unpackStates()
	w.unpackTickets()
	w.unfencing = w.findUnfencing()
	w.unpackResources()
	w.unpackHistory()
	w.separateStrays()
	w.fenceAwaited()
	w.awaitForeign()
	for _, r := range w.all {
		if !r.managed && !r.blocked {
			r.managed, w.inMaintenance = l.managesAll, !l.managesAll
		}
	}
	return w
}

// applyConstraints reads the constraints and lets those that do not depend on other resources change the scores.
func (w *world) applyConstraints() {
	w.unpackConstraints()
	w.groupColocations()
	w.bindContainers()
	w.bindBundles()
	w.keepOffRemotes()
	w.banPrerequisites()
	w.sortColocations()
	w.applyLocations()
	w.noteExclusions()
	w.applyStickiness()
	w.preferOtherNodes()
	w.applyHealth()
	w.applyOutages()
	w.applyThresholds()
	w.applyRefusals()
	w.applyTickets()
	w.applyTargets()
	w.applyLocks()
	w.applyAccess()
}
