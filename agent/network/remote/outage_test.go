package remote

import (
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// The whole network fails, and the members elect a coordinator soon after it has returned. All sleeps are in virtual time.
func TestAnOutageLosesOnlyARemoteNodeThatStaysAway(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 1))
		within := func(limit time.Duration) time.Duration { return time.Duration(r.Int64N(int64(limit))) }
		timeout, outage, returns := within(3)*3*time.Second, time.Second+within(20*time.Second), r.IntN(3) > 0
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork()
			m := n.member(t, "alpha", key(1))
			m.c.NodeTimeout = func() time.Duration { return timeout }
			n.machine(t, "far:3121", filepath.Join(t.TempDir(), "a"), m.token(t, "db-in", key(1)))
			if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
				t.Fatal(err)
			}
			n.silence("far:3121", true)
			time.Sleep(500 * time.Millisecond)
			m.alone.Store(true)
			time.Sleep(outage)
			n.silence("far:3121", !returns)
			time.Sleep(within(2 * time.Second))
			m.alone.Store(false)
			time.Sleep(timeout + 2*m.c.Timing.Patience)
			if err := m.Check("db-in"); (err == nil) != returns {
				t.Errorf("seed %d: node-timeout %v, an outage of %v, the node returns: %v; the connection's state is %v", seed, timeout, outage, returns, err)
			}
		})
	}
}
