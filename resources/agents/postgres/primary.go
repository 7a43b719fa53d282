package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

const (
	// disconnectedAfter is how long a running replica may be disconnected before writes stop waiting for it.
	disconnectedAfter = 3 * time.Second
	// stuckAfter is how long a connected replica may make no progress while it is behind.
	stuckAfter = 10 * time.Second
	// reloadMax is how long a WAL sender may take to apply a new list.
	reloadMax = time.Second
	// nearBytes is the largest lag at which a replica may become synchronous.
	nearBytes = 1 << 20
	// slotInterval is the interval at which replication slots are maintained.
	slotInterval = 10 * time.Second
)

// leader is the controller's state for a primary.
type leader struct {
	ready          bool // the replication role and its grants exist
	settled        bool // no change of the committed set requested by this controller is still in flight
	score          attribute
	mark           LSN      // the flush position when all WAL senders had applied the current list; 0: not all have
	marked         []string // the list that mark belongs to
	last           map[string]progress
	slotsCheckedAt time.Time // last maintenance of the slots
	slotted        []string  // the nodes that had one then
	slotFailure    error     // of that maintenance
	archives       bool      // archive_mode is not off
	log            string    // the lineage of the cluster's log that checkLineage has handled
	released       string    // the replicas that releaseCommits has handled
	since          time.Time // its first step

	trail    trail          // its history
	replayed map[string]LSN // by each replica, when it was last connected
	floor    LSN            // the highest that this controller may have committed
	beyond   LSN            // a position that the primary has, and the replica that was dropped last lacks
	floored  string         // the timeline and replicas for which it did
}

// progress is a replica's flush position, and when it last advanced.
type progress struct {
	flushed LSN
	at      time.Time
}

// connection is a row of pg_stat_replication.
type connection struct {
	name      string
	streaming bool
	flushed   LSN
	replayed  LSN
	priority  int
}

// stepPrimary is the controller's step for a primary. NextStep selects the synchronous replicas.
func (c *controller) stepPrimary(ctx context.Context, state cluster.State) (time.Duration, error) {
	l := &c.leader
	l.since = cmp.Or(l.since, time.Now())
	if err := c.setUpReplication(ctx, state); err != nil {
		return 0, err
	}
	if err := c.refreshRecord(ctx, recordInterval); err != nil {
		return 0, err
	}
	if c.record.Primary != c.self {
		return 0, fmt.Errorf("%s was promoted: this server no longer acknowledges writes", c.record.Primary)
	}
	if err := c.setAttribute(ctx, &l.score, "master-"+c.s.resource, promotionScore(scorePrimary, c.s.freeSpace())); err != nil {
		return 0, err
	}
	if err := c.checkLineage(ctx); err != nil {
		return 0, err
	}
	if c.record.Quorum == quorumSealed { // by a promotion that did not happen
		return 0, c.commit(ctx, func(n *Record) { n.Quorum = quorumOpen })
	}
	now, err := c.syncState(ctx, state)
	if err != nil {
		return 0, err
	}
	if err := c.reportPrimary(ctx, now); err != nil {
		return 0, err
	}
	c.trimWAL(ctx)
	c.recordUpToDate(time.Now())
	step := NextStep(now)
	switch {
	case step.Commit != nil:
		gone, came := without(c.record.Copies, step.Commit), without(step.Commit, c.record.Copies)
		c.logFailure(ctx, c.expireConsents(ctx, state, gone...))
		quorum := noQuorum
		if step.Quorum {
			quorum = quorumOpen
		}
		l.settled = false
		if err := c.commit(ctx, func(n *Record) { n.Copies, n.Quorum = step.Commit, quorum }); err != nil {
			return 0, err
		}
		l.settled = true
		c.log.Info("the set of nodes with every acknowledged write has changed", "nodes", c.record.Copies, "quorum", step.Quorum)
		c.updateBans(ctx, gone, came)
		if len(gone) > 0 {
			c.logFailure(ctx, c.leaveBehind(ctx))
		}
		return 0, nil
	case step.Relist:
		return 0, c.setSyncReplicas(ctx, now, step)
	case !now.Current:
		return fastPoll, nil
	case len(now.Listed) > len(now.Copies)-1, now.Quorum && !now.Any && slices.ContainsFunc(now.Peers, func(p Peer) bool { return p.Near }):
		return 2 * fastPoll, c.raiseFloor(ctx, now)
	case len(now.Copies) < 2, time.Since(l.since) < promotionGrace:
		return busyInterval, c.raiseFloor(ctx, now)
	}
	return pollInterval / 2, c.raiseFloor(ctx, now)
}

