package data

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// tenLines is what docs/how-to/postgresql.md has people type for a replicated PostgreSQL. The directory is empty, or not there.
func tenLines(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/how-to/postgresql.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "```\nprimitive pg ocf:paceline:postgres")
	text, _, ok := strings.Cut(text, "```")
	if !ok {
		t.Fatal("docs/how-to/postgresql.md shows no ocf:paceline:postgres")
	}
	if *chosenBindir != "" {
		text = strings.Replace(text, "params ", "params bindir="+*chosenBindir+" ", 1)
	}
	return "primitive pg ocf:paceline:postgres" + strings.NewReplacer("10.0.0.100", vip, "clone db ", "clone dbs ").Replace(text)
}

func needPostgres(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(postgresBin() + "/initdb"); err != nil {
		t.Skip("needs ", postgresBin(), "/initdb of the package postgresql")
	}
}

// pgReady makes a table and a role for a writer, once there are three copies, and returns the primary.
func pgReady(ctx context.Context, c *cluster.Cluster) (string, error) {
	primary, err := pgWhole(ctx, c, 3)
	if err == nil {
		_, err = pgSQL(ctx, c, primary, "create table numbers (n int); create role shop login password 'shop'; grant all on numbers to shop; create role root login")
	}
	return primary, err
}

// An empty directory becomes a replicated PostgreSQL. Its primary moves as planned, and then loses power: another node that has every
// acknowledged write is promoted, and the old primary comes back as a replica by itself.
func TestPostgres(t *testing.T) {
	needPostgres(t)
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	for _, n := range c.Nodes() {
		must(t, os.MkdirAll(n.Disk("/var/log/postgresql"), 0o755))
	}
	must(t, c.Load(t.Context(), databaseFencing+tenLines(t)))
	step := func(what string, do func(ctx context.Context) error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		began := time.Now()
		if err := do(ctx); err != nil {
			t.Fatalf("%s: %v\n%s", what, err, pgLogs(c))
		}
		t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
	}
	var primary string
	step("three copies", func(ctx context.Context) (err error) { primary, err = pgReady(ctx, c); return err })
	w := &pgWriter{dial: c.Client().Dial}
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.run(ctx) })
	step("writes", w.nothingLost)
	step("a planned move of the primary", func(ctx context.Context) error {
		next := map[string]string{"node1": "node2", "node2": "node3", "node3": "node1"}[primary]
		if err := pgFit(ctx, c, next); err != nil {
			return err
		}
		conn, err := w.connectWithin(ctx, storyMax)
		if err != nil {
			return err
		}
		query := conn.Exec(ctx, "select pg_sleep(600)")
		began := time.Now()
		if _, err := c.Run(ctx, next, "resource", "move", "dbs", next); err != nil {
			return err
		}
		if err := query.Close(); err == nil || ctx.Err() != nil {
			return fmt.Errorf("a running query was not ended: %v", err)
		}
		back, err := w.after(ctx, began)
		if err != nil {
			return err
		}
		t.Logf("writes went on %v after the command", back.Sub(began).Round(time.Millisecond))
		old := primary
		if primary, err = pgWhole(ctx, c, 3); err == nil && primary != next {
			err = fmt.Errorf("%s is the primary, want %s", primary, next)
		}
		if _, missing := os.Stat(c.Node(old).Disk("/var/lib/postgresql/data.diverged")); missing == nil {
			err = errors.Join(err, errors.New("the old primary had writes that the next one lacked"))
		}
		return errors.Join(err, w.nothingLost(ctx))
	})
	step("a power cut of the primary", func(ctx context.Context) error {
		if err := c.Node(primary).Kill(); err != nil {
			return err
		}
		return w.nothingLost(ctx)
	})
	step("the old primary comes back", func(ctx context.Context) error {
		if err := c.Node(primary).Boot(ctx); err != nil {
			return err
		}
		now, err := pgWhole(ctx, c, 3)
		if err == nil && now == primary {
			err = errors.New("it is the primary again")
		}
		return errors.Join(err, w.nothingLost(ctx))
	})
	st := await(t, c, "the status to tell of three copies", func(s *api.Status) bool { return len(s.Data) == 1 && s.Data[0].Copies == 3 })
	t.Log(st.Data[0].Text())
	audit(t, c)
}

// pgFit waits until a replica calls itself fit to be promoted: up to a second after it has every acknowledged write.
func pgFit(ctx context.Context, c *cluster.Cluster, node string) error {
	for {
		out, err := c.Run(ctx, node, "node", "status-attr", node, "show", "master-pg")
		if err == nil && !strings.Contains(out, "-INFINITY") {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is not fit to be promoted: %q, %w", node, out, errors.Join(err, context.Cause(ctx)))
		case <-time.After(50 * time.Millisecond): // what agents say of themselves is in no event
		}
	}
}

// pgSQL runs SQL on a node as the database's superuser.
func pgSQL(ctx context.Context, c *cluster.Cluster, node, sql string) (string, error) {
	return c.Node(node).ExecInput(ctx, strings.NewReader(sql), "timeout", "20", "su", "postgres", "-c",
		postgresBin()+`/psql -h "$(sed -n 5p /var/lib/postgresql/*/postmaster.pid)" -qtA -v ON_ERROR_STOP=1 postgres`)
}

// pgWhole waits until so many nodes have every acknowledged write, by the primary's own word, and returns the primary.
func pgWhole(ctx context.Context, c *cluster.Cluster, copies int) (string, error) {
	for {
		st, err := c.Await(ctx, "a primary", func(s *api.Status) bool { return len(promoted(s, "dbs")) == 1 && cluster.Quiet(s) })
		if err != nil {
			return "", err
		}
		primary := promoted(st, "dbs")[0]
		out, err := pgSQL(ctx, c, primary, "select application_name from pg_stat_replication where sync_state in ('sync', 'quorum') and state = 'streaming'")
		if err == nil && len(strings.Fields(out)) == copies-1 {
			return primary, nil
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("wait for %d copies: %w; last seen: %q, %v", copies, context.Cause(ctx), out, err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// pgLogs are the ends of the servers' logs.
func pgLogs(c *cluster.Cluster) string {
	var out []string
	for _, n := range c.Nodes() {
		b, err := os.ReadFile(n.Disk("/var/log/postgresql/pg.log"))
		if err != nil {
			b = []byte(err.Error())
		}
		lines := strings.Split(strings.TrimSpace(string(b)), "\n")
		out = append(out, "PostgreSQL on "+n.Name+":", strings.Join(lines[max(0, len(lines)-25):], "\n"))
	}
	return strings.Join(slices.Clip(out), "\n")
}
