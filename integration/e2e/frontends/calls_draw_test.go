package frontends

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// toolOption is an option in the help text of one of Pacemaker's tools.
type toolOption struct {
	short, long string
	valued      bool
}

func optionsIn(help string) map[string]toolOption {
	out := map[string]toolOption{}
	for _, m := range regexp.MustCompile(`(?m)^ {1,2}(?:(-\w), )?--([\w-]+)(=?)`).FindAllStringSubmatch(help, -1) {
		out[m[2]] = toolOption{m[1], "--" + m[2], m[3] != ""}
	}
	return out
}

// shape says how calls of a tool are drawn: one option of each group, where "-" stands for none.
type shape struct {
	tool   string
	weight int
	groups []string
}

var shapes = []shape{
	{"crm_attribute", 8, []string{
		"name name name name name promotion pattern", "update update update query query delete -", "node -", "type -", "lifetime -", "quiet -", "default - - -",
		"utilization verbose query - - - - - - - - -",
	}},
	{"attrd_updater", 4, []string{"name", "update update update-both query query delete -", "node -", "all lifetime verbose - -", "delay - -"}},
	{"crm_master", 1, []string{"update query delete -", "node -", "lifetime -", "quiet -"}},
	{"crm_failcount", 1, []string{"resource", "query query -", "node -", "operation - -", "quiet -"}},
	{"crm_standby", 1, []string{"query -", "node -", "lifetime -", "quiet -"}},
	{"crm_node", 1, []string{"name list partition quorum cluster-id name-for-id", "quiet verbose - -"}},
	{"crm_resource", 2, []string{"resource", "locate get-parameter", "meta utilization - -", "node - -", "quiet -"}},
}

// optionValues are the values by option. @ stands for the subject of the call. Invalid sections are left out, because Pacemaker
// takes two minutes to reject them.
var optionValues = map[string][]string{
	"name": {"master-@"}, "promotion": {"@", ""}, "pattern": {"^master-@$"},
	"update": {"1", "150", "-INFINITY", "-5", "two words", "T", "a=b", ""}, "update-both": {"7"}, "default": {"none", "0", "-1", ""},
	"node":     {"DB1-ha", "DB2-ha", "DB1-ha", "DB2-ha", "db1-ha", "DB2-HA", "Db1-Ha", "db2-ha", "localhost", "", "nowhere"},
	"type":     {"crm_config", "nodes", "status", "reboot", "forever", "rsc_defaults", "op_defaults", "Reboot", "FOREVER"},
	"lifetime": {"reboot", "forever", "reboot", "forever", "status", "nodes", "REBOOT", "Forever", "crm_config"},
	"delay":    {"0", "0s"}, "resource": {"web", "web", "web", "off", "missing"}, "operation": {"start", "monitor"}, "name-for-id": {"11", "5"},
	"get-parameter": {"fake", "target-role", "missing"},
}

// toolCall is a command line, and what it means.
type toolCall struct {
	tool, subject string
	args          []string
	options       [][2]string // full names and values, in order; a stray argument has no name
	shortened     string      // the names of the abbreviated options
}

// last returns the position of the last of these options, or -1.
func (c toolCall) last(names ...string) int {
	for i, o := range slices.Backward(c.options) {
		if slices.Contains(names, o[0]) {
			return i
		}
	}
	return -1
}

func (c toolCall) has(names ...string) bool { return c.last(names...) >= 0 }

// is reports whether an option has one of the values.
func (c toolCall) is(name string, values ...string) bool {
	return c.has(name) && slices.Contains(values, c.options[c.last(name)][1])
}

func (c *toolCall) drop(names ...string) {
	c.options = slices.DeleteFunc(slices.Clone(c.options), func(o [2]string) bool { return slices.Contains(names, o[0]) })
}

func (c *toolCall) set(name, value string) {
	c.drop(name)
	c.options = append(c.options, [2]string{name, value})
}

// respell writes the command line from the options.
func (c *toolCall) respell() {
	c.args = []string{c.tool}
	for _, o := range c.options {
		switch name, value := o[0], o[1]; {
		case name == "":
			c.args = append(c.args, value)
		case name == "promotion":
			c.args = append(c.args, "--promotion", c.subject)
		case name == "update": // Pacemaker takes -INFINITY for options after the long name
			c.args = append(c.args, cmp.Or(map[string]string{"attrd_updater": "-U"}[c.tool], "-v"), value)
		case optionValues[name] != nil:
			c.args = append(c.args, "--"+name, value)
		default:
			c.args = append(c.args, "--"+name)
		}
	}
}

// drawCall returns a call. Whatever it changes has the subject in its name, so calls with different subjects are independent.
func drawCall(r *rand.Rand, help map[string]map[string]toolOption, subject string) toolCall {
	pick := func(list []string) string { return list[r.IntN(len(list))] }
	var weighted []shape
	for _, s := range shapes {
		weighted = append(weighted, slices.Repeat([]shape{s}, s.weight)...)
	}
	s := weighted[r.IntN(len(weighted))]
	c := toolCall{tool: s.tool, subject: subject}
	var parts [][]string
	for _, group := range s.groups {
		name := pick(strings.Fields(group))
		if name == "-" {
			continue
		}
		o, known := help[s.tool][name]
		if !known {
			panic("the help of " + s.tool + " has no --" + name)
		}
		value, shortened := "", r.IntN(25) == 0
		if shortened {
			o.long = o.long[:len(o.long)-1]
		}
		forms := [][]string{{o.short}, {o.long}}
		if o.valued {
			value = strings.ReplaceAll(pick(optionValues[name]), "@", subject)
			forms = [][]string{{o.short, value}, {o.long, value}, {o.long + "=" + value}}
			if value != "" {
				forms = append(forms, []string{o.short + value})
			} else if name == "promotion" {
				forms = [][]string{{o.long}}
			}
		}
		form := forms[r.IntN(len(forms))]
		if shortened && strings.HasPrefix(form[0], "--") {
			c.shortened += name + " "
		}
		parts, c.options = append(parts, form), append(c.options, [2]string{name, value})
	}
	for r.IntN(5) == 0 {
		stray := pick([]string{"", "", subject})
		parts, c.options = append(parts, []string{stray}), append(c.options, [2]string{"", stray})
	}
	r.Shuffle(len(parts), func(i, j int) {
		parts[i], parts[j] = parts[j], parts[i]
		c.options[i], c.options[j] = c.options[j], c.options[i]
	})
	args := []string{s.tool}
	for i, p := range parts {
		if last := len(args) - 1; i > 0 && len(parts[i-1]) == 1 && len(args[last]) == 2 && len(p[0]) == 2 && r.IntN(2) == 0 {
			args[last], p = args[last]+p[0][1:], p[1:] // -G -q as -Gq
		}
		args = append(args, p...)
	}
	c.args = args
	return c
}
