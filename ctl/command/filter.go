package command

import (
	"bytes"
	"context"
	"os/exec"
	"strings"
	"time"

	"paceline/ctl/crm"
	"paceline/ctl/crm/draft"
)

// filterWait bounds a program that a configuration is sent through: it reads what it gets, and has nothing to wait for.
const filterWait = time.Minute

var configureFilterCommand = command{
	path: "configure filter", short: "pipe the configuration through a program and apply the output", run: runFilter,
	long: "PROGRAM is a shell command, quoted as one argument. It receives one object per line, and its output replaces those\n" +
		"objects in a single change.\n" + selectors,
	args: []arg{{name: "PROGRAM"}, argSelection}, flags: writes,
	examples: []string{"paceline configure filter 'sed s/10s/20s/' web --dry-run"},
}

// runFilter sends the text of chosen objects, one line each, through a program, and takes what comes back as one change.
func runFilter(in *invocation) error {
	s, keep, commit, err := in.session()
	if err != nil {
		return err
	}
	t, err := newEditing(s, in.args[1:])
	if err != nil {
		return err
	}
	text := t.before
	if !t.xml {
		text = crm.OneLine(text)
	}
	ctx, cancel := context.WithTimeout(in.ctx, filterWait)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", in.arg(0)) // the person's own words; nothing of the cluster is among them
	var out bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(text), &out, in.Err
	if err := cmd.Run(); err != nil {
		return failedf("filter through "+in.arg(0), "%v", err).WithHint("nothing was changed")
	}
	if out.Len() > configurationMax {
		return invalidf("filter through "+in.arg(0), "the output exceeds %d MiB", configurationMax>>20).WithHint("nothing was changed")
	}
	next, notes, err := t.read(out.String())
	if err != nil {
		return err
	}
	if commit {
		s.Set(next)
		return in.commitSession(s, "filter through "+strings.Fields(in.arg(0) + " -")[0])
	}
	if in.isDryRun() { // it leaves the session as it is
		s = draft.Restore(s.Save())
		s.Set(next)
		return in.commit(s, "", notes)
	}
	in.printNotes(append(notes, s.Set(next)...))
	return keep()
}
