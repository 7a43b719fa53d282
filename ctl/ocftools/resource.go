package ocftools

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// resourceCall holds the options of crm_resource.
type resourceCall struct {
	command, value                   string // the command and its argument
	rsc, node, operation, every      string
	set, pair, kind                  string
	newValue, lifetime, timeoutText  string
	meta, utilization, promoted      bool
	quiet, recursive, force, expired bool
	agent                            resources.Agent // to validate
	parameters                       []string
}

// crmResource says where a resource runs and how it is configured, and acts on it.
func crmResource(c *call) error {
	r := resourceCall{command: "list"}
	o := commonOptions(c)
	o.commands(&r.command, [][]string{
		{"list", "L"}, {"list-raw", "l"}, {"list-operations", "O"}, {"list-all-operations", "o"}, {"list-standards"}, {"list-ocf-providers"},
		{"query-xml", "q"}, {"query-xml-raw", "w"}, {"locate", "W"}, {"constraints", "a"}, {"stack", "A"}, {"why", "Y"},
		{"cleanup", "C"}, {"refresh", "R"}, {"move", "M"}, {"ban", "B"}, {"clear", "U"}, {"restart"}, {"wait"}, {"delete", "D"},
	})
	for _, names := range [][]string{
		{"list-agents"}, {"list-ocf-alternatives"}, {"get-parameter", "g"}, {"set-parameter", "p"}, {"delete-parameter", "d"}, {"show-metadata"}, {"list-options"},
	} {
		o.commandWith(&r.command, &r.value, names...)
	}
	o.add(optionalValue, func(string) { r.command = "validate" }, "validate")
	o.text(&r.agent.Class, "class")
	o.text(&r.agent.Provider, "provider")
	o.text(&r.agent.Type, "agent")
	o.list(&r.parameters, "option")
	o.accept(noValue, "all") // --list-options always lists all
	o.refused("use `paceline resource refresh` to probe the resource again", "fail", "F", "force-check")
	o.refused("this tool does not start or stop resources outside the cluster's control; use `paceline resource maintenance` to release a resource first",
		"force-start", "force-stop", "force-promote", "force-demote")
	o.refused("the cluster compares parameters itself; `paceline configure apply --dry-run` shows what a change restarts", "digests")
	o.bool(&r.promoted, "promoted", "master")
	o.text(&r.rsc, "resource", "r")
	o.node(&r.node, "node", "N", "H", "host-uname")
	o.text(&r.operation, "operation", "n")
	o.text(&r.every, "interval", "I")
	o.text(&r.newValue, "parameter-value", "v")
	o.text(&r.set, "set-name", "s")
	o.text(&r.pair, "nvpair", "i")
	o.text(&r.kind, "resource-type", "t")
	o.text(&r.lifetime, "lifetime", "u")
	o.text(&r.timeoutText, "timeout", "T")
	o.bool(&r.meta, "meta", "m")
	o.bool(&r.utilization, "utilization", "z")
	o.bool(&r.recursive, "recursive")
	o.bool(&r.expired, "expired", "e")
	o.bool(&r.force, "force", "f")
	o.bool(&r.quiet, "quiet", "Q")
	o.accept(noValue, "no-cluster-wide") // ignored
	if err := o.parse(c); err != nil {
		return err
	}
	if slices.Contains(needResource, r.command) && r.rsc == "" && (r.command != "clear" || !r.expired) {
		return fail(exitUsage, "Must supply a resource id with -r")
	}
	if r.command == "set-parameter" && !o.has("parameter-value") {
		return fail(exitUsage, "--parameter-value is required")
	}
	return r.run(c)
}

// needResource are the commands that require --resource.
var needResource = []string{
	"query-xml", "query-xml-raw", "get-parameter", "set-parameter", "delete-parameter", "locate", "constraints", "stack",
	"move", "ban", "clear", "restart", "delete",
}

