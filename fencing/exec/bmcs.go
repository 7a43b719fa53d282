package exec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"paceline/fencing"
)

// monitorAnyBMC monitors a device whose host map holds the addresses of BMCs. One answer is enough: a BMC loses its power with its machine,
// and many cannot be reached from their own host, yet the device still fences the other nodes.
func (d *Driver) monitorAnyBMC(ctx context.Context, file string, dev fencing.Device, meta MetaData) error {
	nodes := slices.Sorted(maps.Keys(fencing.HostMap(dev)))
	if len(nodes) == 0 {
		return errors.New(`pcmk_host_map has no entry of the form "NODE:ADDRESS"`)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan error, len(nodes))
	var first error
	for asked, failed := 0, 0; failed < asked || asked < len(nodes) && (asked == 0 || ctx.Err() == nil); {
		var next <-chan time.Time
		if asked < len(nodes) {
			node := nodes[asked]
			wg.Go(func() {
				_, err := d.act(ctx, file, dev, meta, true, fencing.Monitor, node)
				if err != nil {
					err = fmt.Errorf("BMC of %s: %w", node, err)
				}
				answers <- err
			})
			asked, next = asked+1, time.After(nextBMC)
		}
		select {
		case <-next:
		case err := <-answers:
			if err == nil {
				return nil
			}
			if failed++; first == nil {
				first = err
			}
		}
	}
	return first
}
