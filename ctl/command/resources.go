package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

func (in *invocation) resourceRequest(yes bool) api.ResourceRequest {
	return api.ResourceRequest{
		Message: in.commitMessage(), DryRun: in.isDryRun(), Yes: yes, Wait: in.waitLimit(),
	}
}

var resourceClearCommand = command{
	path: "resource clear", aliases: []string{"unmove", "unmigrate", "unban"}, short: "remove the constraints created by move and ban",
	run: runResource("clear"), args: []arg{resourcesArg}, flags: writes,
	examples: []string{"paceline resource clear web"},
}

func resourceCommand(verb, short, long string) command {
	return command{
		path: "resource " + verb, short: short, long: long, run: runResource(verb),
		args: []arg{resourcesArg}, flags: writes,
		examples: []string{"paceline resource " + verb + " web"},
	}
}

// runResource runs a verb that needs nothing but the resources, on one after the other.
func runResource(verb string) func(*invocation) error {
	return func(in *invocation) error {
		return in.eachResource(verb, func(id string) error { return in.resourceVerb(id, verb) })
	}
}

// eachResource applies a verb to the resources in the arguments, once all are known to exist.
func (in *invocation) eachResource(verb string, do func(id string) error) error {
	if err := in.allThere(verb); err != nil {
		return err
	}
	for _, id := range in.args {
		if err := do(id); err != nil {
			return err
		}
	}
	return nil
}

// allThere refuses a list with a name that is none, before the first of it is touched.
func (in *invocation) allThere(verb string) error {
	if len(in.args) < 2 {
		return nil // the cluster itself tells
	}
	st, err := in.status()
	if err != nil {
		return err
	}
	for _, id := range in.args {
		if extension.FindResource(st.Resources, id) == nil {
			return notFoundf(verb+" resource "+id, "there is no resource %q; nothing was done", id).
				WithHint("run `paceline status` to list resources")
		}
	}
	return nil
}

func (in *invocation) resourceVerb(id, verb string) error {
	return in.confirmed(func(yes bool) error {
		r, err := in.api.Resource(in.ctx, id, verb, in.resourceRequest(yes))
		if err != nil {
			return err
		}
		if err := in.changed(r, id+": "+verb); err != nil || in.isDryRun() || !r.Settled {
			return err
		}
		return in.arrived(id, verb)
	})
}

// arrived checks, after a wait, that a resource is in the state that a verb promises.
func (in *invocation) arrived(id, verb string) error {
	if !slices.Contains([]string{"start", "stop", "restart", "promote", "demote"}, verb) {
		return nil
	}
	st, err := in.status()
	if err != nil {
		return err
	}
	r := extension.FindResource(st.Resources, id)
	if r == nil {
		return nil
	}
	what := verb + " " + id
	runs, where := active(r.Role, r.Nodes)
	if runs && (verb == "start" || verb == "restart") && wantsPrimary(st.Resources, id) {
		if st, err = in.awaitPrimary(id); err != nil {
			return err
		}
		if r = extension.FindResource(st.Resources, id); r != nil && r.Role != "Promoted" {
			return goalMissed(id, what, "it is running on %s, but no instance is promoted", where)
		}
		return nil
	}
	switch {
	case verb == "demote" && r.Role == "Promoted":
		return goalMissed(id, what, "it is still promoted")
	case verb == "demote":
		return nil
	case verb == "promote" && r.Role != "Promoted":
		return goalMissed(id, what, "no instance is promoted")
	case verb == "stop" && runs:
		return goalMissed(id, what, "it is still running on %s", where)
	case verb != "stop" && !runs:
		why := "it is not running"
		for _, f := range st.Failures {
			if f.Resource == id || extension.FindResource(r.Children, f.Resource) != nil {
				why += "; " + render.FailureText(f)
			}
		}
		return failedf(what, "%s", why).WithHint("run `paceline explain %s` for details", id)
	}
	return nil
}

// goalMissed is the error for a resource that has not reached the requested state.
func goalMissed(id, what, format string, args ...any) error {
	return failedf(what, format, args...).WithHint("run `paceline explain %s` to see why", id)
}

// active reports whether a resource runs, and where. The nodes that the user may not read are missing from the status.
func active(role string, nodes []string) (runs bool, where string) {
	if len(nodes) > 0 {
		return true, strings.Join(nodes, ", ")
	}
	return role == "Started" || role == "Promoted" || role == "Unpromoted", "a node that you are not permitted to see"
}

// wantsPrimary says whether one of a resource's instances is to be promoted: it is a promotable clone, or in one, and nobody keeps
// it in the other role.
func wantsPrimary(list []api.Resource, id string) bool {
	for _, r := range list {
		if inside := extension.FindResource([]api.Resource{r}, id); inside != nil && r.Promotable {
			role := strings.ToLower(inside.TargetRole)
			return role != "unpromoted" && role != "slave" && !inside.Disabled
		}
	}
	return false
}

