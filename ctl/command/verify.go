package command

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm/draft"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var configureVerifyCommand = command{
	path: "configure verify", short: "check the configuration", run: runVerify,
	long: "Checks structure, references, names and fencing, and checks parameters and timeouts against the agents on this node.\nExits with status 1 on errors, but not on warnings.",
	args: []arg{optionalFileArg}, flags: onlyJSON,
	examples: []string{"paceline configure verify", "paceline configure verify web.crm"},
}

var verifyCommand = command{
	path: "verify", short: "check the configuration (same as 'configure verify')", run: runVerify,
	args: []arg{optionalFileArg}, flags: []flag{flagJSON, flagShadow},
	examples: []string{"paceline verify"},
}

// runVerify checks the session, the shadow copy, the cluster's configuration or a file.
func runVerify(in *invocation) error {
	s, err := in.looking()
	if err != nil {
		return err
	}
	conf := s.Configuration()
	if len(in.args) > 0 {
		text, err := in.readFile(in.arg(0))
		if err != nil {
			return err
		}
		var notes []string
		if conf, notes, err = applyFile(conf, in.arg(0), text, true); err != nil {
			return err
		}
		in.printNotes(notes)
	}
	return in.problemsFound(in.withRivals(conf, check(conf, in.agents(conf, conf.Primitives()))))
}

// withRivals adds what only the running cluster knows: that something else starts what the configuration has, and that the stop timeouts in
// force do not fit into the quiet time of the sites.
func (in *invocation) withRivals(conf *cib.Configuration, found []api.Problem) []api.Problem {
	st, err := in.status()
	if err != nil {
		return found // the configuration can be checked without a coordinator
	}
	found = append(found, in.refusedParameters(conf, st.Problems, found)...)
	for _, p := range st.Problems {
		if p.Name == api.ProblemTicketStop {
			found = append(found, p)
		}
	}
	for r := range conf.Walk() {
		class, _, unit := agentName(agentOf(conf, r))
		for _, p := range st.Problems {
			if p.Name != api.ProblemRival || p.Object != "systemd:"+unit || class != "systemd" && class != "service" {
				continue
			}
			p.Object = "primitive " + strconv.Quote(r.ID)
			if !slices.ContainsFunc(found, func(f api.Problem) bool { return f.Object == p.Object && f.What == p.What }) {
				found = append(found, p)
			}
		}
	}
	return found
}

// problemsFound prints what was found; errors end a command with status 1.
func (in *invocation) problemsFound(problems []api.Problem) error {
	return in.conclude(map[string]any{"schema": api.Schema, "problems": problems}, failIf(faulty(problems)), func() {
		render.Problems(in.Out, problems)
		if len(problems) == 0 {
			in.printf("no problems found\n")
		}
	})
}

// catalogue is what is known of agents, by their full name; nil for one that the node does not have. An agent that is not in it was not
// to be asked.
type catalogue map[string]*api.Agent

// agents asks the node for what the agents of primitives say of themselves.
func (in *invocation) agents(c *cib.Configuration, primitives []*cib.Resource) catalogue {
	out := catalogue{}
	for _, r := range primitives {
		name := agentOf(c, r)
		if _, asked := out[name]; name == "" || asked {
			continue
		}
		ctx, cancel := context.WithTimeout(in.ctx, agentWait)
		a, err := in.api.Agent(ctx, name)
		cancel()
		switch {
		case err == nil:
			out[name] = &a.Agent
		case hasCode(err, api.CodeNotFound):
			out[name] = nil
		}
	}
	return out
}

// agentOf returns the full name of a primitive's agent, or "".
func agentOf(c *cib.Configuration, r *cib.Resource) string {
	if r.Kind != cib.KindPrimitive {
		return ""
	}
	if r.Template != "" && r.Agent.Type == "" {
		if t := c.Template(r.Template); t != nil {
			return t.Agent.String()
		}
		if t := c.Resource(r.Template); t != nil { // invalid: it names a resource
			return t.Agent.String()
		}
	}
	return r.Agent.String()
}

