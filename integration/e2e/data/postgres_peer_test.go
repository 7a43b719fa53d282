package data

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// PostgreSQL by PAF under the same writer, for comparison (make postgres): the power of its primary is cut, and the old one brought back by
// the steps that its users know.
func TestPostgresPeer(t *testing.T) {
	suite.Need(t, "postgres")
	s := postgresPAF()
	needAgent(t, s.provider, s.agent, s.pkg)
	o := storyLab(t, 3)
	o.Name += "p"
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: binaries(t), Lab: o})
	must(t, err)
	cleanUp(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), databaseWait)
	defer cancel()
	must(t, s.prepare(ctx, c))
	must(t, c.Form(ctx))
	must(t, c.Load(ctx, databaseFencing+s.config))
	must(t, s.whole(ctx, c, 3))
	w := &pgWriter{dial: c.Client().Dial, user: "postgres"}
	run, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.run(run) })
	must(t, w.more(ctx, 50))
	was := s.primary(ctx, c)
	began := time.Now()
	must(t, c.Node(was).Kill())
	next, err := w.after(ctx, began)
	must(t, err)
	lost := "none"
	if err := w.nothingLost(ctx); err != nil {
		lost = err.Error()
	}
	t.Logf("PAF: writes go on %v after the power cut; lost: %s", next.Sub(began).Round(time.Millisecond), lost)

	steps := []string{
		"paceline node standby " + was, "power on",
		"su postgres -c \"" + postgresBin() + "/pg_rewind -D " + postgresData + " --source-server='host=" + vip + " user=postgres dbname=postgres'\"",
		"touch " + postgresData + "/standby.signal; chown postgres " + postgresData + "/standby.signal",
		"paceline resource cleanup dbs", "paceline node online " + was,
	}
	first := time.Now()
	for _, step := range steps {
		switch {
		case step == "power on":
			must(t, c.Node(was).Boot(ctx))
			_, err = c.Await(ctx, "the old primary to be a member", func(s *api.Status) bool {
				return cluster.Find(s.Resources, "dbs") != nil && len(s.Nodes) == 3 && s.Counts.Online == 3
			})
			must(t, err)
			// No step by hand: the machine makes the folder of the sockets at each boot (systemd-tmpfiles), which the lab's do not have.
			_, err = c.Node(was).Exec(ctx, "install", "-d", "-o", "postgres", "-g", "postgres", "/run/postgresql")
		case strings.HasPrefix(step, "paceline"):
			_, err = c.Run(ctx, s.primary(ctx, c), strings.Fields(step)[1:]...)
		default:
			_, err = c.Node(was).Exec(ctx, "sh", "-ec", step)
		}
		if err != nil {
			t.Logf("PAF: a step by hand, %s: %v", step, err)
		}
	}
	back, end := context.WithTimeout(ctx, time.Minute)
	defer end()
	if err := s.whole(back, c, 3); err != nil {
		t.Errorf("PAF: after %d steps by hand the old primary is not back: %v\n%s", len(steps), err, notes(c))
	}
	t.Logf("PAF: %d steps by hand for the old primary; it was back %v after the first", len(steps), time.Since(first).Round(time.Millisecond))
}
