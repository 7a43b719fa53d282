package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// agentMax bounds a request for an agent's meta-data: the first one runs the agent.
const agentMax = 30 * time.Second

func (s *handler) agents(ctx context.Context, q *request) (any, error) {
	list, err := s.Agents.Agents(ctx)
	return &api.AgentsReply{Node: s.node(ctx), Agents: nonNil(list)}, err
}

func (s *handler) agent(ctx context.Context, q *request) (any, error) {
	asked := q.query("agent")
	if asked == "" {
		return nil, q.usageError("no agent specified")
	}
	a, err := s.describe(ctx, q, asked)
	if errors.Is(err, &api.Error{Code: api.CodeNotFound}) && strings.Count(asked, ":") < 2 { // may be a short name
		list, lerr := s.Agents.Agents(ctx)
		if lerr != nil {
			return nil, lerr
		}
		if name := fullAgentName(list, asked); name != asked {
			a, err = s.describe(ctx, q, name)
		}
	}
	if err != nil {
		return nil, err
	}
	a.Parameters, a.Actions = nonNil(a.Parameters), nonNil(a.Actions)
	return &api.AgentReply{Node: s.node(ctx), Agent: *a}, nil
}

func (s *handler) describe(ctx context.Context, q *request, name string) (*api.Agent, error) {
	if err := s.mayDescribe(ctx, q, name); err != nil {
		return nil, err
	}
	return s.Agents.Agent(ctx, name)
}

// mayDescribe limits non-administrators to listed or configured agents: describing an agent runs it as root, and a fence agent is looked up
// among all programs of the system. Services are exempt, since they are not run and no list is complete.
func (s *handler) mayDescribe(ctx context.Context, q *request, name string) error {
	class, _, _ := strings.Cut(name, ":")
	if slices.Contains([]string{"systemd", "service", "lsb"}, class) || q.may.MayWrite(q.may.cib, "cib", "", "") == nil {
		return nil
	}
	conf := &q.may.cib.Configuration
	if of := settings.Of(conf); slices.ContainsFunc(conf.Primitives(), func(r *cib.Resource) bool { return of.Agent(r).String() == name }) {
		return nil
	}
	list, err := s.Agents.Agents(ctx)
	if err != nil || slices.Contains(list, name) {
		return err
	}
	return api.Errorf(api.CodeNotFound, "describe agent "+name, "the agent is not installed on this node").
		WithHint("`paceline ra classes` and `paceline ra list CLASS` list the installed agents")
}

// fullAgentName resolves an agent's short name as the crm language does: a type alone is looked up among the ocf
// providers, heartbeat first, then in every other class; "provider:type" is of class ocf.
func fullAgentName(list []string, short string) string {
	for _, prefix := range []string{"", "ocf:heartbeat:", "ocf:pacemaker:", "ocf:"} {
		if slices.Contains(list, prefix+short) {
			return prefix + short
		}
	}
	if strings.Contains(short, ":") {
		return short
	}
	for _, class := range []string{"ocf:", ""} {
		for _, name := range list {
			if strings.HasPrefix(name, class) && strings.HasSuffix(name, ":"+short) {
				return name
			}
		}
	}
	return short
}
