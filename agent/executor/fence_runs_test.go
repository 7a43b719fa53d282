package executor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"paceline/fencing"
)

func TestTheNextCoordinatorInheritsAnOrderAtItsDevice(t *testing.T) {
	for _, term := range []uint64{0, 5} { // of a takeover, and of a coordinator
		bubble(t, func(t *testing.T, dir string, a *agents) {
			cfg := config(dir, a)
			cfg.Fence = func(context.Context, fencing.Order) error { time.Sleep(8 * time.Second); return nil }
			e := start(t, cfg)
			first := dial(t, e, hello(5))
			o := fencing.Order{Term: term, Fence: 9, Action: fencing.Off, Target: "n2", Budget: time.Minute}
			o.Device.Params = map[string]string{"password": "canary"}
			if term == 0 {
				go func() { _ = e.FenceAlone(t.Context(), o, nil) }() // the session gets its result
			} else if err := first.s.SendFence(o); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			first.close()
			next := dial(t, e, hello(6))
			if list := next.welcome.FenceOrders; len(list) != 1 || list[0].Target != "n2" || list[0].Device.Params != nil {
				t.Errorf("term %d: the node lists %+v", term, list)
			}
			if r := (<-next.s.Events()).Fence; r == nil || !r.OK || r.Term != term || r.Fence != 9 {
				t.Errorf("term %d: the result is %+v", term, r)
			}
			next.close()
			last := dial(t, e, hello(7))
			if list := last.welcome.FenceOrders; list == nil || len(list) > 0 {
				t.Errorf("term %d: afterwards, the node lists %+v", term, list)
			}
			last.close()
			stopExecutor(t, e)
		})
	}
}

func TestAnOrderAtItsDeviceOutlastsARebootUntilItExpires(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		cfg.Fence = func(ctx context.Context, _ fencing.Order) error { <-ctx.Done(); return ctx.Err() }
		e := start(t, cfg)
		first := dial(t, e, hello(5))
		if err := first.s.SendFence(fencing.Order{Term: 5, Fence: 9, Action: fencing.Off, Target: "n2", Budget: time.Minute}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		first.close()
		stopExecutor(t, e)
		time.Sleep(20 * time.Second)
		cfg.Boot, cfg.Incarnation = "another boot", "another daemon"
		e = start(t, cfg)
		next := dial(t, e, hello(6))
		if list := next.welcome.FenceOrders; len(list) != 1 || list[0].Target != "n2" || list[0].Budget != 40*time.Second {
			t.Errorf("the node lists %+v", list)
		}
		next.close()
		time.Sleep(40 * time.Second)
		last := dial(t, e, hello(7))
		if list := last.welcome.FenceOrders; len(list) > 0 {
			t.Errorf("after its timeout, the node lists %+v", list)
		}
		last.close()
		stopExecutor(t, e)
	})
}

func TestADelayedOrderThatANewSessionDoesNotListIsRefused(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		cfg.Fence = func(context.Context, fencing.Order) error { t.Error("the order has reached the device"); return nil }
		e := start(t, cfg)
		first := dial(t, e, hello(5))
		if err := first.s.SendFence(fencing.Order{Term: 5, Fence: 9, Action: fencing.Off, Target: "n2", Delay: time.Second, Budget: time.Minute}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second / 2)
		first.close()
		next := dial(t, e, hello(5))
		if r := (<-next.s.Events()).Fence; len(next.welcome.FenceOrders) > 0 || r == nil || r.OK {
			t.Errorf("the node lists %+v, and the result is %+v", next.welcome.FenceOrders, r)
		}
		next.close()
		stopExecutor(t, e)
	})
}

func TestAnOrderIsDatedBetweenTheSessions(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg, serials := config(dir, a), make(chan uint64, 1)
		cfg.Fence = func(_ context.Context, o fencing.Order) error { serials <- o.Device.Serial; return nil }
		e, h := start(t, cfg), hello(5)
		h.Uptime = func() time.Duration { return time.Since(a.zero) }
		first := dial(t, e, h)
		time.Sleep(time.Millisecond)
		if err := first.s.SendFence(fencing.Order{Term: 5, Action: fencing.Off, Target: "n2", Budget: time.Minute}); err != nil {
			t.Fatal(err)
		}
		order := <-serials
		first.close()
		time.Sleep(time.Millisecond)
		next := dial(t, e, h)
		defer next.close()
		if before, after := first.s.hello.Serial, next.s.hello.Serial; before >= order || order >= after {
			t.Errorf("the sessions have the serials %#x and %#x, and the order between them %#x", before, after, order)
		}
	})
}
