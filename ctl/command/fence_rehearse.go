package command

import (
	"cmp"

	"paceline/agent/api"
)

var fenceTestCommand = command{
	path: "fence test", short: "test whether a node can be fenced", run: runFenceTest,
	long: "By default the test is harmless and does not change the node's power. It checks that every fence device for the node\n" +
		"responds, knows the node and reports its power state correctly. With SBD, the node is asked to answer a test message.\n" +
		"With --for-real the node is fenced as if it had failed, and its resources fail over. Both kinds of test are recorded in\n" +
		"the cluster history: `status` shows the age of the last test, and `doctor` warns when one is due.",
	args: []arg{nodeArg},
	flags: []flag{
		boolFlag("for-real", "actually fence the node (cuts its power)"),
		flagWaiting, flagDryRun, flagYes, flagJSON,
	},
	examples: []string{"paceline fence test node2", "paceline fence test node2 --for-real --wait"},
}

// runFenceTest rehearses the fencing of a node.
func runFenceTest(in *invocation) error {
	if !in.c.Bool("for-real") {
		return in.fence(api.FenceRequest{Node: in.arg(0), Action: "test"})
	}
	return in.confirmed(func(yes bool) error {
		if !yes && !in.isDryRun() {
			preview, err := in.requestFence(api.FenceRequest{Node: in.arg(0), DryRun: true}) // the answer also confirms the cluster's warnings
			if err != nil {
				return err
			}
			return confirmf("fence "+in.arg(0)+" for real", "this cuts its power immediately; %s", cmp.Or(preview.Confirm, "its resources fail over to other nodes"))
		}
		return in.fence(api.FenceRequest{Node: in.arg(0), Yes: yes})
	})
}
