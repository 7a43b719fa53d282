package command

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/sys/lists"
	"paceline/ctl/render"
)

// programFlags are the flags that stand before a command.
var programFlags = []struct{ name, usage string }{
	{"-f, --file FILE", "run the commands in FILE, one per line; - means standard input"},
	{"-w, --wait", "after each change, wait for the cluster to settle"},
	{"-y, --yes", "answer yes to confirmation prompts; -F and --force are aliases for older scripts"},
	{"-n, --no", "answer no to confirmation prompts; -n is refused before a command that has --dry-run"},
	{"--dry-run, --json", "same as when given after the command"},
	{"-c, --cib NAME", "apply configure commands to shadow copy NAME; live means the cluster"},
	{"-D, --display MODE", "output mode: plain, color, or color-always (color in pipes too)"},
	{"--host HOST[:PORT]", "manage a cluster remotely through this node, using an access token"},
	{"-v, --version", "print the version"},
	{"-h, --help", "show help"},
}

// programFlagList lists them for the help.
func programFlagList() string {
	var b strings.Builder
	for _, f := range programFlags {
		fmt.Fprintf(&b, "  %-18s  %s\n", f.name, f.usage)
	}
	return strings.TrimRight(b.String(), "\n")
}

// intro is what the reference and the manual page begin with.
const intro = "paceline creates, inspects and manages high-availability clusters with automatic failover and fencing. With no command, it starts a shell " +
	"that reads commands from the terminal or from standard input. Commands can be abbreviated to a unique prefix, and flags can follow arguments."

// eachLevel calls back for every level that has commands, with the root's first.
func eachLevel(do func(l level)) {
	root := level{short: "top-level commands"}
	for _, l := range levels {
		if l.name == "" {
			root.commands = append(root.commands, l.commands...)
		}
	}
	do(root)
	for _, l := range levels {
		if l.name != "" {
			do(l)
		}
	}
}

// Reference writes the reference of all commands in Markdown: docs/reference/cli.md.
func Reference() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# Command-line reference\n\nGenerated from the built-in help by `make docs`.\n\n%s\n", intro)
	line("Global flags go before the command.\n\n| Flag | Description |\n| --- | --- |")
	for _, f := range programFlags {
		line("| `%s` | %s |", f.name, f.usage)
	}
	shared := sharedFlags()
	line("\nMany commands accept the following common flags. Each command lists the ones it accepts.\n\n| Flag | Description |\n| --- | --- |")
	for _, row := range shared {
		line("%s", row)
	}
	eachLevel(func(l level) {
		title := cmp.Or(l.name, "General commands")
		line("\n## %s\n\n%s.", title, render.Capital(l.short))
		for _, c := range l.commands {
			c.markdown(line, shared)
		}
	})
	line("\n## Help topics\n\nThe `help TOPIC` command prints a topic.")
	for _, t := range topics {
		line("\n### %s: %s\n\n```text\n%s\n```", t.name, t.short, t.text)
	}
	return b.String()
}

// sharedMin is how many commands have a flag, in the same words, that is described once for all.
const sharedMin = 20

// sharedFlags returns the rows of such flags, by their names.
func sharedFlags() []string {
	count := map[string]int{}
	for _, c := range table {
		for _, f := range c.flags {
			count[f.row()]++
		}
	}
	maps.DeleteFunc(count, func(_ string, n int) bool { return n < sharedMin })
	return lists.SortedKeys(count)
}

func (f flag) row() string {
	return fmt.Sprintf("| `%s` | %s |", f.spelled(), escapeMarkdown(f.explained()))
}

// markdown writes a command. Of the flags in shared it names only those that the command has.
func (c *command) markdown(line func(string, ...any), shared []string) {
	line("\n### paceline %s\n\n%s.", strings.TrimSpace(c.path+" "+escapeMarkdown(c.synopsis())), render.Capital(c.short))
	if len(c.aliases) > 0 {
		line("Aliases: `%s`.", strings.Join(c.aliases, "`, `"))
	}
	if c.long != "" {
		line("\n%s", escapeMarkdown(c.long))
	}
	var own, common []string
	for _, f := range c.flags {
		if slices.Contains(shared, f.row()) {
			common = append(common, "`--"+f.name+"`")
		} else {
			own = append(own, f.row())
		}
	}
	if len(own) > 0 {
		line("\n| Flag | Description |\n| --- | --- |\n%s", strings.Join(own, "\n"))
	}
	if len(common) > 0 {
		line("\nCommon flags: %s.", strings.Join(common, ", "))
	}
	if len(c.examples) > 0 {
		line("\n```sh\n%s\n```", strings.Join(c.examples, "\n"))
	}
}

