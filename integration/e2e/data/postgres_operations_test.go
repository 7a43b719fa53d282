package data

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// pgAdmin is an administrator of the database dbs in a lab.
type pgAdmin struct {
	t       *testing.T
	ctx     context.Context
	c       *cluster.Cluster
	primary string
}

func newPGAdmin(t *testing.T, nodes int) *pgAdmin {
	needPostgres(t)
	a := &pgAdmin{t: t, c: start(t, cluster.Options{Lab: storyLab(t, nodes)})}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	a.ctx = ctx
	for _, n := range a.c.Nodes() {
		a.sh(n.Name, "install -d -o postgres -g postgres /var/lib/postgresql /var/log/postgresql /run/postgresql /srv/pg")
	}
	return a
}

func (a *pgAdmin) check(out string, err error) string {
	a.t.Helper()
	if err != nil {
		status, _ := a.c.Run(a.t.Context(), "node1", "status")
		a.t.Fatalf("%v\n%s\n%s\n%s", err, out, status, pgLogs(a.c))
	}
	return strings.TrimSpace(out)
}

func (a *pgAdmin) sh(node, script string) string {
	a.t.Helper()
	return a.check(a.c.Node(node).Exec(a.ctx, "sh", "-ec", "cd /; "+script))
}

func (a *pgAdmin) sql(node, sql string) string {
	a.t.Helper()
	return a.check(pgSQL(a.ctx, a.c, node, sql))
}

func (a *pgAdmin) run(args ...string) string {
	a.t.Helper()
	return a.check(a.c.Run(a.ctx, "node1", args...))
}

func (a *pgAdmin) whole(copies int) {
	a.t.Helper()
	a.primary = a.check(pgWhole(a.ctx, a.c, copies))
	a.shows("status", fmt.Sprintf(`%d copies; (node\d \([^)]*\), )*%s \(primary`, copies, a.primary))
}

func (a *pgAdmin) replicas() (names []string) {
	for _, n := range a.c.Nodes() {
		names = append(names, n.Name)
	}
	return slices.DeleteFunc(names, func(n string) bool { return n == a.primary })
}

// until polls, because what a server does is in no event of the cluster.
func (a *pgAdmin) until(pattern string, ask func() (string, error)) {
	a.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := ask()
		if regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) {
			return
		}
		if time.Now().After(end) {
			a.check(out, fmt.Errorf("waited for %q (last error: %v)", pattern, err))
		}
	}
}

func (a *pgAdmin) shows(command, pattern string) {
	a.t.Helper()
	a.until(pattern, func() (string, error) {
		return a.c.Node("node1").Exec(a.ctx, "sh", "-c", "paceline "+command+" 2>&1; true")
	})
}

func (a *pgAdmin) answers(node, sql, want string) {
	a.t.Helper()
	a.until("^"+regexp.QuoteMeta(want)+"$", func() (string, error) { return pgSQL(a.ctx, a.c, node, sql) })
}

func (a *pgAdmin) http(node, path, status string) {
	a.t.Helper()
	a.until("^"+status+"$", func() (string, error) {
		return a.c.Node(node).Exec(a.ctx, "curl", "-so", "/dev/null", "-w", "%{http_code}", "http://127.0.0.1:8008"+path)
	})
}

