package daemon

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/network/peer"
	"paceline/agent/services/config"
	"paceline/agent/sys/durable"
	"paceline/resources"
)

// gated watches a daemon's reload gate as Run does. The successor is this release.
type gated struct {
	leave, requests     chan struct{}
	leaving, restarting <-chan struct{}
	decided             chan error
}

func (n *wholeNode) gated() *gated {
	g := &gated{leave: make(chan struct{}), requests: make(chan struct{}), decided: make(chan error, 1)}
	d := n.daemon()
	d.opt.Reload = Reload{
		Verify:  func(ctx context.Context) (int, error) { return LogFormat, Check(ctx, n.options()) },
		Decided: func(refusal error) { g.decided <- refusal },
	}
	g.leaving, g.restarting = d.reloadGate().watch(d.ctx, g.leave, g.requests)
	return g
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// editFile changes a node's paceline.json.
func (n *wholeNode) editFile(edit func(*config.File)) error {
	opt := n.options()
	f, err := config.Load(opt.filePath())
	if err != nil {
		return err
	}
	edit(&f)
	return durable.WriteJSON(opt.filePath(), 0o644, f)
}

// A reload with files that the next daemon could not start or rejoin with is refused and reported. Nothing moves and no node is fenced.
func TestReloadWithInvalidFilesIsRefused(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n, before := w.nodes[0], w.places()
		opt, g := n.options(), n.gated()
		replace := func(from, to string) func() error {
			return func() error {
				text, err := os.ReadFile(opt.filePath())
				if err != nil {
					return err
				}
				return os.WriteFile(opt.filePath(), bytes.Replace(text, []byte(from), []byte(to), 1), 0o644)
			}
		}
		for _, c := range []struct {
			damage        func() error
			says, problem string
		}{
			{replace("{", "{,"), "line 1", "node-files"},
			{replace(`"address"`, `"adress"`), "adress", "node-files"},
			{replace(n.ip, "10.0.0.99"), "systemctl restart", notReloadable},
			{replace(`"whole"`, `"other"`), `"cluster"`, notReloadable},
			{replace(`"n1"`, `"n2"`), "another node", notReloadable},
			{func() error { return os.Remove(opt.filePath()) }, "missing", notReloadable},
			{func() error { return os.Remove(opt.keyPath()) }, "key", "node-files"},
			{func() error { return peer.NewKey().Save(opt.keyPath()) }, "this cluster's key", notReloadable},
		} {
			if err := c.damage(); err != nil {
				w.violate("%v", err)
				return
			}
			g.requests <- struct{}{}
			if err := <-g.decided; err == nil || !strings.Contains(err.Error(), c.says) {
				w.violate("the refusal should mention %q: %v", c.says, err)
				return
			}
			if why := w.problem(n, c.problem, n.name); why != "" {
				w.violate("%s: %s", c.says, why)
			}
			if !w.watch(5*time.Second, "after a refused reload") || isClosed(g.restarting) {
				w.violate("%s: the daemon did not keep running", c.says)
				return
			}
			n.write(true)
		}
		if why := w.problem(n, "reload-refused", n.name); why != "" {
			w.violate("with the files restored: %s", why)
		}
		if err := n.editFile(func(f *config.File) { f.Links = []string{"10.1.0.1"} }); err != nil {
			w.violate("%v", err)
		}
		g.requests <- struct{}{}
		if err := <-g.decided; err != nil {
			w.violate("a reload that adds a link: %v", err)
			return
		}
		<-g.restarting
		w.unmoved(before, "the refused reloads")
	})
}

// duringLongStop runs a scenario while the node that runs r1 is one second into a stop of it that takes 15 s.
func duringLongStop(t *testing.T, story func(w *whole, n *wholeNode, g *gated)) {
	t.Helper()
	tell(t, 3, 1, func(w *whole) {
		n, on := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return w.runsOn("r1", n.name)() == "" })], "true"
		w.setOpTime("r1", resources.Stop, 15*time.Second)
		g := n.gated()
		if !w.apply("standby", cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: n.name, Name: "standby", Value: &on}}) {
			w.violate("%s did not go into standby", n.name)
			return
		}
		time.Sleep(time.Second)
		g.requests <- struct{}{}
		time.Sleep(12 * time.Second)
		if isClosed(g.restarting) {
			w.violate("the daemon exits during a stop")
			return
		}
		story(w, n, g)
	})
}

