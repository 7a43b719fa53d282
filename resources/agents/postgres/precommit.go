package postgres

import (
	"context"
	"os"

	"paceline/resources"
	"paceline/resources/agents/vip"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

// parse checks the parameters before a commit, those of the virtual IP included.
func (r *Runner) parse(req resources.Request) resources.Result {
	s, err := parseRequest(req)
	if err == nil && s.ip != "" {
		err = r.vip.CheckParameters(resources.Request{Agent: vip.Agent, Resource: s.resource, Params: s.vip, Secret: req.Secret})
	}
	return native.Refuse(err)
}

// requires checks that this node has the user, the paths and the network that the parameters name.
func (r *Runner) requires(ctx context.Context, req resources.Request) resources.Result {
	s, err := parseRequest(req)
	if err == nil {
		err = s.lookupOwner()
	}
	for _, path := range []string{s.datadir, s.bindir, s.config} {
		if err == nil && path != "" {
			_, err = os.Stat(path)
		}
	}
	if err == nil && s.ip != "" {
		err = r.vip.CheckNode(ctx, resources.Request{Agent: vip.Agent, Resource: s.resource, Params: s.vip})
	}
	if err != nil {
		return supervisor.Unavailable(err)
	}
	return resources.Result{}
}
