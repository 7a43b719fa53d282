// Package bmcs monitors a fence device that consists of one BMC for each node.
package bmcs

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// patience is how long a monitor waits for one BMC before it also asks the next.
const patience = 3 * time.Second

// Monitor asks the BMCs of the nodes in turn, and returns the first error if none answers. One answer is enough: a BMC loses power with its
// machine, and many cannot be reached from their own host, yet the device still fences the other nodes.
func Monitor(ctx context.Context, nodes []string, ask func(ctx context.Context, node string) error) (first error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan error, len(nodes))
	for asked, failed := 0, 0; failed < asked || asked < len(nodes) && (asked == 0 || ctx.Err() == nil); {
		var next <-chan time.Time
		if asked < len(nodes) {
			node := nodes[asked]
			wg.Go(func() { answers <- ask(ctx, node) })
			asked, next = asked+1, time.After(patience)
		}
		select {
		case <-next:
		case err := <-answers:
			if err == nil {
				return nil
			}
			failed, first = failed+1, cmp.Or(first, err)
		}
	}
	return first
}
