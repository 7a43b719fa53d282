package lint

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/executor"
	"paceline/agent/network/links"
	"paceline/agent/network/membership"
	"paceline/agent/services/alerts"
	"paceline/agent/services/attributes"
	"paceline/agent/services/config"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/agent/timeline"
	"paceline/ctl/crm"
	"paceline/resources/agents/job"
	"paceline/resources/cluster/purge"
)

var updateDocs = flag.Bool("update-docs", false, "make the tables of docs/reference/configuration.md anew")

const configurationPage = "../../docs/reference/configuration.md"

// The tables of docs/reference/configuration.md are what the code says: the first one below each of these headings. `make docs` makes them anew.
func TestConfigurationReference(t *testing.T) {
	text, err := os.ReadFile(configurationPage)
	must(t, err)
	page := string(text)
	for _, part := range []struct {
		heading string
		table   []string
	}{
		{"## Time profiles", profileTable(t)},
		{"### Waits for a node", waitsTable()},
		{"## Cluster options", knownTable("Option", cib.ClusterOptions())},
		{"### Options without effect", idleTable(cib.ClusterOptions())},
		{"## Meta attributes of resources", knownTable("Attribute", cib.MetaAttributes())},
		{"## Operations", knownTable("Attribute", cib.OperationAttributes())},
		{"## Fencing devices", knownTable("Parameter", byAction(cib.DeviceParameters()))},
		{"## Limits", limitsTable()},
		{"## Problems", problemsTable(false)},
		{"### Found by paceline doctor", problemsTable(true)},
	} {
		made, err := withTable(page, part.heading, part.table)
		must(t, err)
		if made != page && !*updateDocs {
			t.Errorf("%q in docs/reference/configuration.md is not what the code says: run `make docs`", part.heading)
		}
		page = made
	}
	if *updateDocs {
		must(t, os.WriteFile(configurationPage, []byte(page), 0o644))
	}
}

// withTable puts a table in the place of the first one below a heading.
func withTable(page, heading string, table []string) (string, error) {
	before, after, found := strings.Cut(page, "\n"+heading+"\n")
	at := strings.Index(after, "\n| ")
	if next := strings.Index(after, "\n#"); !found || at < 0 || next >= 0 && next < at {
		return "", fmt.Errorf("docs/reference/configuration.md has no table below %q", heading)
	}
	rest := after[at+1:]
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	return before + "\n" + heading + "\n" + after[:at+1] + strings.Join(table, "\n") + "\n" + rest, nil
}

func tableOf(head ...string) []string {
	return []string{row(head...), "|" + strings.Repeat(" --- |", len(head))}
}

func row(cells ...string) string {
	for i, c := range cells {
		cells[i] = strings.ReplaceAll(c, "|", "\\|")
	}
	return strings.ReplaceAll("| "+strings.Join(cells, " | ")+" |", "|  |", "| |")
}

// knownTable lists what has an effect and is written by people.
func knownTable(what string, known []cib.Known) []string {
	out := tableOf(what, "Default", "Meaning")
	for _, k := range known {
		if _, idle := k.Idle(); idle || k.Written {
			continue
		}
		text := k.Text
		if len(k.Allowed) > 1 {
			text += " (" + strings.Join(k.Allowed, ", ") + ")"
		}
		out = append(out, row(namesOf(k), k.Default, text))
	}
	return out
}

// namesOf writes the name of an option, and beside it the one that Pacemaker 2 has for it.
func namesOf(k cib.Known) string {
	names := append([]string{k.Name}, k.Old...)
	if old := cib.OptionNames(k.Name); len(old) > 1 && !strings.Contains(old[1], "_") {
		names = append(names, old[1])
	}
	return "`" + strings.Join(names, "`, `") + "`"
}

// idleTable lists what is taken and has no effect, by what holds instead.
func idleTable(known []cib.Known) []string {
	out := tableOf("Options", "Why they have no effect")
	var reasons []string
	names := map[string][]string{}
	for _, k := range known {
		if why, idle := k.Idle(); idle {
			if names[why] == nil {
				reasons = append(reasons, why)
			}
			names[why] = append(names[why], namesOf(k))
		}
	}
	for _, why := range reasons {
		out = append(out, row(strings.Join(names[why], ", "), why))
	}
	return out
}

var deviceAction = regexp.MustCompile(`^pcmk_(list|monitor|off|on|reboot|status)_(action|retries|timeout)$`)

// byAction joins the parameters that every device has for each of its actions.
func byAction(known []cib.Known) []cib.Known {
	var out []cib.Known
	for _, k := range known {
		if m := deviceAction.FindStringSubmatch(k.Name); m != nil {
			k.Name = "pcmk_ACTION_" + m[2]
			k.Text = regexp.MustCompile(`\b`+m[1]+`\b`).ReplaceAllString(k.Text, "ACTION")
			if k.Default == m[1] {
				k.Default = "ACTION"
			}
			if slices.ContainsFunc(out, func(o cib.Known) bool { return o.Name == k.Name }) {
				continue
			}
		}
		out = append(out, k)
	}
	return out
}

