package main

import (
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFailoverHasAllProcessors(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	if all == 1 {
		t.Skip("this machine has one processor")
	}
	synctest.Test(t, func(t *testing.T) {
		stirred := make(chan int)
		go tune(t.Context(), stirred)
		expect := func(when string, want int) {
			synctest.Wait()
			if got := runtime.GOMAXPROCS(0); got != want {
				t.Errorf("%s: %d processors, want %d", when, got, want)
			}
		}
		time.Sleep(time.Minute)
		expect("at rest", 1)
		stirred <- 100
		expect("one of a hundred went", 1)
		stirred <- 3
		expect("one of three went", all)
		time.Sleep(time.Minute)
		expect("at rest again", 1)
	})
}

var transitionData []byte

// A coordinator that gets little CPU time looks idle during a transition. Its memory is released when the transition ends.
func TestMemoryIsReleasedAfterASlowTransition(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	synctest.Test(t, func(t *testing.T) {
		graph := make([]byte, releaseFrom)
		go tune(t.Context(), nil)
		for range 50 {
			transitionData = make([]byte, 2*busyAllocation/10)
			time.Sleep(100 * time.Millisecond)
		}
		runtime.KeepAlive(graph)
		time.Sleep(time.Minute)
		if kept := readHeap().kept; kept >= releaseFrom {
			t.Errorf("%d MiB are kept", kept>>20)
		}
	})
}

// A daemon whose goroutines wait for a CPU uses little CPU time, and is not idle.
func TestStarvedDaemonReleasesNoMemory(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	defer debug.FreeOSMemory() // the other tests expect a small heap
	var stop atomic.Bool
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer stop.Store(true)
	for range 8 * starvedFrom {
		waiting.Go(func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		})
	}
	synctest.Test(t, func(t *testing.T) { // in virtual time, they use next to no CPU time
		graph := make([]byte, releaseFrom)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		go tune(t.Context(), nil)
		time.Sleep(10 * restAfter)
		runtime.KeepAlive(graph)
		if runtime.ReadMemStats(&after); after.NumForcedGC != before.NumForcedGC {
			t.Error("a garbage collection was forced")
		}
	})
}
