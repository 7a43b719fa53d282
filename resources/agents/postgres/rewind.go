package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"paceline/resources/cluster"
)

// rewind undoes the writes that the primary lacks: with pg_rewind, or else with a new copy.
func (c *controller) rewind(ctx context.Context, state cluster.State, p *primary, fork point, has LSN) (time.Duration, error) {
	if err := checkCheckpointed(ctx, p.db); err != nil {
		return 2 * busyInterval, nil //nolint:nilerr // pg_rewind would find no difference before the new primary's first checkpoint
	}
	theirs, err := p.list(ctx, ".")
	if err != nil {
		return 0, err
	}
	if may, err := c.releaseWAL(ctx); !may {
		return busyInterval, err
	}
	if err := c.withdraw(ctx); err != nil {
		return 0, err
	}
	if err := c.halt(ctx); err != nil {
		return 0, err
	}
	c.log.Info("the replica has writes that the primary lacks: saving them and rewinding the replica", "from", fork.String(), "to", has.String())
	s := c.s
	if err := s.saveDivergedWAL(ctx, fork.at, has); err != nil {
		c.log.Warn("cannot save the diverged WAL", "err", err)
	}
	if err := s.rewind(ctx, c.r.conninfo(s, p.host, "rewind/"+c.self), theirs); ctx.Err() != nil {
		return 0, ctx.Err()
	} else if err != nil {
		c.copier.rewound = fork
		return c.reclone(ctx, state, err.Error())
	}
	if !c.record.isStandby() {
		if err := s.setUnfinished(false); err != nil {
			return 0, err
		}
	}
	return busyInterval, c.startReplica(ctx, c.replicaSettings(p.source))
}

// rewind runs pg_rewind, and leaves the data marked as unfinished if it changed anything. theirs are the entries of the primary's directory.
func (s settings) rewind(ctx context.Context, conninfo string, theirs []string) (err error) {
	defer func() { err = errors.Join(err, s.returnOwnFiles(), s.unshelter()) }()
	if err := s.shelter(theirs); err != nil {
		return fmt.Errorf("pg_rewind would delete files that are not PostgreSQL's: %w", err)
	}
	if err := s.saveOwnFiles(theirs); err != nil {
		return fmt.Errorf("save the files that pg_rewind would replace with the primary's: %w", err)
	}
	before, err := s.lastChange()
	if err != nil {
		return err
	}
	if err := s.setUnfinished(true); err != nil {
		return err
	}
	time.Sleep(2 * fastPoll) // the times of files advance in ticks of up to 10 ms
	_, err = s.run(ctx, nil, "pg_rewind", "-D", s.datadir, "--no-ensure-shutdown", "--source-server="+conninfo)
	if err != nil {
		if after, unknown := s.lastChange(); unknown == nil && after == before {
			err = errors.Join(err, s.setUnfinished(false))
		}
	}
	return err
}

// dataDirs returns the directories of the database, with links resolved.
func (s settings) dataDirs() []string {
	dirs := append(s.tablespaces(), s.datadir)
	if s.hasSeparateWAL() {
		dirs = append(dirs, s.inData("pg_wal"))
	}
	for i, dir := range dirs {
		dirs[i] = resolved(dir)
	}
	return dirs
}

func resolved(path string) string {
	if to, err := filepath.EvalSymlinks(path); err == nil {
		return to
	}
	return path
}

// lastChange returns when a file of the database was last changed, in nanoseconds.
func (s settings) lastChange() (last int64, err error) {
	for _, dir := range s.dataDirs() {
		err = errors.Join(err, walk(dir, func(info fs.FileInfo) {
			if st, ok := info.Sys().(*syscall.Stat_t); ok {
				last = max(last, st.Ctim.Nano())
			}
		}))
	}
	return last, err
}

