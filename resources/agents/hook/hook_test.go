package hook

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster/attribute"
	"paceline/resources/host/procfs"
	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
)

const address = "192.0.2.7"

// daemonDir makes the test binary act as a daemon that exits while a command runs.
const daemonDir = "HOOK_TEST_DAEMON"

func TestMain(m *testing.M) {
	if dir := os.Getenv(daemonDir); dir != "" {
		r := New(Config{RunDir: dir})
		go r.Run(context.Background(), resources.Request{Resource: "h:0", Operation: "start", Params: slowStart(dir)})
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
			if n := (note{}); r.notes.Load("h:0", &n) && n.Running != nil {
				os.Exit(0)
			}
		}
		os.Exit(1)
	}
	os.Exit(nstest.Main(m))
}

// slowStart has a start command that waits for the file go, and then writes more than a pipe holds.
func slowStart(dir string) map[string]string {
	return map[string]string{
		"start":  "cd " + dir + "; while [ -d " + dir + " -a ! -e go ]; do sleep 0.01; done; head -c 200000 /dev/zero && echo start >>log",
		"notify": "echo >>" + dir + "/log", "command_timeout": "1min",
	}
}

type hookTest struct {
	*testing.T
	dir     string
	tracked attribute.Local
	runner  *Runner
	params  map[string]string
	timeout time.Duration
}

// newHookTest prepares a hook whose commands run in a directory of their own.
func newHookTest(t *testing.T, params map[string]string) *hookTest {
	ht := &hookTest{T: t, dir: t.TempDir(), params: params, timeout: time.Minute}
	for name := range (&hook{}).commands() {
		if params[name] != "" {
			params[name] = "cd " + ht.dir + "; " + params[name]
		}
	}
	ht.restartDaemon()
	return ht
}

func (ht *hookTest) restartDaemon() {
	if ht.runner != nil {
		ht.runner.Close()
	}
	ht.runner = New(Config{RunDir: ht.dir, Tracked: &ht.tracked})
	ht.Cleanup(ht.runner.Close)
}

func (ht *hookTest) run(op string, want resources.ExitCode) string {
	ht.Helper()
	ctx, cancel := context.WithTimeout(ht.Context(), ht.timeout)
	defer cancel()
	res := ht.runner.Run(ctx, resources.Request{Resource: "h:0", Node: "alpha", Operation: op, Params: maps.Clone(ht.params)})
	if res.Code != want {
		ht.Fatalf("%s: got %+v, want %d", op, res, want)
	}
	return res.Reason
}

func (ht *hookTest) log() string {
	b, _ := os.ReadFile(filepath.Join(ht.dir, "log"))
	return strings.ReplaceAll(strings.TrimSpace(string(b)), "\n", ", ")
}

func (ht *hookTest) until(what string, done func() bool) {
	ht.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			ht.Fatalf("timed out waiting for %s; the commands logged %q", what, ht.log())
		}
	}
}

// logged waits until the commands have finished and logged exactly this since the last call.
func (ht *hookTest) logged(want string) {
	ht.Helper()
	ht.until(want, func() bool { return ht.log() == want })
	if m := ht.runner.loops.Get("h:0"); m != nil {
		m.await(ht.Context())
	}
	ht.must(os.RemoveAll(filepath.Join(ht.dir, "log")))
}

func (ht *hookTest) must(err error) {
	ht.Helper()
	if err != nil {
		ht.Fatal(err)
	}
}

func (ht *hookTest) release() { ht.must(os.WriteFile(filepath.Join(ht.dir, "go"), nil, 0o600)) }

// link makes an interface, and returns a function that adds or removes the address.
func (ht *hookTest) link() func(present bool) {
	nstest.Need(ht)
	veth := &netlink.Veth{Name: "hook0", PeerName: "hook1"}
	ht.must(netlink.LinkAdd(veth))
	ht.Cleanup(func() { _ = netlink.LinkDel(veth) })
	a, err := netlink.ParseAddr(address + "/32")
	ht.must(err)
	return func(present bool) {
		if present {
			ht.must(netlink.AddrAdd(veth, a))
		} else {
			ht.must(netlink.AddrDel(veth, a))
		}
	}
}

