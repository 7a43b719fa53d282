package ocftools

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// crmNode prints this node's identity and the membership.
func crmNode(c *call) error {
	var command, id string
	o := commonOptions(c)
	o.commands(&command, [][]string{{"cluster-id", "i"}, {"list", "l"}, {"name", "n"}, {"partition", "p"}, {"quorum", "q"}})
	o.commandWith(&command, &id, "name-for-id", "N")
	o.refused("use `paceline cluster remove NODE` to remove a node permanently", "remove", "R")
	o.accept(noValue, "force", "f")
	o.accept(noValue, "quiet", "Q")
	if err := o.parse(c); err != nil {
		return err
	}
	if command == "" {
		return fail(exitUsage, "one of --name, --list, --partition, --quorum, --cluster-id and --name-for-id is required")
	}
	h, err := c.health()
	if err != nil {
		return err
	}
	switch {
	case h.Cluster == "":
		return api.ErrUnconfigured
	case command == "name":
		c.say(h.Node+"\n", element("node-info", "uname", h.Node))
		return nil
	case command == "quorum":
		c.say(fmt.Sprintln(count(h.Quorate)), element("cluster-info", "quorum", h.Quorate))
		return nil
	}
	s, err := c.status()
	if err != nil {
		return err
	}
	return c.printNodes(command, c.numberOf(id), h.Node, lists.WithoutFunc(s.Nodes, func(n api.Node) bool { return n.Role == api.RoleRemote }))
}

// printNodes runs the commands about node IDs and membership.
func (c *call) printNodes(command, id, here string, nodes []api.Node) error {
	list, text := element("nodes"), ""
	switch command {
	case "list":
		for _, n := range nodes {
			state := "lost"
			if n.Online {
				state = "member"
			}
			text += fmt.Sprintln(n.ID, n.Name, state)
			addElement(list, "node", "id", n.ID, "name", n.Name, "state", state)
		}
		c.say(text, list)
		return nil
	case "partition":
		for _, n := range nodes {
			if n.Online {
				text += n.Name + " "
				addElement(list, "node", "id", n.ID, "name", n.Name)
			}
		}
		c.say(text+"\n", list)
		return nil
	}
	for _, n := range nodes {
		if command == "cluster-id" && n.Name == here {
			if generated(n) {
				return fail(exitUnavailable, "this node's number is unknown until the cluster has a coordinator")
			}
			c.say(n.ID+"\n", element("node-info", "nodeid", n.ID))
			return nil
		}
		if command == "name-for-id" && n.ID == id {
			c.say(n.Name+"\n", element("node-info", "nodeid", n.ID, "uname", n.Name))
			return nil
		}
	}
	return fail(exitNoHost, "no such node")
}

// crmAdmin prints the coordinator or the list of nodes.
func crmAdmin(c *call) error {
	var command, value string
	var quiet, export bool
	o := commonOptions(c)
	o.command(&command, "dc_lookup", "D")
	o.commandWith(&command, &value, "status", "S")
	o.command(&command, "pacemakerd", "P")
	o.add(optionalValue, func(s string) { command, value = "nodes", s }, "nodes", "N")
	o.accept(needsValue, "timeout", "t")
	o.accept(needsValue, "ipc-name", "i")
	o.bool(&export, "bash-export", "B")
	o.bool(&quiet, "quiet", "q")
	if err := o.parse(c); err != nil {
		return err
	}
	if command == "" {
		return fail(exitUsage, "one of --dc_lookup, --nodes, --status and --pacemakerd is required")
	}
	s, err := c.status()
	if err != nil {
		return err
	}
	switch command {
	case "dc_lookup":
		if s.Coordinator == "" {
			return fail(exitNoHost, "the cluster currently has no coordinator")
		}
		c.say(unless(quiet, "Designated Controller is: ")+s.Coordinator+"\n", element("dc", "node_name", s.Coordinator))
	case "nodes":
		c.listNodes(s, value, export, quiet)
	case "pacemakerd":
		updated := s.Time.UTC().Format(isoTime)
		c.say(unless(quiet, "Status of pacemakerd: ")+"'Pacemaker is running' (last updated "+updated+")\n",
			element("pacemakerd", "sys_from", "pacemakerd", "state", "running", "last_updated", updated))
	default:
		value = c.nodeName(value)
		n := extension.FindNode(s.Nodes, value)
		if n == nil || !n.Online {
			return fail(exitNoHost, "node %s is not online", value)
		}
		state := "S_NOT_DC"
		if n.Coordinator {
			state = "S_IDLE"
			if s.Transition.Running {
				state = "S_TRANSITION_ENGINE"
			}
		}
		text := state + "\n"
		if !quiet {
			text = fmt.Sprintf("Controller on %s in state %s: ok\n", value, state)
		}
		c.say(text, element("crmd", "node_name", value, "state", state, "result", "ok"))
	}
	return nil
}

func unless(not bool, text string) string {
	if not {
		return ""
	}
	return text
}

func (c *call) listNodes(s *api.Status, kinds string, export, quiet bool) {
	list := element("nodes")
	var text strings.Builder
	for _, n := range s.Nodes {
		kind := "cluster"
		if n.Role == api.RoleRemote {
			kind = "remote"
		}
		if kinds != "" && kinds != "all" && !slices.Contains(strings.Split(kinds, ","), kind) {
			continue
		}
		switch {
		case export:
			fmt.Fprintf(&text, "export %s=%s\n", n.Name, n.ID)
		case quiet:
			fmt.Fprintln(&text, n.Name)
		default:
			fmt.Fprintf(&text, "%s node: %s (%s)\n", kind, n.Name, n.ID)
		}
		addElement(list, "node", "type", kind, "name", n.Name, "id", n.ID)
	}
	c.say(text.String(), list)
}
