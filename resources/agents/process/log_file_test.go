package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"paceline/resources/host/output"
)

// Earlier runs, on this node or another, may have logged secrets that this node cannot mask.
func TestAFailureShowsOnlyItsOwnRun(t *testing.T) {
	const earlier = "the password is QZ-earlier\n"
	for script, want := range map[string]string{
		"true":                                  "",
		"echo new":                              "new",
		"echo pg://u:QZ-own@h":                  "pg://u:QZ-own@h", // the executor masks the output, and the agent its reason
		"cp log log.1; echo new":                "new",
		"mv log log.1; echo new":                "",
		"cp log log.1; :>log; echo new":         "",
		"mv log log.1; cat log.1 >log":          "",
		"tail log >t; mv t log; echo new >>log": "",
		"sed s/^/prefix:/ log >t; cat t >log":   "",
		"sed -i s/the/this/ log":                "",
		"tail -c 20 log >t; cat t >log":         "",
	} {
		dir := t.TempDir()
		r, log := New(Config{RunDir: dir}), filepath.Join(dir, "log")
		if err := os.WriteFile(log, []byte(earlier), 0o600); err != nil {
			t.Fatal(err)
		}
		req := request("", "command", "sh", "args", "-c '"+script+"; exit 3'", "directory", dir, "ready_file", dir+"/ready", "log_file", log)
		failure := output.Query{Lines: 10, Failure: true}
		if page, err := r.Log(t.Context(), req, failure); err != nil || len(page.Lines) > 0 {
			t.Errorf("before a start: got %q, %v", page.Lines, err)
		}
		res := run(t, r, req, "start", 1)
		page, err := r.Log(t.Context(), req, failure)
		if err != nil || strings.Join(page.Lines, "\n") != want || res.Output != want || strings.Contains(res.Reason, "QZ") {
			t.Errorf("%s: got %+v, and the lines %q, %v", script, res, page.Lines, err)
		}
	}
}

func TestAFailureShowsNothingIfTheStartOfItsRunIsUnknown(t *testing.T) {
	dir := t.TempDir()
	r := New(Config{RunDir: dir})
	req := request("", "command", "sleep", "args", "1000", "pidfile", dir+"/pid", "log_file", dir+"/log")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check := func(situation, file string, want int) {
		t.Helper()
		page, err := r.Log(t.Context(), request("", "log_file", filepath.Join(dir, file)), output.Query{Lines: 10, Failure: true})
		if err != nil || len(page.Lines) != want {
			t.Errorf("%s: got %q, %v", situation, page.Lines, err)
		}
	}
	begin(t, r, req)
	write("log", "this run\n")
	write("other", "another run\n")
	check("started by the cluster", "log", 1)
	check("after a change of log_file", "other", 0)

	started, _ := load(r.file(req))
	if _, err := started.tree().Kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	byHand := exec.Command("sleep", "1000")
	if err := byHand.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = byHand.Process.Kill(), byHand.Wait() })
	write("pid", strconv.Itoa(byHand.Process.Pid))
	run(t, r, req, "monitor", 0)
	check("adopted", "log", 0)
}
