package status

import (
	"cmp"
	"fmt"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// ExplainNode says in which state a node is, why and since when, what that means for resources, and what would change it.
func ExplainNode(snap Snapshot, name string, p Plan, st *api.Status) *api.Explanation {
	x := explainer{Explanation: begun(snap)}
	x.Node = name
	n := extension.FindNode(st.Nodes, name)
	if n == nil {
		x.Summary = []string{name + " is configured, but its state is unknown."}
		return x.Explanation
	}
	meaning := stateMeaning[n.State]
	if n.Role == api.RoleRemote && n.State == api.NodeOffline {
		meaning = "No member is connected to it, so no resources start on it. Its machine may still be running."
	}
	for _, problem := range st.Problems {
		if problem.Name == "node-missing" && problem.Object == name { // the recorded state is in doubt
			meaning = problem.What + "."
		}
	}
	x.say(stateSentence(n, p), meaning)
	if n.Role == api.RoleWitness {
		x.say("It is a witness: it votes but runs no resources.")
	} else if !n.Session && n.Online {
		x.say("The coordinator has no session with it and cannot run operations on it.")
	}
	x.nodeFencing(*n, st)
	if len(n.Resources) > 0 {
		x.say("Active resources: " + List(n.Resources) + ".")
	} else if n.Role != api.RoleWitness {
		x.say("It has no active resources.")
	}
	e := api.NodeExplanation{Node: name, Verdict: string(n.State), Reasons: []string{}}
	for _, r := range p.Reasons {
		if r.Node == name {
			e.Reasons = lists.AppendNew(e.Reasons, r.Text)
		}
	}
	for _, f := range st.Failures {
		if f.Node == name {
			e.Reasons = append(e.Reasons, failureText(f))
			x.would(cleanupCommand(f))
		}
	}
	x.Nodes = append(x.Nodes, e)
	return x.Explanation
}

func stateSentence(n *api.Node, p Plan) string {
	text := fmt.Sprintf("%s is %s", n.Name, n.State)
	if !n.Since.IsZero() {
		text += " since " + stamp(n.Since)
	}
	why := cmp.Or(p.NodeWhy[n.Name], n.Cause)
	if n.State == api.NodePending || n.State == api.NodeRestarting { // its cause has the time left
		why = cmp.Or(n.Cause, why)
	}
	if why != "" && n.State != api.NodeOnline {
		text += ": " + why
	}
	return text + "."
}

// nodeFencing adds how far the fencing of a node is, and the commands that its state calls for.
func (x explainer) nodeFencing(n api.Node, st *api.Status) {
	for _, f := range st.Fencing.Pending {
		if f.Target == n.Name {
			x.say(fmt.Sprintf("Fencing (%s) has been in progress since %s%s.", f.Action, stamp(f.Since), f.WatchdogWait(st.Time)))
		}
	}
	if x.wouldActivate(n); n.State == api.NodeUnclean {
		for _, b := range st.Fencing.Blocked {
			x.say(b + ".")
		}
		x.would("paceline node fence " + cib.ShellWord(n.Name))
		x.would("paceline node fence " + cib.ShellWord(n.Name) + " --confirmed")
	}
}

// wouldActivate adds the command that ends a node's standby or maintenance.
func (x explainer) wouldActivate(n api.Node) {
	switch n.State {
	case api.NodeStandby:
		x.would("paceline node online " + cib.ShellWord(n.Name))
	case api.NodeMaintenance:
		x.would("paceline node ready " + cib.ShellWord(n.Name))
	}
}

// stateMeaning is what a state means for resources.
var stateMeaning = map[api.NodeState]string{
	api.NodeOnline:      "It can run resources.",
	api.NodeStandby:     "It runs no resources until it is taken out of standby.",
	api.NodeMaintenance: "Its resources are left as they are: the cluster does not start or stop anything on it.",
	api.NodeRestarting: "Its resources are assumed to keep running, and no actions are scheduled. If its daemon does not return in time, the node is considered " +
		"failed: it is fenced, and its resources fail over.",
	api.NodePending: "It is joining, or it is unreachable and still waited for: no resources start on it until it is ready.",
	api.NodeLeaving: "It is shutting down: its resources move to other nodes, and then it leaves.",
	api.NodeLeft:    "It left gracefully and stopped its managed resources.",
	api.NodeOffline: "It is confirmed to be down: its resources can run on other nodes.",
	api.NodeUnclean: "It may still be running resources: unless fencing is disabled, they fail over only after it is fenced.",
}
