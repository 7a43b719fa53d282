package main

import (
	"runtime"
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
