package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"paceline/agent/sys/lists"
	"paceline/resources/host/statefile"
)

// New data is written beside the old, on the same file systems: into stagingName below the data directory, a linked pg_wal and each tablespace.
// Only a complete copy replaces the old data. A journal lets the next start finish a swap, or discard an incomplete copy.

const stagingName = ".paceline-copy"

// The phases of a replacement.
const (
	filling  = "fill"  // the old data is intact
	clearing = "clear" // the new data is complete, and the old is being removed
	moving   = "move"  // the new data is being moved into place
)

// staging is a replacement in progress, and its journal.
type staging struct {
	Phase  string   `json:"phase"`
	Places []string `json:"places"` // locations of the new tablespaces
	Old    []string `json:"old"`    // directories of the old tablespaces

	s    settings
	data string // empty directory for the new data
	wal  string // empty directory for its WAL; "" if that belongs in data
}

func (s settings) staging() *staging {
	st := &staging{Phase: filling, s: s, data: s.inData(stagingName, "data")}
	if s.hasSeparateWAL() {
		st.wal = s.inData("pg_wal", stagingName)
	}
	return st
}

func (st *staging) journal() string { return st.s.inData(stagingName, "journal") }

func (st *staging) save(phase string) error {
	st.Phase = phase
	text, err := json.Marshal(st)
	if err != nil {
		return err
	}
	return errors.Join(st.s.write(st.journal(), text, 0o600), syncDir(filepath.Dir(st.journal())), syncDir(st.s.datadir))
}

// place returns the empty directory that gets the new data of the tablespace at a location.
func (st *staging) place(location string) (string, error) {
	s := st.s
	location = filepath.Clean(location)
	if where := missingMount(location); where != "" {
		return "", fmt.Errorf("tablespace %s is on %s, which is in /etc/fstab but not mounted: mount it", location, where)
	}
	if dirs := s.versionDirs(location); len(dirs) > 0 && !slices.Contains(s.tablespaces(), location) && s.markedSystem(location) == "" {
		return "", fmt.Errorf("%s is not part of this copy of the database, and is in the way of a tablespace: move it elsewhere", dirs[0])
	}
	st.Places = append(st.Places, location)
	if err := st.save(filling); err != nil {
		return "", err
	}
	if err := s.makeDir(location, 0o700); err != nil {
		return "", err
	}
	dir := filepath.Join(location, stagingName)
	return dir, errors.Join(s.removeAll(dir), s.mkdir(dir))
}

// versionDirs returns the directories that this major version of PostgreSQL has at the location of a tablespace.
func (s settings) versionDirs(location string) []string {
	entries, _ := os.ReadDir(location) // without the directory there are none
	var out []string
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "PG_") && strings.HasPrefix(e.Name(), fmt.Sprintf("PG_%d_", versionOf(s.bindir))) {
			out = append(out, filepath.Join(location, e.Name()))
		}
	}
	return out
}

func (s settings) tablespaceDirs(locations []string) []string {
	var out []string
	for _, location := range locations {
		out = append(out, s.versionDirs(location)...)
	}
	return out
}

// replace has fill write new data, and then puts it in the place of the old. If fill fails, the old data is untouched. No server may run.
func (s settings) replace(ctx context.Context, fill func(context.Context, *staging) error) error {
	if err := errors.Join(s.prepare(), s.recoverInterrupted()); err != nil {
		return err
	}
	st := s.staging()
	err := errors.Join(s.mkdir(filepath.Dir(st.data)), s.mkdir(st.data))
	if err == nil && st.wal != "" {
		err = errors.Join(s.removeAll(st.wal), s.mkdir(st.wal))
	}
	if err == nil {
		err = fill(ctx, st)
	}
	if err == nil {
		err = errors.Join(s.checkNoServer(), s.asOwner(st.relink))
	}
	if err != nil {
		return errors.Join(err, st.discard())
	}
	st.Old = s.tablespaceDirs(slices.Concat(s.tablespaces(), st.Places))
	if err := st.save(clearing); err != nil {
		return err
	}
	return st.finish()
}

// relink points the links of the new data to where their targets will be.
func (st *staging) relink() error {
	dir := filepath.Join(st.data, "pg_tblspc")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		link := filepath.Join(dir, e.Name())
		if to, err := os.Readlink(link); err == nil && filepath.Base(to) == stagingName {
			if err := errors.Join(os.Remove(link), os.Symlink(filepath.Dir(to), link)); err != nil {
				return err
			}
		}
	}
	return syncDir(dir)
}

