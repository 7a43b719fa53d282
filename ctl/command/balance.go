package command

import (
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/agent/scheduler/whatif"
	"paceline/resources/extension"
)

var clusterBalanceCommand = command{
	path: "cluster balance", short: "live-migrate virtual machines from busy nodes to less loaded ones", run: runBalance,
	long: "Shows the load of each node, based on the utilization attributes of its resources, and the live migrations that would\n" +
		"balance it. On a terminal it asks for confirmation; --yes skips the prompt. Migrations run one at a time and stop at the\n" +
		"first failure. Only resources that support live migration (meta allow-migrate=true) are moved.",
	flags: []flag{
		{name: "yes", alias: "y", usage: "run the migrations without prompting"},
		flagJSON,
	},
	examples: []string{"paceline cluster balance", "paceline cluster balance --yes"},
}

// balanceReply is what `cluster balance --json` prints.
type balanceReply struct {
	Schema int                 `json:"schema"`
	Nodes  []whatif.Load       `json:"nodes"`
	Moves  []whatif.Relocation `json:"moves"`
	Made   int                 `json:"made"` // number of moves completed
}

func runBalance(in *invocation) error {
	state, err := in.readState("live")
	if err != nil {
		return err
	}
	moves, loads, err := whatif.Balance(state, time.Now())
	if err != nil {
		return fmt.Errorf("plan migrations: %w", err)
	}
	r := balanceReply{Schema: api.Schema, Nodes: nonNil(loads), Moves: nonNil(moves)}
	if !in.json() {
		in.printBalance(r)
	}
	move := in.c.Bool("yes")
	if !move && len(moves) > 0 && in.Terminal && !in.no && !in.json() {
		if move, err = in.agrees("Run these migrations?"); err != nil {
			return nil
		}
	}
	if move {
		r.Made, err = in.relocate(moves)
	}
	return in.conclude(r, err, func() {}) // the text is already printed
}

func (in *invocation) printBalance(r balanceReply) {
	if len(r.Nodes) == 0 {
		in.printf("no node capacity is configured: set utilization attributes, such as memory, on the nodes and resources\n")
		return
	}
	w := extension.Table(in.Out)
	fmt.Fprintln(w, "NODE\tIN USE\tAFTER")
	for _, n := range r.Nodes {
		fmt.Fprintf(w, "%s\t%d %%\t%d %%\n", n.Node, n.Before, n.After)
	}
	_ = w.Flush()
	if len(r.Moves) == 0 {
		in.printf("\nnothing to move\n")
		return
	}
	in.printf("\n")
	for _, m := range r.Moves {
		in.printf("live-migrate %s from %s to %s\n", m.Resource, m.From, m.To)
	}
}

// relocate runs the moves in order, and returns how many completed.
func (in *invocation) relocate(moves []whatif.Relocation) (made int, err error) {
	for i, m := range moves {
		if _, err := in.api.Resource(in.ctx, m.Resource, "move", api.ResourceRequest{Node: m.To, Message: "cluster balance"}); err != nil {
			return i, fmt.Errorf("move %s to %s (%d of %d): %w", m.Resource, m.To, i+1, len(moves), err)
		}
		if !in.json() {
			in.printf("%s: moved to %s\n", m.Resource, m.To)
		}
	}
	return len(moves), nil
}
