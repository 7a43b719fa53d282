package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/resources/builtin/extensions"
	"paceline/resources/extension"
)

// explainer is an explanation that is being written, and what it is made from.
type explainer struct {
	*api.Explanation
	snap        Snapshot
	plan        Plan
	status      *api.Status
	commits     []api.Commit
	mine        func(instance string) bool // it is the resource, or part of it
	now, wanted []string                   // nodes
}

// Explain puts into sentences where a resource is, where it is to be, and why; node by node.
func Explain(snap Snapshot, t Target, node string, p Plan, st *api.Status, commits []api.Commit) *api.Explanation {
	id := t.Resource.ID
	mine := func(instance string) bool { return instance == id || slices.Contains(t.Members, BaseID(instance)) }
	x := explainer{
		Explanation: begun(snap),
		snap:        snap, plan: p, status: st, commits: commits, mine: mine, now: places(p.Active, mine), wanted: places(p.Wanted, mine),
	}
	x.Resource = id
	x.Summary = []string{x.whereabouts()}
	if n := extension.FindNode(st.Nodes, id); n != nil && n.Role == api.RoleRemote { // it has the name of its connection
		x.say("The remote node " + stateSentence(n, p))
	}
	for _, e := range extensions.All {
		if e.Explain != nil {
			x.say(e.Explain(st, mine)...)
		}
	}
	x.causes(t)
	if p.Why != nil {
		x.everywhere(causesOf(p.Why(id), snap.CIB, st, commits), node)
	}
	for _, n := range st.Nodes {
		if node != "" && n.Name != node || n.Role == api.RoleWitness {
			continue
		}
		x.Nodes = append(x.Nodes, x.on(n))
		x.wouldActivate(n)
	}
	for _, c := range x.Causes {
		if c.Node == "" || !slices.Contains(x.wanted, c.Node) {
			for _, r := range remedies(c, snap.CIB) {
				x.would(r)
			}
		}
	}
	return x.Explanation
}

// begun is an explanation that says nothing yet.
func begun(snap Snapshot) *api.Explanation {
	return &api.Explanation{Schema: api.Schema, Revision: snap.Revision, Nodes: []api.NodeExplanation{}, Causes: []api.Cause{}, Would: []string{}}
}

// whereabouts says where the resource is, and where it is to be.
func (x explainer) whereabouts() string {
	switch id, failed := x.Resource, x.failedOn(); {
	case len(failed) > 0:
		return x.failedPlacementText(failed)
	case len(x.now) == 0 && len(x.wanted) == 0:
		return id + " is not running, and no node can run it."
	case len(x.now) == 0:
		return fmt.Sprintf("%s is not running; it will run on %s.", id, List(x.wanted))
	case slices.Equal(x.now, x.wanted):
		return fmt.Sprintf("%s is running on %s and will stay there.", id, List(x.now))
	case len(x.wanted) == 0:
		return fmt.Sprintf("%s is running on %s and will be stopped.", id, List(x.now))
	default:
		return fmt.Sprintf("%s is running on %s; it will run on %s.", id, List(x.now), List(x.wanted))
	}
}

// on gives the verdict on one node, with its reasons.
func (x explainer) on(n api.Node) api.NodeExplanation {
	e := api.NodeExplanation{Node: n.Name, Reasons: []string{}}
	here, wanted := slices.Contains(x.now, n.Name), slices.Contains(x.wanted, n.Name)
	lost := n.State == api.NodeUnclean && !n.Online
	switch {
	case here && lost:
		e.Verdict = "may run here still"
	case here && slices.Contains(x.failedOn(), n.Name):
		e.Verdict = "has failed here"
	case here:
		e.Verdict = "runs here"
	case wanted:
		e.Verdict = "is to run here"
	default:
		e.Verdict = "does not run here"
	}
	if at := activeSince(x.snap.CIB, n.Name, x.mine); !at.IsZero() && here {
		if lost {
			e.Reasons = append(e.Reasons, "it was started here at "+stamp(at))
		} else {
			e.Reasons = append(e.Reasons, "it has been active here since "+stamp(at))
		}
	}
	if n.State != api.NodeOnline {
		e.Reasons = append(e.Reasons, x.nodeState(n))
	}
	for _, r := range x.plan.Reasons {
		if r.Node == n.Name && x.mine(r.Resource) && (x.plan.Why == nil || !strings.Contains(r.Text, " cannot run on ")) {
			e.Reasons = lists.AppendNew(e.Reasons, r.Text)
		}
	}
	var newest api.Failure
	for _, f := range x.status.Failures {
		if f.Node == n.Name && x.mine(f.Resource) {
			if f.Output != "" && !f.When.Before(newest.When) {
				newest, e.Output = f, f.Output
			}
			e.Reasons = append(e.Reasons, failureText(f))
			x.would(cleanupCommand(f))
		}
	}
	for _, d := range degradations(x.snap.CIB, x.status) {
		if d.node == n.Name && x.mine(d.resource) {
			e.Reasons = append(e.Reasons, d.text())
		}
	}
	if !wanted {
		e.Reasons = x.here(n.Name, e.Reasons)
	}
	if x.plan.Why == nil && len(e.Reasons) == 0 && len(x.wanted) > 0 && !wanted && !here {
		e.Reasons = append(e.Reasons, "it is allowed here, but "+List(x.wanted)+" is preferred")
	}
	if len(e.Reasons) == 0 && len(x.wanted) == 0 && len(x.Summary) > 1 {
		e.Reasons = append(e.Reasons, "nothing else prevents it from running here")
	}
	return e
}

