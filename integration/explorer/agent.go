package explorer

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/server"
	"paceline/resources"
)

const (
	promotableAgent = "P" // the type of ocf:x:P; ocf:x:S and all other agents have no roles
	keepScore       = "-" // in place of a promotion score: the agent sets none
)

// redefinitionWait is how long a commit waits for the probes of what it redefines: docs/reference/operations.md.
const redefinitionWait = 12 * time.Second

// agent stands in for all resource and fence agents during one boot of a machine.
type agent struct {
	m    *machine
	boot int
}

func (a agent) alive() bool { return a.m.powered && a.m.boots == a.boot }

var agentMetaData = &resources.MetaData{
	Name: "S", OCFVersion: "1.1",
	Parameters: []resources.Parameter{{Name: "svc"}, {Name: "place"}, {Name: "disk"}, {Name: "mode"}, {Name: "tune", Reloadable: true}},
	Actions:    []resources.Action{{Name: resources.Start}, {Name: resources.Stop}, {Name: resources.Monitor}, {Name: resources.ReloadAgent}},
}

func (agent) MetaData(context.Context, resources.Agent) ([]byte, error) { return nil, nil }

func (agent) Describe(_ context.Context, a resources.Agent) (*resources.MetaData, error) {
	if a.Provider != "x" && !isVM(a) {
		return &resources.MetaData{}, nil
	}
	return agentMetaData, nil
}

func (a agent) Run(ctx context.Context, req resources.Request) resources.Result {
	op := &operation{agent: a, Request: req, result: make(chan resources.Result, 1)}
	source := a.m.name + " agent " + req.Resource + " " + req.Operation
	a.m.w.post(source, op.begin)
	select {
	case result := <-op.result:
		return result
	case <-ctx.Done():
		a.m.w.post(source, func() { op.end(true) })
		return <-op.result
	}
}

// CancelMigration makes a migration end with the service on its source, unless it fails anyway or is past its handover.
func (a agent) CancelMigration(resource string) bool {
	i := slices.IndexFunc(a.m.migrations, func(op *operation) bool { return op.Resource == resource })
	if i < 0 {
		return false
	}
	if op := a.m.migrations[i]; op.failure == "" && a.m.w.hash(resource, "handover")%4 > 0 {
		op.failure = outcomeStays
	}
	return true
}

func (agent) Receiving() bool { return false }

// operation is one run of an agent.
type operation struct {
	agent
	resources.Request
	identity
	failure    string // the outcome of an injected fault
	begun      bool
	beganAt    time.Time
	ended      bool
	sawNothing bool // a probe looks when it begins
	result     chan resources.Result
}

func (op *operation) recurring() bool { return op.Operation == resources.Monitor && op.Interval > 0 }
func (op *operation) probe() bool     { return op.Operation == resources.Monitor && op.Interval == 0 }

// changes reports whether the operation changes what runs.
func (op *operation) changes() bool {
	return op.Operation != resources.Monitor && op.Operation != resources.Notify && op.Operation != resources.ReloadAgent
}

func (op *operation) begin() {
	m, w := op.m, op.m.w
	if !op.alive() {
		op.end(true)
		return
	}
	op.begun, op.beganAt = true, time.Now()
	op.identity = identity{service: w.service(cmp.Or(op.Params["svc"], op.Resource)), place: op.Params["place"]}
	if op.Meta["globally_unique"] == "true" && strings.Contains(op.Resource, ":") {
		op.number = op.Meta["clone"]
	}
	x := m.find(op.identity)
	if !op.recurring() {
		w.inFlight++
		m.operations++
		if op.probe() {
			w.probes++
			op.sawNothing = !x.running()
		}
		op.injectFault(x)
	}
	if op.changes() || w.options.Detail == FullTrace {
		w.logf("%s %s on %s %s", op.label(), op.Resource, m.name, op.failure)
	}
	w.checkOperation(op, x)
	switch {
	case op.Operation == resources.Start && !x.running() && op.failure != "5" && op.failure != "6": // not installed, not configured
		x = &instance{identity: op.identity, resource: op.Resource, mode: op.Params["mode"], configured: op.Params["svc"] != "", guest: op.Meta["remote_node"], ordered: op.Revision}
		if l := w.layout(w.states[op.Revision]).leaves[cib.BaseID(op.Resource)]; l != nil && l.previous != nil {
			x.uses = l.previous.service
		}
		m.add(x)
	case op.Operation == resources.Promote && x.running():
		x.promoting = true
	case op.Operation == resources.MigrateTo && isVM(op.Agent):
		m.migrations = append(m.migrations, op)
	}
	if op.failure != outcomeTimeout {
		w.after(op.duration(), func() { op.end(false) })
	}
}

