package daemon

import (
	"net"
	"path/filepath"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/resources"
	"paceline/resources/builtin"
)

// The coordinator refuses a configuration that would destroy a node, but an earlier release may have accepted one, or the node may have
// joined later. So every node also screens the operations that it is about to run.

// vitals returns the directories and addresses that this node depends on, and keeps the native agents from removing those addresses.
func (o *Options) vitals(node string, addresses []string) settings.Vitals {
	v := settings.Vitals{Node: node, Addresses: addresses}
	for _, dir := range []string{o.DataDir, o.RunDir, o.ConfigDir} {
		if abs, err := filepath.Abs(dir); err == nil {
			v.Directories = append(v.Directories, abs)
			if target, err := filepath.EvalSymlinks(abs); err == nil && target != abs {
				v.Directories = append(v.Directories, target)
			}
		}
	}
	if err := builtin.ProtectAddresses(o.RunDir, addresses); err != nil {
		o.Logger.Warn("cannot protect this node's address: a virtual IP with the same address could remove it", "err", err)
	}
	return v
}

// allVitals lists this node first, then the others. The address of a node that was removed from the cluster is free for other uses.
func (n *node) allVitals() []settings.Vitals {
	out, c := []settings.Vitals{n.vitals}, n.State()
	for _, m := range n.View().Members {
		configured := c.NodeByID(m.ID) != nil || m.IsWitness() && m.Status != membership.Left
		if m.ID != n.id.ID && (m.Alive() || configured) {
			out = append(out, settings.Vitals{Node: m.Name, Addresses: m.Addresses()})
		}
	}
	return out
}

// screen returns the result for an operation that would destroy this node or another; nil if the agent may run it. all lists the nodes, and
// is called only for a start or promotion.
func screen(req resources.Request, own settings.Vitals, all func() []settings.Vitals) *resources.Result {
	a := cib.Agent(req.Agent)
	switch req.Operation {
	case resources.Start, resources.Promote:
		for _, v := range all() {
			if h, is := v.Hazard(a, req.Params); is {
				return new(resources.Errorf(resources.NotConfigured, "%s refused: %s", req.Operation, h.Why))
			}
		}
	case resources.Stop:
		// Native agents have more to stop than an address, and leave that one alone themselves (builtin.ProtectAddresses).
		if h, is := own.Hazard(a, req.Params); is && (a.Provider != "paceline" || h.Parameter != "ip") {
			return &resources.Result{Reason: "left unchanged: " + h.Why}
		}
	}
	return nil
}

func (n *node) screen(req resources.Request) *resources.Result {
	return screen(req, n.vitals, n.allVitals)
}

func (n *remoteNode) screen(req resources.Request) *resources.Result {
	own := *n.vitals.Load()
	return screen(req, own, func() []settings.Vitals { return []settings.Vitals{own} })
}

// reachedAt notes the address at which a coordinator has reached this remote node.
func (n *remoteNode) reachedAt(at net.Addr) {
	host, _, err := net.SplitHostPort(at.String())
	if own := n.vitals.Load(); err == nil && !slices.Contains(own.Addresses, host) {
		n.vitals.Store(new(n.opt.vitals(own.Node, []string{host})))
	}
}
