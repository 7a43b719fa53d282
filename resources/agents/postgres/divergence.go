package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/resources/cluster"

	"golang.org/x/sys/unix"
)

// A server starts without a primary to stream from. It gets one only after its WAL was compared with the primary's.

const (
	// promotionGrace is how long a primary may be unreachable before that is an error: a promotion may be in progress.
	promotionGrace = 3 * time.Second
	// restartAfter is how long a replica that could follow makes no progress before it is restarted, once: it may be waiting for a timeline
	// that was abandoned.
	restartAfter = 10 * time.Second
	// comparedBytes is how much WAL is compared with the primary's.
	comparedBytes = 2048
)

// primary is a connection to the primary, with its WAL history.
type primary struct {
	source
	db    *db
	trail trail
}

// connectPrimary connects to a source, and fails unless it is the primary of this database. The caller closes the connection.
func (c *controller) connectPrimary(ctx context.Context, from source) (*primary, error) {
	d, err := c.s.connectRemote(ctx, from.host, c.r.password(c.s), forBoth)
	if sqlState(err) == tooManyConnections { // clients may use up either kind of connection
		d, err = c.s.connectRemote(ctx, from.host, c.r.password(c.s), forSQL)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the primary on %s: %w", from.name, err)
	}
	p := &primary{source: from, db: d}
	if err := p.identify(ctx, c.record.System); err != nil {
		d.close()
		return nil, fmt.Errorf("the server on %s: %w", from.name, err)
	}
	return p, nil
}

func (p *primary) identify(ctx context.Context, system string) error {
	row, err := p.db.row(ctx, 2, "select system_identifier::text, pg_is_in_recovery() from pg_control_system()")
	if err != nil {
		return err
	}
	signed, err := strconv.ParseInt(row[0], 10, 64) // SQL has no unsigned type
	switch theirs := strconv.FormatUint(uint64(signed), 10); {
	case err != nil:
		return err
	case theirs != system:
		return fmt.Errorf("it has a different database (system identifier %s)", theirs)
	case row[1] == "t":
		return errors.New("it is not the primary yet")
	}
	if p.trail.point, err = flushPosition(ctx, p.db); err != nil {
		return err
	}
	text, err := p.history(ctx, p.trail.timeline)
	p.trail.past = parseHistory(text)
	return err
}

// flushPosition returns where the WAL of a primary ends.
func flushPosition(ctx context.Context, d *db) (point, error) {
	row, err := d.row(ctx, 2, "select substr(pg_walfile_name(at), 1, 8), at from pg_current_wal_flush_lsn() at")
	if err != nil {
		return point{}, err
	}
	timeline, err := strconv.ParseUint(row[0], 16, 31)
	at, err1 := ParseLSN(row[1])
	return point{int(timeline), at}, errors.Join(err, err1)
}

// history returns the primary's history file of a timeline; "" if it has none.
func (p *primary) history(ctx context.Context, timeline int) (string, error) {
	b, err := p.read(ctx, fmt.Sprintf("%08X.history", timeline), 0, 1<<24)
	return string(b), err
}

// read returns part of a file in the primary's pg_wal; nothing if it is missing.
func (p *primary) read(ctx context.Context, name string, offset, length LSN) ([]byte, error) {
	value, err := p.db.value(ctx, fmt.Sprintf("select encode(pg_read_binary_file(%s, %d, %d, true), 'hex')", quote("pg_wal/"+name), offset, length))
	if err != nil {
		return nil, err
	}
	return hex.DecodeString(value)
}

// list returns the entries of a directory of the primary.
func (p *primary) list(ctx context.Context, dir string) ([]string, error) {
	rows, err := p.db.rows(ctx, "select pg_ls_dir("+quote(dir)+", true, false)")
	return slices.Concat(rows...), err
}

// compare relates a copy to the primary. Two promotions can have the same number and position, for example with pg_ctl promote: so the last
// WAL that the histories have in common is compared as well, if both still have it.
func (p *primary) compare(ctx context.Context, w walFiles, own onDisk) (relation, point, error) {
	if own.next < own.at && own.timeline == p.trail.timeline { // pg_rewind notes a position that the primary may not have flushed yet
		own.at = max(own.next, min(own.at, p.trail.at))
	}
	r, common := relate(own.trail, p.trail)
	end := min(common.at, own.next)
	if r == unrelated || end%w.segment == 0 { // the rest of a switched segment may not have arrived
		return r, common, nil
	}
	length := min(comparedBytes, (end-1)%w.page+1)
	from := end - length
	here := w.read(own.trail, from, length)
	if len(bytes.Trim(here, "\x00")) == 0 {
		return r, common, nil
	}
	for _, name := range w.names(p.trail, from) {
		there, err := p.read(ctx, name, from%w.segment, length)
		if err != nil {
			return r, common, err
		}
		if len(there) == len(here) {
			if !bytes.Equal(here, there) {
				r = unrelated
			}
			break
		}
	}
	return r, common, nil
}

