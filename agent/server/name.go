package server

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/server/status"
	"paceline/resources/extension"
)

// name resolves a DNS name as a client would. It tries this node first, if it serves the zone, then the others in turn.
func (s *handler) name(ctx context.Context, q *request) (any, error) {
	v := q.URL.Query()
	types := []string{"A", "AAAA"}
	if t := v.Get("type"); t != "" {
		types = []string{strings.ToUpper(t)}
	}
	var from netip.Addr
	if text := v.Get("from"); text != "" {
		var err error
		if from, err = netip.ParseAddr(text); err != nil {
			return nil, q.usageError("invalid client address %q", text)
		}
	}
	st, err := s.currentStatus(ctx, q.who)
	if err != nil {
		return nil, err
	}
	if st, err = q.may.filterStatus(st); err != nil {
		return nil, err
	}
	full, zone, known, err := status.FindName(st.Zones, v.Get("name"))
	if err != nil {
		return nil, err
	}
	out := &api.NameReply{Name: full, From: v.Get("from"), Resource: zone.Resource}
	self := s.node(ctx)
	slices.SortStableFunc(zone.At, func(a, b api.ZoneServer) int {
		return cmp.Compare(extension.Bool(a.Node != self), extension.Bool(b.Node != self))
	})
	for _, at := range zone.At[:min(len(zone.At), serversAsked)] {
		records, rcode, err := s.Names.AskName(ctx, at.Address, full, types, from)
		if err == nil {
			out.Node, out.Server, out.Status, out.Records = at.Node, at.Address, rcode, records
			out.Missing = status.Unanswered(known, records)
			return out, nil
		}
		out.Silent = append(out.Silent, strings.TrimSpace(at.Node+" "+at.Address)+": "+err.Error())
	}
	if len(out.Silent) == 0 {
		return nil, q.refusal("no node serves %s", zone.Zone).WithHint("`paceline explain %s` shows why", zone.Resource)
	}
	return nil, api.Errorf(api.CodeUnreachable, q.what, "no node responded: %s", strings.Join(out.Silent, "; ")).
		WithHint("`paceline explain %s` shows how the zone is served", zone.Resource)
}

// serversAsked bounds the servers that are tried for one name.
const serversAsked = 5
