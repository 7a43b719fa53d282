// Package balancer is the native agent ocf:paceline:balancer: a virtual IP whose connections the kernel distributes over a pool of backends
// (package member, and configured servers). The node that holds the address may be one of them.
//
// Guarantees: the rules are installed before the address and outlive it briefly; a pool change moves no connection; a backend is removed as
// soon as gossip reports its node lost, and its clients are reset; the rules keep working while the daemon is down.
//
// Tested in network namespaces, and in the lab with real clusters.
package balancer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/agents/balancer/dataplane"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/agents/vip"
	"paceline/resources/cluster"
	"paceline/resources/host/netinfo"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

var Agent = supervisor.Builtin(pool.BalancerType)

const (
	// linger is how long the rules keep forwarding after the address is removed, until all neighbours know the new holder.
	linger = 2 * time.Second
	// retry is the pause after a change that the kernel refused.
	retry = time.Second
)

// vipParams are the parameters that are passed on to the vip agent.
var vipParams = []string{"ip", "nic", "cidr_netmask", "dad", "announce_interval"}

// Runner is the agent.
type Runner struct {
	*native.Agent
	vip    *vip.Runner
	host   cluster.Host
	kernel dataplane.Kernel
	log    *slog.Logger
	loops  supervisor.Supervisor[*instance]
	expiry dataplane.Expiry
	notes  native.Notes // of the balancers that run without an address of their own
}

// New creates the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{vip: vip.New(vip.Config{RunDir: c.RunDir, Logger: c.Logger, OneShot: c.Host == nil}), host: c.Host, log: supervisor.Logger(c.Logger),
		notes: native.NewNotes(c.RunDir, pool.BalancerType)}
	r.Agent = &native.Agent{
		Meta: meta,
		Operations: map[string]native.Operation{
			resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor, resources.ReloadAgent: r.reload,
		},
		Validate: func(_ context.Context, req resources.Request) resources.Result {
			if _, err := pool.ReadService(req.Params); err != nil {
				return supervisor.Invalidf("parameter %v", err)
			}
			return native.Refuse(r.vip.CheckParameters(vipRequest(req, resources.ValidateAll)))
		},
		Requires: func(ctx context.Context, req resources.Request) resources.Result {
			if isShared(req) {
				return resources.Result{}
			}
			return r.vip.Requires(ctx, vipRequest(req, resources.ValidateAll))
		},
	}
	return r
}

// vipRequest converts a request into one for the vip agent.
func vipRequest(req resources.Request, operation string) resources.Request {
	req.Operation = operation
	params := map[string]string{}
	for _, name := range vipParams {
		if v, ok := req.Params[name]; ok {
			params[name] = v
		}
	}
	req.Params = params
	return req
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.host == nil {
		return supervisor.Unavailablef("the balancer agent runs only inside the paceline daemon, which tracks its backends")
	}
	s, err := pool.ReadService(req.Params)
	if err != nil {
		return supervisor.Invalidf("parameter %v", err)
	}
	if err := checkForwarding(s); err != nil {
		return resources.Errorf(resources.InvalidArgument, "%v", err)
	}
	native.Doing(ctx, "setting the nftables rules for %s", s.Address)
	r.expiry.Cancel(req.Resource)
	h := r.newInstance(req, s)
	if old := r.loops.Cancel(req.Resource); old != nil {
		h.installed = old.retire()
	}
	if err := r.reconcile(h); err != nil {
		return supervisor.PrivilegedResult(err)
	}
	res := r.runAddress(ctx, req, resources.Start)
	if res.Code != resources.OK {
		if err := r.kernel.RemoveHolder(req.Resource, s.Address); err != nil {
			r.log.Warn("cannot remove the balancer's nftables rules", "res", req.Resource, "err", err)
		}
		return res
	}
	r.supervise(ctx, h)
	return res
}

// checkForwarding returns an error if the service uses NAT and IP forwarding is off.
func checkForwarding(s pool.Service) error {
	name := "ipv4.ip_forward"
	if s.Address.Is6() {
		name = "ipv6.conf.all.forwarding"
	}
	if s.NAT && netinfo.Sysctl(strings.ReplaceAll(name, ".", "/")) == "0" {
		return fmt.Errorf("way=nat requires IP forwarding on this node: set net.%s=1 (sysctl)", name)
	}
	return nil
}

