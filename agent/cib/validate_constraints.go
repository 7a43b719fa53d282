package cib

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib/xpath"
)

func (j *judge) constraint(k *Constraint) {
	j.on(string(k.Kind())+" constraint", k.ID())
	j.required("id", k.ID(), "the constraint has no ID")
	switch {
	case k.Location != nil:
		j.location(k.Location)
	case k.Colocation != nil:
		j.colocation(k.Colocation)
	case k.Order != nil:
		j.order(k.Order)
	case k.Ticket != nil:
		j.ticket(k.Ticket)
	}
	sets, _ := k.Parts()
	for i := range sets {
		j.resourceSet(fmt.Sprintf("set %d", i+1), &sets[i])
	}
}

// ref judges a reference to a resource, a template or a tag.
func (j *judge) ref(attribute, id string) {
	if id == "" || j.index.Resources[id] != nil || j.index.Templates[id] != nil || j.index.Tags[id] != nil || j.full() {
		return
	}
	known := slices.Concat(sortedKeys(j.index.Resources), sortedKeys(j.index.Templates), sortedKeys(j.index.Tags))
	j.error(attribute, "there is no resource, template or tag %q%s", id, didYouMean(id, known))
}

func (j *judge) location(l *Location) {
	if !exactlyOne(l.Resource != "", l.Pattern != "", len(l.Sets) > 0) {
		j.error("rsc", "exactly one of rsc, rsc-pattern and resource sets is required")
	}
	j.ref("rsc", l.Resource)
	if _, err := regexp.CompilePOSIX(strings.TrimPrefix(l.Pattern, "!")); err != nil {
		j.error("rsc-pattern", "invalid regular expression %q: %s", l.Pattern, err)
	}
	j.value("role", l.Role, anyRole)
	j.value("score", l.Score, anyScore)
	j.value("resource-discovery", l.Discovery, enum("always", "never", "exclusive"))
	switch {
	case l.Node != "" && len(l.Rules) > 0:
		j.error("node", "it has both a node and rules")
	case l.Node == "" && len(l.Rules) == 0:
		j.error("node", "it has neither a node nor a rule")
	case l.Node != "" && l.Score == "":
		j.error("score", "it has a node but no score")
	}
	j.node("node", l.Node)
	j.rules("rule", l.Rules)
	j.rules("lifetime rule", l.Lifetime)
}

// node judges a reference to a node. Nodes may join later, and remote and guest nodes are resources, so it is no error.
func (j *judge) node(attribute, name string) {
	if name == "" || len(j.c.Nodes) == 0 || j.index.Nodes[name] != nil || j.index.Resources[name] != nil || j.full() || j.isGuest(name) {
		return
	}
	j.warn(attribute, "unknown node %q%s", name, didYouMean(name, j.c.NodeNames()))
}

func (j *judge) isGuest(name string) bool {
	for r := range j.c.Walk() {
		for i := range r.Meta {
			if value, ok := r.Meta[i].Get("remote-node"); ok && value == name {
				return true
			}
		}
		// Replicas of a bundle are nodes named after it.
		if r.Kind == KindBundle && strings.HasPrefix(name, r.ID+"-") {
			return true
		}
	}
	return false
}

func (j *judge) colocation(c *Colocation) {
	j.value("score", c.Score, anyScore)
	j.value("rsc-role", c.Role, anyRole)
	j.value("with-rsc-role", c.WithRole, anyRole)
	j.value("influence", c.Influence, anyBool)
	j.rules("lifetime rule", c.Lifetime)
	j.pair("rsc", c.Resource, "with-rsc", c.With, len(c.Sets))
}

// pair judges the two resources of a constraint without sets.
func (j *judge) pair(firstName, first, secondName, second string, sets int) {
	switch {
	case sets > 0 && first+second != "":
		j.error(firstName, "it has both %s or %s and resource sets", firstName, secondName)
	case sets > 0:
	case first == "":
		j.error(firstName, "it specifies no resource")
	case second == "":
		j.error(secondName, "it specifies no second resource")
	case first == second && firstName == "rsc":
		j.error(secondName, "it relates %q to itself", first)
	}
	j.ref(firstName, first)
	j.ref(secondName, second)
}

var (
	anyAction = enum("start", "stop", "promote", "demote")
	anyKind   = enum("Mandatory", "Optional", "Serialize")
)

func (j *judge) order(o *Order) {
	j.value("kind", o.Kind, anyKind)
	j.value("score", o.Score, anyScore)
	j.value("first-action", o.FirstAction, anyAction)
	j.value("then-action", o.ThenAction, anyAction)
	j.value("symmetrical", o.Symmetrical, anyBool)
	j.value("require-all", o.RequireAll, anyBool)
	j.rules("lifetime rule", o.Lifetime)
	if o.Kind != "" && o.Score != "" {
		j.error("score", "it has both kind and score")
	}
	j.pair("first", o.First, "then", o.Then, len(o.Sets))
	if o.First != "" && o.First == o.Then && strings.EqualFold(cmp.Or(o.FirstAction, "start"), cmp.Or(o.ThenAction, o.FirstAction, "start")) {
		j.error("then", "it relates %q to itself", o.First)
	}
}

