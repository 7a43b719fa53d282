package ocftools

import (
	"bytes"
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func outputOf(t *testing.T, f *fake, line string) string {
	var out bytes.Buffer
	words := strings.Fields(line)
	run(&call{ctx: t.Context(), name: words[0], args: words[1:], env: os.Getenv, daemon: f, stdout: &out, stderr: &out})
	return out.String()
}

func TestRejectedCallIsAProblem(t *testing.T) {
	t.Setenv("OCF_RESOURCE_INSTANCE", "db:1")
	t.Setenv("OCF_RESKEY_CRM_meta_on_node", "alpha")
	t.Setenv("OCF_RESKEY_key", "hunter2")
	f := &fake{}
	outputOf(t, f, "crm_attribute -n missing -G")
	outputOf(t, f, "crm_attribute -n hunter2 --bogus")
	if len(f.told) != 1 || !strings.HasPrefix(f.told[0], "transient///rejected-call-db=crm_attribute -n '$OCF_RESKEY_key' --bogus: unknown") {
		t.Fatalf("recorded %q", f.told)
	}
	f.have = []api.Attribute{{Scope: api.ScopeTransient, Node: "alpha", Name: "rejected-call-db"}}
	if outputOf(t, f, "crm_mon -d"); len(f.told) != 1 {
		t.Errorf("a second call was recorded: %q", f.told)
	}
	state := testCIB()
	state.Status.Nodes[0].Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "rejected-call-db", Value: "crm_mon -d"}}}}
	for _, p := range statusOf(state).Problems {
		if p.Name == "agent-call-rejected" && strings.Contains(p.What, "crm_mon -d") {
			return
		}
	}
	t.Error("the status does not show the call")
}

func TestRejectedCallHidesSecrets(t *testing.T) {
	t.Setenv("OCF_RESOURCE_INSTANCE", "db")
	t.Setenv("OCF_RESKEY_CRM_meta_on_node", "alpha")
	t.Setenv("OCF_RESKEY_key", `hunter"1`)
	t.Setenv("PGPASSWORD", "hunter2")
	for _, line := range []string{
		`crm_resource hunter"1`, "crm_resource hunter2", "attrd_updater --bogus -p -n key -U hunter3", "crm_standby -qvhunter3",
		"crm_resource --bogus --option=password=hunter3", "cibadmin --bogus -X <hunter3/>",
	} {
		f := &fake{}
		if outputOf(t, f, line); len(f.told) != 1 || strings.Contains(f.told[0], "hunter") {
			t.Errorf("%s: recorded %q", line, f.told)
		}
	}
}

func TestWhatOtherProgramsSearchFor(t *testing.T) {
	for line, want := range map[string]string{
		"crm_mon -1rf":             `(?s)Stopped: \[ beta \].*Migration Summary:\n$`,
		"crm_attribute --help-all": "--list-options",
		"crm_attribute --list-options=cluster --all --output-as=xml":                                               `<parameter name="stonith-enabled"`,
		"crm_resource --list-options=primitive --output-as=xml":                                                    `<parameter name="target-role"`,
		"crm_resource --validate --output-as xml --class ocf --provider paceline --agent vip --option ip=nonsense": `<output source="stderr">.*nonsense`,
		"stonith_admin --validate --output-as xml --agent fence_missing":                                           `valid="false"`,
	} {
		if got := outputOf(t, &fake{}, line); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: want %s in\n%s", line, want, got)
		}
	}
}

func TestClonedGroupInText(t *testing.T) {
	member := func(id string, nodes ...string) api.Resource {
		r := api.Resource{ID: id, Kind: "primitive", Managed: true}
		for _, n := range nodes {
			r.Instances = append(r.Instances, api.Instance{Node: n, Role: "Started"})
		}
		return r
	}
	s := &api.Status{Nodes: []api.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "w", Role: api.RoleWitness}}, Resources: []api.Resource{
		{ID: "all", Kind: "clone", Children: []api.Resource{{ID: "g", Kind: "group", Children: []api.Resource{member("x", "a", "b"), member("y", "a")}}}},
	}}
	m := &monCall{inactive: true}
	const want = "* Clone Set: all [g]: * Resource Group: g:1: * x (): Started b * y (): Stopped * Started: [ a ] * Stopped: [ c ]"
	if got := strings.Join(strings.Fields(strings.Join(m.lines(m.resources(s, &cib.CIB{})), " ")), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// A stray argument in front changes nothing about how the others are read.
func FuzzOptions(f *testing.F) {
	f.Add("-qnx --na=y -p -- -n")
	f.Add("- --= -n")
	f.Fuzz(func(t *testing.T, line string) {
		read := func(line string) (got struct {
			name, promotion string
			quiet, failed   bool
		}) {
			o := &options{known: map[string]option{}, given: map[string]bool{}}
			o.text(&got.name, "name", "n")
			o.maybe(&got.promotion, "promotion", "p")
			o.bool(&got.quiet, "quiet", "q")
			o.read(strings.Split(line, " "), true)
			got.failed = o.stopped != nil
			return got
		}
		if a, b := read(line), read(" "+line); a != b {
			t.Errorf("%+v became %+v", a, b)
		}
	})
}

func TestOvertakenValueIsRepeated(t *testing.T) {
	for _, line := range []string{"crm_attribute -z -N alpha -n cpu -v 1", "crm_resource -r ip -z -p cpu -v 1"} {
		f := &fake{err: api.Errorf(api.CodeConflict, "change", "another change came first")}
		if outputOf(t, f, line); len(f.told) != editTries {
			t.Errorf("%s: %d attempts, want %d", line, len(f.told), editTries)
		}
	}
}

// transientOnly is the daemon of an isolated node.
type transientOnly struct{ *fake }

func (d transientOnly) SetAttributes(ctx context.Context, r api.AttributesRequest) error {
	if r.Changes[0].Scope != api.ScopeTransient {
		return api.Errorf(api.CodeNoCoordinator, "set attributes", "this node is isolated")
	}
	return d.fake.SetAttributes(ctx, r)
}

func TestAdoptedScoreOnIsolatedNode(t *testing.T) {
	for arg, want := range map[string]string{"-v5": "transient///master-db=5 ", "-D": "transient///master-db "} {
		f := &fake{have: []api.Attribute{{Scope: api.ScopePermanent, Node: "alpha", Name: "master-db", Value: "9"}}}
		var out bytes.Buffer
		code := run(&call{ctx: t.Context(), name: "crm_master", args: []string{"-rdb", arg}, env: os.Getenv, daemon: transientOnly{f}, stdout: &out, stderr: &out})
		if code != 0 || len(f.told) != 1 || !strings.HasPrefix(f.told[0], want) || !strings.Contains(out.String(), "warning") {
			t.Errorf("crm_master %s: exit status %d, changes %q, output %q", arg, code, f.told, &out)
		}
	}
}
