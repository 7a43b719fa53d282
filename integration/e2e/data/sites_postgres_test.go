package data

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// blockOf returns what follows a beginning in a page, up to the end of its block of code.
func blockOf(t *testing.T, page, begins string) string {
	t.Helper()
	_, text, _ := strings.Cut(page, begins)
	text, _, ok := strings.Cut(text, "```")
	if !ok {
		t.Fatalf("the page has no %q", begins)
	}
	return text
}

// joinFromBooth types what docs/how-to/from-booth.md makes of its booth.conf.
func (s *siteStory) joinFromBooth() {
	text, err := os.ReadFile("../../../docs/how-to/from-booth.md")
	must(s.t, err)
	out, err := s.RunInput(s.t.Context(), "node1", blockOf(s.t, string(text), "```ini\n"), "site", "from-booth", "-")
	if must(s.t, err); strings.TrimSpace(out) != strings.TrimSpace(blockOf(s.t, string(text), "```sh\n")) {
		s.t.Fatalf("docs/how-to/from-booth.md shows other commands than\n%s", out)
	}
	lines := strings.Split(strings.NewReplacer("site1", "east", "site2", "west", "10.3.0.9", s.Node(arbitrator).Addr.String()).Replace(out), "\n")
	for i, node := range []string{"node1", "node3", arbitrator, "node1"} {
		s.enters(node, lines[2*i+1], nil)
	}
}

// databaseStory is two sites with one PostgreSQL, and a client that writes to it.
type databaseStory struct {
	*siteStory
	writer *pgWriter
}

func (s *databaseStory) step(what string, do func(ctx context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 4*storyMax)
	defer cancel()
	began := time.Now()
	if err := do(ctx); err != nil {
		s.t.Fatalf("%s: %v\n%s", what, err, pgLogs(s.Cluster))
	}
	s.t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
}

// shows waits until the status of a site says something of its data so many times.
func (s *databaseStory) shows(site, words string, times int) (st *api.Status) {
	s.t.Helper()
	s.step(site+" says "+words, func(ctx context.Context) (err error) {
		st, err = s.AwaitOn(ctx, s.pick(site), words, func(st *api.Status) bool {
			return len(st.Data) == 1 && strings.Count(st.Data[0].Text(), words) == times && cluster.Quiet(st)
		})
		return err
	})
	return st
}

// leads waits until a site has the primary, and a second copy, and returns the primary.
func (s *databaseStory) leads(site string) (primary string) {
	s.t.Helper()
	s.step(site+" has the primary", func(ctx context.Context) error {
		_, err := s.AwaitOn(ctx, s.pick(site), "a primary and a replica", func(st *api.Status) bool {
			primary = strings.Join(promoted(st, "db"), "")
			return primary != "" && len(st.Data) == 1 && st.Data[0].Copies == 2 && cluster.Quiet(st)
		})
		return err
	})
	return primary
}

// follows waits until both nodes of a site are standbys of a primary.
func (s *databaseStory) follows(site, primary string) {
	s.t.Helper()
	s.shows(site, "standby of "+s.Node(primary).Addr.String(), 2)
}

func (s *databaseStory) sql(node, sql string) {
	s.t.Helper()
	_, err := pgSQL(s.t.Context(), s.Cluster, node, sql)
	must(s.t, err)
}

// has waits until both nodes of a site have just these marks.
func (s *databaseStory) has(site, marks string) {
	s.t.Helper()
	s.step(site+" has "+marks, func(ctx context.Context) error {
		for nodes := s.nodes[site]; len(nodes) > 0; time.Sleep(100 * time.Millisecond) { // a replica tells nobody what it has
			out, err := pgSQL(s.t.Context(), s.Cluster, nodes[0], "select string_agg(m, ' ' order by m) from marks")
			if err == nil && strings.TrimSpace(out) == marks {
				nodes = nodes[1:]
			} else if ctx.Err() != nil {
				return fmt.Errorf("%s has %q", nodes[0], out)
			}
		}
		return nil
	})
}

// during has the client write while something happens, and sees that it lost nothing.
func (s *databaseStory) during(do func()) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	s.sql(s.leads("east"), "truncate numbers")
	s.writer = &pgWriter{dial: s.Client().Dial}
	wg.Go(func() { s.writer.run(ctx) })
	s.step("writes", func(ctx context.Context) error { return s.writer.more(ctx, 20) })
	do()
	s.step("nothing is lost", func(ctx context.Context) (err error) {
		for range 3 { // a connection gets a second, and what is lost stays so
			if err = s.writer.nothingLost(ctx); err == nil {
				break
			}
		}
		return err
	})
}

// fails cuts the power of a site, and has a person who saw that give the ticket to the other one.
func (s *databaseStory) fails(site string) {
	s.t.Helper()
	for _, n := range s.nodes[site] {
		must(s.t, s.Node(n).Kill())
	}
	s.enters(s.pick(otherSite(site)), "paceline ticket grant shop --auto --confirmed-off "+site, nil, "this site")
}

