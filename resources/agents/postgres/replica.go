package postgres

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/supervisor"
)

const (
	// driftAfter is how long a replica may be without a stream before the cause is investigated.
	driftAfter = time.Second
	// noPrimaryAfter is how long an instance waits for a primary before it reports a problem.
	noPrimaryAfter = 10 * time.Second
)

// follower is the controller's state for a replica.
type follower struct {
	score attribute
	since time.Time // without a stream; zero: it has one

	trusted        bool   // its WAL was compared with a primary's since the server started: it may follow the next one at once
	verified       string // host of the primary with which it was compared while it streamed
	disk           onDisk // its files, as long as it is not trusted
	replaying      point  // replay position within those files, and since when; zero: at their end
	replayed       time.Time
	next           LSN // the WAL that it needs next, and since when
	progressAt     time.Time
	checkedAt      time.Time // when that was last sampled
	resumedAt      time.Time // when it got restore_command back to fetch it
	closed         time.Time // since when it accepts no connections; zero: it does
	fileUpstream   string    // the upstream host configured meanwhile
	recovery       recovery  // and its progress
	orphan         time.Time // since when there is no primary; zero: there is one
	slotsCheckedAt time.Time // last maintenance of the slots

	evidence      evidence
	ineligible    string // why it may not be promoted; "" if it may
	marksReadAt   time.Time
	sampled       point // by finalTrail
	sampledAt     time.Time
	walEnd        attribute
	sealedAt      time.Time // since when the Record is sealed
	joinedAt      time.Time // when it last began to stream
	fullPrimary   string    // the primary whose disk was full at scoreReadAt
	scoreReadAt   time.Time
	missingSlots  []string // the primary's failover slots that were not usable here at slotsCopiedAt
	slotsCopiedAt time.Time
}

// password returns the replication password of a database.
func (r *Runner) password(s settings) string {
	return cmp.Or(s.password, r.c.Host.Password("postgres "+s.resource))
}

// passfile writes the password to a file for PostgreSQL's programs, which keeps it out of the process list.
func (r *Runner) passfile(s settings) (string, error) {
	dir := filepath.Join(r.dir, "secrets")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	_ = os.Remove(filepath.Join(dir, s.resource)) // backups from earlier releases name this file
	path := filepath.Join(dir, s.resource+".pgpass")
	text := "*:*:*:" + role + ":" + strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(r.password(s)) + "\n"
	if b, err := os.ReadFile(path); err == nil && string(b) == text {
		return path, nil
	}
	return path, s.writeNamed(path, []byte(text))
}

// conninfo returns a replica's connection string.
func (r *Runner) conninfo(s settings, host, self string) string {
	path, err := r.passfile(s)
	if err != nil {
		r.log.Warn("no replication password is available", "res", s.resource, "err", err)
	}
	return fmt.Sprintf("host=%s port=%d user=%s dbname=postgres passfile=%s application_name=%s connect_timeout=2 keepalives_idle=2 keepalives_interval=1 keepalives_count=3",
		quoteConnValue(host), s.port, role, quoteConnValue(path), quoteConnValue(self)) + s.streamParams()
}

// quoteConnValue quotes a value of a connection string.
func quoteConnValue(v string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(v) + "'"
}

// slot names the slot that a primary keeps for a node. A name that PostgreSQL would truncate ends with a hash instead.
func slot(node string) string {
	const longest = 63
	name := "paceline_" + notInSlots.ReplaceAllStringFunc(strings.ToLower(node), func(c string) string { return fmt.Sprintf("_%x", c) })
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(node))
	return fmt.Sprintf("%s_%x", name[:longest-17], sum[:8])
}

var notInSlots = regexp.MustCompile(`[^a-z0-9]`)