func (op *operation) label() string {
	if op.Operation == resources.Monitor {
		return "monitor (" + op.Interval.String() + ")"
	}
	return op.Operation
}

func (op *operation) injectFault(x *instance) {
	s := op.service
	used := func(y *instance) bool { return y.uses == s && y.number == op.number && y.running() }
	name := op.Operation
	if op.probe() {
		name = "probe"
	}
	// A probe does not claim that a running service is not installed or not configured.
	possible := func(f *fault) bool {
		if op.probe() {
			return x == nil || f.outcome == "1" || f.outcome == outcomeTimeout
		}
		return x != nil || name == resources.Start
	}
	if f := s.faults[name]; f != nil && f.count > 0 && possible(f) {
		f.count--
		op.failure = f.outcome
	} else if op.Operation == resources.Stop && s.busy && x.running() && slices.ContainsFunc(op.m.instances, used) {
		op.failure = "1"
	}
	if op.failure != "" {
		s.disturbed, op.m.w.faulted = true, true
		op.m.w.noteCause()
	}
}

func (op *operation) duration() time.Duration {
	w, name := op.m.w, op.service.name
	took := time.Duration(5000+w.hash(name, op.m.name, op.Operation)%200000) * time.Microsecond
	if w.pace > 0 && w.hash(name, op.Operation)%w.pace == 0 {
		took *= 15
	}
	return cmp.Or(op.service.delays[delayKey{op.Operation, op.m.name}], op.service.delays[delayKey{op.Operation, ""}], took)
}

// end finishes the operation. It is interrupted by its timeout, by a cancellation, or when the daemon exits.
func (op *operation) end(interrupted bool) {
	if op.ended {
		return
	}
	op.ended = true
	m, w := op.m, op.m.w
	m.migrations = slices.DeleteFunc(m.migrations, func(other *operation) bool { return other == op })
	if op.begun && !op.recurring() {
		w.inFlight--
		m.operations--
		if op.probe() {
			w.probes--
		}
		w.lastActivity = time.Now()
	}
	code, score := resources.ExitCode(1), keepScore
	switch {
	case !op.alive():
	case op.failure != "":
		code = op.fail(m.find(op.identity))
	case interrupted:
		if x := m.find(op.identity); x != nil && op.changes() {
			x.tainted, op.service.disturbed = true, true
		}
		if x := m.find(op.identity); x != nil && op.Operation == resources.Promote { // it has taken effect or not, and a monitor tells which
			x.promoting = w.hash(op.service.name, "interrupted")%2 == 0
			x.promoted = x.promoting
		}
	default:
		code, score = op.succeed(m.find(op.identity))
	}
	if x := m.find(op.identity); x != nil && x.foreign && op.probe() && (op.failure != "" || x.sick) && (m.leaving || unmanagedOn(w.state(), x.resource, m.name)) {
		x.unseen = true // a commit that redefines it asks for confirmation, which the steps give
	}
	if x := m.find(op.identity); x != nil && x.foreign && op.sawNothing && time.Since(op.beganAt) > redefinitionWait {
		x.unseen = true // so does one that has waited for this probe in vain
	}
	if x := m.find(op.identity); x != nil && op.probe() && op.failure == "" && m.reachable() {
		x.unprobed = false
	}
	if op.probe() && code != resources.NotRunning || op.changes() && code != resources.OK || w.options.Detail == FullTrace {
		w.logf("  %s %s on %s = %d", op.label(), op.Resource, m.name, code)
	}
	done := func() {
		op.result <- resources.Result{Code: code, TimedOut: interrupted, Stays: op.failure == outcomeStays}
	}
	// A third of the promotable services set their first score in a monitor, not in their start.
	if op.Agent.Type == promotableAgent && score != keepScore && (op.Operation != resources.Start || w.hash(op.service.name)%3 > 0) {
		op.setScore(score, 10, done)
	} else {
		done()
	}
}

func (op *operation) fail(x *instance) resources.ExitCode {
	op.m.excuseFailure(op.Operation == resources.Stop && !op.m.w.blocksOnStop(x))
	if x != nil && op.failure != outcomeStays {
		x.tainted = true
		x.secondCopy = x.secondCopy || op.probe() && x.byHand && len(op.m.w.running(op.service)) > 1
		x.sick = x.sick || op.changes() && op.Operation != resources.Stop && op.failure != outcomeArrives
	}
	if x.running() && op.failure == outcomeArrives && op.Operation == resources.MigrateTo {
		op.migrate(x)
	}
	if code, err := strconv.Atoi(op.failure); err == nil {
		return resources.ExitCode(code)
	}
	return 1
}

