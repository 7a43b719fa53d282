package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/scheduler/whatif"
	"paceline/agent/transition"
)

// question is what simulate is asked.
type question struct {
	state   *cib.CIB
	saved   *api.TransitionReply // where the state is a transition's saved input
	now     time.Time
	events  []whatif.Event
	failing []whatif.Failure
	run     bool
	steps   bool
	scores  bool
}

// answer is what comes of it.
type answer struct {
	question
	plan    *scheduler.Result
	history *whatif.Run     // nil without --run
	effects []whatif.Effect // of the run, what happened included
}

var simulateCommand = command{
	path: "simulate", short: "show what the cluster would do in a given state", run: runSimulate,
	long: "Computes a plan for a saved state, or with 'live' for the current cluster, and shows the actions, their order and the\n" +
		"reasons. Nothing is changed. What-if flags inject events first, in this order: nodes, modes, quorum, tickets, failures.\n" +
		"Each can be repeated. --run executes the plan on the model and replans until nothing is left to do; --steps shows each\n" +
		"transition and the resulting state. An operation given with --op-fail fails when the model executes it. So does one\n" +
		"given with --fail, except that a monitor is treated as having already failed.",
	flags: []flag{
		textFlag("cib", "live", "input state: a `FILE` in Pacemaker XML, - for standard input, live, or history:ID"),
		textFlag("now", "", "`TIME` to plan for (RFC 3339); defaults to the time of the state, or else the current time"),
		textFlag("output", "text", "output `FORMAT`: text, json or dot"),
		boolFlag("scores", "show placement scores and utilization"),
		{name: "run", alias: "R", usage: "execute the plan on the model until the cluster settles"},
		boolFlag("steps", "like --run, but show each transition and the resulting state"),
		listFlag("node-down", "`NODE` fails, and its state is unknown"),
		listFlag("node-up", "`NODE` joins"),
		listFlag("node-left", "`NODE` has shut down cleanly"),
		listFlag("standby", "`NODE` enters standby"),
		listFlag("online", "`NODE` returns from standby or maintenance"),
		textFlag("quorum", "", "whether the cluster has quorum (`VALUE`: yes or no)"),
		listFlag("ticket", "`NAME=STATE`: granted, revoked, standby or active"),
		listFlag("fail", "`RESOURCE[@NODE][:OP][=RC]` fails; OP defaults to monitor"),
		listFlag("op-inject", "inject the result `RESOURCE_OP_MS@NODE=RC` (crm_simulate syntax)"),
		listFlag("op-fail", "`RESOURCE_OP_MS@NODE=RC` fails when it is executed (crm_simulate syntax)"),
	},
	examples: []string{
		"paceline simulate", "paceline simulate --cib saved.xml --scores", "paceline simulate --node-down node1 --run",
		"paceline simulate --standby node1 --fail web@node2:start --steps",
	},
}

func runSimulate(in *invocation) error {
	form := cmp.Or(in.c.String("output"), "text")
	if form != "text" && form != "json" && form != "dot" {
		return usagef("paceline simulate: unknown output format %q: expected text, json or dot", form)
	}
	defer reserveHeap(in.c.String("cib"))()
	q, err := in.question()
	if err != nil {
		return err
	}
	a, err := q.answer()
	if err != nil {
		return err
	}
	switch form {
	case "json":
		return writePlanJSON(in.Out, a)
	case "dot":
		return writePlanDot(in.Out, a.plan)
	}
	return writePlanText(in.Out, a)
}

// question reads the flags.
func (in *invocation) question() (question, error) {
	var q question
	var err error
	if q.events, q.failing, err = in.events(); err != nil {
		return q, usagef("paceline simulate: %v", err)
	}
	q.steps, q.scores = in.c.Bool("steps"), in.c.Bool("scores")
	q.run = in.c.Bool("run") || q.steps
	source := cmp.Or(in.c.String("cib"), "live")
	if id, ok := strings.CutPrefix(source, "history:"); ok {
		if q.saved, err = in.transition(id); err != nil {
			return q, err
		}
		q.state, q.now = q.saved.Input.CIB, q.saved.Input.When()
		if q.saved.Again, err = q.saved.Input.Replay(Version, scheduled); err != nil || in.c.String("now") == "" {
			return q, err
		}
	} else if q.state, err = in.readState(source); err != nil {
		return q, err
	} else if source != "live" {
		for _, p := range cib.Validate(q.state) {
			if p.Severity == cib.SeverityError && (strings.HasSuffix(p.Attribute, "clone-max") || strings.HasSuffix(p.Attribute, " replicas")) {
				return q, invalidf("simulate "+source, "%s", p)
			}
		}
	}
	q.now, err = planTime(in.c.String("now"), q.state)
	return q, err
}

