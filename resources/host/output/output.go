// Package output keeps and reads what services write to standard output and standard error.
//
// A supervised command writes to a named pipe. A collector copies the pipe to two files of bounded size. It is one process for all the
// commands that a daemon starts, and ends after that daemon and the last of those commands.
//
// Guarantees: a command is never blocked or signaled because of its output. It holds both ends of the pipe, so it gets no SIGPIPE. The
// collector drops what the disk does not accept in time, and the daemon replaces a collector that was killed. Referenced secrets are masked
// before they are stored. Every read is bounded.
package output

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/host/secret"
	"paceline/resources/host/shellwords"
)

const (
	// PageMax bounds the bytes of one read.
	PageMax = 256 << 10
	// lineMax bounds a line; the rest is cut off.
	lineMax = 4096
	// fileMax bounds each of the two files of a resource.
	fileMax = 1 << 20
	// TimeLayout is the format of the time, in UTC, that starts a line.
	TimeLayout = "2006-01-02T15:04:05.000Z"
)

// Query selects the end of a log.
type Query struct {
	Lines  int    `json:"lines"`
	Cursor string `json:"cursor,omitempty"` // from an earlier Page: only later lines
	// Failure asks for the lines that explain a failure: those of the last run, without their times, and not older than Since.
	Failure bool      `json:"-"`
	Since   time.Time `json:"-"`
}

// Page is the end of a log.
type Page struct {
	Source  string   `json:"source"` // where the lines come from, for people
	Lines   []string `json:"lines"`  // oldest first
	Skipped bool     `json:"skipped,omitempty"`
	Cursor  string   `json:"cursor"`
}

// Reader is implemented by the runners of agents that know where their service's output is. The caller masks secrets. Log may be called
// while an operation runs, and for a stopped resource.
type Reader interface {
	Log(ctx context.Context, req resources.Request, q Query) (Page, error)
}

// escapeSequence matches the terminal's control sequences, such as colors.
var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?]*[ -/]*[@-~]`)

// Secrets lists the values that a service must not reveal: the request's secrets and earlier ones. A secret may be a file, so its variables
// count too, and what follows the last colon of a line, as in YAML or .pgpass.
func Secrets(req resources.Request) []string {
	values := slices.Clone(req.Earlier)
	for _, name := range req.Secret {
		whole, first := req.Params[name], len(values)
		values = append(values, whole)
		variables, _ := secret.Variables(whole)
		for _, v := range variables {
			values = append(values, v.Value)
		}
		words, _ := shellwords.Split(whole) // as an agent reads env, also if it is no valid environment file
		for _, word := range words {
			if _, value, found := strings.Cut(word, "="); found && name == "env" {
				values = append(values, value)
			}
		}
		for line := range strings.Lines(strings.Join(values[first:], "\n")) {
			if _, value, ok := strings.CutLast(line, ":"); ok {
				values = append(values, strings.Trim(value, " \t\r\n\"',}"))
			}
		}
	}
	return values
}

// Hider returns a function that masks the secrets in a text.
func Hider(secrets []string) func(text string) string {
	return (&resources.Request{Earlier: secrets}).Hide
}

// Cleaner returns a function that makes a line valid UTF-8 without control characters, masks the secrets and bounds its length.
func Cleaner(secrets []string) func(line string) string {
	return func(line string) string { return clean(Hider(secrets), line) }
}

// urlPassword matches the user and password of a URL.
var urlPassword = regexp.MustCompile(`(://[^\s/:@"']*:)[^\s/"']+@`)

func clean(hide func(string) string, line string) string {
	line = strings.TrimRight(line, "\r\n")
	if strings.Contains(line, "\x1b") {
		line = escapeSequence.ReplaceAllString(line, "")
	}
	if line = hide(line); strings.Contains(line, "://") {
		line = urlPassword.ReplaceAllString(line, "${1}***@")
	}
	if len(line) > lineMax {
		line = line[:lineMax] + "..."
	}
	indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	return indent + resources.CleanText(line, len(line), false)
}