// hasSegment reports whether the primary still has the WAL segment with a position.
func (p *primary) hasSegment(ctx context.Context, w walFiles, at LSN) (bool, error) {
	names, err := p.list(ctx, "pg_wal")
	return at >= p.trail.at || slices.ContainsFunc(names, func(n string) bool { return len(n) == 24 && strings.HasSuffix(n, w.suffix(at)) }), err
}

// localWAL returns the local server's WAL. Until it has followed a primary, its files may hold more than it has replayed.
func (c *controller) localWAL(ctx context.Context) (onDisk, error) {
	f := &c.follower
	if c.db == nil {
		return c.s.onDisk(ctx)
	}
	t, err := c.s.serverTrail(ctx)
	if err != nil || f.trusted {
		return onDisk{t, t.at}, err
	}
	if f.disk.timeline == 0 {
		if f.disk, err = c.s.onDisk(ctx); err != nil {
			return onDisk{}, err
		}
	}
	if t.before(f.disk.point) && f.disk.next == f.disk.at {
		if t.point != f.replaying {
			f.replaying, f.replayed = t.point, time.Now()
		}
		return f.disk, nil
	}
	f.replaying = point{}
	return onDisk{t, t.at}, nil
}

// checkDivergence compares the local WAL with the primary's, then follows, rewinds or re-clones. The server may not accept connections yet.
func (c *controller) checkDivergence(ctx context.Context, state cluster.State, from source, streaming bool) (time.Duration, error) {
	f := &c.follower
	f.checkedAt = time.Now()
	own, err := c.localWAL(ctx) // before the primary's position, which it must not exceed
	if err != nil {
		return 0, err
	}
	p, err := c.connectPrimary(ctx, from)
	switch {
	case err == nil:
		defer p.db.close()
	case c.db != nil && !c.record.isStandby() && !c.hasPrimary(state):
		return c.orphanInterval(), c.handleNoPrimary(ctx, state)
	case streaming || time.Since(f.since) < promotionGrace:
		return busyInterval, nil
	default:
		return 0, errors.Join(err, c.reportStopped(ctx))
	}
	f.orphan = time.Time{}
	if wait, done, err := c.repair(ctx, state, p, own, streaming); done || err != nil {
		return wait, err
	}
	if streaming {
		f.trusted, f.verified = true, from.host
		return 0, c.dropStaleFloor(ctx, p)
	}
	stalled := time.Since(f.progressAt)
	if pinned := c.pinnedTimeline(); pinned != 0 && pinned != p.trail.timeline || stalled > restartAfter && f.trusted && c.restarted != p.trail.timeline && own.timeline != p.trail.timeline {
		return busyInterval, c.restartOn(ctx, p)
	}
	if c.db == nil {
		return pollInterval, errors.Join(c.setUpstreamInFile(from), c.reportStopped(ctx))
	}
	if !f.trusted {
		f.trusted, f.since, f.progressAt = true, time.Now(), time.Now()
		return 0, nil
	}
	if stalled > 10*driftAfter {
		c.setDegraded(fmt.Sprintf("the replica receives no WAL from %s: %s", from.name, lastLogError(c.s.log)))
	}
	if stalled < promotionGrace {
		return 2 * busyInterval, c.reportStopped(ctx)
	}
	return pollInterval, c.reportStopped(ctx)
}

