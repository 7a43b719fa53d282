package command

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"paceline/agent/api"
	"paceline/ctl/dashboard"
	"paceline/ctl/render"
)

// Exit statuses.
const (
	exitDone        = 0
	exitFailed      = 1
	exitUsage       = 2
	exitRefused     = 3
	exitUnreachable = 4
)

// Streams are what a command line has around it.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// Terminal says that a person is at both ends: questions may be asked, colours shown.
	Terminal bool
	// Width is how many columns the terminal has; 0 without one.
	Width int
	// Piped says that standard input is no terminal: commands may be read from it.
	Piped bool

	no      bool            // where a confirmation is asked for, the answer is no
	display string          // how to show things: one of displays, or "" for what suits the terminal
	chosen  string          // the shadow copy that the command line names before the command; "live" is the cluster
	as      *api.Client     // whom to ask, and as whom, where that is decided already
	types   dashboard.Shell // types a command for the page

	desk  *desk  // of the shell that runs the command, if one does
	place string // in a script: where the command stands ("file:3")
	// comment are in a script the lines of comment before the command.
	comment []string
}

// displays are the ways to show things; uppercase is taken as plain.
var displays = []string{"plain", "color", "color-always", "uppercase"}

// Standard returns the streams of the process.
func Standard() Streams {
	in := term.IsTerminal(int(os.Stdin.Fd()))
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		width = 0 // no terminal, or one that does not know
	}
	return Streams{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv,
		Terminal: in && term.IsTerminal(int(os.Stdout.Fd())), Width: width, Piped: !in,
	}
}

// client returns a client of the daemon that the environment names.
func (s Streams) client() *api.Client {
	if s.as != nil {
		return s.as
	}
	if c := s.remote(); c != nil {
		return c
	}
	return api.NewClient(cmp.Or(s.Getenv("PACELINE_SOCKET"), api.SocketDefault))
}

// Run runs one command line (args[0] is the program's name) and returns its exit status. Without a command, or with that of a
// level alone, it reads commands: from the person at the terminal, or from standard input.
func Run(ctx context.Context, args []string, s Streams) int {
	if len(args) > 1 && args[1] == "__complete" { // asked by the completion scripts
		complete(ctx, s, args[2:])
		return exitDone
	}
	if len(args) == 2 { // asked when the program is built
		switch args[1] {
		case "__reference":
			io.WriteString(s.Out, Reference())
			return exitDone
		case "__manual":
			io.WriteString(s.Out, Manual())
			return exitDone
		}
	}
	s.types = dashboardShell(s.Getenv)
	s, flush := s.filtered()
	defer flush()
	p := &program{Streams: s, name: "paceline"}
	var file string
	if len(args) > 0 {
		if base := filepath.Base(args[0]); base == "crm" {
			p.name = base
			p.refuseRedirection()
		}
		var err error
		if file, args, err = p.globals(args[1:]); err != nil {
			return report(s, err)
		}
		s, flush = p.filtered() // --display may allow colors
		defer flush()
		p.Streams = s
	}
	level, rest := levelAt(newApp(s), args)
	if p.scripted = len(rest) == 0; p.dashN && p.scripted {
		fmt.Fprintln(s.Err, dashNNote)
	}
	switch {
	case p.dryRun && (file != "" || len(rest) == 0):
		return report(s, usagef("paceline: --dry-run applies to one command, not to a script or the shell").
			withHint("to preview a whole configuration, run `paceline configure apply FILE --dry-run`"))
	case file != "":
		return p.file(ctx, file, level, rest)
	case len(rest) > 0 || !s.Terminal && !s.Piped:
		return report(s, p.once(ctx, s, args))
	case s.Terminal:
		return p.interactive(ctx, level)
	}
	return p.script(ctx, "standard input", s.In, level)
}

// usageError is a mistake in the command line.
type usageError struct {
	text, hint string
	unknown    bool // the command is none
	answered   bool // the hint says what serves instead
	cause      error
}

func (e *usageError) Unwrap() error { return e.cause }

func (e *usageError) Error() string { return e.text }

func (e *usageError) withHint(hint string) *usageError {
	e.hint = hint
	return e
}

func usagef(format string, args ...any) *usageError {
	return &usageError{text: fmt.Sprintf(format, args...)}
}

// refusedf says why the command does not do what was asked.
func refusedf(what, format string, args ...any) *api.Error {
	return api.Errorf(api.CodeRefused, what, format, args...)
}

// failedf says why the command has failed at what was asked.
func failedf(what, format string, args ...any) *api.Error {
	return api.Errorf(api.CodeFailed, what, format, args...)
}

// invalidf is the error for input that cannot be used.
func invalidf(what, format string, args ...any) *api.Error {
	return api.Errorf(api.CodeInvalid, what, format, args...)
}

// notFoundf is the error for something that does not exist.
func notFoundf(what, format string, args ...any) *api.Error {
	return api.Errorf(api.CodeNotFound, what, format, args...)
}

// confirmf is the error for a command that needs a confirmation.
func confirmf(what, format string, args ...any) *api.Error {
	return api.Errorf(api.CodeConfirm, what, format, args...)
}

