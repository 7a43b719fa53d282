package command

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
	"paceline/ctl/templates"
	"paceline/resources/host/clock"
)

var templateFlags = withWrites(boolFlag("print", "print the crm text instead of committing it"))

const checksNodes = "Checks every node first, and commits nothing if a requirement is not met."

// serviceCommands add services from templates, and manage them by name.
var serviceCommands = []command{
	templateCommand("service", "paceline service add nginx --vip 10.0.0.100 --wait",
		"paceline service add shop --vip 10.0.0.101 --device LABEL=shop --directory /srv/shop --print"),
	templateCommand("farm", "paceline service add-farm nginx --vip 10.0.0.100 --ports 80,443 --wait"),
	templateCommand("postgres", "paceline service add-postgres --vip 10.0.0.110 --wait"),
	serviceListCommand, serviceShowCommand, serviceSetCommand, serviceRestartCommand, serviceLogsCommand, serviceRemoveCommand,
}

func templateCommand(name string, examples ...string) command {
	t := templates.Find(name)
	c := command{
		path: t.Command, short: t.Short, long: t.Long + "\n" + checksNodes, flags: slices.Concat(fieldFlags(t), templateFlags), examples: examples,
		run: func(in *invocation) error { return in.applyTemplate(t, in.fieldValues(t.Arg, in.args, t)) },
	}
	if t.Arg != "" {
		c.args = []arg{{name: strings.ToUpper(t.Arg)}}
	}
	return c
}

// fenceAddCommand has the fencing templates as its methods.
var fenceAddCommand = func() command {
	c := command{path: "fence add", short: "configure fencing with IPMI, Redfish, watchdogs or SBD"}
	var all []*templates.Template
	var methods []string
	for _, t := range templates.All() {
		if method, ok := strings.CutPrefix(t.Command, c.path+" "); ok {
			all, methods = append(all, t), append(methods, method)
			c.long += method + ": " + t.Short + ".\n" + t.Long + "\n\n"
		}
	}
	c.long += checksNodes + "\nThe password is read from the terminal or from standard input. With --wait, each new BMC is tested without switching\nthe power."
	c.args = []arg{choiceArg("METHOD", methods...), {name: "NODE=ADDRESS", optional: true, repeat: true}}
	c.flags = slices.Concat(fieldFlags(all...), templateFlags)
	c.examples = []string{"paceline fence add ipmi node1=10.0.1.1 node2=10.0.1.2 node3=10.0.1.3 --username admin --wait", "paceline fence add watchdog --print"}
	c.run = func(in *invocation) error {
		i := slices.Index(methods, in.arg(0))
		switch {
		case i < 0:
			return usagef("paceline fence add: unknown method %q", in.arg(0)).withHint("use one of " + strings.Join(methods, ", "))
		case all[i].Arg == "" && len(in.args) > 1:
			return usagef("paceline %s: unexpected argument %q", all[i].Command, in.arg(1))
		}
		return in.applyTemplate(all[i], in.fieldValues(all[i].Arg, in.args[1:], all...))
	}
	return c
}()

// fieldFlags makes a flag of each field. A password has none, because command lines are visible to other users.
func fieldFlags(list ...*templates.Template) []flag {
	var out []flag
	for _, t := range list {
		for _, f := range t.Fields {
			if f.Name == t.Arg || f.Type == templates.TypePassword || slices.Contains(flagNames(out), f.Name) {
				continue
			}
			row := flag{name: f.Name, kind: flagText, def: f.Default, usage: f.Short}
			if f.Type == "boolean" {
				row.kind = flagBool
			}
			out = append(out, row)
		}
	}
	return out
}

// fieldValues collects the given flags of the templates, and args as the field argField.
func (in *invocation) fieldValues(argField string, args []string, list ...*templates.Template) templates.Values {
	v := templates.Values{argField: strings.Join(args, " ")}
	for _, f := range fieldFlags(list...) {
		if f.kind == flagText {
			v[f.name] = in.c.String(f.name)
		} else if in.c.IsSet(f.name) {
			v[f.name] = strconv.FormatBool(in.c.Bool(f.name))
		}
	}
	return v
}

