package ocftools

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// updaterCall holds the options of attrd_updater.
type updaterCall struct {
	command, value    string
	name, node, delay string
	pattern           string
	spelled           string // the node, as the caller wrote it and expects it in the output
	all, private      bool
}

// attrdUpdater sets, deletes or prints a transient, dampened or private node attribute.
func attrdUpdater(c *call) error {
	u := updaterCall{command: "query"}
	o := commonOptions(c)
	o.commandWith(&u.command, &u.value, "update", "U", "v")
	o.commandWith(&u.command, &u.value, "update-both", "B")
	o.commands(&u.command, [][]string{{"update-delay", "Y"}, {"query", "Q"}, {"delete", "D"}, {"refresh", "R"}})
	o.text(&u.name, "name", "n")
	o.text(&u.pattern, "pattern", "P")
	o.text(&u.delay, "delay", "d")
	o.text(&u.spelled, "node", "N")
	o.bool(&u.all, "all", "A")
	o.bool(&u.private, "private", "p")
	o.accept(needsValue, "set", "s")     // a node has one set of transient attributes
	o.accept(needsValue, "section", "S") // that of the status
	o.accept(needsValue, "lifetime", "l")
	o.accept(needsValue, "wait", "W") // every call waits for its commit
	o.accept(noValue, "quiet", "q")
	if err := o.parse(c); err != nil {
		return err
	}
	u.node = c.attributeNode(c.nodeName(u.spelled))
	switch {
	case u.command == "refresh":
		return nil // the daemon has committed all updates, or is about to
	case u.name == "" && (u.pattern == "" || u.command == "query"):
		return fail(exitUsage, "--name is required")
	case u.command == "query":
		return u.print(c)
	}
	return u.set(c, o)
}

func (u *updaterCall) set(c *call, o *options) error {
	r := api.AttributesRequest{Origin: c.origin(), NewDelay: u.command == "update-both" || u.command == "update-delay"}
	var err error
	switch {
	case o.has("delay"):
		if r.Delay, err = delayOf(u.delay); err != nil {
			return err
		}
	case r.NewDelay:
		c.warn("Warning: --%s was given without --delay; the delay is unchanged", u.command)
		r.NewDelay = false
	}
	change := api.AttributeChange{Scope: api.ScopeTransient, Node: u.node, Name: u.name}
	if u.private {
		change.Scope = api.ScopePrivate
	}
	if u.command == "update" || u.command == "update-both" {
		change.Value = &u.value
	}
	if u.pattern == "" && u.command != "update-delay" {
		r.Changes = []api.AttributeChange{change}
		return c.daemon.SetAttributes(c.ctx, r)
	}
	fits, err := regexp.Compile(u.pattern)
	if err != nil {
		return fail(exitUsage, "--pattern %s: %v", u.pattern, err)
	}
	there, err := c.daemon.Attributes(c.ctx, api.Attribute{Scope: change.Scope, Node: u.node, Name: u.name})
	if err != nil {
		return err
	}
	for _, a := range there.Attributes { // a missing attribute has no delay, and matches no pattern
		if !fits.MatchString(a.Name) {
			continue
		}
		change.Name = a.Name
		if u.command == "update-delay" {
			change.Value = &a.Value
		}
		r.Changes = append(r.Changes, change)
	}
	if len(r.Changes) == 0 {
		return nil
	}
	return c.daemon.SetAttributes(c.ctx, r)
}

// print prints the attribute of one node or all. If only other nodes have it, this node's value is empty.
func (u *updaterCall) print(c *call) error {
	node := u.node
	if u.all {
		node = "*"
	}
	list, err := c.transientValues(u.name, node)
	if err != nil {
		return err
	}
	if len(list) == 0 && !u.all {
		others, err := c.transientValues(u.name, "*")
		if err != nil {
			return err
		}
		if len(others) > 0 {
			if node == "" {
				h, err := c.health()
				if err != nil {
					return err
				}
				node = h.Node
			}
			list = []api.Attribute{{Node: node, Name: u.name}}
		}
	}
	if len(list) == 0 {
		return fail(exitNoSuch, "Could not query value of %s: attribute does not exist", u.name)
	}
	for _, a := range list {
		if !u.all && strings.EqualFold(a.Node, u.spelled) {
			a.Node = u.spelled
		}
		c.say(fmt.Sprintf("name=\"%s\" host=\"%s\" value=\"%s\"\n", a.Name, a.Node, a.Value),
			element("attribute", "name", a.Name, "value", a.Value, "host", a.Node))
	}
	return nil
}

// transientValues returns the transient or private values of an attribute, one per node.
func (c *call) transientValues(name, node string) ([]api.Attribute, error) {
	private, err := c.daemon.Attributes(c.ctx, api.Attribute{Scope: api.ScopePrivate, Node: node, Name: name})
	if err != nil {
		return nil, err
	}
	committed, err := c.daemon.Attributes(c.ctx, api.Attribute{Scope: api.ScopeTransient, Node: node, Name: name})
	if err != nil {
		return nil, err
	}
	out := slices.Clone(committed.Attributes)
	for _, p := range private.Attributes {
		at := slices.IndexFunc(out, func(a api.Attribute) bool { return a.Node == p.Node })
		switch {
		case at < 0:
			out = append(out, p)
		case p.Value != "": // an empty one may stand for what was deleted, and set again since
			out[at] = p
		}
	}
	slices.SortStableFunc(out, func(a, b api.Attribute) int { return cmp.Compare(a.Node, b.Node) })
	return out, nil
}

// delayOf reads a dampening: seconds, or an amount of time with its unit.
func delayOf(text string) (*api.Duration, error) {
	d, err := resources.ParseDuration(strings.TrimSpace(text))
	if err != nil || d > time.Hour {
		return nil, fail(exitUsage, "invalid --delay %s: expected a duration of at most one hour", text)
	}
	return new(api.Duration(d)), nil
}

func count(flags ...bool) int {
	return lists.Count(flags, func(f bool) bool { return f })
}