// stepReplica is the controller's step for a replica.
func (c *controller) stepReplica(ctx context.Context, state cluster.State) (time.Duration, error) {
	f := &c.follower
	ago := recordInterval
	if !f.since.IsZero() || c.expectsChange(state) {
		ago = busyInterval
	}
	if err := c.refreshRecord(ctx, ago); err != nil {
		return 0, err
	}
	if err := c.pollOtherSites(ctx, state, true); err != nil {
		return 0, err
	}
	if c.record.isStandby() {
		c.suspendRestore(ctx, false)
	}
	if err := c.gatherEvidence(ctx, state); err != nil {
		return 0, err
	}
	if err := c.answerSeal(ctx, state); err != nil {
		return 0, err
	}
	score, why := f.evidence.judge(reachableIn(state))
	f.ineligible = why
	lag := c.maxLagReason()
	if lag != "" {
		score = neverPromote
	}
	if err := c.setAttribute(ctx, &f.score, "master-"+c.s.resource, score); err != nil {
		return 0, err
	}
	from, ok := c.source(state)
	switch {
	case lag != "" && c.record.Has(c.self) && !c.standby.last.forked && c.standby.last.why != "": // a survey found no primary
		return pollInterval, errors.Join(c.reportCopy(ctx, cluster.Copy{State: "stopped", Note: "not promoted: " + lag}), c.handleMaxLag(ctx, lag))
	case len(c.s.otherSites) > 0 && (c.standby.last.forked || !ok && c.record.isStandby()):
		return busyInterval, c.handleNoRemotePrimary(ctx, state)
	case !ok:
		f.since, f.verified = time.Now(), ""
		return c.orphanInterval(), c.handleNoPrimary(ctx, state)
	}
	if f.trusted {
		if err := c.setUpstream(ctx, from); err != nil {
			return 0, err
		}
	}
	rows, err := c.db.rows(ctx, "select 1 from pg_stat_wal_receiver where status = 'streaming'")
	if err != nil {
		return 0, err
	}
	streaming := len(rows) > 0
	if streaming && f.verified == from.host {
		wait, err := c.stepStreaming(ctx, state)
		if c.expectsChange(state) {
			wait = min(wait, busyInterval)
		}
		return wait, err
	}
	f.verified, f.joinedAt = "", time.Now()
	if f.since.IsZero() {
		f.since, f.progressAt = time.Now(), time.Now()
	}
	if f.trusted && !streaming && time.Since(f.since) < driftAfter {
		return busyInterval, nil
	}
	return c.checkDivergence(ctx, state, from, streaming)
}

// expectsChange reports whether the replica is about to become synchronous, or to get another primary.
func (c *controller) expectsChange(state cluster.State) bool {
	return !c.record.Has(c.self) && time.Since(c.follower.joinedAt) < promotionGrace ||
		slices.ContainsFunc(state.Instances, func(i cluster.Instance) bool { return i.Of(c.s.resource) && i.Node == c.record.Primary && i.Ending })
}

// stepStreaming handles a replica that shares the primary's history and streams from it.
func (c *controller) stepStreaming(ctx context.Context, state cluster.State) (time.Duration, error) {
	f := &c.follower
	f.since, f.orphan = time.Time{}, time.Time{}
	if c.recloneRequested(ctx) && c.checkManaged(state) == nil {
		return c.reclone(ctx, state, requestedByOperator)
	}
	c.copier.failure = nil
	c.setDegraded("")
	c.trimWAL(ctx)
	c.logFailure(ctx, c.copySlots(ctx, state))
	if c.record.isStandby() {
		if err := errors.Join(c.updateStandbyCopies(ctx, state), c.measureLag(ctx)); err != nil {
			return 0, err
		}
	} else if c.record.Has(c.self) {
		c.suspendRestore(ctx, true)
		c.recordUpToDate(time.Now())
	}
	if err := c.reportReplica(ctx); err != nil || time.Since(f.slotsCheckedAt) < slotInterval {
		return pollInterval, err
	}
	f.slotsCheckedAt = time.Now()
	c.logFailure(ctx, errors.Join(c.dropSlots(ctx, nil), c.s.mark(c.record.System)))
	return pollInterval, nil
}

// gatherEvidence updates what the replica is judged by. An eligible one that has streamed stays above the floor.
func (c *controller) gatherEvidence(ctx context.Context, state cluster.State) error {
	f := &c.follower
	e, log := &f.evidence, c.r.c.Host.LogLineage()
	if primary := c.record.Primary; isReachable(state, primary) && time.Since(f.scoreReadAt) > requestPause {
		f.fullPrimary, f.scoreReadAt = "", time.Now()
		if score, _ := c.readAttribute(ctx, primary, "master-"+c.s.resource); score == scoreFull && c.refreshRecord(ctx, 0) == nil {
			f.fullPrimary = primary
		}
	}
	if e.record.Version != c.record.Version { // the primary clears the score of a node that leaves, however briefly
		f.score = attribute{}
	}
	e.self, e.record, e.lacksSlots = c.self, c.record, len(f.missingSlots) > 0
	e.full, e.primaryFull = c.s.freeSpace() < minFreeMiB, f.fullPrimary != "" && f.fullPrimary == c.record.Primary
	if e.log == log && !e.marks.forked(c.record, log) && e.marks.outdatedReason(c.record, c.self, e.own) == "" &&
		(f.trusted || time.Since(f.marksReadAt) < recordInterval) {
		return nil
	}
	m, err := c.readMarks(ctx)
	if err != nil {
		return err
	}
	own, err := c.localWAL(ctx)
	if err != nil {
		return err
	}
	if m.log != e.marks.log && !m.forked(c.record, log) { // the Record was corrected first
		if err := c.refreshRecord(ctx, 0); err != nil {
			return err
		}
	}
	e.record, e.marks, e.log, e.own, f.marksReadAt = c.record, m, log, own.trail, time.Now()
	if m.forked(c.record, log) {
		return c.compareCopies(ctx, state)
	}
	return nil
}

