package command

import (
	"encoding/json"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/server/apitest"
	"paceline/ctl/crm"
)

func TestQueriesAnswerForABundleWithoutAPrimitive(t *testing.T) {
	conf, err := crm.Parse("bundle box podman image=localhost/plain:1")
	if err != nil {
		t.Fatal(err)
	}
	conf.Nodes = apitest.New("node1", "node2", "node3").Snap.CIB.Configuration.Nodes
	socket := serveHypervisors(t, cib.Change{Configure: &cib.Configure{Configuration: *conf}})
	getenv := func(name string) string { return map[string]string{"PACELINE_SOCKET": socket}[name] }
	for _, line := range []string{"operations box", "scores box", "failcount box show"} {
		var out strings.Builder
		code := Run(t.Context(), strings.Fields("paceline --json resource "+line), Streams{Out: &out, Err: &out, Getenv: getenv})
		if code != exitDone || !json.Valid([]byte(out.String())) {
			t.Errorf("%s: exit status %d, output %q", line, code, out.String())
		}
	}
}
