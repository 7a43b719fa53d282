package ocftools

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/extension"
)

// monCall is what a call of crm_mon comes to.
type monCall struct {
	show                     sections
	node, resource           string // what is about others is left out
	byNode, inactive, detail bool
	old                      bool     // --as-xml: the root element of former times
	unmanaged                bool     // the cluster is in maintenance mode
	hosts                    []string // the nodes that can run resources
}

// crmMon prints the state of the cluster: what XML has is the model of the text, too.
func crmMon(c *call) error {
	var m monCall
	var include, exclude []string
	var simple, quiet, hide bool
	o := commonOptions(c)
	o.accept(noValue, "one-shot", "1")
	o.accept(noValue, "disable-ncurses", "N")
	o.bool(&m.old, "as-xml", "X")
	o.list(&include, "include", "I")
	o.list(&exclude, "exclude", "U")
	o.node(&m.node, "node")
	o.text(&m.resource, "resource")
	o.bool(&m.byNode, "group-by-node", "n")
	o.bool(&m.inactive, "inactive", "r")
	o.accept(noValue, "brief", "b")
	o.bool(&m.detail, "show-detail", "R")
	sectionOptions := map[string][]string{
		"failcounts": {"failcounts", "f"}, "operations": {"operations", "o"}, "timing": {"timing-details", "t"},
		"tickets": {"tickets", "c"}, "attributes": {"show-node-attributes", "A"},
	}
	for _, names := range sectionOptions {
		o.accept(noValue, names...)
	}
	o.accept(optionalValue, "fence-history", "m")
	o.accept(optionalValue, "neg-locations", "L")
	o.bool(&hide, "hide-headers", "D")
	o.bool(&simple, "simple-status", "s")
	o.bool(&quiet, "quiet", "Q")
	o.accept(needsValue, "interval", "i") // the state is printed once
	why := "use `paceline status --watch --json` for a stream of changes, or `paceline status --html` for an HTML page"
	o.refused(why, "daemonize", "d", "pid-file", "p", "external-agent", "E", "external-recipient", "e", "watch-fencing", "W",
		"as-html", "h", "web-cgi", "w", "html-cgi", "html-stylesheet", "html-title")
	if err := o.parse(c); err != nil {
		return err
	}
	m.show = defaultSections(c.xml() || m.old)
	for section, names := range sectionOptions {
		m.show[section] = m.show[section] || o.has(names[0])
	}
	m.show["fencing"] = m.show["fencing"] || o.has("fence-history")
	m.show["bans"] = m.show["bans"] || o.has("neg-locations")
	m.show["summary"] = m.show["summary"] && !hide
	m.show["times"] = m.show["times"] && !quiet
	if err := m.show.choose(include, exclude); err != nil {
		return err
	}
	return m.print(c, simple)
}

// print asks for the state and writes it in the form that is wanted.
func (m *monCall) print(c *call, simple bool) error {
	s, err := c.status()
	if err != nil {
		return err
	}
	if simple {
		return c.sayHealth(s)
	}
	reply, err := c.state()
	if err != nil { // a cluster without a coordinator is just what people look at
		if reply, err = c.daemon.LastCIB(c.ctx); err != nil {
			return err
		}
	}
	view := m.view(s, reply.CIB)
	m.unmanaged = s.Maintenance
	if m.old {
		root := element("crm_mon", "version", "2.1.5")
		addAll(root, view)
		c.out.form = ""
		return writeXML(c.stdout, root)
	}
	if c.xml() {
		c.say("", view...)
		return nil
	}
	_, err = fmt.Fprint(c.stdout, m.text(view))
	return err
}

// sayHealth is one line for monitoring programs.
func (c *call) sayHealth(s *api.Status) error {
	var bad []string
	if s.Coordinator == "" {
		bad = append(bad, "No DC")
	}
	for _, n := range s.Nodes {
		if !n.Online && n.State != api.NodeStandby && n.State != api.NodeMaintenance {
			bad = append(bad, "offline node: "+n.Name)
		}
	}
	if len(bad) > 0 {
		fmt.Fprintln(c.stdout, "CLUSTER WARN:", strings.Join(bad, ", "))
		return failure{code: exitError}
	}
	fmt.Fprintf(c.stdout, "CLUSTER OK: %d nodes online, %d resource instances configured\n", s.Counts.Online, s.Counts.Resources)
	return nil
}

// sections are the parts of the output that are wanted.
type sections map[string]bool

// sectionNames are the words for --include and --exclude, in their order.
var sectionNames = []string{"attributes", "bans", "counts", "dc", "failcounts", "failures", "fencing", "maint-mode", "nodes", "operations",
	"options", "resources", "stack", "summary", "tickets", "times"}

func defaultSections(all bool) sections {
	s := sections{}
	for _, n := range sectionNames {
		s[n] = all
	}
	for _, n := range []string{"nodes", "resources", "failures", "summary", "stack", "dc", "times", "counts"} {
		s[n] = true
	}
	return s
}

