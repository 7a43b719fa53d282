package dlm

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/agents/dlm/plock"
	"paceline/resources/cluster"
)

// mounted returns two nodes that share the lockspace "files".
func mounted(t *testing.T) (l *lab, one, two *node) {
	l = newLab(t, "one", "two")
	for _, n := range l.nodes {
		n.run(t.Context(), resources.Monitor, resources.NotRunning)
		n.run(t.Context(), resources.Start, resources.OK)
		n.events <- "files"
	}
	one, two = l.nodes[0], l.nodes[1]
	l.await("both are members", func() bool { return one.spaces["files"] == 2 && two.spaces["files"] == 2 })
	return l, one, two
}

func (n *node) lock(kind plock.Kind) {
	n.calls <- plock.Call{Kind: kind, Lock: plock.Lock{File: plock.File{Space: "files"}, Mode: plock.Exclusive}}
}

func (n *node) expect(want plock.Result) {
	n.lab.t.Helper()
	if got := (<-n.answers).Result; got != want {
		n.lab.t.Fatalf("a lock on %s has the result %d, want %d", n.name, got, want)
	}
}

// briefly is for a stop that would wait in vain.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestLocksSurviveReloadsAndEndWithAFencing(t *testing.T) {
	l, one, two := mounted(t)
	two.lock(plock.SetLock)
	two.expect(plock.OK)
	var stops int
	l.change(func() { stops = one.stops + two.stops; l.term.Number++ })
	for _, n := range l.nodes {
		n.stopDaemon()
		n.startDaemon()
		n.run(t.Context(), resources.Monitor, resources.OK)
	}
	one.lock(plock.SetLock)
	one.expect(plock.Conflicting)
	l.change(func() {
		if one.stops+two.stops != stops {
			t.Error("a reload stopped a lockspace")
		}
	})

	one.lock(plock.WaitLock)
	two.stopDaemon()
	l.change(func() { l.term.Members[1].Lost = true })
	l.await("one waits for the fencing", func() bool {
		samples, _ := one.runner.Sample(lockspace.SampleName)
		blocked, _ := one.runner.Blocked(resources.Monitor)
		return blocked && len(samples) == 1 && strings.Contains(samples[0].Labels[0], `{"node":"two","reason":"fencing"}`)
	})
	if len(one.answers) > 0 {
		t.Fatal("the lock of a node that is not fenced was granted")
	}
	l.change(func() { l.term.Members[1].Fenced = true })
	one.expect(plock.OK)
	l.await("one has recovered", func() bool {
		blocked, _ := one.runner.Blocked(resources.Stop)
		return one.spaces["files"] == 1 && !blocked
	})
}

func TestBlockedPathGetsOneNodeFencedAfterMaintenance(t *testing.T) {
	l, one, two := mounted(t)
	l.change(func() {
		l.term.Members[0].Maintenance = true
		two.unresponsive, two.surveys = []netip.Addr{l.term.Members[0].Address}, 0
	})
	l.await("one waits for the path", func() bool {
		samples, _ := one.runner.Sample(lockspace.SampleName)
		blocked, _ := one.runner.Blocked(resources.Monitor)
		return blocked && two.surveys > 20 && strings.Contains(samples[0].Labels[0], `{"node":"one","reason":"network","from":"two"}`)
	})
	l.change(func() {
		if two.attributes["terminate"] != "" {
			t.Error("a node is fenced in maintenance")
		}
		l.term.Members[0].Maintenance = false
	})
	l.await("two is to be fenced", func() bool { return two.attributes["terminate"] == "true" })
	l.change(func() { l.term.Members[1].Fenced = true })
	l.await("one continues alone", func() bool {
		blocked, _ := one.runner.Blocked(resources.Monitor)
		return !blocked && one.spaces["files"] == 1 && one.attributes["terminate"] == ""
	})
}

func TestStopNeedsNoLockspaceAndNoCoordinator(t *testing.T) {
	l, one, two := mounted(t)
	two.run(briefly(t), resources.Stop, resources.GenericError)
	two.run(t.Context(), resources.Monitor, resources.OK)
	two.events <- "files"
	l.await("two has left", func() bool { return one.spaces["files"] == 1 && len(two.spaces) == 0 })

	l.change(func() { l.term.Number = 0 })
	two.run(t.Context(), resources.Stop, resources.OK)
	two.run(t.Context(), resources.Monitor, resources.NotRunning)
	two.stopDaemon()
	two.startDaemon()
	l.change(func() { l.term.Number = 2 })
	l.await("two is deregistered", func() bool { return two.attributes[lockspace.Attribute] == lockspace.Off })
	one.lock(plock.SetLock)
	one.expect(plock.OK)
}

// After a leave, the kernel lists the lockspace until it has closed its connections to the other nodes.
func TestStopWaitsForTheKernelToDiscardALockspace(t *testing.T) {
	l, _, two := mounted(t)
	l.change(func() { two.lingers = 5 })
	two.events <- "files"
	l.await("two has left", func() bool { return two.spaces["files"] == 0 })
	two.run(t.Context(), resources.Stop, resources.OK)
	l.change(func() {
		if two.attributes["terminate"] != "" {
			t.Error("a node that has left in order requests its fencing")
		}
	})
}