// updateBans bans the nodes that left the committed set from promotion, even after a reboot and against any preference, and lifts the ban
// for those that joined. Nodes also set their own scores once their servers run.
func (c *controller) updateBans(ctx context.Context, gone, came []string) {
	var errs []error
	for _, n := range gone {
		errs = append(errs, c.r.c.Host.SetPermanent(ctx, n, "master-"+c.s.resource, neverPromote), c.r.c.Host.SetTransient(ctx, n, "master-"+c.s.resource, ""))
	}
	for _, n := range came {
		errs = append(errs, c.r.c.Host.SetPermanent(ctx, n, "master-"+c.s.resource, ""))
	}
	if err := errors.Join(errs...); err != nil {
		c.log.Warn("cannot update the promotion score of every node", "err", err) // promote checks again
	}
}

// reportPrimary publishes how many nodes have every acknowledged write, and whether writes are blocked.
func (c *controller) reportPrimary(ctx context.Context, now SyncState) error {
	alive := 1
	for _, n := range others(now.Copies, c.self) {
		if !now.peer(n).Lost {
			alive++
		}
	}
	wait := alive == 1 && now.Durability == TwoNodes && !now.Alone
	switch {
	case c.s.freeSpace() < minFreeMiB:
		c.setDegraded(fmt.Sprintf("the disk of %s is full: %d MiB free", c.s.datadir, c.s.freeSpace()))
	case wait:
		c.setDegraded("writes are blocked: no synchronous replica is available (durability=two-nodes)")
	case alive == 1:
		c.setDegraded("writes continue without a replica (durability=available): there is only one copy of the data")
	default:
		c.setDegraded("")
	}
	return c.reportCopy(ctx, cluster.Copy{State: "primary", Copies: alive, Wait: wait, NeedsReplica: now.Durability == TwoNodes})
}

// syncState collects the input of NextStep.
func (c *controller) syncState(ctx context.Context, state cluster.State) (SyncState, error) {
	l := &c.leader
	now := SyncState{Self: c.self, Durability: c.s.durability, Copies: c.record.Copies, Settled: l.settled}
	row, err := c.db.row(ctx, 2, "select current_setting('synchronous_standby_names'), pg_current_wal_flush_lsn()")
	if err != nil {
		return now, err
	}
	var ours bool
	now.Listed, now.Alone, ours = parseSyncNames(row[0])
	now.WantQuorum, now.Quorum, now.Any = c.s.quorumCommit, c.record.Quorum != noQuorum, row[0] == formatQuorum(now.Listed)
	if !ours && !now.Any {
		return now, fmt.Errorf("synchronous_standby_names was set to %s outside the cluster, but the agent manages it: run ALTER SYSTEM RESET synchronous_standby_names", row[0])
	}
	written, err := ParseLSN(row[1])
	if err != nil {
		return now, err
	}
	connections, err := connections(ctx, c.db)
	if err != nil {
		return now, err
	}
	now.Current = true
	for _, k := range connections {
		priority := slices.Index(now.Listed, k.name) + 1
		if now.Any {
			priority = min(priority, 1)
		}
		now.Current = now.Current && k.priority == priority
	}
	if !now.Current || now.Any || !slices.Equal(l.marked, now.Listed) {
		l.mark, l.marked = 0, slices.Clone(now.Listed)
	}
	if now.Current && !now.Any && l.mark == 0 {
		l.mark = written
	}
	for _, n := range state.Nodes {
		if n.Name != c.self {
			now.Peers = append(now.Peers, c.assessPeer(state, n, connections, written))
		}
	}
	if now.Current {
		c.logFailure(ctx, c.releaseCommits(ctx, connections))
	}
	c.applyNoSync(ctx, &now)
	return now, nil
}