// awaitPrimary waits until an instance is promoted, or it is clear that none will be: many agents say which by a monitor, when the
// cluster has settled already.
func (in *invocation) awaitPrimary(id string) (*api.Status, error) {
	for began := time.Now(); ; time.Sleep(primaryLook) {
		st, err := in.status()
		if err != nil {
			return nil, err
		}
		r := extension.FindResource(st.Resources, id)
		took := time.Since(began)
		if r == nil || r.Role == "Promoted" || took > primaryMax || took > primaryWait && st.Transition.Idle {
			return st, nil
		}
	}
}

var resourceMoveCommand = command{
	path: "resource move", aliases: []string{"migrate"}, short: "move a resource to another node (switchover)", run: runMove,
	long: "Without NODE, moves the resource away from its current node. Returns when the move is complete. The temporary location\n" +
		"constraint is then removed, unless the resource would move back; in that case it is kept and a note is printed. Moving a\n" +
		"resource in a group moves the whole group. With LIFETIME (PT30M, 2h, \"2031-03-04 18:00\"), the constraint is kept until\n" +
		"it expires. Moving a virtual machine back to its source cancels its live migration.",
	args: placementArgs,
	flags: withWrites(
		boolFlag("stay", "keep the constraint until 'resource clear'"),
		durationFlag("until", "", "keep the constraint for this `TIME`"),
	),
	examples: []string{"paceline resource move web node2", "paceline resource move web", "paceline resource move web node2 --until 2h"},
}

func runMove(in *invocation) error {
	id := in.arg(0)
	w, err := in.whereTo()
	if err != nil {
		return err
	}
	done := id + ": moved away"
	if w.node != "" {
		done = id + ": moved to " + w.node
	}
	return in.change(done, func(yes bool) (*api.ChangeReply, error) {
		req := in.resourceRequest(yes || w.force)
		req.Node, req.Stay, req.Until = w.node, in.c.Bool("stay"), api.Duration(w.until)
		return in.moveAcrossElection(id, req)
	})
}

// The arguments of move and ban, and those of cleanup and refresh.
var (
	forceArg      = optionalChoice("force", "force")
	placementArgs = []arg{resourceArg, optionalNodeArg, optionalArg("LIFETIME"), forceArg}
	reprobeArgs   = []arg{optionalResourceArg, optionalNodeArg, forceArg}
)

var resourceCleanupCommand = command{
	path: "resource cleanup", short: "clear failures, probe the resources again and retry", run: runCleanup,
	args:     reprobeArgs,
	flags:    unrecorded,
	examples: []string{"paceline resource cleanup", "paceline resource cleanup web node2 --wait"},
}

func runCleanup(in *invocation) error { return in.reprobe(in.api.Cleanup) }

// reprobe sends a cleanup or a refresh, which take the same arguments.
func (in *invocation) reprobe(send func(context.Context, api.CleanupRequest) (*api.ChangeReply, error)) error {
	if n := len(in.args); n > 1 && in.args[n-1] == "force" { // accepted for the crm shell, without effect
		in.args = in.args[:n-1]
	}
	req := api.CleanupRequest{
		Resource: in.arg(0), Node: in.arg(1), DryRun: in.isDryRun(), Wait: in.waitLimit(),
	}
	return in.change("", func(yes bool) (*api.ChangeReply, error) {
		if yes { // the request has no field for it
			return send(api.WithOccasion(in.ctx, ""), req)
		}
		return send(in.ctx, req)
	})
}

// location is where one resource runs.
type location struct {
	Resource string   `json:"resource"`
	Role     string   `json:"role"`
	Nodes    []string `json:"nodes"`
}

var resourceLocateCommand = command{
	path: "resource locate", short: "show where resources are running", run: runLocate,
	args: anyResources, flags: onlyJSON,
	examples: []string{"paceline resource locate web"},
}

func runLocate(in *invocation) error {
	st, err := in.knownStatus()
	if err != nil {
		return err
	}
	list := []location{}
	for r := range extension.Walk(st.Resources...) {
		if len(in.args) == 0 && r.Kind == "primitive" || slices.Contains(in.args, r.ID) {
			list = append(list, location{r.ID, r.Role, r.Nodes})
		}
	}
	for _, id := range in.args {
		if extension.FindResource(st.Resources, id) == nil {
			return notThere("locate "+id, "resource", id, "run `paceline status` to list resources")
		}
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema    int        `json:"schema"`
			Stale     bool       `json:"stale"`
			Resources []location `json:"resources"`
		}{api.Schema, st.Stale, list})
	}
	for _, l := range list {
		switch runs, where := active(l.Role, nil); {
		case len(l.Nodes) > 0:
			in.printf("%s is running on: %s\n", l.Resource, strings.Join(l.Nodes, " "))
		case runs:
			in.printf("%s is running on %s\n", l.Resource, where)
		default:
			in.printf("%s is not running\n", l.Resource)
		}
	}
	return nil
}
