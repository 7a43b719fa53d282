package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// DoctorInput is the input of `paceline doctor`. Its methods are pure.
type DoctorInput struct {
	CIB         *cib.CIB
	Status      *api.Status
	Live        Live
	Inspections map[string]NodeInspection    // by node; only those that were queried
	Advice      map[string][]api.AgentAction // the actions in each agent's meta-data
	Now         time.Time
}

// Run runs all checks, in display order.
func (p DoctorInput) Run() api.Checkup {
	out := api.Checkup{Schema: api.Schema, Cluster: p.Live.Cluster, Time: p.Now, OK: true}
	checks := []api.Check{
		p.fencing(), p.quorum(), p.nodes(), p.clocks(), p.timeouts(), p.rules(), p.agents(), p.versions(), p.failures(), p.capacity(),
		p.attention(), p.configuration(), p.daemons(),
	}
	for _, c := range p.withExtensionChecks(checks) {
		c.State = api.StateOK
		for _, f := range c.Findings {
			if f.Severity == api.SeverityError {
				c.State = api.SeverityError
			} else if c.State == api.StateOK {
				c.State = api.SeverityWarning
			}
		}
		c.Findings = append([]api.Problem{}, c.Findings...)
		out.OK = out.OK && c.State != api.SeverityError
		out.Checks = append(out.Checks, c)
	}
	return out
}

func add(c *api.Check, severity, name, object, hint, format string, args ...any) {
	appendTo(&c.Findings)(name, severity, object, fmt.Sprintf(format, args...), hint)
}

// fenceTestMaxAge is how long a successful fencing or fence test counts as proof that fencing works.
const fenceTestMaxAge = 180 * 24 * time.Hour

func (p DoctorInput) fencing() api.Check {
	c := api.Check{Name: "fencing", Text: "configured, and tested on every node"}
	f := p.Status.Fencing
	if pair := settings.PairOf(p.CIB); pair.Active() && len(pair.Resources) == len(p.CIB.Primitives()) { // nothing needs fencing
		c.Findings = pairProblems(pair, Live{})
		return c
	}
	if !f.Enabled {
		add(&c, api.SeverityError, "fencing-off", "", enableFencingHint(f), "fencing is disabled")
	}
	if f.Watchdog != nil {
		for _, gap := range watchdogGaps(f.Watchdog) {
			add(&c, api.SeverityError, "watchdog-gap", "", "see docs/how-to/fencing.md for the requirements of watchdog fencing", "%s", gap)
		}
	}
	if f.Pills != nil {
		severity := api.SeverityWarning
		if f.Pills.Only {
			severity = api.SeverityError
		}
		for _, gap := range pillGaps(f.Pills) {
			add(&c, severity, "pill-gap", "", "`paceline fence sbd list` shows the shared disks; see docs/how-to/fencing.md for their requirements", "%s", gap)
		}
	}
	if len(f.Devices) == 0 && f.Watchdog != nil {
		c.Text = fmt.Sprintf("watchdog fencing only; recovery waits up to %v", longestWatchdog(f.Watchdog))
		return c
	}
	if len(f.Devices) == 0 {
		add(&c, api.SeverityError, "no-fencing-device", "",
			"`paceline ra list stonith` lists the fence agents; see docs/how-to/fencing.md to choose one", "no fence device is configured")
		return c
	}
	for _, b := range f.Blocked {
		add(&c, api.SeverityError, "recovery-blocked", "", "`paceline status` shows how to resolve this", "%s", b)
	}
	for _, id := range f.Devices {
		r := extension.FindResource(p.Status.Resources, id)
		switch {
		case r == nil:
		case r.Disabled:
			add(&c, api.SeverityWarning, "device-disabled", id, "paceline resource start "+id, "fence device %s is disabled", id)
		case len(r.Nodes) == 0:
			add(&c, api.SeverityError, "device-not-running", id, "paceline explain "+id, "fence device %s does not respond on any node", id)
		}
	}
	p.bmcOnly(&c)
	c.Findings = append(c.Findings, failedPowerOns(p.CIB, p.Now)...)
	gaps := unfenceables(p.CIB, p.Live, p.Status)
	for _, n := range p.Status.Nodes {
		if at := slices.IndexFunc(gaps, func(u unfenceable) bool { return u.node == n.Name }); at >= 0 {
			if u := gaps[at]; u.name != "pill-gap" { // already reported
				add(&c, api.SeverityError, u.name, n.Name, u.hint, "%s", u.text(n.Name))
			}
			continue
		}
		switch last := testedOn(p.CIB, n.Name); {
		case !n.IsFullMember():
		case last == nil:
			add(&c, api.SeverityWarning, "fencing-untested", n.Name, fenceTestHint(n.Name), "fencing of %s has never been tested", n.Name)
		case p.Now.Sub(last.When) > fenceTestMaxAge:
			add(&c, api.SeverityWarning, "fencing-untested", n.Name, fenceTestHint(n.Name), "fencing of %s was last tested on %s", n.Name,
				last.When.Format(time.DateOnly))
		}
	}
	return c
}