// releaseCommits writes some WAL if commits are waiting after the synchronous replicas have changed. PostgreSQL looks at them again only
// when a replica reports, which an idle one does once a second.
func (c *controller) releaseCommits(ctx context.Context, connections []connection) error {
	names := ""
	for _, k := range connections {
		if k.streaming && k.priority > 0 {
			names += k.name + " "
		}
	}
	if names == c.leader.released {
		return nil
	}
	c.leader.released = names
	waiting, err := c.db.rows(ctx, "select 1 from pg_stat_activity where wait_event = 'SyncRep' limit 1")
	if len(waiting) > 0 {
		return c.writeWAL(ctx)
	}
	return err
}

// writeWAL commits a transaction that changes nothing, and is not sent to logical consumers. It touches only a catalog row of its own,
// so it cannot conflict with another session.
func (c *controller) writeWAL(ctx context.Context) error {
	_, err := c.db.rows(ctx, "select lo_unlink(lo_create(0))")
	return err
}

// assessPeer determines the replication state of another node.
func (c *controller) assessPeer(state cluster.State, n cluster.Node, connections []connection, written LSN) Peer {
	l := &c.leader
	p := Peer{Name: n.Name, Lost: true}
	if l.last == nil {
		l.last, l.replayed = map[string]progress{}, map[string]LSN{}
	}
	was, known := l.last[n.Name]
	if !known {
		was = progress{at: time.Now()}
	}
	running := slices.ContainsFunc(state.Instances, func(i cluster.Instance) bool { return i.Node == n.Name && i.Of(c.s.resource) && !i.Ending })
	for _, k := range connections {
		if k.name != n.Name || !k.streaming {
			continue
		}
		p.Near = k.flushed+nearBytes >= written
		p.Complete = l.mark != 0 && k.replayed >= max(l.mark, l.floor)
		p.Flushed = l.mark != 0 && k.flushed >= l.mark
		l.replayed[n.Name] = min(k.replayed, written)
		if k.flushed > was.flushed || k.flushed >= written || !known {
			was = progress{k.flushed, time.Now()}
		}
		l.last[n.Name] = was
		p.Lost = !n.Heard || time.Since(was.at) > stuckAfter
		p.Near = p.Near && !p.Lost
		return p
	}
	l.last[n.Name] = was
	// Writes do not wait for a former primary to restart, once another synchronous replica has connected.
	late := l.replayed[n.Name] == 0 && !slices.ContainsFunc(connections, func(k connection) bool { return k.name == n.Name }) &&
		slices.ContainsFunc(connections, func(k connection) bool { return k.streaming && c.record.Has(k.name) })
	p.Lost = !n.Heard || !running || late || time.Since(was.at) > disconnectedAfter
	return p
}

func connections(ctx context.Context, d *db) ([]connection, error) {
	rows, err := d.rows(ctx, "select application_name, state, coalesce(flush_lsn, '0/0'), sync_priority, coalesce(replay_lsn, '0/0') from pg_stat_replication where usename = '"+role+"' and state in ('streaming', 'catchup')")
	if err != nil {
		return nil, err
	}
	var out []connection
	for _, r := range rows {
		at, err := ParseLSN(r[2])
		priority, err1 := strconv.Atoi(r[3])
		replayed, err2 := ParseLSN(r[4])
		if err := errors.Join(err, err1, err2); err != nil {
			return nil, err
		}
		out = append(out, connection{r[0], r[1] == "streaming", at, min(at, replayed), priority})
	}
	return out, nil
}

// setSyncReplicas changes the synchronous replicas. Each WAL sender applies a new list on its own. To keep the old and the new list from
// being in use together, all first switch to one that matches no replica. Writes block for those milliseconds.
func (c *controller) setSyncReplicas(ctx context.Context, now SyncState, step Step) error {
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	if err := c.db.set(ctx, "synchronous_standby_names", blockAllWrites); err != nil {
		return err
	}
	if now.Alone {
		if err := c.waitForSyncEnabled(ctx); err != nil {
			return err
		}
	}
	for began := time.Now(); ; {
		rows, err := c.db.rows(ctx, "select pid from pg_stat_replication where sync_priority > 0")
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			break
		}
		if time.Since(began) > reloadMax { // stuck on a dead connection; a live replica reconnects
			for _, r := range rows {
				if _, err := c.db.rows(ctx, "select pg_terminate_backend("+r[0]+")"); err != nil {
					return err
				}
			}
		}
		if !clock.Sleep(ctx, fastPoll/5) {
			return fmt.Errorf("change the synchronous replicas: %w", ctx.Err())
		}
	}
	c.log.Info("changing the synchronous replicas", "replicas", step.List, "alone", step.Alone, "quorum", step.Quorum)
	c.leader.mark, c.leader.released = 0, ""
	if step.Quorum {
		return c.db.set(ctx, "synchronous_standby_names", formatQuorum(step.List))
	}
	return c.db.set(ctx, "synchronous_standby_names", formatSyncNames(step.List, step.Alone))
}