func (r *resourceCall) run(c *call) error {
	switch r.command {
	case "list-raw":
		return r.listRaw(c)
	case "list-operations", "list-all-operations":
		return r.operations(c)
	case "list-standards", "list-ocf-providers", "list-agents", "list-ocf-alternatives":
		return r.agents(c)
	case "show-metadata":
		return c.showMetadata(r.value)
	case "list-options":
		return c.listOptions(r.value)
	case "validate":
		return r.validate(c)
	case "query-xml", "query-xml-raw":
		return r.queryXML(c)
	case "get-parameter":
		return r.get(c)
	case "locate":
		return r.locate(c)
	case "constraints", "stack":
		return r.constraints(c)
	case "why":
		return r.why(c)
	case "set-parameter", "delete-parameter":
		return r.put(c)
	case "cleanup", "refresh":
		return r.cleanUp(c)
	case "move", "ban", "clear", "restart":
		return r.place(c)
	case "wait":
		return r.wait(c)
	case "delete":
		return r.remove(c)
	}
	return r.list(c)
}

// find returns a resource and its ancestors, nearest first.
func (r *resourceCall) find(conf *cib.Configuration) (*cib.Resource, []*cib.Resource, error) {
	for _, name := range []string{r.rsc, cib.BaseID(r.rsc)} {
		parents := map[*cib.Resource]*cib.Resource{}
		for k, parent := range conf.Walk() {
			parents[k] = parent
			if k.ID != name {
				continue
			}
			var up []*cib.Resource
			for p := parent; p != nil; p = parents[p] {
				up = append(up, p)
			}
			return k, up, nil
		}
	}
	return nil, nil, fail(exitNoSuch, "Resource '%s' not found", r.rsc)
}

// valueIn looks up a name in lists of sets; the first list that has it wins. It ignores sets with rules.
func valueIn(name string, lists ...[]cib.NVSet) (string, bool) {
	for _, sets := range lists {
		for _, s := range cib.OrderSets(sets) {
			if v, ok := s.Get(name); ok && s.Rule == nil {
				return v, true
			}
		}
	}
	return "", false
}

// get prints a parameter or, with --meta, the effective meta attribute.
func (r *resourceCall) get(c *call) error {
	reply, err := c.daemon.Configuration(c.ctx, 0)
	if err != nil {
		return err
	}
	conf := reply.Configuration
	rsc, up, err := r.find(conf)
	if err != nil {
		return err
	}
	template := cmp.Or(conf.Template(rsc.Template), &cib.Resource{})
	var lists [][]cib.NVSet
	switch {
	case r.utilization:
		lists = [][]cib.NVSet{rsc.Utilization, template.Utilization}
	case r.meta:
		lists = [][]cib.NVSet{rsc.Meta, template.Meta}
		for _, p := range up {
			lists = append(lists, p.Meta)
		}
		lists = append(lists, conf.RscDefaults)
	}
	v, ok := valueIn(r.value, lists...)
	if lists == nil {
		here, err := c.health()
		if err != nil {
			return err
		}
		v, ok = scheduler.ReadParameters(&cib.CIB{Configuration: *conf}, time.Now()).On(rsc, cmp.Or(r.node, here.Node))[r.value]
	}
	if !ok {
		c.warn("Attribute '%s' not found for '%s'", r.value, r.rsc)
		return nil
	}
	list := element("list", "name", "attributes", "count", "1")
	addElement(list, "item", "name", r.value).SetText(v)
	c.say(v+"\n", list)
	return nil
}

// put sets or deletes a parameter.
func (r *resourceCall) put(c *call) error {
	v := api.ValueRequest{Section: api.SectionParam, Name: r.value, Message: "set by " + c.origin(), Yes: true}
	switch {
	case r.set != "" || r.pair != "":
		return fail(exitUnsupported, "--set-name and --nvpair are not supported: the parameter is changed where it is defined")
	case r.meta:
		v.Section = api.SectionMeta
	case r.utilization:
		v.Section = api.SectionUtilization
	}
	if r.command == "set-parameter" {
		v.Value = &r.newValue
	}
	return retryConflicts(func() (*api.ChangeReply, error) { return c.daemon.ResourceValue(c.ctx, cib.BaseID(r.rsc), v) })
}

