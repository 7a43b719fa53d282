package command

import (
	"bytes"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server"
)

func TestARejectedLoginOnlyWarnsAScriptThatDoesNotWait(t *testing.T) {
	for _, c := range []struct {
		flags    string
		terminal bool
		status   int
	}{{"", false, exitDone}, {" --wait", false, exitRefused}, {"", true, exitRefused}} {
		cluster, socket := serveFake(t, "node1", "node2")
		cluster.MoreAgents = []api.Agent{{Name: "stonith:ipmi"}}
		cluster.Fencer = func(api.FenceRequest) (api.FenceReply, error) {
			return api.FenceReply{Event: api.FenceEvent{Detail: "the login was rejected"}}, nil
		}
		first := cib.Change{Configure: &cib.Configure{Configuration: cluster.Snap.CIB.Configuration}}
		if _, err := cluster.Apply(t.Context(), server.Command{Change: first}); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		s := Streams{
			In: strings.NewReader("guess\n"), Out: &out, Err: &out, Terminal: c.terminal,
			Getenv: func(name string) string { return map[string]string{"PACELINE_SOCKET": socket}[name] },
		}
		status := Run(t.Context(), strings.Fields("paceline fence add ipmi node1=192.0.2.1 --username admin"+c.flags), s)
		if status != c.status || !strings.Contains(out.String(), "the login was rejected") || strings.Contains(out.String(), "committed") != (status == exitDone) {
			t.Errorf("%+v: exit status %d: %s", c, status, &out)
		}
	}
}
