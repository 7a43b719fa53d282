package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources/host/logfile"
)

// run runs a PostgreSQL program as the data's owner, and kills its process group when ctx ends. An error includes the program's message.
func (s settings) run(ctx context.Context, env []string, name string, args ...string) (string, error) {
	return s.runWith(ctx, io.Discard, env, name, args...)
}

// runWith is run that also passes on the output as it comes.
func (s settings) runWith(ctx context.Context, watch io.Writer, env []string, name string, args ...string) (string, error) {
	if !filepath.IsAbs(name) {
		name = filepath.Join(s.bindir, name)
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = "/"
	cmd.Env = append([]string{"LC_ALL=C", "PATH=" + s.bindir + ":/usr/bin:/bin", "HOME=/"}, append(s.tlsEnv(), env...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() == 0 {
		owner := &syscall.Credential{Uid: uint32(s.uid), Gid: uint32(s.gid)}
		for _, g := range s.groups { // as the server has them
			owner.Groups = append(owner.Groups, uint32(g))
		}
		cmd.SysProcAttr.Credential = owner
	}
	cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) }
	cmd.WaitDelay = time.Second
	var out bytes.Buffer
	cmd.Stdout = io.MultiWriter(&out, watch)
	cmd.Stderr = cmd.Stdout
	err := cmd.Run()
	if err != nil {
		return out.String(), fmt.Errorf("%s: %w: %s", filepath.Base(name), err, programError(out.String()))
	}
	return out.String(), nil
}

// programError returns the cause of a program's failure: its first error, since later ones concern cleanup, or else its last line.
func programError(output string) string {
	for line := range strings.Lines(output) {
		if _, text, ok := strings.Cut(line, ": error: "); ok {
			return strings.TrimSpace(text)
		}
	}
	return logfile.LastLine(output)
}

// inData returns the path of an entry of the data directory.
func (s settings) inData(names ...string) string {
	return filepath.Join(s.datadir, filepath.Join(names...))
}

// control is the output of pg_controldata, by label.
type control map[string]string

func (c control) number(name string) int {
	n, _ := strconv.Atoi(c[name]) // 0 where there is none
	return n
}

func (c control) position(name string) LSN {
	at, _ := ParseLSN(c[name]) // 0 where there is none
	return at
}

func (c control) checkpoint() point {
	return point{c.number("Latest checkpoint's TimeLineID"), c.position("Latest checkpoint location")}
}

func (c control) state() string { return c["Database cluster state"] }

// crashed reports whether the data is that of a primary that was not shut down: its files may contain all of its WAL.
func (c control) crashed() bool {
	return slices.Contains([]string{"in production", "in crash recovery", "shutting down"}, c.state())
}

func (s settings) control(ctx context.Context) (control, error) {
	out, err := s.run(ctx, nil, "pg_controldata", "-D", s.datadir)
	if err != nil {
		return nil, err
	}
	if strings.Contains(out, "WARNING") {
		return nil, errors.New("its control file is damaged")
	}
	c := control{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(line, ":")
		c[name] = strings.TrimSpace(value)
	}
	if c["Database system identifier"] == "" {
		return nil, errors.New("its control file has no system identifier")
	}
	return c, nil
}

// examineData describes the data directory. It sets s.bindir to the matching binaries, and returns their version.
func (s *settings) examineData(ctx context.Context) (Local, int, error) {
	l := Local{Dir: s.datadir}
	entries, err := os.ReadDir(s.datadir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		l.Empty = true
	case err != nil:
		return l, 0, fmt.Errorf("read the data directory: %w", err)
	default:
		l.Empty = !slices.ContainsFunc(entries, s.isData)
	}
	if l.Empty {
		if where := missingMount(s.datadir); where != "" {
			return l, 0, fmt.Errorf("%s is empty, and %s is in /etc/fstab but not mounted: mount it", s.datadir, where)
		}
	}
	l.Version = s.dataVersion()
	dir, major := s.findBinaries(l.Version)
	if dir == "" && l.Version == 0 {
		return l, 0, fmt.Errorf("no binaries of PostgreSQL %d to %d were found on this node: install them, or set bindir", oldest, newest)
	}
	if s.bindir = dir; l.Empty || major == 0 || l.Version != 0 && l.Version != major {
		return l, major, nil
	}
	l.Marked, l.Unfinished = s.markedSystem(s.datadir), exists(s.unfinishedFile())
	c, err := s.control(ctx)
	if err != nil {
		l.Damaged = err.Error()
		if path := s.inaccessible(); path != "" { // as after a restore as root: the data may be fine
			l.Damaged, l.Marked, l.Unfinished = fmt.Sprintf("%s is not accessible to %s: chown -R %[2]s: %s", path, s.owner, s.datadir), "", false
		}
		return l, major, nil
	}
	if l.Unfinished {
		l.Damaged = "pg_rewind did not finish"
	}
	_, backup := s.backupCheckpoint()
	l.System, l.Checkpoint = c["Database system identifier"], c.checkpoint()
	l.Clean = c.state() == "shut down" && !backup && !l.Unfinished && !exists(s.inData("recovery.signal"))
	l.Primary = c.state() == "in production" && !backup
	return l, major, nil
}

// inaccessible returns a path on the way to the control file that the owner of the data cannot use; "" if there is none.
func (s settings) inaccessible() string {
	for _, path := range []string{s.datadir, s.inData("global"), s.inData("global/pg_control")} {
		var st unix.Stat_t
		if unix.Stat(path, &st) == nil && (int(st.Uid) != s.uid || st.Mode&0o600 != 0o600) {
			return path
		}
	}
	return ""
}

// measurePosition sets l.Found to the end of the WAL of a database that the cluster has not adopted yet.
func (s settings) measurePosition(ctx context.Context, l *Local) error {
	if l.System == "" {
		return nil
	}
	own, err := s.onDisk(ctx)
	l.Found = Found{l.System, own.timeline, own.at}
	switch {
	case l.Primary && s.checkNoServer() != nil: // it is still being written to
		l.Found.Written = math.MaxUint64
	case l.Primary || l.Clean: // a primary wins against a replica that has all of its WAL
		l.Found.Written++
	}
	return err
}

// minFreeMiB is the space that a database needs to keep running: two WAL segments.
const minFreeMiB = 32

// freeSpace returns the free MiB for the data or for its WAL, whichever is less.
func (s settings) freeSpace() int {
	return min(freeMiB(s.datadir), freeMiB(nearest(s.inData("pg_wal"))))
}

// freeMiB is how many MiB are free on the file system of a path.
func freeMiB(path string) int {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0
	}
	return int(st.Bavail * uint64(st.Bsize) >> 20)
}

