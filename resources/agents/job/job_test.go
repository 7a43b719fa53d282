package job

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/host/procfs"
	"paceline/resources/nstest"
)

// TestMain makes the test binary attend to commands, as the daemon's does.
func TestMain(m *testing.M) {
	if Attend(os.Args) {
		return
	}
	os.Exit(m.Run())
}

// bed is a node with one job.
type bed struct {
	t     *testing.T
	dir   string
	group string
	r     *Runner
	req   resources.Request
}

func newBed(t *testing.T, group, command string, params ...string) *bed {
	b := &bed{t: t, dir: t.TempDir(), group: group}
	b.req = resources.Request{Agent: Agent, Resource: "nightly", Timeout: 20 * time.Second, Node: "n1", Params: map[string]string{"schedule": "daily", "command": command}}
	for i := 0; i < len(params); i += 2 {
		b.req.Params[params[i]] = params[i+1]
	}
	b.restart()
	t.Cleanup(func() { b.run(resources.Stop, resources.OK) })
	return b
}

// restart has another daemon take over.
func (b *bed) restart() {
	b.r = New(Config{RunDir: b.dir, LogDir: b.dir + "/logs", Cgroup: b.group})
	b.r.killAfter = 200 * time.Millisecond
}

func (b *bed) run(operation string, want resources.ExitCode) resources.Result {
	b.t.Helper()
	req := b.req
	req.Operation = operation
	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	res := b.r.Run(ctx, req)
	if res.Code != want {
		b.t.Fatalf("%s: got %+v, want %v", operation, res, want)
	}
	return res
}

func (b *bed) work(key string) resources.Worked {
	return b.r.Work(b.t.Context(), b.req, resources.Work{Key: key, Due: time.Date(2026, 12, 24, 2, 30, 0, 0, time.UTC)})
}

func (b *bed) file(name string) string {
	text, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		return ""
	}
	return string(text)
}

// wait waits until a file has something in it.
func (b *bed) wait(name string) string {
	b.t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		if s := b.file(name); strings.HasSuffix(s, "\n") {
			return strings.TrimSpace(s)
		}
	}
	b.t.Fatalf("nothing was written to %s", name)
	return ""
}

// alive says whether a process goes on; one that waits for its parent's attention does not.
func alive(t *testing.T, pid string) bool {
	t.Helper()
	n, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	p, err := procfs.Stat(n)
	return err == nil && !p.Ended()
}

// A run starts once, however often it is requested, and is reported with its output.
func TestRunOnce(t *testing.T) {
	me, err := user.LookupId(strconv.Itoa(os.Getuid()))
	if err != nil {
		t.Skip("needs a user with a name: ", err)
	}
	b := newBed(t, "", `echo "$PACELINE_JOB $PACELINE_JOB_DUE $PACELINE_NODE $USER" >>$OUT; echo well; echo so`, "env", "OUT=ran", "user", me.Username, "directory", t.TempDir())
	b.req.Params["directory"] = b.dir
	b.run(resources.Monitor, resources.NotRunning)
	if w := b.work("1"); !w.Began.IsZero() || !strings.Contains(w.Reason, "is not started on n1") {
		t.Fatalf("before the start: %+v", w)
	}
	b.run(resources.Start, resources.OK)
	b.run(resources.Monitor, resources.OK)
	for range 2 {
		w := b.work("1")
		if w.Code != resources.OK || w.Output != "well\nso" || w.Began.IsZero() || w.Ended.Before(w.Began) {
			t.Fatalf("got %+v", w)
		}
		b.restart()
	}
	b.run(resources.Stop, resources.OK)
	b.run(resources.Start, resources.OK)
	if w := b.work("1"); w.Code != resources.OK {
		t.Fatalf("after stop and start: %+v", w)
	}
	if left, err := os.ReadDir(b.dir + "/job-orders"); err != nil || len(left) > 0 {
		t.Errorf("orders are left, with what secrets they have: %v, %v", left, err)
	}
	if got := b.file("ran"); got != "nightly 2026-12-24T02:30:00Z n1 "+me.Username+"\n" {
		t.Errorf("it wrote %q", got)
	}
	if w := b.work("2"); w.Code != resources.OK || strings.Count(b.file("ran"), "\n") != 2 {
		t.Errorf("the next run: %+v, wrote %q", w, b.file("ran"))
	}
	if text, err := os.ReadFile(Log(b.dir+"/logs", "nightly", "2")); err != nil || string(text) != "well\nso\n" {
		t.Errorf("its log is %q, %v", text, err)
	}
}