// repair rewinds or re-clones a copy that cannot follow the primary. done is false if it can follow.
func (c *controller) repair(ctx context.Context, state cluster.State, p *primary, own onDisk, streaming bool) (wait time.Duration, done bool, err error) {
	f := &c.follower
	control, err := c.s.control(ctx)
	if err != nil {
		return 0, false, err
	}
	w, err := c.s.walFiles(control)
	if err != nil {
		return 0, false, err
	}
	r, common, err := p.compare(ctx, w, own)
	if err != nil {
		return 0, false, err
	}
	if r != unrelated {
		c.archiveLeftovers(ctx, w, p.trail, common)
	}
	if own.next != f.next || f.progressAt.IsZero() {
		f.next, f.progressAt = own.next, time.Now()
	}
	why := "its WAL has diverged from the primary's, and pg_rewind cannot find the point of divergence"
	switch {
	case c.db == nil && f.recovery.isStuck(c.s.datadir):
		r, why = unrelated, "it cannot complete its recovery: the WAL that it needs does not arrive"
	case r == ancestor && !streaming && c.recloneRequested(ctx) && c.checkManaged(state) == nil:
		why = requestedByOperator
	case r == ancestor:
		// A replica that makes progress gets its WAL from the archive.
		if streaming || f.recovery.isCatchingUp(f.checkedAt, f.progressAt, restoreProcess(c.s.datadir) != 0) {
			return 0, false, nil
		}
		// After a restart, it first replays the WAL that it has, which a query or recovery_min_apply_delay may hold up.
		if kept, err := p.hasSegment(ctx, w, max(own.next, f.disk.next)); kept || err != nil {
			return 0, false, err
		}
		if c.suspendRestore(ctx, false) && c.s.hasArchive(ctx) {
			f.resumedAt = time.Now()
		}
		if f.checkedAt.Sub(f.resumedAt) < restartAfter { // the server tries the archive after wal_retrieve_retry_interval
			return 0, false, nil
		}
		if c.s.noArchive {
			c.s.noArchive, c.needsArchive = false, true
			return 0, true, c.halt(ctx)
		}
		why = "the primary no longer has the WAL that the replica needs"
	default:
		f.trusted, f.verified = false, ""
		if c.db != nil { // it must not confirm writes in the meantime
			if err := c.setUpstream(ctx, source{}); err != nil {
				return 0, true, err
			}
		}
	}
	if err := c.checkManaged(state); err != nil {
		c.setDegraded(fmt.Sprintf("the replica cannot follow %s and must be rewound or re-cloned: %v", p.name, err))
		return pollInterval, true, c.reportStopped(ctx)
	}
	// pg_rewind undoes only what was replayed, and needs consistent data, so wait for a server that has the WAL to get there.
	if r == diverged && (c.db == nil || f.replaying != point{}) && !c.recloneRequested(ctx) {
		if own.next == own.at && (c.db == nil || time.Since(f.replayed) < restartAfter) {
			return 2 * busyInterval, true, c.reportStopped(ctx)
		}
		r, why = unrelated, "it has writes that the primary lacks, and cannot complete its recovery"
	}
	if r == diverged && c.copier.rewound != common && !c.recloneRequested(ctx) {
		wait, err = c.rewind(ctx, state, p, common, own.at)
		return wait, true, err
	}
	if r != ancestor {
		c.copier.divergedRange = [2]LSN{common.at, own.at}
	}
	wait, err = c.reclone(ctx, state, why)
	return wait, true, err
}

// dropStaleFloor removes a floor that a primary of an earlier release has left behind, after an operator accepted a loss there. It also
// restores the log's lineage, which such a release drops whenever it writes the marks.
func (c *controller) dropStaleFloor(ctx context.Context, p *primary) error {
	return c.r.updateMarks(ctx, c.s, c.record.System, func(m *marks) error {
		if !c.record.isStandby() {
			m.raise(p.trail, point{})
			m.log = cmp.Or(m.log, c.r.c.Host.LogLineage())
		}
		return nil
	})
}

// pinnedTimeline returns the only timeline that the local server follows; 0: the latest.
func (c *controller) pinnedTimeline() int {
	a, _ := c.r.loadState(c.s)
	return a.Timeline
}

// restartOn restarts the replica with the primary's timeline history.
func (c *controller) restartOn(ctx context.Context, p *primary) error {
	if err := c.halt(ctx); err != nil {
		return err
	}
	c.restarted = p.trail.timeline
	c.log.Info("restarting the replica to follow the primary's timeline", "timeline", p.trail.timeline)
	for n := 2; n <= p.trail.timeline; n++ {
		if n < p.trail.timeline && exists(c.s.historyFile(n)) {
			continue
		}
		text, err := p.history(ctx, n)
		if err == nil && text != "" {
			err = c.s.write(c.s.historyFile(n), []byte(text), 0o600)
		}
		if err != nil {
			return err
		}
	}
	s := c.replicaSettings(p.source)
	s.timeline = p.trail.timeline
	return c.startReplica(ctx, s)
}