func (j *judge) ticket(t *RscTicket) {
	j.required("ticket", t.Ticket, "it specifies no ticket")
	if (t.Resource == "") == (len(t.Sets) == 0) {
		j.error("rsc", "exactly one of rsc and resource sets is required")
	}
	j.ref("rsc", t.Resource)
	j.value("rsc-role", t.Role, anyRole)
	j.value("loss-policy", t.LossPolicy, enum("stop", "demote", "fence", "freeze"))
}

func (j *judge) resourceSet(where string, s *ResourceSet) {
	if s.IDRef != "" {
		lookup(j, where+": id-ref", "resource set", s.IDRef, j.index.ResourceSets)
		return
	}
	j.value(where+": sequential", s.Sequential, anyBool)
	j.value(where+": require-all", s.RequireAll, anyBool)
	j.value(where+": action", s.Action, anyAction)
	j.value(where+": role", s.Role, anyRole)
	j.value(where+": score", s.Score, anyScore)
	j.value(where+": kind", s.Kind, anyKind)
	j.value(where+": ordering", s.Ordering, enum("group", "listed"))
	if len(s.Resources) == 0 {
		j.error(where, "the set is empty")
	}
	seen := map[string]bool{}
	for _, id := range s.Resources {
		j.ref(where, id)
		if seen[id] {
			j.error(where, "%q is in the set twice", id)
		}
		seen[id] = true
	}
}

func (j *judge) topology() {
	seen := map[string]bool{}
	for _, l := range j.c.Topology {
		j.on("fencing level", l.ID)
		if !exactlyOne(l.Target != "", l.TargetPattern != "", l.TargetAttribute != "") {
			j.error("target", "exactly one of target, target-pattern and target-attribute is required")
		}
		if l.TargetAttribute != "" && l.TargetValue == "" {
			j.error("target-value", "target-attribute requires a target-value")
		}
		if !slices.ContainsFunc(j.c.Nodes, func(n *Node) bool { return strings.EqualFold(n.Uname, l.Target) }) {
			j.node("target", l.Target)
		}
		if _, err := regexp.CompilePOSIX(l.TargetPattern); err != nil {
			j.error("target-pattern", "invalid regular expression %q: %s", l.TargetPattern, err)
		}
		if n, err := strconv.Atoi(l.Index); err != nil || n < 1 || n > 9 {
			j.error("index", "invalid level %q: expected 1 to 9", l.Index)
		}
		key := strings.Join([]string{l.Target, l.TargetPattern, l.TargetAttribute, l.TargetValue, l.Index}, "\x00")
		if seen[key] {
			j.error("index", "the target has level %s twice", l.Index)
		}
		seen[key] = true
		if len(l.Devices) == 0 {
			j.error("devices", "the level has no devices")
		}
		for _, id := range l.Devices {
			j.device(id)
		}
	}
}

func (j *judge) device(id string) {
	if r, ok := lookup(j, "devices", "fence device", id, j.index.Resources); ok && j.agentOf(r).Class != "stonith" {
		j.error("devices", "%s %q is not a fence device: its agent is %s, not stonith:...", r.Kind, id, j.agentOf(r))
	}
}

func (j *judge) tags() {
	known := j.c.idSet()
	for _, t := range j.c.Tags {
		j.on("tag", t.ID)
		j.required("id", t.ID, "the tag has no ID")
		if len(t.Refs) == 0 {
			j.error("", "the tag is empty")
		}
		for _, id := range t.Refs {
			if !known[id] {
				j.error("", "there is no object %q%s", id, didYouMean(id, sortedKeys(j.index.Resources)))
			}
		}
	}
}

func (j *judge) acls() {
	roles := map[string]bool{}
	for _, r := range j.c.ACLs.Roles {
		j.on("acl_role", r.ID)
		j.required("id", r.ID, "the role has no ID")
		roles[r.ID] = true
		for _, p := range r.Permissions {
			where := strings.TrimSpace("permission " + p.ID)
			j.value(where+": kind", p.Kind, enum("read", "write", "deny"))
			j.required(where+": kind", p.Kind, "the permission has no kind: expected read, write or deny")
			if !exactlyOne(p.XPath != "", p.Reference != "", p.ObjectType != "") {
				j.error(where, "exactly one of xpath, reference and object-type is required")
			}
			if p.XPath != "" {
				if _, err := xpath.Parse(p.XPath); err != nil {
					j.warn(where+": xpath", "%v: users with this role are denied all access until this is fixed", err)
				} else if meant := j.intendedPath(p.XPath); meant != "" {
					j.warn(where+": xpath", "it selects nothing, so the permission has no effect; did you mean xpath:%q?", meant)
				}
			}
			if p.Attribute != "" && p.ObjectType == "" {
				j.error(where+": attribute", "an attribute requires an object-type")
			}
		}
	}
	j.aclTargets("acl_target", j.c.ACLs.Targets, roles)
	j.aclTargets("acl_group", j.c.ACLs.Groups, roles)
}

func (j *judge) aclTargets(sort string, targets []ACLTarget, roles map[string]bool) {
	for _, t := range targets {
		j.on(sort, t.ID)
		j.required("id", t.ID, "it has no ID")
		for _, role := range t.Roles {
			lookup(j, "role", "role", role, roles)
		}
	}
}