func TestRunFails(t *testing.T) {
	for _, c := range []struct {
		command, want string
		params        []string
	}{
		{"echo begin; echo no space left >&2; exit 3", "exit status 3; last output: no space left", nil},
		{"kill -9 $$", "signal: killed", nil},
		{"trap '' TERM; sleep 1000 & echo $!; wait; sleep 1000", "it exceeded its timeout of 3s and was terminated; last output: ", []string{"timeout", "3s"}},
	} {
		b := newBed(t, "", c.command, c.params...)
		b.run(resources.Start, resources.OK)
		if w := b.work("1"); w.Code != resources.GenericError || !strings.HasPrefix(w.Reason, c.want) || w.Ended.IsZero() {
			t.Errorf("%s: got %+v, want %q", c.command, w, c.want)
		} else if pid := w.Reason[len(c.want):]; pid != "" && alive(t, pid) {
			t.Errorf("process %s is left", pid)
		}
	}
}

// A run outlives the daemon, and the next one tells its end.
func TestRunOutlivesDaemon(t *testing.T) {
	b := newBed(t, "", "echo $$ >pid; while [ ! -e go ]; do sleep 0.01; done; echo over; exit 7")
	b.req.Params["directory"] = b.dir
	b.run(resources.Start, resources.OK)
	ctx, cancel := context.WithCancel(t.Context())
	told := make(chan resources.Worked)
	go func() { told <- b.r.Work(ctx, b.req, resources.Work{Key: "1"}) }()
	pid := b.wait("pid")
	cancel()
	if w := <-told; w.Code != resources.Unknown || w.Began.IsZero() || !alive(t, pid) {
		t.Fatalf("got %+v", w)
	}
	b.restart()
	if w := b.work("2"); !w.Began.IsZero() || !strings.Contains(w.Reason, "still in progress") {
		t.Errorf("another run beside it: %+v", w)
	}
	if err := os.WriteFile(b.dir+"/go", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if w := b.work("1"); w.Reason != "exit status 7; last output: over" {
		t.Errorf("got %+v", w)
	}
}

// With the resource its run ends, whole, and does not begin again.
func TestStopEndsRun(t *testing.T) {
	b := newBed(t, nstest.Cgroup(t), "setsid sleep 1000 & echo $! >>pid; wait")
	b.req.Params["directory"] = b.dir
	b.run(resources.Start, resources.OK)
	told := make(chan resources.Worked)
	go func() { told <- b.work("1") }()
	pid := b.wait("pid")
	b.run(resources.Stop, resources.OK)
	if w := <-told; w.Code != resources.NotRunning || w.Began.IsZero() || alive(t, pid) {
		t.Errorf("got %+v; alive: %v", w, alive(t, pid))
	}
	b.run(resources.Start, resources.OK)
	if w := b.work("1"); w.Code != resources.NotRunning || strings.Count(b.file("pid"), "\n") != 1 {
		t.Errorf("asked again: %+v, began %q", w, b.file("pid"))
	}
}

func TestTheLogOfAStoppedRunHasNoSecret(t *testing.T) {
	b := newBed(t, nstest.Cgroup(t), `echo "using $KEY"; sleep 1000`, "env", "KEY=planted")
	b.req.Secret = []string{"env"}
	b.run(resources.Start, resources.OK)
	told := make(chan resources.Worked)
	go func() { told <- b.work("1") }()
	got := b.wait("logs/nightly/1.log")
	b.run(resources.Stop, resources.OK)
	if <-told; got != "using ***" {
		t.Errorf("the log has %q", got)
	}
}

// What a command leaves behind ends with the run; one that leaves its output open does not hold it up.
func TestNothingIsLeft(t *testing.T) {
	b := newBed(t, "", "setsid sleep 1000 & echo $!")
	b.run(resources.Start, resources.OK)
	w := b.work("1")
	if w.Code != resources.OK || alive(t, strings.TrimSpace(w.Output)) {
		t.Errorf("got %+v", w)
	}
}

// However much a command prints, the beginning and the end of it are kept, and no more.
func TestOutputIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("starts dozens of runs: left out with -short")
	}
	b := newBed(t, "", "echo first; seq 1 1000000; echo last")
	b.run(resources.Start, resources.OK)
	if w := b.work("1"); w.Code != resources.OK || !strings.HasSuffix(w.Output, "1000000\nlast") {
		t.Fatalf("got %+v", w)
	}
	text, err := os.ReadFile(Log(b.dir+"/logs", "nightly", "1"))
	if err != nil || len(text) > LogMax || !bytes.HasPrefix(text, []byte("first\n1\n2\n")) || !bytes.HasSuffix(text, []byte("\n1000000\nlast\n")) ||
		bytes.Count(text, []byte("bytes omitted")) != 1 {
		t.Errorf("%d bytes, %v: %.30q ... %q", len(text), err, text, text[len(text)-30:])
	}
	for i := range logsKept + 5 {
		b.req.Params["command"] = "true"
		b.work(fmt.Sprint("x", i))
	}
	if files, err := os.ReadDir(b.dir + "/logs/nightly"); err != nil || len(files) != logsKept {
		t.Errorf("%d logs are kept, %v", len(files), err)
	}
}

