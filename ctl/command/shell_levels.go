package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"paceline/agent/sys/encoding"
	"paceline/ctl/shell"
)

// line runs one line: it goes to another level, or is a command of this level, or of another by its path.
func (p *program) line(ctx context.Context, s Streams, text string) error {
	text, doubts, wrong := encoding.Line(text)
	if wrong != nil {
		return usagef("column %d: %s", wrong.Column, wrong.Message)
	}
	for _, d := range doubts {
		s.notef("column %d: %s", d.Column, d.Message)
	}
	list, err := shell.Split(text)
	if err != nil {
		return usagef("%v", err).withHint("close the quote, or write \\\" for a literal quote")
	}
	if len(list) == 0 {
		return nil
	}
	d := s.desk
	if strings.Contains(list[0], "/") && list[0] != "/" { // resource/start is "resource start", /status is that of the root
		path := strings.FieldsFunc(list[0], func(r rune) bool { return r == '/' })
		if strings.HasPrefix(list[0], "/") {
			return p.run(ctx, s, "", append(path, list[1:]...))
		}
		list = append(path, list[1:]...)
	}
	switch word, rest := list[0], list[1:]; word {
	case "quit", "bye", "exit":
		return errQuit
	case "up", "..", "end":
		if d.level == "" {
			return errQuit
		}
		return p.enter(ctx, s, "")
	case "/":
		return p.enter(ctx, s, "")
	case "cd":
		return p.cd(ctx, s, rest)
	case "ls":
		return p.ls(s)
	case "help", "?", "h":
		return p.help(ctx, s, rest)
	}
	return p.run(ctx, s, d.level, list)
}

// run runs a command by its words, looked for in a level and then from the root.
func (p *program) run(ctx context.Context, s Streams, level string, list []string) error {
	app := newApp(s)
	full, err := fullPath(app, level, list)
	if err != nil {
		return withForeignHint(err, append(strings.Fields(level), list...))
	}
	target, rest := levelAt(app, full)
	if target != "" && len(rest) == 0 {
		return p.enter(ctx, s, target)
	}
	if target != "configure" {
		s.desk = nil // the session is of the configure level alone: others' commands commit by themselves
	}
	return p.once(ctx, s, full)
}

// fullPath returns words as they are typed at the root. What the level does not have is looked for there.
func fullPath(app *cli.App, level string, list []string) ([]string, error) {
	if level == "" {
		return list, nil
	}
	at, err := find(app.Commands, "", level)
	if err != nil {
		return nil, err
	}
	_, err = find(at.Subcommands, level, list[0])
	var use *usageError
	if !errors.As(err, &use) || !use.unknown {
		return append([]string{level}, list...), nil // an ambiguous word is told of as such
	}
	if _, rootErr := find(app.Commands, "", list[0]); rootErr == nil {
		return list, nil
	}
	return nil, err
}

// enter goes to a level. The configure level is not left with edits without a word.
func (p *program) enter(ctx context.Context, s Streams, level string) error {
	if s.desk.level == "configure" && level != "configure" {
		if err := p.leave(ctx, s); err != nil {
			return err
		}
	}
	s.desk.level = level
	return nil
}

// cd goes to a level by path: "cd resource", "cd ..", "cd /node"; without one to the root.
func (p *program) cd(ctx context.Context, s Streams, rest []string) error {
	if len(rest) > 1 {
		return usagef("cd: unexpected argument %q", rest[1])
	}
	path := strings.Join(rest, "")
	level := s.desk.level
	if path == "" || strings.HasPrefix(path, "/") {
		level = ""
	}
	for _, step := range strings.Split(path, "/") {
		switch step {
		case "", ".":
		case "..":
			level = ""
		default:
			if level != "" { // levels are all in the root
				return usagef("cd: unknown level %q in %s", step, level)
			}
			name, rest := levelAt(newApp(s), []string{step})
			if name == "" || len(rest) > 0 {
				return usagef("cd: unknown level %q", step).withHint("valid levels: " + strings.Join(levelNames(), ", "))
			}
			level = name
		}
	}
	return p.enter(ctx, s, level)
}

// ls lists what can be typed here.
func (p *program) ls(s Streams) error {
	var list candidates
	for _, c := range slices.Concat(here(s.desk.level), navigation) {
		list.add(c.Word, "")
	}
	_, err := s.Out.Write(shell.Listing(list, 0))
	return err
}

// help explains a command of this level or of any, or a topic; without a name it lists what there is.
func (p *program) help(ctx context.Context, s Streams, rest []string) error {
	if len(rest) == 0 {
		if err := p.once(ctx, s, append(strings.Fields(s.desk.level), "--help")); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "\nSHELL COMMANDS:\n")
		for _, n := range navigation {
			fmt.Fprintf(s.Out, "   %-10s  %s\n", n.Word, n.Text)
		}
		return nil
	}
	if level := s.desk.level; level != "" && p.once(ctx, s, slices.Concat([]string{level}, rest, []string{"--help"})) == nil {
		return nil
	}
	return p.once(ctx, s, append([]string{"help"}, rest...))
}

// navigation is what the shell itself understands.
var navigation = []shell.Candidate{
	{Word: "cd", Text: "change level: cd resource, cd ..; with no argument, go to the top level"},
	{Word: "up", Text: "leave this level; also '..' and 'end'"},
	{Word: "ls", Text: "list the commands at this level"},
	{Word: "help", Text: "show help for a command or topic"},
	{Word: "quit", Text: "leave the shell; also 'bye', 'exit' and Ctrl-D"},
}

// leave commits or drops what the configure level holds. With a person at the terminal it asks; from a script it commits,
// as each line would have by itself.
func (p *program) leave(ctx context.Context, s Streams) error {
	d := s.desk
	if !d.uncommitted() {
		d.session = nil
		return nil
	}
	if d.previewed && !s.Terminal {
		s.notef("%s not committed, because the last commit was a dry run", changesWaiting(d))
		d.session = nil
		return nil
	}
	if s.Terminal {
		fmt.Fprintf(s.Err, "%s not committed. Commit now? [y]es, [n]o (discard), [c]ancel: ", changesWaiting(d))
		answer, err := s.readAnswer()
		if err != nil {
			answer = "n"
		}
		switch answer {
		case "y", "yes":
		case "n", "no":
			d.session = nil
			return nil
		default:
			return &exitStatus{exitRefused} // said by the question
		}
	}
	if err := p.once(ctx, s, []string{"configure", "commit"}); err != nil {
		return err
	}
	d.session = nil
	return nil
}

func changesWaiting(d *desk) string {
	n := len(d.session.Differences())
	if n == 1 {
		return "1 change is"
	}
	return fmt.Sprintf("%d changes are", n)
}

// levelAt returns the level that words begin with, and those behind it.
func levelAt(app *cli.App, list []string) (string, []string) {
	if len(list) == 0 {
		return "", nil
	}
	c, err := find(app.Commands, "", list[0])
	if err != nil || len(c.Subcommands) == 0 {
		return "", list
	}
	return c.Name, list[1:]
}

func levelNames() []string {
	var out []string
	for _, l := range levels {
		if l.name != "" {
			out = append(out, l.name)
		}
	}
	return out
}

// here lists the commands of a level; in the root the levels too.
func here(level string) []shell.Candidate {
	var out candidates
	for _, l := range levels {
		if l.name == level {
			for _, c := range l.commands {
				out.add(strings.TrimPrefix(c.path, level+" "), c.short)
			}
		} else if level == "" {
			out.add(l.name, l.short)
		}
	}
	return out
}