// walk visits a directory and all below it.
func walk(dir string, visit func(fs.FileInfo)) error {
	return filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if err == nil {
			visit(info)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

func sizeOf(dir string) (size int64, err error) {
	err = walk(dir, func(info fs.FileInfo) {
		if !info.IsDir() {
			size += info.Size()
		}
	})
	return size, err
}

// unfinishedFile exists while the data is being changed in place, and so is unusable. After a rewind toward another site it stays until the
// server accepts connections: before that, its lineage cannot be queried.
func (s settings) unfinishedFile() string { return s.datadir + ".rewinding" }

func (s settings) setUnfinished(is bool) error {
	var err error
	switch {
	case is:
		err = s.writeNamed(s.unfinishedFile(), nil)
	case exists(s.unfinishedFile()):
		err = s.removeNamed(s.unfinishedFile())
	default:
		return nil
	}
	return errors.Join(err, syncDir(filepath.Dir(s.unfinishedFile())))
}

// shelterDir holds an administrator's files from the data directory during a rewind, which deletes everything that the primary lacks.
func (s settings) shelterDir() string { return resolved(s.datadir) + ".sheltered" }

func (s settings) shelter(theirs []string) error {
	entries, err := os.ReadDir(s.datadir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !s.isData(e) || slices.Contains(dataNames, e.Name()) || slices.Contains(theirs, e.Name()) {
			continue
		}
		err := s.withShelter(func(data, shelter string) error {
			return os.Rename(filepath.Join(data, e.Name()), filepath.Join(shelter, e.Name()))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// withShelter runs f as root, since an administrator's directories may be root's, on the data directory and the shelter.
func (s settings) withShelter(f func(data, shelter string) error) error {
	return s.inOwned(s.datadir, func(data string) error {
		dir := resolved(data) + ".sheltered"
		if err := s.provide(dir, 0o700); err != nil {
			return err
		}
		return s.inOwned(dir, func(shelter string) error { return f(data, shelter) })
	})
}

func (s settings) unshelter() error {
	if !exists(s.shelterDir()) {
		return nil
	}
	if err := s.withShelter(func(data, shelter string) error { return moveInto(shelter, data) }); err != nil {
		return err
	}
	if err := s.removeNamed(s.shelterDir()); !errors.Is(err, syscall.ENOTEMPTY) { // entries whose names are taken by now stay there
		return err
	}
	return nil
}

// saveDivergedWAL saves the WAL segments that the primary lacks, newest first, up to keep_diverged.
func (s settings) saveDivergedWAL(ctx context.Context, fork, has LSN) error {
	aside := s.datadir + ".diverged"
	if s.diverged == 0 {
		return nil
	}
	c, err := s.control(ctx)
	if err != nil {
		return err
	}
	w, err := s.walFiles(c)
	if err != nil {
		return err
	}
	var files []string
	entries, err := os.ReadDir(w.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if n := e.Name(); len(n) == 24 && n[8:] >= w.suffix(fork) && n[8:] <= w.suffix(has) {
			files = append(files, n)
		}
	}
	slices.SortFunc(files, func(a, b string) int { return strings.Compare(b[8:], a[8:]) })
	into := filepath.Join(aside, time.Now().UTC().Format("20060102T150405"))
	if err := s.provide(aside, 0o700); err != nil {
		return err
	}
	if err := s.makeDir(into, 0o700); err != nil {
		return err
	}
	left := min(s.diverged, s.tenthOfWALDisk()<<20)
	for _, n := range files {
		info, err := os.Stat(filepath.Join(w.dir, n))
		if err != nil || info.Size() > left {
			break
		}
		b, err := s.readFile(filepath.Join(w.dir, n))
		if err != nil {
			return err
		}
		if err := s.write(filepath.Join(into, n), b, 0o600); err != nil {
			return err
		}
		left -= info.Size()
	}
	return s.prune(aside, left)
}

// prune removes the oldest saved WAL until the rest fits.
func (s settings) prune(aside string, left int64) error {
	kept, err := os.ReadDir(aside)
	if err != nil {
		return err
	}
	for i := len(kept) - 2; i >= 0; i-- { // the last one was just created
		dir := filepath.Join(aside, kept[i].Name())
		size, err := sizeOf(dir)
		if err != nil {
			return err
		}
		if left -= size; left < 0 {
			if err := s.removeAll(dir); err != nil {
				return err
			}
		}
	}
	return nil
}