func (p DoctorInput) quorum() api.Check {
	v := p.Live.Quorum
	c := api.Check{Name: "quorum", Text: v.Reason}
	switch {
	case !v.Quorate:
		add(&c, api.SeverityError, "no-quorum", "", "paceline cluster status", "there is no quorum: %s", v.Reason)
	case v.Total == 2 && v.Witness == "" && !settings.PairOf(p.CIB).Active():
		add(&c, api.SeverityWarning, "two-voters", "",
			"add a witness: on a third machine of any size, run the command that `paceline cluster token` prints, with --witness added",
			"two voters and no witness: after a node failure, recovery depends entirely on the fence device, and a node that starts alone waits for its peer")
	case v.Total > 1 && v.Votes == v.Needed && v.Votes < v.Total:
		add(&c, api.SeverityWarning, "quorum-margin", "", "bring the missing nodes back online",
			"%d of %d voters are reachable and %d are needed: one more failure loses quorum", v.Votes, v.Total, v.Needed)
	}
	return c
}

func (p DoctorInput) nodes() api.Check {
	c := api.Check{Name: "nodes", Text: "all nodes are online", Findings: unfinishedPatch(p.CIB)}
	for _, n := range p.Status.Nodes {
		switch n.State {
		case api.NodeOnline:
			if n.IsFullMember() && !n.Session && !p.Status.Stale && p.Now.Sub(n.Since) > sessionGrace {
				add(&c, api.SeverityError, "no-session", n.Name, "check that its peer port is open, and check its log",
					"the coordinator has no connection to %s", n.Name)
			}
		case api.NodeUnclean:
			add(&c, api.SeverityError, "node-unclean", n.Name, "`paceline explain "+cib.ShellWord(n.Name)+"` shows what it is waiting for",
				"%s must be fenced%s", n.Name, because(n.Cause))
		case api.NodeStandby:
			if step := PatchStep(p.CIB.NodeByName(n.Name)); step != "" && step != api.PatchQueued {
				continue // the patch ends the standby
			}
			add(&c, api.SeverityWarning, "node-standby", n.Name, "paceline node online "+cib.ShellWord(n.Name),
				"%s is in standby: no resources can fail over to it", n.Name)
		case api.NodeMaintenance:
			add(&c, api.SeverityWarning, "node-maintenance", n.Name, "paceline node ready "+cib.ShellWord(n.Name),
				"%s is in maintenance: its resources are not monitored or recovered", n.Name)
		case api.NodeOffline, api.NodeLeft:
			add(&c, api.SeverityWarning, "node-offline", n.Name, "start it; to remove it permanently: paceline cluster leave "+cib.ShellWord(n.Name), "%s is %s%s", n.Name, n.State, because(n.Cause))
		}
	}
	c.Findings = slices.Concat(c.Findings, p.machines(), networkProblems(p.CIB, p.Status))
	return c
}

func because(cause string) string {
	if cause == "" {
		return ""
	}
	return " (" + cause + ")"
}

// skewMax is the tolerated clock skew. Date rules, expiries and logs rely on the wall clock; leases and timeouts do not.
const skewMax = time.Second

func (p DoctorInput) clocks() api.Check {
	c := api.Check{Name: "clocks", Text: "the clocks of all nodes are in sync"}
	for _, name := range p.inspectedNodes() {
		l := p.Inspections[name]
		if l.Err != nil || name == p.Live.Node {
			continue
		}
		// The node read its clock between request and response, so only an offset beyond that interval is skew.
		if off := max(l.Asked.Sub(l.Time), l.Time.Sub(l.Answered)); off > skewMax {
			add(&c, api.SeverityWarning, "clock-skew", name, "run an NTP client (chrony, systemd-timesyncd) on "+name+" and "+p.Live.Node,
				"the clock of %s differs from that of %s by %v", name, p.Live.Node, off.Round(100*time.Millisecond))
		}
	}
	return c
}