// check lists what is wrong with a configuration and what is doubtful: structure, references and values; then, for agents in the
// catalogue, parameters and time-outs; then fencing.
func check(c *cib.Configuration, agents catalogue) []api.Problem {
	out := []api.Problem{}
	for _, p := range cib.ValidateConfiguration(c) {
		out = append(out, extension.ConfigurationProblem(p))
	}
	k := newChecker(c, agents)
	for _, r := range c.Primitives() {
		k.primitive(r)
	}
	k.fencing()
	k.deviceConflicts()
	k.idleOptions(nil)
	return append(out, k.list...)
}

// doubts holds what a session adds or changes against what its agents say: parameters and operations that they do not have, or miss. They
// are no reason to refuse: the node that commits need not have the same release of an agent as the one that runs it.
func (in *invocation) doubts(s *draft.Session) []api.Problem {
	_, base := s.Base()
	next := s.Configuration()
	changed := map[string]bool{}
	for _, d := range cibxml.Diff(base, next) {
		changed[d.Object] = true
	}
	touched := lists.Filter(next.Primitives(), func(r *cib.Resource) bool { return changed["primitive "+strconv.Quote(r.ID)] })
	k := newChecker(next, in.agents(next, touched))
	for _, r := range touched {
		k.primitive(r)
	}
	k.idleOptions(base)
	out := lists.Filter(k.list, func(p api.Problem) bool {
		return slices.Contains([]string{"missing-parameter", "unknown-parameter", "parameter-type", "unknown-operation", "idle-option", "name-without-resource", "needs-old-stack", api.ProblemRival}, p.Name)
	})
	for i := range out {
		out[i].Severity = api.SeverityWarning
	}
	return out
}

type checker struct {
	c        *cib.Configuration
	index    *cib.Index
	resolved extension.Config
	agents   catalogue
	unique   map[string]string // agent, parameter and value -> resource
	list     []api.Problem
}

func newChecker(c *cib.Configuration, agents catalogue) *checker {
	resolved := extension.NewConfig(&cib.CIB{Configuration: *c}, time.Now())
	return &checker{c: c, resolved: resolved, index: cib.NewIndex(c), agents: agents, unique: map[string]string{}}
}

func (k *checker) add(name, severity string, r *cib.Resource, attribute, what, hint string) {
	k.list = append(k.list, api.Problem{
		Name: name, Severity: severity, Object: "primitive " + strconv.Quote(r.ID), Attribute: attribute, What: what, Hint: hint,
	})
}

// params returns the parameters of a resource, then those of its template.
func (k *checker) params(r *cib.Resource) []cib.NVPair {
	var out []cib.NVPair
	sources := []*cib.Resource{r}
	if t := k.index.Templates[r.Template]; t != nil {
		sources = append(sources, t)
	}
	for _, source := range sources {
		for i := range source.Params {
			if s := k.index.Set(&source.Params[i]); s != nil {
				out = append(out, s.Pairs...)
			}
		}
	}
	return out
}

func (k *checker) primitive(r *cib.Resource) {
	name := agentOf(k.c, r)
	a, asked := k.agents[name]
	if p, is := gluePluginOf(name); is && a == nil {
		k.add("unknown-agent", api.SeverityError, r, "", p.problem(name), p.hint(k.params(r)))
		return
	}
	k.verifyExtensions(r)
	k.stackNeed(r, name)
	if !asked {
		return
	}
	if a == nil {
		k.add("unknown-agent", api.SeverityError, r, "", "agent "+name+" is not installed on this node", "install it on every node that may run it; run `paceline ra list CLASS` to list installed agents")
		return
	}
	k.parameters(r, a)
	k.operations(r, a)
	of := settings.Of(k.c)
	for _, p := range a.Problems {
		if p.DisablingFixes(of.Agent(r).Type) && of.MetaTrue(r, nil, cib.MetaDisableAtBoot, false) {
			continue // the nodes disable it; if one cannot, the status reports that
		}
		k.add(p.Name, p.Severity, r, "", p.What, p.Hint)
	}
}

