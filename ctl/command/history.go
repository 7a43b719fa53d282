package command

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib/cibxml"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/agent/timeline"
	"paceline/ctl/render"
)

// historyActs are the words that may follow history.
var historyActs = []string{"show", "replay", "export", "resource", "node", "latest", "transition", "transitions", "events", "log", "info", "peinputs"}

var historyCommand = command{
	path: "history", short: "show cluster events, the actions taken, and why", run: runTimeline,
	long: "Without arguments, prints one timeline, newest first: configuration changes, nodes joining and leaving, failures,\n" +
		"fencing, and the cause, actions and result of each transition. 'show' prints one transition in detail, recomputed from\n" +
		"its saved input. 'replay' only checks that the input produces the same graph, byte for byte. 'export' prints the input\n" +
		"as Pacemaker XML. Each node keeps the last 1,000 inputs from its time as coordinator; inputs on other nodes are fetched\n" +
		"from them. 'resource NAME' and 'node NAME' filter the timeline, 'transitions' lists only transitions, and 'latest' shows\n" +
		"the last one.",
	args: []arg{
		optionalChoice("ACT", historyActs...),
		optionalArg("TRANSITION|NAME"),
	},
	flags: []flag{
		numberFlag("last", "50", "show the last `N` events"),
		textFlag("node", "", "show only events for `NODE`"),
		textFlag("resource", "", "show only events for `RESOURCE`"),
		flagJSON,
	},
	examples: []string{"paceline history", "paceline history --resource web --last 20", "paceline history show 12.3", "paceline simulate --cib history:12.3"},
}

// runTimeline tells what happened. Beside its own words it takes those of crmsh's history level that mean the same.
func runTimeline(in *invocation) error {
	act, rest := in.arg(0), in.arg(1)
	if act == "transition" || act == "latest" {
		act, rest = "show", cmp.Or(rest, "last")
	}
	switch act {
	case "", "events", "log", "info":
		return in.showTimeline(api.TimelineDefault, in.c.String("node"), in.c.String("resource"), nil)
	case "transitions", "peinputs":
		return in.showTimeline(timelineAll, "", "", func(e api.TimelineEvent) bool { return e.Kind == timeline.Transition || e.Kind == timeline.Result })
	case "resource", "node":
		if rest == "" {
			return usagef("paceline history %s: missing %s", act, strings.ToUpper(act)).
				withHint("usage: paceline history " + act + " " + strings.ToUpper(act))
		}
		if act == "node" {
			return in.showTimeline(api.TimelineDefault, rest, in.c.String("resource"), nil)
		}
		return in.showTimeline(api.TimelineDefault, in.c.String("node"), rest, nil)
	case "show", "replay", "export":
		if rest == "" {
			return usagef("paceline history %s: missing TRANSITION", act).withHint("run `paceline history` to list transitions")
		}
		t, err := in.transition(rest)
		if err != nil {
			return err
		}
		switch act {
		case "replay":
			return in.replay(t)
		case "export":
			return cibxml.Export(in.Out, t.Input.CIB)
		}
		return in.showTransition(t)
	default:
		return usagef("paceline history: unknown subcommand %q", act).withHint("valid subcommands: " + strings.Join(historyActs, ", "))
	}
}

// timelineAll is how many events are searched for some of a kind: what the daemons keep, about.
const timelineAll = 5000

// showTimeline prints the newest n events, or as many as --last says, that concern a node or resource and that keep, if set, chooses.
func (in *invocation) showTimeline(n int, node, resource string, keep func(api.TimelineEvent) bool) error {
	t, err := in.api.Timeline(in.ctx, cmp.Or(in.c.Int("last"), n), node, resource)
	if err != nil {
		return err
	}
	if keep != nil {
		t.Events = lists.Filter(t.Events, keep)
	}
	return in.conclude(t, nil, func() {
		in.folding(func(w io.Writer) { writeTimeline(w, t.Events) })
		in.printNotes(t.Notes)
	})
}

func writeTimeline(w io.Writer, events []api.TimelineEvent) {
	if len(events) == 0 {
		fmt.Fprintln(w, "no events recorded")
	}
	for _, e := range events {
		fmt.Fprintf(w, "%s  %s\n", e.Time.Local().Format("2006-01-02 15:04:05.000"), eventText(e))
		printEach(w, "    action: %s\n", render.Abridged(e.Ordered, listedMax))
		printEach(w, "    %s\n", firstFew(e.Results))
	}
}

