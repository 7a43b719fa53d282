package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/agents/process"
	"paceline/resources/host/clock"
	"paceline/resources/host/logfile"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"

	"golang.org/x/sys/unix"
)

const (
	// blockAllWrites is a value of synchronous_standby_names that matches no replica.
	blockAllWrites = `FIRST 1 ("- nobody -")`
	// upMax bounds the wait for a starting server. The controller waits for one that replays for longer.
	upMax = 20 * time.Second
	// fastPoll is the polling interval for changes that take tens of milliseconds.
	fastPoll = 10 * time.Millisecond
)

// formatSyncNames returns a synchronous_standby_names in which all replicas must acknowledge.
func formatSyncNames(names []string, alone bool) string {
	if len(names) == 0 {
		if alone {
			return ""
		}
		return blockAllWrites
	}
	quoted := make([]string, len(names))
	for i, n := range names {
		quoted[i] = `"` + strings.ReplaceAll(n, `"`, `""`) + `"`
	}
	return fmt.Sprintf("FIRST %d (%s)", len(names), strings.Join(quoted, ", "))
}

// formatQuorum returns a synchronous_standby_names in which all replicas but one must acknowledge.
func formatQuorum(names []string) string {
	_, list, _ := strings.Cut(formatSyncNames(names, false), "(")
	return fmt.Sprintf("ANY %d (%s", len(names)-1, list)
}

// parseSyncNames is the inverse of formatSyncNames. ours is false for any other text.
func parseSyncNames(text string) (names []string, alone, ours bool) {
	if text == "" {
		return nil, true, true
	}
	if text == blockAllWrites {
		return nil, false, true
	}
	for _, m := range quotedName.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.ReplaceAll(m[1], `""`, `"`))
	}
	return names, false, formatSyncNames(names, false) == text
}

var quotedName = regexp.MustCompile(`"((?:[^"]|"")*)"`)

// processRequest builds a request to the process agent that runs the server.
func (r *Runner) processRequest(s settings, operation string, budget time.Duration) resources.Request {
	return resources.Request{Agent: process.Agent, Resource: s.resource, Operation: operation, Timeout: budget, Params: map[string]string{
		"command": filepath.Join(s.bindir, "postgres"), "user": s.owner, "stop_signal": "INT", "kill_mode": "mixed",
		"state": filepath.Join(r.dir, s.resource+".process.json"),
	}}
}

// isRunning reports whether the server's process is running.
func (r *Runner) isRunning(ctx context.Context, s settings) bool {
	return r.server.Run(ctx, r.processRequest(s, resources.Monitor, time.Second)).Code == resources.OK
}

// tenthOfWALDisk is in MiB.
func (s settings) tenthOfWALDisk() int64 {
	var st unix.Statfs_t
	if err := unix.Statfs(nearest(s.inData("pg_wal")), &st); err != nil {
		return 0
	}
	return int64(st.Blocks * uint64(st.Bsize) >> 20 / 10)
}

func exists(path string) bool { return statefile.Exists(path) }

