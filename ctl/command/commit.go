package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm/draft"
	"paceline/ctl/render"
	"paceline/ctl/rolling"
)

var configureCommitCommand = command{
	path: "configure commit", short: "commit the edits of the current session", run: runCommit,
	long: "Changes committed by others since the session began are merged. On a conflict, both versions are shown, nothing is\ncommitted, and your edits are kept.",
	args: []arg{optionalArg("WORD")}, flags: writes,
}

// runCommit commits the session of the shell.
func runCommit(in *invocation) error {
	if len(in.args) > 0 {
		word := in.args[0] // crmsh's words
		if word == "force" || word == "replace" {
			return usagef("paceline configure commit: %q is not supported, because it would override every check at once", word).
				withHint("use --yes to confirm stopping resources; commits by other users are always merged, never overwritten")
		}
		return usagef("paceline configure commit: unexpected argument %q", word)
	}
	if name := in.shadow(); name != "" {
		return refusedf("commit", "you are using shadow copy %s, where every change is saved immediately", name).
			WithHint("run `paceline cib commit %s` to commit it to the cluster", name)
	}
	s, err := in.editing()
	if err != nil {
		return err
	}
	if s == nil {
		in.note("nothing to commit: standalone commands commit immediately; to batch edits, use the shell (`paceline configure`), a file (`paceline " +
			"configure apply FILE`) or a shadow copy (`paceline cib new NAME`)")
		return nil
	}
	return in.commitSession(s, "")
}

// commitSession commits a session. If somebody else has committed meanwhile the edits are merged into that; what both have touched
// is shown, and refused.
func (in *invocation) commitSession(s *draft.Session, message string) error {
	if !s.Changed() {
		in.note("nothing to commit")
		return nil
	}
	message = cmp.Or(in.commitMessage(), message)
	if message == "" {
		message = summary(s.Objects())
	}
	var notes []string
	for try := 1; ; try++ {
		err := in.commit(s, message, notes)
		if !hasCode(err, api.CodeConflict) || try == commitTries {
			return err
		}
		latest, err := in.committed()
		if err != nil {
			return err
		}
		from, _ := s.Base()
		if conflicts := s.Rebase(latest.Revision, latest.Configuration); len(conflicts) > 0 {
			return in.conflicted(from, latest.Revision, conflicts)
		}
		notes = []string{fmt.Sprintf("merged with changes committed since revision %d", from)}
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
			for _, side := range []struct{ name, text string }{{"before", c.Base}, {"yours", c.Mine}, {"theirs", c.Theirs}} {
				showVersion(in.Err, side.name, side.text)
			}
		}
	}
	text := "the same objects were changed concurrently: " + render.Plural(len(list), "conflict")
	text += render.Prefixed(" with commits by ", strings.Join(whose, " and "))
	e := refusedf("commit", "%s", text)
	if in.c.Int("base") != 0 {
		return e.WithHint("nothing was committed; reapply your change to the configuration at revision %d", revision)
	}
	return e.WithHint("nothing was committed and your edits are kept; revert the conflicting edits (`undo`), or start over from the cluster's configuration (`refresh`)")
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
		fmt.Fprintf(w, "  %s: absent\n", name)
		return
	}
	fmt.Fprintf(w, "  %s:\n    %s\n", name, strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    "))
}

// summary makes the message of a commit that was given none.
func summary(list []draft.ObjectChange) string {
	const most = 4
	var words []string
	for _, c := range list {
		words = append(words, c.Kind()+" "+c.Key)
	}
	return "edit: " + strings.Join(render.AtMost(words, most, "and %d more"), ", ")
}

var configureApplyCommand = command{
	path: "configure apply", short: "make the configuration match a file", run: runApply,
	long: "The file is the desired state: objects that it does not contain are deleted, except cluster nodes. The change is atomic.\n" +
		"Standby, maintenance, stops, moves and bans are kept, unless the file sets another value.\n" +
		"With --dry-run, exit status 2 means that changes are pending. With --base, the file is treated as an edited copy of that\n" +
		"revision, and changes committed by others since then are kept. On a conflict, both versions are shown and nothing is\n" +
		"committed.",
	args: []arg{fileArg}, flags: withWrites(numberFlag("base", "", "`REVISION` that the file is based on"), flagReplaceState),
	examples: []string{"paceline configure apply cluster.crm --dry-run", "paceline configure apply cluster.crm -m 'from the repository' --wait"},
}

