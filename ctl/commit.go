package ctl

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/ctl/draft"
	"paceline/ctl/render"
)

var configureCommitCommand = command{
	path: "configure commit", short: "commit the session", run: runCommit,
	long: "What others have committed since the session began is merged; where they have changed the same, both versions are shown,\n" +
		"nothing is committed, and the edits stay.",
	args: []arg{{name: "WORD", optional: true}}, flags: writes,
}

// runCommit commits the session of the shell.
func runCommit(in *invocation) error {
	for _, word := range in.args { // crmsh's words
		if word == "force" || word == "replace" {
			e := usagef("paceline configure commit: %q overrides everything at once, and is not here", word)
			e.hint = "--yes confirms what the commit takes down; other people's commits are merged, and never overwritten"
			return e
		}
		return usagef("paceline configure commit: %q is one argument too many", word)
	}
	if name := in.shadow(); name != "" {
		return api.Errorf(api.CodeRefused, "commit", "this is the shadow copy %s, where every change is kept at once", name).
			WithHint("`paceline cib commit %s` brings it to the cluster", name)
	}
	s, err := in.editing()
	if err != nil {
		return err
	}
	if s == nil {
		fmt.Fprintln(in.Err, "note: there is nothing to commit: a command by itself commits by itself; edits collect in the shell (`paceline configure`), "+
			"in a file (`paceline configure apply FILE`) or in a shadow copy (`paceline cib new NAME`)")
		return nil
	}
	return in.commitSession(s, "")
}

// commitSession commits a session. If somebody else has committed meanwhile the edits are merged into that; what both have touched
// is shown, and refused.
func (in *invocation) commitSession(s *draft.Session, message string) error {
	if !s.Changed() {
		fmt.Fprintln(in.Err, "note: nothing to commit")
		return nil
	}
	if m := in.c.String("message"); m != "" {
		message = m
	}
	if message == "" {
		message = summary(s.Objects())
	}
	var notes []string
	for try := 1; ; try++ {
		err := in.commit(s, message, notes)
		var e *api.Error
		if !errors.As(err, &e) || e.Code != api.CodeConflict || try == commitTries {
			return err
		}
		latest, err := in.api.Configuration(in.ctx, 0)
		if err != nil {
			return err
		}
		from, _ := s.Base()
		if conflicts := s.Rebase(latest.Revision, latest.Configuration); len(conflicts) > 0 {
			return in.conflicted(from, latest.Revision, conflicts)
		}
		notes = []string{fmt.Sprintf("merged with what was committed since revision %d", from)}
	}
}

// conflicted shows what two people have changed, and refuses. Whose commits since the session's base are in the way is said, too.
func (in *invocation) conflicted(from, revision uint64, list []draft.Conflict) error {
	whose := in.authors(from, list)
	if in.json() {
		if err := in.writeJSON(map[string]any{"schema": api.Schema, "revision": revision, "conflicts": list}); err != nil {
			return err
		}
	} else {
		for _, c := range list {
			fmt.Fprintf(in.Err, "%s: %s\n", c.Object, c.Why)
			for _, side := range []struct{ name, text string }{{"before", c.Base}, {"yours", c.Mine}, {"committed meanwhile", c.Theirs}} {
				showVersion(in.Err, side.name, side.text)
			}
		}
	}
	text := "somebody else has changed the same: " + render.Plural(len(list), "conflict")
	if len(whose) > 0 {
		text += ", with commits of " + strings.Join(whose, " and ")
	}
	e := api.Errorf(api.CodeRefused, "commit", "%s", text)
	if in.c.Int("base") != 0 {
		return e.WithHint("nothing was committed; bring your change into the configuration as it is at revision %d", revision)
	}
	return e.WithHint("nothing was committed and your edits are kept; take back what is in conflict (`undo`), or start again from the cluster's configuration (`refresh`)")
}

