package daemon

import (
	"context"

	"paceline/agent/services/software"
	"paceline/resources"
)

// newSoftware returns the watcher for other cluster software. It does not scan on a witness or a simulated node.
func (n *node) newSoftware() *software.Watcher {
	c := software.Config{Cluster: n, Get: n.attributes.Get, Set: n.attributes.Set, Logger: n.log}
	if !n.file.Witness && n.d.opt.network == nil {
		c.Scan = software.Machine{Root: "/", Enabled: func(ctx context.Context, unit string) bool {
			return n.units.Rival(ctx, resources.Agent{Class: "systemd", Type: unit}) != nil
		}}.Scan
	}
	return software.New(c, n.asked)
}
