package command

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/timeline"
	"paceline/ctl/crm/draft"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var cibNewCommand = command{
	path: "cib new", short: "create a shadow copy of the configuration and switch to it", run: runCIBNew,
	long: "Until 'cib commit' or 'cib use live', configure commands change the shadow copy and do not affect the cluster. Shadow\n" +
		"copies are private to your user (stored under XDG_STATE_HOME or ~/.local/state). The limit is 50.",
	args:     []arg{nameArg},
	flags:    []flag{boolFlag("empty", "start from an empty configuration, which replaces the whole configuration on commit")},
	examples: []string{"paceline cib new winter"},
}

// checkUnused returns an error unless a shadow copy can be created with this name.
func (d shadows) checkUnused(name string) error {
	file, err := d.file(name)
	if _, missing := os.Lstat(file); err != nil || errors.Is(missing, fs.ErrNotExist) {
		return err
	}
	return refusedf("create shadow copy "+name, "it already exists").
		WithHint("reset it with `paceline cib reset %s`, or delete it with `paceline cib delete %s`", name, name)
}

func runCIBNew(in *invocation) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	name := in.arg(0)
	if err := d.checkUnused(name); err != nil {
		return err
	}
	s := draft.New(0, &cib.Configuration{})
	if !in.c.Bool("empty") {
		if s, err = in.freshSession(); err != nil {
			return err
		}
	}
	if err := d.write(name, s); err != nil {
		return err
	}
	if err := d.use(name); err != nil {
		return err
	}
	in.printf("created shadow copy %s: configure commands now apply to it; run `paceline cib use live` to switch back to the cluster\n", name)
	return nil
}

var cibImportCommand = command{
	path: "cib import", short: "create a shadow copy from a saved state and switch to it", run: runCIBImport,
	long: "FILE is a CIB in XML or JSON, a file in the crm language, or a Pacemaker scheduler input (pe-input-N.bz2). TRANSITION is\n" +
		"a transition ID from 'history'. NAME defaults to the name of the file.",
	args:     []arg{{name: "FILE|TRANSITION", kind: argFile}, optionalNameArg},
	examples: []string{"paceline cib import /tmp/pe-input-12.bz2 incident", "paceline cib import last before"},
}

// runCIBImport makes a shadow copy of a saved state: a CIB in a file, as saved for Pacemaker's scheduler too, or the input of a
// transition. Committed, it takes the place of the whole configuration.
func runCIBImport(in *invocation) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	source, name := in.arg(0), in.arg(1)
	var conf *cib.Configuration
	var notes []string
	if _, idErr := timeline.ParseID(source); idErr == nil || source == "last" {
		t, err := in.transition(source)
		if err != nil {
			return err
		}
		conf, name = &t.Input.CIB.Configuration, cmp.Or(name, "transition-"+t.Input.ID.String())
	} else {
		text, err := in.readFile(source)
		if err != nil {
			return err
		}
		if conf, notes, err = readConfiguration(source, text); err != nil {
			return err
		}
		name = cmp.Or(name, strings.SplitN(filepath.Base(source), ".", 2)[0])
	}
	if err := d.checkUnused(name); err != nil {
		return err
	}
	s, err := in.freshSession()
	if err != nil {
		return err
	}
	in.printNotes(append(notes, s.Load(conf, true)...))
	if err := d.write(name, s); err != nil {
		return err
	}
	if err := d.use(name); err != nil {
		return err
	}
	in.printf("created shadow copy %s and switched to it; run `paceline cib diff` to compare it with the cluster\n", name)
	return nil
}

var cibUseCommand = command{
	path: "cib use", short: "select the shadow copy that configure commands apply to", run: runCIBUse,
	long:     "Without NAME, or with 'live', switches back to the cluster. Use --shadow NAME for a single command, or set\nPACELINE_SHADOW for a script.",
	args:     []arg{optionalNameArg},
	examples: []string{"paceline cib use winter", "paceline cib use live"},
}

func runCIBUse(in *invocation) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	name := in.arg(0)
	if name == "" || name == "live" {
		if err := d.use(""); err != nil {
			return err
		}
		in.printf("configure commands now apply to the live cluster\n")
		return nil
	}
	if _, err := d.read(name); err != nil {
		return err
	}
	if in.desk.uncommitted() {
		return refusedf("use shadow copy "+name, "the session has uncommitted edits").WithHint("`commit` or `refresh` first")
	}
	if err := d.use(name); err != nil {
		return err
	}
	in.printf("configure commands now apply to shadow copy %s\n", name)
	return nil
}

// shadowEntry is one shadow copy in a list.
type shadowEntry struct {
	Name     string    `json:"name"`
	InUse    bool      `json:"in_use"`
	Revision uint64    `json:"revision"` // of the configuration that it started from
	Changed  time.Time `json:"changed"`
	Changes  int       `json:"changes"` // objects that differ from that
	Broken   string    `json:"broken,omitempty"`
}

var cibListCommand = command{path: "cib list", short: "list shadow copies", run: runCIBList, flags: onlyJSON, examples: []string{"paceline cib list"}}

