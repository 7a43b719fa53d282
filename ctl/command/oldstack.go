package command

import (
	"errors"
	"fmt"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// stackNeed reports an agent that needs a part of the Pacemaker stack.
func (k *checker) stackNeed(r *cib.Resource, agent string) {
	if need, ok := cib.StackNeedOf(agent); ok {
		k.add("needs-old-stack", api.SeverityWarning, r, "", "agent "+agent+" needs "+need.Needs, need.Instead)
	}
}

// stackNeeds lists the same for the report of an import.
func stackNeeds(conf *cib.Configuration) []string {
	var out []string
	for _, r := range conf.Primitives() {
		if need, ok := cib.StackNeedOf(agentOf(conf, r)); ok {
			out = append(out, fmt.Sprintf("agent %s (used by %s) needs %s: %s", agentOf(conf, r), r.ID, need.Needs, need.Instead))
		}
	}
	return out
}

// besideOtherManagers puts a configuration that is being imported into maintenance mode if another cluster manager may run its resources,
// and returns a note that says so. A dry run finds that out.
func (in *invocation) besideOtherManagers(conf *cib.Configuration) (*cib.Configuration, []string, error) {
	var problems []api.Problem
	r, err := in.api.Change(in.ctx, api.ChangeRequest{Configuration: conf, DryRun: true})
	if e, ok := errors.AsType[*api.Error](err); ok && (e.Code == api.CodeRefused || e.Code == api.CodeInvalid) {
		problems = e.Problems // the commit reports the others
	} else if err != nil {
		return nil, nil, err
	} else {
		problems = r.Problems
	}
	for _, p := range problems {
		if p.Name != api.ProblemOtherManager {
			continue
		}
		held, err := inMaintenanceMode(conf)
		return held, []string{"the configuration is imported in maintenance mode, because another cluster manager is running or enabled; " +
			"when it is stopped and disabled on every node, run `paceline maintenance off`"}, err
	}
	return conf, nil, nil
}

func inMaintenanceMode(conf *cib.Configuration) (*cib.Configuration, error) {
	held, err := cib.Apply(&cib.CIB{Configuration: *conf}, cib.Change{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: new("true")}})
	if err != nil {
		return nil, err
	}
	return &held.Configuration, nil
}