func (p DoctorInput) inspectedNodes() []string { return lists.SortedKeys(p.Inspections) }

// rules reports constraints left over from moves and bans.
func (p DoctorInput) rules() api.Check {
	return api.Check{Name: "rules", Text: "no constraints are left over from a move or ban", Findings: leftoverProblems(p.Status.Leftovers)}
}

func (p DoctorInput) agents() api.Check {
	c := api.Check{Name: "agents", Text: "all resource agents are installed on every node"}
	for _, name := range p.inspectedNodes() {
		if err := p.Inspections[name].Err; err != nil {
			add(&c, api.SeverityWarning, "node-silent", name, "check the pacelined log on that node", "cannot query %s: %s", name, api.AsError(err, "", "").Why)
		}
	}
	uses := map[string][]string{}
	for _, r := range p.CIB.Primitives() {
		if agent := settings.Of(&p.CIB.Configuration).Agent(r).String(); agent != "" {
			uses[agent] = append(uses[agent], r.ID)
		}
	}
	for _, agent := range lists.SortedKeys(uses) {
		var with, without []string
		for _, name := range p.inspectedNodes() {
			l := p.Inspections[name]
			if l.Err != nil || len(l.Agents) == 0 {
				continue
			}
			has := slices.Contains(l.Agents, agent)
			if isUnit(agent) { // template instances and aliases are not listed
				has = !slices.Contains(l.Missing, agent)
			}
			if has {
				with = append(with, name)
			} else {
				without = append(without, name)
			}
		}
		class, _, _ := strings.Cut(agent, ":")
		switch {
		case len(without) == 0:
		case len(with) == 0:
			add(&c, api.SeverityError, "agent-missing", agent, "install it; `paceline ra list "+class+"` lists the installed agents",
				"agent %s, which %s needs, is not installed on any node", agent, List(uses[agent]))
		default:
			add(&c, api.SeverityWarning, "agent-missing", agent, "install it on that node, or ban the resource from the node with a location constraint",
				"%s does not have agent %s: %s cannot run there", List(without), agent, List(uses[agent]))
		}
	}
	return c
}

func isUnit(agent string) bool { return strings.HasPrefix(agent, "systemd:") }

// Units lists the agents of a configuration that are systemd units, each once.
func Units(c *cib.Configuration) []string {
	var out []string
	for _, r := range c.Primitives() {
		if name := settings.Of(c).Agent(r).String(); isUnit(name) {
			out = lists.AppendNew(out, name)
		}
	}
	return out
}

func (p DoctorInput) versions() api.Check {
	c := api.Check{Name: "versions"}
	by := nodesByVersion(p.Status.Nodes)
	all := lists.SortedKeys(by)
	if len(all) < 2 {
		c.Text = "all nodes run the same version"
		if len(all) == 1 {
			c.Text = "all nodes run paceline " + all[0]
		}
		return c
	}
	var words []string
	for _, v := range all {
		words = append(words, v+" on "+List(by[v]))
	}
	add(&c, api.SeverityWarning, "versions-differ", "", "finish the rolling upgrade, one node at a time",
		"the nodes run different versions: %s", strings.Join(words, ", "))
	return c
}

func (p DoctorInput) failures() api.Check {
	c := api.Check{Name: "failures", Text: "no failures are recorded"}
	seen := map[string]bool{}
	for _, f := range p.Status.Failures {
		add(&c, api.SeverityWarning, "failed-action", f.Resource,
			cleanupCommand(f), "on %s: %s", f.Node, failureText(f))
		seen[f.Resource+" "+f.Node] = true
	}
	for _, ns := range p.CIB.Status.Nodes {
		counts := failCounts(ns)
		for _, id := range lists.SortedKeys(counts) {
			if counts[id] == "INFINITY" && !seen[BaseID(id)+" "+ns.Uname] {
				add(&c, api.SeverityWarning, "failcount", id, "paceline resource cleanup "+BaseID(id)+" "+ns.Uname,
					"%s can no longer run on %s: its fail count is INFINITY", id, ns.Uname)
			}
		}
	}
	return c
}

