package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store/quorum"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources"
)

// reconcileNodes brings the committed states of the nodes in line with what gossip and the sessions say, and asks for
// sessions where there are none.
func (c *Core) reconcileNodes(now time.Time) {
	if c.snap.CIB == nil {
		return
	}
	if c.awaitAll() {
		c.started, c.joinBy = now, now.Add(c.cfg.Timing.JoinWait) // what is waited for afterwards counts from the end of this
		return
	}
	seen, settled := map[string]bool{}, true
	for _, m := range c.view.Members {
		if m.Role == membership.RoleWitness {
			continue
		}
		// A removed node that a rollback configures again has no state, and gossip may still remember it as failed.
		seen[m.ID] = m.Status == membership.Alive || c.nodes().state(m.ID) != nil
		switch m.Status {
		case membership.Alive:
			settled = c.tendAlive(now, m) && settled
		case membership.Left:
			c.tendGone(now, m.ID, m.Name, "it left the cluster")
		default:
			settled = c.tendFailed(now, m) && settled
		}
	}
	for _, n := range c.snap.CIB.Configuration.Nodes {
		if seen[n.ID] || (n.Type != "" && n.Type != cib.NodeMember) {
			continue
		}
		settled = c.tendUnseen(now, n) && settled
	}
	if c.ready || c.awaitMarked(now) {
		return
	}
	if settled || !now.Before(c.joinBy) {
		c.ready = true
		return
	}
	c.wakeAt(c.joinBy)
}

// tendAlive looks after a node that gossip hears. It reports whether all is said about the node.
func (c *Core) tendAlive(now time.Time, m membership.Member) bool {
	s := c.session(m.Name)
	st := c.nodes().state(m.ID)
	if st != nil && st.Expected == "down" && st.Incarnation == m.Incarnation {
		c.letGo[m.ID] = m.Incarnation
	}
	if c.provedDead(now, m, st) {
		c.tendGone(now, m.ID, m.Name, "its fence device reports that its power is off")
		return true
	}
	if c.lied(now, m, st) {
		return true
	}
	for _, name := range []string{m.Name, nameIn(st)} {
		if f := c.fences[name]; f != nil && f.running() && !f.unfences() {
			return true // it may die any moment: its result is waited for
		}
	}
	if !c.nodes().isSoleOwner(c.nodes().states[m.ID], m.Name) {
		if other := namesake(c.snap.CIB, c.view, m); other != nil {
			return c.holdForNamesake(now, m, st, other)
		}
	}
	if !s.up || s.incarnation != m.Incarnation && s.boot != m.Boot {
		return c.tendSilent(now, m, s, st)
	}
	s.stranger = time.Time{}
	if st != nil && settings.Online(st) && st.Boot == s.boot && st.Incarnation == s.incarnation && c.configured(m) {
		if batch := announcements(c.snap.CIB, s, m.ID, st); len(batch) > 0 {
			c.nodeCommit(m.ID, m.Name+": watchdog "+cmp.Or(s.watchdog, "removed"), batch)
		}
		if len(s.attributes) > 0 && !c.busy["node:"+m.ID+":attributes"] {
			c.nodeCommit(m.ID+":attributes", m.Name+" set node attributes without a coordinator", s.takeAttributes(m.ID))
		}
		return true
	}
	if c.letGo[m.ID] == s.incarnation {
		return true // let go in good order; it says goodbye any moment
	}
	c.join(now, m, s, st)
	return true
}

func (c *Core) configured(m membership.Member) bool { return c.nodes().names[m.ID] == m.Name }

