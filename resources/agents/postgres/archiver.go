package postgres

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/clock"

	"golang.org/x/sys/unix"
)

// PostgreSQL archives only on a primary, and only what that server wrote. So the agent archives what a former primary has left, and keeps the
// attribute cluster.ArchiveOf on the node until that is done.

const (
	// archiveStallMax is how long a file may wait for the primary's archiver before that is reported.
	archiveStallMax = time.Minute
	// leftoverStallMax is how long a former primary may archive nothing before that is reported, and no longer delays a rewind or a copy.
	leftoverStallMax = 10 * time.Second
	// archiveCommandMax bounds one attempt to archive a file.
	archiveCommandMax = 5 * time.Minute
)

// archiver is the background work on a former primary's files.
type archiver struct {
	cancel   func() // nil until it is started
	wg       sync.WaitGroup
	progress atomic.Pointer[time.Time] // when it began, or last archived a file; nil while it does not run
}

func (a *archiver) stop() {
	if a.cancel != nil {
		a.cancel()
		a.wg.Wait()
	}
}

func (s settings) archiveStatus(name string) string {
	return s.inData("pg_wal", "archive_status", name)
}

// archivedName matches the files that PostgreSQL archives. They need no quoting in a command.
var archivedName = regexp.MustCompile(`^[0-9A-Za-z.]+$`)

// unarchived lists the WAL files that wait for the archiver, oldest first.
func (s settings) unarchived() (names []string) {
	entries, _ := os.ReadDir(s.archiveStatus("")) // without the directory there are none
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".ready"); ok {
			names = append(names, name)
		}
	}
	return names
}

// leftovers lists the unarchived files of the WAL that a copy shares with the primary, up to common. Diverged WAL must stay out of the
// archive. A segment counts unless it is marked as done: a power failure can lose the mark that it is ready.
func (s settings) leftovers(w walFiles, primary trail, common point) (names []string, err error) {
	entries, err := os.ReadDir(w.dir)
	for _, e := range entries {
		name := e.Name()
		shared := slices.ContainsFunc(primary.past, func(end point) bool {
			rest, ok := strings.CutPrefix(name, fmt.Sprintf("%08X", end.timeline))
			return ok && end.timeline <= common.timeline && (rest == ".history" || rest < w.suffix(min(end.at, common.at)))
		})
		if shared && archivedName.MatchString(name) && (exists(s.archiveStatus(name+".ready")) || segmentName.MatchString(name) && !exists(s.archiveStatus(name+".done"))) {
			names = append(names, name)
		}
	}
	return names, err
}

// retentionFile is included by the generated file. It keeps a replica from removing the WAL that it has yet to archive.
func (r *Runner) retentionFile(s settings) string { return r.generated(s) + ".retention" }

// retainWAL keeps so many segments, and those that follow up to wal_keep.
func (r *Runner) retainWAL(s settings, segments int) error {
	text := ""
	if segments > 0 && !s.asPrimary {
		text = fmt.Sprintf("wal_keep_size = %d\n", 16*segments+s.walKeepMiB())
	}
	return s.writeNamed(r.retentionFile(s), []byte(text))
}

// markArchive changes this node's attribute cluster.ArchiveOf, if it has the value from.
func (r *Runner) markArchive(ctx context.Context, s settings, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	self, name := r.clusterState().Self, cluster.ArchiveOf+s.resource
	if value, err := r.c.Host.Attribute(ctx, self, name); err != nil || value != from {
		return err
	}
	return r.c.Host.SetPermanent(ctx, self, name, to)
}

// openArchive records whether this primary archives its WAL.
func (c *controller) openArchive(ctx context.Context) error {
	value, err := c.db.value(ctx, "show archive_mode")
	if err != nil {
		return err
	}
	if !c.leader.ready { // the server archives its own leftovers; it applies this at its next reload
		c.logFailure(ctx, c.r.retainWAL(c.s, 0))
	}
	if c.leader.archives = value != "off"; c.leader.archives {
		return c.r.markArchive(ctx, c.s, "", cluster.ArchiveOpen)
	}
	return c.r.markArchive(ctx, c.s, cluster.ArchiveOpen, "")
}