func TestStopUsesItsWholeTimeout(t *testing.T) {
	r := New(cluster.Config{RunDir: t.TempDir()})
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		r.system.lockspaces = func() []string {
			if time.Since(began) < 55*time.Second {
				return []string{"files"}
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if res := r.Run(ctx, resources.Request{Operation: resources.Stop}); res.Code != resources.OK {
			t.Errorf("after %v: %+v", time.Since(began), res)
		}
	})
}

func TestDeadControllerGetsItsNodeFenced(t *testing.T) {
	l, _, two := mounted(t)
	two.stopDaemon()
	if err := os.Remove(string(two.runner.socket)); err != nil {
		t.Fatal(err)
	}
	two.startDaemon()
	if why := two.run(t.Context(), resources.Monitor, resources.GenericError); !strings.Contains(why, "has died") {
		t.Errorf("the monitor says %q", why)
	}
	l.await("two asks to be fenced", func() bool { return two.attributes["terminate"] == "true" })
	two.run(briefly(t), resources.Stop, resources.GenericError)
	l.change(func() {
		if two.attributes[lockspace.Attribute] == lockspace.Off {
			t.Error("a node with a lockspace was deregistered")
		}
	})
}

func TestStartExplainsWhatIsMissing(t *testing.T) {
	for want, x := range map[string]struct {
		code    resources.ExitCode
		prepare func(*lab, *system)
	}{
		"cannot load the kernel module dlm (not found)": {resources.NotInstalled, func(_ *lab, s *system) {
			s.loadModule = func(context.Context) error { return errors.New("not found") }
		}},
		"dlm_controld is running":    {resources.NotInstalled, func(_ *lab, s *system) { s.rival = func() bool { return true } }},
		"old were not created under": {resources.GenericError, func(l *lab, _ *system) { l.nodes[0].spaces["old"] = 1 }},
		"needs fencing":              {resources.NotConfigured, func(l *lab, _ *system) { l.term.Fencing = false }},
		"not between 1 and":          {resources.GenericError, func(l *lab, _ *system) { l.term.Members[0].Number = 1 << 31 }},
	} {
		l := newLab(t, "one")
		n := l.nodes[0]
		l.change(func() { x.prepare(l, &n.runner.system) })
		if why := n.run(t.Context(), resources.Start, x.code); !strings.Contains(why, want) {
			t.Errorf("got %q, want %q", why, want)
		}
	}
}

// An isolated node only queues its attributes, and the queue ends with the daemon.
func TestLostDeregistrationIsRepeated(t *testing.T) {
	l := newLab(t, "one")
	n := l.nodes[0]
	n.run(t.Context(), resources.Start, resources.OK)
	var token string
	l.change(func() { token = n.attributes[lockspace.Attribute] })
	n.run(t.Context(), resources.Stop, resources.OK)
	n.stopDaemon()
	l.change(func() { n.attributes[lockspace.Attribute] = token })
	n.startDaemon()
	l.await("the node is deregistered", func() bool { return n.attributes[lockspace.Attribute] == lockspace.Off })
}

func TestStoppedDaemonDelaysStopsButNotMonitors(t *testing.T) {
	l, one, two := mounted(t)
	two.stopDaemon()
	l.change(func() { l.term.Members[1].Left, l.term.Members[1].Lost = true, true })
	l.await("one waits for the daemon", func() bool {
		samples, _ := one.runner.Sample(lockspace.SampleName)
		return len(samples) == 1 && strings.Contains(samples[0].Labels[0], `{"node":"two","reason":"daemon"}`)
	})
	if blocked, _ := one.runner.Blocked(resources.Stop); !blocked {
		t.Error("an unmount that runs out of time counts as failed")
	}
	l.await("monitors may time out", func() bool { blocked, _ := one.runner.Blocked(resources.Monitor); return !blocked })
}

// Each attempt to join pauses the other nodes' locking, so a start that is repeated for it would pause them forever.
func TestRefusedJoinDoesNotExcuseAStart(t *testing.T) {
	r, began := New(cluster.Config{RunDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}), time.Now().Add(-time.Second)
	join := func(outcome lockspace.State) {
		r.setStatus(lockspace.Status{Blocked: true, Spaces: []lockspace.SpaceStatus{{Name: "files", State: lockspace.Joining}}})
		r.setStatus(lockspace.Status{Spaces: []lockspace.SpaceStatus{{Name: "files", State: outcome}}})
	}
	for _, outcome := range []lockspace.State{lockspace.Refused, lockspace.Running, lockspace.Refused} {
		join(outcome)
		if now, last := r.Blocked(resources.Start); now || last.After(began) != (outcome == lockspace.Running) {
			t.Errorf("after the outcome %s, a start is blocked: %v, until %v", outcome, now, last)
		}
		if _, last := r.Blocked(resources.Stop); !last.After(began) {
			t.Errorf("after the outcome %s, a stop that waited for the join counts as failed", outcome)
		}
	}
}