func TestReloadWaitsForALongOperation(t *testing.T) {
	duringLongStop(t, func(w *whole, n *wholeNode, g *gated) {
		if err := <-g.decided; err != nil {
			w.violate("the reload is refused: %v", err)
			return
		}
		if w.runsOn("r1", n.name)() == "" {
			w.violate("the daemon exits before the stop has ended")
		}
		n.reload(time.Second)
		w.apply("online", standbyOff(n))
		w.settle(2*time.Minute, false, "come to rest after the reload")
	})
}

func TestReloadChecksTheFilesAgainAfterWaiting(t *testing.T) {
	duringLongStop(t, func(w *whole, n *wholeNode, g *gated) {
		opt := n.options()
		if err := os.WriteFile(opt.filePath(), []byte("{,"), 0o644); err != nil {
			w.violate("%v", err)
		}
		if err := <-g.decided; err == nil {
			w.violate("the daemon exits with a file that became invalid while it waited")
		}
		w.apply("online", standbyOff(n))
		w.settle(2*time.Minute, false, "carry out orders after the refusal")
	})
}

func TestStopCancelsAWaitingReload(t *testing.T) {
	duringLongStop(t, func(w *whole, n *wholeNode, g *gated) {
		close(g.leave)
		time.Sleep(time.Millisecond)
		if !isClosed(g.leaving) {
			w.violate("the stop waits for the reload")
			return
		}
		n.leave()
		if isClosed(g.restarting) || len(g.decided) > 0 {
			w.violate("the reload proceeded as well")
		}
	})
}

// holdLoop blocks the coordinator's loop within one step, while its heartbeats continue. The result is closed when the step may end.
func (w *whole) holdLoop(d time.Duration) <-chan struct{} {
	held, released := make(chan struct{}), make(chan struct{})
	w.coordinator().current().leadership.Post(context.Background(), coordinator.JobAsked{To: func(jobs.Run, error) {
		close(held)
		time.Sleep(d)
		close(released)
	}})
	<-held
	return released
}

// A coordinator whose loop is stalled steps down after one lease (5 s), and its successor recovers a failed service meanwhile.
func TestStalledCoordinatorStepsDown(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		tell(t, nodes, 1, func(w *whole) {
			stalled, _ := w.term()
			starts := w.started()
			released := w.holdLoop(2 * time.Minute)
			defer func() { <-released }()
			w.mu.Lock()
			clear(w.active["r1"])
			w.mu.Unlock()
			if !w.must(7*time.Second, "replace the stalled coordinator", func() string {
				if name, _ := w.term(); name == stalled || name == "" {
					return "the coordinator is " + name
				}
				return ""
			}) || !w.settle(30*time.Second, false, "recover the service") {
				return
			}
			if w.started() == starts {
				w.violate("the failed service was not restarted")
			}
			before := w.places()
			<-released
			w.watch(10*time.Second, "after the stalled loop resumed")
			w.unmoved(before, "the resumed loop")
		})
	}
}

// A loop whose steps are slow but end keeps its term, also when it is busy for many leases in a row.
func TestSlowCoordinatorKeepsItsTerm(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		name, term := w.term()
		before := w.places()
		for _, seconds := range []int{4, 4, 4, 4, 7, 12, 12} {
			step := time.Duration(seconds) * time.Second
			<-w.holdLoop(step)
			if now, nowTerm := w.term(); now != name || nowTerm != term {
				w.violate("%s lost its term in a step of %v", name, step)
				return
			}
		}
		w.unmoved(before, "slow steps")
	})
}

// The survivor of two refuses a reload while it cannot fence its peer: a new daemon would stop the services.
func TestReloadIsRefusedDuringATakeover(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.expectFencing()
		check := w.untouched(survivor)
		w.setDevice("refuses")
		w.kill(victim)
		for _, wait := range []time.Duration{3 * time.Second, 20 * time.Second} { // the lease is held, then frozen
			time.Sleep(wait)
			if survivor.requestReload() == nil {
				w.violate("the reload proceeds after another %v", wait)
				return
			}
		}
		w.setDevice("")
		if w.takesOver(survivor, check) {
			if err := survivor.requestReload(); err != nil {
				w.violate("after the takeover: %v", err)
			}
		}
	})
}

// A reload that is requested before the loss of the peer has been noticed passes the first check. Its announcement then fails.
func TestReloadJustAfterTheLossOfThePeerIsRefused(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.expectFencing()
		check := w.untouched(survivor)
		w.setDevice("refuses")
		w.kill(victim)
		if survivor.requestReload() == nil {
			w.violate("the reload proceeds")
			return
		}
		w.setDevice("")
		w.takesOver(survivor, check)
	})
}
