package store

import (
	"testing"
	"time"
)

// The death of a leader at rest is followed by an election within one and a half time-outs; raft alone takes up to three.
func TestALeaderAtRestIsReplacedInTime(t *testing.T) {
	late := 0
	for round := range 20 {
		bubble(t, func(t *testing.T, l *lab) {
			l.form("a", "b", "c")
			time.Sleep(2*calmAfter + time.Duration(round)*LAN.Rest/20)
			l.isolate("a")
			began := time.Now()
			l.awaitLeader("b", "c")
			if time.Since(began) > LAN.Heartbeat*3/2+20*time.Millisecond {
				late++
			}
		})
	}
	if late > 6 { // votes are split now and then
		t.Errorf("%d of 20 elections were late", late)
	}
}

// Nobody waits for longer than a beat because the leader was at rest.
func TestRestEndsForWhoeverWaits(t *testing.T) {
	bubble(t, func(t *testing.T, l *lab) {
		a := l.form("a", "b", "c")
		for _, value := range []string{"1", "2", "3", "4", "5", "6"} {
			time.Sleep(2*calmAfter + LAN.Beat)
			a.commit("batch-limit", value)
			began := time.Now()
			l.nodes["b"].awaitOption("batch-limit", value)
			if took := time.Since(began); took > LAN.Beat+10*time.Millisecond {
				t.Errorf("a commit was known after %v", took)
			}
			time.Sleep(2*calmAfter + LAN.Beat)
			began = time.Now()
			if err := a.Verify(t.Context(), a.Term()); err != nil || time.Since(began) > LAN.Beat+10*time.Millisecond {
				t.Errorf("verified after %v: %v", time.Since(began), err)
			}
		}
	})
}