// hasPrimary reports whether an instance of this site is promoted.
func (c *controller) hasPrimary(state cluster.State) bool {
	return slices.ContainsFunc(state.Instances, func(i cluster.Instance) bool {
		return c.isPrimary(i) && isReachable(state, i.Node)
	})
}

func (c *controller) isPrimary(i cluster.Instance) bool {
	return i.Of(c.s.resource) && i.Role == "Promoted"
}

// reportStopped reports a replica that receives no WAL.
func (c *controller) reportStopped(ctx context.Context) error {
	now := cluster.Copy{State: "stopped"}
	if since := c.follower.since; !since.IsZero() {
		now.Lag = time.Since(since)
	}
	return c.reportCopy(ctx, now)
}

// reportUnavailable reports an instance without a usable server: it can be neither promoted nor read.
func (c *controller) reportUnavailable(ctx context.Context, state, note string) error {
	if err := c.setAttribute(ctx, &c.follower.score, "master-"+c.s.resource, neverPromote); err != nil {
		return err
	}
	return c.reportCopy(ctx, cluster.Copy{State: state, Unreadable: true, Note: note})
}

// orphanInterval is the polling interval of a replica without a primary. It is short while a failover may be in progress.
func (c *controller) orphanInterval() time.Duration {
	if since := c.follower.orphan; !since.IsZero() && time.Since(since) > noPrimaryAfter {
		return pollInterval
	}
	return busyInterval
}

// expectsPromotion reports whether another node that has every acknowledged write may be promoted soon.
func (c *controller) expectsPromotion(ctx context.Context, state cluster.State) bool {
	return slices.ContainsFunc(others(c.record.Copies, c.self), func(n string) bool {
		if !isReachable(state, n) || time.Since(c.follower.orphan) < promotionGrace {
			return isReachable(state, n)
		}
		score, err := c.r.c.Host.Attribute(ctx, n, "master-"+c.s.resource)
		return err != nil || score != "" && score != neverPromote
	})
}

// AcceptLoss is the transient node attribute with which the operator discards writes that only other nodes have. It names the resource.
const AcceptLoss = "accept-loss"

// handleNoPrimary handles a replica without a primary. A promotion follows soon, unless all eligible nodes are missing.
func (c *controller) handleNoPrimary(ctx context.Context, state cluster.State) error {
	f := &c.follower
	why := f.ineligible
	if f.orphan.IsZero() {
		f.orphan = time.Now()
	}
	if why == "" || c.hasPrimary(state) || c.expectsPromotion(ctx, state) {
		c.setDegraded("")
		if was, _ := cluster.ParseCopy(c.reportedCopy.value); f.trusted && !was.Unreadable && was.Note == "" && time.Since(f.orphan) < promotionGrace {
			return nil // a failover takes no longer
		}
		return c.reportCopy(ctx, cluster.Copy{State: "stopped"})
	}
	c.suspendRestore(ctx, false) // the archive may have some of the missing writes
	value, err := c.db.value(ctx, "select coalesce(to_char(pg_last_xact_replay_timestamp(), 'YYYY-MM-DD HH24:MI:SS TZ'), 'before it was copied')")
	if err != nil {
		return err
	}
	if err := c.reportCopy(ctx, cluster.Copy{State: "stopped", Note: "there is no primary: " + why}); err != nil {
		return err
	}
	c.setDegraded(fmt.Sprintf("there is no primary: %s, or accept the loss of all writes that %s lacks (its last write: %s) with: paceline node attribute %s set %s %s --until-reboot",
		why, c.self, value, c.self, AcceptLoss, c.s.resource))
	if taken, err := c.takeConsent(ctx, c.self, AcceptLoss); !taken {
		return err
	}
	gone := c.record.Copies
	if err := c.commit(ctx, func(n *Record) { n.Copies = []string{c.self} }); err != nil {
		return err
	}
	if err := c.r.dropFloor(ctx, c.s, c.record.System, 0); err != nil {
		return err
	}
	c.log.Warn("an operator accepted data loss: writes that only these nodes had are discarded", "nodes", gone, "last write here", value)
	return nil
}

