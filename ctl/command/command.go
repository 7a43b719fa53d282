package command

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/shell"
)

// command is one row of the table.
type command struct {
	path     string   // "resource move"
	aliases  []string // other names in the same level, as other shells have them ("migrate")
	short    string   // one line, without a full stop
	long     string   // what it guarantees, when to use it
	args     []arg
	flags    []flag
	examples []string
	run      func(in *invocation) error
	// loose lets words that look like flags and are none of the command's pass as arguments ("-inf:" is a score).
	loose bool
	// readsSecret keeps a surplus argument out of the error: it is probably the secret.
	readsSecret bool
	// complete, if set, lists what may follow args, in the place of last.
	complete func(ctx context.Context, k *facts, args []string, last string) []shell.Candidate
}

// arg is one argument.
type arg struct {
	name     string
	kind     argKind
	optional bool
	repeat   bool     // the last may be given several times
	values   []string // with argChoice: the words that may stand here; the command itself refuses others
}

// Arguments and flags that many commands have.
var (
	resourceArg         = arg{name: "RESOURCE", kind: argResource}
	optionalResourceArg = arg{name: "RESOURCE", kind: argResource, optional: true}
	resourcesArg        = arg{name: "RESOURCE", kind: argResource, repeat: true}
	nodeArg             = arg{name: "NODE", kind: argNode}
	optionalNodeArg     = arg{name: "NODE", kind: argNode, optional: true}
	anyNodesArg         = arg{name: "NODE", kind: argNode, optional: true, repeat: true}
	fileArg             = arg{name: "FILE", kind: argFile}
	optionalFileArg     = arg{name: "FILE", kind: argFile, optional: true}
	nameArg             = arg{name: "NAME"}
	optionalNameArg     = optionalArg("NAME")
	onlyJSON            = []flag{flagJSON}
)

func optionalArg(name string) arg { return arg{name: name, optional: true} }

func choiceArg(name string, values ...string) arg {
	return arg{name: name, kind: argChoice, values: values}
}

func optionalChoice(name string, values ...string) arg {
	return arg{name: name, kind: argChoice, values: values, optional: true}
}

// argKind says what an argument names, for completion.
type argKind int

const (
	argText argKind = iota
	argNode
	argResource
	argFile
	argRevision
	argChoice // one of arg.values
	argObject // any object of the configuration: resource, constraint, template, tag, node ...
	argTicket
	argAgent  // [CLASS:[PROVIDER:]]TYPE
	argClass  // a class of agents, or CLASS:PROVIDER
	argOption // a cluster option
)

// flag is one flag.
type flag struct {
	name, alias string
	kind        flagKind
	def         string // shown as the default; for duration it is the default
	usage       string
	others      []string // further names, as other shells have them
}

// The constructors of flags take the name, the default and the usage, as those of package flag do.

func boolFlag(name, usage string) flag { return flag{name: name, usage: usage} }

func listFlag(name, usage string) flag { return flag{name: name, kind: flagList, usage: usage} }

func textFlag(name, def, usage string) flag {
	return flag{name: name, kind: flagText, def: def, usage: usage}
}

func numberFlag(name, def, usage string) flag {
	return flag{name: name, kind: flagNumber, def: def, usage: usage}
}

func durationFlag(name, def, usage string) flag {
	return flag{name: name, kind: flagDuration, def: def, usage: usage}
}

type flagKind int

const (
	flagBool flagKind = iota
	flagText
	flagNumber
	flagDuration
	flagWait // a duration that may be left out: --wait means --wait=DEF
	flagList // a text that may be given several times
)

// synopsis writes the arguments as help does: "RESOURCE [NODE]".
func (c *command) synopsis() string {
	var words []string
	for _, a := range c.args {
		w := a.name
		if a.repeat {
			w += "..."
		}
		if a.optional {
			w = "[" + w + "]"
		}
		words = append(words, w)
	}
	return strings.Join(words, " ")
}

// check refuses a wrong number of arguments.
func (c *command) check(args []string) error {
	required := lists.Filter(c.args, func(a arg) bool { return !a.optional })
	surplus := len(args) > len(c.args) && !slices.ContainsFunc(c.args, func(a arg) bool { return a.repeat })
	usage := "usage: paceline " + strings.TrimSpace(c.path+" "+c.synopsis())
	switch {
	case len(args) < len(required):
		return usagef("paceline %s: missing %s", c.path, required[len(args)].name).withHint(usage)
	case surplus && c.readsSecret:
		return usagef("paceline %s: too many arguments: the secret is read from standard input or a prompt, because other users can see a command line", c.path).withHint(usage)
	case surplus:
		return usagef("paceline %s: unexpected argument %q", c.path, args[len(c.args)]).withHint(usage)
	}
	return nil
}

