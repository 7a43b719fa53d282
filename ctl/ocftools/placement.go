package ocftools

import (
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// placeByConstraint moves, bans or clears by editing location constraints. It serves for files, and for requests about the promoted role.
// A zero lifetime makes a permanent constraint.
func (r *resourceCall) placeByConstraint(c *call, lifetime time.Duration) error {
	id, node, ban := cib.BaseID(r.rsc), r.node, r.command == "ban"
	if r.command == "clear" {
		return r.clearConstraints(c)
	}
	s, err := c.status()
	if err != nil {
		return err
	}
	rsc := extension.FindResource(s.Resources, id)
	if rsc == nil {
		return fail(exitNoSuch, "Resource '%s' not found", id)
	}
	if r.promoted && !slices.ContainsFunc(s.Resources, func(top api.Resource) bool {
		return (top.Promotable || top.Kind == string(cib.KindBundle)) && extension.FindResource([]api.Resource{top}, id) != nil
	}) {
		return fail(exitUnsupported, "%s is not promotable, so nothing was done: omit --promoted", id)
	}
	role := "Started"
	if r.promoted || node == "" && rsc.Promotable {
		role = "Promoted"
	}
	if node == "" { // away from where it is
		active := activeNodes(*rsc, role == "Promoted")
		if len(active) != 1 {
			return fail(exitUsage, "Resource '%s' not moved: active in %d locations; specify a node", id, len(active))
		}
		node, ban = active[0], true
	} else if extension.FindNode(s.Nodes, node) == nil {
		return fail(exitNoSuch, "Node '%s' not found", node)
	}
	own, score := status.PreferPrefix+id, "INFINITY"
	banID := status.BanPrefix + id + "-on-" + node
	if ban {
		own, score = banID, "-INFINITY"
	}
	return c.edit(func(root *etree.Element) error {
		all := child(child(root, "configuration"), "constraints")
		for _, l := range all.SelectElements("rsc_location") {
			if get(l, "id") == own || get(l, "id") == banID {
				all.RemoveChild(l)
			}
		}
		all.AddChild(location(own, id, role, node, score, lifetime))
		return nil
	})
}

func location(id, resource, role, node, score string, lifetime time.Duration) *etree.Element {
	if lifetime == 0 {
		return element("rsc_location", "id", id, "rsc", resource, "role", role, "node", node, "score", score)
	}
	l := element("rsc_location", "id", id, "rsc", resource, "role", role)
	rule := addElement(l, "rule", "id", id+"-rule", "score", score, "boolean-op", "and", unless(role != "Promoted", "role"), role)
	addElement(rule, "expression", "id", id+"-expr", "attribute", "#uname", "operation", "eq", "value", node, "type", "string")
	addElement(rule, "date_expression", "id", id+"-lifetime", "operation", "lt", "end", time.Now().Add(lifetime).UTC().Format(isoTime))
	return l
}

// clearConstraints removes what moves and bans have left.
func (r *resourceCall) clearConstraints(c *call) error {
	return c.edit(func(root *etree.Element) error {
		state, err := model(root)
		if err != nil {
			return err
		}
		if r.rsc != "" {
			if _, _, err := r.find(&state.Configuration); err != nil {
				return err
			}
		}
		drop := map[string]bool{}
		for _, l := range status.Leftovers(&state.Configuration) {
			expired := !l.Expires.IsZero() && l.Expires.Before(time.Now())
			drop[l.ID] = (r.rsc == "" || l.Resource == cib.BaseID(r.rsc)) && (r.node == "" || l.Node == r.node) && (expired || !r.expired)
		}
		for _, l := range root.FindElements("./configuration/constraints/rsc_location") {
			if drop[get(l, "id")] {
				l.Parent().RemoveChild(l)
			}
		}
		return nil
	})
}

// activeNodes lists the nodes where a resource is active, or promoted.
func activeNodes(r api.Resource, promoted bool) []string {
	var nodes []string
	for _, p := range extension.Primitives(r) {
		for _, in := range p.Instances {
			if in.Role != "Stopped" && (!promoted || strings.EqualFold(in.Role, "Promoted")) {
				nodes = lists.AppendNew(nodes, in.Node)
			}
		}
	}
	return nodes
}
