package executor

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources"
)

func TestFenceOrders(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		var ran []string
		cfg.Fence = func(ctx context.Context, o fencing.Order) error {
			ran = append(ran, o.Target)
			if o.Target == "n4" {
				<-ctx.Done()
				return errors.New("the device did not answer")
			}
			return nil
		}
		e := start(t, cfg)
		c := dial(t, e, hello(5))
		order := func(target string, term uint64, delay, budget time.Duration) fencing.Result {
			t.Helper()
			o := fencing.Order{Term: term, View: 3, Fence: 9, Step: 2, Device: fencing.Device{ID: "d1", Params: map[string]string{"password": "canary"}},
				Action: fencing.Off, Target: target, Delay: delay, Budget: budget}
			if err := c.s.SendFence(o); err != nil {
				t.Fatal(err)
			}
			ev := <-c.s.Events()
			if ev.Fence == nil || ev.Fence.Fence != 9 || ev.Fence.Step != 2 || ev.Fence.Node != "n1" {
				t.Fatalf("%+v %+v", ev, ev.Fence)
			}
			return *ev.Fence
		}
		if r := order("n2", 5, time.Second, time.Minute); !r.OK || r.Took != time.Second {
			t.Errorf("%+v", r)
		}
		if r := order("n4", 5, time.Second, 10*time.Second); r.OK || r.Took != 11*time.Second {
			t.Errorf("%+v", r)
		}
		for _, bad := range []struct {
			target string
			term   uint64
			budget time.Duration
			why    string
		}{{"n1", 5, time.Minute, "itself"}, {"n3", 4, time.Minute, "term 4"}, {"n3", 6, time.Minute, "term 6"}, {"n3", 5, 0, "no valid timeout"}} {
			if r := order(bad.target, bad.term, 0, bad.budget); r.OK || !strings.Contains(r.Detail, bad.why) {
				t.Errorf("%+v: %+v", bad, r)
			}
		}
		// An order whose delay a new term, or a cut, overtakes is void.
		c.s.SendFence(fencing.Order{Term: 5, Fence: 10, Target: "n3", Action: fencing.Off, Delay: time.Second, Budget: time.Minute})
		synctest.Wait()
		d := dial(t, e, hello(6))
		if ev := <-d.s.Events(); ev.Fence == nil || ev.Fence.OK || !strings.Contains(ev.Fence.Detail, "term 6") {
			t.Errorf("%+v", ev.Fence)
		}
		d.s.SendFence(fencing.Order{Term: 6, Fence: 11, Target: "n3", Action: fencing.Off, Delay: time.Minute, Budget: time.Minute})
		synctest.Wait()
		d.close()
		time.Sleep(2 * time.Minute)
		d = dial(t, e, hello(6))
		if ev := <-d.s.Events(); ev.Fence == nil || ev.Fence.OK || !strings.Contains(ev.Fence.Detail, "isolated") {
			t.Errorf("%+v", ev.Fence)
		}
		d.close()
		if got := strings.Join(ran, " "); got != "n2 n4" {
			t.Errorf("devices ran against %s", got)
		}
		<-c.served
		stopExecutor(t, e)
		if n := len(kinds(t, dir, KindFenceEnd)); n != 8 {
			t.Errorf("%d fence lines in the journal", n)
		}
		for _, x := range kinds(t, dir, KindFenceBegin) {
			if x.Fence == nil || x.Fence.Device == "" && x.Fence.Fence == 9 {
				t.Errorf("%+v", x)
			}
		}
	})
}

func TestOtherOperationsPassThrough(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		e := start(t, config(dir, a))
		c := dial(t, e, hello(1))
		for _, op := range []string{resources.Notify, resources.MigrateTo, resources.MigrateFrom, resources.Promote, resources.Demote,
			resources.ReloadAgent} {
			x := action("a", op)
			x.Meta = map[string]string{"migrate_source": "n1", "migrate_target": "n2"}
			if r := c.do(x); r.RC != 0 || r.Operation != op || r.MigrateTarget != "n2" {
				t.Errorf("%s: %+v", op, r)
			}
		}
		x := action("a", resources.Start)
		x.StartDelayMS = 3000
		began := time.Now()
		if c.do(x); time.Since(began) != 3*time.Second {
			t.Errorf("a start delay of 3 s took %v", time.Since(began))
		}
		// An order that came twice runs once.
		a.slow("a/promote", time.Second)
		first := c.send(action("a", resources.Promote))
		second := c.send(action("a", resources.Demote))
		c.next -= 2
		c.send(action("a", resources.Promote))
		c.next++
		for _, want := range []transition.Numbers{first, second} {
			if r := c.result(); r.Numbers != want {
				t.Errorf("%+v", r)
			}
		}
		time.Sleep(time.Minute)
		c.quiet()
		c.close()
		stopExecutor(t, e)
	})
}