// scheduled is the graph that the scheduler makes of a state.
func scheduled(c *cib.CIB, now time.Time) *transition.Graph { return scheduler.Plan(c, now).Graph }

// events reads what is to happen, in the order in which it does.
func (in *invocation) events() (events []whatif.Event, failing []whatif.Failure, err error) {
	for _, kind := range []string{whatif.NodeDown, whatif.NodeLeft, whatif.NodeUp, whatif.Standby, whatif.Online} {
		for _, name := range in.c.StringSlice(kind) {
			events = append(events, whatif.Event{Kind: kind, Name: name})
		}
	}
	if word := in.c.String("quorum"); word != "" {
		if _, err := cib.ParseBool(word); err != nil {
			return nil, nil, fmt.Errorf("--quorum: invalid value %q: expected yes or no", word)
		}
		events = append(events, whatif.Event{Kind: whatif.Quorum, State: word})
	}
	for _, text := range in.c.StringSlice("ticket") {
		e, err := whatif.ParseTicket(text)
		if err != nil {
			return nil, nil, err
		}
		events = append(events, e)
	}
	for _, name := range []string{"fail", "op-inject", "op-fail"} {
		for _, text := range in.c.StringSlice(name) {
			f, err := whatif.ParseFailure(text)
			if err != nil {
				return nil, nil, err
			}
			if name == "op-fail" || name == "fail" && f.Operation != "" && f.Operation != "monitor" {
				failing = append(failing, f)
			} else {
				events = append(events, whatif.Event{Kind: whatif.Fail, Failure: f})
			}
		}
	}
	return events, failing, nil
}

// answer plans, and plays the plan if that is asked for.
func (q question) answer() (answer, error) {
	a := answer{question: q}
	state, err := whatif.Apply(q.state, q.now, q.events...)
	if err != nil {
		return a, err
	}
	if !q.run {
		a.plan = scheduler.Plan(state, q.now)
		return a, nil
	}
	if a.history, err = whatif.Play(state, q.now, q.failing); err != nil {
		return a, err
	}
	a.plan = a.history.First()
	var was []scheduler.Placement
	if len(q.events) > 0 {
		was = scheduler.Plan(q.state, q.now).Initial
	}
	a.effects = a.history.Effects(was)
	return a, nil
}

// readState reads the state to plan for: from a file, standard input, or the cluster.
func (in *invocation) readState(source string) (*cib.CIB, error) {
	if source == "live" {
		text, err := in.api.CIBXML(in.ctx)
		if err != nil {
			return nil, err
		}
		state, _, err := cibxml.Decode(bytes.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("read the cluster state: %w", err)
		}
		return state, nil
	}
	if state := in.decodeState(source, regularFile(source, stateMax)); state != nil {
		return state, nil
	}
	text, err := in.readText(source, stateMax)
	if err != nil {
		return nil, fmt.Errorf("read the state: %w", err)
	}
	if isXML(text) {
		if state := in.decodeState(source, string(text)); state != nil {
			return state, nil
		}
	}
	conf, notes, err := readConfiguration(nameOf(source), text)
	if err != nil {
		return nil, err
	}
	in.printNotes(notes)
	return in.stateless(source, &cib.CIB{Configuration: *conf}), nil
}

// regularFile returns what is in a file without copying it about, which for a large state takes as long as planning. It is empty for
// what cannot be read twice, is larger than most bytes, or cannot be read at all: readText takes those, or says what is wrong.
func regularFile(name string, most int64) string {
	info, err := os.Stat(name)
	if name == "-" || err != nil || !info.Mode().IsRegular() || info.Size() > most {
		return ""
	}
	f, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	var text strings.Builder
	text.Grow(int(info.Size()))
	if _, err := io.CopyN(&text, f, info.Size()); err != nil {
		return ""
	}
	return text.String()
}

// decodeState reads a state from XML and prints what it leaves out; nil if the text is none.
func (in *invocation) decodeState(source, text string) *cib.CIB {
	state, warnings, err := cibxml.DecodeString(text)
	if err != nil {
		return nil
	}
	in.printNotes(remarks(nameOf(source), warnings))
	return in.stateless(source, state)
}

