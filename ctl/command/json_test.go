package command

import (
	"bytes"
	"context"
	"encoding/json"
	goflag "flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/ctl/adopt"
	jobadmin "paceline/resources/agents/job/admin"
)

var updateJSON = goflag.Bool("update-json", false, "make docs/reference/json.md anew")

// reply is what commands answer with --json.
type reply struct {
	commands string // with commas
	line     string // what is run to see that it is so; empty where that needs more than a cluster in memory
	value    any    // nil: it is made by the command line; its members are those that line shows
}

// replies are the answers of all commands, in the order of the document.
var replies = []reply{
	{"status, cluster status, corosync status", "status", api.Status{}},
	{"status --watch", "", api.Status{}},
	{"resource start, resource stop, resource restart, resource move, resource ban, resource clear, resource promote, resource demote, " +
		"resource manage, resource unmanage, resource maintenance, resource cleanup, resource refresh, resource reclone, resource trace, resource untrace, node standby, node online, " +
		"node maintenance, node ready, maintenance on, maintenance off, ticket grant, ticket revoke, ticket standby, ticket activate, ticket delete, " +
		"configure edit, configure filter, configure load, configure apply, configure import, configure undo, configure rollback, " +
		"configure default-timeouts, configure commit, cib commit", "resource stop web --wait=10s --yes", api.ChangeReply{}},
	{"service add, service add-farm, service add-postgres, service set, service restart, service remove, fence add", "", api.ChangeReply{}},
	{"service list, service show", "", servicesReply{}},
	{"service add (--print), service add-farm (--print), service add-postgres (--print), fence add (--print)", "", templateReply{}},
	{"configure show", "configure show", api.ConfigurationReply{}},
	{"configure commit-history", "configure commit-history", api.HistoryReply{}},
	{"configure blame", "configure blame web", nil},
	{"configure diff", "configure diff --from 2", nil},
	{"configure plan", "configure plan", nil},
	{"configure verify, verify, configure validate-all", "configure verify", nil},
	{"configure lint", "configure lint good.crm", nil},
	{"cib list", "cib list", nil},
	{"cib diff", "cib diff x", nil},
	{"explain", "explain web", api.Explanation{}},
	{"history", "history", api.TimelineReply{}},
	{"doctor, cluster health", "doctor", api.Checkup{}},
	{"audit", "audit", api.AuditReply{}},
	{"health", "health", api.Health{}},
	{"resource list", "resource list", nil},
	{"resource locate", "resource locate web", nil},
	{"resource constraints", "resource constraints web", nil},
	{"resource operations", "resource operations", nil},
	{"resource scores", "resource scores", nil},
	{"resource logs, service logs", "resource logs web --node node1", api.LogReply{}},
	{"resource traces", "resource traces web", api.TracesReply{}},
	{"resource failcount", "resource failcount web show", nil},
	{"resource param, resource meta, resource utilization, node attribute, node status-attr, node utilization", "resource meta web show", nil},
	{"node show", "node show node1", nil},
	{"node list", "node list", nil},
	{"node server", "node server", nil},
	{"node fence, node clearstate, fence test", "", api.FenceReply{}},
	{"fence sbd", "", api.DisksReply{}},
	{"node delete, cluster leave, cluster remove", "", api.LeaveReply{}},
	{"cluster init", "", api.InitReply{}},
	{"cluster join", "", api.JoinReply{}},
	{"cluster adopt", "", adopt.Adoption{}},
	{"cluster token, node token", "cluster token", api.TokenReply{}},
	{"cluster force-quorum", "", api.ForceQuorumReply{}},
	{"cluster balance", "cluster balance", balanceReply{}},
	{"cluster rotate-key, cluster renew-key", "", api.KeyRotateReply{}},
	{"cluster start, cluster stop, cluster restart, cluster enable, cluster disable, cluster wait_for_startup", "cluster stop --dry-run", serviceReply{}},
	{"cluster patch, node patch", "", patchReply{}},
	{"cluster web", "cluster web", nil},
	{"cluster web (--listen, --off)", "cluster web --listen :8443", api.ChangeReply{}},
	{"ticket show, site ticket", "ticket show", ticketsReply{}},
	{"site purge", "", api.ChangeReply{}},
	{"site status, site init, site join, site leave, site remove", "site init east", api.SitesReply{}},
	{"site token", "site token", api.TokenReply{}},
	{"ticket grant (--auto), ticket revoke (--auto), ticket move", "ticket grant t --auto", api.SiteTicketReply{}},
	{"alert list", "alert list", alertsReply{}},
	{"alert test", "", api.AlertTestReply{}},
	{"job list", "job list", jobsReply{}},
	{"job run", "job run nightly", api.JobRunReply{}},
	{"job history", "job history nightly", api.JobReply{}},
	{"job log", "job log nightly", api.JobLogReply{}},
	{"job rehearse", "job rehearse files --restore 'echo good >$DIR/file'", rehearsalReply{}},
	{"ra classes", "ra classes", nil},
	{"ra list", "ra list ocf heartbeat", nil},
	{"ra providers", "ra providers Dummy", nil},
	{"ra info", "ra info Dummy", api.AgentReply{}},
	{"ra validate", "ra validate Dummy state=/run/x", nil},
	{"dns query", "", api.NameReply{}},
	{"secret list", "secret list", api.SecretsReply{}},
	{"access token", "access token list", api.AccessListReply{}},
	{"version", "version", nil},
}

