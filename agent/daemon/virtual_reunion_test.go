package daemon

import (
	"fmt"
	"testing"
	"time"
)

// Two nodes of three lose power, and boot a second apart. Gossip may have noticed neither loss, one or both when the first of them restores
// the quorum, and Raft may be ahead of gossip. The other one gets its time to join in each case.
func TestNodesThatRebootTogetherAreNotFenced(t *testing.T) {
	for survivor := range 3 {
		for off := 500 * time.Millisecond; off < 2*time.Second; off += 300 * time.Millisecond {
			t.Run(fmt.Sprint("node ", survivor, " survives for ", off), func(t *testing.T) {
				tell(t, 3, 1, func(w *whole) {
					nodes := w.leaderAndOthers()
					first, second := nodes[(survivor+1)%3], nodes[(survivor+2)%3]
					w.kill(first)
					w.kill(second)
					time.Sleep(off)
					first.on()
					second.mu.Lock()
					second.plug = &plug{w: w.wires} // its fence device reports power while it boots
					second.mu.Unlock()
					time.Sleep(time.Second)
					second.on()
					w.must(10*time.Second, "rejoin", w.everybody)
				})
			})
		}
	}
}
