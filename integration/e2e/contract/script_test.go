package contract

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// A step is one line of a script: "[MODE:] COMMAND", where COMMAND is for sh, or "GET PATH", or "POST PATH [BODY]". All run on node1, and
// commands in its shared directory. In a request, ${NAME} is the content of the file NAME there.
type step struct {
	line          string // unique in its script: a repeated line is numbered
	mode, command string
}

// script returns the steps of a file that a release knows. The line "since RELEASE" hides the rest from earlier ones, so that each release
// ran a prefix of what the current build runs.
func script(t *testing.T, name, release string) (steps []step) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	seen := map[string]int{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if since, ok := strings.CutPrefix(line, "since "); ok {
			if release != current && slices.Index(cluster.Releases, release) < slices.Index(cluster.Releases, since) {
				break
			}
		} else if line != "" && line[0] != '#' {
			s := step{line: line, command: line}
			if mode, command, _ := strings.Cut(line, ": "); modes[mode] != nil {
				s.mode, s.command = mode, command
			}
			if seen[line]++; seen[line] > 1 {
				s.line += fmt.Sprint(" #", seen[line])
			}
			steps = append(steps, s)
		}
	}
	return steps
}

// result is the answer to a step.
type result struct {
	facts  []string // sorted
	output string   // for the report of a failure
}

// play runs the steps, each in a settled cluster, and returns the results by line.
func play(t *testing.T, c *cluster.Cluster, steps []step) map[string]result {
	t.Helper()
	results := map[string]result{}
	for _, s := range steps {
		ctx, cancel := context.WithTimeout(t.Context(), 2*labtest.StoryMax)
		run := runCommand
		if strings.HasPrefix(s.command, "GET ") || strings.HasPrefix(s.command, "POST ") {
			run = runRequest
		}
		status, out, diagnostics, err := run(ctx, c, s.command)
		if err = errors.Join(err, settle(ctx, c)); err != nil {
			t.Fatalf("%s: %v", s.line, err)
		}
		cancel()
		facts := append(modes[s.mode](out), fmt.Sprint("exit ", status))
		slices.Sort(facts)
		results[s.line] = result{slices.Compact(facts), out + diagnostics}
	}
	return results
}

func settle(ctx context.Context, c *cluster.Cluster) error {
	client, err := c.API("node1")
	if err != nil {
		return err
	}
	st, err := client.Status(ctx)
	if err != nil {
		return err
	}
	w, err := client.Wait(ctx, st.ConfigRevision, labtest.StoryMax)
	if err == nil && !w.Settled {
		err = errors.New("the cluster has not settled: " + w.Why)
	}
	return err
}

func runCommand(ctx context.Context, c *cluster.Cluster, command string) (status int, out, diagnostics string, err error) {
	text, err := c.Node("node1").Output(ctx, "sh", "-c", "cd /lab/shared; PATH=/run/paceline/tools:$PATH; "+command)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && ctx.Err() == nil {
		return exit.ExitCode(), string(text), err.Error(), nil
	}
	return 0, string(text), "", err
}

// runRequest returns the HTTP status as the exit status.
func runRequest(ctx context.Context, c *cluster.Cluster, request string) (status int, out, diagnostics string, err error) {
	method, rest, _ := strings.Cut(os.Expand(request, func(name string) string {
		text, _ := os.ReadFile(filepath.Join(shared(c.Lab), name)) // without it, the request fails
		return strings.TrimSpace(string(text))
	}), " ")
	path, body, _ := strings.Cut(rest, " ")
	socket, err := c.Socket("node1")
	if err != nil {
		return 0, "", "", err
	}
	q, err := http.NewRequestWithContext(ctx, method, "http://paceline"+path, strings.NewReader(body))
	if err != nil {
		return 0, "", "", err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	r, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return 0, "", "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	return r.StatusCode, string(text), "", err
}
