package data

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/integration/testrun/suite"
)

// poolerSetup starts PgBouncer in transaction mode.
const poolerSetup = `cd /srv/pg; echo '"shop" "shop"
"pooladmin" ""' >users
cat >pool.ini <<END
[databases]
postgres = host=` + vip + `
[pgbouncer]
listen_addr = *
auth_type = trust
auth_file = users
admin_users = pooladmin
pool_mode = transaction
pidfile = pool.pid
logfile = pool.log
END
./pgbouncer -d -u postgres pool.ini >/dev/null 2>&1`

// With the manual's commands, switchovers behind PgBouncer fail no transaction of pgbench.
func TestPostgresPooler(t *testing.T) {
	suite.Need(t, "postgres")
	path, err := exec.LookPath("pgbouncer")
	if err != nil {
		t.Skip("needs the package pgbouncer: ", err)
	}
	program, err := os.ReadFile(path)
	must(t, err)
	page, err := os.ReadFile("../../../docs/how-to/postgresql.md")
	must(t, err)
	a := newPGAdmin(t, 3)
	must(t, a.c.Load(a.ctx, databaseFencing+tenLines(t)))
	a.check(pgReady(a.ctx, a.c))
	pooler := a.c.Node("node1")
	must(t, os.WriteFile(pooler.Disk("/srv/pg/pgbouncer"), program, 0o755))
	a.sh("node1", poolerSetup)
	for _, command := range regexp.MustCompile(`paceline resource param pg set (before_demote|after_promote) .*`).FindAllString(string(page), -1) {
		a.sh("node1", strings.ReplaceAll(command, "10.0.0.50", pooler.LinkAddr(0).String()))
	}
	a.sh("node1", "cd /srv/pg; echo 'insert into numbers values (1)' >script; setsid "+postgresBin()+
		"/pgbench -n -h 127.0.0.1 -p 6432 -U shop -c 4 -R 50 -T 600 -f script -l postgres >bench.out 2>&1 & echo $! >bench.pid")
	var starts []time.Time
	for range 20 {
		a.whole(3)
		next := a.replicas()[0]
		must(t, pgFit(a.ctx, a.c, next))
		starts = append(starts, time.Now())
		a.run("resource", "move", "dbs", next, "--wait")
	}
	a.whole(3)
	a.sh("node1", "kill -ALRM $(cat /srv/pg/bench.pid)") // as when its time is over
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
	t.Log("pauses: ", pgSpread(pauses))
}
