package daemon

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"paceline/integration/lab/virtualtime"
)

var departureSeeds = flag.Uint64("departures", 12, "number of seeds for TestRandomDepartures")

// Of two to six nodes and perhaps a witness, all but one or two nodes shut down, in any order and at any pace. No node is fenced, and those
// that stay run the services.
func TestRandomDepartures(t *testing.T) {
	skipIfShort(t)
	for seed := range *departureSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			size := 2 + rng.IntN(5)
			var w *whole
			virtualtime.Test(t, func(t *testing.T) {
				w = newStory(t, size+rng.IntN(2), 1)
				defer w.end()
				for _, n := range w.nodes[size:] {
					n.makeWitness(t)
				}
				for _, n := range w.nodes {
					n.on()
					time.Sleep(time.Second)
				}
				if time.Sleep(5 * time.Second); w.load() && w.startsService(time.Minute) {
					w.departAllBut(rng, w.nodes[rng.IntN(size)], w.nodes[size-1])
				}
			})
			if w.bad != "" {
				t.Fatalf("%d nodes of %d machines: %s\n%s", size, len(w.nodes), w.bad, w.said())
			}
		})
	}
}

func (w *whole) departAllBut(rng *rand.Rand, staying ...*wholeNode) {
	staying = staying[rng.IntN(2):]
	pace := 10 * time.Millisecond << rng.IntN(10)
	var leaving sync.WaitGroup
	order := w.nodes // as a script would: the oldest first, and the witness last
	if rng.IntN(2) == 0 {
		order = w.shuffled(rng)
	}
	for _, n := range order {
		if rng.IntN(4) == 0 {
			leaving.Wait()
		}
		if !slices.Contains(staying, n) {
			leaving.Go(n.leave)
			time.Sleep(time.Duration(rng.Int64N(int64(pace))))
		}
	}
	began := time.Now()
	if leaving.Wait(); time.Since(began) > joinTimeout {
		w.violate("a shutdown took %v", time.Since(began))
	}
	time.Sleep(10 * time.Second)
	if on := w.activeOn("r2"); len(on) != 1 || w.coordinator() == nil {
		w.violate("r2 runs on %v, and the coordinator is %p", on, w.coordinator())
	}
}
