package data

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/executor"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// A node of the previous release keeps the resources of two tickets running when a newer coordinator opens a session with it, and gets
// their real deadlines.
func TestSiteWithAnOlderNode(t *testing.T) {
	labtest.Parallel(t)
	o := cluster.Options{Lab: storyLab(t, 5), Bin: t.TempDir(), Daemon: cluster.DaemonLink, Prepare: func(l *lab.Lab) error {
		for _, n := range l.Nodes() {
			if err := cluster.Install(n, newerDaemon); err != nil {
				return err
			}
		}
		return nil
	}}
	must(t, os.Chmod(o.Bin, 0o755))
	must(t, os.CopyFS(o.Bin, os.DirFS(binaries(t))))
	labtest.BuildRelease(t, cluster.Previous(), o.Bin)
	c, err := cluster.Boot(t.Context(), o)
	must(t, err)
	cleanUp(t, c)
	run := func(node string, args ...string) string { return strings.TrimSpace(says(t, c, node, args)) }
	east := []string{"node1", "node2", "node3"}
	run("node1", append([]string{"cluster", "init", "--name", "east"}, c.Node("node1").AddressArgs()...)...)
	for _, n := range east[1:] {
		run(n, slices.Concat([]string{"cluster", "join"}, c.Node(n).AddressArgs(), []string{run("node1", "cluster", "token")})...)
	}
	run("node4", append([]string{"cluster", "init", "--name", "west"}, c.Node("node4").AddressArgs()...)...)
	run("node1", "site", "init", "east", "--lease", "10s", "--quiet", "5s")
	run("node4", "site", "join", "west", run("node1", "site", "token"))
	run(arbitrator, "site", "join", "moon", run("node1", "site", "token"), "--arbitrator", "--address", c.Node(arbitrator).Addr.String())

	awaitEast := func(what string, satisfies func(*api.Status) bool) *api.Status {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), storyMax)
		defer cancel()
		s, err := c.AwaitOn(ctx, "node1", what, satisfies)
		must(t, err)
		return s
	}
	coordinator := awaitEast("three voters", func(s *api.Status) bool { return s.Quorum.Total == 3 && s.Coordinator != "" }).Coordinator
	older := east[1+slices.IndexFunc(east[1:], func(n string) bool { return n != coordinator })]
	_, err = c.RunInput(t.Context(), "node1", `property stonith-enabled=true stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3"
primitive web ocf:paceline:process params command=/bin/sleep args=100000
primitive mail ocf:paceline:process params command=/bin/sleep args=200000
rsc_ticket web-here shop: web loss-policy=stop
rsc_ticket mail-here post: mail loss-policy=stop
location both { web mail } 100: `+older+"\n", "configure", "load", "update", "-")
	must(t, err)
	run("node1", "ticket", "grant", "shop", "--auto")
	run("node1", "ticket", "grant", "post", "--auto")
	running := func(s *api.Status) bool {
		return cluster.Online(s, east...) && cluster.Together(s, "web", "mail") == older && cluster.Quiet(s)
	}
	was := incarnation(awaitEast("both services", running), older)
	before := services(t, c)

	must(t, cluster.Install(c.Node(older), olderDaemon))
	reloadDaemon(t, c, c.Node(older))
	awaitEast(older+" to be back", func(s *api.Status) bool { return incarnation(s, older) != was && running(s) })
	back := executor.Uptime() // the nodes of the lab share this clock
	const lease = 10 * time.Second
	for renewed := 0; renewed < 2; time.Sleep(50 * time.Millisecond) { // the file sends no event
		text, err := c.Node(older).Output(t.Context(), "cat", "/run/paceline/permits.json")
		must(t, err)
		var permits struct{ Until map[string]time.Duration }
		must(t, json.Unmarshal(text, &permits))
		renewed = 0
		for _, until := range permits.Until {
			if until > back+lease && until <= executor.Uptime()+lease {
				renewed++
			}
		}
		if executor.Uptime() > back+storyMax {
			t.Fatalf("at %v, %s has the deadlines %v; want two within the lease", executor.Uptime(), older, permits.Until)
		}
	}
	if after := services(t, c); after != before {
		t.Fatalf("these run:\n%s\nbefore the downgrade:\n%s", after, before)
	}
}