// choose adds and removes sections, in the order of two lists.
func (s sections) choose(include, exclude []string) error {
	for i, words := range [][]string{exclude, include} {
		for _, w := range strings.FieldsFunc(strings.Join(words, ","), func(r rune) bool { return r == ',' }) {
			name, _, _ := strings.Cut(w, ":")
			name = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(name, "-failed"), "-pending"), "-succeeded")
			on := i == 1
			switch {
			case name == "all" || name == "none":
				for _, n := range sectionNames {
					s[n] = on == (name == "all")
				}
			case name == "default":
				maps.Copy(s, defaultSections(false))
			case slices.Contains(sectionNames, name):
				s[name] = on
			default:
				return fail(exitUsage, "--include options: all, default, none, %s", strings.Join(sectionNames, ", "))
			}
		}
	}
	return nil
}

// view makes the elements of the sections that are wanted.
func (m *monCall) view(s *api.Status, c *cib.CIB) []*etree.Element {
	var out []*etree.Element
	add := func(name string, e *etree.Element) {
		if m.show[name] && e != nil && (len(e.Child) > 0 || name == "nodes" || name == "resources") {
			out = append(out, e)
		}
	}
	add("summary", m.summary(s, c))
	add("nodes", m.nodes(s, c))
	add("resources", m.resources(s, c))
	add("attributes", m.attributes(c))
	if m.show["operations"] = m.show["operations"] || m.show["timing"]; m.show["operations"] {
		add("operations", m.history(c))
	} else {
		add("failcounts", m.history(c))
	}
	add("failures", m.failures(s))
	add("fencing", fenceHistory(s))
	add("tickets", tickets(c))
	add("bans", m.bans(c))
	return out
}

func (m *monCall) summary(s *api.Status, c *cib.CIB) *etree.Element {
	e := element("summary")
	if m.show["stack"] {
		addElement(e, "stack", "type", "paceline")
	}
	if m.show["dc"] {
		dc := element("current_dc", "present", s.Coordinator != "")
		if n := extension.FindNode(s.Nodes, s.Coordinator); n != nil && n.Name != "" {
			dc = element("current_dc", "present", "true", "version", cmp.Or(n.Version, s.Version), "name", n.Name, "id", n.ID,
				"with_quorum", s.Quorum.Quorate, "mixed_version", "false")
		}
		e.AddChild(dc)
	}
	if m.show["times"] {
		last := element("last_change", "time", "", "user", "", "client", "", "origin", "")
		if l := s.LastChange; l != nil {
			user, origin, _ := strings.Cut(l.User, "@")
			last = element("last_change", "time", l.Time.Local().Format(monTime), "user", user, "client", "paceline", "origin", origin)
		}
		addElement(e, "last_update", "time", s.Time.Local().Format(monTime))
		e.AddChild(last)
	}
	if m.show["counts"] {
		addElement(e, "nodes_configured", "number", s.Counts.Nodes)
		addElement(e, "resources_configured", "number", s.Counts.Resources, "disabled", s.Counts.Disabled,
			"blocked", s.Counts.Blocked)
	}
	if m.show["options"] || m.show["maint-mode"] {
		option := func(name, def string) string { v, _ := c.Option(name); return cmp.Or(v, def) }
		addElement(e, "cluster_options", "stonith-enabled", s.Fencing.Enabled,
			"symmetric-cluster", option("symmetric-cluster", "true"),
			"no-quorum-policy", option("no-quorum-policy", "stop"), "maintenance-mode", s.Maintenance,
			"stop-all-resources", option("stop-all-resources", "false"), "stonith-timeout-ms", milliseconds(option("stonith-timeout", "60s")),
			"priority-fencing-delay-ms", milliseconds(option("priority-fencing-delay", "0")))
	}
	return e
}

// monTime is how crm_mon writes a moment.
const monTime = "Mon Jan _2 15:04:05 2006"

func milliseconds(text string) int64 {
	ms, err := cib.ParseMilliseconds(text)
	if err != nil {
		return 0
	}
	return ms
}

func (m *monCall) nodes(s *api.Status, c *cib.CIB) *etree.Element {
	list := element("nodes")
	for _, n := range s.Nodes {
		if filteredOut(m.node, n.Name) {
			continue
		}
		kind := "member"
		if n.Role == api.RoleRemote {
			kind = "remote"
		}
		expected := stateOf(c, n.ID).Expected == "member"
		var running []*etree.Element
		for _, r := range extension.Primitives(s.Resources...) {
			for _, in := range r.Instances {
				if in.Node == n.Name && in.Role != "Stopped" {
					running = append(running, m.instance(r, &in, r.ID, s))
				}
			}
		}
		is := func(state api.NodeState) bool { return n.State == state }
		e := addElement(list, "node", "name", n.Name, "id", n.ID, "online", n.Online, "standby", is(api.NodeStandby), "standby_onfail", "false",
			"maintenance", is(api.NodeMaintenance), "pending", is(api.NodePending), "unclean", is(api.NodeUnclean), "health", "green",
			"feature_set", cmp.Or(c.Header.FeatureSet, "3.15.0"), "shutdown", is(api.NodeLeaving), "expected_up", expected,
			"is_dc", n.Coordinator, "resources_running", len(running), "type", kind)
		if m.byNode {
			addAll(e, running)
		}
	}
	return list
}

// filteredOut reports whether an option such as --node asks for another name. An empty filter admits all.
func filteredOut(filter, name string) bool { return filter != "" && filter != name }
