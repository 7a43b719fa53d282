// Package diagnostics collects what one node can say about itself, for people who look for a fault: the files of a report, traces of
// operations, facts for the check of the cluster's promises, and the problems that a node has.
//
// Guarantee: no secret is in what it returns. Values of parameters with the names of secrets are masked wherever they stand, and so are
// tokens; the cluster's key is not among the files.
package diagnostics

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/host/bounded"
	"paceline/resources/host/logfile"
)

const (
	// reportFileMax bounds one file of a report: the newest part of a log says most.
	reportFileMax = 4 << 20
	// reportInputs is how many saved inputs of the scheduler a node's part holds, the newest.
	reportInputs = 20
	// reportLogWait bounds the reading of the machine's log.
	reportLogWait = 20 * time.Second
)

// Source is a node whose files are read.
type Source struct {
	Node, Version string
	ConfigFile    string // paceline.json
	DataDir       string // of the journals and the history
	TraceDir      string
	JobLogs       string   // folder with the output of scheduled jobs
	Secrets       []string // values that the configuration has now
	Given         []string // see executor.Executor.Given; masked in the output of services
}

// Report collects what this node can say about a span of time: its daemon's configuration and log, the journal of what it
// ran, the saved inputs of the scheduler. What cannot be read is in it as an error.
func Report(ctx context.Context, from Source, span api.ReportSpan) []api.ReportFile {
	clean := cib.Redactor(from.Secrets)
	out := []api.ReportFile{{Name: "node.txt", Data: describe(from.Node, from.Version)}}
	add := func(name string, data []byte, cut bool, err error) {
		if err != nil {
			if !errors.Is(err, fs.ErrNotExist) {
				out = append(out, api.ReportFile{Name: name + ".error", Data: []byte(err.Error() + "\n")})
			}
			return
		}
		out = append(out, api.ReportFile{Name: name, Data: clean(data), Truncated: cut})
	}
	data, cut, err := tail(from.ConfigFile, reportFileMax)
	add("paceline.json", data, cut, err)
	journals, _ := filepath.Glob(filepath.Join(from.DataDir, "journal.jsonl*")) // the pattern is a good one
	for _, path := range journals {
		data, cut, err := tail(path, reportFileMax)
		add(filepath.Base(path), data, cut, err)
	}
	data, cut, err = machineLog(ctx, span)
	add("pacelined.log", data, cut, err)
	data, cut, err = tail(filepath.Join(from.DataDir, "history", "timeline"), reportFileMax)
	add("history/timeline", data, cut, err)
	for _, path := range newest(filepath.Join(from.DataDir, "history"), reportInputs) {
		data, err := maskedInput(path)
		add("history/"+strings.TrimSuffix(filepath.Base(path), ".input.gz")+".json", data, false, err)
	}
	return out
}

// describe says what machine it is.
func describe(node, version string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "node: %s\npaceline: %s\ntime: %s\n", node, version, time.Now().Format(time.RFC3339Nano))
	var u unix.Utsname
	if unix.Uname(&u) == nil {
		fmt.Fprintf(&b, "kernel: %s %s %s\n", unix.ByteSliceToString(u.Sysname[:]), unix.ByteSliceToString(u.Release[:]), unix.ByteSliceToString(u.Machine[:]))
	}
	for _, path := range []string{"/etc/os-release", "/proc/uptime", "/proc/loadavg", "/proc/meminfo", "/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory"} {
		if text, err := os.ReadFile(path); err == nil { // what a machine does not have is left out
			fmt.Fprintf(&b, "\n%s:\n%s", path, text)
		}
	}
	return b.Bytes()
}

// tail reads the end of a file, from the start of a line; cut says that something is missing before it.
func tail(path string, most int64) (data []byte, cut bool, err error) {
	data, cut, err = logfile.Tail(path, most)
	return fromLine(data, cut), cut, err
}

func fromLine(data []byte, cut bool) []byte {
	if at := bytes.IndexByte(data, '\n'); cut && at >= 0 {
		return data[at+1:]
	}
	return data
}

// machineLog reads the daemon's lines of the machine's log.
func machineLog(ctx context.Context, span api.ReportSpan) ([]byte, bool, error) {
	path, err := exec.LookPath("journalctl")
	if err != nil {
		return nil, false, fmt.Errorf("read the log: %w", err)
	}
	args := []string{"--unit=pacelined.service", "--unit=paceline-guest.service", "--no-pager", "--output=short-iso-precise", fmt.Sprintf("--since=@%d", span.From.Unix())}
	if !span.To.IsZero() {
		args = append(args, fmt.Sprintf("--until=@%d", span.To.Unix()+1))
	}
	ctx, cancel := context.WithTimeout(ctx, reportLogWait)
	defer cancel()
	var said bytes.Buffer
	out := bounded.Tail{Max: reportFileMax}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stdout, cmd.Stderr = &out, &said
	cmd.WaitDelay = time.Second
	if err := cmd.Run(); err != nil {
		return nil, false, fmt.Errorf("read the log: %w: %s", err, strings.TrimSpace(said.String()))
	}
	return fromLine(out.Data, out.Cut), out.Cut, nil
}

// newest lists the newest saved inputs in a folder, oldest first.
func newest(dir string, most int) []string {
	list, _ := filepath.Glob(filepath.Join(dir, "*.input.gz")) // the pattern is a good one
	when := map[string]time.Time{}
	for _, path := range list {
		if st, err := os.Stat(path); err == nil {
			when[path] = st.ModTime()
		}
	}
	slices.SortFunc(list, func(a, b string) int { return when[a].Compare(when[b]) })
	return list[max(0, len(list)-most):]
}

// maskedInput reads a saved input, with its secrets masked: also those that are no longer configured.
func maskedInput(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	d := json.NewDecoder(io.LimitReader(z, 8*reportFileMax))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	maskNamed(v)
	data, err := json.Marshal(v)
	if err == nil && len(data) > reportFileMax {
		return nil, fmt.Errorf("%s is %d bytes long, and the limit for a report is %d", path, len(data), reportFileMax)
	}
	return data, err
}

// maskNamed masks, in decoded JSON, the credentials in name-value pairs and in the recipients of alerts.
func maskNamed(v any) {
	switch x := v.(type) {
	case map[string]any:
		if name, ok := x["name"].(string); ok {
			if value, ok := x["value"].(string); ok {
				x["value"] = cib.MaskValue(name, value)
			}
		}
		recipients, _ := x["recipients"].([]any)
		for _, item := range recipients {
			r, _ := item.(map[string]any)
			if address, ok := r["value"].(string); ok {
				r["value"] = cib.MaskRecipient(address)
			}
		}
		for _, child := range x {
			maskNamed(child)
		}
	case []any:
		for _, child := range x {
			maskNamed(child)
		}
	}
}
