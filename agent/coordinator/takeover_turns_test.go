package coordinator

import (
	"math/rand/v2"
	"testing"
	"time"

	"paceline/agent/cib"
)

// failingOrders returns when one side's orders reach a device that fails each of them after a random time.
func failingOrders(t *testing.T, rng *rand.Rand, leader, delays string) (at []time.Duration) {
	c := device(&cib.CIB{})
	params := &c.Configuration.Resources[0].Params[0]
	params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_base", Value: delays})
	p := newPair(t, c)
	began := p.now
	for p.together(leader); len(at) < 12; {
		if len(p.fences) == len(at) {
			p.now = p.now.Add(100 * time.Millisecond)
			p.step(Tick{})
			continue
		}
		p.now = p.now.Add(p.fences[len(at)].Order.Delay)
		at = append(at, p.now.Sub(began))
		p.now = p.now.Add(time.Duration(rng.Int64N(int64(2 * time.Second))))
		p.fenced(false)
	}
	return at
}

// Whenever the devices recover, one side's order has 3 s to cut the power before the other side gives its next one.
func TestRetriesOfBothSidesStayApart(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		for _, delays := range [][2]string{{"0s", "0s"}, {"a:10s", "b:10s"}, {"b:10s", "a:10s"}} { // each side calls itself a
			followers := failingOrders(t, rng, "id-b", delays[1])
			for _, a := range failingOrders(t, rng, "id-a", delays[0]) {
				for _, b := range followers {
					if (a - b).Abs() < 3*time.Second {
						t.Fatalf("seed %d, delays %v: orders at %v and %v", seed, delays, a, b)
					}
				}
			}
		}
	}
}