func TestFenceAlone(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		ran := 0
		cfg.Fence = func(ctx context.Context, o fencing.Order) error { ran++; return nil }
		e := start(t, cfg)
		dial(t, e, hello(1)).close()
		o := fencing.Order{Target: "n2", Action: fencing.Off, Delay: time.Minute, Budget: time.Minute}
		began := time.Now()
		var peerIsBack atomic.Bool
		still := func() bool { return !peerIsBack.Load() }
		if err := e.FenceAlone(t.Context(), o, still); err != nil || ran != 1 || time.Since(began) != time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		time.AfterFunc(30*time.Second, func() { // the machine is suspended in the delay
			e.mu.Lock()
			e.slept -= lease + time.Second
			e.mu.Unlock()
		})
		if err := e.FenceAlone(t.Context(), o, still); err == nil || ran != 1 {
			t.Errorf("after a pause in the delay: %v", err)
		}
		time.AfterFunc(30*time.Second, func() { peerIsBack.Store(true) })
		if err := e.FenceAlone(t.Context(), o, still); err == nil || ran != 1 {
			t.Errorf("the peer came back in the delay: %v", err)
		}
		o.Target = "n1"
		if err := e.FenceAlone(t.Context(), o, still); err == nil || ran != 1 {
			t.Errorf("against itself: %v", err)
		}
		stopExecutor(t, e)
		if lines := kinds(t, dir, KindFenceEnd); len(lines) != 2 || !lines[0].Fence.OK || lines[1].Fence.OK {
			t.Errorf("%+v", lines)
		}
	})
}

func TestSuspendedMachineWasPaused(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		e := start(t, config(dir, a))
		c := dialSilently(t, e, hello(1))
		c.do(action("a", resources.Start))
		e.mu.Lock()
		e.slept -= lease + time.Second
		e.mu.Unlock()
		c.order(action("a", resources.Promote))
		<-c.served
		d := dial(t, e, hello(1))
		if r := d.result(); r.Operation != resources.Promote || r.Status != 1 {
			t.Errorf("an order from before: %+v", r)
		}
		if len(a.ran(resources.Promote)) != 0 {
			t.Error("it ran")
		}
		d.close()
		stopExecutor(t, e)
	})
}

// Several coordinators in a row have one machine fenced: the device acts once, and each hears that it has. What failed is tried again.
func TestAFencingCountsForWhoeverAsks(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		runs, ends := 0, make(chan error)
		cfg.Fence = func(context.Context, fencing.Order) error {
			runs++
			return <-ends
		}
		e := start(t, cfg)
		ask := func(term uint64, boot string) *coordinator {
			c := dial(t, e, hello(term))
			order := fencing.Order{Term: term, Fence: term, Device: fencing.Device{ID: "d1"}, Action: fencing.Reboot, Target: "n2", Budget: time.Minute, Boot: boot}
			if err := c.s.SendFence(order); err != nil {
				t.Error(err)
			}
			synctest.Wait()
			return c
		}
		answer := func(c *coordinator, term uint64, ok bool) {
			t.Helper()
			for ev := range c.s.Events() {
				if ev.Fence != nil && ev.Fence.Term == term {
					if ev.Fence.OK != ok {
						t.Errorf("term %d: %+v", term, ev.Fence)
					}
					return
				}
			}
			t.Errorf("term %d has no answer", term)
		}
		ask(1, "b1")
		c := ask(2, "b1")
		if runs != 1 {
			t.Errorf("the device runs %d times at once", runs)
		}
		ends <- errors.New("it does not switch")
		synctest.Wait()
		ends <- nil // for the second: the first was of no use to it
		answer(c, 2, true)
		answer(ask(3, "b1"), 3, true)
		if runs != 2 {
			t.Errorf("the device ran %d times, want 2", runs)
		}
		for i, boot := range []string{"b2", ""} { // another run of the machine, and an order that wants the device to act in any case
			c = ask(uint64(4+i), boot)
			ends <- nil
			answer(c, uint64(4+i), true)
		}
		if runs != 4 {
			t.Errorf("the device ran %d times, want 4", runs)
		}
		time.Sleep(fenceReuse)
		close(ends)
		c = ask(6, "b2")
		if answer(c, 6, true); runs != 5 {
			t.Error("an expired confirmation was reused")
		}
		c.close()
		stopExecutor(t, e)
	})
}

