package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
)

var clusterHealthCommand = command{
	path: "cluster health", short: "check the cluster for current and potential problems (same as 'doctor')", run: runDoctor,
	args: doctorCommand.args, flags: doctorCommand.flags, examples: []string{"paceline cluster health"},
}

var doctorCommand = command{
	path: "doctor", short: "check the cluster for current and potential problems, and suggest fixes", run: runDoctor,
	long: "Checks fencing (configured and tested), quorum, nodes, clocks, timeouts, constraints left over from moves, missing\n" +
		"agents, versions, failures, resources that were deliberately stopped or unmanaged, the configuration and the daemons.\n" +
		"Exits with status 1 if it finds an error, or with --strict if it finds anything.",
	args:     []arg{{name: "CHECK", kind: argChoice, values: checkNames, optional: true, repeat: true}},
	flags:    []flag{boolFlag("strict", "exit with status 1 on warnings too"), flagJSON},
	examples: []string{"paceline doctor", "paceline doctor fencing timeouts", "paceline doctor --strict --json"},
}

// runDoctor looks at everything and says what is wrong, each with the command that mends it. It ends with exitFailed if
// there is an error or, with --strict, anything at all.
func runDoctor(in *invocation) error {
	d, err := in.api.Checkup(in.ctx)
	if err != nil {
		return err
	}
	checks := d.Checks
	if len(in.args) > 0 {
		var names []string
		for _, c := range checks {
			names = append(names, c.Name)
		}
		for _, want := range in.args {
			if !slices.Contains(names, want) {
				return usagef("paceline doctor: unknown check %q", want).withHint("valid checks: " + strings.Join(names, ", "))
			}
		}
		checks = lists.Filter(checks, func(c api.Check) bool { return slices.Contains(in.args, c.Name) })
	}
	found := 0
	bad := false
	for _, c := range checks {
		found += len(c.Findings)
		bad = bad || c.State == api.SeverityError
	}
	d.Checks, d.OK = checks, !bad
	return in.conclude(d, failIf(bad || in.c.Bool("strict") && found > 0), func() {
		in.folding(func(w io.Writer) { writeCheckup(w, render.Painter(in.colour()), checks, found) })
	})
}

func writeCheckup(w io.Writer, paint render.Painter, checks []api.Check, found int) {
	for _, c := range checks {
		switch c.State {
		case api.StateOK:
			fmt.Fprintf(w, "%s  %s: %s\n", paint.Good("ok     "), c.Name, c.Text)
			continue
		case api.SeverityError:
			fmt.Fprintf(w, "%s  %s\n", paint.Bad("ERROR  "), c.Name)
		default:
			fmt.Fprintf(w, "%s  %s\n", paint.Warn("warning"), c.Name)
		}
		for _, f := range c.Findings {
			mark := paint.Warn("-")
			if f.Severity == api.SeverityError {
				mark = paint.Bad("!")
			}
			fmt.Fprintf(w, "         %s %s\n", mark, f.What)
			if f.Hint != "" {
				fmt.Fprintf(w, "           -> %s\n", f.Hint)
			}
		}
	}
	if found == 0 {
		fmt.Fprintf(w, "\nNo problems found.\n")
		return
	}
	fmt.Fprintf(w, "\n%s.\n", render.Plural(found, "finding"))
}

var healthCommand = command{
	path: "health", short: "check whether this node's daemon is healthy", run: runHealth,
	long:  "A fast, local check for health probes: it does not contact other nodes. Exits with status 1 if the daemon is unhealthy.\nUse 'doctor' to check the whole cluster.",
	flags: onlyJSON, examples: []string{"paceline health"},
}

// runHealth says whether this node's daemon does its work, for probes that run often: it asks nobody else.
func runHealth(in *invocation) error {
	h, err := in.api.Health(in.ctx)
	if err != nil {
		return err
	}
	return in.conclude(h, failIf(!h.OK), func() {
		word := "healthy"
		if !h.OK {
			word = "NOT healthy"
		}
		switch {
		case h.Arbitrates:
			in.printf("%s: %s: arbitrator between sites\n", h.Node, word)
		case h.Cluster == "":
			in.printf("%s: %s: not part of a cluster\n", cmp.Or(h.Node, "this node"), word)
		case h.Coordinator == "":
			in.printf("%s: %s: no coordinator\n", h.Node, word)
		default:
			in.printf("%s: %s: cluster %s, coordinator %s\n", h.Node, word, h.Cluster, h.Coordinator)
		}
		render.Problems(in.Out, h.Problems)
	})
}

// checkNames are the checks of the doctor.
var checkNames = []string{
	"fencing", "quorum", "nodes", "clocks", "timeouts", "rules", "agents", "versions", "failures", "attention", "configuration", "daemons",
}
