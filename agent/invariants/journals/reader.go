package journals

import (
	"cmp"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/executor"
	"paceline/agent/invariants"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// Reader makes facts of the lines of one node's journal, one after the other. It is not safe for concurrent use.
type Reader struct {
	node    string
	boot    string
	cluster string
	last    time.Duration // of the line before
	// idle are the starts under way of what was not active before, by call: one that is called off leaves nothing behind.
	idle        map[int64]bool
	active      map[string]bool
	begun       map[int64]invariants.Fact // operations whose end was not told yet, by call
	interrupted []int64                   // the calls that a restart of the daemon has ended
	fencing     map[fenceOf]time.Duration // fencings under way: since when
	cut         map[string]time.Duration  // by target: when a device was last told to cut its power

	// PowerIsKnown says that the machine's losses of power come as facts from elsewhere: then a new boot tells nothing new.
	PowerIsKnown bool
}

type fenceOf struct {
	term, fence uint64
	step        int
}

// NewReader returns a Reader for the journal of a node.
func NewReader(node string) *Reader {
	return &Reader{node: node, idle: map[int64]bool{}, active: map[string]bool{}, begun: map[int64]invariants.Fact{},
		fencing: map[fenceOf]time.Duration{}, cut: map[string]time.Duration{}}
}

// Off takes in that the machine lost its power, and returns the fact.
func (r *Reader) Off(at time.Duration) invariants.Fact {
	clear(r.idle)
	clear(r.active)
	clear(r.begun)
	return invariants.Fact{At: at, Kind: invariants.Off, Node: r.node, Boot: r.boot}
}

// Line makes facts of one line; at is when it was written, by a clock that all nodes share.
//
// A confirmed fencing is a Fenced fact with Until for when it began:
// which boot its target was in then is in the target's journal.
func (r *Reader) Line(at time.Duration, e *executor.Entry) []invariants.Fact {
	before := r.last
	r.last = at
	f := invariants.Fact{At: at, Node: r.node, Boot: e.Boot, Resource: e.Resource, Operation: e.Operation, Interval: e.IntervalMS, Call: e.CallID}
	if e.Numbers != nil {
		f.Term, f.Revision = e.Numbers.Term, e.Numbers.Revision
	}
	f.Unasked = e.SelfStop || e.Numbers == nil || e.Numbers.Term == 0
	var out []invariants.Fact
	if e.Kind == executor.KindBoot && r.boot != "" && r.boot != e.Boot && !r.PowerIsKnown {
		out = append(out, r.Off(before)) // its last sign of life
	}
	if e.Kind == executor.KindCheckpoint {
		out = append(out, r.Ended(before, e.State)...)
	}
	if e.Boot != "" {
		r.boot = e.Boot
	}
	switch e.Kind {
	case executor.KindCheckpoint:
		return append(out, r.known(at, e.State)...)
	case executor.KindBegin:
		if e.Action != nil && e.Action.Agent.Class == "stonith" {
			return out // a record, not an activity
		}
		f.Kind = invariants.Begin
		r.begun[e.CallID] = f
		if e.Operation == resources.Start {
			r.idle[e.CallID] = r.idle[e.CallID] || !r.active[f.Resource]
			r.active[f.Resource] = true
		}
		return append(out, f)
	case executor.KindDaemonStart: // the journal ends the previous daemon's operations only after the probes that wait for them
		ends := r.endAllBut(at, nil)
		for _, end := range ends {
			r.interrupted = append(r.interrupted, end.Call)
		}
		return append(out, ends...)
	case executor.KindEnd:
		if e.Result == nil && slices.Contains(r.interrupted, e.CallID) {
			return out
		}
		return append(out, r.end(f, e)...)
	case executor.KindSession:
		return append(out, r.session(f, e)...)
	case executor.KindRunBegin, executor.KindRunEnd:
		return append(out, job(f, e)...)
	case executor.KindFenceBegin, executor.KindFenceEnd:
		return append(out, r.fence(f, e)...)
	}
	return out
}

// Last returns when the newest line was written.
func (r *Reader) Last() time.Duration { return r.last }

// Ended makes facts of what ended without a line before a checkpoint of the same boot. A node whose disk fails stops what it has to stop all
// the same: the line about it is in no file, and the next checkpoint leaves the resource out. It may have ended at any time since the line
// before. It starts nothing meanwhile.
func (r *Reader) Ended(at time.Duration, s *executor.State) []invariants.Fact {
	if s == nil || s.Boot != r.boot {
		return nil
	}
	return r.ended(at, s)
}

func (r *Reader) endAllBut(at time.Duration, open []executor.Open) (out []invariants.Fact) {
	runs := map[int64]bool{}
	for _, o := range open {
		runs[o.CallID] = true
	}
	for _, id := range lists.SortedKeys(r.begun) {
		if f := r.begun[id]; !runs[id] {
			delete(r.begun, id)
			f.At, f.Kind, f.RC = at, invariants.End, -1 // it has ended, and how is not told
			out = append(out, f)
		}
	}
	return out
}

func (r *Reader) ended(at time.Duration, s *executor.State) []invariants.Fact {
	out, has := r.endAllBut(at, s.Open), map[string]bool{}
	for _, a := range s.Active {
		has[a.Resource] = true
	}
	for _, name := range lists.SortedKeys(r.active) {
		if !has[name] {
			delete(r.active, name)
			out = append(out, invariants.Fact{At: at, Kind: invariants.Gone, Node: r.node, Resource: name})
		}
	}
	return out
}

// known makes facts of a checkpoint.
func (r *Reader) known(at time.Duration, s *executor.State) []invariants.Fact {
	if s == nil {
		return nil
	}
	// A checkpoint stands in for session lines only where there were none. It may be behind the last one: if that could not be synced,
	// the session was refused.
	first := r.cluster == ""
	r.boot, r.cluster = s.Boot, cmp.Or(r.cluster, s.Cluster)
	var out []invariants.Fact
	if s.Term != 0 && first {
		out = append(out, invariants.Fact{At: at, Kind: invariants.Led, Node: s.Coordinator, Term: s.Term},
			invariants.Fact{At: at, Kind: invariants.Session, Node: r.node, Term: s.Term})
	}
	out = append(out, r.ended(at, s)...)
	for _, a := range s.Active {
		if r.active[a.Resource] || a.Action == nil || a.Action.Agent.Class == "stonith" {
			continue
		}
		f := invariants.Fact{At: at, Kind: invariants.Found, Node: r.node, Boot: s.Boot, Resource: a.Resource}
		if a.Role == executor.RolePromoted {
			f.RC = int(resources.RunningPromoted)
		}
		r.active[f.Resource] = true
		out = append(out, f)
	}
	return out
}

// end makes facts of an operation's end. An end of which nothing is known leaves everything possible.
func (r *Reader) end(f invariants.Fact, e *executor.Entry) []invariants.Fact {
	f.Kind, f.RC = invariants.End, -1
	idle := r.idle[e.CallID]
	if begun, known := r.begun[e.CallID]; known && e.Result != nil && e.Result.Status == cib.OpTimeout {
		f.Killed = max(time.Duration(e.Result.TookMS)*time.Millisecond, f.At-begun.At, time.Millisecond)
	}
	delete(r.idle, e.CallID)
	delete(r.begun, e.CallID)
	switch {
	case e.Result == nil:
	case e.Result.Status == cib.OpCancelled: // its agent never ran
		if idle {
			delete(r.active, f.Resource)
			return []invariants.Fact{f, {At: f.At, Kind: invariants.Gone, Node: f.Node, Resource: f.Resource}}
		}
	case e.Result.Status == cib.OpDone:
		f.RC = e.Result.RC
		runs := f.RC == int(resources.OK) || f.RC == int(resources.RunningPromoted)
		switch {
		case e.Operation == resources.Stop && f.RC == int(resources.OK):
			delete(r.active, f.Resource)
		case e.Operation == resources.Monitor && e.Result.Agent.Class != "stonith" && runs && !r.active[f.Resource]:
			r.active[f.Resource] = true
			found := invariants.Fact{At: f.At, Kind: invariants.Found, Node: f.Node, Boot: f.Boot, Resource: f.Resource, Operation: f.Operation, RC: f.RC}
			return []invariants.Fact{found, f}
		}
	default:
		f.RC = max(e.Result.RC, int(resources.GenericError))
	}
	return []invariants.Fact{f}
}

func (r *Reader) session(f invariants.Fact, e *executor.Entry) []invariants.Fact {
	if e.Session == nil {
		return nil
	}
	var out []invariants.Fact
	if r.cluster != "" && r.cluster != e.Session.Cluster {
		out = append(out, invariants.Fact{At: f.At, Kind: invariants.Wiped, Node: f.Node}) // another cluster, with terms of its own
	}
	r.cluster, f.Term = e.Session.Cluster, e.Session.Term
	f.Kind = invariants.Session
	return append(out, invariants.Fact{At: f.At, Kind: invariants.Led, Node: e.Session.Coordinator, Term: f.Term}, f,
		invariants.Fact{At: f.At, Kind: invariants.Member, Node: f.Node, Boot: e.Boot})
}

func (r *Reader) fence(f invariants.Fact, e *executor.Entry) []invariants.Fact {
	if e.Fence == nil || e.Fence.Action != "off" && e.Fence.Action != "reboot" { // a question to the device, or its way back
		return nil
	}
	key := fenceOf{e.Fence.Term, e.Fence.Fence, e.Fence.Step}
	if e.Kind == executor.KindFenceBegin {
		r.fencing[key], r.cut[e.Fence.Target] = f.At, f.At
		if e.Fence.Term == 0 {
			return nil // the takeover of two: who votes is in no journal
		}
		f.Kind, f.Target, f.Term, f.Number = invariants.FenceSent, e.Fence.Target, e.Fence.Term, e.Fence.Fence
		return []invariants.Fact{f}
	}
	began, ok := r.fencing[key]
	delete(r.fencing, key)
	if !e.Fence.OK {
		return nil
	}
	if !ok { // a run that an earlier order had begun served this one, too
		if began, ok = r.cut[e.Fence.Target]; !ok {
			began = f.At
		}
	}
	return []invariants.Fact{{At: f.At, Kind: invariants.Fenced, Node: e.Fence.Target, Until: began}}
}

// job makes a fact of a run's begin or end.
func job(f invariants.Fact, e *executor.Entry) []invariants.Fact {
	if e.Run == nil {
		return nil
	}
	f.Kind, f.Number = invariants.RunBegins, uint64(max(e.Run.Due, 0))
	if e.Kind == executor.KindRunEnd {
		f.Kind, f.RC = invariants.RunEnds, -1
		if r := e.Run.Result; r != nil && r.Begun {
			f.RC = r.RC
		}
	}
	return []invariants.Fact{f}
}
