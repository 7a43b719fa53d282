package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/clock"

	"golang.org/x/sys/unix"
)

// restoreMarker is a file in the data directory from the decision that a restored backup replaces the database until that is committed. It
// holds the version of the record at the decision: any later change of the record voids the decision.
const restoreMarker = "paceline.restoring"

// restoring reports whether the data directory holds a restored backup that has not become the database or a replica yet.
func (s settings) restoring() bool {
	return exists(s.inData("recovery.signal")) || exists(s.inData(restoreMarker))
}

// restoreFacts are the inputs that decide how a restored backup is used.
type restoreFacts struct {
	promoted  bool     // an instance is the primary
	confirmed bool     // by the operator, or earlier by restoreMarker
	sites     bool     // the database also exists at other sites
	foreign   bool     // the backup is of a different database than the cluster's
	holders   []string // other nodes that have, or may have, data
}

type restoreUse int

const (
	restoreAsReplica  restoreUse = iota // it is a seed: the target is dropped, and the node follows the primary
	restoreAsDatabase                   // it is recovered to its target, and replaces the database
	restoreUndecided                    // replacing the database would discard data
	restoreRefused                      // it is a different database, and the cluster's still exists
)

func (f restoreFacts) use(r Record) restoreUse {
	switch {
	case f.foreign && (f.promoted || f.sites || len(f.holders) > 0):
		return restoreRefused
	case f.promoted:
		return restoreAsReplica
	case f.confirmed:
		return restoreAsDatabase
	case f.sites && (r.System == "" || r.isStandby()), r.System == "" && len(f.holders) > 0:
		return restoreAsReplica
	case f.sites || len(f.holders) > 0:
		return restoreUndecided
	}
	return restoreAsDatabase
}

// handleRestore handles a restored backup before the server starts. busy is false if there is none, or it is used like any other data.
func (c *controller) handleRestore(ctx context.Context, state cluster.State, l Local) (busy bool, err error) {
	if l.Empty || c.housekeeping.setup.value == (cluster.Setup{Empty: true}).String() {
		_ = c.reportSetup(ctx, cluster.Setup{Empty: l.Empty}) // the next step tries again
	}
	if l.System == "" || l.Damaged != "" || !c.s.restoring() {
		return false, nil
	}
	f, err := c.restoreFacts(ctx, state)
	if err != nil {
		return true, err
	}
	f.foreign = c.record.System != "" && c.record.System != l.System
	marker := c.s.inData(restoreMarker)
	switch f.use(c.record) {
	case restoreRefused:
		if f.promoted || f.sites {
			return false, nil
		}
		c.setDegraded(fmt.Sprintf("the backup is of a different database (system identifier %s, expected %s), so it does not replace the data on %s. If that data is not needed, "+
			"stop the resource, empty %s there, and restore again", l.System, c.record.System, strings.Join(f.holders, " and "), c.s.datadir))
		return true, c.reportUnavailable(ctx, "stopped", cluster.RestoreWaits)
	case restoreAsReplica:
		// A recovery that was completed but not adopted has begun a timeline whose number the primary may use too.
		if f.promoted && !exists(c.s.inData("recovery.signal")) {
			if err := c.r.c.Host.SetTransient(ctx, c.self, cluster.RecloneOf+c.s.resource, string(cluster.RecloneBeside)); err != nil {
				return true, err
			}
		}
		return false, c.s.removeAll(marker)
	case restoreUndecided:
		why := fmt.Sprintf("%s holds a restored backup. To recover it to its recovery target and discard all later writes on %s, run: paceline node attribute %[1]s set %[3]s %[4]s --until-reboot",
			c.self, strings.Join(append(f.holders, "all replicas"), " and "), AcceptLoss, c.s.resource)
		c.setDegraded(why)
		return true, c.reportUnavailable(ctx, "stopped", cluster.RestoreWaits)
	}
	consent, err := c.r.c.Host.Attribute(ctx, c.self, AcceptLoss)
	if o := &c.housekeeping; err == nil && consent == c.s.resource && errors.Is(o.restoreFailure, errShortRecovery) {
		o.restoreFailure, o.shortAccepted = nil, true
	}
	if c.housekeeping.restoreFailure != nil { // a recovery can take hours; a restart of the resource tries again
		return true, c.reportUnavailable(ctx, "stopped", cluster.RestoreFailed+c.housekeeping.restoreFailure.Error())
	}
	m, err := c.readMarks(ctx)
	if err != nil {
		return true, err
	}
	if c.housekeeping.shortAccepted || f.foreign || c.record.isStandby() {
		m.floor = point{}
	}
	version := c.record.Version
	if err := c.s.write(marker, []byte(strconv.Itoa(version)), 0o600); err != nil {
		return true, err
	}
	_, err = c.takeConsent(ctx, c.self, AcceptLoss)
	if err := errors.Join(err, c.reportUnavailable(ctx, "copying", cluster.RestoreRuns)); err != nil {
		return true, err
	}
	c.setDegraded("")
	c.log.Warn("recovering a restored backup, which will replace the database")
	if err := c.r.recoverBackup(ctx, c.s, l.System, m.floor); err != nil {
		if ctx.Err() == nil {
			c.housekeeping.restoreFailure = err
			c.setDegraded(cluster.RestoreFailed + err.Error())
		}
		return true, err
	}
	if err := c.refreshRecord(ctx, 0); err != nil || c.record.Version != version {
		return true, err
	}
	gone := others(c.record.Copies, c.self)
	c.recordUpToDate(time.Now())
	if err := c.r.noteReplacement(ctx, c.s, c.record); err != nil {
		return true, err
	}
	if err := c.r.adoptRestored(ctx, c.s, c.self); err != nil {
		return true, err
	}
	removal := c.s.remove(marker)
	c.updateBans(ctx, gone, []string{c.self})
	return true, errors.Join(removal, c.reportUnavailable(ctx, "stopped", ""))
}

