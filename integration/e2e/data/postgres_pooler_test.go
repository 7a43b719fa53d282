package data

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/integration/testrun/suite"
)

const poolerTarget = "/lab/shared/pooler-target"

// poolerSetup starts PgBouncer in transaction mode, for the database in poolerTarget.
const poolerSetup = `install -d -o postgres /srv/pg; cd /srv/pg; echo '"shop" "shop"
"pooladmin" ""' >users
cat >pool.ini <<END
[databases]
%include ` + poolerTarget + `
[pgbouncer]
listen_addr = *
auth_type = trust
auth_file = users
admin_users = pooladmin
pool_mode = transaction
pidfile = pool.pid
logfile = pool.log
END
pgbouncer -d -u postgres pool.ini >/dev/null 2>&1`

// patroniCallback points PgBouncer at the new primary and resumes it: Patroni has no virtual IP.
const patroniCallback = `cat >/var/resume <<'END'
#!/bin/sh
case $2 in master | primary)
	psql -c 'do $$ begin while pg_is_in_recovery() loop perform pg_sleep(0.01); end loop; end $$'
	echo 'postgres = host=SELF' >` + poolerTarget + `
	psql -h node1 -p 6432 -U pooladmin pgbouncer -c RELOAD -c RESUME
esac
END
chmod 755 /var/resume
`

func needPooler(t *testing.T) {
	suite.Need(t, "postgres-switchover")
	if _, err := exec.LookPath("pgbouncer"); err != nil {
		t.Skip("needs the package pgbouncer: ", err)
	}
}

// With the manual's commands, switchovers behind PgBouncer fail no transaction of pgbench.
func TestPostgresPooler(t *testing.T) {
	needPooler(t)
	page, err := os.ReadFile("../../../docs/how-to/postgresql.md")
	must(t, err)
	a := newPGAdmin(t, 3)
	must(t, a.c.Load(a.ctx, databaseFencing+tenLines(t)))
	a.check(pgReady(a.ctx, a.c))
	for _, command := range regexp.MustCompile(`paceline resource param pg set (before_demote|after_promote) .*`).FindAllString(string(page), -1) {
		a.sh("node1", strings.ReplaceAll(command, "10.0.0.50", a.c.Node("node1").LinkAddr(0).String()))
	}
	a.measurePauses("paceline", vip, func() {
		a.whole(3)
		must(t, pgFit(a.ctx, a.c, a.replicas()[0]))
	}, func() { a.run("resource", "move", "dbs", a.replicas()[0], "--wait") })
}

// The same with Patroni, whose loop_wait is lowered from 10 s to 1 s. As with paceline, a checkpoint precedes the pause.
func TestPostgresPoolerPatroni(t *testing.T) {
	needPooler(t)
	a, _, whole := startPatroni(t, patroniCallback+strings.NewReplacer("dcs: {", "dcs: {loop_wait: 1, ",
		"  use_unix_socket", "  callbacks: {on_role_change: /var/resume}\n  use_unix_socket").Replace(patroniNode))
	primary := whole()
	a.sql(primary.Name, "create role shop login; grant all on numbers to shop")
	a.measurePauses("Patroni", primary.LinkAddr(0).String(), func() { primary = whole() }, func() {
		next := a.sql(primary.Name, "checkpoint; select application_name from pg_stat_replication where sync_state = 'sync'")
		a.sh("node1", fmt.Sprintf(`psql -h node1 -p 6432 -U pooladmin pgbouncer -c PAUSE
			curl -sS --fail-with-body http://%v:8008/switchover -d '{"leader": %q, "candidate": %q}'`, primary.LinkAddr(0), primary.Name, next))
	})
}

// measurePauses runs pgbench through a PgBouncer for host, and logs how long each switchover held it up. settle waits for all replicas.
func (a *pgAdmin) measurePauses(product, host string, settle, switchOver func()) {
	t := a.t
	a.sh("node1", fmt.Sprintf("echo 'postgres = host=%s' >%s; chown postgres %[2]s; %s", host, poolerTarget, poolerSetup))
	a.sh("node1", "cd /srv/pg; echo 'insert into numbers values (1)' >script; setsid "+postgresBin()+
		"/pgbench -n -h 127.0.0.1 -p 6432 -U shop -c 4 -R 50 -T 600 -f script -l postgres >bench.out 2>&1 & echo $! >bench.pid")
	var starts []time.Time
	for range suite.Count(t, "postgres-switchover", 0) {
		settle()
		starts = append(starts, time.Now())
		switchOver()
	}
	settle()
	a.sh("node1", "kill -ALRM $(cat /srv/pg/bench.pid) || { cat /srv/pg/bench.out; false; }") // as when its time is over
	a.until("tps =", func() (string, error) { return a.sh("node1", "cat /srv/pg/bench.out"), nil })
	if out := a.sh("node1", "cat /srv/pg/bench.out"); strings.Contains(out, "aborted") || !strings.Contains(out, "failed transactions: 0 ") {
		t.Fatal(out)
	}
	pauses := make([]time.Duration, len(starts)) // the longest transaction of each switchover
	for line := range strings.Lines(a.sh("node1", "cut -d ' ' -f 3,5,6 /srv/pg/pgbench_log.*")) {
		var took, seconds, micro int64
		_, err := fmt.Sscan(line, &took, &seconds, &micro)
		must(t, err)
		for i := len(starts) - 1; i >= 0; i-- {
			if time.Unix(seconds, (micro-took)*1000).After(starts[i]) {
				pauses[i] = max(pauses[i], time.Duration(took)*time.Microsecond)
				break
			}
		}
	}
	if slices.Contains(pauses, 0) {
		t.Fatalf("pgbench did not run through every switchover: %v", pauses)
	}
	t.Logf("%s: no failed transaction; pauses: %s", product, pgSpread(pauses))
}
