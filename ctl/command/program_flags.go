package command

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"paceline/agent/api"
)

// withGlobals passes the flags from before the command on to it. A flag that promises a dry run is never dropped, and -n is refused
// where it may have been meant as the command's own -n.
func (p *program) withGlobals(app *cli.App, words []string) ([]string, error) {
	row, rest := rowAt(app, words)
	if row == nil {
		return words, nil
	}
	has := flagNames(row.flags)
	if p.dashN && !p.dryRun {
		if slices.Contains(has, flagDryRun.name) {
			return nil, usagef("paceline: -n before %q is ambiguous, so nothing was done", row.path).withHint(dashNHint)
		}
		if err := p.acceptDashN(); err != nil {
			return nil, err
		}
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

const dashNHint = "use --dry-run to preview the change, or --no to apply it only if it needs no confirmation"

// acceptDashN lets -n mean --no, as in the crm shell, and says so. With --yes it can only have been meant as a dry run.
func (p *program) acceptDashN() error {
	if p.yes {
		return usagef("paceline: -n means --no, which contradicts --yes, so nothing was done").withHint(dashNHint)
	}
	p.dashN = false
	fmt.Fprintln(p.Err, "note: -n is treated as --no, which only answers confirmation prompts; it is not a dry run")
	return nil
}

// refuseRedirection keeps the program, when it is called as crm, from applying to the live cluster what crmsh would apply to a file.
func (p *program) refuseRedirection() {
	for _, variable := range []string{"CIB_file", "CIB_shadow"} {
		if p.Getenv(variable) != "" {
			p.as = api.NewFailingClient(api.Errorf(api.CodeRefused, "use "+variable, "crm would work on the live cluster instead, so nothing was done").
				WithHint("use a shadow copy: `paceline cib new NAME`, then `paceline --cib NAME configure ...`"))
		}
	}
}