func (c *controller) restoreFacts(ctx context.Context, state cluster.State) (restoreFacts, error) {
	f := restoreFacts{sites: len(c.s.otherSites) > 0}
	f.promoted = slices.ContainsFunc(state.Instances, c.isPrimary)
	consent, err := c.r.c.Host.Attribute(ctx, c.self, AcceptLoss)
	if err != nil {
		return f, err
	}
	decided, _ := os.ReadFile(c.s.inData(restoreMarker))
	f.confirmed = consent == c.s.resource || string(decided) == strconv.Itoa(c.record.Version)
	if f.promoted {
		return f, c.expireConsents(ctx, state, c.self)
	}
	for _, n := range state.Nodes {
		if _, found := c.record.Found[n.Name]; n.Name == c.self || !found && !slices.Contains(c.record.Members, n.Name) {
			continue
		}
		text, err := c.r.c.Host.Attribute(ctx, n.Name, cluster.SetupOf+c.s.resource)
		if err != nil {
			return f, err
		}
		if setup, _ := cluster.ParseSetup(text); !setup.Empty || !n.Heard {
			f.holders = append(f.holders, n.Name)
		}
	}
	return f, nil
}

// recoverBackup replays the archive up to the recovery target, and removes the target. Without a target it must reach floor.
// Afterwards the directory is that of a primary that was shut down cleanly.
func (r *Runner) recoverBackup(ctx context.Context, s settings, system string, floor point) error {
	conf, err := s.configFile()
	if err != nil {
		return err
	}
	options, err := r.options(ctx, s, conf, true)
	if err != nil {
		return err
	}
	route, err := r.recoveryOptions(ctx, s, system)
	if err != nil {
		return err
	}
	if err := s.removeAll(s.inData("standby.signal")); err != nil {
		return err
	}
	args := []string{"-D", s.datadir}
	for _, o := range options {
		if !strings.HasPrefix(o, "recovery_target") {
			args = append(args, "-c", o)
		}
	}
	if s.dataVersion() >= 15 {
		route = append(route, "archive_library=")
	}
	for _, o := range append(route, strings.Fields(isolated)...) {
		args = append(args, "-c", o)
	}
	out, failed := s.runRecovery(ctx, args)
	if err := s.appendLog(out); err != nil {
		r.log.Warn("cannot write the recovery's output to the server's log", "res", s.resource, "err", err)
	}
	if failed != nil {
		if _, cause, ok := strings.Cut(out, "FATAL:  "); ok {
			cause, _, _ = strings.Cut(cause, "\n")
			return fmt.Errorf("%s (see %s)", cause, s.log)
		}
		return failed
	}
	if err := r.checkRecovered(ctx, s, floor); err != nil {
		return err
	}
	kept, err := s.autoConf()
	if err != nil {
		return err
	}
	return s.write(s.inData("postgresql.auto.conf"), []byte(kept), 0o600)
}

// isolated are the settings of a server that recovers a backup. It rejects clients, and neither runs subscriptions nor archives its new
// timeline, because the result may be discarded.
const isolated = `hot_standby=off recovery_target_action=promote listen_addresses= unix_socket_directories=. unix_socket_permissions=0 ssl=off
	max_worker_processes=0 autovacuum=off archive_command= synchronous_standby_names= logging_collector=off log_destination=stderr lc_messages=C`

// runRecovery runs a server until its recovery has ended, and returns its log. Unlike single-user mode, a server removes replayed WAL.
func (s settings) runRecovery(ctx context.Context, args []string) (string, error) {
	running, kill := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer kill()
	wg.Go(func() {
		for clock.Sleep(running, busyInterval) {
			server, ok := postmaster(s.datadir)
			switch {
			case ctx.Err() != nil:
				if ok && server.Signal(unix.SIGQUIT) == nil { // it ends its children
					clock.Sleep(running, 2*shutdownAckTimeout)
				}
				kill()
			case ok && pidFile(s.datadir, 8) == "ready" && !exists(s.inData("recovery.signal")):
				_ = server.Signal(unix.SIGINT) // it may have ended by now
			}
		}
	})
	out, err := s.run(running, s.archiveEnv(), "postgres", args...)
	return out, cmp.Or(ctx.Err(), err)
}

