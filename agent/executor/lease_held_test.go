package executor

import (
	"context"
	"testing"
	"time"

	"paceline/fencing"
)

// Go's clock does not count a suspend, so a time from Executor.now must not be compared with it.
func TestDurationsAfterASuspend(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		cfg := config(dir, a)
		cfg.Fence = func(context.Context, fencing.Order) error { time.Sleep(time.Second); return nil }
		e := start(t, cfg)
		defer stopExecutor(t, e)
		dial(t, e, hello(1)).close()
		e.HoldLease()
		e.mu.Lock()
		e.slept -= time.Hour
		e.mu.Unlock()
		if e.Held() {
			t.Error("a hold has outlasted the suspend")
		}
		if err := e.FenceAlone(t.Context(), fencing.Order{Target: "n2", Action: fencing.Off, Budget: time.Minute}, nil); err != nil {
			t.Fatal(err)
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		if took := e.fenceOut[0].Took; took != time.Second {
			t.Errorf("the fencing took %v", took)
		}
	})
}
