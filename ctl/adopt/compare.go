package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
)

// Instance is a resource that is active on a node, or in trouble. Fence devices are none: nothing runs for them.
type Instance struct {
	Resource, Node string
	Promoted       bool
	Trouble        string // "failed" or "pending"
}

func (in Instance) String() string {
	text := in.Resource + " on " + cmp.Or(in.Node, "no node")
	if in.Promoted {
		text += ", promoted"
	}
	if in.Trouble != "" {
		text += ", " + in.Trouble
	}
	return text
}

func readXML(text []byte, root string) (*etree.Element, error) {
	d := etree.NewDocument()
	if err := d.ReadFromBytes(text); err != nil {
		return nil, err
	}
	if e := d.FindElement("//" + root); e != nil {
		return e, nil
	}
	return nil, fmt.Errorf("the document has no <%s>", root)
}

func troubleOf(failed, pending bool) string {
	switch {
	case failed:
		return "failed"
	case pending:
		return "pending"
	}
	return ""
}

// ParseMonitor reads the instances in crm_mon's XML.
func ParseMonitor(text []byte) ([]Instance, error) {
	root, err := readXML(text, "resources")
	if err != nil {
		return nil, fmt.Errorf("read the output of crm_mon: %w", err)
	}
	var out []Instance
	for _, e := range root.FindElements(".//resource") {
		if strings.HasPrefix(e.SelectAttrValue("resource_agent", ""), "stonith:") {
			continue
		}
		role := e.SelectAttrValue("role", "")
		in := Instance{
			Resource: cib.BaseID(e.SelectAttrValue("id", "")), Promoted: role == "Promoted" || role == "Master",
			Trouble: troubleOf(e.SelectAttrValue("failed", "") == "true", e.SelectAttrValue("pending", "") != ""),
		}
		nodes := e.SelectElements("node")
		if len(nodes) == 0 && in.Trouble != "" {
			out = append(out, in)
		}
		for _, n := range nodes {
			in.Node = n.SelectAttrValue("name", "")
			out = append(out, in)
		}
	}
	return out, nil
}

// Instances lists the instances in paceline's status.
func Instances(resources []api.Resource) []Instance {
	var out []Instance
	for _, r := range resources {
		out = append(out, Instances(r.Children)...)
		if strings.HasPrefix(r.Agent, "stonith:") {
			continue
		}
		for _, in := range r.Instances {
			out = append(out, Instance{Resource: cib.BaseID(in.Name), Node: in.Node, Promoted: in.Role == "Promoted", Trouble: troubleOf(in.Failed, in.Pending != "")})
		}
	}
	return out
}

// differences lists what only one of the managers has; verb says in which sense.
func differences[T fmt.Stringer](verb string, theirs, ours []T) []string {
	var out, left []string
	for _, x := range ours {
		left = append(left, x.String())
	}
	for _, x := range theirs {
		if at := slices.Index(left, x.String()); at >= 0 {
			left = slices.Delete(left, at, at+1)
		} else {
			out = append(out, "only Pacemaker "+verb+" "+x.String())
		}
	}
	for _, text := range left {
		out = append(out, "only paceline "+verb+" "+text)
	}
	slices.Sort(out)
	return out
}

// Decision is an action of a plan that affects a service or a node.
type Decision struct {
	Operation, Resource, Node string
	Device                    bool // the resource is a fence device
}

func (d Decision) String() string {
	if d.Resource == "" {
		return "fencing of " + d.Node
	}
	return d.Operation + " of " + d.Resource + " on " + d.Node
}

// decisionOf says whether an operation is a decision. Monitors, notifications and unfencing are not.
func decisionOf(operation, resource, class, node string) (Decision, bool) {
	if resource == "" {
		return Decision{Node: node}, operation == "off" || operation == "reboot"
	}
	return Decision{Operation: operation, Resource: cib.BaseID(resource), Node: node, Device: class == "stonith"},
		slices.Contains([]string{"start", "stop", "promote", "demote", "migrate_to"}, operation)
}

// Decide returns the decisions of paceline's scheduler.
func Decide(c *cib.CIB, now time.Time) []Decision {
	var out []Decision
	for _, a := range scheduler.Plan(c, now).Graph.Actions {
		if d, ok := decisionOf(a.Operation, a.Resource, a.Agent.Class, a.Node); ok && a.Kind != transition.KindPseudo {
			out = append(out, d)
		}
	}
	return out
}

// ParseGraph reads the decisions in a graph that crm_simulate has saved.
func ParseGraph(text []byte) ([]Decision, error) {
	root, err := readXML(text, "transition_graph")
	if err != nil {
		return nil, fmt.Errorf("read the graph of crm_simulate: %w", err)
	}
	var out []Decision
	for _, e := range root.FindElements("./synapse/action_set/*") {
		operation, resource, class := e.SelectAttrValue("operation", ""), "", ""
		if p := e.SelectElement("primitive"); p != nil && e.Tag == "rsc_op" {
			resource, class = p.SelectAttrValue("id", ""), p.SelectAttrValue("class", "")
		} else if a := e.SelectElement("attributes"); a != nil && e.Tag == "crm_event" && operation == "stonith" {
			operation = a.SelectAttrValue("CRM_meta_stonith_action", "")
		}
		if d, ok := decisionOf(operation, resource, class, e.SelectAttrValue("on_node", "")); ok {
			out = append(out, d)
		}
	}
	return out, nil
}

// Objections lists why a manager must not take over: its probes differ from the other's status, or its plan would disturb a service.
//
// Some agents, such as SAP HANA's, report the promoted role in a probe only if the manager already knows it. A promotion of the instance
// that the other manager has promoted only confirms its role, and is no objection.
func Objections(theirs, ours []Instance, manager string, plan []Decision) []string {
	theirs, ours = slices.Clone(theirs), slices.Clone(ours)
	old, probed := theirs, ours
	if manager == "Pacemaker" {
		old, probed = ours, theirs
	}
	var out []string
	for _, d := range plan {
		promoted := Instance{Resource: d.Resource, Node: d.Node, Promoted: true}
		at := slices.Index(probed, Instance{Resource: d.Resource, Node: d.Node})
		if d.Operation == "promote" && at >= 0 && slices.Contains(old, promoted) {
			probed[at] = promoted
		} else if !d.Device {
			out = append(out, manager+" plans the "+d.String())
		}
	}
	return append(differences("finds", theirs, ours), out...)
}
