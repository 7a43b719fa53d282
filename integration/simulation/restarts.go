package simulation

import (
	"cmp"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
)

// The bounds of announced restarts (a daemon that says that it starts anew, and is away for longer than gossip takes to miss it).
const (
	restartAwaited = "S32 an announced restart is waited for"
	restartBounded = "L4 an announced restart is waited for in bounds"
	silenceIsLoss  = "L4 a node that said nothing is lost at once"

	// lossSlack is how long after the end of the wait the loss may be proposed: gossip has to notice, and a commit of before may
	// be under way.
	lossSlack = 1500 * time.Millisecond
)

// restartTime is how long such a node is to be waited for after its announcement, and after each response of its machine.
var restartTime = lifecycle.TimingFor(detectMax, nodeLease).Restart

// reload is the newest announced restart of a node.
type reload struct {
	inc    int
	by     string        // the incarnation, as views name it; it may be the last that was heard though another has come and gone
	said   time.Duration // when it was announced
	ended  time.Duration // when the daemon ended
	probed time.Duration // when its machine last responded to any node
	// responded is when its machine last responded to each coordinator.
	responded map[*coordinator.Core]time.Duration
	lost      bool // somebody has proposed since that the node is lost, or fences it
}

// announce has the restart of a node's daemon committed, and ends it then; again starts it.
func (w *world) announce(n *node, again func()) bool {
	lead := w.leading()
	if lead == nil || !n.up || w.now < n.paused || !w.reaches(n, lead) || !w.reaches(lead, n) {
		return false
	}
	ch, err := coordinator.Announce(lead.snapshot().CIB, n.id, n.bootID(), n.incarnation())
	if err != nil {
		return false
	}
	w.say("%s announces that its daemon starts anew", n.name)
	lead.propose(&entry{term: lead.log.term, change: &ch, why: "an announced restart of " + n.name})
	inc, boot, said := n.inc, n.boot, w.now
	tries := 0
	var look func()
	look = func() {
		tries++
		switch {
		case !n.up || n.inc != inc || n.boot != boot || w.over || tries > 50:
		case lead.core != nil && announcedIn(lead.snapshot().CIB, n):
			w.reloads[n.id] = &reload{inc: inc, by: n.incarnation(), said: said, ended: w.now, responded: map[*coordinator.Core]time.Duration{}}
			n.stop()
			again()
			w.probeReload(n, w.reloads[n.id])
			w.boundRestart(n, lead)
		default:
			w.after(10*time.Millisecond, look)
		}
	}
	w.after(10*time.Millisecond, look)
	return true
}

// probeReload has the others probe the machine of a reloading node, until its next daemon has started or it is lost.
func (w *world) probeReload(n *node, r *reload) {
	w.after(restartTime/3, func() {
		if n.inc != r.inc || r.lost {
			return
		}
		for _, by := range w.nodes {
			if by == n || !by.up || w.now < by.paused || !n.power || !w.reaches(by, n) || !w.reaches(n, by) {
				continue
			}
			if last, ok := r.responded[by.core]; by.core != nil && (ok && w.now < last+restartTime || w.now < r.said+restartTime) {
				r.responded[by.core] = w.now
			}
			r.probed = w.now
			by.tellTakeover(coordinator.Responded{ID: n.id})
			by.tellCore(coordinator.Responded{ID: n.id})
		}
		if w.now < r.ended+2*lifecycle.ReloadMax {
			w.probeReload(n, r)
		}
	})
}

// reloadInOperation has an operator stop a resource and reload the daemon of its node, which is back in time.
func (w *world) reloadInOperation() {
	name := cmp.Or(w.takes.resource, "r1")
	n, stopped := w.activeAt(name), "Stopped"
	if n == nil || !w.operator("stop "+name, cib.Change{SetMeta: &cib.SetMeta{Resource: name, Name: "target-role", Value: &stopped}}) {
		return
	}
	w.holds++
	n.leaving = true
	away := w.between(50*time.Millisecond, time.Second)
	w.after(w.between(0, time.Second), func() {
		n.leaving = w.announce(n, func() {
			if w.opt.Broken.ReloadLingers && len(n.executor.runs) > 0 {
				away += lifecycle.ReloadMax + 5*time.Second
			}
			w.revive(n, away)
		})
	})
	var again func()
	again = func() {
		if !w.operator("start "+name, cib.Change{SetMeta: &cib.SetMeta{Resource: name, Name: "target-role"}}) {
			w.after(time.Second, again)
			return
		}
		w.holds--
	}
	w.after(2*restartTime, again)
}

