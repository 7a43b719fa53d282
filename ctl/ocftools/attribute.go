package ocftools

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// attributeCall is what a call of crm_attribute or crm_master comes to.
type attributeCall struct {
	name, set, node, kind string
	id                    string         // of the pair
	pattern               *regexp.Regexp // instead of a name
	utilization           bool           // of a node
	promotion             string
	command               string // update, delete; query is the default
	update, fallback      string
	quiet                 bool
	delay                 string
}

// crmAttribute sets, deletes or prints an attribute of a node, or an option of the cluster.
func crmAttribute(c *call) error {
	var a attributeCall
	var pattern string
	o := commonOptions(c)
	a.commands(o)
	o.text(&a.name, "name", "n", "attr-name")
	o.text(&a.id, "id", "i", "attr-id")
	o.text(&a.set, "set-name", "s")
	o.maybe(&a.promotion, "promotion", "p")
	o.text(&pattern, "pattern", "P")
	o.bool(&a.utilization, "utilization", "z")
	o.text(&a.delay, "delay")
	o.commandWith(&a.command, &a.update, "list-options", "L")
	o.accept(noValue, "all", "a") // --list-options always lists all
	if err := o.parse(c); err != nil {
		return err
	}
	if a.command == "list-options" {
		return c.listOptions(a.update)
	}
	if n := count(o.has("name"), o.has("pattern"), o.has("promotion")); n > 1 {
		return fail(exitUsage, "only one of --name, --pattern and --promotion is allowed, got %d", n)
	}
	if o.has("pattern") {
		var err error
		if a.pattern, err = regexp.Compile(pattern); err != nil {
			return fail(exitUsage, "--pattern %s: %v", pattern, err)
		}
	}
	if o.has("promotion") {
		if err := a.promote(c, a.promotion); err != nil {
			return err
		}
	}
	return a.run(c, o)
}

// commands adds what can be done with an attribute: the last that is given counts, and without any it is asked for.
func (a *attributeCall) commands(o *options) {
	a.command = "query"
	o.commandWith(&a.command, &a.update, "update", "v", "attr-value")
	o.command(&a.command, "delete", "D", "delete-attr")
	o.command(&a.command, "query", "G", "get-value")
	o.text(&a.fallback, "default", "d")
	o.text(&a.node, "node", "N", "node-uname", "U", "uname")
	o.bool(&a.quiet, "quiet", "q", "Q")
	o.section(&a.kind)
}

// crmMaster is crm_attribute for the promotion score of the resource whose agent calls.
func crmMaster(c *call) error {
	var a attributeCall
	var rsc string
	o := commonOptions(c)
	a.commands(o)
	o.text(&rsc, "resource", "r")
	if err := o.parse(c); err != nil {
		return err
	}
	implied := a.kind == ""
	if err := a.promote(c, rsc); err != nil {
		return err
	}
	// Pacemaker's default lifetime is forever. A score from before an adoption must not outlast the agent's update or deletion.
	if implied && a.exists(c, api.ScopePermanent) {
		onlyPermanent := !a.exists(c, api.ScopeTransient)
		if a.command != "query" {
			if a.changePermanent(*c, o) && onlyPermanent {
				return nil
			}
		} else if onlyPermanent {
			a.kind = "nodes"
		}
	}
	return a.run(c, o)
}

// changePermanent applies the call to the permanent score, and reports whether it succeeded. A failure only warns: an isolated node must
// still demote and stop, and a remote node may lack the right.
func (a attributeCall) changePermanent(c call, o *options) bool {
	ctx, cancel := context.WithTimeout(c.ctx, permanentScoreWait)
	defer cancel()
	c.ctx, a.kind = ctx, "nodes"
	err := a.run(&c, o)
	if err != nil {
		_, _ = fmt.Fprintf(c.stderr, "%s: warning: changing only the transient %s, not the permanent one: %v\n", c.name, a.name, err)
	}
	return err == nil
}

// exists reports whether the node is known to have the attribute in a scope.
func (a *attributeCall) exists(c *call, scope string) bool {
	r, err := c.daemon.Attributes(c.ctx, api.Attribute{Scope: scope, Node: c.attributeNode(c.nodeName(a.node)), Name: a.name})
	return err == nil && len(r.Attributes) > 0
}

// promote makes the call one about a resource's promotion score.
func (a *attributeCall) promote(c *call, rsc string) error {
	if rsc = cmp.Or(rsc, c.env("OCF_RESOURCE_INSTANCE")); rsc == "" {
		return fail(exitUsage, "no resource specified: name one, or set OCF_RESOURCE_INSTANCE")
	}
	a.name = "master-" + rsc
	a.kind = cmp.Or(a.kind, "status")
	return nil
}

// section adds --type and --lifetime, which are one option: a lifetime is another name for a section of the CIB.
func (o *options) section(to *string) {
	set := func(s string) {
		s = strings.ToLower(s)
		*to = cmp.Or(map[string]string{"reboot": "status", "forever": "nodes"}[s], s, *to)
	}
	o.add(needsValue, set, "lifetime", "l")
	o.add(needsValue, set, "type", "t")
}