// newApp makes the application from the table.
func newApp(s Streams) *cli.App {
	app := &cli.App{
		Name: "paceline", HelpName: "paceline", Usage: "high-availability cluster manager with automatic failover and fencing",
		Description: "Exit status: 0 success, 1 failure, 2 usage error, 3 refused because of the cluster state, 4 unreachable or timed out.\n" +
			"Commands can be abbreviated to a unique prefix, and flags can follow arguments. With no command, starts a shell.\n" +
			"Help topics (`paceline help TOPIC`): " + topicList() + ".\n\nGlobal flags, given before the command:\n" + programFlagList(),
		Reader: s.In, Writer: s.Out, ErrWriter: s.Err,
		HideVersion: true, HideHelpCommand: true,
		ExitErrHandler: func(*cli.Context, error) {},
		OnUsageError: func(_ *cli.Context, err error, _ bool) error {
			return usagef("paceline: %v", err).withHint("run `paceline help` to list global flags; all other flags go after the command")
		},
	}
	for _, l := range levels {
		var list []*cli.Command
		for _, row := range l.commands {
			list = append(list, row.command(s, strings.TrimPrefix(row.path, l.name+" ")))
		}
		if l.name != "" {
			list = []*cli.Command{{
				Name: l.name, Usage: l.short, Subcommands: list, Action: cli.ShowSubcommandHelp, OnUsageError: app.OnUsageError, HideHelpCommand: true,
			}}
		}
		app.Commands = append(app.Commands, list...)
	}
	return app
}

// command makes the urfave form of a row.
func (c *command) command(s Streams, name string) *cli.Command {
	out := &cli.Command{
		Name: name, Aliases: c.aliases, Usage: c.short, ArgsUsage: c.synopsis(), Description: c.description(),
		HideHelpCommand: true, // "h" and "help" may be names of resources
		OnUsageError:    func(_ *cli.Context, err error, _ bool) error { return usagef("paceline %s: %v", c.path, err) },
	}
	for _, f := range c.flags {
		out.Flags = append(out.Flags, f.flag())
	}
	out.Action = func(cc *cli.Context) error {
		args := cc.Args().Slice()
		if err := c.check(args); err != nil {
			return err
		}
		client := s.client()
		defer client.Close()
		in := &invocation{ctx: cc.Context, Streams: s, c: cc, args: args, api: client}
		if slices.Contains(documentCommands, c.path) && s.Width == 0 && !s.Terminal {
			in.Out = raw(in.Out)
		}
		if slices.Contains(cleanupCommands, c.path) {
			cleanups.Add(1)
			defer cleanups.Add(-1)
		}
		client.AwaitResults = cc.Duration("wait") > 0 && !cc.Bool("dry-run")
		in.reportProgress(progressEvery)
		return c.run(in)
	}
	return out
}

// wrongValue says what is wrong with the value of a flag, in the words of its kind; nil if it is one.
func wrongValue(path string, kind flagKind, name, value string) error {
	switch kind {
	case flagNumber:
		if _, err := strconv.ParseInt(value, 0, strconv.IntSize); err != nil {
			return usagef("paceline %s: --%s: invalid integer %q", path, name, value)
		}
	case flagDuration, flagWait:
		if _, err := time.ParseDuration(value); err != nil {
			return usagef("paceline %s: --%s: invalid duration %q", path, name, value).
				withHint("use a number with a unit, such as 30s, 10m or 2h")
		}
	}
	return nil
}

func (c *command) description() string {
	text := c.long
	if len(c.examples) > 0 {
		text = strings.TrimSpace(text + "\n\nExamples:\n  " + strings.Join(c.examples, "\n  "))
	}
	return text
}

func (f flag) flag() cli.Flag {
	aliases := f.aliases()
	switch f.kind {
	case flagText:
		return &cli.StringFlag{Name: f.name, Aliases: aliases, Usage: f.usage, DefaultText: f.def}
	case flagList:
		return &cli.StringSliceFlag{Name: f.name, Aliases: aliases, Usage: f.usage}
	case flagNumber:
		return &cli.IntFlag{Name: f.name, Aliases: aliases, Usage: f.usage, DefaultText: f.def}
	case flagDuration:
		d, _ := time.ParseDuration(f.def) // none: zero
		return &cli.DurationFlag{Name: f.name, Aliases: aliases, Usage: f.usage, Value: d}
	case flagWait:
		return &cli.DurationFlag{Name: f.name, Aliases: aliases, Usage: f.usage, DefaultText: f.def + " if no time is given"}
	}
	return &cli.BoolFlag{Name: f.name, Aliases: aliases, Usage: f.usage, DisableDefaultText: true}
}

