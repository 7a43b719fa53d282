package command

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var resourceRestartCommand = command{
	path: "resource restart", short: "restart a resource", run: runRestart,
	long: "Returns when the resource is running again. Resources that depend on it also restart.\n" +
		"With --rolling, the instances of a clone restart one at a time, each after the previous one is back. The primary\n" +
		"restarts in place and last, or first if its pending settings require that. The restart stops at the first failure.",
	args:     []arg{resourcesArg},
	flags:    withWrites(boolFlag("rolling", "restart the instances of a clone one at a time")),
	examples: []string{"paceline resource restart web"},
}

func runRestart(in *invocation) error {
	if !in.c.Bool("rolling") {
		return runResource("restart")(in)
	}
	return in.eachResource("restart", in.restartRolling)
}

// cloneView is a clone in a status.
type cloneView struct {
	api.Resource
	data api.Data
}

// viewClone finds the top-level resource that is or contains id.
func viewClone(st *api.Status, id string) (v cloneView, ok bool) {
	for _, r := range st.Resources {
		if extension.FindResource([]api.Resource{r}, id) != nil {
			v.Resource, ok = r, true
		}
	}
	for _, d := range st.Data {
		if d.Resource == v.ID {
			v.data = d
		}
	}
	return v, ok
}

// copyOn is what the instance on a node reports about its data; the zero value if it reports nothing.
func (v cloneView) copyOn(node string) api.DataCopy {
	for _, c := range v.data.Nodes {
		if c.Node == node {
			return c
		}
	}
	return api.DataCopy{}
}

func promotedOn(r api.Resource, node string) bool {
	return slices.ContainsFunc(r.Instances, func(i api.Instance) bool { return i.Node == node && i.Role == "Promoted" }) ||
		slices.ContainsFunc(r.Children, func(c api.Resource) bool { return promotedOn(c, node) })
}

// restartOrder lists the nodes of a clone: the primary last, unless it has to be first.
func (v cloneView) restartOrder() []string {
	var primaries, replicas []string
	for _, node := range lists.SortUnique(slices.Clone(v.Nodes)) {
		if promotedOn(v.Resource, node) {
			primaries = append(primaries, node)
		} else {
			replicas = append(replicas, node)
		}
	}
	if v.data.PrimaryFirst {
		return slices.Concat(primaries, replicas)
	}
	return slices.Concat(replicas, primaries)
}

// missing names a node on which the clone is not as it was before; "" if there is none.
func (v cloneView) missing(before cloneView) string {
	for _, node := range before.Nodes {
		was, is := before.copyOn(node).State, v.copyOn(node).State
		caughtUp := is == was || was == "async" && is == "sync" || was == "stopped" || was == "copying"
		if !slices.Contains(v.Nodes, node) || promotedOn(v.Resource, node) != promotedOn(before.Resource, node) || !caughtUp {
			return node
		}
	}
	return ""
}

func (in *invocation) clone(what, id string) (cloneView, error) {
	st, err := in.status()
	if err != nil {
		return cloneView{}, err
	}
	v, ok := viewClone(st, id)
	if !ok {
		return v, notThere(what, "resource", id, "run `paceline status` to list resources")
	}
	return v, nil
}

// reportPause is how long instances get to report the effect of a change: of their parameters, or of the primary's restart.
const reportPause = 4 * time.Second

func (in *invocation) restartRolling(id string) error {
	what := "restart " + id
	before, err := in.clone(what, id)
	if err == nil && len(before.data.Nodes) > 0 && !in.isDryRun() {
		time.Sleep(reportPause)
		before, err = in.clone(what, id)
	}
	if err != nil {
		return err
	}
	order := before.restartOrder()
	if len(order) == 0 {
		if runs, where := active(before.Role, nil); runs {
			return api.Errorf(api.CodeForbidden, what, "it is running on %s", where).
				WithHint("a rolling restart needs read permission for the nodes of all instances")
		}
		return refusedf(what, "it is not running").WithHint("run `paceline explain %s` to see why", id)
	}
	total := &api.ChangeReply{Changes: []api.Change{}}
	restart := func(nodes []string) error {
		for _, node := range nodes {
			r, err := in.restartOn(what, before, node)
			if err != nil {
				return err
			}
			r.Actions, r.Notes = slices.Concat(total.Actions, r.Actions), append(total.Notes, r.Notes...)
			total = r
		}
		return nil
	}
	if err := restart(order); err != nil {
		return err
	}
	// A replica can lower a limit only after it has replayed the primary's restart.
	if !total.DryRun && slices.ContainsFunc(before.data.Nodes, func(c api.DataCopy) bool { return len(c.PendingRestart) > 0 }) {
		time.Sleep(reportPause)
		now, err := in.clone(what, id)
		if err != nil {
			return err
		}
		if err := restart(slices.DeleteFunc(order, func(node string) bool {
			return promotedOn(now.Resource, node) || len(now.copyOn(node).PendingRestart) == 0
		})); err != nil {
			return err
		}
	}
	total.Changes = []api.Change{}
	return in.changed(total, id+": restart")
}

// restartOn restarts one instance, and waits until all are as they were before.
func (in *invocation) restartOn(what string, before cloneView, node string) (*api.ChangeReply, error) {
	req := in.resourceRequest(false)
	req.Instance = node
	if !req.DryRun {
		_, _ = fmt.Fprintf(in.Err, "restarting %s on %s\n", before.ID, node)
	}
	var r *api.ChangeReply
	err := in.confirmed(func(yes bool) (err error) {
		req.Yes = yes
		r, err = in.api.Resource(in.ctx, before.ID, "restart", req)
		return err
	})
	if err != nil || req.DryRun {
		return r, err
	}
	for end := time.Now().Add(cmp.Or(time.Duration(req.Wait), api.WaitDefault)); ; time.Sleep(primaryLook) {
		now, err := in.clone(what, before.ID)
		if err != nil {
			return nil, err
		}
		switch missing := now.missing(before); {
		case len(r.Failures) > 0:
			return nil, failedf(what, "%s; no further instance was restarted", render.FailureText(r.Failures[0])).
				WithHint("run `paceline explain %s` for details", before.ID)
		case missing == "" && r.Settled:
			return r, nil
		case time.Now().After(end) || !r.Settled:
			return nil, goalMissed(before.ID, what, "the instance on %s did not return to its role; no further instance was restarted", cmp.Or(missing, node))
		}
	}
}