// scope says which attributes are meant: by the section, else by whether a node is named.
func (a *attributeCall) scope(o *options) (string, error) {
	switch {
	case a.kind == "status":
		return api.ScopeTransient, nil
	case a.kind == "nodes" || a.kind == "" && a.node != "":
		return api.ScopePermanent, nil
	case a.kind == "crm_config" || a.kind == "":
		return api.ScopeOption, nil
	case o.has("type"):
		return "", fail(exitUnsupported, "unsupported --type %s: expected crm_config, nodes, status, rsc_defaults or op_defaults", a.kind)
	}
	return "", fail(exitUsage, "invalid --lifetime %s: expected reboot or forever", a.kind)
}

func (a *attributeCall) run(c *call, o *options) error {
	if a.node != "" {
		node, err := c.knownNode(a.node)
		if err != nil && (a.kind != "crm_config" || a.utilization) {
			return err
		}
		a.kind, a.node = cmp.Or(a.kind, "nodes"), node
	}
	if a.kind == "status" || a.kind == "nodes" {
		a.node = c.attributeNode(a.node)
	}
	if a.id != "" {
		if err := a.byID(c); err != nil {
			return err
		}
	}
	if a.name == "" && a.pattern == nil && a.command != "query" {
		return fail(exitUsage, "--name is required")
	}
	if a.utilization || a.kind == "rsc_defaults" || a.kind == "op_defaults" {
		return a.configured(c, o)
	}
	scope, err := a.scope(o)
	if err != nil {
		return err
	}
	if a.command == "query" {
		return a.print(c, o, scope)
	}
	change := api.AttributeChange{Scope: scope, Node: a.node, Set: a.set, Name: a.name}
	if scope != api.ScopeOption {
		change.Set = "" // a node has one set of each lifetime
	}
	if a.command == "update" {
		change.Value = &a.update
	}
	r := api.AttributesRequest{Changes: []api.AttributeChange{change}, Origin: c.origin()}
	if a.pattern != nil {
		if scope != api.ScopeTransient {
			return fail(exitUsage, "--pattern requires --query or --lifetime reboot")
		}
		names, err := a.matches(c)
		if err != nil || len(names) == 0 {
			return err // there is nothing to change
		}
		r.Changes = nil
		for _, name := range names {
			change.Name = name
			r.Changes = append(r.Changes, change)
		}
	}
	if o.has("delay") {
		if r.Delay, err = delayOf(a.delay); err != nil {
			return err
		}
	}
	return c.daemon.SetAttributes(c.ctx, r)
}

// matches lists the transient attributes that a change by pattern affects: all that any node has or had.
func (a *attributeCall) matches(c *call) ([]string, error) {
	where, scopes := *a, []string{api.ScopeTransient}
	if c.file() == nil {
		where.node, scopes = "*", append(scopes, api.ScopePrivate)
	}
	var names []string
	for _, scope := range scopes {
		list, err := where.list(c, scope)
		if err != nil {
			return nil, err
		}
		for _, v := range list {
			// A deleted attribute is listed as an empty private one.
			if scope == api.ScopeTransient || v.Value == "" {
				names = lists.AppendNew(names, v.Name)
			}
		}
	}
	return names, nil
}

// byID finds out which attribute has a pair of that ID, unless the call names it.
func (a *attributeCall) byID(c *call) error {
	r, err := c.state()
	if err != nil {
		return err
	}
	node := a.node
	look := func(uname string, sets []cib.NVSet) bool {
		for _, s := range sets {
			for _, p := range s.Pairs {
				if p.ID == a.id && (a.name == "" || a.name == p.Name) && (node == "" || node == uname) {
					a.name, a.set, a.node = p.Name, s.ID, uname
					return true
				}
			}
		}
		return false
	}
	conf := &r.CIB.Configuration
	found := look("", conf.Options) || look("", conf.RscDefaults) || look("", conf.OpDefaults)
	for _, n := range conf.Nodes {
		found = found || look(n.Uname, n.Attributes) || look(n.Uname, n.Utilization)
		if st := r.CIB.NodeState(n.ID); st != nil {
			found = found || look(n.Uname, st.Attributes)
		}
	}
	if !found && (a.name == "" || a.command == "query") {
		return fail(exitNoSuch, "no attribute has the ID %s", a.id)
	}
	return nil
}

// section names a scope as Pacemaker's tools print it.
var section = map[string]string{api.ScopeOption: "crm_config", api.ScopePermanent: "nodes", api.ScopeTransient: "status"}

// list asks for the attributes that are meant.
func (a *attributeCall) list(c *call, scope string) ([]api.Attribute, error) {
	want := api.Attribute{Scope: scope, Node: a.node, Name: a.name}
	if scope == api.ScopeOption {
		want.Set = a.set
	}
	reply, err := c.daemon.Attributes(c.ctx, want)
	if err != nil {
		return nil, err
	}
	if a.pattern == nil {
		return reply.Attributes, nil
	}
	return slices.DeleteFunc(reply.Attributes, func(v api.Attribute) bool { return !a.pattern.MatchString(v.Name) }), nil
}

