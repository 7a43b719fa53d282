package data

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// pgFolder is where the nodes of these stories have a link to the programs of PostgreSQL: of each node's own.
const pgFolder = "/srv/postgresql"

// upgradeFolders are the folders with the programs before and after an upgrade, in the input of a suite. Debian has one version at a time;
// conda-forge's package postgresql has them all, each in the bin of an environment of its own.
func upgradeFolders(t *testing.T, name string) (before, after string) {
	t.Helper()
	dir := suite.Input(t, name)
	return dir + "/old/bin", dir + "/new/bin"
}

// patientWriter writes one number after the other, and each until it is acknowledged: what clients do that try again.
type patientWriter struct {
	pgWriter
	retried int
	longest time.Duration
}

func (w *patientWriter) run(ctx context.Context) {
	conn, err := w.connect(ctx)
	for n := 1; ctx.Err() == nil; n++ {
		for began := time.Now(); ctx.Err() == nil; {
			if err == nil {
				one, cancel := context.WithTimeout(ctx, 2*time.Second)
				_, err = conn.Exec(one, fmt.Sprintf("insert into numbers values (%d)", n)).ReadAll()
				cancel()
				if err == nil {
					w.mu.Lock()
					w.acked, w.last, w.longest = append(w.acked, n), time.Now(), max(w.longest, time.Since(began))
					w.mu.Unlock()
					break
				}
			}
			w.mu.Lock()
			w.retried++
			w.mu.Unlock()
			time.Sleep(20 * time.Millisecond) // a refusal comes at once
			conn, err = w.connect(ctx)
		}
		time.Sleep(5 * time.Millisecond) // the rate of the writes
	}
	if err == nil {
		_ = conn.Close(context.Background())
	}
}

// versions are what the servers say that they are, by node.
func versions(ctx context.Context, c *cluster.Cluster) (map[string]string, error) {
	out := map[string]string{}
	var errs []error
	for _, n := range c.Nodes() {
		v, err := pgSQL(ctx, c, n.Name, "show server_version")
		out[n.Name], errs = strings.TrimSpace(v), append(errs, err)
	}
	return out, errors.Join(errs...)
}

// A minor upgrade as docs/how-to/postgresql.md has it: node by node, the primary last. Clients that try again lose no transaction.
func TestPostgresMinorUpgrade(t *testing.T) {
	before, after := upgradeFolders(t, "postgres-minor")
	d := newPGStory(t)
	for _, n := range d.c.Nodes() {
		d.shell(n.Name, "ln -s "+before+" "+pgFolder)
	}
	must(t, d.c.Load(d.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", "params bindir="+pgFolder+" ", 1)))
	primary, err := pgReady(d.ctx, d.c)
	if err != nil {
		t.Fatalf("%v\n%s", err, pgLogs(d.c))
	}
	was, err := versions(d.ctx, d.c)
	must(t, err)
	w := &patientWriter{dial: d.c.Client().Dial}
	ctx, stop := context.WithCancel(d.ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.run(ctx) })
	must(t, w.more(d.ctx, 20))
	for _, n := range d.c.Nodes() {
		if n.Name != primary {
			d.aside(n.Name, func() { d.shell(n.Name, "ln -sfn "+after+" "+pgFolder) })
			d.whole(n.Name+" is back", 3)
		}
	}
	d.aside(primary, func() { d.shell(primary, "ln -sfn "+after+" "+pgFolder) })
	if now := d.whole("the old primary is back", 3); now == primary {
		t.Errorf("%s is the primary again", now)
	}
	is, err := versions(d.ctx, d.c)
	must(t, err)
	for node, v := range is {
		if v == was[node] {
			t.Errorf("%s has still %s", node, v)
		}
	}
	must(t, w.nothingLost(d.ctx))
	w.mu.Lock()
	t.Logf("from %v to %v: %d writes, all of them acknowledged, %d attempts repeated, the longest write took %v", was, is, len(w.acked), w.retried, w.longest.Round(time.Millisecond))
	w.mu.Unlock()
	audit(t, d.c)
}

// A major upgrade as docs/how-to/postgresql.md has it: the data of one node is upgraded, becomes the database of a new resource, and the others copy it.
func TestPostgresMajorUpgrade(t *testing.T) {
	before, after := upgradeFolders(t, "postgres-major")
	d := newPGStory(t)
	must(t, d.c.Load(d.ctx, databaseFencing+strings.Replace(tenLines(t), "params ", "params bindir="+before+" ", 1)))
	primary, err := pgReady(d.ctx, d.c)
	if err != nil {
		t.Fatalf("%v\n%s", err, pgLogs(d.c))
	}
	_, err = pgSQL(d.ctx, d.c, primary, "insert into numbers values (7)")
	must(t, err)
	_, err = d.c.Run(d.ctx, primary, "resource", "stop", "dbs", "--wait")
	must(t, err)
	upgraded := filepath.Dir(pgData) + "/new"
	d.shell(primary, fmt.Sprintf(`install -d -o postgres -g postgres %[3]s; cd /tmp; su postgres -c '%[2]s/initdb -k -E UTF8 --locale=C.UTF-8 --auth-local=peer --auth-host=scram-sha-256 -D %[3]s >/dev/null &&
		%[2]s/pg_upgrade -b %[1]s -B %[2]s -d %[4]s -D %[3]s'`, before, after, upgraded, pgData))
	must(t, d.c.Load(d.ctx, strings.NewReplacer("primitive pg ", "primitive pg-new ", "dbs pg ", "dbs-new pg-new ", pgData, upgraded, "params ", "params bindir="+after+" ").Replace(tenLines(t))))
	_, err = d.c.Await(d.ctx, "the upgraded database to have its primary", func(s *api.Status) bool { return slices.Equal(promoted(s, "dbs-new"), []string{primary}) })
	must(t, err)
	d.has(primary, "numbers", "7")
	for {
		is, err := versions(d.ctx, d.c)
		if err == nil {
			t.Log("after the upgrade: ", is)
			break
		}
		select {
		case <-d.ctx.Done():
			t.Fatalf("the others have no copy: %v\n%s", err, pgLogs(d.c))
		case <-time.After(200 * time.Millisecond):
		}
	}
	audit(t, d.c)
}