// stateless gives a configuration that comes without a state one to plan for: nodes are off, and those that --node-up brings up have
// quorum.
func (in *invocation) stateless(source string, c *cib.CIB) *cib.CIB {
	if len(c.Status.Nodes) > 0 || c.Header.HaveQuorum != "" {
		return c
	}
	in.notef("%s has no status section, so all nodes are treated as offline; use --node-up NAME to bring one online",
		nameOf(source))
	with := *c
	with.Header.HaveQuorum = "1"
	return &with
}

// planTime is the time to plan for: as asked, else as the state says, else now.
func planTime(text string, state *cib.CIB) (time.Time, error) {
	if text != "" {
		t, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return t, usagef("paceline simulate: --now: invalid time %q: expected a time such as 2026-01-31T12:00:00Z", text)
		}
		return t.Local(), nil // rules of a configuration are read in the caller's zone
	}
	if n, err := strconv.ParseInt(state.Header.ExecutionDate, 10, 64); err == nil {
		return time.Unix(n, 0), nil
	}
	return time.Now(), nil
}

// simulatedStep is one transition of a run, in JSON.
type simulatedStep struct {
	Actions any                    `json:"actions"`
	Results []simulatedResult      `json:"results"`
	Active  []scheduler.Placement  `json:"active"` // after it
	Nodes   []scheduler.NodeStatus `json:"nodes"`  // after it
}

type simulatedResult struct {
	Action int    `json:"action"`
	Result string `json:"result"` // ok, failed, not run
	RC     int    `json:"rc"`
	Why    string `json:"why,omitempty"`
}

func writePlanJSON(out io.Writer, a answer) error {
	plan := a.plan
	doc := map[string]any{
		"actions": plan.Graph.Actions, "placements": plan.Placements, "initial": plan.Initial, "reasons": plan.Reasons,
		"problems": plan.Problems, "blocked": plan.Blocked, "nodes": plan.Nodes,
	}
	if a.saved != nil {
		doc["history"] = map[string]any{"transition": a.saved.Input.ID, "kept_by": a.saved.Keeper, "digest": a.saved.Input.Digest, "again": a.saved.Again}
	}
	if a.scores {
		doc["scores"], doc["utilization"] = plan.Scores(), plan.Capacities()
	}
	if run := a.history; run != nil {
		steps := []simulatedStep{}
		for i, s := range run.Steps {
			next := run.Rest
			if i+1 < len(run.Steps) {
				next = run.Steps[i+1].Plan
			}
			steps = append(steps, simulatedStep{Actions: s.Plan.Graph.Actions, Results: results(s.Done), Active: next.Initial, Nodes: next.Nodes})
		}
		doc["run"] = map[string]any{
			"settled": run.Settled, "why": run.Circles, "steps": steps, "final": run.Rest.Initial, "nodes": run.Rest.Nodes,
			"blocked": run.Rest.Blocked, "effects": a.effects,
		}
	}
	enc := json.NewEncoder(out)
	enc.SetIndent("", " ")
	return enc.Encode(doc)
}

func results(done []outcome.Done) []simulatedResult {
	out := []simulatedResult{}
	for _, d := range done {
		out = append(out, simulatedResult{Action: d.Action.ID, Result: resultWord(d), RC: d.RC, Why: d.Why})
	}
	return out
}

func resultWord(d outcome.Done) string {
	switch {
	case d.Skipped:
		return "not run"
	case d.Failed:
		return "failed"
	}
	return "ok"
}

// writePlanDot draws the transition for Graphviz.
func writePlanDot(out io.Writer, plan *scheduler.Result) error {
	var b strings.Builder
	b.WriteString("digraph transition {\n")
	for _, a := range plan.Graph.Actions {
		style := "color=green fontcolor=black"
		if a.Kind == "pseudo" {
			style = "color=orange fontcolor=gray"
		}
		fmt.Fprintf(&b, " %d [label=%q %s];\n", a.ID, a.Label(), style)
	}
	for _, a := range plan.Graph.Actions {
		for _, before := range a.After {
			fmt.Fprintf(&b, " %d -> %d;\n", before, a.ID)
		}
	}
	b.WriteString("}\n")
	_, err := io.WriteString(out, b.String())
	return err
}
