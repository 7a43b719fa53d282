package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
	"paceline/resources/extension"
	"paceline/resources/host/secret"
)

// agentName takes "class:provider:type" or "class:type" apart; the type of a unit may hold colons.
func agentName(name string) (class, provider, kind string) {
	class, rest, _ := strings.Cut(name, ":")
	if class == "ocf" {
		provider, kind, _ = strings.Cut(rest, ":")
		return class, provider, kind
	}
	return class, "", rest
}

var raClassesCommand = command{
	path: "ra classes", short: "list agent classes and OCF providers", run: runClasses, flags: onlyJSON,
	examples: []string{"paceline ra classes"},
}

func runClasses(in *invocation) error {
	reply, err := in.api.Agents(in.ctx)
	if err != nil {
		return err
	}
	type class struct {
		Class     string   `json:"class"`
		Agents    int      `json:"agents"`
		Providers []string `json:"providers,omitempty"`
	}
	list := []class{}
	for _, name := range reply.Agents {
		c, p, _ := agentName(name)
		i := slices.IndexFunc(list, func(x class) bool { return x.Class == c })
		if i < 0 {
			i = len(list)
			list = append(list, class{Class: c})
		}
		list[i].Agents++
		if p != "" {
			list[i].Providers = lists.AppendNew(list[i].Providers, p)
		}
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema  int     `json:"schema"`
			Node    string  `json:"node"`
			Classes []class `json:"classes"`
		}{api.Schema, reply.Node, list})
	}
	for _, c := range list {
		in.printf("%s%s\n", c.Class, render.Prefixed(" / ", strings.Join(c.Providers, " ")))
	}
	return nil
}

var raListCommand = command{
	path: "ra list", short: "list the agents of a class or provider", run: runAgents,
	args:  []arg{{name: "CLASS", kind: argClass}, optionalArg("PROVIDER")},
	flags: onlyJSON, examples: []string{"paceline ra list ocf heartbeat", "paceline ra list stonith"},
}

func runAgents(in *invocation) error {
	reply, err := in.api.Agents(in.ctx)
	if err != nil {
		return err
	}
	class, provider, _ := strings.Cut(in.arg(0), ":")
	provider = cmp.Or(in.arg(1), provider)
	var classes []string
	list := []string{}
	for _, name := range reply.Agents {
		c, p, kind := agentName(name)
		classes = lists.AppendNew(classes, c)
		switch {
		case c != class || provider != "" && p != provider:
		case p != "" && provider == "":
			list = append(list, p+":"+kind)
		default:
			list = append(list, kind)
		}
	}
	if len(list) == 0 {
		return notFoundf("list agents", "%s has no agents for %s", reply.Node, strings.Join(in.args, " ")).
			WithHint("available classes: %s", strings.Join(classes, ", "))
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema int      `json:"schema"`
			Node   string   `json:"node"`
			Class  string   `json:"class"`
			Agents []string `json:"agents"`
		}{api.Schema, reply.Node, class, list})
	}
	printEach(in.Out, "%s\n", list)
	return nil
}

var raProvidersCommand = command{
	path: "ra providers", short: "list the providers of an agent type", run: runProviders,
	args:  []arg{{name: "TYPE"}, {name: "CLASS", kind: argClass, optional: true}},
	flags: onlyJSON, examples: []string{"paceline ra providers Dummy"},
}

func runProviders(in *invocation) error {
	reply, err := in.api.Agents(in.ctx)
	if err != nil {
		return err
	}
	list := []string{}
	for _, name := range reply.Agents {
		c, p, kind := agentName(name)
		if kind == in.arg(0) && p != "" && (in.arg(1) == "" || c == in.arg(1)) {
			list = append(list, p)
		}
	}
	if len(list) == 0 {
		return notFoundf("list providers of "+in.arg(0), "no provider on %s has an agent of that type", reply.Node).
			WithHint("run `paceline ra list ocf` to list agents")
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema    int      `json:"schema"`
			Node      string   `json:"node"`
			Type      string   `json:"type"`
			Providers []string `json:"providers"`
		}{api.Schema, reply.Node, in.arg(0), list})
	}
	printEach(in.Out, "%s\n", list)
	return nil
}

var raInfoCommand = command{
	path: "ra info", aliases: []string{"meta"}, short: "show an agent's description, parameters and recommended timeouts", run: runAgentInfo,
	long: "The agent name can be abbreviated: IPaddr2, heartbeat:IPaddr2, stonith:fence_ipmilan. Required parameters are listed\nfirst and marked with *.",
	args: []arg{{name: "AGENT", kind: argAgent}}, flags: onlyJSON,
	examples: []string{"paceline ra info IPaddr2", "paceline ra info stonith:fence_ipmilan"},
}