// waitForSyncEnabled returns once a server that ran without synchronous replicas blocks commits again. No view shows that, so it repeats a
// write that no replica can acknowledge until one blocks.
func (c *controller) waitForSyncEnabled(ctx context.Context) error {
	probe, err := c.s.connectLocal(ctx, forSQL)
	if err != nil {
		return err
	}
	defer probe.close()
	value, err := probe.value(ctx, "select pg_backend_pid()")
	if err != nil {
		return err
	}
	stop := parallel.Start(ctx, func(ctx context.Context) {
		for err := error(nil); err == nil; {
			_, err = probe.rows(ctx, "set synchronous_commit = on; select pg_logical_emit_message(true, 'paceline', '')")
		}
	})
	defer stop()
	for {
		rows, err := c.db.rows(ctx, "select 1 from pg_stat_activity where wait_event = 'SyncRep' and pid = "+value)
		if err != nil || len(rows) > 0 {
			return err
		}
		if !clock.Sleep(ctx, fastPoll/5) {
			return fmt.Errorf("the server did not start waiting for synchronous replicas: %w", ctx.Err())
		}
	}
}

// setUpReplication creates what replicas need: a role, grants for pg_rewind, and a slot for each other node.
func (c *controller) setUpReplication(ctx context.Context, state cluster.State) error {
	l := &c.leader
	// Other nodes of the cluster get no slot: it would only retain WAL, and count against max_replication_slots.
	nodes := slices.Concat(state.On(c.s.resource), c.record.Members)
	if l.ready && time.Since(l.slotsCheckedAt) < slotInterval && len(without(nodes, l.slotted)) == 0 {
		return nil
	}
	secret, err := scramVerifier(c.r.password(c.s))
	if err != nil {
		return err
	}
	rows, err := c.db.rows(ctx, "select rolpassword, pg_has_role(oid, 'pg_read_all_stats', 'usage') and has_database_privilege(oid, 'postgres', 'connect') "+
		"from pg_authid where rolname = '"+role+"'")
	if err != nil {
		return err
	}
	if len(rows) == 0 || rows[0][0] != secret || rows[0][1] != "t" {
		verb := "alter"
		if len(rows) == 0 {
			verb = "create"
		}
		sql := verb + " role " + role + " login replication password " + quote(secret) + "; grant pg_read_all_stats to " + role +
			"; grant connect on database postgres to " + role
		for _, f := range []string{"pg_ls_dir(text, boolean, boolean)", "pg_stat_file(text, boolean)", "pg_read_binary_file(text)", "pg_read_binary_file(text, bigint, bigint, boolean)"} {
			sql += "; grant execute on function pg_catalog." + f + " to " + role
		}
		if _, err := c.db.rows(ctx, sql); err != nil {
			return fmt.Errorf("create the replication role: %w", err)
		}
	}
	if !l.ready && len(c.s.otherSites) > 0 {
		if err := c.recordPromotion(ctx); err != nil {
			return fmt.Errorf("record the promotion for other sites: %w", err)
		}
	}
	l.slotFailure = c.ensureSlots(ctx, state, nodes)
	c.logFailure(ctx, errors.Join(l.slotFailure, c.clearRecloneRequest(ctx), c.openArchive(ctx))) // a primary is never re-cloned
	if !l.ready {
		c.suspendRestore(ctx, false)
		if err := c.r.c.Host.SetPermanent(ctx, c.self, "master-"+c.s.resource, ""); err != nil {
			return err
		}
		go c.s.execute(ctx, c.log, "checkpoint failed on the new primary", "checkpoint") // pg_rewind needs one on the new timeline
	}
	_ = c.s.mark(c.record.System) // a full disk must not stop the controller; it is retried
	l.ready, l.slotsCheckedAt, l.slotted = true, time.Now(), nodes
	return nil
}