func runApply(in *invocation) error {
	file := in.arg(0)
	text, err := in.readFile(file)
	if err != nil {
		return err
	}
	message := "apply " + file
	if base := in.c.Int("base"); base != 0 {
		return in.applyOn(base, file, text, message)
	}
	pending := false
	err = in.reconfigure(message, func(base *cib.Configuration) (*cib.Configuration, []string, error) {
		next, notes, err := in.wanted(base, file, text)
		if err == nil {
			pending = len(cibxml.Diff(base, next)) > 0
		}
		return next, notes, err
	})
	if err == nil && pending && in.isDryRun() {
		return &exitStatus{exitUsage}
	}
	return err
}

// applyOn commits an edited copy of a revision, merged with what was committed since.
func (in *invocation) applyOn(revision int, file string, text []byte, message string) error {
	if revision < 0 {
		return usagef("paceline configure apply: --base: invalid revision %d", revision)
	}
	if in.shadow() != "" || in.desk != nil {
		return usagef("paceline configure apply: --base refers to a cluster revision and cannot be used in an editing session or a shadow copy")
	}
	old, err := in.committed()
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
	in.printNotes(append(notes, s.Set(next)...))
	pending := s.Changed()
	err = in.commitSession(s, message)
	if err == nil && pending && in.isDryRun() {
		return &exitStatus{exitUsage}
	}
	return err
}

var configureUndoCommand = command{
	path: "configure undo", short: "revert the last commit, or the last N commits", run: runUndo,
	long: "Commits the earlier configuration as a new revision. In the shell or a shadow copy, reverts the last edits instead.",
	args: []arg{optionalArg("N")}, flags: writes,
	examples: []string{"paceline configure undo --dry-run", "paceline configure undo 2"},
}

// runUndo takes steps of a session back, or commits.
func runUndo(in *invocation) error {
	n := 1
	if len(in.args) > 0 {
		var err error
		if n, err = strconv.Atoi(in.arg(0)); err != nil || n < 1 {
			return usagef("paceline configure undo: invalid number of steps %q", in.arg(0))
		}
	}
	s, keep, commit, err := in.session()
	if err != nil {
		return err
	}
	if !commit {
		if err := s.Undo(n); err != nil {
			return refusedf("", "%v", err).WithHint("`refresh` discards all edits; to revert commits, run `paceline configure undo` outside the shell")
		}
		return keep()
	}
	to, old, err := in.beforePersons(s, n)
	if err != nil {
		return err
	}
	message := cmp.Or(in.commitMessage(), "undo: back to "+strconv.FormatUint(to, 10))
	next, notes, err := revert(s.Configuration(), old)
	if err != nil {
		return err
	}
	s.Set(next)
	return in.commit(s, message, notes)
}

// revert returns what replaces the current configuration when an earlier one is brought back.
func revert(current, earlier *cib.Configuration) (*cib.Configuration, []string, error) {
	earlier, err := rolling.WithoutEarlierRun(current, settings.WithCurrentNames(earlier, current))
	if err != nil {
		return nil, nil, err
	}
	next, notes := draft.Load(current, settings.WithoutPastRestarts(earlier, current), true)
	return next, notes, nil
}

// beforePersons finds the configuration before the last n commits in which a person changed something: what agents note, and nodes that
// join or are renamed, are no steps.
func (in *invocation) beforePersons(s *draft.Session, n int) (uint64, *cib.Configuration, error) {
	r, err := in.api.History(in.ctx, undoneMax)
	if err != nil {
		return 0, nil, err
	}
	current, conf := s.Base()
	if len(r.Commits) > 0 && current != r.Commits[0].Revision {
		return 0, nil, api.Errorf(api.CodeConflict, "undo", "another commit was made in the meantime").
			WithHint("check `paceline configure commit-history`, then try again")
	}
	found := 0
	for i := 1; i < len(r.Commits); i++ {
		older, err := in.api.Configuration(in.ctx, r.Commits[i].Revision)
		if err != nil {
			return 0, nil, err
		}
		if back, _ := draft.Load(conf, settings.WithCurrentNames(older.Configuration, conf), true); len(cibxml.Diff(conf, back)) > 0 {
			if found++; found == n {
				return r.Commits[i].Revision, older.Configuration, nil
			}
		}
		conf = older.Configuration
	}
	return 0, nil, refusedf(fmt.Sprintf("undo %d", n), "only %s can be undone", render.Plural(found, "commit")).
		WithHint("run `paceline configure commit-history` to list commits")
}