// promotionScore returns good, or the lowest eligible score while the disk is full.
func promotionScore(good string, room int) string {
	if room < minFreeMiB {
		return scoreFull
	}
	return good
}

// missingMount returns a mount point at or above path that is in /etc/fstab but not mounted, or "". The data is not really there then.
func missingMount(path string) string {
	table, _ := os.ReadFile("/etc/fstab") // without it, nothing is missing
	mounted, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return ""
	}
	there := map[string]bool{}
	for line := range strings.Lines(string(mounted)) {
		if f := strings.Fields(line); len(f) > 4 {
			there[unescape(f[4])] = true
		}
	}
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) < 2 || strings.HasPrefix(f[0], "#") {
			continue
		}
		at := filepath.Clean(unescape(f[1]))
		if at != "/" && (path == at || strings.HasPrefix(path, at+"/")) && !there[at] {
			return at
		}
	}
	return ""
}

// unescape decodes a path in fstab or mountinfo, where a space is \040.
func unescape(s string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}

// prepare creates the data directory if necessary, and gives it to its owner.
func (s settings) prepare() error {
	if err := s.provide(s.datadir, 0o700); err != nil {
		return err
	}
	return s.inOwned(s.datadir, func(dir string) error { // pg_basebackup and pg_rewind fail on a directory that they cannot read
		f, err := os.OpenFile(filepath.Join(dir, "lost+found"), unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			return nil
		} else if err != nil {
			return err
		}
		return errors.Join(f.Chown(s.uid, s.gid), f.Close())
	})
}

// replaceFile replaces a file atomically and durably, with the caller's credentials: use write or writeNamed.
func (s settings) replaceFile(path string, text []byte, mode fs.FileMode) error {
	_ = os.Remove(path + ".paceline") // left by a crash; O_EXCL fails if it is still there, and follows no link
	f, err := os.OpenFile(path+".paceline", os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	err = errors.Join(err, f.Chown(s.uid, s.gid), f.Chmod(mode), f.Sync(), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(path+".paceline"))
	}
	return os.Rename(path+".paceline", path)
}