// arrange puts the words of a command line into the order that urfave/cli reads: full names of commands, then flags, then
// arguments behind "--".
func arrange(app *cli.App, args []string) ([]string, error) {
	if len(args) == 0 {
		return []string{app.Name}, nil
	}
	out := []string{args[0]}
	rest := args[1:]
	list := app.Commands
	var at *cli.Command
	path := ""
	if len(rest) > 0 && (rest[0] == "--version" || rest[0] == "-v") {
		rest = append([]string{"version"}, rest[1:]...)
	}
	for len(rest) > 0 && len(list) > 0 {
		word := rest[0]
		if word == "" {
			return nil, usagef("%s: the command name is empty", strings.TrimSpace("paceline "+path)).
				withHint("run `" + strings.TrimSpace("paceline "+path) + " help` to list commands")
		}
		if word == "help" && len(rest) > 1 { // resource help move is resource move --help
			return arrange(app, slices.Concat(out, rest[1:], []string{"--help"}))
		}
		if word == "help" {
			return append(out, "--help"), nil
		}
		if strings.HasPrefix(word, "-") {
			return append(out, rest...), nil
		}
		c, err := find(list, path, word)
		if err != nil {
			return nil, err
		}
		out = append(out, c.Name)
		path = strings.TrimSpace(path + " " + c.Name)
		at, list, rest = c, c.Subcommands, rest[1:]
	}
	if at == nil || len(at.Subcommands) > 0 {
		return append(out, rest...), nil
	}
	flags, words, err := separate(rowOf(path), rest)
	if err != nil {
		return nil, err
	}
	out = append(out, flags...)
	if len(words) > 0 {
		out = append(append(out, "--"), words...)
	}
	return out, nil
}

// find resolves a word to a command: its name or an alias, or a prefix of exactly one name, or of exactly one alias.
func find(list []*cli.Command, path, word string) (*cli.Command, error) {
	var near, byAlias []*cli.Command
	var names []string
	for _, c := range list {
		if c.Name == word || slices.Contains(c.Aliases, word) {
			return c, nil
		}
		if strings.HasPrefix(c.Name, word) {
			near = append(near, c)
			names = append(names, c.Name)
		}
		if slices.ContainsFunc(c.Aliases, func(a string) bool { return strings.HasPrefix(a, word) }) {
			byAlias = append(byAlias, c)
		}
	}
	if len(near) == 0 && len(byAlias) == 1 {
		return byAlias[0], nil
	}
	where := strings.TrimSpace("paceline " + path)
	switch len(near) {
	case 1:
		return near[0], nil
	case 0:
		if f, ok := foreignWord(path, word); ok {
			e := f.refuse(where + " " + word)
			e.unknown = true
			return nil, e
		}
		e := usagef("%s: unknown command %q", where, word)
		e.unknown, e.hint = true, "run `"+where+" help` to list commands"
		if meant := meantCommand(path, word); meant != "" {
			e.hint = "did you mean `paceline " + meant + "`?"
		}
		return nil, e
	}
	return nil, usagef("%s: ambiguous command %q: matches %s", where, word, strings.Join(names, ", ")).
		withHint("type more of the command name")
}

// separate takes flags and arguments apart. "--" ends the flags, "-" is an argument (standard input).
func separate(c *command, words []string) (flags, args []string, err error) {
	var wrong error // a value; help and unknown flags behind it come first
	for i := 0; i < len(words); i++ {
		w := words[i]
		if w == "--" {
			return flags, append(args, words[i+1:]...), wrong
		}
		if len(w) < 2 || w[0] != '-' {
			args = append(args, w)
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(w, "-"), "=")
		if name == "help" || name == "h" {
			return []string{"--help"}, nil, nil
		}
		at := slices.IndexFunc(c.flags, func(f flag) bool { return f.name == name || slices.Contains(f.aliases(), name) })
		if at < 0 && c.loose {
			args = append(args, w)
			continue
		}
		if at < 0 {
			if answer, ok := foreignCommands[c.path+" "+w]; ok {
				return nil, nil, answer.refuse("paceline " + c.path + " " + w)
			}
			return nil, nil, usagef("paceline %s: unknown flag %s", c.path, strings.SplitN(w, "=", 2)[0]).
				withHint("run `paceline " + c.path + " --help` to list flags")
		}
		switch {
		case hasValue || c.flags[at].kind == flagBool:
			flags = append(flags, w)
		case name == "wait": // its value may be left out, and may stand behind a blank if it reads as a time
			value = api.WaitDefault.String()
			if i+1 < len(words) {
				if _, err := time.ParseDuration(words[i+1]); err == nil {
					i++
					value = words[i]
				}
			}
			flags = append(flags, "--wait="+value)
		case i+1 == len(words):
			return nil, nil, usagef("paceline %s: %s requires a value", c.path, w)
		default:
			i++
			value = words[i]
			flags = append(flags, w, value)
		}
		if wrong == nil {
			wrong = wrongValue(c.path, c.flags[at].kind, name, value)
		}
	}
	return flags, args, wrong
}

// aliases returns the other names of the flag.
func (f flag) aliases() []string { return lists.Without(append([]string{f.alias}, f.others...), "") }
