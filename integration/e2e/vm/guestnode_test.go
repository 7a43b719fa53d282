package vm

import (
	"context"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// awaitGuests is await for what takes the boot of an emulated machine, or the start of containers.
func awaitGuests(t *testing.T, c *cluster.Cluster, what string, satisfies func(*api.Status) bool) *api.Status {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	s, err := c.Await(ctx, what, func(s *api.Status) bool { return satisfies(s) && cluster.Quiet(s) })
	must(t, err)
	return s
}

// A machine whose image has nothing of ours is a node of the cluster, and nobody types a token. A service in it goes on through a live migration, and
// is recovered with the machine when its host loses power.
func TestGuestNode(t *testing.T) {
	suite.Need(t, "guestnode")
	c := hosts(t)
	machine := shopdb("g.node", "meta allow-migrate=true resource-stickiness=100 remote-node=db-in remote-connect-timeout=150s remote-addr="+guestAddress)
	must(t, c.Load(t.Context(), strings.Replace(machine, "memory=96M", "memory=192M", 1)+
		`primitive db ocf:paceline:process params command=/init args=service op monitor interval=10s
location db-inside db rule -inf: #uname ne db-in
`))
	t.Cleanup(func() {
		for _, n := range c.Nodes() {
			if out, err := n.Exec(context.Background(), "tail", "-n", "40", "/run/paceline/vm/shopdb/console.log"); err == nil && t.Failed() {
				t.Logf("end of the guest's console on %s:\n%s", n.Name, out)
			}
		}
	})
	guest, service := askGuestAt(t, c, "7", time.Second), askGuestAt(t, c, "8", 200*time.Millisecond) // more would take all of its time
	away := func(what, from string) string {
		t.Helper()
		return cluster.Where(awaitGuests(t, c, what, func(s *api.Status) bool {
			host := cluster.Where(s, "shopdb")
			return host != "" && host != from && cluster.Where(s, "db") == "db-in" && cluster.Online(s, "db-in")
		}), "shopdb")
	}
	host := away("db to run in the guest", "")
	first := service.await(t, "its service", time.Time{}, func(sign) bool { return true })
	says(t, c, host, []string{"explain", "db"}, "db-in")

	began := time.Now()
	says(t, c, host, []string{"node", "standby", host})
	host = away("the machine to migrate", host)
	if now := service.await(t, "its service", time.Now(), func(sign) bool { return true }); now.life != first.life {
		t.Fatal("the service in the guest did not survive the migration")
	}
	t.Logf("migration: the service was silent for %v", service.silence(began).Round(time.Millisecond))

	cut := time.Now()
	must(t, c.Node(host).Kill())
	back := service.await(t, "its service anew", cut, func(x sign) bool { return x.life != first.life })
	t.Logf("power cut of its host: the service answers after %v, with the boot", back.at.Sub(cut).Round(time.Millisecond))
	away("db to run in the guest again", "")
	guest.await(t, "a word of its new life", back.at, writes)
	guest.judge(t, 2)
	service.judge(t, 2)
}
