package command

import (
	"context"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm/draft"
)

// flagUnknownAgent lets agents in that this node does not have.
var flagUnknownAgent = boolFlag("allow-unknown-agent", "continue even if a newly configured agent is not installed on this node")

// knownAgents refuses a configuration whose new or changed primitives have agents that this node does not have: mostly a slip of the
// pen, which would be a failed start on every node. Of a class of which the node names no agent at all nothing is known.
func (in *invocation) knownAgents(s *draft.Session) error {
	_, base := s.Base()
	conf := s.Configuration()
	users, before := map[string][]string{}, base.ResourcesByID()
	var order []string
	for r := range conf.Walk() {
		name := agentOf(conf, r)
		if old := before[r.ID]; name == "" || old != nil && agentOf(base, old) == name {
			continue
		}
		order = lists.AppendNew(order, name)
		users[name] = append(users[name], r.ID)
	}
	if len(order) == 0 || in.c.Bool("allow-unknown-agent") {
		return nil
	}
	reply, err := in.api.Agents(in.ctx)
	if err != nil {
		return nil // a daemon that cannot name its agents; what else is wrong with it, the commit will tell
	}
	var missing, instead []string
	for _, name := range order {
		if !in.hasAgent(reply.Agents, name) {
			if p, is := gluePluginOf(name); is {
				for _, id := range users[name] {
					instead = append(instead, "replacement for "+id+": "+p.hint(newChecker(conf, nil).params(conf.Resource(id))))
				}
			}
			missing = append(missing, name+" (used by "+strings.Join(users[name], ", ")+")")
		}
	}
	if len(missing) == 0 {
		return nil
	}
	e := refusedf("change the configuration", "not installed on %s: %s", reply.Node, strings.Join(missing, "; "))
	if len(instead) > 0 {
		return e.WithHint("cluster-glue plugins are not supported; %s. Use --allow-unknown-agent to continue anyway", strings.Join(instead, ". "))
	}
	short := order[0][strings.LastIndexByte(order[0], ':')+1:]
	var types []string
	for _, a := range reply.Agents {
		types = append(types, a[strings.LastIndexByte(a, ':')+1:])
	}
	if near := cib.Near(short, types); near != "" && len(missing) == 1 && strings.HasPrefix(missing[0], order[0]) {
		return e.WithHint("did you mean %q? Use --allow-unknown-agent to continue anyway", near)
	}
	return e.WithHint("install the agent on every node that may run it, or use --allow-unknown-agent to continue anyway")
}

// hasAgent tells whether the node has an agent. Of systemd's units no list can name all, so it is asked for one.
func (in *invocation) hasAgent(list []string, name string) bool {
	if class, _, _ := agentName(name); class != "systemd" || listed(list, name) {
		return listed(list, name)
	}
	ctx, cancel := context.WithTimeout(in.ctx, agentWait)
	defer cancel()
	_, err := in.api.Agent(ctx, name)
	return !hasCode(err, api.CodeNotFound)
}

// listed tells whether an agent is in the list, or nothing of its class is.
func listed(list []string, name string) bool {
	class, _, _ := agentName(name)
	return slices.Contains(list, name) || !slices.ContainsFunc(list, func(a string) bool {
		c, _, _ := agentName(a)
		return c == class
	})
}