// succeed carries the operation out, and returns its exit code and the promotion score that the agent sets.
func (op *operation) succeed(x *instance) (resources.ExitCode, string) {
	m, w := op.m, op.m.w
	if x != nil && x.crashed {
		m.excuseFailure(false)
		if op.Operation == resources.Stop || op.probe() {
			m.remove(x)
			w.ghosts = append(w.ghosts, ghost{x, time.Now()})
		}
		x = nil
	}
	switch {
	case op.Operation == resources.Notify:
		return resources.OK, keepScore
	case op.Operation == resources.Stop:
		if m.remove(x); x != nil && x.guest != "" {
			w.machine(x.guest).powerOff("its container is stopped")
		}
		return resources.OK, ""
	case x == nil, op.sawNothing && x.byHand:
		return resources.NotRunning, keepScore
	}
	switch op.Operation {
	case resources.Start:
		op.started(x)
	case resources.Promote:
		x.promoted = true
	case resources.Demote:
		x.sick = x.sick && !x.promoted
		x.promoted, x.promoting = false, false
	case resources.MigrateTo:
		if !op.migrate(x) {
			return 1, keepScore
		}
	case resources.Monitor:
		return op.monitor(x)
	}
	return resources.OK, op.score(x)
}

func (op *operation) started(x *instance) {
	w := op.m.w
	x.started = true
	if x.guest != "" && !w.machine(x.guest).powered {
		w.machine(x.guest).host = op.m
		w.machine(x.guest).powerOn()
	}
	if op.service.flaps > 0 {
		op.service.flaps, w.lastFlap = op.service.flaps-1, time.Now()
		w.after(500*time.Millisecond, func() {
			if l := w.layout(w.state()).leafOf(x.service); l != nil && l.monitored() && slices.Contains(x.on.instances, x) {
				w.logf("%s crashes on %s", x.service.name, x.on.name)
				w.hurt(x, true)
			}
		})
	}
}

func (op *operation) migrate(x *instance) bool {
	w := op.m.w
	target := w.machine(op.Meta["migrate_target"])
	if !target.powered || target.bootedAt.After(op.beganAt) || target.isolated || op.m.isolated {
		x.tainted, op.service.disturbed, w.faulted = true, true, true
		op.m.excuseFailure(false)
		return false
	}
	op.m.remove(x)
	x.arriving = true
	if target.add(x); x.guest != "" {
		w.machine(x.guest).host = target
	}
	return true
}

func (op *operation) monitor(x *instance) (resources.ExitCode, string) {
	if x.byHand {
		op.m.excuseFailure(false)
	}
	switch {
	case x.sick && x.promoting:
		op.m.excuseFailure(false)
		return resources.FailedPromoted, keepScore
	case x.sick:
		op.m.excuseFailure(false)
		return 1, keepScore
	case x.promoted:
		return resources.RunningPromoted, op.score(x)
	}
	return resources.OK, op.score(x)
}

// score is an instance's promotion score. Some services rate their primary higher, and in half of the runs all nodes are equal.
func (op *operation) score(x *instance) string {
	w := op.m.w
	if x.promoted && w.hash(x.service.name, "primary")%5 < 2 {
		return "50"
	}
	return strconv.FormatUint(10+w.hash(op.m.name, x.service.name, x.number)%3*5*(w.seed/4%2), 10)
}

// setScore does what crm_attribute does for an agent. An empty score deletes the attribute.
func (op *operation) setScore(score string, tries int, done func()) {
	w, name := op.m.w, "master-"+op.Resource
	c := w.state()
	st := c.NodeState(op.m.name)
	if st == nil || !op.alive() || !op.m.reachable() || tries == 0 {
		w.unwatched = true // the next monitor sets it
		done()
		return
	}
	if have, _ := settings.Of(&c.Configuration).Value(st.Attributes, name); have == score {
		done()
		return
	}
	set := &cib.SetTransient{NodeID: st.ID, Name: name}
	if score != "" {
		set.Value = &score
	}
	w.commit(server.Command{Change: cib.Change{SetTransient: set}}, "a promotion score", func(_ coordinator.Snapshot, err error) {
		if err == nil {
			w.lastCause = w.revision()
			done()
		} else {
			w.after(200*time.Millisecond, func() { op.setScore(score, tries-1, done) })
		}
	})
}
