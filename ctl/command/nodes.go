package command

import (
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

func nodeCommand(mode, short, long string) command {
	return command{
		path: "node " + mode, short: short, run: runNodeMode(mode), long: long,
		args:     []arg{anyNodesArg},
		flags:    withWrites(boolFlag("all", "apply to all nodes")),
		examples: []string{"paceline node " + mode + " node2 --wait"},
	}
}

// runNodeMode runs standby, online, maintenance or ready on the nodes named, or on this one.
func runNodeMode(mode string) func(*invocation) error {
	return func(in *invocation) error {
		nodes, untilReboot, err := in.modeWords(mode)
		if err != nil {
			return err
		}
		done := mode
		if untilReboot {
			done += " until it leaves or reboots"
		}
		for _, n := range nodes {
			err := in.change("node "+n+": "+done, func(yes bool) (*api.ChangeReply, error) {
				return in.api.Node(in.ctx, n, mode, api.NodeRequest{
					Message: in.commitMessage(), DryRun: in.isDryRun(), Yes: yes, Wait: in.waitLimit(), UntilReboot: untilReboot, Ask: in.Terminal,
				})
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
}

var nodeFenceCommand = command{
	path: "node fence", short: "fence a node, or confirm that it is powered off", run: runFence,
	long: "Returns when the fence devices have confirmed the action. With --confirmed, no device is used: you confirm that the node\n" +
		"is powered off, and recovery of its resources begins. If it is still running, data may be lost.",
	args: []arg{nodeArg},
	flags: []flag{
		boolFlag("confirmed", "confirm that you have verified that the node is powered off"),
		textFlag("action", "the cluster's fencing-action", "fencing `ACTION`: off, reboot or on"),
		flagWaiting, flagDryRun, flagYes, flagJSON,
	},
	examples: []string{"paceline node fence node2", "paceline node fence node2 --dry-run", "paceline node fence --confirmed node2"},
}

var nodeTokenCommand = command{
	path: "node token", short: "create a join token for a remote node", run: runToken,
	long: "A remote node runs resources without being a cluster member: it has no vote, no copy of the configuration and no cluster\n" +
		"key. The token works once, and only for this name. Pass it to `paceline cluster join` on the remote machine. The cluster\n" +
		"connects to the node through a resource of the same name: `paceline configure primitive NAME ocf:pacemaker:remote params\n" +
		"server=ADDRESS`.",
	args:     []arg{nameArg},
	flags:    []flag{flagExpires, flagJSON},
	examples: []string{"paceline node token db-in", "paceline node token db-in --expires 1h"},
}

func runFence(in *invocation) error {
	return in.confirmed(func(yes bool) error {
		return in.fence(api.FenceRequest{
			Node: in.arg(0), Action: in.c.String("action"), Confirmed: in.c.Bool("confirmed"), Yes: yes,
		})
	})
}

func (in *invocation) fence(req api.FenceRequest) error {
	req.DryRun, req.Wait = in.isDryRun(), in.waitLimit()
	r, err := in.requestFence(req)
	if err != nil {
		return err
	}
	e := r.Event
	switch {
	case in.json():
		if err := in.writeJSON(r); err != nil {
			return err
		}
	case r.DryRun:
		in.wouldBeDone(r.Actions, r.Confirm)
	default:
		in.printf("%s: %s confirmed%s\n", e.Target, e.Action, render.Prefixed(" by ", e.Device))
		if req.Action == "test" && e.Detail != "" {
			in.printf("note: %s\n", e.Detail)
		}
	}
	if req.Wait > 0 && !r.DryRun && !r.Settled {
		if !in.json() {
			in.notef("the cluster has not settled: %s", r.Why)
		}
		return &exitStatus{exitUnreachable}
	}
	if !in.json() {
		in.printUnmet(r.Unmet)
	}
	return failIf(len(r.Unmet) > 0)
}

// nodeDetail is what node show prints of one node.
type nodeDetail struct {
	api.Node
	Attributes []namedValue `json:"attributes"`
}

var nodeShowCommand = command{
	path: "node show", aliases: []string{"status"}, short: "show nodes and their attributes", run: runNodeShow,
	args: []arg{anyNodesArg}, flags: onlyJSON,
	examples: []string{"paceline node show", "paceline node show node2 --json"},
}

// namedNodes returns the nodes that the arguments name, or all nodes without arguments.
func (in *invocation) namedNodes() ([]api.Node, error) {
	st, err := in.status()
	if err != nil {
		return nil, err
	}
	for _, want := range in.args {
		if extension.FindNode(st.Nodes, want) == nil {
			return nil, notThere("show node "+want, "node", want, "run `paceline node show` to list nodes")
		}
	}
	return slices.DeleteFunc(st.Nodes, func(n api.Node) bool { return len(in.args) > 0 && !slices.Contains(in.args, n.Name) }), nil
}

func runNodeShow(in *invocation) error {
	nodes, err := in.namedNodes()
	if err != nil {
		return err
	}
	state, err := in.state()
	if err != nil {
		return err
	}
	list := []nodeDetail{}
	for _, n := range nodes {
		list = append(list, nodeDetail{n, attributesOf(state.CIB, n.Name)})
	}
	if in.json() {
		return writeNodesJSON(in, list)
	}
	for _, d := range list {
		in.printf("%s: %s, %s\n", d.Name, d.Role, render.StateText(d.Node))
		if len(d.Resources) > 0 {
			in.printf("    runs: %s\n", strings.Join(d.Resources, " "))
		}
		for _, a := range d.Attributes {
			in.printf("    %s=%s%s\n", a.Name, a.Value, a.lifetimeNote())
		}
	}
	return nil
}

func attributesOf(c *cib.CIB, node string) []namedValue {
	out := []namedValue{}
	add := func(sets []cib.NVSet, transient bool) {
		for p := range cib.Pairs(sets) {
			out = append(out, namedValue{p.Name, p.Value, transient})
		}
	}
	if n := c.NodeByName(node); n != nil {
		add(n.Attributes, false)
	}
	if ns := c.NodeState(node); ns != nil {
		add(ns.Attributes, true)
	}
	return out
}

func writeNodesJSON[T any](in *invocation, nodes []T) error {
	return in.writeJSON(struct {
		Schema int `json:"schema"`
		Nodes  []T `json:"nodes"`
	}{api.Schema, nodes})
}
