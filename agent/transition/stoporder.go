package transition

import (
	"cmp"
	"slices"
	"time"

	"paceline/agent/cib"
)

// StopOrder is the part of a configuration that a node needs to stop its resources without a coordinator: what has to stop before
// what, and how long each operation may take. A resource that it does not name depends on nothing.
//
// A nil StopOrder (from a coordinator of an earlier release) means one resource at a time, in the reverse order of the starts.
type StopOrder struct {
	Steps []StopStep `json:"steps,omitempty"`
	// LongestMS is the longest timeout of any operation in the configuration.
	LongestMS int64 `json:"longest_ms,omitempty"`
}

// StopTimeoutUnknown is the timeout of a stop or demotion for which neither a StopOrder nor the start names one. The oldest coordinators
// name none at all, so it must be enough for a database.
const StopTimeoutUnknown = 10 * time.Minute

// StopStep is the stop or the demotion of all instances of a primitive. Without a resource it only joins other steps.
type StopStep struct {
	Resource  string `json:"resource,omitempty"`
	Demote    bool   `json:"demote,omitempty"`
	TimeoutMS int64  `json:"timeout_ms,omitempty"` // 0: the default
	// Needs are the indexes of the steps that must succeed first: the mandatory dependents.
	Needs []int `json:"needs,omitempty"`
	// After are those that end first if they happen at all.
	After []int `json:"after,omitempty"`
}

// StopGoal is what a self-stop is to make of an instance.
type StopGoal int

// The goals of a self-stop.
const (
	GoalKeep      StopGoal = iota // it keeps running, unless something that it depends on does not
	GoalDemote                    // it is stopped only if the demotion fails
	GoalStop                      // it is demoted first if it is promoted
	GoalUnmanaged                 // it is never touched, and holds nothing up
)

// Attempt says how far the stop or the demotion of an instance is.
type Attempt int

// The states of an attempt, ordered by how much they hold up the steps that follow.
const (
	AttemptNone Attempt = iota
	AttemptFailed
	AttemptRunning // whoever ordered it
)

// StopInstance is a resource instance that is, or may be, active on the node.
type StopInstance struct {
	Name         string // "db", or "db:1" in a clone
	Promoted     bool
	Goal         StopGoal
	Demote, Stop Attempt
	// StopTimeoutMS and DemoteTimeoutMS are those of the action that started it. They count where the order has none.
	StopTimeoutMS, DemoteTimeoutMS int64
}

// StopOperation is an operation that may begin now.
type StopOperation struct {
	Instance  string
	Operation string // stop or demote
	Timeout   time.Duration
}

// Next decides one round of a self-stop. active is in the order of the starts. It returns the operations that may begin now, and the
// instances that have not reached their goal, which includes mandatory dependents of the others. The self-stop has succeeded when none is
// left, and failed when some are left while nothing runs or may begin.
func (o *StopOrder) Next(active []StopInstance) (begin []StopOperation, left []string) {
	r := newStopRound(o, active)
	for i, x := range r.active {
		switch x.Goal {
		case GoalStop:
			r.require(r.stops[i])
		case GoalDemote:
			r.require(r.demotes[i])
		}
	}
	for step := range r.steps { // always in this order, so that a cycle is broken at the same edge in every round
		r.before(step)
	}
	for i, x := range slices.Backward(r.active) {
		step, operation, own := r.stops[i], "stop", x.StopTimeoutMS
		if r.pending(r.demotes[i], x) {
			step, operation, own = r.demotes[i], "demote", x.DemoteTimeoutMS
		} else if !r.pending(step, x) {
			continue
		}
		left = append(left, x.Name)
		if x.Stop != AttemptNone || x.Demote == AttemptRunning || r.before(step) != AttemptNone {
			continue
		}
		ms := cmp.Or(r.steps[step].TimeoutMS, max(own, TimeoutDefault.Milliseconds()))
		if o == nil {
			ms = cmp.Or(own, StopTimeoutUnknown.Milliseconds())
		}
		begin = append(begin, StopOperation{Instance: x.Name, Operation: operation, Timeout: time.Duration(ms) * time.Millisecond})
	}
	return begin, left
}

// Patience is how long a node that shuts down may have to wait for work on other nodes: for an operation that is in flight, and then for
// the longest chain of stops.
func (o *StopOrder) Patience() time.Duration {
	if o == nil {
		return 0
	}
	ends, seen := make([]int64, len(o.Steps)), make([]bool, len(o.Steps))
	var end func(i int) int64
	end = func(i int) int64 {
		if i < 0 || i >= len(o.Steps) {
			return 0
		}
		if s := o.Steps[i]; !seen[i] {
			seen[i] = true
			var ms int64
			for _, k := range slices.Concat(s.Needs, s.After) {
				ms = max(ms, end(k))
			}
			if s.Resource != "" {
				ms += cmp.Or(s.TimeoutMS, TimeoutDefault.Milliseconds())
			}
			ends[i] = ms
		}
		return ends[i]
	}
	var chain int64
	for i := range o.Steps {
		chain = max(chain, end(i))
	}
	return time.Duration(o.LongestMS+chain) * time.Millisecond
}

