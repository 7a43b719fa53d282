package postgres

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"paceline/resources/cluster"
)

const (
	// recloneRetry is the pause after a copy that failed; the old data serves in the meantime.
	recloneRetry = 5 * time.Second
	// requestPause is the polling interval for the operator's re-clone request.
	requestPause = 2 * time.Second
	// copyReserve is how many bytes a copy needs beyond the data, for the WAL that is written meanwhile.
	copyReserve = 96 << 20

	requestedByOperator = "an operator requested it"
)

// copier is the controller's state for re-cloning.
type copier struct {
	failure       error // of the last attempt
	failed        time.Time
	diskFilled    bool      // the disk filled up during an attempt
	rewound       point     // the fork for which pg_rewind failed
	divergedRange [2]LSN    // the range of WAL that the primary lacks
	requestReadAt time.Time // when request was last read
	request       cluster.Reclone
}

// checkManaged fails while the agent must not stop the server or change its data on its own.
func (c *controller) checkManaged(state cluster.State) error {
	if !state.Fresh {
		return &stateUnavailableError{errors.New("the cluster's state is unknown")}
	}
	if slices.ContainsFunc(state.Instances, func(i cluster.Instance) bool { return i.Node == c.self && i.Of(c.s.resource) && i.Unmanaged }) ||
		slices.ContainsFunc(state.Nodes, func(n cluster.Node) bool { return n.Name == c.self && n.State == "maintenance" }) {
		return errUnmanaged
	}
	return nil
}

var errUnmanaged = errors.New("nothing is changed while the resource is unmanaged or in maintenance")

// recloneRequested reports whether the operator has requested a re-clone of this node.
func (c *controller) recloneRequested(ctx context.Context) bool {
	k := &c.copier
	if time.Since(k.requestReadAt) > requestPause {
		if text, err := c.readAttribute(ctx, c.self, cluster.RecloneOf+c.s.resource); err == nil {
			k.request, k.requestReadAt = cluster.Reclone(text), time.Now()
		}
	}
	return k.request == cluster.RecloneBeside || k.request == cluster.RecloneErase
}

// clearRecloneRequest removes the operator's request.
func (c *controller) clearRecloneRequest(ctx context.Context) error {
	if !c.recloneRequested(ctx) {
		return nil
	}
	c.copier.request = ""
	return c.r.c.Host.SetTransient(ctx, c.self, cluster.RecloneOf+c.s.resource, "")
}