func (in *invocation) applyTemplate(t *templates.Template, v templates.Values) error {
	preview := in.c.Bool("print") || in.isDryRun()
	if name := in.shadow(); name != "" && !in.c.Bool("print") {
		return refusedf(t.Command, "you are using shadow copy %s, but templates change the live cluster", name).
			WithHint("add --print and pipe the text into `paceline configure load update -`, or run `paceline cib use live`")
	}
	needsPassword := v["secret"] == "" && slices.ContainsFunc(t.Fields, func(f api.AgentParameter) bool { return f.Type == templates.TypePassword })
	if needsPassword {
		v["password"] = "placeholder" // everything else is checked before the user is asked
	}
	r, err := in.prepare(t, v)
	if err == nil && needsPassword && !preview {
		if v["password"], err = readSecret(in, "Password of "+v["username"]); err == nil {
			r, err = in.prepare(t, v)
		}
	}
	if err != nil {
		return err
	}
	render.Problems(in.Err, r.Problems)
	if in.c.Bool("print") {
		return in.printTemplate(r)
	}
	in.printNotes(r.Notes)
	began := time.Now()
	if err := in.commitTemplate(t, r, preview); err != nil || preview || in.c.Duration("wait") == 0 {
		return err
	}
	return in.awaitTemplate(r, began.Add(in.c.Duration("wait")))
}

// prepare renders a template, and fails if a node does not meet its requirements.
func (in *invocation) prepare(t *templates.Template, v templates.Values) (*templates.Result, error) {
	r, err := t.Prepare(in.ctx, in.api, v)
	if err != nil {
		return nil, asUsage(t, err)
	}
	return r, r.Refusal()
}

// asUsage makes a usage error of an invalid field.
func asUsage(t *templates.Template, err error) error {
	e, ok := errors.AsType[*templates.FieldError](err)
	if !ok {
		return err
	}
	text := e.Text
	if e.Field != t.Arg && e.Field != "password" {
		text = "--" + e.Error()
	}
	return &usageError{text: "paceline " + t.Command + ": " + text, cause: e}
}

// templateReply is the text that a template would commit.
type templateReply struct {
	Schema int    `json:"schema"`
	Text   string `json:"text"` // in the crm language
}

func (in *invocation) printTemplate(r *templates.Result) error {
	for _, s := range r.Secrets {
		in.note("before you load this text, run `paceline secret set " + s.Name + "`")
	}
	if in.json() {
		return in.writeJSON(templateReply{api.Schema, r.Text})
	}
	_, err := fmt.Fprint(raw(in.Out), r.Text)
	return err
}

func (in *invocation) commitTemplate(t *templates.Template, r *templates.Result, preview bool) error {
	s, err := in.sessionAt(r.Revision)
	if err != nil {
		return err
	}
	next, _, err := applyFile(s.Configuration(), t.Command, []byte(r.Text), false)
	if err != nil {
		return err
	}
	if !preview {
		notes, err := r.TestLogins(in.ctx, in.api.Fence)
		if err != nil {
			if in.Terminal || in.c.Duration("wait") > 0 {
				return err
			}
			// A script may create the BMC accounts afterwards.
			notes = append(notes, api.AsError(err, "", "").Why+"; the device fails until that is corrected, and rejected logins may lock the account")
		}
		in.printNotes(notes)
		if err := r.StoreSecrets(in.ctx, in.api); err != nil {
			return err
		}
	}
	s.Set(next)
	return in.commitSession(s, r.Message)
}

// awaitTemplate waits for what a settled cluster does not imply: fence devices that work, and services that run.
func (in *invocation) awaitTemplate(r *templates.Result, deadline time.Time) error {
	for _, node := range r.Devices {
		if _, err := in.api.Fence(in.ctx, api.FenceRequest{Node: node, Action: "test"}); err != nil {
			in.note("the devices remain configured; after a repair, run `paceline fence test " + node + "`")
			return err
		}
		if !in.json() {
			in.printf("fence test of %s: passed\n", node)
		}
	}
	progress := in.newWaitReporter()
	for {
		missing, err := in.templateMissing(r)
		if hasCode(err, api.CodeNoCoordinator) {
			missing, err = "there is no coordinator", nil
		}
		if err != nil || missing == "" {
			return err
		}
		progress.say(missing)
		if time.Now().After(deadline) || !clock.Sleep(in.ctx, statusPoll) {
			return api.Errorf(api.CodeTimeout, r.Message, "%s", missing).WithHint("the change is committed; `paceline status` shows the progress")
		}
	}
}

// templateMissing says what the cluster still lacks of a committed template; empty if nothing.
func (in *invocation) templateMissing(r *templates.Result) (string, error) {
	st, err := in.status()
	if err != nil {
		return "", err
	}
	if missing := r.Missing(st); missing != "" {
		return missing, nil
	}
	return r.StillEnabled(in.ctx, in.api)
}
