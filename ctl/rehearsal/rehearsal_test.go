package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// fixture is a directory for a server and its backup, which belongs to the server's user.
type fixture struct {
	t    *testing.T
	dir  string
	user string
}

func newFixture(t *testing.T, user string, needs ...string) *fixture {
	t.Helper()
	if testing.Short() {
		t.Skip("runs database servers and backup tools: left out with -short")
	}
	if os.Geteuid() != 0 {
		t.Skip("needs root: the server runs as its own user")
	}
	for _, program := range needs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	dir, err := os.MkdirTemp("/var/tmp", "paceline-test-") // others than root have to get there, by a path that is short enough for sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	b := &fixture{t, dir, user}
	if out, err := exec.Command("chown", user, dir).CombinedOutput(); err != nil {
		t.Skipf("there is no user %s: %s", user, out)
	}
	return b
}

// sh runs commands as the server's user, in the directory.
func (b *fixture) sh(script string, args ...any) string {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "setpriv", "--reuid="+b.user, "--regid="+b.user, "--clear-groups", "/bin/sh", "-ec", fmt.Sprintf(script, args...))
	cmd.Dir, cmd.Env = b.dir, append(os.Environ(), "HOME="+b.dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (b *fixture) rehearse(o Options) (Report, error) {
	o.Dir = b.dir
	r, err := Run(b.t.Context(), o)
	if left, _ := filepath.Glob(b.dir + "/paceline-rehearsal*"); len(left) > 0 {
		b.t.Errorf("left behind: %v", left)
	}
	return r, err
}

// checkGoodAndDamaged rehearses a good backup in the directory b, and then a damaged one.
func (b *fixture) checkGoodAndDamaged(o Options, newest, file, want string) {
	b.t.Helper()
	r, err := b.rehearse(o)
	if err != nil || r.Bytes < 1<<20 || fmt.Sprint(r.Newest.Unix()) != newest {
		b.t.Fatalf("a good backup: %+v, %v; its newest data is of %v", r, err, newest)
	}
	f, err := os.OpenFile(filepath.Join(b.dir, "b", file), os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt([]byte(strings.Repeat("damaged", 5000)), 80*16384+100)
		f.Close()
	}
	if err != nil {
		b.t.Fatal(err)
	}
	if _, err = b.rehearse(o); err == nil || !strings.Contains(err.Error(), want) {
		b.t.Errorf("a damaged backup: %v", err)
	}
}

const copied = "cp -a %s/b/. $DIR"

func TestPostgres(t *testing.T) {
	b := newFixture(t, "postgres", "psql", "setpriv")
	bin, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(bin) == 0 {
		t.Skip("PostgreSQL is not installed in Debian's way")
	}
	t.Setenv("PATH", bin[len(bin)-1]+":"+os.Getenv("PATH"))
	b.sh("initdb -k -D d; pg_ctl -w -D d -o '-c listen_addresses= -c unix_socket_directories=%s' -l log start", b.dir)
	defer b.sh("pg_ctl -D d -m immediate stop")
	b.sh("psql -h %s -c 'create table t as select now() as at, repeat(md5(g::text), 20) x from generate_series(1, 20000) g'", b.dir)
	file := b.sh("psql -h %s -Atc \"select pg_relation_filepath('t')\"", b.dir)
	newest := b.sh("psql -h %s -Atc 'select floor(extract(epoch from max(at))) from t'", b.dir)
	b.sh("pg_basebackup -h %s -D b -c fast", b.dir)
	b.checkGoodAndDamaged(Options{Kind: "postgres", Restore: fmt.Sprintf(copied, b.dir), Newest: "select max(at) from t;"}, newest, file, "invalid page in block")
	if _, err := b.rehearse(Options{Kind: "postgres", Restore: "echo >$DIR/file"}); err == nil || !strings.Contains(err.Error(), "is not a PostgreSQL data directory") {
		t.Errorf("another backup: %v", err)
	}
}

// A server that recovers with an archive gets it from there.
func TestPgBackRest(t *testing.T) {
	b := newFixture(t, "postgres", "psql", "pgbackrest", "setpriv")
	bin, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(bin) == 0 {
		t.Skip("PostgreSQL is not installed in Debian's way")
	}
	t.Setenv("PATH", bin[len(bin)-1]+":"+os.Getenv("PATH"))
	tool := "pgbackrest --config=" + b.dir + "/tool.conf --stanza=shop "
	b.sh(`printf '[global]\nrepo1-path=%[1]s/r\nlog-path=%[1]s\nlock-path=%[1]s/lock\nstart-fast=y\n[shop]\npg1-path=%[1]s/d\npg1-socket-path=%[1]s\n' >tool.conf
		initdb -k -D d
		echo "archive_mode=on
		archive_command='%[2]s archive-push %%p'
		listen_addresses=''
		unix_socket_directories='%[1]s'" >>d/postgresql.conf
		pg_ctl -w -D d -l log start; mkdir space; psql -h %[1]s -c "create tablespace space location '%[1]s/space'"; %[2]s stanza-create; %[2]s backup`, b.dir, tool)
	defer b.sh("pg_ctl -D d -m immediate stop")
	written := time.Now()
	b.sh("psql -h %s -c 'create table t tablespace space as select now() as at' -c 'select pg_switch_wal()'; %s check", b.dir, tool)
	o := Options{Kind: "postgres", Restore: tool + "--pg1-path=$DIR restore", Check: `test "$(psql -Atc 'select count(*) from t')" = 1`}
	if r, err := b.rehearse(o); err != nil || r.Newest.Before(written.Truncate(time.Second)) {
		t.Errorf("a good backup: %+v, %v; its newest data is of %v", r, err, written)
	}
}

func TestMariaDB(t *testing.T) {
	b := newFixture(t, "mysql", "mariadbd", "mariabackup", "setpriv")
	server := fmt.Sprintf("mariadbd --no-defaults --datadir=%[1]s/d --socket=%[1]s/s --skip-networking --pid-file=%[1]s/pid >log 2>&1 & "+
		"until mariadb --no-defaults --socket=s -uroot -e 'select 1' 2>/dev/null; do sleep 0.1; done", b.dir)
	t.Cleanup(func() { // of a test that failed midway
		if text, err := os.ReadFile(b.dir + "/pid"); err == nil {
			if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 1 {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	})
	stop := "mariadb-admin --no-defaults --socket=s -uroot shutdown; while [ -e pid ]; do sleep 0.1; done"
	b.sh("mariadb-install-db --no-defaults --datadir=%s/d --auth-root-authentication-method=normal", b.dir)
	b.sh("%s", server)
	b.sh("mariadb --no-defaults --socket=s -uroot -e 'create database shop; create table shop.t engine=innodb as select now() at, repeat(md5(seq), 20) x from shop.seq_1_to_9000'")
	newest := b.sh("mariadb --no-defaults --socket=s -uroot -BNe 'select unix_timestamp(max(at)) from shop.t'")
	b.sh("%s", stop) // so that all is in the files, and no redo log repairs them
	b.sh("%s", server)
	defer b.sh("%s", stop)
	b.sh("mariabackup --no-defaults --backup --target-dir=b --datadir=%[1]s/d --socket=%[1]s/s --user=root", b.dir)
	b.checkGoodAndDamaged(Options{Kind: "mariadb", Restore: fmt.Sprintf(copied, b.dir) + " && mariabackup --prepare --target-dir=$DIR", Newest: "select max(at) from shop.t"},
		newest, "shop/t.ibd", "")
}

func TestFiles(t *testing.T) {
	b := newFixture(t, "root", "restic")
	t.Setenv("RESTIC_PASSWORD", "secret")
	newest := time.Now()
	if err := os.WriteFile(b.dir+"/file", make([]byte, 2<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) {
		if out, err := exec.Command("restic", append([]string{"--no-cache", "-q", "-r", b.dir + "/r"}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("restic %v: %v: %s", args, err, out)
		}
	}
	run("init")
	run("backup", b.dir+"/file")
	o := Options{Kind: "files", Restore: "restic --no-cache -r " + b.dir + "/r restore latest --target $DIR", Check: "test -s $DIR" + b.dir + "/file"}
	if r, err := b.rehearse(o); err != nil || r.Bytes != 2<<20 || r.Newest.Sub(newest).Abs() > 2*time.Second {
		t.Errorf("a good backup: %+v, %v", r, err)
	}
	packs, _ := filepath.Glob(b.dir + "/r/data/*/*")
	for _, p := range packs {
		text, err := os.ReadFile(p)
		if err == nil {
			copy(text[100:], "damaged")
			err = errors.Join(os.Remove(p), os.WriteFile(p, text, 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.rehearse(o); err == nil || !strings.HasPrefix(err.Error(), "restore: exit status 1") {
		t.Errorf("a damaged backup: %v", err)
	}
}

func TestInvalidOptions(t *testing.T) {
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{Kind: "oracle"}, `unknown backup type "oracle": expected one of postgres, mariadb, files`},
		{Options{Kind: "files", Restore: "true"}, "restore: the command succeeded, but $DIR is empty"},
		{Options{Kind: "files", Restore: "echo no such stanza >&2; exit 3"}, "restore: exit status 3: no such stanza"},
		{Options{Kind: "files", Restore: "touch $DIR/x; echo a >$DIR/y", Check: "test -e $DIR/z"}, "check: exit status 1"},
	} {
		c.o.Dir = t.TempDir()
		if _, err := Run(t.Context(), c.o); err == nil || err.Error() != c.want {
			t.Errorf("%+v: got %v", c.o, err)
		}
	}
}

func TestLostClientDoesNotHideTheCause(t *testing.T) {
	const cause = "ERROR:  invalid page in block 20"
	log := []byte("07:16:41 " + cause + "\n07:16:41 LOG:  could not send data to client: Broken pipe\n07:16:41 FATAL:  connection to client lost\n")
	if got := errorLine(log); got != cause {
		t.Errorf("got %q, want %q", got, cause)
	}
}
