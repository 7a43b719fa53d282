package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"
	"syscall"
)

// event is a line of go test -json.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
}

// run collects the events of a run.
type run struct {
	out     io.Writer
	output  map[string][]string // by package and test, until its result is known
	skipped map[string]string   // test -> reason
	ended   map[string]bool     // the tests that have a result
	causes  map[string]string   // failed test -> its last messages
	passed  int
	failed  int
	closing []string // go test's own last lines, a package each

	failures []string   // "package TestName"
	env      []string   // added to the environment of go test
	events   io.Writer  // gets a copy of the events, if not nil
	mu       sync.Mutex // held while an event is handled
}

func newRun(out io.Writer) *run {
	return &run{out: out, output: map[string][]string{}, skipped: map[string]string{}, ended: map[string]bool{}, causes: map[string]string{}}
}

// goTest runs one go test command.
func (r *run) goTest(ctx context.Context, args []string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-json"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), r.env...), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r.read(pipe)
	if cmd.Wait() != nil {
		return errTests
	}
	return nil
}

func (r *run) read(from io.Reader) {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e event
		r.mu.Lock()
		if r.events != nil {
			fmt.Fprintln(r.events, lines.Text())
		}
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(r.out, lines.Text()) // not an event: the go command itself speaks
		} else {
			r.take(e)
		}
		r.mu.Unlock()
	}
}

func (r *run) take(e event) {
	key := e.Package + " " + e.Test
	if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
		r.ended[strings.TrimPrefix(key, "paceline/")] = true
	}
	switch e.Action {
	case "output", "build-output":
		if e.Test == "" {
			r.packageLine(e.Output)
			return
		}
		r.output[key] = append(r.output[key], e.Output)
	case "pass":
		if e.Test != "" {
			r.passed++
		}
		delete(r.output, key)
	case "fail":
		if e.Test != "" {
			r.failed++
			r.failures = append(r.failures, strings.TrimPrefix(key, "paceline/"))
			r.causes[strings.TrimPrefix(key, "paceline/")] = cause(r.output[key])
		} else {
			r.unfinished(e.Package)
		}
		for _, line := range r.output[key] {
			fmt.Fprint(r.out, line)
		}
		delete(r.output, key)
	case "skip":
		if e.Test != "" {
			r.skipped[strings.TrimPrefix(e.Package, "paceline/")+" "+e.Test] = reason(r.output[key])
		}
		delete(r.output, key)
	}
}

// unfinished shows the tests that had begun and have no result when their package ended: it panicked, was killed or ran
// out of time, and what it printed last stands with one of them.
func (r *run) unfinished(pkg string) {
	var keys []string
	for key := range r.output {
		if strings.HasPrefix(key, pkg+" ") {
			keys = append(keys, key)
		}
	}
	sort.Strings(keys)
	for _, key := range keys {
		r.failed++
		r.failures = append(r.failures, strings.TrimPrefix(key, "paceline/"))
		fmt.Fprintf(r.out, "--- NO RESULT: %s\n", strings.TrimPrefix(key, pkg+" "))
		for _, line := range r.output[key] {
			if !strings.HasPrefix(line, "=== ") {
				fmt.Fprint(r.out, line)
			}
		}
		delete(r.output, key)
	}
}

// packageLine takes in what go test says of a package as a whole.
func (r *run) packageLine(text string) {
	if text == "PASS\n" || text == "FAIL\n" {
		return
	}
	fmt.Fprint(r.out, text)
	for _, start := range []string{"ok ", "ok\t", "FAIL", "---", "?"} {
		if strings.HasPrefix(text, start) {
			r.closing = append(r.closing, text)
			return
		}
	}
}

// causeLines is how many lines of a failed test's output the summary repeats, and messageLines how many of one message.
const causeLines, messageLines = 24, 12

// messageStart matches the first line of a message of package testing.
var messageStart = regexp.MustCompile(`^ +\w+\.go:\d+: `)

// cause returns the beginnings of the last messages of a failed test. A lab test ends with its nodes' logs, which are left out.
func cause(output []string) string {
	if end := slices.IndexFunc(output, func(line string) bool { return strings.Contains(line, ": the lab used ") }); end >= 0 {
		output = output[:end]
	}
	var messages []string
	length := 0
	for _, line := range output {
		if length++; messageStart.MatchString(line) {
			length = 1
		}
		if strings.HasPrefix(line, " ") && length <= messageLines {
			messages = append(messages, line)
		}
	}
	return strings.Join(messages[max(0, len(messages)-causeLines):], "")
}

// reason finds why a test was skipped in what it printed.
func reason(output []string) string {
	var out []string
	for _, line := range output {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "=== ") || strings.HasPrefix(line, "--- ") {
			continue
		}
		// "file_test.go:12: words": the place is known from the test's name.
		if _, words, ok := strings.Cut(line, ".go:"); ok {
			if _, words, ok = strings.Cut(words, ": "); ok {
				line = words
			}
		}
		out = append(out, line)
	}
	if len(out) == 0 {
		return "no reason given"
	}
	return strings.Join(out, "; ")
}

func (r *run) summary() {
	byReason := map[string][]string{}
	for test, why := range r.skipped {
		byReason[why] = append(byReason[why], test)
	}
	var reasons []string
	for why := range byReason {
		reasons = append(reasons, why)
	}
	sort.Strings(reasons)
	if len(reasons) > 0 {
		fmt.Fprintln(r.out, "\nskipped:")
	}
	for _, why := range reasons {
		fmt.Fprintf(r.out, "  %s\n", why)
		sort.Strings(byReason[why])
		for _, test := range byReason[why] {
			fmt.Fprintf(r.out, "      %s\n", test)
		}
	}
	if len(r.failures) > 0 {
		sort.Strings(r.failures)
		fmt.Fprintln(r.out, "\nfailed:")
		for _, test := range r.failures {
			fmt.Fprintf(r.out, "  %s\n%s", test, r.causes[test])
		}
	}
	sort.SliceStable(r.closing, func(i, j int) bool { // failed packages last
		return !strings.HasPrefix(r.closing[i], "FAIL") && strings.HasPrefix(r.closing[j], "FAIL")
	})
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n", r.passed, r.failed, len(r.skipped))
	for _, line := range r.closing {
		fmt.Fprint(r.out, line)
	}
}
