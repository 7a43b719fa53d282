package command

import (
	"fmt"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/adopt"
)

var clusterAdoptCommand = command{
	path: "cluster adopt", short: "take over the running Pacemaker cluster of this node without restarting resources, or give it back", run: runAdopt,
	long: "Run it as root on the nodes. Without TOKEN, creates a cluster from corosync.conf that manages nothing yet, and prints a\n" +
		"token for each other node ('-' reads a token from standard input). --take-over and --give-back must then run on all\n" +
		"nodes at the same time: each waits for the others. After an interruption, repeat the command; the opposite flag cancels.\n" +
		"With --dry-run, exit status 3 means that something blocks the hand-over.",
	args: []arg{optionalArg("TOKEN")},
	flags: []flag{
		boolFlag("take-over", "verify paceline's probes and plan, stop and mask Pacemaker and Corosync, and manage the resources"),
		boolFlag("give-back", "hand the configuration and the resources back to Pacemaker, and disable pacelined"),
		{name: "dry-run", alias: "n", usage: "report what carries over, needs a decision or blocks, and replay Pacemaker's saved decisions"},
		{name: "yes", alias: "y", usage: "accept what the dry run lists as needing a decision"},
		flagJSON,
	},
	examples: []string{"paceline cluster adopt --dry-run", "paceline cluster adopt", "paceline cluster adopt --take-over"},
}

func runAdopt(in *invocation) error {
	var goal adopt.Goal
	for _, g := range []adopt.Goal{adopt.TakeOver, adopt.GiveBack} {
		if !in.c.Bool(string(g)) {
			continue
		}
		if goal != "" || in.arg(0) != "" {
			return usagef("paceline cluster adopt: specify only one of TOKEN, --take-over and --give-back")
		}
		goal = g
	}
	if !in.api.Local() {
		return usagef("paceline cluster adopt: it works on this machine's Pacemaker, so it cannot be used with --host")
	}
	token, err := in.tokenOf(in.arg(0))
	if err != nil {
		return err
	}
	if token == "" && len(in.args) > 0 {
		return usagef("paceline cluster adopt: the token is empty")
	}
	return in.confirmed(func(yes bool) error {
		node := &adopt.Node{API: in.api, Yes: yes, Say: func(text string) { _, _ = fmt.Fprintln(in.Err, text) }}
		var r *adopt.Adoption
		switch {
		case in.isDryRun():
			r, err = node.DryRun(in.ctx, goal)
		case goal == "":
			r, err = node.Join(in.ctx, token)
		default:
			r, err = node.HandOver(in.ctx, goal)
		}
		if err != nil {
			return api.AsError(err, "cluster adopt", "")
		}
		if in.json() {
			err = in.writeJSON(r)
		} else if r.Findings != nil {
			in.printFindings(r)
		} else {
			in.printAdoption(r, goal)
		}
		if err == nil && r.Findings != nil && len(r.Findings.Blockers) > 0 {
			return &exitStatus{exitRefused}
		}
		return err
	})
}

func (in *invocation) printFindings(r *adopt.Adoption) {
	list := func(title string, lines []string) {
		if len(lines) > 0 {
			in.printf("%s:\n", title)
		}
		printEach(in.Out, "  %s\n", lines)
	}
	list("Carries over", r.Findings.Maps)
	list("Does not carry over", r.Findings.Unused)
	list("Needs a decision", r.Findings.Decisions)
	list("Blocks the hand-over", r.Findings.Blockers)
	if p := r.Replay; p != nil && p.Inputs == 0 {
		in.printf("This node has no saved scheduler inputs to replay; Pacemaker's DC has them.\n")
	} else if p != nil {
		in.printf("paceline decides the same as Pacemaker for %d of %d saved scheduler inputs.\n", p.Same, p.Inputs)
		list("The others", p.Others)
	}
	if len(r.Findings.Blockers) == 0 {
		in.printf("Nothing on %s blocks the hand-over.\n", r.Node)
	}
}

func (in *invocation) printAdoption(r *adopt.Adoption, goal adopt.Goal) {
	in.printf("%s: %s\n", r.Node, r.Phase.Manager())
	for _, name := range lists.SortedKeys(r.Tokens) {
		in.printf("\nOn %s (keep the token secret):\n\n  paceline cluster adopt %s\n", name, r.Tokens[name])
	}
	switch {
	case goal == "" && r.Phase == adopt.Joined:
		in.printf("\nWhen all nodes have joined, run on each: paceline cluster adopt --take-over\n")
	case goal == adopt.TakeOver:
		in.printf("Keep Pacemaker installed for as long as you may need --give-back.\n")
	}
	in.printNotes(r.Notes)
}
