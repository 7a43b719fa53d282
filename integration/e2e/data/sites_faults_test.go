package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// takeoverMax is what a burnt site may cost with a lease of 10 s and 5 s to be quiet in.
const takeoverMax = 25 * time.Second

// stepClocks sets the clocks of nodes by so much more, for good, and sees that their daemons believe it.
func (s *siteStory) stepClocks(nodes []string, by time.Duration) {
	for _, n := range nodes {
		s.clocks[n] += by
		must(s.t, cluster.SetClock(s.Node(n), s.clocks[n]))
		client, err := s.API(n)
		if err != nil {
			continue // it was fenced
		}
		if r, err := client.AuditHere(s.t.Context()); err == nil && r.Part != nil { // an arbitrator tells no time
			if off := time.Until(time.Unix(0, int64(r.Part.Now))); off.Round(time.Hour) != s.clocks[n] {
				s.t.Fatalf("the clock of %s is %v off, and was set %v off", n, off, s.clocks[n])
			}
		}
	}
}

// fault lets something drawn happen while the service runs at a site, and returns what.
func (s *siteStory) fault(site string) string {
	between := func(lo, hi int) time.Duration {
		return time.Duration(lo+s.rng.IntN(hi-lo)) * time.Millisecond
	}
	here, there := s.nodes[site], s.nodes[otherSite(site)]
	node := slices.Concat(here, there)[s.rng.IntN(4)]
	switch s.rng.IntN(8) {
	case 0:
		took := s.burn(site).Round(10 * time.Millisecond)
		if took > takeoverMax {
			s.t.Errorf("the takeover took %v, and may take %v", took, takeoverMax)
		}
		return fmt.Sprintf("%s burns, and the service runs at the other site after %v", site, took)
	case 1:
		ways := lab.Between(here, append([]string{arbitrator}, there...))
		what := site + " is cut off from all"
		if s.rng.IntN(2) == 0 { // each pair is there in both directions, one after the other
			ways = slices.Collect(func(yield func(lab.Direction) bool) {
				for i := s.rng.IntN(2); i < len(ways) && yield(ways[i]); i += 2 {
				}
			})
			what += ", in one direction"
		}
		must(s.t, s.Cut(ways...))
		time.Sleep(between(1000, 40000)) // how long the fault lasts
		return what
	case 2:
		must(s.t, s.Split(here, there))
		time.Sleep(between(1000, 30000)) // how long the fault lasts
		return "the sites are cut off from each other"
	case 3:
		must(s.t, s.KillDaemon(s.t.Context(), arbitrator))
		time.Sleep(between(0, 20000)) // how long the fault lasts
		must(s.t, s.StartDaemon(s.t.Context(), arbitrator))
		return "the arbitrator starts anew"
	case 4:
		must(s.t, s.Node(node).Kill())
		time.Sleep(between(0, 10000)) // how long the fault lasts
		return node + " loses its power"
	case 5:
		must(s.t, s.KillDaemon(s.t.Context(), node))
		must(s.t, s.StartDaemon(s.t.Context(), node))
		return "the daemon of " + node + " starts anew"
	case 6:
		// In the middle of a takeover: who went by a wall clock would give the ticket too early, or keep it too long.
		off := []time.Duration{time.Hour, -time.Hour}[s.rng.IntN(2)]
		others := append([]string{arbitrator}, there...)
		who := [][]string{here, others, {node}}[s.rng.IntN(3)]
		must(s.t, s.Split(here, others))
		time.Sleep(between(0, 5000)) // when in the lease
		s.stepClocks(who, off)
		s.at(site+" is cut off, and clocks are set", otherSite(site))
		return fmt.Sprintf("%s is cut off from all, and the clocks of %v are set by %v", site, who, off)
	}
	out, err := s.Run(s.t.Context(), here[s.rng.IntN(2)], "ticket", "move", "shop", otherSite(site))
	return fmt.Sprintf("the ticket moves: %v: %s", err == nil, strings.TrimSpace(out))
}

// Whatever is drawn to happen to two clusters and their arbitrator, by the journals the service is never active at both, and it runs again.
// SEED draws the faults of an earlier run.
func TestSitesUnderDrawnFaults(t *testing.T) {
	suite.Need(t, "site-faults")
	faults, seed := suite.Count(t, "site-faults", 0), suite.Seed(t, rand.Uint64())
	t.Logf("seed %d", seed)
	o := cluster.Options{Lab: storyLab(t, 5), Bin: t.TempDir(), Watchdog: 2, Prepare: func(l *lab.Lab) (err error) {
		for _, n := range l.Nodes() {
			err = errors.Join(err, cluster.SetClock(n, 0))
		}
		return err
	}}
	must(t, os.CopyFS(o.Bin, os.DirFS(binaries(t))))
	must(t, cluster.BuildWithClock(t.Context(), "../../..", o.Bin))
	s := twoClusters(t, o, seed).begin("10s", "5s")
	s.join()
	s.stepClocks(s.nodes["west"], time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	_, err := s.AwaitOn(ctx, "node1", "a word about the clock", func(st *api.Status) bool {
		return slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Name == "site-clock" && p.Object == "west" })
	})
	must(t, err)
	s.types("node1", "paceline ticket move shop west", nil)
	s.at("the ticket has moved", "west")
	s.types("node1", "paceline audit", nil, "ok        "+ticketRule)
	for i := 0; ; i++ {
		s.whole()
		site := s.at("all is well again", "")
		a, err := s.Audit()
		must(t, err)
		if i == faults {
			t.Logf("%d faults, %d facts; %s was judged %d times", faults, a.Facts, ticketRule, a.Judged[ticketRule])
			return
		}
		t.Logf("%d: %s", i+1, s.fault(site))
	}
}