// elsewhereDescribed are commands whose --json is no reply with a schema of its own here.
var elsewhereDescribed = []string{"report", "ra test", "configure rsctest"}

// jsonCluster is a cluster in memory with what the lines speak of; it returns how to run one.
func jsonCluster(t *testing.T) func(line string) (string, int) {
	c := apitest.New("node1", "node2")
	s := server.New(server.Config{Daemon: c, Cluster: c.Services, Plan: apitest.Plan})
	dir := t.TempDir()
	socket, err := os.MkdirTemp("", "pl")
	if err != nil {
		t.Fatal(err)
	}
	l, err := s.ListenUnix(filepath.Join(socket, "s"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.ServeUnix(ctx, l) }()
	t.Cleanup(func() { cancel(); <-done; os.RemoveAll(socket) })
	run := func(line string) (string, int) {
		var out, errs bytes.Buffer
		streams := Streams{In: strings.NewReader(""), Out: &out, Err: &errs, Getenv: func(name string) string {
			return map[string]string{"PACELINE_SOCKET": filepath.Join(socket, "s"), "XDG_STATE_HOME": dir}[name]
		}}
		status := Run(t.Context(), append([]string{"paceline"}, splitWords(line)...), streams)
		if out.Len() == 0 {
			return errs.String(), status
		}
		return out.String(), status
	}
	t.Chdir(dir)
	if err := os.WriteFile("good.crm", []byte("primitive web ocf:heartbeat:Dummy op monitor interval=10s\nrsc_ticket t-web t: web\n"+
		"primitive nightly ocf:paceline:job params schedule=02:30 command=true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"configure load update good.crm --allow-unknown-agent", "cib new x", "cib use live"} {
		if out, status := run(line); status != 0 {
			t.Fatalf("%s: %d: %s", line, status, out)
		}
	}
	return run
}

// docs/reference/json.md tells what every command with --json answers, as the types have it, and the commands do answer so: `make docs`
// makes the document anew.
func TestJSONIsDocumented(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]bool{}
	for _, r := range replies {
		for _, c := range strings.Split(r.commands, ", ") {
			c, _, _ = strings.Cut(c, " (")
			told[strings.TrimSuffix(c, " --watch")] = true
		}
	}
	for _, row := range table {
		if slices.Contains(flagNames(row.flags), flagJSON.name) && !told[row.path] && !slices.Contains(elsewhereDescribed, row.path) && !isObject(row.path) {
			t.Errorf("nobody tells what `paceline %s --json` answers", row.path)
		}
	}
	run := jsonCluster(t)
	w := &jsonDocument{t: t, descriptions: readDescriptions(t, filepath.Join(root, jsonDescriptions)), used: map[string]bool{}, done: map[reflect.Type]bool{}}
	w.WriteString(strings.ReplaceAll(jsonHead, "'", "`"))
	for _, r := range replies {
		fmt.Fprintf(w, "\n### %s\n\n", r.commands)
		out := ""
		if r.line != "" {
			var status int
			if out, status = run(r.line + " --json"); status != exitDone && status != exitUsage && !strings.HasPrefix(strings.TrimSpace(out), "{") {
				t.Errorf("%s --json: %d: %s", r.line, status, out)
				continue
			}
		}
		if r.value == nil {
			w.members(r.line, out)
			continue
		}
		if strings.Contains(r.line, "--wait") && !strings.Contains(out, `"settled": true`) {
			t.Errorf("%s --json: the wait has not ended: %s", r.line, out)
		}
		typ := reflect.TypeOf(r.value)
		if r.line != "" {
			d := json.NewDecoder(strings.NewReader(out))
			d.DisallowUnknownFields()
			if err := d.Decode(reflect.New(typ).Interface()); err != nil {
				t.Errorf("%s --json is no %s: %v", r.line, typ.Name(), err)
			}
		}
		fmt.Fprintf(w, "%s.\n", w.name(typ))
		w.queue = append(w.queue, typ)
	}
	w.WriteString("\n## Types\n")
	for len(w.queue) > 0 {
		typ := w.queue[0]
		w.queue = w.queue[1:]
		w.structure(typ)
	}
	for name := range w.descriptions {
		if !w.used[name] {
			t.Errorf("%s describes %s, which no command prints", jsonDescriptions, name)
		}
	}
	path := filepath.Join(root, "docs/reference/json.md")
	if *updateJSON {
		if err := os.WriteFile(path, w.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(path); err != nil || !bytes.Equal(have, w.Bytes()) {
		t.Errorf("docs/reference/json.md is not what the types make (%v): run `make docs`", err)
	}
}

// isObject says whether a command takes a line of the language: those answer as load does.
func isObject(path string) bool {
	return slices.ContainsFunc(objectCommands(), func(c command) bool { return c.path == path })
}

// jsonHead is the introduction of the document, with ' for a backtick.
const jsonHead = `# JSON output

Every command that shows or changes something accepts '--json' and then prints one JSON value on standard output. Warnings and errors go
to standard error, and the exit status is the same as without the flag. The HTTP API returns the same values.

* 'schema' is the format version. While it is 1, fields may be added, but are never renamed, removed or redefined. Ignore unknown fields.
* Fields marked *optional* are omitted when empty.
* Times use RFC 3339. Durations are strings such as "1m30s".
* With '--wait', the value is printed when the wait ends. 'settled' shows whether the cluster has settled, and 'failures' lists what failed
  in the meantime. 'unmet' lists what the change did not achieve. The exit status is 1 if either has entries, and 4 after a timeout.
* With '--dry-run', 'actions' lists the planned actions.
* 'status --watch --json' prints a stream, one status per line.
* Commands that take a statement in the crm language, such as 'configure primitive', print the same value as 'configure load'.

This page is generated from the types in the program by 'make docs'.

## Output by command
`

// jsonDocument is the document being made.
type jsonDocument struct {
	bytes.Buffer
	t            *testing.T
	descriptions map[string]string // by "Type" and "Type.field"
	used         map[string]bool
	done         map[reflect.Type]bool
	queue        []reflect.Type
}

// jsonDescriptions holds the prose of the document. It is written for users, unlike the comments of the types.
const jsonDescriptions = "ctl/command/testdata/json_reference.txt"

// readDescriptions parses lines "Type: text", each followed by indented lines "field: text".
func readDescriptions(t *testing.T, path string) map[string]string {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	out, typ := map[string]string{}, ""
	for line := range strings.Lines(string(data)) {
		name, text, ok := strings.Cut(strings.TrimSpace(line), ": ")
		switch {
		case strings.HasPrefix(line, "#"):
		case !ok:
			t.Fatalf("%s: invalid line %q", path, line)
		case strings.HasPrefix(line, " "):
			out[typ+"."+name] = text
		default:
			typ, out[name] = name, text
		}
	}
	return out
}

// describe returns the description of a type or field, if it has one.
func (w *jsonDocument) describe(name string) string {
	w.used[name] = true
	return w.descriptions[name]
}

// members tells the members of a value that the command line makes itself.
func (w *jsonDocument) members(line, out string) {
	var value map[string]any
	if err := json.Unmarshal([]byte(out), &value); err != nil {
		w.t.Errorf("%s --json: %v: %s", line, err, out)
		return
	}
	if value["schema"] != float64(api.Schema) && line != "version" {
		w.t.Errorf("%s --json has no schema: %s", line, out)
	}
	var names []string
	for name := range value {
		names = append(names, name)
	}
	slices.Sort(names)
	fmt.Fprintf(w, "Fields:")
	for i, name := range names {
		sep := ","
		if i == 0 {
			sep = ""
		}
		fmt.Fprintf(w, "%s `%s` (%s)", sep, name, kindOf(value[name]))
	}
	fmt.Fprintf(w, ".\n")
}

func kindOf(v any) string {
	switch v := v.(type) {
	case nil:
		return "null or a value"
	case bool:
		return "boolean"
	case float64:
		return "number"
	case string:
		return "string"
	case []any:
		if len(v) > 0 {
			if m, ok := v[0].(map[string]any); ok {
				return "list of objects with " + strings.Join(sortedNames(m), ", ")
			}
			return "list of " + kindOf(v[0])
		}
		return "list"
	}
	return "object"
}

func sortedNames(m map[string]any) []string {
	var out []string
	for k := range m {
		out = append(out, "`"+k+"`")
	}
	slices.Sort(out)
	return out
}

// name is how the document calls a type.
func (w *jsonDocument) name(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return w.name(t.Elem())
	case reflect.Slice:
		return "list of " + w.name(t.Elem())
	case reflect.Map:
		return "object of " + w.name(t.Elem())
	case reflect.Bool:
		return "boolean"
	case reflect.Int, reflect.Int64, reflect.Uint64, reflect.Uint32, reflect.Uint16, reflect.Uint8:
		if t.Name() == "Duration" {
			return "duration"
		}
		return "number"
	case reflect.String:
		return "string"
	case reflect.Interface:
		return "any value"
	}
	switch {
	case t.PkgPath() == "time":
		return "time"
	case !strings.HasSuffix(t.PkgPath(), "agent/api") && !slices.Contains([]string{"paceline/ctl/command", "paceline/ctl/adopt"}, t.PkgPath()):
		return "object" // the typed configuration and what history keeps: as `configure convert --to json` prints it
	}
	w.queue = append(w.queue, t)
	return "[" + t.Name() + "](#" + strings.ToLower(t.Name()) + ")"
}

// structure writes the table of a type.
func (w *jsonDocument) structure(t reflect.Type) {
	if w.done[t] {
		return
	}
	w.done[t] = true
	text := w.describe(t.Name())
	if text == "" {
		w.t.Errorf("%s does not describe the type %s", jsonDescriptions, t.Name())
	}
	fmt.Fprintf(w, "\n### %s\n\n%s\n\n| Field | Type | Description |\n| --- | --- | --- |\n", t.Name(), text)
	w.fields(t)
}

func (w *jsonDocument) fields(t reflect.Type) {
	for i := range t.NumField() {
		f := t.Field(i)
		tag, rest, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && tag == "" {
			inner := f.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			w.describe(inner.Name())
			w.fields(inner)
			continue
		}
		if tag == "-" || !f.IsExported() {
			continue
		}
		if tag == "" {
			tag = f.Name
		}
		value := w.name(f.Type)
		if strings.Contains(rest, "omit") {
			value += ", *optional*"
		}
		fmt.Fprintf(w, "| `%s` | %s | %s |\n", tag, value, w.describe(t.Name()+"."+tag))
	}
}

// jobsReply is the name under which the reference describes the output of job list.
type jobsReply jobadmin.JobsReply