// cleanUp cleans up failures, or probes the resource again.
func (r *resourceCall) cleanUp(c *call) error {
	q := api.CleanupRequest{Resource: cib.BaseID(r.rsc), Node: r.node}
	if r.command == "refresh" {
		_, err := c.daemon.Refresh(c.ctx, q)
		return err
	}
	if r.operation != "" {
		every, err := resources.ParseDuration("0" + strings.TrimSpace(r.every))
		if err != nil || r.rsc == "" {
			return fail(exitUsage, "--operation requires a resource, and --interval must be a duration")
		}
		count := api.FailcountRequest{Node: r.node, Operation: r.operation, Interval: every.String(), Yes: true}
		_, err = c.daemon.Failcount(c.ctx, cib.BaseID(r.rsc), count)
		return err
	}
	_, err := c.daemon.Cleanup(c.ctx, q)
	return err
}

// place moves, bans, clears or restarts a resource.
func (r *resourceCall) place(c *call) error {
	q := api.ResourceRequest{Node: r.node, Stay: r.command == "move", Message: r.command + " by " + c.origin(), Yes: true}
	switch {
	case r.expired && r.command == "clear":
		return r.clearConstraints(c)
	case r.expired:
		return nil
	case r.lifetime != "":
		ms, err := cib.ParseMilliseconds(r.lifetime)
		if err != nil || ms <= 0 {
			return fail(exitUsage, "invalid --lifetime %s: expected a duration", r.lifetime)
		}
		q.Until = api.Duration(time.Duration(ms) * time.Millisecond)
	}
	if r.command != "restart" && c.file() != nil || r.promoted && (r.command == "move" || r.command == "ban") {
		return r.placeByConstraint(c, time.Duration(q.Until))
	}
	if r.command == "restart" {
		d, err := r.timeout()
		if err != nil {
			return err
		}
		defer c.longer(d)()
		q.Wait = api.Duration(d)
	}
	reply, err := c.daemon.Resource(c.ctx, cib.BaseID(r.rsc), r.command, q)
	if err == nil && r.command == "restart" && !reply.Settled {
		return fail(exitTimeout, "the cluster has not settled: %s", strings.Join(reply.Notes, "; "))
	}
	return err
}

// timeout returns the timeout of --restart and --wait.
func (r *resourceCall) timeout() (time.Duration, error) {
	if r.timeoutText == "" {
		return waitDefault, nil
	}
	return timeoutOf(r.timeoutText)
}

func timeoutOf(text string) (time.Duration, error) {
	d, err := resources.ParseDuration(strings.TrimSpace(text))
	if err != nil || d <= 0 {
		return 0, fail(exitUsage, "invalid --timeout %s: expected a duration", text)
	}
	return d, nil
}

func (r *resourceCall) wait(c *call) error {
	d, err := r.timeout()
	if err != nil {
		return err
	}
	defer c.longer(d)()
	w, err := c.daemon.Wait(c.ctx, 0, d)
	if err == nil && !w.Settled {
		return fail(exitTimeout, "the cluster has not settled: %s", w.Why)
	}
	return err
}

// remove deletes a resource from the configuration.
func (r *resourceCall) remove(c *call) error {
	if r.kind == "" {
		return fail(exitUsage, "You need to specify a resource type with -t")
	}
	a := cibCall{scope: "resources", command: "delete"}
	return c.edit(func(root *etree.Element) error { return a.remove(root, element(r.kind, "id", r.rsc), false) })
}