// join commits a node with a session as a member. What was known of another boot of it is void: the machine was off.
func (c *Core) join(now time.Time, m membership.Member, s *session, st *cib.NodeState) {
	if c.busy["node:"+m.ID] {
		return
	}
	if f := c.fences[m.Name]; f != nil {
		f.cancel("it rejoined")
	}
	if old := nameIn(st); old != "" && old != m.Name {
		if len(c.commits) > 0 {
			return // records are moved over, and the newest may be on their way
		}
		c.releaseName(now, m, old)
	}
	batch, told, based := c.namingChanges(m, st)
	cause := "joined"
	if st != nil && st.Boot != "" && st.Boot != s.boot {
		batch = append(batch, outcome.Cleared(c.snap.CIB, st)...)
		cause = "joined after a reboot"
		c.poweredOff(now, st)
	}
	batch = append(batch,
		cib.Change{NodeStatus: &cib.NodeStatus{
			ID: m.ID, Uname: m.Name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member",
			Boot: s.boot, Incarnation: s.incarnation, Since: now.UnixMilli(), Cause: cause, Fenced: "-",
		}},
		cib.Change{SetTransient: &cib.SetTransient{NodeID: m.ID, Name: "shutdown"}},
	)
	batch = slices.Concat(batch, c.rejoined(st, s), announcements(c.snap.CIB, s, m.ID, st), s.takeAttributes(m.ID))
	if st != nil && st.Incarnation != s.incarnation && attribute(c.snap.CIB, st, cib.RestartAttribute) != "" {
		batch = append(batch, cib.Change{SetTransient: &cib.SetTransient{NodeID: m.ID, Name: cib.RestartAttribute}})
	}
	delete(c.fencedAt, m.Name)
	why := m.Name + " " + cause
	if told != "" {
		why += "; " + told
	}
	if based {
		c.nodeCommitOn(c.snap.ConfigRevision, m.ID, why, batch)
		return
	}
	c.nodeCommit(m.ID, why, batch)
}

// nodeCommit commits a change of a node's state, one at a time a node, and plans again after it.
func (c *Core) nodeCommit(id, why string, batch []cib.Change) { c.nodeCommitOn(0, id, why, batch) }

// nodeCommitOn does so if the configuration is that of a revision still; 0 is any.
func (c *Core) nodeCommitOn(base uint64, id, why string, batch []cib.Change) {
	key := "node:" + id
	if c.busy[key] {
		return
	}
	c.busy[key] = true
	c.commitOn(base, cib.Change{Batch: batch}, func(now time.Time, err error) {
		delete(c.busy, key)
		if err == nil {
			c.afresh()
			c.replan(why)
			c.say("info", why)
			c.happened(HappenedMembership, now, c.nodeName(id), "", why)
		}
	})
}

// nodeName is the name of the node of that ID, which may carry what the commit is about after a colon.
func (c *Core) nodeName(id string) string {
	id, _, _ = strings.Cut(id, ":")
	if st := c.snap.CIB.NodeState(id); st != nil {
		return st.Uname
	}
	return ""
}

// tendFailed looks after a node that gossip reports dead, and reports whether all is said about it. With fencing it is lost after node-timeout, unless
// its daemon announced that it starts anew and has not been heard since, or the cluster has just found together again (mayReturn), or it has
// just made this node the coordinator: then gossip has yet to hear of it again, and has a lease's time for that. Without fencing, nobody will ever
// confirm that it is dead; all there is, is that a node that is cut off stops what it runs by itself after its lease
// (safety rule 6). So much time it gets, and as much again for the stops.
func (c *Core) tendFailed(now time.Time, m membership.Member) bool {
	if c.contradicts(now, m) {
		return true
	}
	why := "it stopped sending heartbeats"
	st := c.nodes().state(m.ID)
	outdated := c.mayBeOutdated(m, st)
	if until := c.restarts.until(st); !until.IsZero() && (m.Incarnation == st.Incarnation || outdated) {
		if !c.restartingUntil(now, st).IsZero() {
			c.dropSession(now, m.Name, why)
			c.awaitRestart(now, until, st)
			return true
		}
		why += ": its daemon announced a restart, but did not return in time"
	}
	if st != nil && settings.True(st.InCCM, false) && st.Expected != "down" && c.mayReturn(now) {
		c.dropSession(now, m.Name, why)
		return false
	}
	if until := c.started.Add(c.cfg.Timing.JoinWait); outdated && now.Before(until) {
		c.wakeAt(until)
		return false
	}
	if c.awaitSilent(now, m, st) {
		return true
	}
	if w := c.silences.waits[m.Name]; w != nil && w.power.off {
		why += ", and its fence device reports that its power is off"
	}
	if settings.FencingEnabled(c.snap.CIB) && !c.outvoices(now, m) || st == nil || !settings.True(st.InCCM, false) || st.Expected == "down" {
		c.tendGone(now, m.ID, m.Name, why)
		return true
	}
	c.dropSession(now, m.Name, why)
	if c.losesEarly(now, m, st) {
		c.tendGone(now, m.ID, m.Name, why)
		return true
	}
	// A daemon that is still starting after a reload stops nothing: its lease begins when it is up.
	c.tendMissing(now, maxOf(maxOf(m.Since, c.started), c.restarts.responded(st)), m.ID, m.Name, st, c.cfg.Timing.NodeLease, why)
	return true
}