// A node may give itself back what a device took from it, where the device is said to do that; its power is never its own affair.
func TestANodeUnfencesItself(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		cfg.Fence = func(context.Context, fencing.Order) error { return nil }
		e := start(t, cfg)
		c := dial(t, e, hello(5))
		for i, o := range []struct {
			action string
			who    fencing.Unfencing
			want   bool
		}{{fencing.On, fencing.UnfencedByTarget, true}, {fencing.On, "", false}, {fencing.Off, fencing.UnfencedByTarget, false}} {
			order := fencing.Order{Term: 5, Fence: 9, Step: i + 1, Device: fencing.Device{ID: "d", Unfencing: o.who}, Action: o.action, Target: "n1", Budget: time.Minute}
			if err := c.s.SendFence(order); err != nil {
				t.Error(err)
			}
			if ev := <-c.s.Events(); ev.Fence == nil || ev.Fence.OK != o.want {
				t.Errorf("%+v: %+v", o, ev.Fence)
			}
		}
		c.close()
		stopExecutor(t, e)
	})
}

func TestAConfirmationDoesNotServeAnOrderForAnotherPlug(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		cfg.Fence = func(context.Context, fencing.Order) error { return nil }
		e := start(t, cfg)
		defer stopExecutor(t, e)
		order := func(plug string) fencing.Order {
			device := fencing.Device{ID: "d1", Params: map[string]string{"plug": plug}}
			return fencing.Order{Device: device, Action: fencing.Off, Target: "n2", Budget: time.Minute, Boot: "b1"}
		}
		if err := e.runDevice(t.Context(), order("3"), func() string { return "" }); err != nil {
			t.Fatal(err)
		}
		if !e.isServed(order("3")) || e.isServed(order("4")) {
			t.Error("want the confirmation to count for plug 3 only")
		}
	})
}

func TestANodeWithoutStorageAccessDoesNotTakeOver(t *testing.T) {
	san, bmc := fencing.Device{ID: "san", Unfencing: fencing.UnfencedByAny}, fencing.Device{ID: "bmc"}
	for name, c := range map[string]struct {
		before, after  error // the responses to the queries for its own access
		acts, succeeds bool
	}{
		"it has access":               {nil, nil, true, true},
		"it was fenced":               {fencing.ErrPowerOff, nil, false, false},
		"it is fenced meanwhile":      {nil, fencing.ErrPowerOff, true, false},
		"the switch does not respond": {context.DeadlineExceeded, nil, true, true},
	} {
		bubble(t, func(t *testing.T, dir string, a *agents) {
			cfg, acted, queries := config(dir, a), false, 0
			cfg.Fence = func(_ context.Context, o fencing.Order) error {
				if o.Action == fencing.Off {
					acted = true
					return nil
				}
				if queries++; o.Target != cfg.Node || o.Device.ID != san.ID {
					t.Errorf("%s: unexpected query %+v", name, o)
				}
				if acted {
					return c.after
				}
				return c.before
			}
			e := start(t, cfg)
			fence := func(d fencing.Device) error {
				return e.FenceAlone(t.Context(), fencing.Order{Device: d, Action: fencing.Off, Target: "n2", Delay: 5 * time.Second, Budget: time.Minute}, func() bool { return true }, san)
			}
			if err := fence(san); acted != c.acts || (err == nil) != c.succeeds {
				t.Errorf("%s: the switch has acted: %v, and the result is %v", name, acted, err)
			}
			acted, queries = false, 0
			if err := fence(bmc); acted != c.succeeds {
				t.Errorf("%s: the BMC has acted: %v, after %d queries, and the result is %v", name, acted, queries, err)
			}
			dial(t, e, hello(5)).close()
			acted = false
			time.Sleep(lease / 2) // virtual time, in which the session is lost
			e.HoldLease(san)
			if err := fence(bmc); acted != c.acts || (err == nil) != c.succeeds {
				t.Errorf("%s: as the first order after a new session, the BMC has acted: %v, and the result is %v", name, acted, err)
			}
			dial(t, e, hello(6)).close()
			c.before, c.after = nil, nil
			if err := fence(bmc); err != nil {
				t.Errorf("%s: with access after a new session: %v", name, err)
			}
			stopExecutor(t, e)
		})
	}
}

func TestHangingStorageDoesNotPostponeAPowerOrder(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Second, 8 * time.Second} {
		bubble(t, func(t *testing.T, dir string, a *agents) {
			cfg := config(dir, a)
			var ordered time.Time
			cfg.Fence = func(ctx context.Context, o fencing.Order) error {
				if o.Action == fencing.Off {
					ordered = time.Now()
					return nil
				}
				<-ctx.Done()
				return ctx.Err()
			}
			e, began := start(t, cfg), time.Now()
			order := fencing.Order{Action: fencing.Off, Target: "n2", Delay: delay, Budget: time.Minute}
			err := e.FenceAlone(t.Context(), order, func() bool { return true }, fencing.Device{Unfencing: fencing.UnfencedByTarget})
			if err != nil || ordered.Sub(began) != delay || time.Since(ordered) > accessWait {
				t.Errorf("with a delay of %v, the order left after %v and ended after %v: %v", delay, ordered.Sub(began), time.Since(began), err)
			}
		})
	}
}