// nodeState says in which state a node is that is not simply online, why and since when.
func (x explainer) nodeState(n api.Node) string {
	text := "the node is " + string(n.State)
	if n.State == api.NodeStandby || n.State == api.NodeMaintenance {
		if o := originOf(x.commits, n.Name, string(n.State)); o != nil {
			text += fmt.Sprintf(" (since %s, by %s)", stamp(o.Time), o.User)
		}
		return text
	}
	if why := cmp.Or(n.Cause, x.plan.NodeWhy[n.Name]); why != "" {
		text += ": " + why
	}
	if !n.Since.IsZero() {
		text += " (since " + stamp(n.Since) + ")"
	}
	return text
}

// causes adds what holds for the resource as a whole.
func (x explainer) causes(t Target) {
	st := x.status
	if why := KeptStopped(&x.snap.CIB.Configuration, t); why != "" {
		x.say("It is disabled: " + why + ".")
		by := t.Resource.ID
		for _, a := range t.Ancestors {
			if Stopped(a.Meta) {
				by = a.ID
			}
		}
		x.would("paceline resource start " + by)
	}
	for c := range (&cib.Configuration{Resources: t.Resource.Children}).Walk() {
		if Stopped(c.Meta) {
			x.say("Its resource " + c.ID + " is disabled: target-role of " + c.ID + " is Stopped.")
			x.would("paceline resource start " + c.ID)
		}
	}
	if st.Maintenance {
		x.say("The cluster is in maintenance mode, so it takes no action.")
	}
	if !st.Quorum.Quorate {
		x.say("There is no quorum, so no resources are started: " + st.Quorum.Reason + ".")
	}
	for instance, why := range x.plan.Blocked {
		if x.mine(instance) && !x.hasSaid(why) {
			x.say(why + ".")
		}
	}
	slices.Sort(x.Summary[1:])
	for _, b := range st.Fencing.Blocked {
		x.say(b + ".")
	}
	for _, r := range x.plan.Reasons {
		if r.Node == "" && x.mine(r.Resource) {
			x.Summary = lists.AppendNew(x.Summary, r.Text)
		}
	}
	for _, l := range st.Leftovers {
		if l.Resource == t.Resource.ID || slices.ContainsFunc(t.Ancestors, func(a *cib.Resource) bool { return a.ID == l.Resource }) {
			x.say(fmt.Sprintf("%s (%s).", l.Text, l.ID))
			x.would("paceline resource clear " + l.Resource)
		}
	}
}

// everywhere takes in the causes, and says those that hold on every node. With node given, those of other nodes are left out.
func (x explainer) everywhere(causes []api.Cause, node string) {
	for _, c := range causes {
		if node != "" && c.Node != "" && c.Node != node {
			continue
		}
		x.Causes = append(x.Causes, c)
		if c.Node != "" || c.Kind == scheduler.WhyQuorum || c.Kind == scheduler.WhyTargetRole && c.Commit == nil || c.Object == "maintenance-mode" {
			continue // said by the state of the cluster
		}
		x.sum(c)
	}
}

// sum adds a cause to the summary, unless it is there in other words.
func (x explainer) sum(c api.Cause) {
	text := causeText(c)
	if x.hasSaid(text) {
		return
	}
	switch word, _, _ := strings.Cut(text, " "); {
	case BaseID(c.Resource) != x.Resource:
		text = BaseID(c.Resource) + ": " + text
	case slices.Contains([]string{"it", "constraint", "ticket", "there", "the"}, word):
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	x.say(text + ".")
}

// here adds what keeps the resource from a node to what is said already.
func (x explainer) here(node string, said []string) []string {
	for _, c := range x.Causes {
		if c.Node != node || c.Kind == scheduler.WhyNode || c.Kind == scheduler.WhyFencing && c.Object == node {
			continue // the state of the node is said first
		}
		said = lists.AppendNew(said, causeText(c))
	}
	return said
}

// would adds a command that would change something, once.
func (x explainer) would(command string) {
	if len(x.Would) < remediesMax {
		x.Would = lists.AppendNew(x.Would, command)
	}
}

// places lists the nodes on which something is placed, sorted, each once.
func places(list []Placement, mine func(string) bool) []string {
	var out []string
	for _, p := range list {
		if mine(p.Resource) && Runs(p) {
			out = append(out, p.Node)
		}
	}
	return lists.SortUnique(out)
}

// failureText describes a failure in one sentence part.
func failureText(f api.Failure) string {
	text := fmt.Sprintf("%s of %s failed", f.Operation, f.Resource)
	if !f.When.IsZero() {
		text += " at " + stamp(f.When)
	}
	text += ": " + cmp.Or(f.Reason, f.RCText)
	switch f.Count {
	case "":
	case "INFINITY":
		text += "; it cannot run there again until the failure is cleaned up"
	default:
		text += " (fail count " + f.Count + ")"
	}
	return text
}

func (x explainer) say(sentences ...string) { x.Summary = append(x.Summary, sentences...) }

// hasSaid reports whether the summary contains a text, in any case.
func (x explainer) hasSaid(text string) bool {
	return strings.Contains(strings.ToLower(strings.Join(x.Summary, "\n")), strings.ToLower(text))
}