// report prints an error for people and returns the exit status it deserves.
func report(s Streams, err error) int {
	if err == nil {
		return exitDone
	}
	if silent, ok := errors.AsType[*exitStatus](err); ok {
		return silent.status
	}
	text, hint, status := err.Error(), "", exitFailed
	var use *usageError
	var e *api.Error
	switch {
	case errors.As(err, &use):
		hint, status = use.hint, exitUsage
	case errors.As(err, &e):
		hint, status = e.Hint, statusOf(e.Code)
		if e.Where != "" && e.Code != api.CodeUsage {
			text += " (reported by " + e.Where + ")"
		}
	}
	if s.place != "" {
		text = s.place + ": " + text
	}
	fmt.Fprintln(s.Err, "error: "+text)
	if e != nil {
		render.Problems(s.Err, e.Problems)
	}
	if hint != "" {
		fmt.Fprintln(s.Err, "hint: "+hint)
	}
	return status
}

func statusOf(c api.Code) int {
	switch c {
	case api.CodeUsage:
		return exitUsage
	case api.CodeConflict, api.CodeRefused, api.CodeForbidden, api.CodeConfirm, api.CodeUnconfigured:
		return exitRefused
	case api.CodeNoCoordinator, api.CodeUnreachable, api.CodeTimeout:
		return exitUnreachable
	}
	return exitFailed
}

func hasCode(err error, code api.Code) bool { return errors.Is(err, &api.Error{Code: code}) }

// exitStatus ends a command that has said all there is to say.
type exitStatus struct{ status int }

func (e *exitStatus) Error() string { return fmt.Sprintf("exit status %d", e.status) }

// failIf ends a command that has already printed its result: with exitFailed if failed is true.
func failIf(failed bool) error {
	if failed {
		return &exitStatus{exitFailed}
	}
	return nil
}

// invocation is one command being run.
type invocation struct {
	ctx context.Context
	Streams
	c    *cli.Context
	args []string
	api  *api.Client
	// pendingSecrets are set before the commit, so a dry run does not report them as missing.
	pendingSecrets []string
}

func (in *invocation) json() bool { return in.c.Bool("json") }

// printf writes to standard output.
func (in *invocation) printf(format string, args ...any) { fmt.Fprintf(in.Out, format, args...) }

func (s Streams) note(text string) { fmt.Fprintln(s.Err, "note: "+text) }

func (s Streams) notef(format string, args ...any) { s.note(fmt.Sprintf(format, args...)) }

// printNotes writes notes to standard error.
func (in *invocation) printNotes(notes []string) {
	printEach(in.Err, "note: %s\n", notes)
}

// nonNil returns a list that is never null in JSON.
func nonNil[T any](list []T) []T { return append([]T{}, list...) }

// writeJSON prints the API's own reply.
func (in *invocation) writeJSON(v any) error {
	e := json.NewEncoder(in.Out)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// writeJSONLine prints a value on one line, for streams.
func (in *invocation) writeJSONLine(v any) error {
	e := json.NewEncoder(in.Out)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// conclude prints v with --json, and otherwise calls text. It returns outcome unless v cannot be written.
func (in *invocation) conclude(v any, outcome error, text func()) error {
	if in.json() {
		return cmp.Or(in.writeJSON(v), outcome)
	}
	text()
	return outcome
}

// respond is conclude for the reply to a request, which prints nothing if the request has failed.
func (in *invocation) respond(reply any, err error, text func()) error {
	if err != nil {
		return err
	}
	return in.conclude(reply, nil, text)
}

// arg returns the argument at i, or "".
func (in *invocation) arg(i int) string {
	if i < len(in.args) {
		return in.args[i]
	}
	return ""
}

// confirmed runs an act; if the cluster wants a word of confirmation and a person is at the terminal, it asks and repeats
// the act with yes.
func (in *invocation) confirmed(act func(yes bool) error) error {
	in.announceOperator()
	err := act(in.c.Bool("yes"))
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.CodeConfirm || !in.Terminal || in.no {
		return err
	}
	switch yes, rerr := in.agrees(e.Error() + "\nContinue?"); {
	case rerr != nil:
		return err
	case yes:
		return act(true)
	}
	return &exitStatus{exitRefused}
}

// announceOperator tells the cluster if a person can confirm, at a terminal or in the web UI.
func (in *invocation) announceOperator() {
	if in.Terminal && (!in.no || in.as != nil) {
		in.ctx = api.WithOccasion(in.ctx, api.AtTerminal)
	}
}

// agrees asks the person at the terminal. The error says that there was no answer.
func (in *invocation) agrees(question string) (bool, error) {
	fmt.Fprintf(in.Err, "%s [y/N] ", question)
	answer, err := in.readAnswer()
	return answer == "y" || answer == "yes", err
}

// readAnswer reads the answer to a question, in lower case.
func (s Streams) readAnswer() (string, error) {
	line, err := bufio.NewReader(s.In).ReadString('\n')
	if line == "" {
		return "", err
	}
	return strings.ToLower(strings.TrimSpace(line)), nil
}

// colour reports whether output may be coloured.
func (in *invocation) colour() bool {
	switch in.display {
	case "plain", "uppercase":
		return false
	case "color-always":
		return true
	}
	return in.Terminal && in.Getenv("NO_COLOR") == ""
}

// waitLimit returns the value of --wait.
func (in *invocation) waitLimit() api.Duration { return api.Duration(in.c.Duration("wait")) }

// isDryRun reports whether --dry-run is set.
func (in *invocation) isDryRun() bool { return in.c.Bool("dry-run") }

// commitMessage returns the value of --message.
func (in *invocation) commitMessage() string { return in.c.String("message") }

// printEach formats every line of a list.
func printEach(w io.Writer, format string, lines []string) {
	for _, line := range lines {
		fmt.Fprintf(w, format, line)
	}
}
