package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"regexp"
	"strings"
)

// archiveEnv is the environment for the commands that the administrator configures.
func (s settings) archiveEnv() []string {
	env := []string{"PATH=" + strings.TrimPrefix(s.bindir+":/usr/local/bin:/usr/bin:/bin", ":")}
	if u, err := user.Lookup(s.owner); err == nil {
		env = append(env, "HOME="+u.HomeDir)
	}
	return env
}

// shell runs a configured command as PostgreSQL does: as its user, in the data directory.
func (s settings) shell(ctx context.Context, script string) error {
	_, err := s.run(ctx, s.archiveEnv(), "/bin/sh", "-c", `cd "$1" && exec /bin/sh -c "$2"`, "sh", s.datadir, script)
	return err
}

var segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)

// probeArchive fails if a restore_command delivers none of the WAL segments that a base backup contains. PostgreSQL takes any failure of the
// command for the end of the archive, and would complete the recovery with the backup's own WAL. A backup without WAL needs no probe.
func (s settings) probeArchive(ctx context.Context, command string) error {
	if _, backup := s.backupCheckpoint(); !backup {
		return nil
	}
	entries, err := os.ReadDir(s.inData("pg_wal"))
	if err != nil {
		return err
	}
	const target = "pg_wal/RECOVERYXLOG" // as in a recovery
	var first error
	for _, e := range entries {
		if !segmentName.MatchString(e.Name()) {
			continue
		}
		script := strings.NewReplacer("%%", "%", "%f", e.Name(), "%p", target, "%r", strings.Repeat("0", len(e.Name()))).Replace(command)
		failed := s.shell(ctx, script)
		if info, err := os.Stat(s.inData(target)); failed == nil && (err != nil || info.Size() == 0) {
			failed = fmt.Errorf("it delivered no data for %s", e.Name())
		}
		if err := errors.Join(s.removeAll(s.inData(target)), ctx.Err()); err != nil || failed == nil {
			return err
		}
		if first == nil {
			first = failed
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("restore_command finds none of the backup's WAL in the archive (%w): correct the command or --archive; restore_command=false discards all "+
		"writes after the backup", first)
}
