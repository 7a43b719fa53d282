package coordinator

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// Takeover decides for one of exactly two voters that lost the other: it has the peer fenced, and only after confirmed
// success asks for the voter set to be rewritten (safety rule 5). It runs while there is no leader; a Core takes over
// from it. It is a step machine like Core.
type Takeover struct {
	self, selfID string
	incarnation  string
	detect       time.Duration // by then a loss is known to either side
	rng          *rand.Rand
	outbox
	replica

	view     membership.View
	together bool   // this incarnation was in live quorum with the present voters
	partner  string // ID of the other one of exactly two voters, committed and with no third on its way; kept while the store is down
	peer     lifecycle.Node
	poll     fencer.Poll
	tasks    fencer.Tasks

	race
	contest  contest
	adoption *adoption
	doubted  *doubt
	fence    *pairFence
	taking   bool   // asked for, not answered yet
	told     string // the last reason that was logged
	toldWait *lifecycle.Wait
}

// replica is what this node's store knows; see LeaderIs.
type replica struct {
	leader  string
	term    uint64
	voters  []string
	settled bool // that these are the voters is committed
	growing []string
	fault   quorum.Fault
	contact uint64
	snap    *cib.CIB

	undecided bool
}

// pairFence is the fencing of the peer.
type pairFence struct {
	fencer.Status
	manual    bool   // an operator has asked for it, so it is tried once
	asked     string // the action that an operator has requested during an attempt, for the next ones
	notBefore time.Time
	firstTurn time.Time // when its first order was due

	// Of the latest attempt:
	machine *fencing.Machine
	number  uint64
	contact uint64    // with the peer, when it was ordered
	boot    string    // of the peer, then
	expels  bool      // the peer was reachable then
	void    bool      // a success no longer counts: the peer may have rebooted, and been given work since
	out     bool      // an order has not been answered yet
	held    time.Time // until when it is delayed in favor of the peer
	poll    fencer.Poll
	release release
	inTurns bool // see turns
}

func (f *pairFence) running() bool { return f != nil && f.machine != nil }

// LeaderIs tells the Takeover who leads ("" for nobody), who votes and what is known. Contact grows with everything that
// this node and another voter exchange as leader and follower.
type LeaderIs struct {
	ID      string
	Voters  []string
	Growing []string // IDs of those that are being made voters
	CIB     *cib.CIB
	Contact uint64
	Term    uint64 // the newest that the node knows of
	// Committed says that the node knows the voter set to be committed. A leader that removes one of three acts by the set of
	// two before the other of the two knows of it.
	Committed bool
	Fault     quorum.Fault // of this node's store
	Ordered   *Ordered     // nil if there is none
	Undecided bool         // its log has entries that the leader may have committed, and CIB lacks
}

// TakenOver answers a TakeOver.
type TakenOver struct{ Err error }

// Stopping tells the Takeover that the daemon is shutting down, which it cannot commit in a partition. It then fences only a peer that is off.
type Stopping struct{}

// Announcing tells the Takeover that the daemon is about to announce a restart. It may never learn whether that was committed.
type Announcing struct{}

func (Announcing) event() {}
func (Stopping) event()   {}
func (LeaderIs) event()   {}
func (TakenOver) event()  {}

// TakeOver asks for the voter set to be rewritten to this node alone: the fencing of the peer is confirmed. It is void if
// there was any contact with the peer beyond Contact: that is later than the order to fence it, so the peer may have been
// cut, have come back, and run services again.
type TakeOver struct {
	PeerID  string
	Fenced  cib.FenceEvent
	Contact uint64
}

func (TakeOver) effect() {}

// NewTakeover returns a machine that has seen nothing, for this incarnation of the daemon. detect is the time by which gossip
// knows of a loss; restart is Timing.Restart.
func NewTakeover(self, selfID, incarnation string, detect, restart time.Duration, rng *rand.Rand) *Takeover {
	t := &Takeover{self: self, selfID: selfID, incarnation: incarnation, detect: detect, rng: rng}
	t.peer.Cluster = &lifecycle.Cluster{Pair: true, Timing: lifecycle.Timing{Restart: restart, Noticed: detect / 2, HeardAgain: 2 * detect}}
	t.tasks.Send = t.sendFence
	return t
}

// Verdict returns the quorum's state as this node sees it.
func (t *Takeover) Verdict() quorum.Verdict {
	in := quorum.Input{Self: t.selfID, Leader: t.leader, Together: t.together, Voters: t.heard(), Fault: t.fault}
	in.Stuck, in.Expel = t.contest.open && t.peerStanding().Waits, t.contest.won || t.fence != nil && t.fence.manual
	if len(t.growing) > 0 {
		in.Growing = cmp.Or(t.nodeByID(t.growing[0]), t.growing[0])
	}
	return quorum.Judge(in)
}

