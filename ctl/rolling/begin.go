package rolling

import (
	"context"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// Plan checks that a run can begin. It returns the nodes in their expected order, and what needs a confirmation.
func (r *Run) Plan(ctx context.Context) (nodes []string, confirm string, err error) {
	v, err := r.look(ctx)
	if err != nil {
		return nil, "", err
	}
	return r.plan(ctx, v, map[string]string{})
}

// plan also stores the digest of each node's risk in accepted.
func (r *Run) plan(ctx context.Context, v view, accepted map[string]string) (nodes []string, confirm string, err error) {
	if len(v.records) > 0 {
		now := r.current(v)
		return nil, "", api.Errorf(api.CodeRefused, what, "another run has not finished: it began at %s, and %s is %s",
			now.since.Format(time.DateTime), now.node, now.step).
			WithHint("`paceline configure commit-history` shows who began it; if it has stopped, use `paceline cluster patch` with --resume or --abort")
	}
	if nodes, err = r.chosen(v); err != nil {
		return nil, "", err
	}
	var risks []string
	for _, node := range nodes {
		if why := v.unhealthy(node, r.Degraded, nil); why != "" && why != unsettled {
			e := api.Errorf(api.CodeRefused, what, "%s", why)
			if id, failed := strings.CutSuffix(why, hasFailed); failed {
				return nil, "", e.WithHint("nothing was changed; fix the cause, and run `paceline resource cleanup %s`", cib.ShellWord(id))
			}
			if v.unhealthy(node, true, nil) == why {
				return nil, "", e.WithHint("nothing was changed; `paceline status` shows details")
			}
			return nil, "", e.WithHint("nothing was changed; fix that first, or accept the risk of an outage with --degraded")
		}
		for res := range v.resources() {
			if res.Kind == "primitive" && (!res.Managed || res.Maintenance) && slices.Contains(res.Nodes, node) {
				return nil, "", api.Errorf(api.CodeRefused, what, "%s cannot be drained, because the cluster does not manage %s", node, res.ID).
					WithHint("nothing was changed; `paceline explain %s` shows why", cib.ShellWord(res.ID))
			}
		}
		if v.boot(node) == "" {
			return nil, "", api.Errorf(api.CodeForbidden, what, "the state of %s cannot be read", node).WithHint("the command needs read access to the status")
		}
		risk, err := r.risk(ctx, v, node)
		if err != nil {
			return nil, "", err
		}
		if risk != "" {
			risks, accepted[node] = append(risks, risk), digest(risk)
		}
	}
	for _, d := range v.Data {
		if d.Copies == 2 && slices.ContainsFunc(d.Nodes, func(c api.DataCopy) bool { return slices.Contains(nodes, c.Node) }) {
			risks = append(risks, d.Resource+" would have only one copy of its data, and writes may wait until the node is back")
		}
	}
	for _, j := range v.Jobs {
		if j.Running != nil && slices.Contains(nodes, j.Running.Node) {
			r.Say("note: job " + j.ID + " is running on " + j.Running.Node + ", and is killed unless it ends before that node is drained")
		}
	}
	return nodes, strings.Join(risks, "; "), nil
}

// chosen returns the named nodes, or else all members that run resources.
func (r *Run) chosen(v view) ([]string, error) {
	var members []string
	for _, n := range v.Nodes {
		if n.IsFullMember() {
			members = append(members, n.Name)
		}
	}
	for _, node := range r.Nodes {
		if role := v.node(node).Role; role == "" {
			return nil, api.Errorf(api.CodeNotFound, what, "there is no node %q", node).WithHint("known nodes: %s", strings.Join(members, ", "))
		} else if !slices.Contains(members, node) {
			return nil, api.Errorf(api.CodeRefused, what, "%s is a %s node, and only members that run resources are supported", node, role)
		}
	}
	if len(r.Nodes) > 0 {
		members = slices.DeleteFunc(members, func(node string) bool { return !slices.Contains(r.Nodes, node) })
	}
	slices.SortStableFunc(members, func(a, b string) int { return r.rank(v, a) - r.rank(v, b) })
	return members, nil
}

// rank puts the local node last, because its reboot ends this process, and primaries late, which saves switchovers.
func (r *Run) rank(v view, node string) int {
	switch {
	case node == r.Local:
		return 2
	case v.hasPrimary(node):
		return 1
	}
	return 0
}

// current returns the node that is out of service, or else the next one.
func (r *Run) current(v view) record {
	for _, x := range v.records {
		if x.step != queued {
			return x
		}
	}
	return slices.MinFunc(v.records, func(a, b record) int { return r.rank(v, a.node) - r.rank(v, b.node) })
}

// begin queues the nodes.
func (r *Run) begin(ctx context.Context, v view) error {
	accepted := map[string]string{}
	nodes, confirm, err := r.plan(ctx, v, accepted)
	if err != nil {
		return err
	}
	if confirm != "" && !r.Yes {
		return api.Errorf(api.CodeConfirm, what, "%s", confirm).WithHint("add --yes to confirm")
	}
	var changes []cib.Change
	for _, node := range nodes {
		x := record{node: node, step: queued, owner: r.ID, since: v.Time, exec: r.Exec != nil, reboot: r.Reboot || r.Exec == nil, accepted: accepted[node]}
		changes = append(changes, x.save())
	}
	return r.commit(ctx, v, "queue "+strings.Join(nodes, ", "), changes...)
}

// takeOver makes this process the owner of an unfinished run. A node whose reboot or command may not have happened starts again.
func (r *Run) takeOver(ctx context.Context, v view) error {
	if len(v.records) == 0 {
		return errNoRun
	}
	var changes []cib.Change
	current := r.current(v).node
	for _, x := range v.records {
		switch {
		case r.Yes && x.node == current && x.step == queued: // the operator accepts what the run has stopped at
			risk, err := r.risk(ctx, v, x.node)
			if err != nil {
				return err
			}
			x.accepted = digest(risk)
		case r.Yes && x.step == returning:
			x.scores = nil
		case x.step == queued || x.step == returning || !v.up(x.node):
		case x.reboot && v.rebooted(x) && (x.step != draining || !x.exec):
			x.step = rebooting
		case x.step == running && !r.Yes && !v.rebooted(x):
			return api.Errorf(api.CodeConfirm, what, "the command for %s was started, and may still be running", x.node).
				WithHint("make sure that it has ended, then add --yes to run it again")
		case x.step == rebooting && !x.reboot:
		default:
			x.step = draining
			changes = append(changes, setAttribute(x.node, "standby", "on"))
		}
		if x.exec && r.Exec == nil && (x.step == queued || x.step == draining) {
			return api.Errorf(api.CodeUsage, what, "the run has a command, which has yet to run for %s", x.node).
				WithHint("commands are not stored in the cluster: pass the same --exec again")
		}
		x.owner = r.ID
		if x.step == queued || x.step == draining {
			x.exec, x.reboot = x.exec || r.Exec != nil, x.reboot || r.Reboot
		}
		changes = append(changes, x.save())
	}
	return r.commit(ctx, v, "resume", changes...)
}

var errNoRun = api.Errorf(api.CodeRefused, what, "there is no unfinished run").WithHint("to begin one, run `paceline cluster patch`")

// Abort ends an unfinished run. It returns the node that remains in standby, if any.
func (r *Run) Abort(ctx context.Context) (standby string, err error) {
	v, err := r.look(ctx)
	if err != nil {
		return "", err
	}
	if len(v.records) == 0 {
		return "", errNoRun
	}
	var changes []cib.Change
	for _, x := range v.records {
		changes = append(changes, x.remove())
		if v.inStandby(x.node) {
			standby = x.node
		}
	}
	return standby, r.commit(ctx, v, "abort", changes...)
}