// stop removes the address at once. The rules briefly keep forwarding what neighbours with a stale ARP entry still send here.
func (r *Runner) stop(ctx context.Context, req resources.Request) resources.Result {
	res := r.runAddress(ctx, req, resources.Stop)
	if res.Code != resources.OK {
		return res
	}
	address, err := netip.ParseAddr(strings.TrimSpace(req.Params["ip"]))
	h := r.loops.Cancel(req.Resource)
	if err != nil { // any rules are found by the resource's name, in either family
		_ = r.kernel.RemoveHolder(req.Resource, netip.IPv4Unspecified())
		_ = r.kernel.RemoveHolder(req.Resource, netip.IPv6Unspecified())
		return res
	}
	address = address.Unmap()
	if h != nil {
		if last := h.retire().last; last != nil {
			lingering := *last
			lingering.Linger = linger
			if r.kernel.SetHolder(lingering) == nil {
				r.expiry.After(req.Resource, linger, func() { r.removeExpired(req, address) })
				return res
			}
		}
	}
	return supervisor.PrivilegedResult(r.kernel.RemoveHolder(req.Resource, address))
}

// removeExpired removes the rules of a stopped balancer, and the faults that its next holder has read by now.
func (r *Runner) removeExpired(req resources.Request, address netip.Addr) {
	if err := r.kernel.RemoveHolder(req.Resource, address); err != nil {
		r.log.Warn("cannot remove unused nftables rules", "res", req.Resource, "err", err)
	}
	go r.publish(context.Background(), req.Resource, req.Node, nil)
}

func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	res := r.runAddress(ctx, req, resources.Monitor)
	if res.Code != resources.OK {
		return res
	}
	s, err := pool.ReadService(req.Params)
	if err != nil {
		return supervisor.Invalidf("parameter %v", err)
	}
	there, err := r.kernel.HasHolder(req.Resource, s.Address)
	if err != nil {
		return supervisor.PrivilegedResult(err)
	}
	if !there {
		return supervisor.Failf("%s is on this node, but its load-balancing rules were removed outside the cluster", s.Address)
	}
	h := r.loops.Get(req.Resource)
	if h == nil && r.host != nil { // the daemon has restarted
		h = r.newInstance(req, s)
		h.inherited = true
		r.supervise(ctx, h)
		return res
	}
	if h != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		return supervisor.PrivilegedResult(h.err)
	}
	return res
}

// reload applies changed ports, servers, checks or persistence.
func (r *Runner) reload(ctx context.Context, req resources.Request) resources.Result {
	if r.host == nil {
		return supervisor.Unavailablef("the balancer agent runs only inside the paceline daemon, which tracks its backends")
	}
	s, err := pool.ReadService(req.Params)
	if err != nil {
		return supervisor.Invalidf("parameter %v", err)
	}
	h := r.newInstance(req, s)
	if old := r.loops.Get(req.Resource); old != nil {
		h.installed = old.retire()
	} else {
		h.inherited = true
	}
	defer r.supervise(ctx, h)
	return supervisor.PrivilegedResult(r.reconcile(h))
}

// isShared reports whether something else holds the address.
func isShared(req resources.Request) bool {
	manage, err := resources.ParseBool(cmp.Or(req.Params["manage_ip"], "yes"))
	return err == nil && !manage
}

// runAddress starts, stops or monitors the address. If that is shared, a note takes its place as the record that the balancer runs.
func (r *Runner) runAddress(ctx context.Context, req resources.Request, operation string) resources.Result {
	if !isShared(req) {
		return r.vip.Run(ctx, vipRequest(req, operation))
	}
	var note struct{}
	var err error
	switch {
	case operation == resources.Start:
		err = r.notes.Save(req.Resource, note)
	case operation == resources.Stop:
		err = r.notes.Forget(req.Resource)
	case !r.notes.Load(req.Resource, &note):
		return resources.Result{Code: resources.NotRunning}
	}
	return supervisor.PrivilegedResult(err)
}

// Watch calls changed when the address is removed, or its link goes down or away.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	if isShared(req) {
		return nil
	}
	return r.vip.Watch(ctx, vipRequest(req, resources.Monitor), changed)
}

// Close stops the background loops. The rules stay.
func (r *Runner) Close() {
	r.loops.Close()
	r.vip.Close()
	r.expiry.Close()
	r.kernel.Close()
}

// Maintain implements extension.Maintainer.
func (r *Runner) Maintain(ctx context.Context) {
	r.kernel.Maintain(ctx, dataplane.Holders, func(id string) bool { return r.notes.Load(id, &struct{}{}) || r.vip.Started(id) }, r.log)
}