// announcedIn says whether a state holds the announcement of this very daemon.
func announcedIn(c *cib.CIB, n *node) bool {
	st := c.NodeState(n.id)
	if st == nil || st.Incarnation != n.incarnation() || st.Boot != n.bootID() {
		return false
	}
	for _, set := range st.Attributes {
		for _, p := range set.Pairs {
			if p.Name == cib.RestartAttribute && p.Value == n.bootID()+" "+n.incarnation() {
				return true
			}
		}
	}
	return false
}

func (w *world) leading() *node {
	for _, n := range w.nodes {
		if n.core != nil && n.log.ready && w.now >= n.paused {
			return n
		}
	}
	return nil
}

// revive starts a daemon after a while, in the boot in which it ended.
func (w *world) revive(n *node, d time.Duration) {
	boot := n.boot
	w.after(d, func() {
		if n.power && n.boot == boot && !n.up {
			n.start()
		}
	})
}

// lossOf judges that somebody takes a node for lost: not while it is waited for.
func (w *world) lossOf(n *node, by *node) {
	r := w.reloads[n.id]
	if r == nil || r.inc != n.inc {
		return
	}
	r.lost = true
	if !w.profile.fencing || !announcedIn(by.snapshot().CIB, n) {
		return
	}
	w.judgedLive(restartAwaited)
	if left := min(max(r.said, r.responded[by.core])+restartTime, r.said+lifecycle.ReloadMax) - w.now; left > 0 && w.now > r.ended {
		w.violate(restartAwaited, "%s takes %s for lost %v before its time is over", by.name, n.name, left)
	}
}

// proposesLoss finds the nodes that a coordinator's change takes for lost.
func (w *world) proposesLoss(ch *cib.Change, by *node) {
	for i := range ch.Batch {
		w.proposesLoss(&ch.Batch[i], by)
	}
	if s := ch.NodeStatus; s != nil && s.InCCM == "false" && s.Expected == "" {
		w.lossOf(w.byID(s.ID), by)
	}
}

// boundRestart judges that a node which does not come back is taken for lost when its time is over, by a coordinator that was there
// all the time.
func (w *world) boundRestart(n, lead *node) {
	r, core, inc := w.reloads[n.id], lead.core, n.inc
	var judge func()
	judge = func() {
		if due := min(r.probed+restartTime, r.ended+lifecycle.ReloadMax) + w.timeoutMax + lossSlack; w.now < due {
			w.after(due-w.now, judge)
			return
		}
		if core == nil || lead.core != core || lead.paused > r.ended || lead.log.commit < len(lead.log.log) || !w.profile.fencing || n.inc != inc || w.reloads[n.id] != r || w.late > 0 {
			return
		}
		w.judgedLive(restartBounded)
		if !r.lost {
			w.violate(restartBounded, "%s is waited for, %v after its daemon ended", n.name, w.now-r.ended)
		}
	}
	w.after(restartTime+w.timeoutMax+lossSlack, judge)
}

// silent judges what a coordinator makes of a node that is not heard any more and had not announced anything.
func (w *world) silent(by, n *node) {
	known, ok := by.view.ByID(n.id)
	core := by.core
	waits := func() bool {
		m, _ := by.view.ByID(n.id)
		st := by.snapshot().CIB.NodeState(n.id)
		return by.core == core && core != nil && by.coreSince+nodeLease < w.now && !w.over && m.Status == membership.Failed && m.Incarnation == known.Incarnation &&
			st != nil && st.InCCM == "true" && st.Expected == "member" && st.Incarnation == known.Incarnation
	}
	if r := w.reloads[n.id]; !ok || !w.profile.fencing || !waits() || r != nil && (r.inc == n.inc || r.by == known.Incarnation) && !n.up {
		return
	}
	w.judgedLive(silenceIsLoss)
	stood := by.paused
	w.after(time.Second+w.timeoutMax, func() {
		if m, _ := by.view.ByID(n.id); waits() && (w.timeoutMax == 0 || m.Since.Equal(known.Since)) && by.paused == stood && w.late == 0 && by.log.commit == len(by.log.log) {
			w.violate(silenceIsLoss, "%s still waits for %s, which said nothing", by.name, n.name)
		}
	})
}

// shown is a state as the program sees it: with a broken rule, an announcement counts for all daemons that follow.
func (w *world) shown(s coordinator.Snapshot) coordinator.Snapshot {
	if !w.opt.Broken.AnyRestart {
		return s
	}
	for _, n := range w.nodes {
		st := s.CIB.NodeState(n.id)
		if w.reloads[n.id] == nil || st == nil {
			continue
		}
		text := st.Boot + " " + st.Incarnation
		if c, err := cib.Apply(s.CIB, cib.Change{SetTransient: &cib.SetTransient{NodeID: n.id, Name: cib.RestartAttribute, Value: &text}}); err == nil {
			s.CIB = c
		}
	}
	return s
}
