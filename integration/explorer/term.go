package explorer

import (
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/executor"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store/quorum"
	"paceline/resources"
)

// term drives one coordinator.Core. It does what coordinator.Runner does, but in events, because the way in which the Runner batches
// events and commits depends on the Go scheduler.
type term struct {
	w        *world
	leader   *machine
	number   uint64
	core     *coordinator.Core
	sessions map[string]*session
	policies policies
	checked  *cib.CIB // the last state with which the policies were compared

	inbox   []coordinator.Event
	commits []coordinator.Commit
	writing bool      // a log entry is on its way
	wakeAt  time.Time // of the next Tick
	ended   bool
}

func newTerm(leader *machine, number uint64) *term {
	w := leader.w
	t := &term{w: w, leader: leader, number: number, sessions: map[string]*session{}}
	t.core = coordinator.NewCore(coordinator.Config{
		Self: leader.name, SelfID: leader.name, Timing: lifecycle.TimingFor(detectTime, nodeLease), Rand: rand.New(rand.NewPCG(w.seed, number)),
		Earlier:  func(revision uint64) (*cib.Configuration, error) { return w.revisions[revision], nil },
		Compacts: func(*cib.CIB) bool { return w.seed%4 == 0 },
		Plan: func(c *cib.CIB, now time.Time) *scheduler.Result {
			plan := scheduler.Plan(c, now)
			w.checkPlan(c, plan)
			return plan
		},
	})
	if !slices.Contains(w.voters, leader.name) { // any member may be elected here, but a coordinator is always a voter
		w.voters = append(w.voters, leader.name)
	}
	t.notify(coordinator.Elected{Term: number, Snapshot: w.snapshot(), View: w.view, Voters: slices.Clone(w.voters)})
	return t
}

func (t *term) end() {
	t.ended = true
	for _, m := range t.w.machines {
		t.closeSession(m.name)
	}
}

// after schedules an event that is dropped if the term ends first.
func (t *term) after(d time.Duration, run func()) {
	t.w.after(d, func() {
		if !t.ended {
			run()
		}
	})
}

// notify queues an event for the core.
func (t *term) notify(ev coordinator.Event) {
	if t.inbox = append(t.inbox, ev); len(t.inbox) == 1 {
		t.after(0, t.step)
	}
}

// step gives the core the queued events that may share a step, and carries out its effects.
func (t *term) step() {
	defer func() {
		if cause := recover(); cause != nil {
			t.w.violate(RulePanic, t.w.state(), "%v\n%s", cause, debug.Stack())
			t.end()
		}
	}()
	n := 1
	for n < len(t.inbox) && coordinator.Routine(t.inbox[n-1]) {
		n++
	}
	events := t.inbox[:n]
	if t.inbox = t.inbox[n:]; len(t.inbox) > 0 {
		t.after(0, t.step)
	}
	heard := make(map[string]time.Time, len(t.sessions))
	for node, s := range t.sessions {
		heard[node] = s.Heard()
	}
	t.core.Hear(heard)
	for _, e := range t.core.Step(time.Now(), events...) {
		t.carryOut(e)
	}
	t.checkPolicies()
	t.w.changed.Notify()
}