// setUpstreamInFile configures a primary for a server that accepts no connections until it has more WAL, as after a rewind.
func (c *controller) setUpstreamInFile(from source) error {
	if c.follower.fileUpstream == from.host {
		return nil
	}
	if err := errors.Join(c.s.resetAutoConf(), c.r.writeUpstream(c.replicaSettings(from))); err != nil {
		return err
	}
	server, ok := postmaster(c.s.datadir)
	if !ok {
		return os.ErrProcessDone
	}
	c.follower.fileUpstream, c.follower.progressAt = from.host, time.Now()
	return server.Signal(unix.SIGHUP)
}

// stepStarting handles a replica that does not accept connections; cause is the connection error.
func (c *controller) stepStarting(ctx context.Context, state cluster.State, cause error) (time.Duration, error) {
	f := &c.follower
	if f.closed.IsZero() {
		f.closed = time.Now()
	}
	if time.Since(f.closed) < driftAfter/2 {
		return busyInterval, nil
	}
	if err := errors.Join(c.reportUnavailable(ctx, "stopped", ""), c.refreshRecord(ctx, 0)); err != nil {
		return 0, err
	}
	if sqlState(cause) != cannotConnectNow {
		return 0, cause
	}
	if time.Since(f.closed) > noPrimaryAfter {
		c.setDegraded("the replica does not accept connections yet: " + lastLogError(c.s.log))
	}
	if control, err := c.s.control(ctx); err != nil || control.crashed() { // crash recovery ends by itself
		return pollInterval, err
	}
	if exists(c.s.unfinishedFile()) {
		if err := c.pollOtherSites(ctx, state, false); err != nil {
			return 0, err
		}
	}
	from, ok := c.source(state)
	if !ok {
		return pollInterval, nil
	}
	if f.since.IsZero() {
		f.since = time.Now()
	}
	return c.checkDivergence(ctx, state, from, false)
}

// isBeyondRepair reports whether a copy whose server does not start has WAL that the primary lacks.
func (c *controller) isBeyondRepair(ctx context.Context, state cluster.State) bool {
	from, ok := c.source(state)
	if !ok || c.record.isStandby() { // only a running server can tell whether another site continues its data
		return false
	}
	own, err := c.s.onDisk(ctx)
	if err != nil {
		return false
	}
	p, err := c.connectPrimary(ctx, from)
	if err != nil {
		return false
	}
	defer p.db.close()
	r, _ := relate(own.trail, p.trail)
	return r != ancestor
}

// launch starts the server as a replica, and returns the timeline to which it is pinned; 0: it follows the latest.
//
// PostgreSQL takes the latest timeline from the archive, too. A crashed primary would replay that on top of its own diverged data, and any
// other diverged copy refuses to start. Both start on their own timeline, or on s.timeline, and can then be compared and rewound.
func (r *Runner) launch(ctx context.Context, s settings, system string) (int, error) {
	if err := s.checkNoServer(); err != nil {
		return 0, err
	}
	if err := errors.Join(s.unskipTimelines(), s.prepare(), s.mark(system)); err != nil {
		return 0, err
	}
	c, err := s.control(ctx)
	if err != nil {
		return 0, err
	}
	timeline := s.timeline
	var first error
	if _, backup := s.backupCheckpoint(); backup || !c.crashed() || !s.hasArchive(ctx) {
		s.timeline = 0
		if first = r.startServer(ctx, s); !errors.Is(first, errEnded) {
			return 0, first
		}
	}
	if s.timeline = timeline; timeline == 0 {
		own, err := s.onDisk(ctx)
		if err != nil {
			return 0, errors.Join(first, err)
		}
		s.timeline = own.timeline
	}
	return s.timeline, r.startServer(ctx, s)
}

// hasArchive reports whether the server may have a restore_command.
func (s settings) hasArchive(ctx context.Context) bool {
	conf, err := s.configFile()
	if err != nil || slices.ContainsFunc(s.server, func(a assignment) bool { return a.name == "restore_command" }) {
		return true
	}
	command, err := s.configured(ctx, conf, "restore_command")
	return err != nil || command != ""
}

// timelineOption is the server option for s.timeline, if any.
func (s settings) timelineOption() []string {
	if s.timeline == 0 {
		return nil
	}
	return []string{"recovery_target_timeline=" + strconv.Itoa(s.timeline)}
}