func runCIBList(in *invocation) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	names, err := d.list()
	if err != nil {
		return err
	}
	entries := []shadowEntry{}
	for _, name := range names {
		e := shadowEntry{Name: name, InUse: name == in.shadow()}
		if s, err := d.read(name); err != nil {
			e.Broken = err.Error()
		} else {
			e.Revision, e.Changed, e.Changes = s.Revision, s.Changed, len(draft.Restore(s.Saved).Objects())
		}
		entries = append(entries, e)
	}
	if in.json() {
		return in.writeJSON(map[string]any{"schema": api.Schema, "shadows": entries})
	}
	if len(entries) == 0 {
		in.printf("no shadow copies\n")
		return nil
	}
	w := extension.Table(in.Out)
	fmt.Fprintln(w, "NAME\tBASE REVISION\tMODIFIED\tCHANGED OBJECTS\t")
	for _, e := range entries {
		mark := ""
		if e.InUse {
			mark = "in use"
		}
		if e.Broken != "" {
			fmt.Fprintf(w, "%s\t-\t-\t-\t%s\n", e.Name, e.Broken)
			continue
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%s\n", e.Name, e.Revision, render.Moment(e.Changed), e.Changes, mark)
	}
	return w.Flush()
}

// chosenShadow returns the copy that a cib command is about: the one named, or the one in use.
func (in *invocation) chosenShadow() (string, shadows, *draft.Session, error) {
	d, err := in.shadows()
	if err != nil {
		return "", d, nil, err
	}
	name := cmp.Or(in.arg(0), in.shadow())
	if name == "" {
		return "", d, nil, usagef("no shadow copy was specified, and none is in use").
			withHint("run `paceline cib list` to list shadow copies")
	}
	saved, err := d.read(name)
	if err != nil {
		return "", d, nil, err
	}
	return name, d, draft.Restore(saved.Saved), nil
}

var cibDiffCommand = command{
	path: "cib diff", short: "show the changes in a shadow copy", run: runCIBDiff,
	args: []arg{optionalNameArg}, flags: onlyJSON, examples: []string{"paceline cib diff winter"},
}

func runCIBDiff(in *invocation) error {
	_, _, s, err := in.chosenShadow()
	if err != nil {
		return err
	}
	list := s.Objects()
	if in.json() {
		return in.writeJSON(map[string]any{"schema": api.Schema, "objects": nonNil(list)})
	}
	for _, c := range list {
		in.printChange(c)
	}
	return nil
}

var cibCommitCommand = command{
	path: "cib commit", short: "commit a shadow copy to the cluster", run: runCIBCommit,
	long: "Changes committed by others since the copy was created are merged. On a conflict, both versions are shown and nothing is\n" +
		"committed. After the commit, configure commands apply to the live cluster again.",
	args: []arg{optionalNameArg}, flags: withWrites(flagUnknownAgent), examples: []string{"paceline cib commit winter -m 'winter set-up'"},
}

func runCIBCommit(in *invocation) error {
	name, d, s, err := in.chosenShadow()
	if err != nil {
		return err
	}
	if rev, _ := s.Base(); rev == 0 { // made empty: it is the desired state as a whole
		latest, err := in.committed()
		if err != nil {
			return err
		}
		next, _ := draft.Load(latest.Configuration, s.Configuration(), true)
		s = draft.New(latest.Revision, latest.Configuration)
		s.Set(next)
	}
	if err := in.commitSession(s, "shadow copy "+name); err != nil || in.isDryRun() {
		return err
	}
	if err := d.write(name, s); err != nil {
		return err
	}
	if d.used() == name {
		if err := d.use(""); err != nil {
			return err
		}
		in.note("configure commands apply to the live cluster again")
	}
	return nil
}

var cibResetCommand = command{
	path: "cib reset", short: "reset a shadow copy to the cluster's current configuration", run: runCIBReset,
	args: []arg{optionalNameArg}, examples: []string{"paceline cib reset winter"},
}

func runCIBReset(in *invocation) error {
	name, _, _, err := in.chosenShadow()
	if err != nil {
		return err
	}
	return resetShadow(in, name)
}

// resetShadow starts a copy again from the cluster's configuration.
func resetShadow(in *invocation, name string) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	if _, err := d.read(name); hasCode(err, api.CodeNotFound) {
		return err
	}
	base, err := in.committed()
	if err != nil {
		return err
	}
	if err := d.write(name, draft.New(base.Revision, base.Configuration)); err != nil {
		return err
	}
	in.printf("reset %s to revision %d\n", name, base.Revision)
	return nil
}

var cibDeleteCommand = command{
	path: "cib delete", short: "delete a shadow copy", run: runCIBDelete,
	args: []arg{nameArg}, examples: []string{"paceline cib delete winter"},
}

func runCIBDelete(in *invocation) error {
	d, err := in.shadows()
	if err != nil {
		return err
	}
	if err := d.remove(in.arg(0)); err != nil {
		return err
	}
	in.printf("deleted shadow copy %s\n", in.arg(0))
	return nil
}