// mayBeOutdated reports whether gossip's failure report is from before the election, and about another daemon than the committed member. That
// member may have joined the previous coordinator so recently that gossip has not told this node yet.
func (c *Core) mayBeOutdated(m membership.Member, st *cib.NodeState) bool {
	return st != nil && settings.True(st.InCCM, false) && st.Expected != "down" && m.Incarnation != st.Incarnation && m.Since.Before(c.started)
}

// contradicts says that a node lives although gossip calls it dead: this very incarnation has answered the coordinator since gossip
// began to suspect it. A node with a bad link takes the others for dead, and is believed where it gets through. That holds for the time
// of a lease; if gossip has not heard the node by then, it is lost. Under strain gossip is wrong about many, and answers take longer.
func (c *Core) contradicts(now time.Time, m membership.Member) bool {
	s := c.sessions[m.Name]
	if s == nil || !s.up || s.incarnation != m.Incarnation {
		return false
	}
	silence := c.suspected()
	if c.isOverloaded(now) {
		silence = 2 * c.cfg.Timing.Patience
	}
	until := earlier(c.heard[m.Name].Add(silence), maxOf(m.Since, c.overloadEnds).Add(c.cfg.Timing.NodeLease))
	if !now.Before(until) {
		return false
	}
	c.wakeAt(until)
	return true
}

// outvoices says that a node lives although gossip has not heard of it since before the election: it has answered the
// coordinator in this term. That holds for the time of a lease; if gossip has not heard it by then, it is lost.
func (c *Core) outvoices(now time.Time, m membership.Member) bool {
	until := c.started.Add(c.cfg.Timing.NodeLease)
	if !c.answered[m.ID] || m.Status == membership.Alive || m.Since.After(c.started) || !now.Before(until) {
		return false
	}
	c.wakeAt(until)
	return true
}

func maxOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// dropSession ends a node's session, if there is one, and with it what was ordered through it.
func (c *Core) dropSession(now time.Time, node, why string) {
	if s := c.sessions[node]; s != nil {
		if s.up || s.opening {
			c.effects = append(c.effects, CloseSession{Node: node, Why: why})
			c.tied[node] = now
		}
		delete(c.sessions, node)
	}
	c.loseOrders(node, why)
	for _, target := range slices.Sorted(maps.Keys(c.fences)) {
		c.fenceNodeLost(now, c.fences[target], node)
	}
	c.rehearsalEvent(now, fencing.NodeLost{Node: node})
	for _, name := range slices.Sorted(maps.Keys(c.sessions)) { // others relay, too
		if s := c.sessions[name]; s != nil && s.via == node {
			c.dropSession(now, name, node+", through which it was connected, is lost")
		}
	}
}

// tendSilent looks after a node that gossip hears and that has no session.
func (c *Core) tendSilent(now time.Time, m membership.Member, s *session, st *cib.NodeState) bool {
	if s.up { // either its session is of an old incarnation, or gossip is behind; if that does not pass, the one that gossip hears is lost
		since := s.stranger
		why := "its session and its heartbeats come from different daemon instances"
		c.dropSession(now, m.Name, why)
		s = c.session(m.Name)
		if s.stranger = now; !since.IsZero() {
			s.stranger, s.downSince, s.why, s.retryAt = since, since, why, now.Add(c.cfg.Timing.SessionRetry)
		}
	}
	if s.downSince.IsZero() {
		s.downSince = now
	}
	if !s.opening {
		if now.Before(s.retryAt) {
			c.wakeAt(s.retryAt)
		} else {
			s.opening = true
			c.effects = append(c.effects, OpenSession{Node: m.Name, Addr: m.PeerAddress()})
		}
	}
	if until := c.restartingUntil(now, st); !until.IsZero() {
		c.awaitRestart(now, until, st)
		return !settings.Online(st)
	}
	if st == nil || !settings.True(st.InCCM, false) {
		return s.why != "" // a new one: it joins when its session is up
	}
	why := s.why
	if why == "" {
		why = "no session"
	}
	return c.tendMissing(now, s.downSince, m.ID, m.Name, st, c.cfg.Timing.NodeLease, "its executor does not respond: "+why)
}