func TestInAGroup(t *testing.T) {
	ht := newHookTest(t, map[string]string{
		"start": "echo start $PACELINE_STATE $PACELINE_RESOURCE $PACELINE_NODE >>log", "stop": "echo stop >>log", "notify": "echo >>log",
	})
	ht.run("stop", resources.OK)
	ht.run("start", resources.OK)
	ht.restartDaemon()
	ht.run("monitor", resources.OK)
	ht.run("start", resources.OK)
	ht.params["name"], ht.params["priority"] = "VI_1", "90"
	ht.run("reload-agent", resources.OK)
	ht.run("stop", resources.OK)
	ht.run("monitor", resources.NotRunning)
	if got, want := ht.log(), "start MASTER h alpha, INSTANCE h MASTER 100, stop, INSTANCE VI_1 BACKUP 90"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedCommand(t *testing.T) {
	const want = "the start command failed: exit status 3: no route"
	ht := newHookTest(t, map[string]string{"start": "echo no route >&2; exit 3", "stop": "false", "notify": "true"})
	ht.run("start", resources.OK)
	if why := ht.run("monitor", resources.Degraded); why != want {
		t.Errorf("got %q", why)
	}
	ht.run("stop", resources.OK)
	ht.params["on_fail"] = "fail"
	if why := ht.run("start", resources.GenericError); why != want {
		t.Errorf("got %q", why)
	}
	ht.run("stop", resources.OK)
}

func TestHungCommand(t *testing.T) {
	ht := newHookTest(t, map[string]string{"start": "sleep 100", "stop": "sleep 100 & echo $! >log; wait", "command_timeout": "50ms"})
	ht.run("start", resources.OK)
	if why := ht.run("monitor", resources.Degraded); why != "the start command failed: timed out" {
		t.Errorf("got %q", why)
	}
	ht.params["command_timeout"] = "1h"
	ht.run("reload-agent", resources.OK)
	ht.timeout = reserve + 1500*time.Millisecond
	ht.run("stop", resources.OK)
	pid, _ := strconv.Atoi(ht.log())
	ht.until("the end of the command's child", func() bool {
		p, err := procfs.Stat(pid)
		return err != nil || p.Ended()
	})
}

func TestDaemonExitsDuringACommand(t *testing.T) {
	ht := newHookTest(t, nil)
	ht.params = slowStart(ht.dir)
	daemon := exec.Command("/proc/self/exe")
	daemon.Env = append(os.Environ(), daemonDir+"="+ht.dir)
	ht.must(daemon.Run())
	ht.run("monitor", resources.OK)
	ht.release()
	ht.logged("start, INSTANCE h MASTER 100")
}

func TestFollowsTheAddress(t *testing.T) {
	ht := newHookTest(t, map[string]string{
		"ip": address, "track": "web", "notify": "f() { echo $3 >>log; }; f",
		"start": "echo start >>log", "stop": "echo stop >>log", "fault": "echo fault >>log", "shutdown": "echo shutdown >>log",
	})
	set := ht.link()
	ht.tracked.Set("web", attribute.Passing)
	ht.run("start", resources.OK)
	ht.logged("stop, BACKUP")
	set(true)
	ht.logged("start, MASTER")
	ht.restartDaemon()
	ht.run("monitor", resources.OK)
	ht.tracked.Set("web", attribute.Failing)
	set(false)
	ht.logged("fault, FAULT")
	ht.tracked.Set("web", attribute.Passing)
	ht.logged("stop, BACKUP")
	ht.runner.Close()
	set(true) // while no daemon runs
	ht.restartDaemon()
	ht.run("monitor", resources.OK)
	ht.logged("start, MASTER")
	set(false)
	ht.run("stop", resources.OK)
	ht.logged("stop, BACKUP, shutdown, STOP")
}

// The address leaves and returns twice while a command runs. The start command must run again, without a backlog.
func TestChangesDuringACommand(t *testing.T) {
	ht := newHookTest(t, map[string]string{"ip": address, "start": "echo start >>log; until [ -e go ]; do sleep 0.01; done", "stop": "echo stop >>log"})
	set := ht.link()
	set(true)
	ht.run("start", resources.OK)
	ht.until("the first command", func() bool { return ht.log() == "start" })
	for _, s := range []state{backup, master, backup, master} {
		set(s == master)
		ht.until(string(s), func() bool {
			var n note
			return ht.runner.notes.Load("h:0", &n) && n.State == s
		})
	}
	ht.release()
	ht.runner.loops.Get("h:0").await(t.Context())
	if got := ht.log(); got != "start, stop, start" {
		t.Errorf("got %q", got)
	}
}

func TestNextState(t *testing.T) {
	for _, c := range []struct {
		current    state
		here, wait bool
		results    []string
		want       state
	}{
		{"", false, true, nil, backup},
		{"", false, true, []string{"1", ""}, ""},
		{"", false, false, []string{""}, backup},
		{"", false, true, []string{"", "0"}, fault},
		{fault, false, false, []string{""}, fault},
		{fault, true, false, []string{"0"}, master},
		{master, false, true, []string{""}, backup},
	} {
		if got := nextState(c.current, c.here, c.results, c.wait); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestParameters(t *testing.T) {
	r := New(Config{RunDir: t.TempDir()})
	for params, want := range map[string]string{
		"name=x":                            "no command",
		"shutdown=x":                        "parameter shutdown",
		"start=x ip=192.0.2.7/24":           "not an IP address",
		"fault=x ip=192.0.2.7":              "parameter fault",
		"start=x ip=192.0.2.7 on_fail=fail": "parameter on_fail",
		"notify=secret":                     "process list",
	} {
		req := resources.Request{Operation: "validate-all", Params: map[string]string{}}
		for word := range strings.FieldsSeq(params) {
			name, value, _ := strings.Cut(word, "=")
			if req.Params[name] = value; value == "secret" {
				req.Secret, req.Params[name] = []string{name}, "hunter22"
			}
		}
		if res := r.Run(t.Context(), req); res.Code != resources.NotConfigured || !strings.Contains(res.Reason, want) {
			t.Errorf("%s: got %+v", params, res)
		}
	}
}