// attention reports what operators have disabled or unmanaged, and may have forgotten.
func (p DoctorInput) attention() api.Check {
	c := api.Check{Name: "attention", Text: "all resources are managed by the cluster"}
	if p.Status.Maintenance {
		add(&c, api.SeverityWarning, "maintenance", "", endMaintenanceHint(p.CIB), "the whole cluster is in maintenance mode")
	}
	var walk func(rs []api.Resource, covered string)
	walk = func(rs []api.Resource, covered string) {
		for _, r := range rs {
			said := covered
			if r.Disabled && !strings.Contains(said, "d") {
				add(&c, api.SeverityWarning, "disabled", r.ID, "paceline resource start "+r.ID, "%s is disabled", r.ID)
				said += "d"
			}
			switch {
			case p.Status.Maintenance || strings.Contains(said, "m"):
			case r.Maintenance:
				add(&c, api.SeverityWarning, "maintenance", r.ID, "paceline resource maintenance "+r.ID+" off", "%s is in maintenance", r.ID)
				said += "m"
			case !r.Managed:
				add(&c, api.SeverityWarning, "unmanaged", r.ID, "paceline resource manage "+r.ID, "%s is not managed", r.ID)
				said += "m"
			}
			if r.Kind == string(cib.KindPrimitive) && r.Role == "Stopped" && !r.Disabled && r.Pending == "" && !p.Status.Transition.Running && !strings.Contains(covered, "c") {
				add(&c, api.SeverityError, "not-running", r.ID, "paceline explain "+r.ID, "%s is not running%s", r.ID, because(r.Blocked))
			}
			if r.Kind == string(cib.KindBundle) {
				said += "c"
			}
			walk(r.Children, said)
		}
	}
	walk(p.Status.Resources, "")
	for _, f := range p.Status.Problems {
		if f.Name == "ticket-stays" {
			c.Findings = append(c.Findings, f)
		}
	}
	return c
}

func (p DoctorInput) configuration() api.Check {
	c := api.Check{Name: "configuration", Text: "no problems found"}
	for _, v := range cib.Validate(p.CIB) {
		f := extension.ConfigurationProblem(v)
		if f.Name == "configuration" {
			f.What = strings.TrimSpace(f.Object+" "+f.Attribute) + ": " + f.What
		}
		c.Findings = append(c.Findings, f)
	}
	c.Findings = append(c.Findings, deviceConflicts(p.CIB)...)
	p.stackNeeds(&c)
	of := settings.Of(&p.CIB.Configuration)
	of.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if _, decided := of.Meta(r, ancestors, cib.MetaClusterStartOnly); !decided && of.Agent(r).Class == "systemd" {
			add(&c, api.SeverityWarning, "unit-unguarded", r.ID, "paceline resource meta "+r.ID+" set "+cib.MetaClusterStartOnly+" true",
				"a package upgrade can start %s on a node where it should be stopped", r.ID)
		}
	})
	slices.SortStableFunc(c.Findings, func(a, b api.Problem) int { return cmp.Compare(a.Severity, b.Severity) })
	return c
}

// daemons reports what the daemons detect themselves: disk errors, rejected peers, foreign packets.
func (p DoctorInput) daemons() api.Check {
	c := api.Check{Name: "daemons", Text: "no daemon reports a problem"}
	c.Findings = slices.Concat(p.Live.Problems, rejectedCalls(p.CIB), OtherManagers(&p.CIB.Configuration, ReportedSoftware(p.CIB)))
	return c
}

// NodeInspection is the result of querying one node.
type NodeInspection struct {
	api.Inspection
	Asked, Answered time.Time // by the querying node's clock
	Err             error
}

// stackNeeds finds the resources whose agents need a part of the Pacemaker stack that some online node lacks.
func (p DoctorInput) stackNeeds(c *api.Check) {
	reported := ReportedSoftware(p.CIB)
	for _, r := range p.CIB.Primitives() {
		agent := settings.Of(&p.CIB.Configuration).Agent(r).String()
		need, ok := cib.StackNeedOf(agent)
		if ok && slices.ContainsFunc(p.Status.Nodes, func(n api.Node) bool {
			return n.Online && n.IsFullMember() && !need.Met(reported[n.Name])
		}) {
			add(c, api.SeverityError, "needs-old-stack", r.ID, need.Instead, "%s: agent %s needs %s", r.ID, agent, need.Needs)
		}
	}
}