var errShortRecovery = errors.New("the archive lacks WAL")

// checkRecovered fails if a recovery was interrupted, or was meant to replay all writes and ended below floor.
func (r *Runner) checkRecovered(ctx context.Context, s settings, floor point) error {
	l, _, err := s.examineData(ctx)
	if err != nil || !l.Clean {
		return cmp.Or(err, errors.New("the server was stopped before it had finished (see "+s.log+")"))
	}
	have, targeted, err := r.recoverySettings(ctx, s)
	if err != nil || targeted || have["recovery_target_timeline"] != "latest" || have["restore_command"] == "" || have["restore_command"] == "false" {
		return err
	}
	// A shutdown checkpoint begins a new segment, which is not archived, and holds no write.
	if offset := floor.at % (1 << 20); offset <= longPageHeader {
		floor.at -= offset
	}
	own, err := s.trailTo(l.Checkpoint)
	for i, end := range own.past { // PostgreSQL copies the history of the target timeline, also if the recovery ended before it
		own.past[i].at = min(end.at, own.past[len(own.past)-1].at)
	}
	if err != nil || (trail{past: own.past}).contains(floor) { // the number of its own timeline may have been used before
		return err
	}
	return fmt.Errorf("%w: the recovery did not reach %v, where the database had been. To use the result anyway and discard the later writes, run `paceline node "+
		"attribute %s set %s %s --until-reboot`, and promote the resource when status no longer shows the recovery", errShortRecovery, floor, r.clusterState().Self, AcceptLoss, s.resource)
}

// recoverySettings returns the settings that direct a recovery, and whether they name a target.
func (r *Runner) recoverySettings(ctx context.Context, s settings) (have map[string]string, targeted bool, err error) {
	have = map[string]string{}
	for _, name := range append([]string{"restore_command", "archive_mode", "recovery_target_timeline"}, recoveryTargets...) {
		if have[name], err = s.configured(ctx, r.generated(s), name); err != nil {
			return nil, false, err
		}
	}
	return have, slices.ContainsFunc(recoveryTargets, func(name string) bool { return have[name] != "" }), nil
}

// errNoArchive keeps a recovery from ending with the backup's own WAL while an archive has later writes.
var errNoArchive = errors.New("the database archives its WAL, but no restore_command reads the archive: restore with --archive, or add restore_command to the settings " +
	"parameter; restore_command=false discards all writes after the backup")

// recoveryOptions returns the settings for a recovery's WAL source and timeline, where the configuration leaves them open.
func (r *Runner) recoveryOptions(ctx context.Context, s settings, system string) (route []string, err error) {
	if !exists(s.inData("recovery.signal")) { // it is recovered already
		return nil, nil
	}
	if err := s.unskipTimelines(); err != nil { // of an attempt that failed
		return nil, err
	}
	have, targeted, err := r.recoverySettings(ctx, s)
	if err != nil {
		return nil, err
	}
	if have["restore_command"] == "" {
		if have["archive_mode"] != "off" {
			return nil, errNoArchive
		}
		return []string{"restore_command=false"}, nil // PostgreSQL insists on one, also for a backup that has all its WAL
	}
	if have["restore_command"] == "false" && have["archive_mode"] != "off" {
		return r.avoidArchivedTimelines(ctx, s, system, have["recovery_target_timeline"])
	}
	// A recovery that misses its target fails by itself.
	if have["restore_command"] != "false" && !targeted {
		if err := s.probeArchive(ctx, have["restore_command"]); err != nil {
			return nil, err
		}
	}
	if have["recovery_target_timeline"] != "latest" {
		return nil, nil
	}
	for _, layout := range []string{"2006-01-02 15:04:05Z07", "2006-01-02 15:04:05Z07:00"} {
		if target, err := time.Parse(layout, have["recovery_target_time"]); err == nil {
			read, cancel := context.WithTimeout(ctx, sqlMax)
			earlier, err := r.replacements(read, s, system)
			cancel()
			if timeline := earlier.timelineAt(target); timeline != 0 {
				route = []string{"recovery_target_timeline=" + strconv.Itoa(timeline)}
			}
			return route, err
		}
	}
	return nil, nil
}

// avoidArchivedTimelines makes a recovery that does not read the archive end on a timeline that the cluster has not used. It would otherwise
// take the one after the backup's, and archive its files under names that are taken. target is the value of recovery_target_timeline.
func (r *Runner) avoidArchivedTimelines(ctx context.Context, s settings, system, target string) (route []string, err error) {
	c, err := s.control(ctx)
	if err != nil {
		return nil, err
	}
	read, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	m, err := r.marks(read, s, system)
	if err != nil {
		return nil, err
	}
	latest := slices.Max(append(s.timelines(), c.checkpoint().timeline))
	if target == "latest" { // that would be a skipped one
		route = []string{"recovery_target_timeline=" + strconv.Itoa(latest)}
	}
	return route, s.skipTimelines(latest, m.highest+1)
}

func (s settings) appendLog(text string) error {
	f, err := s.openLog()
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}