// tendMissing looks after a node that is committed as in the membership and without a session since then: it is pending
// at first - nothing is placed on it, nothing is recovered from it - and lost after the limit. Without fencing it stays
// what it was until then, and nothing is planned (sessionsSettled): plans without fencing recover from a pending node.
func (c *Core) tendMissing(now, since time.Time, id, name string, st *cib.NodeState, limit time.Duration, why string) bool {
	fencing := settings.FencingEnabled(c.snap.CIB)
	if lost := since.Add(c.patience(limit)); now.Before(lost) {
		c.wakeAt(lost)
		if !fencing {
			return !settings.Online(st)
		}
		pendingAt := since.Add(c.cfg.Timing.JoinWait / 2)
		if s := c.sessions[name]; s != nil && s.opening && s.why == "" { // among many it may not have had its turn
			_, patience := c.cfg.Timing.Pace(c.snap.CIB)
			pendingAt = pendingAt.Add(patience)
		}
		if now.Before(pendingAt) {
			c.wakeAt(pendingAt)
			return !settings.Online(st)
		}
		if until := since.Add(settings.NodeTimeout(c.snap.CIB)); now.Before(until) { // its resources count as running
			c.awaitAbsent(now, until, st, why)
			return !settings.Online(st)
		}
		if settings.Online(st) {
			c.nodeCommit(id, name+" is pending: "+why, []cib.Change{{NodeStatus: &cib.NodeStatus{
				ID: id, Join: "pending", Since: now.UnixMilli(), Cause: why,
			}}})
			return false
		}
		return true
	}
	c.tendGone(now, id, name, why)
	return true
}

// patience is how long a node is waited for: where nobody will confirm its death it gets the time in which it stops by itself.
func (c *Core) patience(limit time.Duration) time.Duration {
	if limit = max(limit, settings.NodeTimeout(c.snap.CIB)); settings.FencingEnabled(c.snap.CIB) {
		return limit
	}
	return max(limit, 2*c.cfg.Timing.NodeLease+c.longestGrace())
}

// tendUnseen looks after a configured node that this membership never heard of.
func (c *Core) tendUnseen(now time.Time, n *cib.Node) bool {
	st := c.snap.CIB.NodeState(n.ID)
	if st == nil {
		// It never was a member: it can not run anything of this cluster.
		c.nodeCommit(n.ID, n.Uname+" is configured and has not joined yet", []cib.Change{{NodeStatus: &cib.NodeStatus{
			ID: n.ID, Uname: n.Uname, InCCM: "false", CRMD: "offline", Join: "down", Expected: "down",
			Since: now.UnixMilli(), Cause: "has not joined yet",
		}}})
		return false
	}
	if !settings.True(st.InCCM, false) {
		return true
	}
	if until := c.restartingUntil(now, st); !until.IsZero() { // another has its name meanwhile
		c.awaitRestart(now, until, st)
		return !settings.Online(st)
	}
	return c.tendMissing(now, c.started, n.ID, n.Uname, st, c.cfg.Timing.Unseen, "it has been unreachable since the cluster started")
}

// tendGone commits that a node is out of the membership. Unless it was let go in good order (Expected is "down") that
// makes it unclean: the scheduler has it fenced before anything that it may run starts elsewhere.
func (c *Core) tendGone(now time.Time, id, name, why string) {
	c.dropSession(now, name, why)
	st := c.snap.CIB.NodeState(id)
	if st == nil || !settings.True(st.InCCM, false) && st.CRMD != "online" {
		return
	}
	text := name + " is lost: " + why
	if st.Expected == "down" {
		text = name + " is offline: " + why
	}
	c.nodeCommit(id, text, []cib.Change{{NodeStatus: &cib.NodeStatus{
		ID: id, InCCM: "false", CRMD: "offline", Since: now.UnixMilli(), Cause: why,
	}}})
}