func (k *checker) parameters(r *cib.Resource, a *api.Agent) {
	var names []string
	known := map[string]api.AgentParameter{}
	for _, p := range a.Parameters {
		names = append(names, p.Name)
		known[p.Name] = p
	}
	given := map[string]bool{}
	for _, pair := range k.params(r) {
		name, value, ok := k.index.Pair(&pair)
		if name == "" || !ok {
			continue
		}
		first := !given[name]
		given[name] = true
		p, is := known[name]
		if !is {
			k.unknownParameter(r, a, name, names)
			continue
		}
		if p.Deprecated {
			k.add("deprecated-parameter", api.SeverityWarning, r, "params "+name, "the agent marks it as deprecated", render.Prefixed("use ", p.ReplacedBy))
		}
		if what := unfit(p, value); what != "" {
			k.add("parameter-type", api.SeverityError, r, "params "+name, what, "see `paceline ra info "+a.Name+"`")
		}
		key := a.Name + " " + name + " " + value
		if other := k.unique[key]; p.Unique && first && other != "" && other != r.ID {
			k.add("not-unique", api.SeverityWarning, r, "params "+name, fmt.Sprintf("%q is also used by %s; the agent requires a unique value", value, other), "")
		} else if p.Unique {
			k.unique[key] = r.ID
		}
	}
	if slices.ContainsFunc(r.Params, func(s cib.NVSet) bool { return k.index.Set(&s) == nil }) {
		return // the reference is told as wrong already; what it would give is not known
	}
	for _, p := range a.Parameters {
		if p.Required && p.Default == "" && !given[p.Name] && !(r.Agent.Class == "stonith" && (p.Name == "action" || p.Name == "plug" || p.Name == "port")) {
			k.add("missing-parameter", api.SeverityError, r, "", fmt.Sprintf("parameter %s is missing: %s", p.Name, render.OrDash(p.Short)), "see `paceline ra info "+a.Name+"`")
		}
	}
}

