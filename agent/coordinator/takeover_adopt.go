package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// When the coordinator of two voters has a live node fenced, its majority dies with the target, and the success cannot be committed. The
// order always runs on the survivor, whichever of the two coordinated. The takeover adopts it instead of fencing a second time, if
//   - the target has been the other one of exactly two voters ever since the order,
//   - no term has begun since, and the committed state has the same run of the target, not fenced: it has been given no new work,
//   - the target has not been in contact since the device confirmed the order, and
//   - its coordinator has not recorded its end: after a failure it may have opened a session again, which voids a poison pill.

// Ordered is the latest coordinator's order that this node has started, and whose success completes a fencing.
type Ordered struct {
	Order  fencing.Order
	Result *fencing.Result // nil while the device works
}

// Unrecorded is a fencing result that leads to no takeover, and that no coordinator knows of. It only needs recording in the history.
type Unrecorded struct{ Event cib.FenceEvent }

func (Unrecorded) effect() {}

type adoption struct {
	Ordered
	boot  string // of the target, when the order was first seen
	since time.Time
	spent bool // its result was handled, or it is stale

	run     targetRun // when the order was first seen
	contact uint64    // when its result was first seen
}

// targetRun identifies a node's current run in the committed state.
type targetRun struct{ boot, incarnation, fenced string }

func (t *Takeover) partnerRun() targetRun {
	if t.snap != nil {
		if st := t.snap.NodeState(t.partner); st != nil {
			return targetRun{st.Boot, st.Incarnation, st.Fenced}
		}
	}
	return targetRun{}
}

// Recorded reports whether the history has the end of the fencing of target that began at that time (Unix milliseconds).
func Recorded(c *cib.CIB, target string, started int64) bool {
	return c != nil && slices.ContainsFunc(c.Status.Fencing, func(e *cib.FenceEvent) bool {
		return e.Target == target && e.Started == started && e.State != fencing.StatePending
	})
}

func (t *Takeover) trackOrder(now time.Time, o *Ordered) {
	if o == nil {
		return
	}
	if a := t.adoption; a == nil || a.Order.Term != o.Order.Term || a.Order.Fence != o.Order.Fence || a.Order.Step != o.Order.Step {
		t.adoption = &adoption{boot: t.bootOf(o.Order.Target), since: now, run: t.partnerRun()}
	}
	a := t.adoption
	if a.Result == nil {
		a.contact = t.contact
	}
	a.Ordered = *o
	stale := a.run != t.partnerRun() || a.run.fenced != "" || o.Order.Boot != "" && o.Order.Boot != a.run.boot || a.contact != t.contact
	// Of three voters the next coordinator orders the fencing again, and records it. In a later term the order is only recorded.
	a.spent = a.spent || Recorded(t.snap, o.Order.Target, o.Order.StartedMS) || t.nodeByID(t.partner) != o.Order.Target ||
		stale && t.term == o.Order.Term
}

// adopting reports whether an order of the last coordinator stands in for the takeover's own fencing.
func (t *Takeover) adopting() bool {
	a := t.adoption
	return a != nil && !a.spent && a.Order.Term == t.term && a.Order.Target == t.MayFence()
}

func (t *Takeover) adopt(now time.Time) {
	a := t.adoption
	if a == nil || a.spent || a.Result == nil || t.taking || t.leader != "" && a.Order.Term == t.term {
		return // in its own term the coordinator records it
	}
	ev := cib.FenceEvent{
		Target: a.Order.Target, Action: a.Order.Action, Device: a.Order.Device.ID, Executor: t.self,
		Origin: a.Order.Origin, State: fencing.StateOK,
		Started: a.Order.StartedMS, Completed: now.UnixMilli(), Attempt: 1,
	}
	switch {
	case a.Result.OK && t.adopting():
		t.takeOver(a.contact, ev)
	case a.Result.OK:
		t.reportLateFencing(ev, a.boot)
	default:
		t.reportFailedFencing(ev, a.Result.Detail)
	}
	a.spent = true
}

// reportLateFencing reports a confirmed fencing whose target is back.
func (t *Takeover) reportLateFencing(ev cib.FenceEvent, boot string) {
	if heard(t.view, t.snap, ev.Target) && t.bootOf(ev.Target) == boot {
		t.reportFailedFencing(ev, "the device confirmed it, but the node is reachable and has not rebooted")
		t.doubted = &doubt{ev, boot}
		return
	}
	t.emit(Unrecorded{Event: ev})
}

// doubt is a confirmed fencing whose target gossip still reported in this boot.
type doubt struct {
	cib.FenceEvent
	boot string
}

// settleDoubt reports that the peer has survived its fencing, once it has been in contact for too long after that.
func (t *Takeover) settleDoubt() {
	d := t.doubted
	if d == nil || t.leader == "" || t.met.Sub(time.UnixMilli(d.Completed)) < fencer.SurvivalMax || !heard(t.view, t.snap, d.Target) {
		return
	}
	if t.doubted = nil; t.bootOf(d.Target) == d.boot && t.partnerRun().boot == d.boot {
		t.reportFailedFencing(d.FenceEvent, fencer.Survived)
	}
}

func (t *Takeover) reportFailedFencing(ev cib.FenceEvent, detail string) {
	ev.State, ev.Detail = fencing.StateFailed, outcome.Bounded(detail)
	t.emit(Unrecorded{Event: ev})
}

func (t *Takeover) bootOf(node string) string {
	m, _ := t.view.Member(node)
	return m.Boot
}