// newDatabaseStory has the primary at east, which west follows.
func newDatabaseStory(t *testing.T, watchdog int, params string) *databaseStory {
	needPostgres(t)
	s := &databaseStory{siteStory: twoClusters(t, cluster.Options{Lab: storyLab(t, 5), Bin: binaries(t), Watchdog: watchdog}, 1)}
	words := []string{"10.1.0.100", vip + " " + params}
	for i, address := range []string{"10.1.0.1", "10.1.0.2", "10.2.0.1", "10.2.0.2"} {
		n := s.Nodes()[i]
		words = append(words, address, n.Addr.String())
		must(t, os.MkdirAll(n.Disk("/var/log/postgresql"), 0o755))
	}
	for site := range s.nodes {
		_, err := s.RunInput(t.Context(), s.pick(site), `open: se\same`, "secret", "set", "pg")
		must(t, err)
		_, err = s.RunInput(t.Context(), s.pick(site), "primitive pg"+strings.NewReplacer(words...).Replace(blockOf(t, page(), "```\nprimitive pg")), "configure", "load", "update", "-")
		must(t, err)
	}
	s.types("node1", "paceline ticket grant shop", nil)
	s.types("node1", "paceline node attribute node1 set begin-anew pg --until-reboot", nil)
	primary := s.leads("east")
	s.joinFromBooth()
	s.sql(primary, "create table marks (m text); create table numbers (n int); create role shop login password 'shop'; grant all on numbers to shop")
	s.follows("west", primary)
	journals, err := s.Journals()
	must(t, err)
	for _, e := range journals[primary] {
		if e.Operation == "demote" {
			t.Fatal("the primary was demoted when its ticket became one of the sites")
		}
	}
	return s
}

// A standby cluster is promoted with the ticket. A planned move loses no write; a site that burnt with a write of its own sets that aside, and follows.
func TestPostgresAtTwoSites(t *testing.T) {
	s := newDatabaseStory(t, 0, "max_lag=5min")
	s.during(func() { s.types("node1", "paceline ticket move shop west", nil, "held by west") })
	primary := s.leads("west")
	s.sql(primary, "insert into marks values ('both')")
	s.follows("east", primary)
	s.has("east", "both")
	audit(t, s.Cluster) // while both sites can say what they have configured

	must(t, s.Split(s.nodes["east"], s.nodes["west"]))
	s.sql(primary, "insert into marks values ('west')")
	s.fails("west")
	next := s.leads("east")
	s.sql(next, "insert into marks values ('east')")
	s.whole()
	s.follows("west", next)
	s.has("west", "both east")
	if kept, err := os.ReadDir(s.Node(primary).Disk("/var/lib/postgresql/data.diverged")); len(kept) == 0 {
		t.Errorf("what west alone had is not set aside: %v", err)
	}
	audit(t, s.Cluster)
}

// What takes too long for every day: a move to a site that is behind, a failover within a site, a takeover that nobody asks for, and two sites that
// both went on.
func TestPostgresAtTwoSitesUnderFaults(t *testing.T) {
	suite.Need(t, "site-faults")
	s := newDatabaseStory(t, 5, "")
	east, west := s.nodes["east"], s.nodes["west"]
	s.during(func() {
		must(t, s.Node(s.leads("east")).Kill())
		s.whole()
	})
	s.follows("west", s.leads("east"))

	s.during(func() {
		primary := s.leads("east")
		for _, n := range west {
			_, err := s.Node(primary).Exec(t.Context(), "sed", "-i", "1i host replication all "+s.Node(n).Addr.String()+"/32 reject", "/var/lib/postgresql/data/pg_hba.conf")
			must(t, err)
		}
		s.sql(primary, "select pg_reload_conf(), pg_sleep(0.5); select pg_terminate_backend(pid) from pg_stat_replication where sync_state = 'async'")
		s.step("writes that west lacks", func(ctx context.Context) error { return s.writer.more(ctx, 100) })
		s.types("node1", "paceline ticket move shop west", nil)
	})
	s.follows("east", s.leads("west"))

	must(t, s.Split(west, append(slices.Clone(east), arbitrator)))
	s.sql(s.leads("east"), "insert into marks values ('east')")
	audit(t, s.Cluster)

	// West has not heard of that promotion, and takes the same timeline.
	for _, n := range east {
		must(t, s.Node(n).Kill())
	}
	must(t, s.Heal())
	primary := s.leads("west")
	s.sql(primary, "insert into marks values ('west')")
	s.whole()
	s.shows("east", "not following a primary", 2)
	s.has("east", "east")
	says(t, s.Cluster, "node1", []string{"status"}, "nothing was changed at this site")
	says(t, s.Cluster, "node1", []string{"resource", "stop", "db", "--wait", "--yes"})
	for _, n := range east {
		must(t, os.RemoveAll(s.Node(n).Disk("/var/lib/postgresql/data")))
	}
	says(t, s.Cluster, "node1", []string{"resource", "start", "db"})
	s.follows("east", primary)
	s.has("east", "west")
	audit(t, s.Cluster)
}

// A standby cluster that was cut off from its primary for longer than max_lag gets the ticket, and is promoted only when an operator accepts the loss.
func TestPostgresAtTwoSitesUnderLagFaults(t *testing.T) {
	suite.Need(t, "site-faults")
	s := newDatabaseStory(t, 0, "max_lag=15s")
	must(t, s.Split(s.nodes["east"], s.nodes["west"]))
	s.shows("west", "max_lag is 15s", 2)
	s.fails("east")
	if st := s.shows("west", "max_lag is 15s", 2); len(promoted(st, "db")) > 0 {
		t.Fatalf("%v is promoted", promoted(st, "db"))
	}
	s.types("node3", "paceline node attribute node3 set accept-loss pg --until-reboot", nil)
	if primary := s.leads("west"); primary != "node3" {
		t.Errorf("%s is promoted, and the loss was accepted on node3", primary)
	}
}
