package ocftools

import (
	"cmp"
	"fmt"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/extension"
)

// list prints all resources and their state.
func (r *resourceCall) list(c *call) error {
	s, err := c.status()
	if err != nil {
		return err
	}
	reply, err := c.state()
	if err != nil {
		return err
	}
	m := &monCall{inactive: true}
	e := m.resources(s, reply.CIB)
	text := "No resources"
	if len(e.Child) > 0 {
		text = m.title(e.Tag) + ":\n  " + strings.Join(m.lines(e), "\n  ")
	}
	c.say(text+"\n", e)
	return nil
}

// listRaw names the instances of primitives.
func (r *resourceCall) listRaw(c *call) error {
	s, err := c.status()
	if err != nil {
		return err
	}
	var names []string
	for _, p := range extension.Primitives(s.Resources...) {
		if len(p.Instances) < 2 {
			names = append(names, p.ID)
			continue
		}
		for i := range p.Instances {
			names = append(names, fmt.Sprintf("%s:%d", p.ID, i))
		}
	}
	list := element("list", "name", "resource names", "count", len(names))
	for _, n := range names {
		addElement(list, "item", "name", "resource").SetText(n)
	}
	c.say(strings.Join(append(names, ""), "\n"), list)
	return nil
}

// operations lists the operation history of resources.
func (r *resourceCall) operations(c *call) error {
	reply, err := c.state()
	if err != nil {
		return err
	}
	list := element("operations")
	var text strings.Builder
	for n, h := range reply.CIB.Status.Histories() {
		if filteredOut(r.node, n.Uname) || r.rsc != "" && cib.BaseID(h.ID) != cib.BaseID(r.rsc) {
			continue
		}
		for _, op := range h.Ops {
			key := cmp.Or(op.Key, fmt.Sprintf("%s_%s_%s", h.ID, op.Operation, cmp.Or(op.IntervalMS, "0")))
			callID, rc, state := cmp.Or(op.CallID, "0"), cmp.Or(op.RC, "193"), cmp.Or(statusNames[op.OpStatus], "unknown")
			e := addElement(list, "operation", "op", key, "node", n.Uname, "call", callID, "rc", rc, "status", state,
				"rsc", h.ID, "agent", h.Agent.String())
			at := formatUnixTime(cmp.Or(op.LastRCChange, op.LastRun))
			timing := ""
			if at != "" {
				timing = fmt.Sprintf(", last-rc-change='%s', exec=%sms", at, cmp.Or(op.ExecTime, "0"))
				e.CreateAttr("last-rc-change", at)
				e.CreateAttr("exec-time", cmp.Or(op.ExecTime, "0"))
			}
			fmt.Fprintf(&text, "%s\t(%s):\t %s (node=%s, call=%s, rc=%s%s): %s\n",
				h.ID, h.Agent, key, n.Uname, callID, rc, timing, state)
		}
	}
	c.say(text.String(), list)
	return nil
}

// constraints lists the location and colocation constraints of a resource and, with --stack, those of colocated resources.
func (r *resourceCall) constraints(c *call) error {
	reply, err := c.daemon.Configuration(c.ctx, 0)
	if err != nil {
		return err
	}
	rsc, up, err := r.find(reply.Configuration)
	if err != nil {
		return err
	}
	if len(up) > 0 && !r.force {
		rsc = up[len(up)-1]
	}
	list := element("constraints")
	var text strings.Builder
	seen := map[string]bool{}
	for todo := []string{rsc.ID}; len(todo) > 0; todo = todo[1:] {
		of := todo[0]
		if seen[of] {
			continue
		}
		seen[of] = true
		for _, k := range reply.Configuration.Constraints {
			other := ""
			switch l, with := k.Location, k.Colocation; {
			case l != nil && l.Resource == of:
				addElement(list, "rsc_location", unless(l.Node == "", "node"), l.Node, "rsc", of, "id", l.ID, "score", l.Score)
				fmt.Fprintf(&text, "Locations:\n  * Node %s (score=%s, id=%s, rsc=%s)\n", cmp.Or(l.Node, "by rule"), l.Score, l.ID, of)
			case with != nil && (with.Resource == of || with.With == of):
				addElement(list, "rsc_colocation", "id", with.ID, "rsc", with.Resource, "with-rsc", with.With, "score", with.Score)
				fmt.Fprintf(&text, "Resources %s is colocated with:\n  * %s (score=%s, id=%s)\n", with.Resource, with.With, with.Score, with.ID)
				if other = with.With; other == of {
					other = with.Resource
				}
			}
			if other != "" && (r.recursive || r.command == "stack") {
				todo = append(todo, other)
			}
		}
	}
	c.say(text.String(), list)
	return nil
}

// why says whether resources run, and why not.
func (r *resourceCall) why(c *call) error {
	s, err := c.status()
	if err != nil {
		return err
	}
	list := element("resources")
	var text strings.Builder
	var found *api.Resource
	var visit func(all []api.Resource, top bool)
	visit = func(all []api.Resource, top bool) {
		for _, k := range all {
			if k.ID == cib.BaseID(r.rsc) || r.rsc == "" && top {
				found = &k
				runs := len(k.Nodes) > 0
				e := addElement(list, "resource", "id", k.ID, "running", runs)
				addElement(e, "check", "id", k.ID)
				fmt.Fprintf(&text, "Resource %s is %srunning%s\n", k.ID, unless(runs, "not "), given(": ", cmp.Or(k.Blocked, k.Why)))
			}
			visit(k.Children, false)
		}
	}
	visit(s.Resources, true)
	reason := element("reason")
	switch {
	case found == nil && r.rsc != "":
		return fail(exitNoSuch, "Resource '%s' not found", r.rsc)
	case r.rsc != "":
		reason.CreateAttr("running", fmt.Sprint(len(found.Nodes) > 0))
		addElement(reason, "check", "id", found.ID)
	default:
		reason.AddChild(list)
	}
	c.say(text.String(), reason)
	return nil
}
