package contract

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// modes reduce an output to the facts that a script can rely on. A later release must have all of them, and may add others. A fact is
// "PLACE VALUE", where only VALUE may contain spaces.
var modes = map[string]func(out string) []string{
	"":        jsonFacts,
	"keys":    keyFacts,
	"columns": columnFacts,
	"lines":   lineFacts,
	"metrics": metricFacts,
}

var (
	// word matches names, enumerated values and addresses, but no prose, time, duration, version or random ID.
	word = regexp.MustCompile(`^(-?[A-Za-z][A-Za-z_:./-]*\d?(:\d)?|10\.77\.[\d.]+)$`)
	// fixedNumbers are the keys of the numbers that depend on neither time nor the number of commits.
	fixedNumbers = []string{"schema", "rc", "value", "score", "copies"}
	// datum matches the names and values that the scripts have configured.
	datum  = regexp.MustCompile(`\b(node\d|web|ip|shop|power|db|dbs|spare|nightly|main|mail|east|blue|10\.77\.[\d.]+)\b`)
	metric = regexp.MustCompile(`(?m)^(paceline_\w+)(.*)`)
	label  = regexp.MustCompile(`(\w+)="`)
)

// columnsMax is the column from which a line counts as prose.
const columnsMax = 10

// jsonFacts has the type of every member, and its value if that is a boolean or a word. The elements of an array are told apart by their
// names, not by their order. Other output than JSON has no facts.
func jsonFacts(out string) (facts []string) {
	var walk func(place, key string, v any)
	walk = func(place, key string, v any) {
		var kind string
		switch v := v.(type) {
		case nil:
			return // like a missing member
		case map[string]any:
			for k, member := range v {
				if !word.MatchString(k) {
					k = "*"
				}
				walk(strings.TrimSuffix(place+"."+key, "."), k, member)
			}
			kind = "{}"
			if len(v) > 0 {
				return
			}
		case []any:
			for _, element := range v {
				walk(place, key+"["+nameOf(element)+"]", element)
			}
			kind = "[]"
			if key == "nodes" { // a list of nodes that grows is another answer
				kind = fmt.Sprint("[", len(v), "]")
			}
		case string:
			if kind = "<text>"; word.MatchString(v) && key != "version" || key == "value" && len(v) < 5 && !strings.Contains(v, " ") {
				kind = `"` + v + `"`
			}
		case float64:
			if kind = "<number>"; slices.Contains(fixedNumbers, key) {
				kind = fmt.Sprint(v)
			}
		case bool:
			kind = fmt.Sprint(v)
		}
		facts = append(facts, place+" "+key+"="+kind)
	}
	var v any
	if json.Unmarshal([]byte(out), &v) == nil {
		walk("json", "", v)
	}
	return facts
}

func nameOf(element any) string {
	object, _ := element.(map[string]any)
	var names []string
	for _, key := range []string{"id", "name", "resource", "node", "operation"} {
		if name, _ := object[key].(string); word.MatchString(name) && (len(names) == 0 || key != "name") {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// keyFacts has only the keys of a JSON object, for an answer that depends on the machine or on timing.
func keyFacts(out string) (facts []string) {
	var object map[string]json.RawMessage
	_ = json.Unmarshal([]byte(out), &object) // other output has no keys
	for key := range maps.Keys(object) {
		facts = append(facts, "keys "+key)
	}
	return facts
}

// columnFacts has, for each line, the columns that hold names and values. The words around them may change.
func columnFacts(out string) (facts []string) {
	for line := range strings.Lines(out) {
		var found []string
		for i, field := range strings.Fields(line) {
			if d := datum.FindString(field); d != "" && i < columnsMax {
				found = append(found, fmt.Sprint(i+1, ":", d))
			}
		}
		if found != nil {
			facts = append(facts, "columns "+strings.Join(found, ","))
		}
	}
	return facts
}

// lineFacts has whole lines, for output that is data.
func lineFacts(out string) (facts []string) {
	for line := range strings.Lines(out) {
		facts = append(facts, "line "+strings.TrimSpace(line))
	}
	return facts
}

// metricFacts has the names of the metrics and of their labels.
func metricFacts(out string) (facts []string) {
	for _, m := range metric.FindAllStringSubmatch(out, -1) {
		facts = append(facts, "metric "+m[1])
		for _, l := range label.FindAllStringSubmatch(m[2], -1) {
			facts = append(facts, m[1]+" "+l[1])
		}
	}
	return facts
}

func TestFactsShowBreaks(t *testing.T) {
	const status = `{"schema": 1, "why": "it is so", "since": 12, "resources": [{"id": "a", "role": "Started", "nodes": ["node1"]}, {"id": "b", "role": "Stopped"}]}`
	for _, c := range []struct {
		mode, released, old, new string
		breaks                   bool
	}{
		{"", status, `"it is so"`, `"reworded text", "added": true`, false},
		{"", status, `12`, `13`, false},
		{"", status, `12`, `"12"`, true},
		{"", status, `"why"`, `"reason"`, true},
		{"", status, `"schema": 1`, `"schema": 2`, true},
		{"", status, `"Started"`, `"Stopped"`, true},
		{"", status, `["node1"]`, `["node1", "node2"]`, true},
		{"", status, `["node1"]`, `null`, true},
		{"", `{"list": [{"up": true}]}`, `"up"`, `"id": "a", "up"`, false},
		{"keys", status, `"Started"`, `"Stopped"`, false},
		{"keys", status, `"why"`, `"reason"`, true},
		{"columns", "web runs on: node1", "runs", "is", false},
		{"columns", "web runs on: node1", "runs", "is running", true},
		{"lines", "a b", "b", "c", true},
		{"metrics", `paceline_up{node="a"} 1`, `"a"} 1`, `"b",site="c"} 0`, false},
		{"metrics", `paceline_up{node="a"} 1`, "node", "host", true},
	} {
		now := withUnnamed(modes[c.mode](strings.Replace(c.released, c.old, c.new, 1)))
		if lost := without(modes[c.mode](c.released), now); (len(lost) > 0) != c.breaks {
			t.Errorf("%s replaced by %s: lost %q", c.old, c.new, lost)
		}
	}
}

var elementName = regexp.MustCompile(`\[[A-Za-z][^\]]*\]`)

// withUnnamed adds the facts as they would be without the names of elements, which an earlier release may not have had.
func withUnnamed(facts []string) []string {
	all := slices.Clone(facts)
	for _, f := range facts {
		all = append(all, elementName.ReplaceAllString(f, "[]"))
	}
	return all
}

// without returns the facts that others lacks.
func without(facts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(facts), func(f string) bool { return slices.Contains(others, f) })
}