// authors names who has committed changes of objects in conflict since a revision: "alice (revision 43)".
func (in *invocation) authors(from uint64, list []draft.Conflict) []string {
	r, err := in.api.History(in.ctx, blameCommits)
	if err != nil {
		return nil // the conflict is told without them
	}
	var out []string
	for _, c := range r.Commits {
		touched := slices.ContainsFunc(c.Changes, func(x api.Change) bool {
			return slices.ContainsFunc(list, func(k draft.Conflict) bool { return k.Object == x.Object })
		})
		if c.Revision > from && touched {
			out = append(out, fmt.Sprintf("%s (revision %d)", c.User, c.Revision))
		}
	}
	return out
}

func showVersion(w io.Writer, name, text string) {
	if text == "" {
		fmt.Fprintf(w, "  %s: not there\n", name)
		return
	}
	fmt.Fprintf(w, "  %s:\n    %s\n", name, strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    "))
}

// summary makes the message of a commit that was given none.
func summary(list []draft.ObjectChange) string {
	const most = 4
	var words []string
	for i, c := range list {
		if i == most {
			words = append(words, fmt.Sprintf("and %d more", len(list)-most))
			break
		}
		words = append(words, c.Kind()+" "+c.Key)
	}
	return "edit: " + strings.Join(words, ", ")
}

var configureApplyCommand = command{
	path: "configure apply", short: "make the configuration what a file says", run: runApply,
	long: "The file is the wanted state: what it does not have goes, save member nodes. All or nothing. With --dry-run exit status 2\n" +
		"says that changes are pending. With --base the file is an edited copy of that revision: what others have committed since stays, and\n" +
		"where they have changed the same, nothing is committed and both versions are shown.",
	args: []arg{{name: "FILE", kind: argFile}}, flags: append([]flag{{name: "base", kind: flagNumber, usage: "the `REVISION` that the file was made from"}}, writes...),
	examples: []string{"paceline configure apply cluster.crm --dry-run", "paceline configure apply cluster.crm -m 'from the repository' --wait"},
}

func runApply(in *invocation) error {
	file := in.arg(0)
	text, err := in.readFile(file)
	if err != nil {
		return err
	}
	message := in.c.String("message")
	if message == "" {
		message = "apply " + file
	}
	if base := in.c.Int("base"); base != 0 {
		return in.applyOn(base, file, text, message)
	}
	pending := false
	err = in.reconfigure(message, func(base *cib.Configuration) (*cib.Configuration, []string, error) {
		next, notes, err := applyWanted(base, file, text)
		if err == nil {
			pending = len(cibxml.Diff(base, next)) > 0
		}
		return next, notes, err
	})
	if err == nil && pending && in.c.Bool("dry-run") {
		return &exitStatus{exitUsage}
	}
	return err
}

// applyOn commits an edited copy of a revision, merged with what was committed since.
func (in *invocation) applyOn(revision int, file string, text []byte, message string) error {
	if revision < 0 {
		return usagef("paceline configure apply: --base: %d is no revision", revision)
	}
	if name := in.shadow(); name != "" || in.desk != nil {
		return usagef("paceline configure apply: --base is about the cluster's revisions, not about an editing session or a shadow copy")
	}
	old, err := in.api.Configuration(in.ctx, 0)
	if err == nil && old.Revision != uint64(revision) {
		old, err = in.api.Configuration(in.ctx, uint64(revision))
	}
	if err != nil {
		return err
	}
	next, notes, err := applyFile(old.Configuration, file, text, true)
	if err != nil {
		return err
	}
	s := draft.New(old.Revision, old.Configuration)
	for _, n := range append(notes, s.Set(next)...) {
		fmt.Fprintln(in.Err, "note: "+n)
	}
	pending := s.Changed()
	err = in.commitSession(s, message)
	if err == nil && pending && in.c.Bool("dry-run") {
		return &exitStatus{exitUsage}
	}
	return err
}

var configureUndoCommand = command{
	path: "configure undo", short: "take back the last commit, or the last N", run: runUndo,
	long: "The configuration before them becomes a new commit. In the shell and in a shadow copy it takes back the last steps instead.",
	args: []arg{{name: "N", optional: true}}, flags: writes,
	examples: []string{"paceline configure undo --dry-run", "paceline configure undo 2"},
}

// runUndo takes steps of a session back, or commits.
func runUndo(in *invocation) error {
	n := 1
	if len(in.args) > 0 {
		var err error
		if n, err = strconv.Atoi(in.arg(0)); err != nil || n < 1 {
			return usagef("paceline configure undo: %q is not a number of steps", in.arg(0))
		}
	}
	s, keep, commit, err := in.session()
	if err != nil {
		return err
	}
	if !commit {
		if err := s.Undo(n); err != nil {
			return api.Errorf(api.CodeRefused, "", "%v", err).WithHint("`refresh` drops all edits; at the command line `paceline configure undo` takes back commits")
		}
		return keep()
	}
	to, old, err := in.beforePersons(s, n)
	if err != nil {
		return err
	}
	message := in.c.String("message")
	if message == "" {
		message = "undo: back to " + strconv.FormatUint(to, 10)
	}
	next, notes := draft.Load(s.Configuration(), old, true)
	s.Set(next)
	return in.commit(s, message, notes)
}

// beforePersons finds the configuration before the last n commits in which a person changed something: what agents note, and nodes that
// join, are no steps.
func (in *invocation) beforePersons(s *draft.Session, n int) (uint64, *cib.Configuration, error) {
	r, err := in.api.History(in.ctx, undoneMax)
	if err != nil {
		return 0, nil, err
	}
	current, conf := s.Base()
	if len(r.Commits) > 0 && current != r.Commits[0].Revision {
		return 0, nil, api.Errorf(api.CodeConflict, "undo", "somebody has committed just now").
			WithHint("look at `paceline configure commit-history`, then repeat it")
	}
	found := 0
	for i := 1; i < len(r.Commits); i++ {
		older, err := in.api.Configuration(in.ctx, r.Commits[i].Revision)
		if err != nil {
			return 0, nil, err
		}
		if back, _ := draft.Load(conf, older.Configuration, true); len(cibxml.Diff(conf, back)) > 0 {
			if found++; found == n {
				return r.Commits[i].Revision, older.Configuration, nil
			}
		}
		conf = older.Configuration
	}
	return 0, nil, api.Errorf(api.CodeRefused, fmt.Sprintf("undo %d", n), "only %s can be taken back", render.Plural(found, "commit")).
		WithHint("`paceline configure commit-history` lists them")
}

// blamed is what is known of an object's changes.
type blamed struct {
	Schema  int          `json:"schema"`
	Object  string       `json:"object"`
	Commits []api.Commit `json:"commits"` // that touched it, newest first, with its changes alone
}

var configureBlameCommand = command{
	path: "configure blame", short: "say who last changed an object, when and why", run: runBlame,
	long: "Lists the commits that touched the object, the latest first, with what each changed in it.",
	args: []arg{{name: "OBJECT", kind: argObject}}, flags: []flag{flagJSON},
	examples: []string{"paceline configure blame web"},
}

func runBlame(in *invocation) error {
	id := in.arg(0)
	r, err := in.api.History(in.ctx, blameCommits)
	if err != nil {
		return err
	}
	out := blamed{Schema: api.Schema, Object: id, Commits: []api.Commit{}}
	for _, c := range r.Commits {
		c.Changes = slices.DeleteFunc(slices.Clone(c.Changes), func(x api.Change) bool { return !strings.HasSuffix(x.Object, " "+strconv.Quote(id)) })
		if len(c.Changes) > 0 {
			out.Commits = append(out.Commits, c)
		}
	}
	if len(out.Commits) == 0 {
		conf, err := in.api.Configuration(in.ctx, 0)
		if err != nil {
			return err
		}
		if _, err := selectObjects(conf.Configuration, []string{id}); err != nil {
			return err
		}
		return api.Errorf(api.CodeNotFound, "blame "+id, "no commit that is kept has touched it").WithHint("`paceline configure commit-history` lists those that are kept")
	}
	if in.json() {
		return in.writeJSON(out)
	}
	in.folding(func(w io.Writer) { writeCommits(w, out.Commits, listedMax) })
	return nil
}

var configureDiffCommand = command{
	path: "configure diff", short: "show what differs, object by object", run: runDiff,
	long: "In the shell and with a shadow copy: what was changed there. With FILE: what making the configuration the file's would\n" +
		"change. With --from and --to: what was changed between two revisions.",
	args: []arg{{name: "FILE", kind: argFile, optional: true}},
	flags: []flag{
		{name: "from", kind: flagNumber, def: "the current one", usage: "the earlier `REVISION`"},
		{name: "to", kind: flagNumber, def: "the current one", usage: "the later `REVISION`"},
		{name: "semantic", usage: "by value, not by text"}, flagJSON,
	},
	examples: []string{"paceline configure diff web.crm", "paceline configure diff --from 41"},
}

func runDiff(in *invocation) error {
	from, to, err := in.compared()
	if err != nil {
		return err
	}
	list := draft.Compare(from, to)
	if in.json() {
		changes := cibxml.Diff(from, to)
		if changes == nil {
			changes = []cibxml.Difference{}
		}
		if list == nil {
			list = []draft.ObjectChange{}
		}
		return in.writeJSON(map[string]any{"schema": api.Schema, "objects": list, "changes": changes})
	}
	if in.c.Bool("semantic") {
		for _, d := range cibxml.Diff(from, to) {
			in.printf("%s\n", d)
		}
		return nil
	}
	for i, c := range list {
		if i > 0 {
			in.printf("\n")
		}
		for _, l := range c.Lines() {
			in.printf("%s\n", in.painted(l))
		}
	}
	return nil
}

// painted colours a line of a difference.
func (in *invocation) painted(line string) string {
	if !in.colour() {
		return line
	}
	switch {
	case strings.HasPrefix(line, "+"):
		return "\x1b[32m" + line + "\x1b[0m"
	case strings.HasPrefix(line, "-"):
		return "\x1b[31m" + line + "\x1b[0m"
	}
	return line
}

// compared returns what 'diff' compares: a session or shadow copy with what it started from, the configuration with a file, or two
// revisions.
func (in *invocation) compared() (from, to *cib.Configuration, err error) {
	at := func(name string) (*cib.Configuration, error) {
		if in.c.Int(name) < 0 {
			return nil, usagef("paceline configure diff: --%s: %d is no revision", name, in.c.Int(name))
		}
		r, err := in.api.Configuration(in.ctx, uint64(in.c.Int(name)))
		if err != nil {
			return nil, err
		}
		return r.Configuration, nil
	}
	if in.c.Int("from") != 0 || in.c.Int("to") != 0 {
		if from, err = at("from"); err == nil {
			to, err = at("to")
		}
		return from, to, err
	}
	s, _, commit, err := in.session()
	if err != nil {
		return nil, nil, err
	}
	_, base := s.Base()
	if len(in.args) == 0 {
		if commit {
			e := usagef("paceline configure diff: there is no session to compare; name a file, or revisions with --from and --to")
			e.hint = "usage: paceline configure diff [FILE] [--from REVISION] [--to REVISION]"
			return nil, nil, e
		}
		return base, s.Configuration(), nil
	}
	text, err := in.readFile(in.arg(0))
	if err != nil {
		return nil, nil, err
	}
	to, notes, err := applyWanted(s.Configuration(), in.arg(0), text)
	for _, n := range notes {
		fmt.Fprintln(in.Err, "note: "+n)
	}
	return s.Configuration(), to, err
}

var configureRefreshCommand = command{
	path: "configure refresh", short: "drop the edits of the session", run: runRefreshSession,
	long: "The session starts again from the cluster's configuration; a shadow copy does, too.",
}

// runRefreshSession drops the edits of a session.
func runRefreshSession(in *invocation) error {
	if name := in.shadow(); name != "" {
		return resetShadow(in, name)
	}
	s, err := in.editing()
	if err != nil || s == nil {
		return err // without a session there is nothing to drop
	}
	latest, err := in.api.Configuration(in.ctx, 0)
	if err != nil {
		return err
	}
	s.Committed(latest.Revision, latest.Configuration)
	return nil
}