func profileTable(t *testing.T) []string {
	out := tableOf("Timing", "lan", "fast", "wan")
	rows := [][]string{{"longest time to detect a failed node in a three-node cluster"}, {"time without a coordinator heartbeat before an election"}, {"node lease: how long an isolated node may act without the coordinator"},
		{"wait for a node that stops responding during a [reload](../how-to/maintenance.md#reload)"}}
	for _, name := range []string{"lan", "fast", "wan"} {
		gossip, err := membership.ProfileByName(name)
		must(t, err)
		raft, err := store.Profile(name)
		must(t, err)
		lease, err := config.NodeLease(name)
		must(t, err)
		for i, d := range []time.Duration{gossip.Detect(3).Round(100 * time.Millisecond), raft.Heartbeat, lease, lease * 3 / 5} {
			rows[i] = append(rows[i], d.String())
		}
	}
	for _, r := range rows {
		out = append(out, row(r...))
	}
	return out
}

func problemsTable(doctor bool) []string {
	out := tableOf("Code", "Meaning")
	for _, k := range problemKinds() {
		if k.Doctor == doctor {
			out = append(out, row("`"+k.Name+"`", k.Text))
		}
	}
	return out
}

func limitsTable() []string {
	mib := func(n int) string { return fmt.Sprintf("%d MiB", n>>20) }
	out := tableOf("Item", "Maximum")
	for _, r := range [][2]string{
		{"voting nodes", fmt.Sprint(quorum.VotersMax)},
		{"addresses per node", fmt.Sprint(links.Max)},
		{"stored size of the configuration, or of one change", mib(store.EntryMax)},
		{"API request", mib(api.BodyMax)},
		{"revisions kept for `diff` and `rollback`", fmt.Sprintf("%d, %s", store.HistoryMax, mib(store.HistoryBytesMax))},
		{"scheduler inputs kept for `history replay`", fmt.Sprintf("%d, %s", timeline.InputsMax, mib(timeline.InputsBytesMax))},
		{"operation log per node", mib((executor.JournalsKept + 1) * executor.RotateBytes)},
		{"concurrent operations per node", fmt.Sprint(executor.ParallelDefault)},
		{"node attribute name; value", fmt.Sprintf("%d KiB; %d KiB", api.AttributeNameMax>>10, api.AttributeValueMax>>10)},
		{fmt.Sprintf("attributes that agents and remote nodes can add, each counting %d bytes more than its name and value", attributes.PairOverhead),
			fmt.Sprintf("per node %d KiB permanent and %s transient; %d KiB of cluster options", attributes.PermanentQuota>>10, mib(attributes.TransientQuota), attributes.OptionQuota>>10)},
		{"changes of permanent attributes by one remote node", fmt.Sprintf("%d per hour", attributes.RemoteCommitsMax)},
		{"instances per clone; replicas per bundle", fmt.Sprint(cib.InstancesMax)},
		{"commit message", fmt.Sprintf("%d KiB", api.MessageMax>>10)},
		{"file in crm syntax", mib(crm.TextMax)},
		{"XML document", fmt.Sprintf("%s, %d levels", mib(cibxml.DocumentMax), cib.DepthMax)},
		{"output kept per job run", mib(job.LogMax)},
		{"cache purge path", fmt.Sprintf("%d bytes", purge.PathMax)},
		{"alerts queued for delivery", fmt.Sprint(alerts.WaitingMax)},
		{"access token lifetime", fmt.Sprintf("%d days", int(api.AccessTTLMax.Hours()/24))},
	} {
		out = append(out, row(r[:]...))
	}
	return out
}

// Every field of paceline.json has its line, and no line is of a field that there is not.
func TestFieldsOfTheDocuments(t *testing.T) {
	text, err := os.ReadFile(configurationPage)
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n## paceline.json\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var have []string
	for _, m := range regexp.MustCompile("(?m)^\\| `([a-z_.]+)` \\|").FindAllStringSubmatch(section, -1) {
		have = append(have, m[1])
	}
	want := fieldsOf(reflect.TypeFor[config.File](), "")
	slices.Sort(have)
	slices.Sort(want)
	if !slices.Equal(have, want) {
		t.Errorf("docs/reference/configuration.md has the fields\n%v\nand the code\n%v", have, want)
	}
}

// fieldsOf lists the fields of a JSON object, those of objects in it with their path.
func fieldsOf(typ reflect.Type, path string) []string {
	var out []string
	for i := range typ.NumField() {
		name, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ",")
		if inner := typ.Field(i).Type; inner.Kind() == reflect.Pointer {
			out = append(out, fieldsOf(inner.Elem(), path+name+".")...)
			continue
		}
		out = append(out, path+name)
	}
	return out
}

func waitsTable() []string {
	out := tableOf("Situation", "Delays", "For", "Ended by *off*")
	for _, w := range lifecycle.Waits {
		out = append(out, row(w.When, w.Delays, w.Length, map[bool]string{true: "yes", false: "no"}[w.EndsIfOff()]))
	}
	return out
}
