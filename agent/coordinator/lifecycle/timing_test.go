package lifecycle

import (
	"testing"
	"time"

	"paceline/agent/network/membership"
)

// A failure report does not end the patience with a leader that has just sent a heartbeat, and a true one is not delayed by more than a probe.
func TestLeaderLives(t *testing.T) {
	gossip := membership.LAN
	timing := TimingFor(gossip.Detect(3), 5*time.Second)
	for _, members := range []int{10, 30, 100} {
		soonest := gossip.ProbeInterval + gossip.Suspicion(members)
		for _, x := range []struct {
			status membership.Status
			silent time.Duration
			want   bool
		}{
			{membership.Alive, time.Minute, true},
			{membership.Failed, gossip.Suspicion(members), true},
			{membership.Failed, soonest + gossip.ProbeInterval, false},
			{membership.Left, 0, false},
		} {
			view := membership.View{Members: make([]membership.Member, members)}
			view.Members[0] = membership.Member{ID: "leader", Status: x.status}
			if got := timing.LeaderLives(view, "leader", x.silent); got != x.want {
				t.Errorf("%d members, %s, silent for %v: lives is %v", members, x.status, x.silent, got)
			}
			if timing.LeaderLives(view, "unknown", 0) {
				t.Error("a leader that gossip does not know is waited for")
			}
		}
	}
}
