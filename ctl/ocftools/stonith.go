package ocftools

import (
	"fmt"
	"strings"
)

// stonithAdmin prints the fencing history, and describes fence agents. It never fences.
func stonithAdmin(c *call) error {
	var command, node, agent string
	var parameters []string
	o := commonOptions(c)
	o.commandWith(&command, &node, "history", "H")
	o.commands(&command, [][]string{{"list-installed", "I"}, {"metadata", "M"}, {"validate", "K"}})
	o.list(&parameters, "option", "o")
	o.text(&agent, "agent", "a")
	o.accept(needsValue, "timeout", "t")
	o.accept(noValue, "broadcast", "b") // all nodes have the same history
	o.refused("use `paceline node fence NODE`", "fence", "F", "reboot", "B")
	o.refused("once you are sure that the node is off, use `paceline node fence --confirmed NODE`", "confirm", "C")
	o.refused("the cluster unfences a node when it joins", "unfence", "U")
	o.refused("the cluster limits the fencing history automatically", "cleanup", "c")
	o.refused("devices and levels are configuration: see `paceline configure show`", "register", "R", "deregister", "D", "register-level", "r",
		"deregister-level", "d", "list-registered", "L")
	o.refused("use `paceline fence test NODE`", "list", "l", "list-targets", "s", "query", "Q")
	o.refused("use --history", "last", "h")
	if err := o.parse(c); err != nil {
		return err
	}
	switch command {
	case "validate":
		return c.validateDevice(agent, parameters)
	case "metadata":
		return c.showMetadata("stonith:" + agent)
	case "list-installed":
		return (&resourceCall{command: "list-agents", value: "stonith"}).agents(c)
	case "":
		return fail(exitUsage, "one of --history, --list-installed, --validate and --metadata is required")
	}
	s, err := c.status()
	if err != nil {
		return err
	}
	node = c.nodeName(node)
	events := fenceHistory(s)
	events.RemoveAttr("status")
	for _, e := range events.ChildElements() {
		if node != "*" && get(e, "target") != node {
			events.RemoveChild(e)
		}
	}
	lines := (&monCall{}).lines(events)
	lines = append(lines, fmt.Sprintf("%d events found\n", len(lines)))
	c.say(strings.Join(lines, "\n"), events)
	return nil
}