// stopRound joins an order with the instances of one node.
type stopRound struct {
	steps          []StopStep
	active         []StopInstance
	stops, demotes []int   // by instance: its steps
	instances      [][]int // by step
	required       []bool  // by step
	visited        []bool  // by step
	open           []bool  // by step: before is working on it
	held           []Attempt
}

func newStopRound(o *StopOrder, active []StopInstance) *stopRound {
	r := &stopRound{active: active}
	type key struct {
		resource string
		demote   bool
	}
	index := map[key]int{}
	if o != nil {
		unknown := func(i int) bool { return i < 0 || i >= len(o.Steps) } // it comes from the network or the journal
		for i, s := range o.Steps {
			s.Needs, s.After = slices.DeleteFunc(slices.Clone(s.Needs), unknown), slices.DeleteFunc(slices.Clone(s.After), unknown)
			r.steps, index[key{s.Resource, s.Demote}] = append(r.steps, s), i
		}
	}
	step := func(k key) int {
		if _, ok := index[k]; !ok {
			r.steps, index[k] = append(r.steps, StopStep{Resource: k.resource, Demote: k.demote}), len(r.steps)
		}
		return index[k]
	}
	for i, x := range active {
		name := x.Name
		if o != nil {
			name = cib.BaseID(name)
		}
		demote, stop := step(key{name, true}), step(key{name, false})
		r.steps[stop].Needs = append(r.steps[stop].Needs, demote)
		if o == nil && i > 0 {
			r.steps[r.demotes[i-1]].After = []int{stop}
		}
		r.demotes, r.stops = append(r.demotes, demote), append(r.stops, stop)
	}
	n := len(r.steps)
	r.instances, r.required, r.visited, r.held = make([][]int, n), make([]bool, n), make([]bool, n), make([]Attempt, n)
	r.open = make([]bool, n)
	for i := range active {
		r.instances[r.demotes[i]] = append(r.instances[r.demotes[i]], i)
		r.instances[r.stops[i]] = append(r.instances[r.stops[i]], i)
	}
	return r
}

// require marks a step and its mandatory dependents as to be done.
func (r *stopRound) require(step int) {
	s := r.steps[step]
	promoted := func(i int) bool { return r.active[i].Promoted }
	if r.required[step] || s.Demote && s.Resource != "" && !slices.ContainsFunc(r.instances[step], promoted) {
		return // what depends on a promotion on another node is not affected
	}
	r.required[step] = true
	for _, k := range s.Needs {
		r.require(k)
	}
	for _, i := range r.instances[step] {
		if x := r.active[i]; x.Promoted && x.Demote == AttemptFailed {
			r.require(r.stops[i])
		}
	}
}

// pending reports whether a step has yet to be done for an instance. A failed demotion is replaced by the stop.
func (r *stopRound) pending(step int, x StopInstance) bool {
	return r.required[step] && x.Goal != GoalUnmanaged && (!r.steps[step].Demote || x.Promoted && x.Demote != AttemptFailed)
}

// before returns what holds a step up: a dependent that is not done yet (AttemptRunning), or one that cannot be stopped. It looks through
// steps that have nothing to do on this node. An edge that closes a cycle holds nothing up.
func (r *stopRound) before(step int) Attempt {
	if !r.visited[step] {
		r.visited[step], r.open[step] = true, true
		held := AttemptNone
		for _, k := range r.steps[step].Needs {
			held = max(held, r.holds(k))
		}
		for _, k := range r.steps[step].After {
			if r.holds(k) == AttemptRunning {
				held = AttemptRunning
			}
		}
		r.held[step], r.open[step] = held, false
	}
	return r.held[step]
}

// holds returns how a step holds up those that follow it.
func (r *stopRound) holds(step int) Attempt {
	if r.open[step] {
		return AttemptNone
	}
	before := r.before(step)
	held := before
	for _, i := range r.instances[step] {
		x := r.active[i]
		attempt := x.Stop
		if r.steps[step].Demote {
			attempt = x.Demote
		}
		switch {
		case attempt == AttemptRunning:
			return AttemptRunning
		case !r.pending(step, x):
		case x.Stop == AttemptFailed || before == AttemptFailed:
			held = max(held, AttemptFailed)
		default:
			return AttemptRunning
		}
	}
	return held
}