func TestBadParameters(t *testing.T) {
	for _, c := range []struct {
		name, value string
		code        resources.ExitCode
		want        string
	}{
		{"schedule", "25:00", resources.NotConfigured, "parameter schedule: hour: 25 is out of range (0 to 23)"},
		{"schedule", "", resources.NotConfigured, "parameter schedule: is required but not set"},
		{"max-age", "soon", resources.NotConfigured, `parameter max-age: invalid duration "soon" (examples: 20s, 500ms, 2min)`},
		{"on-loss", "retry", resources.NotConfigured, `parameter on-loss: "retry" is not one of fail, again`},
		{"timeout", "0", resources.NotConfigured, "parameter timeout: 0s is too short for any command"},
		{"directory", "tmp", resources.NotConfigured, `parameter directory: "tmp" is not an absolute path`},
		{"env", "A", resources.NotConfigured, `parameter env: "A" is not NAME=value`},
		{"env", "A=K\xf6ln", resources.NotConfigured, "parameter env: a variable is not UTF-8 text: convert the file"},
		{"command", "no-such-program --now", resources.NotInstalled, "command: no-such-program does not exist on this node"},
		{"command", "/nowhere/x", resources.NotInstalled, "command: /nowhere/x does not exist on this node"},
		{"user", "no such", resources.InvalidArgument, `user "no such" does not exist on this node`},
	} {
		b := newBed(t, "", "true", c.name, c.value)
		if res := b.run(resources.Start, c.code); res.Reason != c.want {
			t.Errorf("%s=%s: got %q, want %q", c.name, c.value, res.Reason, c.want)
		}
	}
	for _, command := range []string{"cd /tmp && ls", "A=1 true", "if true; then true; fi", "(true)", "/bin/true", `"quoted program"`} {
		newBed(t, "", command).run(resources.Start, resources.OK)
	}
}

func TestAStoppedRunCanWriteWhileItCleansUp(t *testing.T) {
	for name, command := range map[string]string{
		"in the shell":           `trap 'sleep 0.2; echo cleaning; echo done >cleaned; exit' TERM; echo $$ >pid; while :; do sleep 0.05; done`,
		"after the shell exited": `(trap 'sleep 2.5; echo cleaning; echo done >cleaned; exit' TERM; echo $$ >pid; while :; do sleep 0.05; done); true`,
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, nstest.Cgroup(t), command)
			b.req.Params["directory"] = b.dir
			b.run(resources.Start, resources.OK)
			result := make(chan resources.Worked)
			go func() { result <- b.work("1") }()
			b.wait("pid")
			b.run(resources.Stop, resources.OK)
			if w := <-result; w.Code != resources.NotRunning || b.file("cleaned") == "" || !strings.Contains(b.file("logs/nightly/1.log"), "cleaning") {
				t.Errorf("got %+v, the file %q and the log %q", w, b.file("cleaned"), b.file("logs/nightly/1.log"))
			}
		})
	}
}
