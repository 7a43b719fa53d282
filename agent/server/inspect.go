package server

import (
	"context"
	"errors"
	"net/netip"
	"net/url"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources/host/parallel"
)

// inspectMax bounds one node's answer: a node that is slower is reported as not answering.
const inspectMax = 5 * time.Second

// inspection answers for the node that was asked.
func (s *handler) inspection(ctx context.Context, q *request) (any, error) {
	return s.inspect(ctx, q, soughtOf(q))
}

// sought is what an inspection looks for: agents by name, files by path pattern, and interfaces for virtual IPs.
type sought struct {
	agents, paths, addresses []string
	machine                  bool // also check the machine's setup
}

func soughtOf(q *request) sought {
	v := q.URL.Query()
	return sought{agents: v["agent"], paths: v["path"], addresses: v["address"], machine: v.Get("machine") == "true"}
}

// inspections answers for all nodes.
func (s *handler) inspections(ctx context.Context, q *request) (any, error) {
	live := s.Daemon.Live(ctx)
	out := &api.InspectionsReply{Nodes: []api.Inspection{}}
	all := s.lookAtAll(ctx, q, live, soughtOf(q))
	for _, node := range lists.SortedKeys(all) {
		if all[node].Err == nil {
			out.Nodes = append(out.Nodes, all[node].Inspection)
		}
	}
	return out, nil
}

// inspect looks at this node, and whether it has what is sought: of some classes a list cannot name all.
func (s *handler) inspect(ctx context.Context, q *request, what sought) (*api.Inspection, error) {
	l := s.Daemon.Live(ctx)
	agents, err := s.Agents.Agents(ctx)
	if err != nil {
		return nil, err
	}
	out := &api.Inspection{Schema: api.Schema, Node: l.Node, Version: l.Version, Agents: agents}
	for _, name := range what.agents {
		if a, err := s.describe(ctx, q, name); err == nil {
			out.Problems = append(out.Problems, a.Problems...)
		} else if ctx.Err() != nil {
			return nil, ctx.Err() // a slow agent is not a missing one
		} else if errors.Is(err, &api.Error{Code: api.CodeNotFound}) {
			out.Missing = append(out.Missing, name)
		}
	}
	if q.may.Unlimited() || q.may.cib != nil && q.may.WritesAll(q.may.cib) { // only a user who can run anything as root may learn which files and subnets exist
		for _, pattern := range what.paths {
			if matches, _ := filepath.Glob(pattern); len(matches) == 0 { // a malformed pattern matches nothing
				out.MissingPaths = append(out.MissingPaths, pattern)
			}
		}
		for _, text := range what.addresses {
			if ip, err := netip.ParseAddr(text); err != nil || l.Parameters == nil {
				continue
			} else if !l.Parameters.CanHold(ip) {
				out.MissingSubnets = append(out.MissingSubnets, text)
			} else if l.Parameters.InUse(ctx, text) {
				out.UsedAddresses = append(out.UsedAddresses, text)
			}
		}
	}
	if what.machine && s.Machine != nil {
		ctx, cancel := context.WithTimeout(ctx, inspectMax/2)
		defer cancel()
		out.Machine = s.Machine(ctx)
	}
	out.Time = time.Now()
	return out, nil
}

// lookAtAll asks all living members that run resources, at the same time, and returns by name.
func (s *handler) lookAtAll(ctx context.Context, q *request, live status.Live, what sought) map[string]status.NodeInspection {
	out := map[string]status.NodeInspection{}
	var mu sync.Mutex
	parallel.Each(live.Members, func(_ int, m status.Member) {
		if m.State != status.MemberAlive || m.Role == api.RoleWitness {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, inspectMax)
		defer cancel()
		l := status.NodeInspection{Asked: time.Now()}
		if v, err := s.lookAt(ctx, q, live.Node, m.Name, what); err == nil {
			l.Inspection, l.Answered = *v, time.Now()
		} else {
			l.Err = err
		}
		mu.Lock()
		defer mu.Unlock()
		out[m.Name] = l
	})
	return out
}

func (s *handler) lookAt(ctx context.Context, q *request, self, node string, what sought) (*api.Inspection, error) {
	if node == self {
		return s.inspect(ctx, q, what)
	}
	route, err := s.reach(ctx, node)
	if err != nil {
		return nil, err
	}
	query := url.Values{"agent": what.agents, "path": what.paths, "address": what.addresses, "machine": {strconv.FormatBool(what.machine)}}
	v := &api.Inspection{}
	return v, s.fetch(ctx, route, q.who, "/v1/inspection?"+query.Encode(), v)
}

// reach returns the way to a member that is not this node.
func (s *handler) reach(ctx context.Context, node string) (Route, error) {
	t, err := s.Peers.Reach(ctx, node)
	return Route{Coordinator: node, Transport: t}, err
}