// finish swaps in the new data. It can be repeated after an interruption at any point.
func (st *staging) finish() error {
	s := st.s
	if st.Phase == clearing {
		replaced := lists.WithoutFunc(configNames, func(name string) bool { return !exists(filepath.Join(st.data, name)) })
		if err := s.clear(st.Old, replaced); err != nil {
			return err
		}
		if err := st.save(moving); err != nil {
			return err
		}
	}
	move := func(from, to string) error { return s.asOwner(func() error { return moveInto(from, to) }) }
	errs := []error{move(st.data, s.datadir)}
	for _, dir := range st.outside() {
		errs = append(errs, move(dir, filepath.Dir(dir)))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return errors.Join(s.setUnfinished(false), st.discard())
}

// outside returns the staging directories other than that of the data directory.
func (st *staging) outside() []string {
	var out []string
	if st.wal != "" {
		out = append(out, st.wal)
	}
	for _, location := range st.Places {
		out = append(out, filepath.Join(location, stagingName))
	}
	return out
}

func (st *staging) discard() error {
	for _, dir := range append(st.outside(), filepath.Dir(st.data)) {
		if err := st.s.removeAll(dir); err != nil {
			return err
		}
	}
	return nil
}

// recoverInterrupted finishes or undoes interrupted changes in the data directory. No server may be running.
func (s settings) recoverInterrupted() error {
	if _, backup := s.backupCheckpoint(); backup && exists(s.inData("recovery.signal")) { // it has replaced the unfinished data
		if err := s.setUnfinished(false); err != nil {
			return err
		}
	}
	if err := errors.Join(s.returnOwnFiles(), s.unshelter()); err != nil {
		return err
	}
	st := s.staging()
	if !exists(filepath.Dir(st.data)) {
		return nil
	}
	text, err := s.readFile(st.journal())
	if err == nil {
		err = json.Unmarshal(text, st)
	}
	switch {
	case statefile.IsFailure(err):
		return fmt.Errorf("read %s: %w", st.journal(), err)
	case st.Phase == filling:
		return st.discard()
	}
	return st.finish()
}

// erase removes the database from this node without a replacement.
func (s settings) erase() error {
	if err := s.setUnfinished(true); err != nil {
		return err
	}
	if err := s.clear(s.tablespaceDirs(s.tablespaces()), configNames); err != nil {
		return err
	}
	entries, err := os.ReadDir(s.datadir)
	if err != nil || slices.ContainsFunc(entries, s.isData) { // the marker explains why the other files are there without a database
		return err
	}
	return s.setUnfinished(false)
}

var walName = regexp.MustCompile(`^([0-9A-F]{24}|[0-9A-F]{8}\.history|archive_status$|summaries$|xlogtemp\.|RECOVERY)`)

// clear removes PostgreSQL's data, directories of tablespaces, and those of some configuration files that are not links.
func (s settings) clear(tablespaces, configs []string) error {
	paths := slices.Clone(tablespaces)
	for _, name := range configs {
		if info, err := os.Lstat(s.inData(name)); err == nil && info.Mode().IsRegular() {
			paths = append(paths, s.inData(name))
		}
	}
	for _, name := range dataNames {
		path := s.inData(name)
		if name != "pg_wal" || !s.hasSeparateWAL() {
			paths = append(paths, path)
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if walName.MatchString(e.Name()) {
				paths = append(paths, filepath.Join(path, e.Name()))
			}
		}
	}
	dirs := map[string]bool{}
	for _, path := range paths {
		if err := s.removeAll(path); err != nil {
			return err
		}
		dirs[filepath.Dir(path)] = true
	}
	var errs []error
	for dir := range dirs {
		errs = append(errs, syncDir(dir))
	}
	return errors.Join(errs...)
}

// moveInto moves the entries of a directory into another one, except those that are there already.
func moveInto(from, to string) error {
	entries, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		if _, err := os.Lstat(filepath.Join(to, e.Name())); err == nil {
			continue
		}
		if err := os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return syncDir(to)
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// device identifies the file system of a path, or of its nearest ancestor that exists.
func device(path string) uint64 {
	var st unix.Stat_t
	if err := unix.Stat(nearest(path), &st); err != nil {
		return 0
	}
	return st.Dev
}

func nearest(path string) string {
	for path != "/" && !exists(path) {
		path = filepath.Dir(path)
	}
	return path
}