// Parameters are applied by reload, findings reach status and doctor, and limits change in both directions by a rolling restart.
func TestPostgresSettings(t *testing.T) {
	a := newPGAdmin(t, 2)
	must(t, a.c.Load(a.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", "params http_port=8008 ", 1)))
	a.whole(2)
	primary, replica := a.primary, a.replicas()[0]
	a.http(primary, "/primary", "200")
	a.http(replica, "/replica?lag=16MB", "200")
	a.http(replica, "/primary", "503")

	started := a.sql(primary, "create role batch; alter role batch set synchronous_commit = off; select pg_postmaster_start_time()")
	a.sql(replica, "alter system set temp_buffers = '9MB'; select pg_reload_conf()")
	a.run("resource", "param", "pg", "set", "hba", "host all batch 10.9.0.0/16 reject")
	a.run("resource", "param", "pg", "set", "settings", "work_mem=9MB max_connections=50 wrok_mem=1")
	a.answers(replica, "select current_setting('work_mem'), address from pg_hba_file_rules where auth_method = 'reject'", "9MB|10.9.0.0")
	a.shows("status", "primary; pending_restart: max_connections")
	a.shows("status", "Protected: no.*synchronous_commit=off for role batch")
	a.shows("status", `unrecognized configuration parameter "wrok_mem"`)
	a.shows("doctor", "temp_buffers of dbs differs between nodes")
	a.answers(primary, "select pg_postmaster_start_time()", started)

	for _, c := range []struct{ limit, first string }{{"50", primary}, {"120", replica}} {
		a.run("resource", "param", "pg", "set", "settings", "max_connections="+c.limit)
		out := a.sh("node1", "paceline resource restart dbs --rolling 2>&1")
		if !strings.HasPrefix(out, "restarting dbs on "+c.first) || strings.Count(out, "restarting") != 2 {
			t.Errorf("max_connections=%s: want two restarts, %s first:\n%s", c.limit, c.first, out)
		}
		a.answers(primary, "select current_setting('max_connections'), pg_is_in_recovery()", c.limit+"|f")
		a.answers(replica, "show max_connections", c.limit)
	}

	// A limit that is raised on the primary alone pauses replay until the replica restarts.
	a.sql(primary, "alter system set max_connections = 150")
	a.run("resource", "restart", "dbs")
	a.answers(replica, "select current_setting('max_connections'), pg_is_wal_replay_paused()", "150|f")
	audit(t, a.c)
}

// A point-in-time restore with a tablespace: the target is used once, and later writes survive a move.
func TestPostgresRestore(t *testing.T) {
	a := newPGAdmin(t, 2)
	a.sh("node1", "install -d -o postgres /lab/shared/wal")
	must(t, a.c.Load(a.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", `params settings="archive_mode=on archive_command='cp %p /lab/shared/wal/%f'" `, 1)))
	a.whole(2)
	primary, replica := a.primary, a.replicas()[0]
	for _, n := range a.c.Nodes() {
		a.sh(n.Name, "install -d -o postgres /srv/pg/space")
	}
	a.sql(primary, "create tablespace space location '/srv/pg/space'; create table t tablespace space as select 1 n")
	a.sh(primary, "su postgres -c '"+postgresBin()+"/pg_basebackup -Ft -N -c fast -D /srv/pg/backup'")
	target := a.sql(primary, "insert into t values (2); select now()")
	segment := a.sql(primary, "delete from t; select pg_walfile_name(pg_switch_wal())")
	a.answers(primary, "select last_archived_wal >= '"+segment+"' from pg_stat_archiver", "t")

	restore := func(args ...string) (string, error) {
		return a.c.Run(a.ctx, primary, append([]string{"resource", "restore", "dbs", "--archive", "/lab/shared/wal"}, args...)...)
	}
	for _, args := range [][]string{{"--base-backup", "/srv/pg/backup"}, {"--base-backup", "/srv/pg/none", "--yes"}} {
		if _, err := restore(args...); err == nil {
			t.Fatalf("%v was not refused", args)
		}
	}
	a.answers(primary, "select count(*) from t", "0")
	if suite.Is("postgres") { // a target that the archive does not reach, and the way back
		if out, err := restore("--base-backup", "/srv/pg/backup", "--time", time.Now().Format(time.RFC3339Nano), "--yes"); !strings.Contains(fmt.Sprint(out, err), "recovery ended before") {
			a.check(out, fmt.Errorf("a target in the archive's future: %v", err))
		}
		a.run("resource", "promote", "dbs")
		a.whole(2)
		a.answers(primary, "select count(*) from t", "0")
	}
	a.check(restore("--base-backup", "/srv/pg/backup", "--time", target, "--yes"))
	a.sh(primary, "ls "+pgData+".before-restore-*/PG_VERSION /srv/pg/space.before-restore-*; ! grep recovery_target "+pgData+"/postgresql.auto.conf")
	a.whole(2)
	a.sql(primary, "insert into t values (3); insert into t values (4)")
	must(t, pgFit(a.ctx, a.c, replica))
	a.run("resource", "move", "dbs", replica)
	a.answers(replica, "select string_agg(n::text, ',' order by n), pg_is_in_recovery() from t", "1,2,3,4|f")
	audit(t, a.c)
}

// Replicas verify the primary's certificate, and one of them is asynchronous.
func TestPostgresTLSAndNoSync(t *testing.T) {
	suite.Need(t, "postgres")
	a := newPGAdmin(t, 3)
	const key = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
	for _, name := range []string{"ca", "other"} {
		a.sh("node1", key+"-subj /CN=ca -keyout /lab/shared/"+name+".key -out /lab/shared/"+name+".crt 2>&1")
	}
	for _, n := range a.c.Nodes() {
		a.sh(n.Name, fmt.Sprintf(key+"-subj /CN=%[1]v -addext subjectAltName=IP:%[1]v -CA /lab/shared/ca.crt -CAkey /lab/shared/ca.key -keyout /srv/pg/key -out /srv/pg/crt 2>&1; chown postgres /srv/pg/*", n.LinkAddr(0)))
	}
	must(t, a.c.Load(a.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", `params sslmode=verify-full sslrootcert=/lab/shared/ca.crt settings="ssl=on ssl_cert_file=/srv/pg/crt ssl_key_file=/srv/pg/key" `, 1)))
	a.whole(3)
	a.answers(a.primary, "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl", "2")
	distant := a.replicas()[0]
	a.run("node", "attribute", distant, "set", "nosync", "true")
	a.shows("status", "2 copies;.*"+distant+` \(async`)
	a.answers(a.primary, "select application_name from pg_stat_replication where sync_state = 'async'", distant)
	a.run("resource", "param", "pg", "set", "sslrootcert", "/lab/shared/other.crt")
	a.answers(a.primary, "select count(*) from pg_stat_replication", "0")
	a.shows("status", "writes wait")
	a.run("resource", "param", "pg", "set", "durability", "available")
	a.sql(a.primary, "create table t (n int)")
	a.run("resource", "param", "pg", "set", "durability", "two-nodes")
	a.answers(a.primary, "select current_setting('synchronous_standby_names') <> ''", "t")
}

// A failover slot survives two moves, also where ALTER SYSTEM is forbidden.
func TestPostgresLogicalSlots(t *testing.T) {
	const bin = suite.Tools + "/postgresql-18/bin"
	if _, err := os.Stat(bin); err != nil {
		t.Skip("needs PostgreSQL 18, which make test-all installs where micromamba is: ", err)
	}
	a := newPGAdmin(t, 2)
	must(t, a.c.Load(a.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", `params bindir=`+bin+` settings="wal_level=logical" `, 1)))
	a.whole(2)
	a.sh(a.replicas()[0], "echo allow_alter_system=off >>"+pgData+"/postgresql.conf")
	a.run("resource", "restart", "dbs")
	a.whole(2)
	a.sql(a.primary, "create table t (n int); select pg_create_logical_replication_slot('feed', 'test_decoding', false, false, true)")
	for i := range 2 {
		next := a.replicas()[0]
		a.until("^t$", func() (string, error) { // a slot is synchronized once it has advanced
			a.sql(a.primary, "select pg_log_standby_snapshot(); select count(*) from pg_logical_slot_get_changes('feed', null, null)")
			return pgSQL(a.ctx, a.c, next, "select synced and not temporary and invalidation_reason is null from pg_replication_slots where slot_name = 'feed'")
		})
		a.answers(a.primary, "show synchronized_standby_slots", "paceline_"+next)
		a.sql(a.primary, fmt.Sprintf("insert into t values (%d)", i))
		must(t, pgFit(a.ctx, a.c, next))
		a.until("^<nil>$", func() (string, error) { // it is refused until the agent has seen the slot
			_, err := a.c.Run(a.ctx, next, "resource", "move", "dbs", next)
			return fmt.Sprint(err), nil
		})
		a.whole(2)
		if i == 0 {
			old := a.replicas()[0]
			a.shows("status", "failover slots not synchronized: feed")
			if out, err := a.c.Run(a.ctx, next, "resource", "move", "dbs", old); !strings.Contains(fmt.Sprint(out, err), "would lose unread changes") {
				t.Fatalf("a move to a node without the slot: %s, %v", out, err)
			}
			if out := a.run("node", "standby", old, "--dry-run"); !strings.Contains(out, "writes to pg block") {
				t.Errorf("standby of the last replica: %s", out)
			}
		}
		a.answers(next, fmt.Sprintf("select count(*) from pg_logical_slot_peek_changes('feed', null, null) where data like '%%n[integer]:%d'", i), "1")
	}
}

// The steps of docs/how-to/from-patroni.md, on a cluster that Patroni runs.
func TestPostgresFromPatroni(t *testing.T) {
	for _, program := range []string{"patroni", "etcd"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs the packages patroni, python3-etcd and etcd-server: ", err)
		}
	}
	page, err := os.ReadFile("../../../docs/how-to/from-patroni.md")
	must(t, err)
	inLab := strings.NewReplacer("10.0.0.100", vip, "clone db ", "clone dbs ", "/etc/patroni/config.yml", "/var/lib/postgresql/patroni.yml", "/usr/lib/postgresql/15/bin", postgresBin(),
		"db.crm", "/root/db.crm", "systemctl disable --now patroni", "kill $(cat /run/postgresql/patroni.pid); while curl -so /dev/null $(hostname -I | cut -d' ' -f1):8008; do sleep 0.1; done")
	var blocks []string
	for _, m := range regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, inLab.Replace(m[1]))
	}
	if len(blocks) != 6 {
		t.Fatalf("the page has %d blocks", len(blocks))
	}
	configuration, pause, stopPatroni, stopServer, load, dropSlots := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5]

	a := newPGAdmin(t, 2)
	var peers []string
	for _, n := range a.c.Nodes() {
		peers = append(peers, fmt.Sprintf("%s=http://%v:2380", n.Name, n.LinkAddr(0)))
	}
	for _, n := range a.c.Nodes() {
		a.sh(n.Name, strings.NewReplacer("NAME", n.Name, "SELF", n.LinkAddr(0).String(), "PEERS", strings.Join(peers, ","), "BINDIR", postgresBin(), "0.0.0.0", n.LinkAddr(0).String(),
			"dcs: {", "dcs: {loop_wait: 1, ", "-c 'patroni", `-c 'echo $$ >/run/postgresql/patroni.pid; exec patroni`).Replace(patroniNode))
	}
	a.until("^sync$", func() (string, error) {
		a.primary = a.replicas()[0]
		return pgSQL(a.ctx, a.c, a.primary, "select sync_state from pg_stat_replication where application_name like 'node%'")
	})
	// Patroni's loop is busy until it has published the standby, for longer than "pause --wait" waits with this loop_wait.
	a.until("Sync Standby", func() (string, error) {
		return a.c.Node("node1").Exec(a.ctx, "patronictl", "-c", "/var/lib/postgresql/patroni.yml", "list")
	})
	a.sql(a.primary, "create table t as select 7 n")
	a.sh("node1", pause)
	for _, script := range []string{stopPatroni, stopServer} {
		for _, node := range append([]string{a.primary}, a.replicas()...) {
			a.sh(node, script)
		}
	}
	must(t, a.c.Load(a.ctx, databaseFencing))
	a.sh("node1", "cat >/root/db.crm <<'END'\n"+configuration+"END\n"+load)
	a.whole(2)
	a.http(a.primary, "/primary", "200")
	a.http(a.replicas()[0], "/replica", "200")
	a.shows("doctor", `listen_addresses is \* instead of`)
	a.sql(a.primary, dropSlots)
	a.answers(a.primary, "select n, (select count(*) from pg_replication_slots) from t", "7|1")
	a.check(a.c.Client().Exec(a.ctx, postgresBin()+"/pg_isready", "-h", vip))
	audit(t, a.c)
}
