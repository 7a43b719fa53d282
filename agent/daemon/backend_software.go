package daemon

import (
	"context"

	"paceline/agent/cib/settings"
	"paceline/agent/services/software"
	"paceline/resources"
)

// newSoftware returns the watcher for other cluster software. It does not scan on a witness or a simulated node.
func (n *node) newSoftware() *software.Watcher {
	c := software.Config{Cluster: n, NeedsSBD: n.needsSBD, Get: n.attributes.Get, Set: n.attributes.Set, Logger: n.log}
	if !n.file.Witness && n.d.opt.network == nil {
		c.Scan = software.Machine{Root: "/", Enabled: func(ctx context.Context, unit string) bool {
			return n.units.Rival(ctx, resources.Agent{Class: "systemd", Type: unit}) != nil
		}}.Scan
	}
	return software.New(c, n.asked)
}

// needsSBD says whether fence_sbd is configured. A member without a vote has no current state, and goes by its last policy, which
// outlasts a failover of the coordinator.
func (n *node) needsSBD() bool {
	if c := n.State(); c != nil && n.Voter() {
		return settings.NeedsSBD(c)
	}
	p := n.exec.Policy()
	return p.NoQuorum != "" && !p.NoSBD
}