// lied reports a node that is heard in the very boot that was confirmed fenced (safety rule 9). Gossip may go on naming
// a dead node alive for as long as it takes to notice; only after that, or when the node was missed and is heard again,
// it is the device that lied. Such a node stays out until it is fenced in truth, or comes back from another boot.
func (c *Core) lied(now time.Time, m membership.Member, st *cib.NodeState) bool {
	if st == nil || st.Fenced == "" || st.Boot == "" || st.Boot != m.Boot {
		return false
	}
	devices, byAccess := fencedByAccess(c.snap.CIB, st.Uname)
	if byAccess && c.isUp(m.Name) { // a session would renew its lease, and it would never stop the resources that now run elsewhere
		c.dropSession(now, m.Name, "it was fenced")
	}
	at := c.fencedAt[st.Uname].at
	if at.IsZero() {
		at = c.started
	}
	if grace := at.Add(c.cfg.Timing.HeardAgain); now.Before(grace) && !m.Since.After(at) {
		c.wakeAt(grace)
		return true
	}
	if byAccess {
		c.keepOut(now, m, st, devices)
		return true
	}
	why := st.Uname + " was reported as fenced, but is reachable again without a reboot: its fence device reports success without fencing it"
	if st.Expected != "member" {
		c.nodeCommit(m.ID, why, []cib.Change{
			{RecordFence: &cib.RecordFence{Event: cib.FenceEvent{
				Target: st.Uname, Action: fencing.Off, Origin: "coordinator", State: fencing.StateFailed, Detail: why,
				Started: now.UnixMilli(), Completed: now.UnixMilli(),
			}}},
			{NodeStatus: &cib.NodeStatus{
				ID: m.ID, InCCM: "false", CRMD: "offline", Expected: "member",
				Since: now.UnixMilli(), Cause: why,
			}},
		})
	}
	return true
}

func (c *Core) sessionUp(now time.Time, e SessionUp) {
	s := c.session(e.Node)
	s.id, s.opening, s.up, s.failing, s.why, s.told = e.ID, false, true, false, "", 0
	if c.policies.number > 0 { // what its Hello said may be older
		c.effects = append(c.effects, Inform{Node: e.Node, Number: c.policies.number, CIB: c.snap.CIB})
	}
	s.via, s.attributes, s.batches = e.Via, e.Attributes, e.Batches
	s.presumed, s.watchdog, s.pillWait, s.works = e.PresumedDead, e.Watchdog, e.PillWait, e.Works
	s.releases, s.withdrawn = e.Releases, false
	c.jobs.resetNode(e.Node)
	c.tied[e.Node] = now
	s.incarnation, s.boot, s.downSince, s.retryAt = e.Incarnation, e.Boot, time.Time{}, time.Time{}
	c.inherit(now, s, e)
	c.afresh()
	c.dropStalePending(e)
}

// landed takes in the result of an operation that a node had from a coordinator before.
func (s *session) landed(r transition.Result) {
	if r.IntervalMS != 0 || s.inFlight[r.Resource] == 0 {
		return
	}
	if at := slices.Index(s.repeats, r.Resource); at >= 0 {
		s.repeats = slices.Delete(s.repeats, at, at+1)
	} else if r.Unasked && r.Operation == resources.Monitor {
		return // a restarted daemon's own check is not listed as in flight, and a stop may be waiting behind it
	}
	if s.inFlight[r.Resource]--; s.inFlight[r.Resource] == 0 {
		delete(s.inFlight, r.Resource)
	}
}

// dropStalePending forgets intents that were committed and whose order never reached the node, or whose result is lost:
// the node would say that they run. The resource is probed again.
func (c *Core) dropStalePending(e SessionUp) {
	st := c.snap.CIB.NodeState(e.ID)
	if st == nil || st.Boot != e.Boot {
		return
	}
	running := map[string]bool{}
	for _, r := range e.Running {
		running[r] = true
	}
	var batch []cib.Change
	for _, h := range st.Resources {
		if !running[h.ID] {
			batch = append(batch, outcome.Abandon(c.snap.CIB, st, h)...)
		}
	}
	if len(batch) > 0 {
		c.nodeCommit(e.ID+":pending", e.Node+" has no record of operations that were sent to it: their resources are probed again", batch)
	}
}

