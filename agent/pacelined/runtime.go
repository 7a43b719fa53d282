package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"golang.org/x/sys/unix"

	"paceline/agent/sys/beat"
)

const (
	// tuneEvery is the interval at which CPU use is sampled.
	tuneEvery = 450 * time.Millisecond
	// busyShare is the share of one CPU above which the daemon uses all CPUs, until it has been idle for restAfter.
	busyShare = 0.25
	restAfter = 2 * time.Second
	// smallCluster is the size from which most nodes have nothing to do on a membership change.
	smallCluster = 10
	// releaseFrom is the memory use, in bytes, from which garbage is released immediately.
	releaseFrom = 128 << 20
	// busyAllocation is the rate, in bytes per second, above which a daemon of that size is busy however little CPU time it gets. A release in the
	// middle of a transition would keep its memory, and prevent the release at its end.
	busyAllocation = 4 << 20
	// starvedFrom is the number of runnable goroutines from which a daemon lacks CPU time. An idle one has fewer at most ticks.
	starvedFrom = 16
)

// tune adapts GOMAXPROCS to the load until ctx ends, unless the environment sets it. An idle daemon uses one CPU: with more, every wake-up
// also wakes a second thread that finds no work. A failover gets all CPUs at once: with one, a disk call blocks everything for up to 20 ms,
// until the runtime's sysmon takes the CPU back.
func tune(ctx context.Context, stirred <-chan int) {
	if os.Getenv("GOMAXPROCS") != "" {
		return
	}
	used, heap, looked := cpuTime(), readHeap(), time.Now()
	busy, resting, released := looked, false, heapState{}
	for {
		select {
		case <-ctx.Done():
			return
		case members := <-stirred:
			if members < smallCluster {
				busy = time.Now()
			}
		case <-beat.Tick(tuneEvery):
			before, allocated, since := used, heap.allocated, time.Since(looked).Seconds()
			used, heap, looked = cpuTime(), readHeap(), time.Now()
			if (used-before).Seconds() > busyShare*since || heap.kept >= releaseFrom && float64(heap.allocated-allocated) > busyAllocation*since {
				busy = looked
			}
		}
		if rests := time.Since(busy) > restAfter && (resting || heap.kept < releaseFrom || !starved()); rests != resting {
			if resting = rests; resting {
				// With a large heap, non-preemptible copies of large buffers would block a single CPU for too long.
				if released = releaseMemory(released); released.kept == 0 {
					runtime.GOMAXPROCS(1)
				}
			} else {
				runtime.SetDefaultGOMAXPROCS()
			}
		}
	}
}

// starved reports whether work is waiting for a CPU. Such a daemon uses as little CPU time as an idle one, but a release of its memory
// would delay its heartbeats for seconds.
func starved() bool {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(s)
	return s[0].Value.Uint64() >= starvedFrom
}

// heapState is the daemon's memory use, in bytes.
type heapState struct {
	kept      uint64 // not returned to the OS
	allocated uint64 // since the daemon started
}

func readHeap() heapState {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return heapState{s[0].Value.Uint64() - s[1].Value.Uint64(), s[2].Value.Uint64()}
}

// releaseMemory returns a large transition's garbage to the OS, which would take minutes when idle. It does so again only after half as much
// as it kept has been allocated, which bounds its cost. It takes and returns the state after the last release, which is zero before the first.
func releaseMemory(last heapState) heapState {
	if now := readHeap(); now.kept < releaseFrom || now.allocated-last.allocated < last.kept/2 {
		return last
	}
	debug.FreeOSMemory()
	return readHeap()
}

func cpuTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // every kernel has it
	return time.Duration(t.Nano())
}
