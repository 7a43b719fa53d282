package command

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// namedValue is one name and value of an object.
type namedValue struct {
	Name      string `json:"name"`
	Value     string `json:"value"`
	Transient bool   `json:"transient,omitempty"`
}

// valueAct is what is to be done with a named value: OBJECT {set|delete|show} [NAME] [VALUE].
type valueAct struct {
	object, act, name string
	value             *string
}

func (in *invocation) valueAct() (valueAct, error) {
	v := valueAct{object: in.arg(0), act: cmp.Or(in.arg(1), "show"), name: in.arg(2)}
	usage := func(text string) (valueAct, error) {
		return v, usagef("paceline %s: %s", in.c.Command.FullName(), text).withHint("use set NAME VALUE, delete NAME or show [NAME]")
	}
	most := 3
	switch v.act {
	case "show":
	case "delete", "unset", "remove":
		v.act = "delete"
		if v.name == "" {
			return usage("missing the name to delete")
		}
	case "set":
		most = 4
		if name, value, ok := strings.Cut(v.name, "="); ok && len(in.args) == 3 { // NAME=VALUE is what many type
			v.name, v.value = name, &value
		} else if len(in.args) == 4 {
			v.value = new(in.arg(3))
		} else {
			return usage("missing value")
		}
		if v.name == "" {
			return usage("missing name")
		}
		if !utf8.ValidString(v.name) || !utf8.ValidString(*v.value) { // JSON would change it; not quoted, as it may be a password
			return v, usagef("the name or value is not valid UTF-8").withHint("nothing was changed; set the terminal to UTF-8, or convert the text with iconv")
		}
	default:
		return usage("unknown action \"" + v.act + "\"")
	}
	if len(in.args) > most {
		return usage("unexpected argument \"" + in.args[most] + "\"")
	}
	return v, nil
}

func (in *invocation) valueRequest(v valueAct, section string, yes bool) api.ValueRequest {
	return api.ValueRequest{
		Section: section, Name: v.name, Value: v.value, Message: in.commitMessage(), DryRun: in.isDryRun(),
		Yes: yes, Wait: in.waitLimit(),
	}
}

// runResourceValues shows, sets and deletes the values of one section of a resource.
func runResourceValues(section string) func(*invocation) error {
	return func(in *invocation) error {
		v, err := in.valueAct()
		if err != nil {
			return err
		}
		if v.act == "show" {
			return in.showResourceValues(v, section)
		}
		return in.change("", func(yes bool) (*api.ChangeReply, error) {
			return in.api.ResourceValue(in.ctx, v.object, in.valueRequest(v, section, yes))
		})
	}
}

func (in *invocation) showResourceValues(v valueAct, section string) error {
	conf, err := in.committed()
	if err != nil {
		return err
	}
	r := conf.Configuration.Resource(v.object)
	if r == nil {
		return noResource(v.object, conf.Configuration.ResourceIDs())
	}
	sets := map[string][]cib.NVSet{api.SectionParam: r.Params, api.SectionMeta: r.Meta, api.SectionUtilization: r.Utilization}[section]
	return in.showValues(v, section, pairsOf(cib.NewIndex(conf.Configuration), sets, false))
}

// pairsOf lists the pairs of sets as they count; references are followed.
func pairsOf(index *cib.Index, sets []cib.NVSet, transient bool) []namedValue {
	out := []namedValue{}
	for _, s := range cib.OrderSets(sets) {
		set := index.Set(&s)
		if set == nil {
			continue
		}
		for i := range set.Pairs {
			name, value, ok := index.Pair(&set.Pairs[i])
			if ok && !slices.ContainsFunc(out, func(v namedValue) bool { return v.Name == name }) {
				out = append(out, namedValue{name, value, transient})
			}
		}
	}
	return out
}

// showValues prints all values, or only the wanted one, which a script can use as it is.
func (in *invocation) showValues(v valueAct, kind string, list []namedValue) error {
	if v.name != "" {
		list = lists.Filter(list, func(x namedValue) bool { return x.Name == v.name })
		if len(list) == 0 {
			return notFoundf("show "+kind+" "+v.name+" of "+v.object, "it is not set").
				WithHint("omit the name to show all values")
		}
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema int          `json:"schema"`
			Object string       `json:"object"`
			Kind   string       `json:"kind"`
			Values []namedValue `json:"values"`
		}{api.Schema, v.object, kind, nonNil(list)})
	}
	if v.name != "" {
		in.printf("%s\n", shownValue(list[0]))
		return nil
	}
	for _, x := range list {
		in.printf("%s=%s%s\n", x.Name, shownValue(x), x.lifetimeNote())
	}
	return nil
}

// shownValue hides what is a secret by its name.
func shownValue(v namedValue) string {
	if cib.SecretName(v.Name) {
		return cib.Mask
	}
	return v.Value
}

func (v namedValue) lifetimeNote() string {
	if v.Transient {
		return " (until reboot)"
	}
	return ""
}

// runNodeValues shows, sets and deletes attributes (permanent or transient) or capacities of a node.
func runNodeValues(section string, transient bool) func(*invocation) error {
	return func(in *invocation) error {
		v, err := in.valueAct()
		if err != nil {
			return err
		}
		transient := transient || in.c.Bool("until-reboot")
		if v.act == "show" {
			return in.showNodeValues(v, section, transient)
		}
		return in.change("", func(yes bool) (*api.ChangeReply, error) {
			req := in.valueRequest(v, section, yes)
			req.Transient = transient
			return in.api.NodeValue(in.ctx, v.object, req)
		})
	}
}

func (in *invocation) showNodeValues(v valueAct, section string, transient bool) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	n := state.CIB.NodeByName(v.object)
	if n == nil {
		return noNode(&state.CIB.Configuration, v.object)
	}
	index := cib.NewIndex(&state.CIB.Configuration)
	var list []namedValue
	switch {
	case section == api.SectionUtilization:
		list = pairsOf(index, n.Utilization, false)
	case transient:
		if ns := state.CIB.NodeState(n.ID); ns != nil {
			list = pairsOf(index, ns.Attributes, true)
		}
	default:
		list = pairsOf(index, n.Attributes, false)
	}
	return in.showValues(v, cmp.Or(section, "attribute"), list)
}

// valuesCommand is a command that shows, sets and deletes named values of an object.
func valuesCommand(path, object string, kind argKind, what string, run func(*invocation) error, example string) command {
	return command{
		path: path, short: "show, set or delete " + what, run: run,
		long: "Actions: show [NAME], set NAME VALUE, delete NAME.",
		args: []arg{{name: object, kind: kind}, optionalChoice("ACTION", "show", "set", "delete"),
			optionalNameArg, optionalArg("VALUE")},
		flags: writes, loose: true,
		examples: []string{"paceline " + path + " " + example},
	}
}