func (c *Core) sessionDown(now time.Time, e SessionDown) {
	s := c.session(e.Node)
	s.opening, s.why, s.retryAt = false, e.Why, now.Add(c.cfg.Timing.SessionRetry)
	if s.up {
		s.up, s.downSince = false, now
		c.tied[e.Node] = now
		c.say("warn", "lost the session with a node", "node", e.Node, "why", e.Why)
	} else if !s.failing && !s.downSince.IsZero() && now.Sub(s.downSince) >= sessionPatience {
		s.failing = true
		c.say("warn", "node is reachable, but no session can be opened", "node", e.Node, "why", e.Why)
	}
	c.loseOrders(e.Node, "the session with the node was lost")
	for _, target := range slices.Sorted(maps.Keys(c.fences)) {
		c.fenceNodeLost(now, c.fences[target], e.Node)
	}
	c.rehearsalEvent(now, fencing.NodeLost{Node: e.Node})
}

// loseOrders ends the orders in flight on a node: their results may still come, and are then recorded as what they are.
func (c *Core) loseOrders(node, why string) {
	for _, m := range c.machines() {
		for _, a := range m.OnNode(node) {
			m.Fail(a.ID)
			c.replan(fmt.Sprintf("%s of %s on %s has an unknown result: %s", a.Operation, a.Resource, node, why))
		}
	}
}

// reconcileVoters asks for the next change of the voter set.
func (c *Core) reconcileVoters(now time.Time) {
	if c.changingVoters || c.snap.CIB == nil || !c.ready && !c.cold.released {
		return
	}
	known := map[string]bool{} // voters that gossip knows
	nodes := make([]quorum.Candidate, 0, len(c.view.Members))
	for _, m := range c.view.Members {
		st := c.nodes().state(m.ID)
		cand := quorum.Candidate{ID: m.ID, Name: m.Name, Voter: c.voters[m.ID], Witness: m.Role == membership.RoleWitness}
		cand.Heard = m.Status == membership.Alive
		cand.Alive = m.Status == membership.Alive && (cand.Witness || c.isUp(m.Name) && settings.Online(st) || m.ID == c.cfg.SelfID)
		// One that was fenced and is heard again votes already, and may be the very one whose vote this node leads by.
		cand.Gone = m.Status != membership.Alive && (st != nil && st.Expected == "down" || st == nil && m.Status == membership.Left)
		if m.Status == membership.Alive && st != nil && st.Expected == "down" && !settings.Online(st) && st.Fenced == "" {
			cand.Gone = true // let go in good order, still saying goodbye
		}
		if c.outvoices(now, m) || cand.Voter && c.keepsVote(now, st, cand.Heard) {
			cand.Gone = false
		}
		if st != nil {
			cand.Since = st.Since
		}
		if cand.Voter {
			known[m.ID] = true
		}
		nodes = append(nodes, cand)
	}
	for id := range c.voters {
		if known[id] {
			continue
		}
		st := c.snap.CIB.NodeState(id)
		nodes = append(nodes, quorum.Candidate{ID: id, Voter: true, Gone: st != nil && st.Expected == "down" && !c.keepsVote(now, st, false)})
	}
	step := quorum.Next(c.cfg.SelfID, nodes)
	if step.None() {
		return
	}
	c.changingVoters = true
	change := ChangeVoters{Step: step}
	if m, ok := c.view.ByID(step.Admit); ok && step.Admit != "" {
		change.Addr = m.PeerAddress()
	}
	c.effects = append(c.effects, change)
}

func (c *Core) votersAre(e VotersAre) {
	c.changingVoters = false
	if e.Err != nil {
		c.say("warn", "cannot change the voter set", "err", e.Err)
	}
	c.voters = map[string]bool{}
	for _, id := range e.IDs {
		c.voters[id] = true
	}
}
