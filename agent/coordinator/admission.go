package coordinator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// admit commits a node that has a session as a member, and afterwards what it announces.
func (c *Core) admit(now time.Time, n *tracked, st *cib.NodeState) {
	m := n.Gossip
	s := c.session(m.Name)
	if s.stranger = (time.Time{}); !n.OrdersEnd.IsZero() { // it has rebooted, but may still lose its power: as a pending member, it would delay all starts
		c.nodeCommit(m.ID, m.Name+" has rebooted", c.fencer.Rebooted(now, st))
		return
	}
	if !settings.Online(st) || st.Boot != s.Boot || st.Incarnation != s.Incarnation || !c.configured(m) {
		if n.released != s.Incarnation && (settings.InMembership(st) || !c.isLastToExit() || !c.before(now, c.tied[m.Name].Add(c.cluster.HeardAgain))) {
			c.join(now, m, s, st)
		}
		return
	}
	if batch := announcements(s, st); len(batch) > 0 {
		c.nodeCommit(m.ID, m.Name+": watchdog "+cmp.Or(s.Watchdog, "removed"), batch)
	}
	if len(s.Attributes) > 0 && !c.busy["node:"+m.ID+":attributes"] {
		c.nodeCommit(m.ID+":attributes", m.Name+" set node attributes without a coordinator", s.takeAttributes(m.ID))
	}
}

func (c *Core) configured(m membership.Member) bool { return c.nodes().names[m.ID] == m.Name }

// join commits a node with a session as a member. What was known of another boot of it is void: the machine was off.
func (c *Core) join(now time.Time, m membership.Member, s *session, st *cib.NodeState) {
	if c.isChanging(m.ID) {
		return
	}
	c.fencer.Admit(m.Name, "it rejoined")
	if old := nameIn(st); old != "" && old != m.Name {
		if len(c.commits) > 0 {
			return // records are moved over, and the newest may be on their way
		}
		c.releaseName(now, m, old)
	}
	batch, told, base := c.namingChanges(m, st)
	batch = append(batch, c.retirePredecessor(m, s.Machine)...)
	cause := "joined"
	if st != nil && st.Boot != "" && st.Boot != s.Boot {
		batch = append(batch, outcome.Cleared(c.snap.CIB, st)...)
		cause = "joined after a reboot"
		c.poweredOff(now, st)
		c.replan(m.Name + " " + cause) // no order that was planned for the previous boot may reach this one
	}
	batch = append(batch,
		cib.Change{NodeStatus: &cib.NodeStatus{
			ID: m.ID, Uname: m.Name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member",
			Boot: s.Boot, Incarnation: s.Incarnation, Since: now.UnixMilli(), Cause: cause, Fenced: "-",
		}},
	)
	if !settings.InMembership(st) || st.Incarnation != s.Incarnation { // a daemon that was only pending does not repeat its request
		batch = append(batch, facts.Shutdown.Clear(m.ID))
	}
	batch = slices.Concat(batch, c.rejoined(st, s), announcements(s, cmp.Or(st, &cib.NodeState{ID: m.ID})), s.takeAttributes(m.ID),
		settings.InheritVerdicts(c.snap.CIB, m.Name, m.ID))
	if facts.Restart.Has(st) && st.Incarnation != s.Incarnation {
		batch = append(batch, facts.Restart.Clear(m.ID))
	}
	why := m.Name + " " + cause
	if told != "" {
		why += "; " + told
	}
	c.nodeCommitOn(base, m.ID, why, batch)
}

// bar keeps out a node that is reachable in the boot that was fenced. Unless it was only to lose its storage, its devices are wrong,
// and it has to be fenced again (safety rule 9).
func (c *Core) bar(now time.Time, st *cib.NodeState) {
	devices, byAccess := fencer.FencedByAccess(c.snap.CIB, st.Uname)
	cause := "it was fenced by " + strings.ReplaceAll(devices, "+", " and ") + " and has no access to the shared storage it uses: " + cib.MustRestart
	if byAccess && st.Cause != cause {
		c.nodeCommit(st.ID, st.Uname+" is not admitted: "+cause, []cib.Change{departure(now, st.ID, "down", cause)})
	} else if !byAccess && st.Expected != "member" {
		why, record := falseFencing(now, st.Uname)
		c.nodeCommit(st.ID, why, append(fencer.Disprove(c.snap.CIB, st.Uname, ""), record, departure(now, st.ID, "member", why)))
	}
}

func falseFencing(now time.Time, node string) (why string, record cib.Change) {
	why = node + " was reported as fenced, but is reachable again without a reboot: its fence device reports success without fencing it"
	return why, fencer.Record(fencer.Status{Target: node, Action: fencing.Off, Origin: "coordinator"}.Event(now, fencing.Done{Detail: why, Started: now}))
}