// Fencing returns the fencing under way for a takeover, if there is one.
func (t *Takeover) Fencing() (fencer.Status, bool) {
	if a := t.adoption; t.adopting() {
		return fencer.Status{Target: a.Order.Target, Action: a.Order.Action, Origin: a.Order.Origin, Since: a.since, Attempt: 1, Running: true}, true
	}
	if t.fence == nil {
		return fencer.Status{}, false
	}
	t.fence.Running = t.fence.running()
	return t.fence.Status, true
}

// Due returns the number of the fencing that is still called for: the peer is lost as it was when it was ordered, and nobody
// has led since. It is 0 if there is none. A device is let loose for no other: in the delay of its order the peer may have
// come back.
func (t *Takeover) Due() uint64 {
	if f := t.fence; f.running() && !f.void && t.leader == "" && t.nodeByID(t.Verdict().Takeover) == f.Target {
		return f.number
	}
	return 0
}

func (t *Takeover) heard() []quorum.Voter {
	var out []quorum.Voter
	for _, id := range t.voters {
		v := quorum.Voter{ID: id, Name: id}
		if t.snap != nil { // only a witness votes without being configured
			v.Name = "the witness with ID " + id
		}
		if m, ok := t.view.ByID(id); ok {
			v.Name, v.Heard, v.Fault = m.Name, m.Alive(), quorum.ParseStanding(m.Standing).Fault
		}
		v.Name = cmp.Or(t.nodeByID(id), v.Name)
		out = append(out, v)
	}
	return out
}

func (t *Takeover) nodeByID(id string) string {
	if t.snap != nil {
		if n := t.snap.NodeByID(id); n != nil {
			return n.Uname
		}
	}
	return ""
}

// Step takes one event in and returns what is to be done.
func (t *Takeover) Step(now time.Time, ev Event) []Effect {
	switch e := ev.(type) {
	case Viewed:
		t.view, t.tasks.View = e.View, e.View.Seq
	case LeaderIs:
		if !slices.Equal(t.voters, e.Voters) && !maps.Equal(lists.Set(t.voters), lists.Set(e.Voters)) {
			t.together = false // with whom it was together is not with whom it votes now
		}
		t.noteRace(now, e)
		t.replica = replica{e.ID, e.Term, e.Voters, e.Committed, e.Growing, e.Fault, e.Contact, e.CIB, e.Undecided}
		if len(e.Voters) > 0 {
			t.partner = partnerOf(t.selfID, e)
		}
		t.trackOrder(now, e.Ordered)
	case FenceReported:
		if f := t.fence; f.running() && f.number == e.Result.Fence {
			f.release, f.out = release{}, false
			t.step(now, e.Result)
		} else {
			t.tasks.Handle(now, e.Result)
		}
	case FenceConfirmed:
		t.confirmed(now, e)
	case FenceAsked:
		t.handleFenceRequest(now, e)
	case Stopping:
		if t.stopping = true; t.fence.running() && !t.switching() {
			t.fence.machine = nil // the delayed order is no longer due
		}
	case Announcing:
		t.boundUntil = now.Add(lifecycle.ReloadMax + steadyAfter)
	case Responded:
		t.responded(now, e.ID)
	case DiskChecked:
		t.diskChecked(now, e)
	case TakenOver:
		t.taking = false
		if e.Err != nil {
			t.say("error", "takeover failed", "err", e.Err)
			if t.fence != nil {
				t.fence.notBefore = now.Add(fencer.RetryMin)
			}
		} else { // the next look at the voters says so, too; until then the peer is not to be fenced again
			t.fence, t.together = nil, false
		}
	}
	t.tasks.Handle(now, nil)
	t.decide(now)
	t.trackRelease(now)
	t.tasks.Deadlines(t.wakeAt)
	return t.flush()
}

// partnerOf returns the ID of the other voter, if there is exactly one and no change of the voters is under way.
func partnerOf(self string, e LeaderIs) string {
	at := slices.Index(e.Voters, self)
	if len(e.Voters) != 2 || at < 0 || len(e.Growing) > 0 || !e.Committed {
		return ""
	}
	return e.Voters[1-at]
}