func (a *attributeCall) print(c *call, o *options, scope string) error {
	list, err := a.list(c, scope)
	if err != nil {
		return err
	}
	if len(list) == 0 && scope == api.ScopeOption {
		switch a.name {
		case "cluster-name": // Pacemaker sets it by itself, and scripts ask for it
			h, err := c.health()
			if err != nil {
				return err
			}
			list = []api.Attribute{{Name: a.name, Value: h.Cluster}}
		case "cluster-infrastructure": // agents choose by it how to read `crm_node --list`
			list = []api.Attribute{{Name: a.name, Value: "corosync"}}
		}
	}
	return a.show(c, o, section[scope], list)
}

// show prints what was found in a section, or the default.
func (a *attributeCall) show(c *call, o *options, section string, list []api.Attribute) error {
	if len(list) == 0 {
		if !o.has("default") || a.pattern != nil {
			return fail(exitNoSuch, "Error performing operation: No such device or address")
		}
		list = []api.Attribute{{Name: a.name, Value: a.fallback}}
	}
	if a.name != "" {
		list = list[:1]
	}
	id := unless(a.id == "", "id="+a.id+" ")
	for _, v := range list {
		e := element("attribute", "name", v.Name, "value", v.Value, "scope", section)
		if a.quiet {
			c.say(v.Value+"\n", e)
			continue
		}
		c.say(fmt.Sprintf("scope=%s %sname=%s value=%s\n", section, cmp.Or(id, " "), v.Name, v.Value), e)
	}
	return nil
}

// configured is a call about what the daemon keeps as configuration alone: how much a node can carry, and defaults.
func (a *attributeCall) configured(c *call, o *options) error {
	node := a.node
	if a.utilization && node == "" {
		h, err := c.health()
		if err != nil {
			return err
		}
		node = h.Node
	}
	switch {
	case a.command == "query":
	case a.pattern != nil:
		return fail(exitUsage, "--pattern requires --query or --lifetime reboot")
	case !a.utilization:
		return c.edit(a.setDefault)
	default:
		r := api.ValueRequest{Section: api.SectionUtilization, Name: a.name, Message: "set by " + c.origin(), Yes: true}
		if a.command == "update" {
			r.Value = &a.update
		}
		return retryConflicts(func() (*api.ChangeReply, error) { return c.daemon.NodeValue(c.ctx, node, r) })
	}
	conf, err := c.daemon.Configuration(c.ctx, 0)
	if err != nil {
		return err
	}
	where, sets := a.kind, conf.Configuration.RscDefaults
	switch {
	case a.utilization:
		where, sets = section[api.ScopePermanent], nil
		if n := conf.Configuration.NodeByName(node); n != nil {
			sets = n.Utilization
		}
	case a.kind == "op_defaults":
		sets = conf.Configuration.OpDefaults
	}
	var list []api.Attribute
	for _, s := range cib.OrderSets(sets) {
		for _, p := range s.Pairs {
			named := (a.name == "" || a.name == p.Name) && (a.pattern == nil || a.pattern.MatchString(p.Name))
			if s.Rule == nil && (a.set == "" || a.set == s.ID) && named {
				list = append(list, api.Attribute{Name: p.Name, Value: p.Value})
			}
		}
	}
	return a.show(c, o, where, list)
}

// setDefault sets or deletes a default of resources or operations: where it is, or in a set of its own.
func (a *attributeCall) setDefault(root *etree.Element) error {
	conf := root.SelectElement("configuration")
	if conf == nil {
		return fail(exitData, "the cluster has no configuration")
	}
	all := child(conf, a.kind)
	var into *etree.Element
	for _, set := range all.SelectElements("meta_attributes") {
		if filteredOut(a.set, get(set, "id")) || set.SelectElement("rule") != nil {
			continue
		}
		into = cmp.Or(into, set)
		for _, p := range set.SelectElements("nvpair") {
			switch {
			case get(p, "name") != a.name:
			case a.command == "delete":
				set.RemoveChild(p)
			default:
				p.CreateAttr("value", a.update)
				return nil
			}
		}
	}
	if a.command == "delete" {
		return nil
	}
	if into == nil {
		into = addElement(all, "meta_attributes", "id", cmp.Or(a.set, a.kind+"-options"))
	}
	addElement(into, "nvpair", "id", get(into, "id")+"-"+a.name, "name", a.name, "value", a.update)
	return nil
}

// attributeNode returns the node whose attributes are meant. Where none is named, that is the host for an agent in a bundle that says so.
func (c *call) attributeNode(named string) string {
	if named == "" && c.env("OCF_RESKEY_CRM_meta_container_attribute_target") == "host" {
		return c.env("OCF_RESKEY_CRM_meta_physical_host")
	}
	return named
}
