package balancer

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/agents/balancer/dataplane"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/clock"
)

const (
	// probeTimeout bounds the wait for a reply, which the member's kernel sends however busy its server is.
	probeTimeout = time.Second
	// probedPorts bounds the ports on which each member is probed.
	probedPorts = 8
)

// probeMembers probes the members along the clients' path until ctx ends.
func (r *Runner) probeMembers(ctx context.Context, h *instance) {
	check := h.service.Check
	if check.Kind == pool.CheckNone {
		h.health.setProbed(nil, nil)
		return
	}
	known, _, _ := h.health.state()
	paths := newPaths(check, known, time.Now())
	// The first round comes soon even with a long interval, but after the address and the backends have settled.
	for pause, failing := min(check.Interval, probeTimeout), false; clock.Sleep(ctx, pause); pause = check.Interval {
		rules := h.rules()
		if rules == nil {
			continue
		}
		results, err := r.probeRound(ctx, *rules)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !failing {
			r.log.Warn("cannot probe the backends; all members get connections", "res", h.resource, "err", err)
		}
		failing = err != nil
		if faults, watched := paths.update(results, rules.Members, time.Now()); h.health.setProbed(faults, watched) {
			r.log.Info("the results of the backends' probes have changed", "res", h.resource, "faults", pool.FormatFaults(faults))
		}
	}
}

// probeRound probes each member that wants connections, and adds what the kernel has seen of clients.
func (r *Runner) probeRound(ctx context.Context, h dataplane.Holder) ([]result, error) {
	s := h.Service
	ports := s.SingleTCP()
	ports = ports[:min(len(ports), probedPorts)]
	if s.Shared { // without the address, replies would go elsewhere
		if here, err := dataplane.IsLocal(s.Address); err != nil || !here {
			return nil, err
		}
	}
	var results []result
	var asClient, direct []dataplane.Probe
	for _, m := range h.Members {
		// With NAT, or on this node, the check of a server takes the same path as its clients.
		if m.Server && (s.NAT || m.Sorry || h.IsHere(m)) || m.Leaving || m.Weight == 0 {
			continue
		}
		for _, p := range ports {
			own := dataplane.Probe{To: netip.AddrPortFrom(m.Address, p.Target)}
			path := dataplane.Probe{To: netip.AddrPortFrom(s.Address, p.Port), Via: m.Address}
			switch {
			case s.NAT && !s.NoSNAT && !h.IsHere(m):
				own.From = s.Address
				path = own
			case s.NAT:
				path = own
			case h.IsHere(m):
				path.From, path.Via = m.Address, netip.Addr{}
			}
			results = append(results, result{member: m, port: p.Port, otherSource: !own.From.IsValid() && !h.IsHere(m), watchable: !s.NAT && !h.IsHere(m)})
			asClient, direct = append(asClient, path), append(direct, own)
		}
	}
	if err := diagnose(ctx, results, asClient, direct, min(s.Check.Timeout, probeTimeout)); err != nil {
		return nil, err
	}
	seen, err := r.kernel.Evidence(h)
	if err != nil {
		return nil, err
	}
	for i, x := range results {
		if x.member.Server && x.cause != pool.CausePath && x.cause != pool.CauseOutput {
			results[i].cause = "" // its check decides
		}
		at := netip.AddrPortFrom(x.member.Address, x.port)
		results[i].asked, results[i].answered = slices.Contains(seen.Asked, at), slices.Contains(seen.Answered, at)
	}
	if s.NAT { // probes do not pass the forward chain
		for _, m := range lists.WithoutFunc(h.Members, func(m pool.Member) bool { return m.Leaving || m.Weight == 0 || m.Sorry }) {
			x := result{member: m}
			if slices.Contains(seen.Dropped, m.Address) {
				x.cause = pool.CauseForward
			}
			results = append(results, x)
		}
	}
	return results, nil
}

// diagnose sets the cause of each result whose probe along the clients' path fails. A probe of the member's own address tells why.
func diagnose(ctx context.Context, results []result, asClient, direct []dataplane.Probe, timeout time.Duration) error {
	replies, err := dataplane.SendProbes(ctx, asClient, timeout)
	if err != nil {
		return err
	}
	var again []dataplane.Probe
	var of []int
	for i, reply := range replies {
		switch {
		case reply == dataplane.Refused && !results[i].member.Server:
			results[i].cause = pool.CauseRefuses
		case reply == dataplane.Blocked && asClient[i].Via.IsValid():
			results[i].cause = pool.CauseOutput
		case reply == dataplane.Silent, reply == dataplane.Refused:
			results[i].cause = pool.CauseSilent
			if direct[i] != asClient[i] {
				again, of = append(again, direct[i]), append(of, i)
			}
		} // any other blocked probe proves nothing, since clients do not pass the output chain then
	}
	replies, err = dataplane.SendProbes(ctx, again, timeout)
	for i, reply := range replies {
		switch reply {
		case dataplane.Accepted:
			results[of[i]].cause = pool.CausePath
		case dataplane.Refused:
			results[of[i]].cause = pool.CauseRefuses
		}
	}
	return err
}
