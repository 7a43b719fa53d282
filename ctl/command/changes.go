package command

import (
	"cmp"
	"fmt"

	"paceline/agent/api"
	"paceline/ctl/render"
)

// change sends a write, asks for confirmation if the cluster requires it, and prints the outcome.
func (in *invocation) change(done string, send func(yes bool) (*api.ChangeReply, error)) error {
	return in.confirmed(func(yes bool) error {
		r, err := send(yes)
		if err != nil {
			return err
		}
		return in.changed(r, done)
	})
}

// changed prints the outcome of a write; done says in one line what was done. A wait that ran out ends with exitUnreachable.
func (in *invocation) changed(r *api.ChangeReply, done string) error {
	if in.json() {
		return cmp.Or(in.writeJSON(r), in.unsettled(r))
	}
	for _, c := range r.Changes {
		in.printf("%s\n", c.Text)
	}
	if r.DryRun {
		in.wouldBeDone(r.Actions, "")
	} else if done != "" && (len(r.Changes) > 0 || r.Settled) {
		in.printf("%s (revision %d)\n", done, r.ConfigRevision)
	}
	render.Problems(in.Err, r.Problems)
	in.needed(r.Confirm)
	in.printNotes(r.Notes)
	for _, f := range r.Failures {
		fmt.Fprintln(in.Err, "error: "+render.FailureText(f))
	}
	in.printUnmet(r.Unmet)
	return in.unsettled(r)
}

// printUnmet reports what a change wanted and did not get.
func (in *invocation) printUnmet(list []api.Unmet) {
	var texts []string
	for _, u := range list {
		texts = append(texts, u.Text)
	}
	printEach(in.Err, "error: %s\n", render.AtMost(texts, listedMax, "and %d more"))
	if len(list) > 0 {
		_, _ = fmt.Fprintf(in.Err, "hint: the change remains in effect; run `paceline explain %s` for details\n", list[0].Resource)
	}
}

// wouldBeDone prints a preview.
func (in *invocation) wouldBeDone(actions []api.Action, confirm string) {
	in.printf("planned actions:\n")
	render.Actions(in.Out, actions)
	in.needed(confirm)
}

// needed says for what a confirmation will be needed.
func (in *invocation) needed(confirm string) {
	if confirm != "" {
		in.note(confirm + "; --yes will be required")
	}
}

// unsettled turns a wait that did not end well into an exit status.
func (in *invocation) unsettled(r *api.ChangeReply) error {
	switch {
	case r.DryRun || in.c.Duration("wait") == 0:
		return nil
	case !r.Settled:
		return &exitStatus{exitUnreachable}
	}
	return failIf(len(r.Failures) > 0 || len(r.Unmet) > 0)
}