// reportReplica publishes the state of a streaming replica.
func (c *controller) reportReplica(ctx context.Context) error {
	value, err := c.db.value(ctx, `select case when pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn() then 0
		else greatest(0, coalesce(extract(epoch from now() - pg_last_xact_replay_timestamp()), 0)) end::int`)
	if err != nil {
		return err
	}
	seconds, err := strconv.Atoi(value)
	if err != nil {
		return err
	}
	now := cluster.Copy{State: "async", Lag: time.Duration(seconds) * time.Second}
	switch {
	case c.record.isStandby() && c.record.Has(c.self):
		now.Note = "standby of " + c.standby.last.primary.host
	case c.record.isStandby():
		now.Note = "catching up with " + c.standby.last.primary.host
	case c.follower.ineligible == "":
		now.State = "sync"
		if missing := c.follower.missingSlots; len(missing) > 0 {
			now.Note = cluster.LacksSlots + strings.Join(missing[:min(len(missing), findingsMax)], " ")
		}
	}
	c.follower.evidence.lagSeconds = int(roundLag(now.Lag).Seconds())
	return c.reportCopy(ctx, now)
}

// BeginAnew is the transient node attribute with which the operator abandons a database, and has a new one initialized in that node's empty
// directory. It names the resource.
const BeginAnew = "begin-anew"

// handleNoSource handles an instance that has no data and no primary to clone from. That is normal for a short time.
func (c *controller) handleNoSource(ctx context.Context) error {
	if c.noSourceSince.IsZero() {
		c.noSourceSince = time.Now()
	}
	if time.Since(c.noSourceSince) < noPrimaryAfter {
		return nil
	}
	why := fmt.Sprintf("%s has no data, and there is no primary to clone from: the complete data was last on %s", c.self, strings.Join(c.record.Copies, " and "))
	if c.record.isStandby() {
		why = c.self + " has no data, and " + cmp.Or(c.standby.last.why, "receives none from another site")
	}
	if err := c.reportCopy(ctx, cluster.Copy{State: "stopped", Note: why}); err != nil {
		return err
	}
	c.setDegraded(fmt.Sprintf("%s. Restore the data there (is a disk not mounted?); if it is permanently lost, initialize a new, empty database on this node: paceline "+
		"node attribute %s set %s %s --until-reboot",
		why, c.self, BeginAnew, c.s.resource))
	consent, err := c.r.c.Host.Attribute(ctx, c.self, BeginAnew)
	if err != nil || consent != c.s.resource {
		return err
	}
	s := c.s
	if l, _, err := s.examineData(ctx); err != nil || !l.Empty {
		return errors.Join(err, fmt.Errorf("cannot initialize a new database: %s is not empty", s.datadir))
	}
	if err := c.r.c.Host.SetTransient(ctx, c.self, BeginAnew, ""); err != nil { // it is valid once
		return err
	}
	c.log.Warn("an operator abandoned the database: initializing a new one", "system", c.record.System, "nodes that had it", c.record.Copies)
	return c.commit(ctx, func(n *Record) { *n = Record{Version: n.Version, Primary: c.self} })
}

// source is a primary to replicate from.
type source struct {
	name, host string
	as, slot   string // the replica's application name there, and its slot, if any
}

// source returns the primary, of this site or of another; false while there is none to follow.
func (c *controller) source(state cluster.State) (source, bool) {
	if host := c.standby.last.primary.host; c.record.isStandby() {
		return source{name: host, host: host, as: standbyName(c.self)}, host != ""
	}
	primary := c.record.Primary
	host, err := addressOf(state, primary)
	return source{primary, host, c.self, slot(c.self)}, err == nil && primary != c.self && isReachable(state, primary) && c.record.Quorum != quorumSealed
}

// replicaSettings returns the settings for replicating from a source; the zero value means no upstream.
func (c *controller) replicaSettings(from source) settings {
	s := c.s
	if from.host != "" {
		s.upstream, s.slot = c.r.conninfo(s, from.host, from.as), from.slot
	}
	return s
}

// setUpstream points the running replica at a primary.
func (c *controller) setUpstream(ctx context.Context, from source) error {
	want := c.replicaSettings(from).upstream
	row, err := c.db.row(ctx, 2, "select current_setting('primary_conninfo'), current_setting('primary_slot_name')")
	if err != nil || row[0] == want && row[1] == from.slot {
		return err
	}
	c.log.Info("the replica now follows a different primary", "primary", from.name)
	c.follower.since, c.follower.progressAt = time.Now(), time.Now()
	return c.r.follow(ctx, c.s, c.db, want, from.slot)
}

// halt stops the server before its data is changed, and records that it is not expected to run.
func (c *controller) halt(ctx context.Context) error {
	if err := c.checkManaged(c.r.clusterState()); err != nil {
		return err
	}
	if err := c.reportUnavailable(ctx, "stopped", ""); err != nil {
		return err
	}
	c.disconnect()
	if err := c.r.notes.Save(c.s.resource, instanceState{}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, upMax)
	defer cancel()
	return supervisor.Err(c.r.stopServer(ctx, c.s))
}
