package executor

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources"
)

const runTakes = time.Minute

// workers are agents whose resources are jobs. A run takes runTakes, and outlives the daemon.
type workers struct {
	*agents
	began map[string]time.Time // by key
}

func (w *workers) Work(ctx context.Context, _ resources.Request, run resources.Work) resources.Worked {
	w.mu.Lock()
	at, known := w.began[run.Key]
	if !known {
		at = time.Now()
		w.began[run.Key] = at
	}
	w.mu.Unlock()
	t := time.NewTimer(time.Until(at.Add(runTakes)))
	defer t.Stop()
	select {
	case <-t.C:
		return resources.Worked{Result: resources.Errorf(resources.GenericError, "no space"), Began: at, Ended: at.Add(runTakes)}
	case <-ctx.Done():
		return resources.Worked{Code: resources.Unknown, Began: at}
	}
}

func workConfig(dir string, w *workers, boot, incarnation string) Config {
	c := config(dir, w.agents)
	c.Boot, c.Incarnation = boot, incarnation
	c.Registry = &resources.Registry{}
	c.Registry.RegisterClass("ocf", w)
	return c
}

// ask asks for a run and waits for the answer.
func (c *coordinator) ask(key string) RunResult {
	c.t.Helper()
	if err := c.s.Run(RunOrder{Term: c.term, Resource: "a", Key: key}); err != nil {
		c.t.Fatal(err)
	}
	for ev := range c.s.Events() {
		if ev.Run != nil {
			return *ev.Run
		}
	}
	c.t.Fatal("the session ended without an answer")
	return RunResult{}
}

// A run begins once, across any number of sessions and daemon restarts. Monitors and stops do not wait for it.
func TestRunsBeginOnce(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		w := &workers{a, map[string]time.Time{}}
		e := start(t, workConfig(dir, w, "boot1", "inc1"))
		c := dial(t, e, hello(1))
		if r := c.ask("1"); r.Begun || !strings.Contains(r.Reason, "a is not started on n1") {
			t.Errorf("before the start: %+v", r)
		}
		c.do(action("a", resources.Start))
		for range 2 {
			if err := c.s.Run(RunOrder{Term: 1, Resource: "a", Key: "2"}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if r := c.do(action("a", resources.Monitor)); r.RC != 0 {
			t.Errorf("a monitor meanwhile: %+v", r)
		}
		if r := c.ask("3"); r.Begun || r.Reason != "an earlier run is still in progress" {
			t.Errorf("another one meanwhile: %+v", r)
		}
		time.Sleep(runTakes / 3)
		c.close()
		stopExecutor(t, e)

		e = start(t, workConfig(dir, w, "boot1", "inc2"))
		c = dial(t, e, hello(2))
		r := c.ask("2")
		if !r.Begun || r.RC != 1 || r.Reason != "no space" || r.TookMS != runTakes.Milliseconds() || time.Since(w.began["2"]) != runTakes {
			t.Errorf("after a restart of the daemon: %+v after %v", r, time.Since(w.began["2"]))
		}
		if again := c.ask("2"); again != r {
			t.Errorf("asked again: %+v", again)
		}
		if err := c.s.Run(RunOrder{Term: 2, Resource: "a", Key: "4"}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		c.close()
		stopExecutor(t, e)

		e = start(t, workConfig(dir, w, "boot2", "inc3"))
		c = dial(t, e, hello(3))
		if r := c.ask("4"); !r.Begun || !r.Lost {
			t.Errorf("after a reboot: %+v", r)
		}
		if len(w.began) != 2 {
			t.Errorf("begun: %v", w.began)
		}
		c.close()
		stopExecutor(t, e)
	})
}