// listedMax bounds the lines of one event in the timeline; `history show` has them all.
const listedMax = 8

func firstFew(list []string) []string {
	return render.AtMost(list, listedMax, "... and %d more")
}

// eventText says what happened, in one line.
func eventText(e api.TimelineEvent) string {
	kept := ""
	if e.Keeper != "" {
		kept = " (stored on " + e.Keeper + ")"
	}
	switch e.Kind {
	case timeline.Transition:
		return fmt.Sprintf("transition %s started%s, cause: %s", e.Transition, kept, e.Text)
	case timeline.Result:
		return fmt.Sprintf("transition %s: %s", e.Transition, e.Text)
	case api.TimelineConfiguration:
		return fmt.Sprintf("configuration %d by %s: %s", e.Revision, cmp.Or(e.User, "unknown user"), e.Text)
	case api.TimelineFencing:
		return fmt.Sprintf("fencing requested by %s: %s", cmp.Or(e.User, "unknown user"), e.Text)
	}
	if !strings.Contains(e.Text, e.Node) {
		return e.Kind + ": " + e.Node + ": " + e.Text
	}
	return e.Kind + ": " + e.Text
}

// transition fetches a saved input; "last" is the newest transition of the timeline.
func (in *invocation) transition(id string) (*api.TransitionReply, error) {
	if id == "last" {
		t, err := in.api.Timeline(in.ctx, 1000, "", "")
		if err != nil {
			return nil, err
		}
		for _, e := range t.Events {
			if e.Kind == timeline.Transition {
				return in.api.Transition(in.ctx, e.Transition)
			}
		}
		return nil, notFoundf("find the last transition", "no transitions are recorded")
	}
	if _, err := timeline.ParseID(id); err != nil {
		return nil, usagef("%v", err).withHint("run `paceline history` to list transitions, or use 'last' for the newest")
	}
	return in.api.Transition(in.ctx, id)
}

// replay says whether a saved input gives the same graph again; if not, the exit status says so, too.
func (in *invocation) replay(t *api.TransitionReply) error {
	reply := map[string]any{
		"schema": api.Schema, "transition": t.Input.ID, "keeper": t.Keeper, "digest": t.Input.Digest, "again": t.Again,
	}
	return in.conclude(reply, failIf(!t.Again.Same), func() {
		in.printf("transition %s: %s\n  then: %s (paceline %s)\n  now:  %s (paceline %s)\n", t.Input.ID, t.Again.Text, t.Input.Digest, t.Input.Version,
			t.Again.Digest, t.Again.Version)
	})
}

func (in *invocation) showTransition(t *api.TransitionReply) error {
	reply, err := in.api.Timeline(in.ctx, timelineAll, "", "")
	if err != nil {
		return err
	}
	result := ""
	var results []string
	for _, e := range reply.Events {
		if e.Kind == timeline.Result && e.Transition == t.Input.ID.String() {
			result, results = e.Text, e.Results
		}
	}
	plan := scheduler.Plan(t.Input.CIB, t.Input.When())
	if in.json() {
		return in.writeJSON(map[string]any{
			"schema": api.Schema, "transition": t.Input.ID, "keeper": t.Keeper, "now": t.Input.Now, "revision": t.Input.Revision, "cause": t.Input.Cause,
			"digest": t.Input.Digest, "again": t.Again, "actions": plan.Graph.Actions, "reasons": plan.Reasons, "result": result, "results": results,
		})
	}
	in.printf("Transition %s\n  planned  %s for revision %d, cause: %s\n", t.Input.ID, t.Input.Now.Local().Format("2006-01-02 15:04:05.000"), t.Input.Revision, t.Input.Cause)
	in.printf("  stored   on %s\n  check    %s\n  result   %s\n", t.Keeper, t.Again.Text,
		cmp.Or(result, "unknown: the coordinator changed, or the transition is still in progress"))
	printEach(in.Out, "           %s\n", results)
	in.printf("\n")
	return writePlanText(in.Out, answer{plan: plan})
}
