package command

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"paceline/agent/api"
	"paceline/ctl/rolling"
)

// patchStepMax allows for a slow reboot, or for a replica that catches up.
const patchStepMax = 30 * time.Minute

var patchFlags = []flag{
	textFlag("exec", "", "shell `COMMAND` to run on this machine for each drained node, whose name is in $PACELINE_NODE"),
	boolFlag("reboot", "after --exec, wait until the node has rebooted; required if the command reboots it"),
	boolFlag("degraded", "continue even if other nodes are not online or the cluster is not protected"),
	{name: "wait", kind: flagWait, def: "5m", usage: "wait up to `TIME` for each step, instead of 30m"},
	flagDryRun, flagYes, flagMessage, flagJSON,
}

var nodePatchCommand = command{
	path: "node patch", short: "drain a node, wait for its reboot or run a command, and return it to service", run: runPatch,
	long: "The same as 'cluster patch' for one node. Continue an interrupted run with `paceline cluster patch --resume`.",
	args: []arg{nodeArg}, flags: patchFlags,
	examples: []string{"paceline node patch node2", "paceline node patch node2 --exec 'ssh $PACELINE_NODE apt-get -y upgrade'"},
}

var clusterPatchCommand = command{
	path: "cluster patch", short: "patch or reboot all nodes, one at a time (rolling maintenance)", run: runPatch,
	long: "For each node: drains it, waits until its services run elsewhere, and then waits for you to reboot it, or runs --exec.\n" +
		"It then returns the node to service, and waits for synchronous replicas and `Protected: yes`. This node goes last.\n" +
		"Witnesses and remote nodes are left out.\n\n" +
		"The run stops at the first failure, fencing or timeout. Its progress is stored in the cluster, so --resume continues it\n" +
		"from any node. Only one run can exist at a time. The command is not stored, and runs with your own rights. With\n" +
		"--reboot, its exit status 255 (ssh lost the connection) is not a failure, if the node goes down within a minute.",
	args: []arg{anyNodesArg},
	flags: append([]flag{
		boolFlag("resume", "continue the unfinished run; pass the same --exec again"),
		boolFlag("abort", "end the unfinished run; a drained node remains in standby"),
	}, patchFlags...),
	examples: []string{
		"paceline cluster patch --reboot --exec 'ssh $PACELINE_NODE \"apt-get -y upgrade && systemctl reboot\"'",
		"paceline cluster patch --resume",
	},
}

// patchReply is the result of a rolling maintenance.
type patchReply struct {
	Schema  int      `json:"schema"`
	DryRun  bool     `json:"dry_run,omitempty"`
	Nodes   []string `json:"nodes"` // that were finished; in a dry run, in the expected order
	Confirm string   `json:"confirm,omitempty"`
}

func runPatch(in *invocation) error {
	resume, abort, dryRun := in.c.Bool("resume"), in.c.Bool("abort"), in.isDryRun()
	switch {
	case resume && abort, (resume || abort) && (dryRun || len(in.args) > 0):
		return usagef("paceline cluster patch: --resume and --abort cannot be combined with each other, with --dry-run or with node names")
	case in.c.IsSet("exec") && strings.TrimSpace(in.c.String("exec")) == "":
		return usagef("paceline: the command of --exec is empty")
	case in.c.IsSet("exec") && in.as != nil: // it would run with the rights of the web server
		return api.Errorf(api.CodeForbidden, "patch", "--exec is available only on the command line")
	}
	h, err := in.api.Health(in.ctx)
	if err != nil {
		return err
	}
	run := &rolling.Run{
		Cluster: in.api, ID: rand.Text()[:12], Local: h.Node, Nodes: in.args, Reboot: in.c.Bool("reboot"), Resume: resume,
		Degraded: in.c.Bool("degraded"), Message: in.commitMessage(), Timeout: cmp.Or(in.c.Duration("wait"), patchStepMax),
		Say: func(event string) { fmt.Fprintln(in.Err, event) }, Waiting: in.newWaitReporter().say,
	}
	if in.c.IsSet("exec") {
		run.Exec = in.patchNode
	}
	reply := patchReply{Schema: api.Schema, DryRun: dryRun, Nodes: []string{}}
	var text string
	switch {
	case abort:
		var standby string
		if standby, err = run.Abort(in.ctx); err == nil && standby != "" {
			in.note(standby + " remains in standby; when it is ready, run `paceline node online " + standby + "`")
		}
		text = "the run was aborted"
	case dryRun:
		in.announceOperator()
		reply.Nodes, reply.Confirm, err = run.Plan(in.ctx)
		in.needed(reply.Confirm)
		text = "would patch " + strings.Join(reply.Nodes, ", then ")
	default:
		err = in.confirmed(func(yes bool) error {
			run.Yes = yes
			return run.Do(in.ctx)
		})
		reply.Nodes = append(reply.Nodes, run.Done...)
		text = "finished " + strings.Join(run.Done, ", ")
	}
	return in.respond(reply, err, func() { in.printf("%s\n", text) })
}

// sshDisconnected is the exit status of ssh when it loses the connection.
const sshDisconnected = 255

// patchNode runs the operator's command. Its output goes to standard error, which keeps standard output for the result.
func (in *invocation) patchNode(ctx context.Context, node string) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", in.c.String("exec"))
	cmd.Env = append(os.Environ(), "PACELINE_NODE="+node)
	cmd.Stdout, cmd.Stderr = raw(in.Err), raw(in.Err)
	if in.Terminal {
		cmd.Stdin = in.In
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Second // a daemon that the command started may keep its output open
	err := cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		status, _ := exit.Sys().(syscall.WaitStatus)
		if code := exit.ExitCode(); code == sshDisconnected || code == 128+int(syscall.SIGTERM) || status.Signal() == syscall.SIGTERM {
			return fmt.Errorf("%w (%w)", rolling.ErrInterrupted, err)
		}
	}
	return err
}