// reclone replaces the local data with a copy of the primary's. A server that runs is stopped only when the copy can begin.
func (c *controller) reclone(ctx context.Context, state cluster.State, why string) (time.Duration, error) {
	k, s := &c.copier, c.s
	if err := c.checkManaged(state); err != nil {
		return 0, err
	}
	l, _, err := s.examineData(ctx)
	if err != nil {
		return 0, err
	}
	worthless := l.Empty || exists(s.unfinishedFile())
	from, ok := c.source(state)
	if !ok {
		k.rewound = point{}
		return pollInterval / 2, c.handleNoSource(ctx)
	}
	p, err := c.connectPrimary(ctx, from)
	if err != nil {
		k.rewound = point{} // that may be why pg_rewind failed
		if !c.hasPrimary(state) && !c.record.isStandby() {
			return pollInterval / 2, c.handleNoSource(ctx)
		}
		return 0, err
	}
	spaces, err := p.tablespaces(ctx)
	if err == nil {
		err = s.matchVersion(ctx, p)
	}
	p.db.close()
	if err != nil {
		return 0, err
	}
	c.s.bindir = s.bindir
	c.noSourceSince = time.Time{}
	if k.failure != nil && !worthless && time.Since(k.failed) < recloneRetry {
		return pollInterval, c.reportStopped(ctx)
	}
	if !slices.Contains(c.record.Members, c.self) { // earlier releases rely on it
		if err := c.commit(ctx, func(n *Record) { n.Members = append(n.Members, c.self) }); err != nil {
			return 0, err
		}
	}
	short := s.spaceShortage(spaces)
	if short == "" && k.diskFilled {
		short = "the disk filled up during the last attempt"
	}
	if short != "" && !worthless {
		if may, err := c.mayErase(ctx, state, short); err != nil || !may {
			return requestPause, err
		}
	}
	if may, err := c.releaseWAL(ctx); !may {
		return busyInterval, err
	}
	if err := c.halt(ctx); err != nil {
		return 0, err
	}
	c.log.Info("cloning the database from the primary", "primary", from.name, "err", why)
	if err := c.reportUnavailable(ctx, "copying", ""); err != nil {
		return 0, err
	}
	if k.divergedRange[1] != 0 && !worthless {
		if err := s.saveDivergedWAL(ctx, k.divergedRange[0], k.divergedRange[1]); err != nil {
			c.log.Warn("cannot save the diverged WAL", "err", err)
		}
	}
	if short != "" && !l.Empty {
		c.log.Warn("erasing the old data to free space for the new copy", "err", short)
		if err := c.withdraw(ctx); err != nil {
			return 0, err
		}
		if err := s.erase(); err != nil {
			return 0, err
		}
	}
	err = s.replace(ctx, func(ctx context.Context, st *staging) error {
		if err := c.baseBackup(ctx, from, spaces, st); err != nil {
			return err
		}
		return c.withdraw(ctx)
	})
	if err != nil {
		k.failure, k.failed = fmt.Errorf("copy the database from %s: %w", from.name, err), time.Now()
		c.log.Warn("the copy failed", "err", err)
		if worthless || short != "" {
			return 0, k.failure
		}
		if c.recloneRequested(ctx) && !k.diskFilled && ctx.Err() == nil { // a working replica is not stopped again and again
			k.request = ""
			return 0, c.r.c.Host.SetTransient(ctx, c.self, cluster.RecloneOf+s.resource, cluster.RecloneFailed+strings.Join(strings.Fields(err.Error()), " "))
		}
		return 0, nil // the old data is started again
	}
	*k = copier{}
	if err := c.clearRecloneRequest(ctx); err != nil {
		return 0, err
	}
	return busyInterval, c.startReplica(ctx, c.replicaSettings(from))
}

// matchVersion selects the programs of the primary's major version: for an empty directory, the newest ones were found. The version also says
// which directories of a tablespace the copy replaces.
func (s *settings) matchVersion(ctx context.Context, p *primary) error {
	value, err := p.db.value(ctx, "select current_setting('server_version_num')::int / 10000")
	if err != nil {
		return err
	}
	want, err := strconv.Atoi(value)
	if err != nil || versionOf(s.bindir) == want {
		return err
	}
	search := *s
	if s.anyBindir {
		search.bindir = ""
	}
	dir, major := search.findBinaries(want)
	if major != want {
		return fmt.Errorf("the primary on %s runs PostgreSQL %d, but %s: install that version, or correct bindir", p.name, want, describeBinaries(major))
	}
	s.bindir = dir
	return nil
}

// mayErase reports whether the old data may be erased before the new copy exists, and else tells the operator what to do.
func (c *controller) mayErase(ctx context.Context, state cluster.State, short string) (bool, error) {
	// Each node reports before it reads the others' reports, so two never count on each other.
	if err := c.reportCopy(ctx, cluster.Copy{State: "stopped", Unreadable: c.db == nil, Note: cluster.NoRoom}); err != nil {
		return false, err
	}
	if c.recloneRequested(ctx) && c.copier.request == cluster.RecloneErase {
		return true, nil
	}
	var rest []otherCopy
	for _, n := range state.On(c.s.resource) {
		if n == c.self || n == c.record.Primary || !isReachable(state, n) {
			continue
		}
		text, err := c.r.c.Host.Attribute(ctx, n, cluster.CopyOf+c.s.resource)
		if err != nil {
			return false, err
		}
		is, _ := cluster.ParseCopy(text)
		rest = append(rest, otherCopy{n, is.State == "sync" || is.State == "async", is.Note == cluster.NoRoom, is.State == "copying"})
	}
	if mayErase(c.record, c.self, rest) {
		return true, nil
	}
	c.setDegraded(fmt.Sprintf("%s must be re-cloned, but %s, and no other replica is up to date. Free some space, or erase the old data first, which may leave the primary "+
		"with the only copy until cloning completes: paceline resource reclone %s %s --erase", c.self, short, c.s.resource, c.self))
	return false, nil
}