// startServer starts the server, as a replica unless s.asPrimary. It returns when the server accepts connections, or is still replaying.
func (r *Runner) startServer(ctx context.Context, s settings) error {
	if err := s.checkNoServer(); err != nil {
		return err
	}
	if err := s.checkTablespaces(); err != nil {
		return err
	}
	conf, err := s.configFile()
	if err != nil {
		return err
	}
	native.Doing(ctx, "reading the PostgreSQL configuration")
	options, err := r.options(ctx, s, conf, !s.asPrimary)
	if err != nil {
		return err
	}
	_, err = r.writeSuspension(s, s.ownWALOnly)
	if err := errors.Join(err, s.updateStandbySignal(), s.resetAutoConf(), r.writeUpstream(s), r.retainWAL(s, len(s.unarchived()))); err != nil {
		return fmt.Errorf("configure the server as a replica: %w", err)
	}
	// A copy of the data brings along the lock of a socket in it, with a process ID of another node.
	for _, name := range []string{"recovery.signal", fmt.Sprintf(".s.PGSQL.%d.lock", s.port)} {
		if err := s.remove(s.inData(name)); statefile.IsFailure(err) {
			return err
		}
	}
	req := r.processRequest(s, resources.Start, upMax)
	req.Params["args"] = "-D " + process.Quote(s.datadir)
	for _, o := range append(options, s.timelineOption()...) {
		req.Params["args"] += " -c " + process.Quote(o)
	}
	log, err := s.openLog()
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()   // nothing is written through it
	req.Params["log_file"] = pathOf(log) // the process agent opens it as root
	hba, err := s.configured(ctx, r.generated(s), "hba_file")
	if err != nil {
		return err
	}
	undo, err := s.updateHBA(hba)
	if err != nil {
		return err
	}
	start := func() error {
		native.Doing(ctx, "starting PostgreSQL")
		if res := r.server.Run(ctx, req); res.Code != resources.OK {
			return fmt.Errorf("%w: %s", errEnded, res.Reason)
		}
		return r.awaitUp(ctx, s)
	}
	if err = start(); errors.Is(err, errEnded) && undo != nil && undo() == nil { // the controller checks the new rules, and reports them
		return start()
	}
	return err
}

// restartServer restarts the server during an operation.
func (r *Runner) restartServer(ctx context.Context, s settings) error {
	s.bindir, _ = s.findBinaries(s.dataVersion())
	if err := supervisor.Err(r.stopServer(ctx, s)); err != nil {
		return err
	}
	if err := s.unskipTimelines(); err != nil {
		return err
	}
	return r.startServer(ctx, s)
}

var errEnded = errors.New("PostgreSQL exited")

// awaitUp waits until the server accepts connections.
func (r *Runner) awaitUp(ctx context.Context, s settings) error {
	ctx, cancel := context.WithTimeout(ctx, upMax)
	defer cancel()
	native.Doing(ctx, "waiting for PostgreSQL to accept connections")
	for began := time.Now(); ; {
		d, err := s.connectLocal(ctx, forSQL)
		if err == nil {
			d.close()
			return nil
		}
		if sqlState(err) == cannotConnectNow && !s.asPrimary && time.Since(began) > promotionGrace {
			return nil // it may need WAL from the primary, which the controller arranges
		}
		if !r.isRunning(ctx, s) {
			return fmt.Errorf("%w: %s (see %s)", errEnded, lastLogError(s.log), s.log)
		}
		if !clock.Sleep(ctx, max(fastPoll, time.Since(began)/10)) { // each attempt costs a process and a line in the log
			return nil // it is still replaying
		}
	}
}

// openLog opens the server's log for appending, and creates it if necessary.
func (s settings) openLog() (log *os.File, err error) {
	err = s.atNamed(s.log, true, func(path string, flags int) error {
		if log, err = os.OpenFile(path, flags|os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o640); err != nil || flags == 0 {
			return err
		}
		var st unix.Stat_t
		if err = unix.Fstat(int(log.Fd()), &st); err == nil && st.Nlink != 1 {
			err = errors.New("it has several hard links: remove it")
		}
		if err == nil {
			err = log.Chown(s.uid, s.gid)
		}
		if err != nil {
			return errors.Join(err, log.Close())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("open the server's log: %w", err)
	}
	return log, nil
}

// lastLogError returns the last error in the server's log, ignoring connections refused during startup.
func lastLogError(path string) string {
	end, _, err := logfile.Tail(path, 8192)
	if err != nil {
		return err.Error()
	}
	message := ""
	for line := range strings.Lines(string(end)) {
		if strings.Contains(line, "LOG:  starting PostgreSQL") {
			message = "" // they were an earlier server's
		}
		for _, level := range []string{"FATAL:  ", "PANIC:  ", "ERROR:  "} {
			if _, text, ok := strings.Cut(line, level); ok && !strings.HasPrefix(text, "the database system is ") {
				message = strings.TrimSpace(text)
			}
		}
	}
	return cmp.Or(message, "its log shows no error")
}