// suggestion is the hint for an unknown name: the nearest known one, or else fallback.
func suggestion(name string, known []string, fallback string) string {
	if near := cib.Near(name, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return fallback
}

// deviceParameter holds a parameter against those that the cluster reads of every device. It reports whether it is one, or once was.
func (k *checker) deviceParameter(r *cib.Resource, name string) bool {
	table := cib.DeviceParameters()
	if p, ok := cib.Find(table, name); ok {
		for _, pair := range k.params(r) {
			if pair.Name != name {
				continue
			}
			if err := p.Check(pair.Value); err != nil {
				k.add("parameter-type", api.SeverityError, r, "params "+name, err.Error(), "description: "+p.Text)
			}
			break
		}
		return true
	}
	if !strings.HasPrefix(name, "pcmk_") && name != "stonith-timeout" && name != "priority" {
		return false
	}
	hint := suggestion(name, cib.Names(table), "remove it; the devices of a fencing_topology level are used in the order listed")
	k.add("parameter-without-effect", api.SeverityWarning, r, "params "+name, "it has no effect on a fence device", hint)
	return true
}

func (k *checker) unknownParameter(r *cib.Resource, a *api.Agent, name string, names []string) {
	if strings.HasPrefix(a.Name, "stonith:") && k.deviceParameter(r, name) {
		return
	}
	if strings.HasPrefix(name, "OCF_") || strings.HasPrefix(name, "trace_") || len(names) == 0 {
		return // read by the cluster or by every agent; or the agent tells nothing of its parameters
	}
	hint := suggestion(name, names, "run `paceline ra info "+a.Name+"` to list parameters")
	k.add("unknown-parameter", api.SeverityWarning, r, "params "+name, "agent "+a.Name+" has no such parameter", hint)
}

// advice are the time-outs that an agent advises, by operation, and by operation and role.
type advice map[string]time.Duration

func adviceOf(a *api.Agent) (timeouts advice, names []string) {
	timeouts = advice{}
	for _, action := range a.Actions {
		if action.Role != "" {
			timeouts[action.Name+" "+action.Role] = time.Duration(action.Timeout)
		}
		if _, known := timeouts[action.Name]; !known {
			timeouts[action.Name] = time.Duration(action.Timeout)
			names = append(names, action.Name)
		}
	}
	return timeouts, names
}

func (t advice) of(op *cib.Op) (time.Duration, bool) {
	if least, known := t[op.Name+" "+op.Role]; known && op.Role != "" {
		return least, true
	}
	least, known := t[op.Name]
	return least, known
}

// operations holds time-outs against the agent's advice.
func (k *checker) operations(r *cib.Resource, a *api.Agent) {
	advice, names := adviceOf(a)
	if strings.HasPrefix(a.Name, "stonith:") {
		names = append(names, "start", "stop", "monitor") // the cluster's own; a device is started by its monitor
	}
	configured := map[string]bool{}
	ops := slices.Clone(r.Operations.Ops)
	if t := k.index.Templates[r.Template]; t != nil {
		ops = append(ops, t.Operations.Ops...)
	}
	for _, op := range ops {
		configured[op.Name] = true
		least, known := advice.of(op)
		if !known && len(names) > 0 && !slices.Contains(names, op.Name) {
			hint := suggestion(op.Name, names, "")
			k.add("unknown-operation", api.SeverityWarning, r, "op "+op.Name, "agent "+a.Name+" has no such operation", hint)
		}
		k.timeout(r, op.Name, op.Timeout, least)
	}
	for _, name := range []string{"start", "stop"} {
		if !configured[name] {
			k.timeout(r, name, "", advice[name])
		}
	}
	if !configured["monitor"] && advice["monitor"] > 0 && r.Operations.IDRef == "" {
		k.add("no-monitor", api.SeverityWarning, r, "", "it has no monitor operation, so a failure would go unnoticed", "paceline configure monitor "+r.ID+" 10s")
	}
}

// timeout tells one that is below the agent's advice. Without a value the operations' default counts.
func (k *checker) timeout(r *cib.Resource, op, text string, least time.Duration) {
	from := ""
	if text == "" {
		text, from = cib.FormatDuration(settings.DefaultTimeout(settings.Of(k.c).Agent(r), op)), " (the default)"
		for _, s := range cib.OrderSets(k.c.OpDefaults) {
			if v, ok := s.Get("timeout"); ok && s.Rule == nil {
				text = v
				break
			}
		}
	}
	ms, err := cib.ParseMilliseconds(text)
	if err != nil || least <= 0 || time.Duration(ms)*time.Millisecond >= least {
		return // a bad value is told by the structure's check
	}
	k.add("short-timeout", api.SeverityWarning, r, "op "+op, fmt.Sprintf("its timeout of %s%s is shorter than the %s that the agent recommends", text, from, short(least)),
		fmt.Sprintf("op %s timeout=%s", op, short(least)))
}

// idleOptions tells of cluster options that are kept and have no effect, where they differ from the default and from what base says. What
// another cluster manager wrote for people to read is left out.
func (k *checker) idleOptions(base *cib.Configuration) {
	for _, o := range cib.ClusterOptions() {
		value, set := k.c.Option(o.Name)
		why, idle := o.Idle()
		if !set || !idle || o.Written || value == o.Default {
			continue
		}
		if base != nil {
			if before, had := base.Option(o.Name); had && before == value {
				continue
			}
		}
		k.list = append(k.list, api.Problem{
			Name: "idle-option", Severity: api.SeverityWarning, Object: "cluster option " + o.Name, What: "it is kept but has no effect: " + why,
		})
	}
}

// fencing tells of fencing that is switched off; that there is no device is a finding of the structure.
func (k *checker) fencing() {
	v, ok := k.c.Option("fencing-enabled")
	if on, err := cib.ParseBool(v); !ok || err != nil || on || len(k.c.Primitives()) == 0 {
		return
	}
	k.list = append(k.list, api.Problem{
		Name: "fencing-off", Severity: api.SeverityWarning, Object: "fencing",
		What: "it is disabled: resources fail over without confirmation that the failed node is off, which risks split-brain",
		Hint: "configure a fence device and set fencing-enabled=true",
	})
}
