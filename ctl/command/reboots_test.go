package command

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/whatif"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
)

// hypervisors has two VMs on cloned storage: live can migrate, and cold cannot.
const hypervisors = `
property stonith-enabled=false
primitive fs ocf:heartbeat:Dummy params fake=1
clone storage fs meta interleave=true
primitive cold ocf:paceline:vm params disk=/srv/cold.raw
primitive live ocf:paceline:vm params disk=/srv/live.raw meta allow-migrate=true
order fs-then-cold Mandatory: storage cold
colocation cold-with-fs inf: cold storage
location cold-home cold 100: node1
location cold-next cold 50: node3
location live-home live 100: node2
primitive power stonith:fence_dummy
`

// serveHypervisors serves a cluster that has settled after prepare's changes, and that carries out nothing. It returns the socket.
func serveHypervisors(t *testing.T, prepare ...cib.Change) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := apitest.New("node1", "node2", "node3")
	conf, err := crm.Parse(hypervisors)
	check(err)
	conf.Nodes = c.Snap.CIB.Configuration.Nodes
	state, err := cib.Apply(c.Snap.CIB, cib.Change{Batch: append([]cib.Change{{Configure: &cib.Configure{Configuration: *conf}}}, prepare...)})
	check(err)
	run, err := whatif.Play(state, time.Now(), nil)
	check(err)
	c.Snap.CIB, c.Still = run.Steps[len(run.Steps)-1].After, true
	for _, n := range c.Snap.CIB.Status.Nodes {
		n.Boot = "first"
	}
	dir, err := os.MkdirTemp("", "pl") // a short path, for the socket
	check(err)
	s := server.New(server.Config{Daemon: c, Cluster: c.Services, Plan: status.PlanBySchedule})
	l, err := s.ListenUnix(filepath.Join(dir, "s"))
	check(err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.ServeUnix(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		check(<-done)
		check(os.RemoveAll(dir))
	})
	return filepath.Join(dir, "s")
}

func TestCommandsAskBeforeTheyRebootAVM(t *testing.T) {
	const cold, live = "this reboots the virtual machine cold", "this reboots the virtual machine live"
	failed := cib.Change{SetTransient: &cib.SetTransient{NodeID: "id-node1", Name: "fail-count-cold#start_0", Value: new("INFINITY")}}
	for _, c := range []struct {
		line, says string
		prepare    []cib.Change
		scripts    bool // without a terminal it proceeds, with a note
	}{
		{"resource move cold node3 --wait=1ms", cold, nil, false}, // it never arrives here
		{"resource ban cold node1", cold, nil, true},
		{"resource param fs set fake 2", cold, nil, true},
		{"resource trace fs", cold, nil, false},
		{"resource restart storage --wait=1ms", cold, nil, true},
		{"resource restart storage --rolling", cold, nil, false},
		{"resource cleanup cold", cold, []cib.Change{failed}, true},
		{"resource refresh cold", cold, []cib.Change{failed}, true},
		{"resource failcount cold delete node1", cold, []cib.Change{failed}, true},
		{"configure delete cold-home", cold, nil, true},
		{"node standby node1", cold, nil, true},
		{"node fence node2", live, nil, false},
		{"cluster remove node1", cold, nil, false},
		{"node patch node1 --degraded", cold, nil, false},
		{"resource move live node3 --dry-run", "", nil, false},
		{"resource restart cold --dry-run", "", nil, false},
	} {
		t.Run(c.line, func(t *testing.T) {
			socket := serveHypervisors(t, c.prepare...)
			getenv := func(name string) string { return map[string]string{"PACELINE_SOCKET": socket}[name] }
			run := func(terminal bool) (string, int) {
				var out strings.Builder
				code := Run(t.Context(), strings.Fields("paceline "+c.line), Streams{In: strings.NewReader("n\n"), Out: &out, Err: &out, Getenv: getenv, Terminal: terminal})
				return out.String(), code
			}
			out, code := run(true)
			if c.says == "" {
				if code != exitDone || strings.Contains(out, "reboots") {
					t.Errorf("exit status %d: %s", code, out)
				}
				return
			}
			if code != exitRefused || !strings.Contains(out, c.says) || !strings.Contains(out, "Continue?") {
				t.Fatalf("at a terminal, exit status %d: %s", code, out)
			}
			client := api.NewClient(socket)
			defer client.Close()
			if r := dashboardShell(getenv)(t.Context(), client, strings.Fields(c.line), ""); r.Err == nil || !strings.Contains(r.Err.Error(), c.says) {
				t.Fatalf("in the web UI: %+v", r)
			}
			if c.scripts {
				if out, code := run(false); code == exitRefused || strings.Count(out, c.says) != 1 {
					t.Errorf("in a script, exit status %d: %s", code, out)
				}
			}
		})
	}
}

func TestStoppingADaemonNamesTheVMsThatMustMigrate(t *testing.T) {
	vm := func(id, node string) api.Resource {
		return api.Resource{ID: id, Agent: "ocf:paceline:vm", Managed: true, Nodes: []string{node}}
	}
	list := []api.Resource{vm("leaves", "node1"), vm("reboots", "node1"), vm("elsewhere", "node2"), {ID: "group", Children: []api.Resource{vm("waits", "node1")}}}
	planned := []api.Action{{Operation: "migrate_to", Resource: "leaves"}, {Operation: "stop", Resource: "leaves"}, {Operation: "start", Resource: "reboots"}}
	if got := strandedVMs(list, "node1", planned); strings.Join(got, " ") != "leaves waits" {
		t.Errorf("got %v", got)
	}
}
