package cib

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

var agentClasses = []string{"ocf", "systemd", "service", "lsb", "stonith", "upstart", "nagios"}

var anyPort = Known{Type: TypeInteger, Min: "1"}

// resource judges a resource or template within its parent (nil at top level), and what it holds.
func (j *judge) resource(r, parent *Resource) {
	j.on(string(r.Kind), r.ID)
	if r.ID == "" {
		j.error("id", "a %s has no ID", r.Kind)
	}
	switch r.Kind {
	case KindPrimitive, KindTemplate:
		j.agent(r)
		j.earlyConfirmation(r)
		j.operations(r)
		j.utilization(r.Utilization)
	case KindGroup:
		if len(r.Children) == 0 {
			j.error("", "the group is empty: it needs at least one primitive")
		}
	case KindClone:
		if len(r.Children) != 1 {
			j.error("", "the clone contains %d resources: it needs exactly one, a primitive or a group", len(r.Children))
		}
	case KindBundle:
		j.bundle(r)
	default:
		j.error("kind", "invalid resource kind %q: expected primitive, group, clone, bundle or template", string(r.Kind))
	}
	j.freeSets("params ", r.Params)
	for i := range r.Meta {
		j.set("meta ", &r.Meta[i], metaAttributes, false)
	}
	if parent != nil && !mayHold(parent.Kind, r.Kind) {
		j.error("", "a %s cannot contain a %s", parent.Kind, r.Kind)
	}
	if parent == nil && r.Kind == KindTemplate && slices.Contains(j.c.Resources, r) {
		j.error("", "a template is listed among the resources")
	}
	for _, child := range r.Children {
		j.resource(child, r)
	}
}

func mayHold(parent, child ResourceKind) bool {
	switch parent {
	case KindGroup, KindBundle:
		return child == KindPrimitive
	case KindClone:
		return child == KindPrimitive || child == KindGroup
	}
	return false
}

func (j *judge) agent(r *Resource) {
	a := r.Agent
	if r.Template != "" {
		lookup(j, "template", "template", r.Template, j.index.Templates)
		if a != (Agent{}) {
			j.error("template", "it has both a template and its own agent (%s)", a)
		}
		return
	}
	switch {
	case a.Class == "":
		j.error("class", "the agent has no class: %s", oneOf(agentClasses))
	case !slices.Contains(agentClasses, a.Class):
		j.error("class", "invalid agent class %q: %s%s", a.Class, oneOf(agentClasses), didYouMean(a.Class, agentClasses))
	case a.Class == "ocf" && a.Provider == "":
		j.error("provider", "an agent of class ocf needs a provider, as in ocf:heartbeat:%s", a.Type)
	case a.Class != "ocf" && a.Provider != "":
		j.error("provider", "an agent of class %s cannot have a provider (got %q): only ocf agents do", a.Class, a.Provider)
	}
	j.required("type", a.Type, "the agent has no type")
}

func (j *judge) operations(r *Resource) {
	o := &r.Operations
	if o.IDRef != "" && j.index.Operations[o.IDRef] == nil {
		j.error("operations id-ref", "there are no operations %q%s", o.IDRef, didYouMean(o.IDRef, sortedKeys(j.index.Operations)))
	}
	seen := map[string]bool{}
	for _, op := range o.Ops {
		if op.IDRef != "" {
			lookup(j, "op id-ref", "operation", op.IDRef, j.index.Ops)
			continue
		}
		where := "op " + op.Name
		if op.Name == "" {
			j.error("op", "operation %q has no name", op.ID)
			continue
		}
		if op.Interval != "" && op.Interval != "0" {
			where += " interval=" + op.Interval
		}
		for _, a := range []Attr{
			{"interval", op.Interval}, {"timeout", op.Timeout}, {"start-delay", op.StartDelay}, {"role", op.Role}, {"on-fail", op.OnFail},
			{"requires", op.Requires}, {"enabled", op.Enabled}, {"record-pending", op.RecordPending},
		} {
			known, _ := Find(operationAttributes, a.Name)
			j.value(where+": "+a.Name, a.Value, known)
		}
		for _, a := range op.Extra {
			j.warn(where+": "+a.Name, "unknown operation attribute%s", didYouMean(a.Name, Names(operationAttributes)))
		}
		for i := range op.Meta {
			j.set(where+": meta ", &op.Meta[i], operationAttributes, false)
		}
		j.freeSets(where+": params ", op.Params)
		ms, err := ParseMilliseconds(cmp.Or(op.Interval, "0"))
		if err != nil {
			continue
		}
		key := fmt.Sprintf("%s %d", op.Name, ms)
		if seen[key] {
			j.add(SeverityWarning, where, "use a different interval", "it is configured twice, and the first is used: operations are identified by name and interval")
		}
		seen[key] = true
	}
}

func (j *judge) bundle(r *Resource) {
	b := r.Bundle
	if b == nil || b.Runtime == "" {
		j.error("", "the bundle has no container: docker or podman is required")
		return
	}
	j.value("container", b.Runtime, enum("docker", "podman", "rkt"))
	if len(r.Children) > 1 {
		j.error("", "the bundle contains %d resources: at most one primitive is allowed", len(r.Children))
	}
	j.required(b.Runtime+" image", attrValue(b.Options, "image"), "the container has no image")
	for _, count := range []struct{ name, least string }{{"replicas", "1"}, {"replicas-per-host", "1"}, {"promoted-max", "0"}, {"masters", "0"}} {
		j.value(b.Runtime+" "+count.name, attrValue(b.Options, count.name), Known{Type: TypeInteger, Min: count.least, Max: strconv.Itoa(InstancesMax)})
	}
	network := cmp.Or(b.Network, &BundleNet{})
	if len(r.Children) == 1 && attrValue(network.Options, "ip-range-start") == "" && attrValue(network.Options, "control-port") == "" {
		j.error("network", "a bundle with a primitive needs ip-range-start or control-port, so that the cluster can connect to the container")
	}
	j.value("network control-port", attrValue(network.Options, "control-port"), anyPort)
	for _, p := range network.Ports {
		where := "port-mapping " + p.ID
		if (p.Port == "") == (p.Range == "") {
			j.error(where, "exactly one of port and range is required")
		}
		j.value(where+": port", p.Port, anyPort)
		j.value(where+": internal-port", p.InternalPort, anyPort)
	}
	for _, s := range b.Storage {
		where := "storage-mapping " + s.ID
		if (s.SourceDir == "") == (s.SourceDirRoot == "") {
			j.error(where, "exactly one of source-dir and source-dir-root is required")
		}
		if !strings.HasPrefix(s.TargetDir, "/") {
			j.error(where+": target-dir", "%q is not an absolute path", s.TargetDir)
		}
	}
}
