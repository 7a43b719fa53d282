package command

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/server/metrics"
	"paceline/ctl/render"
)

var statusCommand = command{
	path: "status", short: "show the cluster status", run: runStatus,
	long: "Shows the coordinator, quorum, whether the cluster is protected (and why not), all nodes and resources, failures,\n" +
		"pending actions, and problems that need attention. Without a coordinator, shows the last state known to this node,\n" +
		"marked as stale. On a terminal, --watch opens a full-screen view (q quits, b groups by node, d shows every instance).\n" +
		"Also accepts the crm shell's keywords: full, bynode, ops, failcounts, brief, simple and others.",
	args: []arg{{name: "WORD", kind: argChoice, values: statusWords, optional: true, repeat: true}},
	flags: []flag{
		{name: "watch", alias: "w", usage: "update the display whenever the status changes"},
		boolFlag("by-node", "group resources by node"),
		boolFlag("ops", "include operation results"),
		boolFlag("failcounts", "include fail counts"),
		boolFlag("attributes", "include node attributes"),
		boolFlag("brief", "show only resource counts"),
		boolFlag("html", "print a static HTML page"),
		boolFlag("metrics", "print metrics for the Prometheus textfile collector"),
		boolFlag("simple", "print one line for monitoring; exit with status 1 if there is a problem"),
		flagJSON,
	},
	examples: []string{"paceline status", "paceline status --watch", "paceline status --html > cluster.html", "paceline status --json | jq .protected"},
}

func runStatus(in *invocation) error {
	view, extra, simple, err := in.statusView()
	if err != nil {
		return err
	}
	page, asMetrics := in.c.Bool("html") || slices.Contains(in.args, "html"), in.c.Bool("metrics")
	if page && asMetrics || (page || asMetrics) && (in.c.Bool("watch") || in.json() || simple) {
		return usagef("paceline status: --html, --metrics, --json, --simple and --watch are mutually exclusive")
	}
	if in.c.Bool("watch") {
		return in.watchStatus(view)
	}
	st, err := in.status()
	if err != nil || in.json() {
		return in.orJSON(st, err)
	}
	if page {
		return render.HTML(in.Out, st)
	}
	if asMetrics {
		return metrics.WriteText(in.Out, st)
	}
	if simple {
		line, well := render.Line(st)
		in.printf("%s\n", line)
		return failIf(!well)
	}
	in.folding(func(w io.Writer) { view.Write(w, st) })
	if extra == (more{}) {
		return nil
	}
	state, err := in.state()
	if err != nil {
		return err
	}
	return extra.write(in.Out, state.CIB, view.Paint)
}

// staleness warns, on standard error, that an answer is old knowledge.
func (in *invocation) staleness(st *api.Status) {
	if st.Stale {
		fmt.Fprintf(in.Err, "warning: showing the last state known to %s: %s\n", st.Node, st.StaleReason)
	}
}

// knownStatus is the status for a command that lists its objects. It warns of an old state, and refuses an empty one.
func (in *invocation) knownStatus() (*api.Status, error) {
	st, err := in.status()
	if err != nil {
		return nil, err
	}
	if st.LacksState() {
		return nil, api.Errorf(api.CodeNoCoordinator, "", "%s has no copy of the cluster state, and no coordinator", st.Node).WithHint("run the command on a voter")
	}
	in.staleness(st)
	return st, nil
}

// folding writes sentences to standard output, as wide as the terminal is; where there is none, as they are.
func (in *invocation) folding(write func(w io.Writer)) {
	var b strings.Builder
	write(&b)
	_, _ = io.WriteString(in.Out, render.Wrap(b.String(), in.Width))
}

// status asks the daemon for the status of the cluster.
func (in *invocation) status() (*api.Status, error) { return in.api.Status(in.ctx) }

func (in *invocation) state() (*api.CIBReply, error) { return in.api.CIB(in.ctx) }
