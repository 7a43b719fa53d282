package executor

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources"
)

// requests notes what agents are asked: "stop ocf:test:Fake ip=1".
type requests struct{ lines []string }

func (r *requests) note(req resources.Request) {
	words := []string{req.Operation, req.Agent.Type}
	for _, k := range slices.Sorted(maps.Keys(req.Params)) {
		words = append(words, k+"="+req.Params[k])
	}
	for _, k := range []string{"clone", "clone_max"} {
		if v := req.Meta[k]; v != "" {
			words = append(words, k+"="+v)
		}
	}
	r.lines = append(r.lines, strings.Join(words, " "))
}

// take returns what was asked since the last call, without monitors that repeat.
func (r *requests) take() string {
	out := strings.Join(slices.Compact(r.lines), "\n")
	r.lines = nil
	return out
}

func with(a *transition.Action, params ...string) *transition.Action {
	a.Params = map[string]string{}
	for i := 0; i < len(params); i += 2 {
		a.Params[params[i]] = params[i+1]
	}
	return a
}

// What runs is operated with what it was started with, whatever the orders say by now, and over a restart of the daemon.
func TestOperationsUseStartParameters(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		var asked requests
		a.onRun = asked.note
		e := start(t, config(dir, a))
		c := dial(t, e, hello(1))
		begin := with(action("ip", resources.Start), "ip", "1", "hurry", "yes")
		begin.Own, begin.Digest, begin.Meta = []string{"hurry"}, "first", map[string]string{"clone": "3", "clone_max": "4", "timeout": "10"}
		c.do(begin)
		if got := asked.take(); got != "start Fake hurry=yes ip=1 clone=3 clone_max=4" {
			t.Fatalf("the start was asked as %q", got)
		}
		changed := func(operation string) *transition.Action {
			x := with(action("ip", operation), "ip", "2", "nic", "eth1", "depth", "9")
			x.Own, x.Digest, x.Meta = []string{"depth"}, "second", map[string]string{"clone": "0", "clone_max": "5"}
			return x
		}
		if r := c.do(changed(resources.Monitor)); r.Digest != "first" {
			t.Errorf("a probe of what was started with other parameters has the digest %q", r.Digest)
		}
		monitor := changed(resources.Monitor)
		monitor.IntervalMS = 1000
		if r := c.do(monitor); r.Digest != "second" {
			t.Errorf("a recurring monitor has the digest %q, not that of its order: it would be ordered again for ever", r.Digest)
		}
		time.Sleep(5 * time.Second)
		c.do(changed(resources.Notify))
		if got, want := asked.take(), "monitor Fake depth=9 ip=1 clone=3 clone_max=5\nnotify Fake depth=9 ip=1 clone=3 clone_max=5"; got != want {
			t.Errorf("asked:\n%s\nwant:\n%s", got, want)
		}
		c.close()
		stopExecutor(t, e)

		next := config(dir, a)
		next.Incarnation = "inc2"
		e = start(t, next)
		c = dial(t, e, hello(2))
		asked.take()
		removed := action("ip", resources.Stop) // of a name that has another agent now, or none
		removed.Agent = cib.Agent{Class: "ocf", Provider: "test", Type: "Other"}
		if r := c.do(removed); r.RC != 0 || r.Agent.Type != "Fake" {
			t.Errorf("the stop: %+v", r)
		}
		if got := asked.take(); got != "stop Fake ip=1 clone=3 clone_max=4" {
			t.Errorf("the stop was asked as %q", got)
		}
		c.do(changed(resources.Stop))
		if got := asked.take(); got != "stop Fake depth=9 ip=2 nic=eth1 clone=0 clone_max=5" {
			t.Errorf("of what does not run here, asked as %q: the order's parameters count", got)
		}
		c.close()
		stopExecutor(t, e)
	})
}