func escapeMarkdown(text string) string {
	return strings.NewReplacer("|", "\\|", "<", "\\<", "*", "\\*", "_", "\\_").Replace(text)
}

// spelled writes a flag with the name of its value: "-m, --message TEXT".
func (f flag) spelled() string {
	out := "--" + f.name
	if f.alias != "" {
		out = "-" + f.alias + ", " + out
	}
	_, rest, ok := strings.Cut(f.usage, "`")
	value, _, closed := strings.Cut(rest, "`")
	switch {
	case f.kind == flagBool:
		return out
	case f.kind == flagWait:
		return out + "[=TIME]"
	case ok && closed:
		return out + " " + value
	}
	return out + " VALUE"
}

// explained is what a flag does, with its default.
func (f flag) explained() string {
	text := strings.ReplaceAll(f.usage, "`", "")
	switch {
	case f.kind == flagWait && f.def != "":
		return text + " (" + f.def + " if no time is given)"
	case f.def != "":
		return text + " (default: " + f.def + ")"
	}
	return text
}

// Manual writes the manual page paceline(8) in the man macros.
func Manual() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line(".TH PACELINE 8 \"\" \"paceline\" \"System administration\"")
	line(".SH NAME\npaceline \\- command-line interface of the paceline high-availability cluster manager")
	line(".SH SYNOPSIS\n.B paceline\n.RI [ FLAGS ]\n.RI [ COMMAND ]\n.RI [ ARGUMENTS ]")
	line(".SH DESCRIPTION\n%s\n.PP\nThe daemon is described in\n.BR pacelined (8).", roff(intro))
	line(".SH GLOBAL FLAGS")
	for _, f := range programFlags {
		line(".TP\n.B %s\n%s", roff(f.name), roff(f.usage))
	}
	eachLevel(func(l level) {
		title := cmp.Or(strings.ToUpper(l.name), "COMMANDS")
		line(".SH %s\n%s.", roff(title), roff(render.Capital(l.short)))
		for _, c := range l.commands {
			c.manual(line)
		}
	})
	for _, t := range topics {
		if t.name == "exit-status" {
			continue
		}
		line(".SH %s\n.nf\n%s\n.fi", roff(strings.ToUpper(t.short)), roff(t.text))
	}
	line(".SH ENVIRONMENT\n.TP\n.B PACELINE_SOCKET\nThe daemon's control socket (/run/paceline/paceline.sock).")
	line(".TP\n.B NO_COLOR\nIf set, disables colored output.")
	line(".TP\n.BR VISUAL \", \" EDITOR\nThe editor used by\n.BR \"configure edit\" .")
	t, _ := topicNamed("exit-status")
	line(".SH EXIT STATUS\n.nf\n%s\n.fi", roff(t.text))
	line(".SH FILES\n.TP\n~/.local/state/paceline/history\nCommand history of the interactive shell.")
	line(".SH SEE ALSO\n.BR pacelined (8)")
	return b.String()
}

func (c *command) manual(line func(string, ...any)) {
	line(".TP\n.B paceline %s\n%s.", roff(strings.TrimSpace(c.path+" "+c.synopsis())), roff(render.Capital(c.short)))
	if len(c.aliases) > 0 {
		line("Aliases: %s.", roff(strings.Join(c.aliases, ", ")))
	}
	if c.long != "" {
		line("%s", roff(c.long))
	}
	if len(c.flags) > 0 {
		line(".RS")
		for _, f := range c.flags {
			line(".TP\n.B %s\n%s", roff(f.spelled()), roff(f.explained()))
		}
		line(".RE")
	}
}

// roff escapes a text for the man macros.
func roff(text string) string {
	return regexp.MustCompile(`(?m)^[.']`).ReplaceAllString(strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text), `\&$0`)
}
