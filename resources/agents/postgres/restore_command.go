package postgres

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"paceline/resources/agents/process"
)

// PostgreSQL runs restore_command when a stream ends and during a promotion, and cannot abandon it. A synchronous replica needs nothing from
// the archive, so its command is suspended until it lacks WAL. PostgreSQL 13 cannot reload the setting, and relies on fetchWatch.

const suspensionSuffix = ".no-restore"

// suspensionFile is included by the generated file. It is empty unless restore_command is suspended.
func (r *Runner) suspensionFile(s settings) string { return r.generated(s) + suspensionSuffix }

// writeSuspension updates that file, and reports whether this is a change.
func (r *Runner) writeSuspension(s settings, suspend bool) (bool, error) {
	text := ""
	if suspend && s.dataVersion() >= 14 {
		text = assignment{"restore_command", ""}.line()
	}
	old, err := os.ReadFile(r.suspensionFile(s))
	if err == nil && string(old) == text {
		return false, nil
	}
	return string(old) != text, s.writeNamed(r.suspensionFile(s), []byte(text))
}

// suspendRestore suspends or resumes restore_command in the running server, and reports whether this is a change.
func (c *controller) suspendRestore(ctx context.Context, suspend bool) bool {
	changed, err := c.r.writeSuspension(c.s, suspend)
	if changed && err == nil {
		if server, ok := postmaster(c.s.datadir); ok {
			_ = server.Signal(unix.SIGHUP) // it may have ended by now
		}
	}
	c.logFailure(ctx, err)
	return changed && err == nil
}

// restoreGuard matches the condition that guardRestore adds.
var restoreGuard = regexp.MustCompile(`^test \. -ef .*? && exit 1; `)

// guardRestore makes a restore_command in postgresql.auto.conf, which no file can override, obey the suspension. The condition is false in
// any other directory, so a backup that carries it is not affected, and under an earlier release, which does not include the file.
func (c *controller) guardRestore(ctx context.Context) error {
	rows, err := c.db.rows(ctx, `select setting from pg_settings join pg_file_settings using (name, setting, sourcefile)
		where name = 'restore_command' and applied and context = 'sighup' and sourcefile like '%/postgresql.auto.conf' and setting not in ('', 'false')`)
	if len(rows) == 0 {
		return err
	}
	guard := fmt.Sprintf("test . -ef %s && test -s %s && grep -qsF %s %s && exit 1; ",
		process.Quote(c.s.datadir), process.Quote(c.r.suspensionFile(c.s)), suspensionSuffix, process.Quote(c.r.generated(c.s)))
	if want := strings.ReplaceAll(guard, "%", "%%") + restoreGuard.ReplaceAllString(rows[0][0], ""); want != rows[0][0] {
		return c.db.set(ctx, "restore_command", want)
	}
	return nil
}