// blamed is what is known of an object's changes.
type blamed struct {
	Schema  int          `json:"schema"`
	Object  string       `json:"object"`
	Commits []api.Commit `json:"commits"` // that touched it, newest first, with its changes alone
}

var configureBlameCommand = command{
	path: "configure blame", short: "show who changed an object, when and why", run: runBlame,
	long: "Lists the commits that changed the object, newest first, with the changes that each one made.",
	args: []arg{{name: "OBJECT", kind: argObject}}, flags: onlyJSON,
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
		c.Changes = lists.WithoutFunc(c.Changes, func(x api.Change) bool { return !strings.HasSuffix(x.Object, " "+strconv.Quote(id)) })
		if len(c.Changes) > 0 {
			out.Commits = append(out.Commits, c)
		}
	}
	if len(out.Commits) == 0 {
		conf, err := in.committed()
		if err != nil {
			return err
		}
		if _, err := selectObjects(conf.Configuration, []string{id}); err != nil {
			return err
		}
		return notFoundf("blame "+id, "no retained commit has changed it").WithHint("run `paceline configure commit-history` to list retained commits")
	}
	return in.conclude(out, nil, func() {
		in.folding(func(w io.Writer) { writeCommits(w, out.Commits, listedMax) })
	})
}

var configureDiffCommand = command{
	path: "configure diff", short: "show configuration differences, object by object", run: runDiff,
	long: "In the shell or a shadow copy, shows the uncommitted changes. With FILE, shows what applying the file would change. With\n" +
		"--from and --to, shows the changes between two revisions.",
	args: []arg{optionalFileArg},
	flags: []flag{
		numberFlag("from", "the current revision", "the earlier `REVISION`"),
		numberFlag("to", "the current revision", "the later `REVISION`"),
		boolFlag("semantic", "compare values instead of text"), flagJSON,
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
		return in.writeJSON(map[string]any{"schema": api.Schema, "objects": nonNil(list), "changes": nonNil(cibxml.Diff(from, to))})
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
		in.printChange(c)
	}
	return nil
}

// printChange prints the lines of a changed object, with added and removed ones in color.
func (in *invocation) printChange(c draft.ObjectChange) {
	for _, line := range c.Lines() {
		switch {
		case !in.colour():
		case strings.HasPrefix(line, "+"):
			line = "\x1b[32m" + line + "\x1b[0m"
		case strings.HasPrefix(line, "-"):
			line = "\x1b[31m" + line + "\x1b[0m"
		}
		in.printf("%s\n", line)
	}
}

// compared returns what 'diff' compares: a session or shadow copy with what it started from, the configuration with a file, or two
// revisions.
func (in *invocation) compared() (from, to *cib.Configuration, err error) {
	at := func(name string) (*cib.Configuration, error) {
		if in.c.Int(name) < 0 {
			return nil, usagef("paceline configure diff: --%s: invalid revision %d", name, in.c.Int(name))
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
			return nil, nil, usagef("paceline configure diff: no editing session to compare; specify a file, or revisions with --from and --to").
				withHint("usage: paceline configure diff [FILE] [--from REVISION] [--to REVISION]")
		}
		return base, s.Configuration(), nil
	}
	text, err := in.readFile(in.arg(0))
	if err != nil {
		return nil, nil, err
	}
	to, notes, err := in.wanted(s.Configuration(), in.arg(0), text)
	in.printNotes(notes)
	return s.Configuration(), to, err
}

var configureRefreshCommand = command{
	path: "configure refresh", short: "discard the edits of the current session", run: runRefreshSession,
	long: "Resets the session, or the shadow copy in use, to the cluster's current configuration.",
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
	latest, err := in.committed()
	if err != nil {
		return err
	}
	s.Committed(latest.Revision, latest.Configuration)
	return nil
}
