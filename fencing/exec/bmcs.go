package exec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"paceline/fencing"
	"paceline/fencing/internal/bmcs"
)

// monitorAnyBMC monitors a device whose host map holds the addresses of BMCs.
func (d *Driver) monitorAnyBMC(ctx context.Context, file string, dev fencing.Device, meta MetaData) error {
	nodes := slices.Sorted(maps.Keys(fencing.HostMap(dev)))
	if len(nodes) == 0 {
		return errors.New(`pcmk_host_map has no entry of the form "NODE:ADDRESS"`)
	}
	return bmcs.Monitor(ctx, nodes, func(ctx context.Context, node string) error {
		if _, err := d.act(ctx, file, dev, meta, true, fencing.Monitor, node); err != nil {
			return fmt.Errorf("BMC of %s: %w", node, err)
		}
		return nil
	})
}
