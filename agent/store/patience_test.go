package store

import (
	"sync/atomic"
	"testing"
	"time"
)

// A leader that is silent for a while stays one. It is replaced when the patience is over, or as soon as it is known to be dead.
func TestPatience(t *testing.T) {
	const limit = 3 * time.Second
	for _, dead := range []bool{false, true} {
		bubble(t, func(t *testing.T, l *lab) {
			a := l.form("a", "b", "c")
			var lost atomic.Bool
			for _, n := range l.nodes {
				n.SetPatience(limit, func(_ string, silent time.Duration) bool { return !lost.Load() || silent < limit/3 })
			}
			time.Sleep(time.Second)
			term := a.Term()
			l.isolate("a")
			time.Sleep(limit / 3)
			l.join("a")
			time.Sleep(limit)
			if now := a.leadership(); !now.Leader || now.Term != term {
				t.Fatalf("after %v of silence in term %d: %+v", limit/3, term, now)
			}

			l.isolate("a")
			lost.Store(dead)
			began := time.Now()
			l.awaitLeader("b", "c")
			if took := time.Since(began); dead == (took > limit-2*LAN.Beat) || took < limit/3-2*LAN.Beat {
				t.Errorf("known to be dead: %v; replaced after %v", dead, took)
			}
			time.Sleep(time.Until(began.Add(limit + LAN.Lease)))
			if a.leadership().Leader {
				t.Error("it leads on without a majority")
			}
		})
	}
}

// One voter that has lost patience with a late leader cannot replace it.
func TestPatienceOfTheMajorityDecides(t *testing.T) {
	const limit = 3 * time.Second
	bubble(t, func(t *testing.T, l *lab) {
		a := l.form("a", "b", "c")
		for id, n := range l.nodes {
			n.SetPatience(limit, func(string, time.Duration) bool { return id != "b" })
		}
		time.Sleep(time.Second)
		term := a.Term()
		l.isolate("a")
		time.Sleep(limit / 2)
		l.join("a")
		time.Sleep(limit)
		if now := a.leadership(); !now.Leader || now.Term != term {
			t.Fatalf("after %v of silence in term %d: %+v", limit/2, term, now)
		}
	})
}

// The others wait for their leader here, so only its own abstention delays the election. With two voters, there is no better successor.
func TestALeaderThatLostItsMajorityLetsOthersGoFirst(t *testing.T) {
	for _, ids := range [][]string{{"a", "b", "c"}, {"a", "b"}} {
		bubble(t, func(t *testing.T, l *lab) {
			a := l.form(ids...)
			for _, id := range ids[1:] {
				l.nodes[id].SetPatience(time.Minute, func(string, time.Duration) bool { return true })
			}
			time.Sleep(time.Second) // virtual time: the followers have heard their leader
			changes := a.leaders.Subscribe(t.Context())
			l.isolate("a")
			for now := range changes {
				if !now.Leader {
					break
				}
			}
			l.join("a")
			began := time.Now()
			l.awaitLeader("a")
			if took := time.Since(began); (took > 3*LAN.Heartbeat) != (len(ids) > 2) || took > 7*LAN.Heartbeat {
				t.Errorf("of %d voters, it leads again after %v", len(ids), took)
			}
		})
	}
}

func TestFollowersAreHeard(t *testing.T) {
	bubble(t, func(t *testing.T, l *lab) {
		a := l.form("a", "b", "c")
		time.Sleep(time.Second)
		l.isolate("c")
		time.Sleep(time.Second)
		if b, c := time.Since(a.Heard("b")), time.Since(a.Heard("c")); b > 2*LAN.Beat || c < time.Second {
			t.Errorf("b was heard %v ago, and c, cut off for a second, %v ago", b, c)
		}
	})
}
