package command

import (
	"slices"

	"paceline/agent/api"
	"paceline/ctl/render"
)

var nodeClearstateCommand = command{
	path: "node clearstate", short: "confirm that a node is powered off, so that its resources can be recovered", run: runClearState,
	long: "The crm shell's name for 'node fence --confirmed'. If the node is still running, services run twice and data is lost, so\n" +
		"the command asks for confirmation unless you pass --yes.",
	args: []arg{nodeArg}, flags: unrecorded,
	examples: []string{"paceline node clearstate node3"},
}

// runClearState is a person's word that a node is off. A node that still runs would make it a catastrophe, so it takes a
// word of confirmation of its own.
func runClearState(in *invocation) error {
	return in.confirmed(func(yes bool) error {
		if !yes && !in.isDryRun() {
			return confirmf("clear the state of "+in.arg(0),
				"no fence device is used: if %s is still running, its services run twice and data is lost", in.arg(0)).
				WithHint("verify that the node is powered off, then add --yes")
		}
		return in.fence(api.FenceRequest{Node: in.arg(0), Confirmed: true, Yes: true})
	})
}

var nodeDeleteCommand = command{
	path: "node delete", aliases: []string{"remove"}, short: "remove an offline node from the cluster", run: runNodeDelete,
	args: []arg{nodeArg}, flags: []flag{flagDryRun, flagYes, flagJSON},
	examples: []string{"paceline node delete node3"},
}

func runNodeDelete(in *invocation) error { return in.leaveCluster("is no longer part of the cluster") }

// leaveCluster takes the node that is named, or this one, out of the cluster.
func (in *invocation) leaveCluster(done string) error {
	return in.confirmed(func(yes bool) error {
		r, err := in.api.Leave(in.ctx, api.LeaveRequest{Node: in.arg(0), Yes: yes, DryRun: in.isDryRun()})
		return in.respond(r, err, func() {
			if r.DryRun {
				in.wouldBeDone(r.Actions, r.Confirm)
				return
			}
			in.printf("%s %s\n", r.Node, done)
			if in.arg(0) != "" {
				in.notef("if %s was a member and is powered off, its disk still holds the cluster key; unless you control that disk, run `paceline cluster rotate-key`", r.Node)
			}
		})
	})
}

var nodeListCommand = command{
	path: "node list", short: "list node names", run: runNodeList, flags: onlyJSON,
	examples: []string{"paceline node list"},
}

func runNodeList(in *invocation) error {
	st, err := in.knownStatus()
	if err != nil {
		return err
	}
	if in.json() {
		return writeNodesJSON(in, st.Nodes)
	}
	for _, n := range st.Nodes {
		in.printf("%s\n", n.Name)
	}
	return nil
}

var nodeServerCommand = command{
	path: "node server", short: "show node addresses", run: runNodeServer,
	args: []arg{anyNodesArg}, flags: onlyJSON,
	examples: []string{"paceline node server"},
}

func runNodeServer(in *invocation) error {
	nodes, err := in.namedNodes()
	if err != nil {
		return err
	}
	type server struct {
		Node    string `json:"node"`
		Address string `json:"address"`
	}
	list := []server{}
	for _, n := range nodes {
		list = append(list, server{n.Name, n.Address})
	}
	if in.json() {
		return writeNodesJSON(in, list)
	}
	for _, s := range list {
		in.printf("%s: %s\n", s.Node, render.OrDash(s.Address))
	}
	return nil
}

// modeWords takes the nodes and the lifetime of a standby apart, and finds out which nodes are meant.
func (in *invocation) modeWords(mode string) (nodes []string, untilReboot bool, err error) {
	nodes = slices.Clone(in.args)
	if n := len(nodes); mode == "standby" && n > 0 && (nodes[n-1] == "reboot" || nodes[n-1] == "forever") {
		untilReboot, nodes = nodes[n-1] == "reboot", nodes[:n-1]
	}
	if n := len(nodes); mode == "maintenance" && n > 1 && (nodes[n-1] == "on" || nodes[n-1] == "off") { // as for a resource
		return nil, false, usagef("paceline node maintenance takes only node names; `paceline node ready %s` ends the maintenance", nodes[0])
	}
	switch {
	case in.c.Bool("all") && len(nodes) > 0:
		return nil, false, usagef("paceline node %s: --all cannot be combined with node names", mode)
	case in.c.Bool("all"):
		st, err := in.status()
		if err != nil {
			return nil, false, err
		}
		for _, n := range st.Nodes {
			if n.Role != api.RoleWitness {
				nodes = append(nodes, n.Name)
			}
		}
	case len(nodes) == 0:
		h, err := in.api.Health(in.ctx)
		if err != nil {
			return nil, false, err
		}
		if h.Cluster == "" {
			return nil, false, api.ErrUnconfigured
		}
		nodes = []string{h.Node}
	}
	return nodes, untilReboot, nil
}