// tablespace is one of the primary's. The data directory has the location "".
type tablespace struct {
	location string
	size     int64 // 0: unknown
}

func (p *primary) tablespaces(ctx context.Context) ([]tablespace, error) {
	rows, err := p.db.rows(ctx, `select pg_tablespace_location(oid), case when pg_has_role('pg_read_all_stats', 'usage') then pg_tablespace_size(oid) end
		from pg_tablespace where spcname <> 'pg_global'`)
	var out []tablespace
	for _, r := range rows {
		size, _ := strconv.ParseInt(r[1], 10, 64) // a primary of an earlier release does not grant that role
		if r[0] == "" || filepath.IsAbs(r[0]) {
			out = append(out, tablespace{r[0], size})
		}
	}
	return out, err
}

// spaceShortage describes a file system that has no space for a copy beside the old data, or returns "".
func (s settings) spaceShortage(spaces []tablespace) string {
	dirs := []string{s.inData("pg_wal")}
	need := map[uint64]int64{device(dirs[0]): copyReserve}
	for _, t := range spaces {
		dir, old := t.location, t.location
		if dir == "" {
			dir, old = s.datadir, s.inData("base")
		}
		if t.size == 0 {
			t.size, _ = sizeOf(old) // an estimate: a copy that fills the disk is noticed
		}
		dirs = append(dirs, dir)
		need[device(dir)] += t.size
	}
	for _, dir := range slices.Backward(dirs) {
		if want, have := int(need[device(dir)]>>20), freeMiB(nearest(dir)); have < want {
			return fmt.Sprintf("the file system of %s has %d MiB free and the copy needs %d MiB", dir, have, want)
		}
	}
	return ""
}

// baseBackup runs pg_basebackup and reports its progress. It gives up when the primary is lost, or maintenance begins.
func (c *controller) baseBackup(ctx context.Context, from source, spaces []tablespace, st *staging) error {
	args := []string{"-D", st.data, "-X", "stream", "-c", "fast", "-w", "-P", "--no-clean", "-d", c.r.conninfo(c.s, from.host, "copy/"+c.self)}
	if st.wal != "" {
		args = append(args, "--waldir", st.wal)
	}
	escape := strings.NewReplacer("=", `\=`).Replace
	for _, t := range spaces {
		if t.location != "" {
			dir, err := st.place(t.location)
			if err != nil {
				return err
			}
			args = append(args, "-T", escape(t.location)+"="+escape(dir))
		}
	}
	work, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var meter meter
	done := make(chan error, 1)
	go func() {
		_, err := c.s.runWith(work, &meter, nil, "pg_basebackup", args...)
		done <- err
	}()
	tick := time.Tick(time.Second)
	for {
		state, changed := c.r.c.Host.Now()
		if err := c.checkManaged(state); errors.Is(err, errUnmanaged) {
			cancel(err)
		} else if !c.record.isStandby() && !isReachable(state, from.name) {
			cancel(errors.New("the primary is unreachable"))
		}
		select {
		case err := <-done:
			if err != nil && work.Err() != nil {
				return context.Cause(work)
			}
			c.copier.diskFilled = err != nil && slices.ContainsFunc(append(st.outside(), st.data), func(dir string) bool { return freeMiB(nearest(dir)) < minFreeMiB })
			return err
		case <-changed:
		case <-tick:
			if note := meter.note.Load(); note != nil {
				_ = c.reportCopy(ctx, cluster.Copy{State: "copying", Unreadable: true, Note: *note}) // the copy continues without a coordinator
			}
		}
	}
}

// meter reads the progress that pg_basebackup prints.
type meter struct{ note atomic.Pointer[string] }

var progressLine = regexp.MustCompile(`\d+/(\d+) kB \((\d+)%\)`)

func (m *meter) Write(b []byte) (int, error) {
	if all := progressLine.FindAllSubmatch(b, -1); len(all) > 0 {
		last := all[len(all)-1]
		if total, err := strconv.ParseInt(string(last[1]), 10, 64); err == nil {
			note := fmt.Sprintf("%s%% of %d MiB", last[2], total>>10)
			m.note.Store(&note)
		}
	}
	return len(b), nil
}