func TestReloadAndProbeSayWhatRuns(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		var asked requests
		a.onRun = asked.note
		e := start(t, config(dir, a))
		c := dial(t, e, hello(1))
		c.do(with(action("ip", resources.Start), "ip", "1"))
		a.fail("ip/reload-agent", 1)
		c.do(with(action("ip", resources.ReloadAgent), "ip", "2"))
		asked.take()
		c.do(with(action("ip", resources.Notify), "ip", "3"))
		if got := asked.take(); got != "notify Fake ip=1" {
			t.Errorf("after a reload that failed: %q", got)
		}
		a.fail("ip/reload-agent", 0)
		c.do(with(action("ip", resources.ReloadAgent), "ip", "2"))
		asked.take()
		c.do(with(action("ip", resources.Stop), "ip", "3"))
		if got := asked.take(); got != "stop Fake ip=2" {
			t.Errorf("after a reload: %q", got)
		}
		a.set("moved", 0, false)
		c.do(with(action("moved", resources.Start), "ip", "6"))
		asked.take()
		hand := ""
		a.onRun = func(req resources.Request) { // an operator moved it to the configured value
			asked.note(req)
			if req.Params["ip"] == hand {
				a.set(req.Resource, 0, false)
			} else {
				a.set(req.Resource, 7, false)
			}
		}
		hand = "7"
		if r := c.do(with(action("moved", resources.Monitor), "ip", "7")); r.RC != 0 {
			t.Errorf("what runs as it is configured now was not found: %+v", r)
		}
		c.do(with(action("moved", resources.Stop), "ip", "8"))
		if got := asked.take(); got != "monitor Fake ip=6\nmonitor Fake ip=7\nstop Fake ip=7" {
			t.Errorf("of what somebody changed by hand: %q", got)
		}
		a.onRun = asked.note
		a.fail("doubtful/monitor", 1)
		c.do(with(action("doubtful", resources.Monitor), "ip", "bad"))
		c.do(with(action("doubtful", resources.Stop), "ip", "good"))
		c.do(with(action("doubtful", resources.Monitor), "ip", "bad"))
		c.do(action("doubtful", resources.Stop))
		if got := asked.take(); got != "monitor Fake ip=bad\nstop Fake ip=good\nmonitor Fake ip=bad\nstop Fake ip=bad" {
			t.Errorf("of what a probe could not tell: %q", got)
		}
		a.set("found", 0, false)
		c.do(with(action("found", resources.Monitor), "ip", "4"))
		c.do(with(action("found", resources.Stop), "ip", "5"))
		if got := asked.take(); got != "monitor Fake ip=4\nstop Fake ip=4" {
			t.Errorf("of what a probe found: %q", got)
		}
		c.close()
		stopExecutor(t, e)
	})
}

// A recurring monitor ends with what it watches, and goes on if that did not end.
func TestMonitorsAreSuspendedWhenTheirRoleEnds(t *testing.T) {
	for _, end := range []string{resources.Demote, resources.MigrateTo} {
		t.Run(end, func(t *testing.T) {
			bubble(t, func(t *testing.T, dir string, a *agents) {
				e := start(t, config(dir, a))
				c := dial(t, e, hello(1))
				c.do(action("db", resources.Start))
				target := 0
				if end == resources.Demote {
					c.do(action("db", resources.Promote))
					target = 8
				}
				m := recurring("db", time.Second)
				m.TargetRC = target
				c.do(m)
				monitors := func() (n int) {
					for _, x := range a.history() {
						if x.operation == resources.Monitor {
							n++
						}
					}
					return n
				}
				goOn := func(when string, want bool) {
					t.Helper()
					before := monitors()
					time.Sleep(3 * time.Second)
					if got := monitors() > before; got != want {
						t.Errorf("%s: monitors go on: %v, want %v", when, got, want)
					}
					c.quiet()
				}
				told := action("db", resources.Notify)
				told.Notify = "pre-" + end
				told.Meta = map[string]string{"notify_" + end + "_resource": "db:0 db:1", "notify_" + end + "_uname": "n2 n3"}
				c.do(told)
				goOn("others are told of", true)
				told.Meta = map[string]string{"notify_" + end + "_resource": "db:0 db:1", "notify_" + end + "_uname": "n2 n1"}
				c.do(told)
				goOn("it is told of", false)
				time.Sleep(time.Minute)
				goOn("nothing came of it", true)
				a.fail("db/"+end, 1)
				c.do(action("db", end))
				goOn("it failed", true)
				a.fail("db/"+end, 0)
				a.slow("db/"+end, 3*time.Second) // a monitor becomes due meanwhile
				c.do(action("db", end))
				if end == resources.MigrateTo {
					a.set("db", 7, true)
				}
				goOn("it is over", false)
				before := monitors()
				c.close()
				stopExecutor(t, e)
				next := config(dir, a)
				next.Incarnation = "inc2"
				e = start(t, next)
				c = dial(t, e, hello(2))
				synctest.Wait()
				if end == resources.MigrateTo && monitors() != before {
					t.Fatal("the next daemon monitors a resource that has migrated away, and reports it as failed")
				}
				goOn("over a restart", false)
				if end == resources.Demote {
					c.do(action("db", resources.Promote))
					goOn("it is promoted again", true)
				}
				c.do(action("db", resources.Stop))
				goOn("it is stopped", false)
				c.close()
				stopExecutor(t, e)
			})
		})
	}
}
