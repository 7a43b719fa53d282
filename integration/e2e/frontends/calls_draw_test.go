package frontends

import (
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

// drawCall returns a command line. Whatever it changes has the subject in its name, so calls with different subjects are independent.
func drawCall(r *rand.Rand, help map[string]map[string]toolOption, subject string) []string {
	pick := func(list []string) string { return list[r.IntN(len(list))] }
	var weighted []shape
	for _, s := range shapes {
		weighted = append(weighted, slices.Repeat([]shape{s}, s.weight)...)
	}
	s := weighted[r.IntN(len(weighted))]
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
		if r.IntN(25) == 0 {
			o.long = o.long[:len(o.long)-1]
		}
		forms := [][]string{{o.short}, {o.long}}
		if o.valued {
			value := strings.ReplaceAll(pick(optionValues[name]), "@", subject)
			forms = [][]string{{o.short, value}, {o.long, value}, {o.long + "=" + value}}
			if value != "" {
				forms = append(forms, []string{o.short + value})
			} else if name == "promotion" {
				forms = [][]string{{o.long}}
			}
		}
		parts = append(parts, forms[r.IntN(len(forms))])
	}
	for r.IntN(5) == 0 {
		parts = append(parts, []string{pick([]string{"", "", "stray"})})
	}
	r.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	args := []string{s.tool}
	for i, p := range parts {
		if last := len(args) - 1; i > 0 && len(parts[i-1]) == 1 && len(args[last]) == 2 && len(p[0]) == 2 && r.IntN(2) == 0 {
			args[last], p = args[last]+p[0][1:], p[1:] // -G -q as -Gq
		}
		args = append(args, p...)
	}
	return args
}
