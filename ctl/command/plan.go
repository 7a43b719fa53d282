package command

import (
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/whatif"
	"paceline/ctl/render"
)

// planned is what a commit would mean.
type planned struct {
	Schema   int           `json:"schema"`
	Revision uint64        `json:"revision"` // that it is planned against
	Changes  []api.Change  `json:"changes"`  // of the configuration
	Actions  []api.Action  `json:"actions"`  // of the first transition and those that follow it, in their order
	Effects  []planEffect  `json:"effects"`  // by resource
	Problems []api.Problem `json:"problems"`
	Notes    []string      `json:"notes"`
	Settles  bool          `json:"settles"` // the cluster comes to rest; if not, Circles says why
	Circles  string        `json:"circles,omitempty"`
}

// planEffect is what happens to one resource, with how long it is away.
type planEffect struct {
	whatif.Effect
	ExpectedMS int64 `json:"expected_outage_ms,omitempty"` // of operations whose duration is known from before
	Guess      bool  `json:"expected_outage_incomplete,omitempty"`
	MostMS     int64 `json:"longest_outage_ms,omitempty"` // if every operation takes its time-out
	estimate   whatif.Outage
}

var configurePlanCommand = command{
	path: "configure plan", aliases: []string{"ptest", "simulate"}, short: "preview the actions that a commit would cause", run: runPlan,
	long: "Shows the configuration changes, every start, stop, move, promotion and fencing action they would cause, and the\n" +
		"downtime of each resource. Expected downtime is based on past operation times, and maximum downtime on the timeouts.\n" +
		"Plans for the shell session, a shadow copy, or FILE as the desired state; with none of these, shows the actions already\n" +
		"pending. Exit status 2 means that changes are pending.",
	args: []arg{optionalFileArg}, flags: onlyJSON,
	examples: []string{"paceline configure plan web.crm"},
}

// runPlan tells what committing the session, the shadow copy or a file would mean; without any of them what the cluster would do now. Changes that are pending end it with exitUsage.
func runPlan(in *invocation) error {
	s, _, _, err := in.session()
	if err != nil {
		return err
	}
	next := s.Configuration()
	var notes []string
	if len(in.args) > 0 {
		text, err := in.readFile(in.arg(0))
		if err != nil {
			return err
		}
		if next, notes, err = in.wanted(next, in.arg(0), text); err != nil {
			return err
		}
	}
	live, err := in.state()
	if err != nil {
		return err
	}
	r, err := in.api.Change(in.ctx, api.ChangeRequest{Configuration: next, DryRun: true})
	if err != nil {
		return err
	}
	p, err := planFor(live, next, r, time.Now())
	if err != nil {
		return err
	}
	p.Notes = append(notes, r.Notes...)
	err = in.conclude(p, nil, func() { in.printPlan(p) })
	if err == nil && len(p.Changes) > 0 && in.desk == nil { // in a session they are what it is for
		return &exitStatus{exitUsage}
	}
	return err
}

// planFor plays what a configuration leads to.
func planFor(live *api.CIBReply, next *cib.Configuration, r *api.ChangeReply, now time.Time) (*planned, error) {
	run, err := whatif.Play(whatif.With(live.CIB, next), now, nil)
	if err != nil {
		return nil, failedf("plan", "%v", err).WithHint("this is a bug in paceline: please report it and include the configuration")
	}
	p := &planned{
		Schema: api.Schema, Revision: live.ConfigRevision, Changes: r.Changes, Actions: []api.Action{}, Effects: []planEffect{},
		Problems: r.Problems, Settles: run.Settled, Circles: run.Circles,
	}
	for _, step := range run.Steps {
		for _, a := range step.Plan.Graph.Actions {
			if a.Kind != "pseudo" {
				p.Actions = append(p.Actions, api.Action{Operation: a.Operation, Resource: a.Resource, Node: a.Node, Reason: a.Reason})
			}
		}
	}
	away := run.Outages()
	for _, e := range run.Effects(nil) {
		x := planEffect{Effect: e}
		if e.Outage && !e.Lost {
			x.estimate = away[e.Resource]
			x.ExpectedMS, x.MostMS, x.Guess = x.estimate.Expected.Milliseconds(), x.estimate.Most.Milliseconds(), x.estimate.Guess
		}
		p.Effects = append(p.Effects, x)
	}
	return p, nil
}

func (in *invocation) printPlan(p *planned) {
	in.printf("Changes to revision %d:\n", p.Revision)
	for _, c := range p.Changes {
		in.printf("  %s\n", c.Text)
	}
	if len(p.Changes) == 0 {
		in.printf("  none\n")
	}
	in.printf("\nPlanned actions:\n")
	render.Actions(in.Out, p.Actions)
	if len(p.Effects) > 0 {
		in.printf("\nEffect on resources:\n")
		for _, e := range p.Effects {
			in.printf("  %s\n", e.Text(outageText(e.estimate)))
		}
	}
	if !p.Settles {
		in.printf("\nThe cluster would not settle: %s\n", p.Circles)
	}
	render.Problems(in.Err, p.Problems)
	in.printNotes(p.Notes)
}

// outageText tells an estimate: "about 2.5s, at most 40s".
func outageText(o whatif.Outage) string {
	most := "at most " + short(o.Most)
	switch {
	case o.Guess && o.Expected == 0:
		return "of unknown length, " + most
	case o.Guess:
		return "of more than " + short(o.Expected) + ", " + most
	}
	return "of about " + short(o.Expected) + ", " + most
}

func short(d time.Duration) string {
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond).String()
	}
	return strings.Replace(d.Round(time.Second).String(), "m0s", "m", 1)
}
