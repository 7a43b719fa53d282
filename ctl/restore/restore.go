package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"paceline/resources/host/account"
	"paceline/resources/host/bounded"
)

// Options configure a restore. Exactly one of Stanza, BaseBackup and Command is set.
type Options struct {
	DataDir, User string
	Stanza        string    // of pgBackRest
	BaseBackup    string    // directory that pg_basebackup wrote, in plain or tar format
	Command       string    // for /bin/sh; it restores into $DIR
	Archive       string    // directory with the archived WAL
	Target        time.Time // zero: the end of the archive
	Timeline      int       // 0: the one that the database was on at Target
	InPlace       bool      // overwrite the current data instead of setting it aside
	Output        io.Writer
}

// Restore is a restore that passed its checks.
type Restore struct {
	Options
	cred        *syscall.Credential // nil: this process is the database's user
	home        string
	links       map[string]string // targets of the current tablespace and pg_wal links, by path below the data directory
	trustedPath bool              // only root controls where the data directory's path leads
	moved       []move
}

// Prepare checks what can be checked while the database still runs.
func Prepare(ctx context.Context, o Options) (*Restore, error) {
	u, err := user.Lookup(o.User)
	if err != nil {
		return nil, fmt.Errorf("user %s does not exist on this node", o.User)
	}
	cred, _ := account.Credential(u)
	r := &Restore{Options: o, home: u.HomeDir, links: map[string]string{}}
	if os.Geteuid() == 0 {
		r.cred, cred.Groups = cred, account.Groups[uint32](u)
	} else if os.Geteuid() != int(cred.Uid) {
		return nil, fmt.Errorf("only root and %s can write %s", o.User, o.DataDir)
	}
	r.DataDir = filepath.Clean(o.DataDir)
	r.trustedPath = rootControls(r.DataDir)
	if dir, err := filepath.EvalSymlinks(o.DataDir); err == nil {
		r.DataDir = dir
	}
	links, _ := fs.Glob(os.DirFS(r.DataDir), "pg_tblspc/*")
	for _, name := range append(links, "pg_wal") {
		if target, err := filepath.EvalSymlinks(filepath.Join(r.DataDir, name)); err == nil && !strings.HasPrefix(target, r.DataDir+"/") {
			r.links[name] = target
		}
	}
	for _, dir := range r.directories() {
		if !o.InPlace && isMountPoint(dir) {
			return nil, fmt.Errorf("%s is a mount point and cannot be set aside; --in-place overwrites its contents", dir)
		}
		if !o.InPlace && exists(dir) {
			parent, err := r.openParent(dir)
			if err != nil {
				return nil, err
			}
			_ = parent.Close() // nothing was written through it
		}
		for _, source := range []string{o.BaseBackup, o.Archive} {
			if strings.HasPrefix(source+"/", dir+"/") {
				return nil, fmt.Errorf("%s is inside %s, which the restore replaces; move it elsewhere", source, dir)
			}
		}
	}
	return r, r.checkSource(ctx)
}

// directories returns the directories that hold the current data.
func (r *Restore) directories() []string {
	dirs := slices.AppendSeq([]string{r.DataDir}, maps.Values(r.links))
	slices.Sort(dirs[1:])
	return dirs
}

func isMountPoint(dir string) bool {
	var own, parent syscall.Stat_t
	return syscall.Stat(dir, &own) == nil && syscall.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev
}

func exists(path string) bool { _, err := os.Lstat(path); return err == nil }

// Run restores the backup, and returns where the previous data is.
func (r *Restore) Run(ctx context.Context) (kept []string, err error) {
	if pid, err := os.ReadFile(filepath.Join(r.DataDir, "postmaster.pid")); err == nil {
		first, _, _ := strings.Cut(strings.TrimPrefix(string(pid), "-"), "\n")
		if dir, err := os.Readlink("/proc/" + first + "/cwd"); err == nil && dir == r.DataDir {
			return nil, fmt.Errorf("process %s still uses %s; stop it", first, r.DataDir)
		}
	}
	defer func() {
		for _, m := range r.moved {
			_ = m.parent.Close() // closing a directory loses nothing
		}
	}()
	if err = r.setAside(ctx, time.Now().UTC().Format("20060102T150405")); err == nil {
		err = r.fetch(ctx)
	}
	if err == nil {
		err = r.requestRecovery(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, r.rollBack(context.WithoutCancel(ctx)))
	}
	for _, m := range r.moved {
		kept = append(kept, m.aside)
	}
	return kept, nil
}

// targetText is the target as PostgreSQL and pgBackRest read it.
func (r *Restore) targetText() string { return r.Target.UTC().Format("2006-01-02 15:04:05.000000+00") }

// requestRecovery writes recovery.signal and the settings for it. Targets that the backup itself carried are removed.
func (r *Restore) requestRecovery(ctx context.Context) error {
	if !exists(filepath.Join(r.DataDir, "PG_VERSION")) {
		return fmt.Errorf("the restore left no database in %s", r.DataDir)
	}
	script := `cd "$DIR"; rm -f standby.signal postmaster.pid; touch recovery.signal postgresql.auto.conf; chmod 700 .`
	if r.BaseBackup != "" || r.Command != "" && !r.Target.IsZero() {
		script += `; sed -i '/^[[:space:]]*recovery_target/Id' postgresql.auto.conf`
	}
	setting := func(name, value string) string {
		return name + " = '" + strings.NewReplacer("'", "''", `\`, `\\`).Replace(value) + "'\n"
	}
	text := "\n"
	if !r.Target.IsZero() && r.Stanza == "" {
		text += setting("recovery_target_time", r.targetText())
	}
	if r.Timeline != 0 && r.Stanza == "" {
		text += setting("recovery_target_timeline", strconv.Itoa(r.Timeline))
	}
	if r.Archive != "" {
		text += setting("restore_command", "cp '"+strings.NewReplacer("'", `'\''`, "%", "%%").Replace(r.Archive)+"/%f' '%p'")
	}
	script += `; printf %s "$1" >>postgresql.auto.conf`
	return r.sh(ctx, "write the recovery settings", script+`; sync -f .`, text)
}

// sh runs a script as the database's user.
func (r *Restore) sh(ctx context.Context, what, script string, args ...string) error {
	cmd := bounded.Command(ctx, "/bin/sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = "/", append(os.Environ(), "DIR="+r.DataDir, "HOME="+r.home, "USER="+r.User)
	cmd.SysProcAttr.Credential = r.cred
	cmd.Stdout, cmd.Stderr = r.Output, r.Output
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
