package daemon

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/services/config"
)

// startSlowly plays the kernel of a machine whose daemon is not up yet, until the returned function is called. It accepts connections to
// the peer port if that is open, and refuses them otherwise.
func (n *wholeNode) startSlowly(open bool) (done func()) {
	port := config.PeerPort
	if !open {
		port = 22 // a machine that listens on any port refuses the others
	}
	l, err := n.plug.Listen(context.Background(), fmt.Sprint(n.ip, ":", port))
	if err != nil {
		n.w.violate("%s does not listen: %v", n.name, err)
		return func() {}
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var backlog []net.Conn
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			backlog = append(backlog, c)
		}
		for _, c := range backlog {
			_ = c.Close()
		}
	}()
	return func() {
		_ = l.Close()
		<-ended
	}
}

func TestASlowStartAfterAReloadCostsNothing(t *testing.T) {
	eachVictim(t, 0, func(w *whole, victim *wholeNode) {
		before, check := w.places(), w.untouched(w.nodes...)
		for _, c := range []struct {
			open  bool
			takes time.Duration
		}{{true, 10 * time.Second}, {false, 10 * time.Second}, {true, 28 * time.Second}} {
			victim.hangUp()
			done := victim.startSlowly(c.open)
			time.Sleep(c.takes)
			for _, n := range w.nodes {
				if n == victim {
					continue
				}
				if _, leads := n.daemon().current().leadership.Coordinator(); leads || len(w.nodes) == 2 {
					if state, cause := w.stateOf(n, victim.name); state != api.NodeRestarting {
						w.violate("%+v: %s shows %s as %s: %s", c, n.name, victim.name, state, cause)
					}
				}
			}
			done()
			victim.on()
			if !w.unmoved(before, fmt.Sprintf("a reload %+v", c)) {
				return
			}
		}
		check()
	})
}

// The wait ends at its bound, and soon after the machine has stopped responding.
func TestASlowStartThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(w *whole, victim *wholeNode)
		from, to time.Duration // after the fault, which comes 10 s into the reload
	}{
		"it never ends": {func(*whole, *wholeNode) {}, lifecycle.ReloadMax - 11*time.Second, lifecycle.ReloadMax - 8*time.Second},
		"a power cut":   {func(_ *whole, n *wholeNode) { n.off(true, "a power cut") }, time.Second, 4500 * time.Millisecond},
		"a partition":   {func(w *whole, n *wholeNode) { w.partition([]*wholeNode{n}, w.nodes, true) }, time.Second, 4500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			eachVictim(t, 0, func(w *whole, victim *wholeNode) {
				w.expectFencing()
				w.dark = true
				victim.hangUp()
				done := victim.startSlowly(true)
				time.Sleep(10 * time.Second)
				c.fault(w, victim)
				if took := w.fencedAfter(time.Minute); took < c.from || took > c.to {
					w.violate("fenced after %v, want %v to %v", took, c.from, c.to)
				}
				done()
				time.Sleep(5 * time.Second)
				w.partition([]*wholeNode{victim}, w.nodes, false)
				victim.on()
				if w.settle(time.Minute, false, "come to rest") && w.fenced != 1 {
					w.violate("%d fencings", w.fenced)
				}
			})
		})
	}
}

// Without fencing the others rely on a lost node to stop its resources, which a daemon that is still starting does not do.
func TestASlowStartWithoutFencingRecoversNothing(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.setClusterOption("stonith-enabled", "false")
		time.Sleep(time.Second)
		victim, before := w.on("g1"), w.places()
		victim.hangUp()
		done := victim.startSlowly(true)
		time.Sleep(25 * time.Second)
		done()
		victim.on()
		w.unmoved(before, "a slow reload")
	})
}