func runAgentInfo(in *invocation) error {
	a, err := in.api.Agent(in.ctx, in.arg(0))
	if err != nil || in.json() {
		return in.orJSON(a, err)
	}
	in.printf("%s%s\n", a.Name, render.Prefixed(" - ", a.Short))
	if a.Long != "" {
		in.printf("\n%s\n", strings.TrimSpace(a.Long))
	}
	params := slices.Clone(a.Parameters)
	slices.SortStableFunc(params, func(x, y api.AgentParameter) int { return rank(x) - rank(y) })
	if len(params) > 0 {
		in.printf("\nParameters (*: required):\n")
	}
	for _, p := range params {
		mark := " "
		if p.Required {
			mark = "*"
		}
		in.printf("\n%s %s (%s%s", mark, p.Name, cmp.Or(p.Type, "string"), render.Prefixed(", default ", p.Default))
		if len(p.Values) > 0 {
			in.printf(", one of %s", strings.Join(p.Values, " "))
		}
		in.printf(")%s", render.Prefixed(": ", p.Short))
		if p.Deprecated {
			in.printf(" [deprecated]")
		}
		in.printf("\n")
		if long := strings.TrimSpace(p.Long); long != "" && long != p.Short {
			in.printf("      %s\n", strings.ReplaceAll(long, "\n", "\n      "))
		}
	}
	if len(a.Actions) == 0 {
		return nil
	}
	in.printf("\nOperations and recommended timeouts:\n\n")
	w := extension.Table(in.Out)
	for _, op := range a.Actions {
		row := "  " + op.Name + "\ttimeout=" + cib.FormatDuration(time.Duration(op.Timeout))
		if op.Interval > 0 {
			row += "\tinterval=" + cib.FormatDuration(time.Duration(op.Interval))
		}
		fmt.Fprintln(w, row+render.Prefixed("\trole=", op.Role))
	}
	return w.Flush()
}

// rank orders parameters: required, usual, deprecated.
func rank(p api.AgentParameter) int {
	switch {
	case p.Required:
		return 0
	case p.Deprecated:
		return 2
	}
	return 1
}

var raValidateCommand = command{
	path: "ra validate", short: "validate parameters for an agent", run: runAgentValidate,
	long: "Checks names, required parameters, numbers, booleans and allowed values against the agent's metadata. Does not run the agent.",
	args: []arg{{name: "AGENT", kind: argAgent}, {name: "NAME=VALUE", optional: true, repeat: true}}, flags: onlyJSON,
	examples: []string{"paceline ra validate IPaddr2 ip=10.0.0.100 cidr_netmask=24"},
}

func runAgentValidate(in *invocation) error {
	a, err := in.api.Agent(in.ctx, in.arg(0))
	if err != nil {
		return err
	}
	given := map[string]string{}
	var order []string
	for _, w := range in.args[1:] {
		name, value, ok := strings.Cut(w, "=")
		if !ok {
			return usagef("invalid parameter %q: expected NAME=VALUE", w)
		}
		given[name] = value
		order = append(order, name)
	}
	problems := checkParams(a, order, given)
	reply := struct {
		Schema   int           `json:"schema"`
		Agent    string        `json:"agent"`
		OK       bool          `json:"ok"`
		Problems []api.Problem `json:"problems"`
	}{api.Schema, a.Name, !faulty(problems), problems}
	return in.conclude(reply, failIf(!reply.OK), func() {
		render.Problems(in.Out, problems)
		if len(problems) == 0 {
			in.printf("the parameters are valid for %s\n", a.Name)
		}
	})
}

func faulty(list []api.Problem) bool {
	return slices.ContainsFunc(list, func(p api.Problem) bool { return p.Severity == api.SeverityError })
}

// checkParams compares parameters with what an agent says of itself. order is that in which they were given.
func checkParams(a *api.AgentReply, order []string, given map[string]string) []api.Problem {
	out := []api.Problem{}
	add := func(severity, name, what, hint string) {
		out = append(out, api.Problem{Name: "parameter", Severity: severity, Object: a.Name, Attribute: name, What: what, Hint: hint})
	}
	var names []string
	for _, p := range a.Parameters {
		names = append(names, p.Name)
		value, ok := given[p.Name]
		if !ok {
			if p.Required && p.Default == "" {
				add(api.SeverityError, p.Name, "this parameter is required", p.Short)
			}
			continue
		}
		if p.Deprecated {
			add(api.SeverityWarning, p.Name, "this parameter is deprecated", render.Prefixed("use ", p.ReplacedBy))
		}
		if what := unfit(p, value); what != "" {
			add(api.SeverityError, p.Name, what, "")
		}
	}
	for _, name := range order {
		if slices.Contains(names, name) || strings.HasPrefix(name, "pcmk_") || strings.HasPrefix(name, "trace_") {
			continue
		}
		hint := didYouMean(name, names, "run `paceline ra info "+a.Name+"` to list parameters")
		add(api.SeverityError, name, "the agent has no such parameter", hint)
	}
	return out
}

// unfit says why a value does not fit a parameter; empty if it does.
func unfit(p api.AgentParameter, value string) string {
	switch {
	case secret.Is(value): // what it stands for is known where the agent runs
	case len(p.Values) > 0 && !slices.Contains(p.Values, value):
		return "invalid value " + strconv.Quote(value) + ": expected one of " + strings.Join(p.Values, ", ")
	case p.Type == "integer":
		if _, err := strconv.ParseInt(value, 10, 64); err != nil {
			return "invalid integer " + strconv.Quote(value)
		}
	case p.Type == "boolean":
		if _, err := cib.ParseBool(value); err != nil {
			return "invalid boolean " + strconv.Quote(value) + ": expected true or false"
		}
	}
	return ""
}