// locate says where a resource runs.
func (r *resourceCall) locate(c *call) error {
	s, err := c.status()
	if err != nil {
		return err
	}
	found := false
	said := map[string]bool{}
	nodes := element("nodes", "resource", r.rsc)
	var text strings.Builder
	var visit func(list []api.Resource, inside bool)
	visit = func(list []api.Resource, inside bool) {
		for _, k := range list {
			mine := inside || k.ID == r.rsc || k.Kind == "primitive" && k.ID == cib.BaseID(r.rsc)
			found = found || mine
			for _, in := range k.Instances {
				if !mine || in.Role == "Stopped" || strings.Contains(r.rsc, ":") && in.Name != r.rsc || said[in.Node+in.Role] {
					continue
				}
				said[in.Node+in.Role] = true
				promoted := in.Role == "Promoted"
				addElement(nodes, "node", unless(!promoted, "state"), "promoted").SetText(in.Node)
				if r.quiet {
					fmt.Fprintln(&text, in.Node)
				} else {
					fmt.Fprintf(&text, "resource %s is running on: %s%s\n", r.rsc, in.Node, unless(!promoted, " Promoted"))
				}
			}
			visit(k.Children, mine)
		}
	}
	visit(s.Resources, false)
	switch {
	case !found:
		return fail(exitNoSuch, "Resource '%s' not found", r.rsc)
	case len(said) == 0 && !c.xml():
		c.warn("resource %s is NOT running", r.rsc)
	}
	c.say(text.String(), nodes)
	return nil
}

// queryXML prints a resource's configuration, with its template expanded unless the raw form is requested.
func (r *resourceCall) queryXML(c *call) error {
	reply, err := c.state()
	if err != nil {
		return err
	}
	rsc, _, err := r.find(&reply.CIB.Configuration)
	if err != nil {
		return err
	}
	root, err := cibxml.Document(reply.CIB)
	if err != nil {
		return err
	}
	at := func(id string) *etree.Element {
		for _, e := range root.FindElements("./configuration/resources//*") {
			if get(e, "id") == id {
				return e.Copy()
			}
		}
		return nil
	}
	e := at(rsc.ID)
	if t := at(cmp.Or(rsc.Template, "-")); t != nil && r.command == "query-xml" {
		e.RemoveAttr("template")
		for _, a := range t.Attr {
			if a.Key != "id" {
				e.CreateAttr(a.Key, a.Value)
			}
		}
		for i, k := range t.ChildElements() {
			e.InsertChildAt(i, k.Copy())
		}
	}
	box := element("resource_config")
	box.CreateElement("xml").CreateCData(xmlText(e))
	c.say("Resource XML:\n"+xmlText(e), box)
	return nil
}

// agents names standards, providers and agents of this node.
func (r *resourceCall) agents(c *call) error {
	names, err := c.agentNames()
	if err != nil {
		return err
	}
	standard, provider, _ := strings.Cut(r.value, ":")
	var out []string
	for _, name := range names {
		part := strings.SplitN(name, ":", 3)
		of, last := "", part[len(part)-1]
		if len(part) == 3 {
			of = part[1]
		}
		switch {
		case r.command == "list-standards":
			out = append(out, part[0])
		case r.command == "list-ocf-providers" && part[0] == "ocf", r.command == "list-ocf-alternatives" && part[0] == "ocf" && last == r.value:
			out = append(out, of)
		case r.command == "list-agents" && part[0] == standard && (provider == "" || provider == of):
			out = append(out, last)
		}
	}
	out = lists.SortUnique(out)
	if len(out) == 0 {
		return fail(exitNoSuch, "nothing found for %s on this node", cmp.Or(r.value, r.command))
	}
	box, item := element("list", "name", "standards", "count", len(out)), "item"
	switch r.command {
	case "list-ocf-providers":
		box, item = element("providers", "standard", "ocf"), "provider"
	case "list-ocf-alternatives":
		box, item = element("providers", "for", r.value), "provider"
	case "list-agents":
		box, item = element("agents", "standard", standard, unless(provider == "", "provider"), provider), "agent"
	}
	for _, name := range out {
		box.CreateElement(item).SetText(name)
	}
	c.say(strings.Join(out, "\n")+"\n", box)
	return nil
}