func (t *Takeover) decide(now time.Time) {
	t.judgePeer(now)
	t.adopt(now)
	t.settleDoubt()
	t.contend(now)
	if t.leader != "" {
		t.late, t.behind, t.toldWait = false, 0, nil
		t.noteOrigin(now)
		if t.allHeard() && t.joined() && t.settled {
			t.together = true
		}
		switch f := t.fence; {
		case f == nil || t.taking:
		case f.running() && f.out:
			f.void = true // what the device cut may be back by now, and run services again
		case f.manual:
			t.reportFailedFencing(f.Event(now, fencing.Done{Started: now}), "the node has rejoined")
			fallthrough
		default:
			t.fence = nil
		}
		t.told = ""
		return
	}
	v := t.Verdict()
	if v.Reason != t.told {
		t.told = v.Reason
		t.say("warn", "there is no coordinator", "cause", v.Reason)
	}
	if t.taking || t.adopting() {
		return
	}
	if v.Takeover == "" || t.snap == nil {
		if t.fence != nil && !t.fence.running() {
			t.fence = nil
		}
		return
	}
	peer := t.nodeByID(v.Takeover)
	if f := t.fence; f != nil && !f.running() && (f.void || f.Target != peer) {
		t.fence = nil // of another loss: of this peer before it came back, or of another one
	}
	switch {
	case peer == "", t.fence == nil && t.awaitPeer(now, peer):
		return
	case t.fence == nil:
		t.fence = &pairFence{Status: fencer.Status{Target: peer, Action: settings.FencingAction(t.snap), Origin: "takeover", Since: now}}
		t.fence.notBefore = fencer.UndoneUntil(now, t.snap, t.fence.Status)
		if t.fence.Blocked = t.forbidden(peer); t.fence.Blocked != "" {
			t.say("error", "this node cannot continue alone", "cause", t.fence.Blocked)
		}
	case t.fence.running():
		t.late = t.late || t.fence.void
		if t.peer.IsOff() && now.Before(t.fence.held) && t.Due() != 0 { // the new order makes the delayed one obsolete
			t.say("info", "the other voter is powered off; fencing it without delay", "node", peer)
			t.order(now, t.fence, 0, t.turns(t.fence, 0, 0))
		} else {
			t.step(now, nil)
		}
		return
	}
	if t.forbidden(peer) == "" && !t.before(now, t.fence.notBefore) {
		t.start(now, t.fence)
	}
}

// forbidden says why the peer is not fenced automatically; "" if it is.
func (t *Takeover) forbidden(peer string) string {
	confirm := "if " + peer + " is powered off, confirm it (paceline node fence --confirmed " + peer + ")"
	switch {
	case !settings.FencingEnabled(t.snap):
		return "fencing is disabled: " + confirm
	case t.maintenance():
		return "no node is fenced automatically in maintenance-mode: fence it (paceline node fence " + peer + "), or " + confirm
	}
	return ""
}

func (t *Takeover) maintenance() bool { return settings.Of(&t.snap.Configuration).Maintenance() }

func (t *Takeover) allHeard() bool {
	for _, v := range t.heard() {
		if !v.Heard && v.ID != t.selfID {
			return false
		}
	}
	return len(t.voters) > 1
}

// joined says that this incarnation is a member by what is committed. To hear a leader is less: a node that was fenced
// and follows again is still taken for gone, and the others go on without its vote, until its joining is committed.
func (t *Takeover) joined() bool {
	if t.snap == nil {
		return false
	}
	st := t.snap.NodeState(t.selfID)
	return settings.Online(st) && st.Fenced == "" && st.Incarnation == t.incarnation
}

func (t *Takeover) start(now time.Time, f *pairFence) {
	f.Attempt++
	f.contact, f.Action = t.contact, cmp.Or(f.asked, f.Action)
	_, f.expels = t.reachablePeer()
	f.boot = t.bootOf(f.Target)
	// The turns count from the timeout, unless gossip has reported the failure long after their origin.
	due := t.peer.TimeoutEnds()
	if f.expels && (t.contest.won || due.IsZero()) { // there is no race: the peer knows that this node fences
		t.say("warn", "the other voter is reachable but cannot participate; fencing it before this node continues alone", "node", f.Target, "action", f.Action)
		t.order(now, f, 0, nil)
		return
	}
	t.say("warn", "the other voter is lost; fencing it before this node continues alone", "node", f.Target, "action", f.Action)
	noticedLate := takesTurns(t.snap) && due.After(t.latestTimeout())
	if noticedLate {
		due = t.latestTimeout()
	}
	// A request before the timeout keeps its place, unless it is over before the peer's order.
	early := due.Sub(now)
	if f.Attempt == 1 && (noticedLate || t.peer.Revived()) {
		t.behind = max(t.behind, -early)
	}
	if takesTurns(t.snap) {
		early, t.behind = max(early, -t.behind), 0
	} else {
		early = max(early, 0)
	}
	wait := t.delay(now.Add(early), f.Target)
	if t.justSteady { // the peer goes first, whichever origin it has, unless it waits like this too
		wait += 4 * max(headStart(t.snap), t.fixedLead(f.Target).Abs())
	}
	left := max(early+wait, 0)
	if noticedLate { // the side that goes second still does, whichever turn is next
		left = max(left, wait)
	}
	if t.peer.IsOff() || early > max(switchTime-t.fixedLead(f.Target), 0) {
		left = 0
	}
	t.order(now, f, left, t.turns(f, wait, early+wait-left))
}