func (c *controller) isArchiveStalled() bool {
	if at := c.archiver.progress.Load(); at != nil {
		return time.Since(*at) > leftoverStallMax
	}
	return c.leader.archives && slices.ContainsFunc(c.s.unarchived(), func(name string) bool {
		info, err := os.Stat(c.s.archiveStatus(name + ".ready"))
		return err == nil && time.Since(info.ModTime()) > archiveStallMax
	})
}

// archiveLeftovers starts the archiver, once, for the files that lead to the primary's timeline.
func (c *controller) archiveLeftovers(ctx context.Context, w walFiles, primary trail, common point) {
	a, s := &c.archiver, c.s
	if a.cancel != nil {
		return
	}
	names, err := s.leftovers(w, primary, common)
	if err != nil { // the node keeps its attribute
		return
	}
	ctx, a.cancel = context.WithCancel(ctx)
	a.progress.Store(new(time.Now()))
	a.wg.Go(func() {
		defer a.progress.Store(nil)
		for pause := retryInterval; ; pause = min(2*pause, archiveStallMax/2) {
			owes, err := c.readAttribute(ctx, c.self, cluster.ArchiveOf+s.resource)
			if err == nil && owes == "" { // the files were copied from a primary, or the operator has given them up
				break
			}
			names = slices.DeleteFunc(names, func(name string) bool { return err == nil && ctx.Err() == nil && c.archiveFile(ctx, s, name) })
			if len(names) == 0 && c.r.markArchive(ctx, s, cluster.ArchiveOpen, "") == nil {
				break
			}
			if !clock.Sleep(ctx, pause) {
				return
			}
		}
		if server, ok := postmaster(s.datadir); ok && c.r.retainWAL(s, 0) == nil {
			_ = server.Signal(unix.SIGHUP) // it may have ended by now
		}
	})
}

// archiveFile runs archive_command, and reports whether the file is archived or its loss is recorded.
func (c *controller) archiveFile(ctx context.Context, s settings, name string) bool {
	ready, done := s.archiveStatus(name+".ready"), s.archiveStatus(name+".done")
	if exists(done) || !exists(s.inData("pg_wal", name)) {
		return exists(done) || c.r.markArchive(ctx, s, cluster.ArchiveOpen, cluster.ArchiveGap) == nil
	}
	ctx, cancel := context.WithTimeout(ctx, archiveCommandMax)
	defer cancel()
	mode, _ := s.configured(ctx, c.r.generated(s), "archive_mode") // after a failure there is another attempt
	command, _ := s.configured(ctx, c.r.generated(s), "archive_command")
	if mode != "on" || command == "" { // with always, the server does it
		return mode == "off"
	}
	if err := s.shell(ctx, strings.NewReplacer("%%", "%", "%f", name, "%p", "pg_wal/"+name).Replace(command)); err != nil {
		_ = s.appendLog(fmt.Sprintf("paceline: archive_command failed for %s: %v\n", name, err)) // status reports the stall
		return false
	}
	c.archiver.progress.Store(new(time.Now()))
	return s.write(done, nil, 0o600) == nil && s.removeAll(ready) == nil
}

// releaseWAL reports whether the local WAL may be replaced: not while the archiver makes progress. What is left is recorded as a gap.
func (c *controller) releaseWAL(ctx context.Context) (bool, error) {
	if c.archiver.progress.Load() != nil && !c.isArchiveStalled() {
		return false, nil
	}
	c.archiver.stop()
	c.archiver.cancel = nil
	err := c.r.markArchive(ctx, c.s, cluster.ArchiveOpen, cluster.ArchiveGap)
	return err == nil, err
}