func (t *term) carryOut(effect coordinator.Effect) {
	switch e := effect.(type) {
	case coordinator.Commit:
		if t.commits = append(t.commits, e); !t.writing {
			t.writing = true
			t.after(0, t.write)
		}
	case coordinator.Send:
		alone := !slices.ContainsFunc(t.w.view.Alive(), func(name string) bool { return name != e.Node }) // it then gets work although it may lose its power
		if op := e.Order.Action.Operation; !alone && (op == resources.Start || op == resources.Promote || op == resources.MigrateFrom) {
			t.w.machine(e.Node).activations++
		}
		t.send(e.Node, func(s *executor.Session) error { return s.Send(e.Order) })
	case coordinator.SendProbes:
		t.send(e.Node, func(s *executor.Session) error { return s.SendProbes(e.Order) })
	case coordinator.SendFence:
		t.send(e.Node, func(s *executor.Session) error { return s.SendFence(e.Order) })
	case coordinator.Ack:
		t.send(e.Node, func(s *executor.Session) error { return s.Ack(e.CallID) })
	case coordinator.Inform:
		for _, m := range t.w.machines {
			if t.sessions[m.name] != nil && (e.Node == "" || e.Node == m.name) {
				t.send(m.name, func(s *executor.Session) error { return t.inform(s, m.name, e) })
			}
		}
	case coordinator.OpenSession:
		t.after(time.Millisecond, func() { t.dial(t.w.machine(e.Node), e.Addr) })
	case coordinator.CloseSession:
		t.closeSession(e.Node)
	case coordinator.ChangeVoters:
		t.after(5*time.Millisecond, func() { t.changeVoters(e.Step) })
	case coordinator.Wake:
		t.wake(e.At)
	case coordinator.Planned:
		t.w.notePlan(e)
	case coordinator.Happened:
		if e.Kind == coordinator.HappenedFailure {
			t.w.checkFailure(e)
		}
	case coordinator.Say:
		t.say(e)
	case coordinator.Ended:
	default:
		t.w.violate(RulePanic, t.w.state(), "the explorer does not carry out %T: add it to term.carryOut", effect)
	}
}

func (t *term) say(e coordinator.Say) {
	if strings.HasPrefix(e.Text, "the scheduler failed") {
		t.w.violate(RulePanic, t.w.state(), "%s %v", e.Text, e.Attrs)
	} else if e.Level == "error" || e.Level == "warn" || t.w.options.Detail == FullTrace {
		t.w.logf("  log: %s %v", e.Text, e.Attrs)
	}
}

func (t *term) wake(at time.Time) {
	if at.Equal(t.wakeAt) {
		return
	}
	if t.wakeAt = at; !at.IsZero() {
		t.after(max(time.Until(at), time.Millisecond), func() {
			if at.Equal(t.wakeAt) {
				t.wakeAt = time.Time{}
				t.notify(coordinator.Tick{})
			}
		})
	}
}

// write puts the waiting commits into one log entry. A commit with a base revision gets its own.
func (t *term) write() {
	n := len(t.commits)
	if t.writing = n > 0; n == 0 {
		return
	}
	if i := slices.IndexFunc(t.commits, func(c coordinator.Commit) bool { return c.Base != 0 }); i >= 0 {
		n = max(i, 1)
	}
	batch := t.commits[:n]
	t.commits = t.commits[n:]
	t.after(commitTime, func() {
		pause := time.Duration(0)
		if !t.applyAll(batch) {
			pause = 50 * time.Millisecond
		}
		t.after(pause, t.write)
	})
}

// applyAll applies commits together, or else one by one. It reports whether all were accepted.
func (t *term) applyAll(batch []coordinator.Commit) bool {
	if len(batch) > 1 {
		var all cib.Change
		for _, c := range batch {
			all.Batch = append(all.Batch, c.Change)
		}
		if s, err := t.apply(all, 0); err == nil {
			for _, c := range batch {
				t.notify(coordinator.Committed{Seq: c.Seq, Snapshot: s})
			}
			return true
		}
	}
	accepted := true
	for _, c := range batch {
		s, err := t.apply(c.Change, c.Base)
		accepted = accepted && err == nil
		t.notify(coordinator.Committed{Seq: c.Seq, Snapshot: s, Err: err})
	}
	return accepted
}

func (t *term) changeVoters(step quorum.Step) {
	w := t.w
	w.voters = slices.DeleteFunc(w.voters, func(id string) bool { return id == step.Remove || id == step.Admit })
	if step.Admit != "" {
		w.voters = append(w.voters, step.Admit)
	}
	t.notify(coordinator.VotersAre{IDs: slices.Clone(w.voters)})
}

// progress returns what the coordinator is doing. It is not idle while events wait for it, or if there is none.
func (w *world) progress() coordinator.Progress {
	if w.term == nil {
		return coordinator.Progress{}
	}
	p := w.term.core.Progress()
	p.Idle = p.Idle && len(w.term.inbox) == 0
	return p
}

func (t *term) apply(change cib.Change, base uint64) (coordinator.Snapshot, error) {
	if batch := outcome.Applicable(t.w.state(), change); batch != nil {
		return t.w.apply(cib.Change{Batch: batch}, base)
	}
	return t.w.snapshot(), nil
}
