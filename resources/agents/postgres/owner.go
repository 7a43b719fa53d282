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
)

// ownerFile marks a data directory, or the location of a tablespace, as a copy that the agent runs. Data that cannot be identified otherwise
// is replaced only under this marker.
const ownerFile = "paceline.owner"

// dataNames and configNames are PostgreSQL's entries in a data directory. The agent removes no others.
var (
	dataNames = []string{
		"PG_VERSION", "backup_label", "backup_label.old", "backup_manifest", "base", "current_logfiles", "global", "pg_commit_ts", "pg_dynshmem", "pg_logical",
		"pg_multixact", "pg_notify", "pg_replslot", "pg_serial", "pg_snapshots", "pg_stat", "pg_stat_tmp", "pg_subtrans", "pg_tblspc", "pg_twophase", "pg_wal",
		"pg_xact", "postmaster.opts", "postmaster.pid", "promote", "recovery.signal", "standby.signal", "tablespace_map", "tablespace_map.old", ownerFile,
		configMirror, restoreMarker,
	}
	configNames = []string{"pg_hba.conf", "pg_ident.conf", "postgresql.auto.conf", "postgresql.conf"}
)

// markedSystem returns the system identifier in the marker of a directory; "" if this resource has not marked it.
func (s settings) markedSystem(dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, ownerFile))
	if f := strings.Fields(string(text)); err == nil && len(f) == 2 && f[0] == s.resource {
		return f[1]
	}
	return ""
}

// mark marks the data directory and its tablespaces as a copy of a database.
func (s settings) mark(system string) error {
	var errs []error
	for _, dir := range append(s.tablespaces(), s.datadir) {
		if system != "" && s.markedSystem(dir) != system {
			errs = append(errs, s.write(filepath.Join(dir, ownerFile), []byte(s.resource+" "+system+"\n"), 0o600))
		}
	}
	return errors.Join(errs...)
}

// tablespaces returns the locations that the data directory links to.
func (s settings) tablespaces() []string {
	dir := s.inData("pg_tblspc")
	entries, _ := os.ReadDir(dir) // without the directory there are none
	var out []string
	for _, e := range entries {
		if to, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && filepath.IsAbs(to) {
			out = append(out, filepath.Clean(to))
		}
	}
	return out
}

// checkTablespaces fails if a tablespace's location lacks its data. PostgreSQL would start, and replay would recreate the files with only
// the changed pages. A backup is not checked: its recovery may yet create or drop tablespaces.
func (s settings) checkTablespaces() error {
	if _, backup := s.backupCheckpoint(); backup {
		return nil
	}
	prefix := fmt.Sprintf("PG_%d_", s.dataVersion())
	for _, location := range s.tablespaces() {
		entries, err := os.ReadDir(location)
		if err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), prefix) }) {
			return fmt.Errorf("tablespace %s has no directory %s*: mount its disk, or re-clone this node with `paceline resource reclone`; if the tablespace holds "+
				"only temporary files, create that directory", location, prefix)
		}
	}
	return nil
}

// createTablespaces creates the locations of the primary's new tablespaces: a replica exits when it replays one that has no directory.
func (c *controller) createTablespaces(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	from, ok := c.source(c.r.clusterState())
	if !ok {
		return nil
	}
	p, err := c.connectPrimary(ctx, from)
	if err != nil {
		return nil //nolint:nilerr // a replica also starts without a primary
	}
	defer p.db.close()
	// The catalog does not show a tablespace whose commit is waiting for this replica.
	rows, err := p.db.rows(ctx, "select pg_tablespace_location(name::oid) from pg_ls_dir('pg_tblspc', true, false) name where name ~ '^[0-9]+$'")
	for _, location := range without(slices.Concat(rows...), c.s.tablespaces()) {
		if filepath.IsAbs(location) && missingMount(location) == "" {
			err = errors.Join(err, c.s.makeDir(location, 0o700))
		}
	}
	return err
}

// hasSeparateWAL reports whether pg_wal is a symbolic link or a mount point: it stays in place when the data is replaced.
func (s settings) hasSeparateWAL() bool {
	path := s.inData("pg_wal")
	info, err := os.Lstat(path)
	return err == nil && (info.Mode()&fs.ModeSymlink != 0 || device(path) != device(s.datadir))
}

// isData reports whether an entry of the data directory makes it non-empty.
func (s settings) isData(e fs.DirEntry) bool {
	return !slices.Contains([]string{"lost+found", stagingName, ownerFile}, e.Name()) && (e.Name() != "pg_wal" || !s.hasSeparateWAL())
}