// order sets the devices to work, that much later than is configured.
func (t *Takeover) order(now time.Time, f *pairFence, wait time.Duration, turn fencing.Turn) {
	req := t.tasks.Request(t.snap, f.Status, settings.Devices(t.snap), t.self, t.alone())
	req.PriorityDelay, req.DeferOn, req.Turn = t.priorityDelay(t.self, f.Target)+wait, true, turn
	if !takesTurns(t.snap) {
		req.Rand = t.rng
	}
	f.machine, f.number, f.held, f.inTurns, f.poll = fencing.NewMachine(req), req.Number, now.Add(wait), turn != nil, t.poll.Continued()
	t.step(now, nil)
}

func (t *Takeover) step(now time.Time, ev fencing.Event) {
	f := t.fence
	for _, e := range f.machine.Step(now, ev) {
		switch e := e.(type) {
		case fencing.Ask:
			if f.void { // the peer was there meanwhile: this fencing is not tried any further
				t.fence = nil
				return
			}
			if t.leavesPeerAlone() {
				f.machine = nil
				t.ended(now, f, fencing.Done{Started: now, Detail: "this node is shutting down or has announced a restart, so it leaves the takeover to its peer"})
				return
			}
			t.sendWhenReachable(now, f, e)
		case fencing.Done:
			f.machine = nil
			t.ended(now, f, e)
			return
		}
	}
	if t.Due() != 0 {
		t.wakeAt(t.tasks.Poll(now, f.held, &f.poll, t.snap, &t.peer, t.alone))
	}
	t.wakeAt(f.machine.Deadline())
}

// leavesPeerAlone reports whether this node's shutdown rules out a takeover. A peer that has released it removes its vote without telling it,
// and commits alone from then on, so not even the peer's loss of power makes this log current. A peer that knows of an announced restart
// expects no race, even if this daemon has not exited after all.
func (t *Takeover) leavesPeerAlone() bool {
	st := t.snap.NodeState(t.selfID)
	released := StoppedGracefully(st) && st.Incarnation == t.incarnation
	if released || t.stopping || facts.ShuttingDown(st) {
		return !t.peer.IsOff() || (released || t.undecided) && !t.ledLast()
	}
	return t.met.Before(t.boundUntil) && (facts.Restarting(st) || t.undecided && !t.ledLast()) && !t.peer.IsOff() && !t.fence.manual
}

func (t *Takeover) ended(now time.Time, f *pairFence, d fencing.Done) {
	ev := f.Event(now, d)
	if !d.OK {
		f.notBefore, t.contest.tried = f.Failed(now, d), true
		t.say("error", "fencing failed", "node", f.Target, "attempt", f.Attempt, "cause", d.Detail)
		if f.manual {
			t.reportFailedFencing(ev, d.Detail)
			if f.manual = false; !t.peer.CanFence || t.peer.State != lifecycle.Lost { // otherwise it continues in its turns
				t.fence = nil
			}
		}
		return
	}
	// A peer that was of no use while it was reachable is not waited for when it has rebooted: it would only be fenced again.
	due := t.nodeByID(t.Verdict().Takeover) == f.Target || f.expels && t.MayFence() == f.Target
	if f.void || t.leader != "" || !due {
		// Fenced, yes, but not in time: the pair goes on, or the peer has started again since and may lead by now.
		t.say("warn", "the other voter was fenced and has rejoined; no takeover is needed", "node", f.Target, "device", d.Device)
		t.reportLateFencing(ev, f.boot)
		t.fence = nil
		return
	}
	t.takeOver(f.contact, ev)
}

// confirmed takes a person's word. It counts also on a node that started alone: both logs of two voters hold all that was
// ever acknowledged, and the person vouches that the other one is off.
func (t *Takeover) confirmed(now time.Time, e FenceConfirmed) {
	if t.leader != "" || len(t.voters) != 2 || t.taking {
		return
	}
	ev, err := fencer.Manual(now, e.Target, e.Origin, heard(t.view, t.snap, e.Target))
	if err != nil {
		t.say("error", "manual fence confirmation rejected", "node", e.Target, "cause", err)
		return
	}
	t.takeOver(t.contact, ev)
}

func (t *Takeover) takeOver(contact uint64, ev cib.FenceEvent) {
	for _, id := range t.voters {
		if id != t.selfID && t.nodeByID(id) == ev.Target {
			t.taking = true
			t.say("warn", "the other voter is confirmed fenced; this node continues alone", "node", ev.Target, "device", ev.Device)
			t.emit(TakeOver{PeerID: id, Fenced: ev, Contact: contact})
			return
		}
	}
	t.say("error", "the fenced node is not the other voter", "node", ev.Target)
}
