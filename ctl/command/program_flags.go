package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"paceline/agent/api"
)

// withGlobals passes the flags from before the command on to it. A flag that promises a dry run is never dropped, and -n is refused
// where it may have been meant as the command's own -n.
func (p *program) withGlobals(app *cli.App, words []string) ([]string, error) {
	_, path, rest := descend(app, words)
	row := rowOf(path)
	if row == nil {
		return words, nil
	}
	has := flagNames(row.flags)
	switch {
	case !p.dashN || p.dryRun:
	case !p.scripted && slices.Contains(has, flagDryRun.name):
		return nil, usagef("paceline: -n before %q is ambiguous, so nothing was done", row.path).withHint(dashNHint)
	case slices.Contains(has, flagYes.name) && (p.yes || slices.ContainsFunc(rest, isYes)):
		return nil, usagef("paceline: -n means --no, which contradicts --yes, so %q was not run", row.path).withHint(dashNHint)
	case !p.scripted:
		fmt.Fprintln(p.Err, dashNNote)
	}
	var add []string
	if p.dryRun { // a command without that flag refuses it
		add = append(add, "--"+flagDryRun.name)
	}
	if p.json {
		add = append(add, "--"+flagJSON.name)
	}
	for _, name := range has {
		if name == flagWaiting.name && p.wait || name == flagYes.name && p.yes {
			add = append(add, "--"+name)
		}
	}
	return slices.Concat(words[:len(words)-len(rest)], add, rest), nil
}

const (
	dashNHint = "use --dry-run to preview the change, or --no to apply it only if it needs no confirmation"
	dashNNote = "note: -n is treated as --no, which only answers confirmation prompts; it is not a dry run"
)

// isYes reports whether a word is the flag --yes, in any spelling.
func isYes(word string) bool {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return strings.HasPrefix(word, "-") && (name == flagYes.name || name == flagYes.alias)
}

// refuseRedirection keeps the program, when it is called as crm, from applying to the live cluster what crmsh would apply to a file.
func (p *program) refuseRedirection() {
	for _, variable := range []string{"CIB_file", "CIB_shadow"} {
		if p.Getenv(variable) != "" {
			p.as = api.NewFailingClient(refusedf("use "+variable, "crm would work on the live cluster instead, so nothing was done").
				WithHint("use a shadow copy: `paceline cib new NAME`, then `paceline --cib NAME configure ...`"))
		}
	}
}
