package command

import (
	"cmp"
	"context"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
)

// serviceUnit is the daemon's unit.
const serviceUnit = "pacelined.service"

// serviceWait bounds the service manager: the unit's own time for leaving in good order, and some.
const serviceWait = 6 * time.Minute

// memberPoll is the pause between two looks for a daemon that was just started: while its socket is not there, nothing can tell.
const memberPoll = 200 * time.Millisecond

// serviceReply is what the verbs of the daemon's service answer with.
type serviceReply struct {
	Schema  int          `json:"schema"`
	Node    string       `json:"node"` // empty: of no cluster, or the daemon was not running
	Action  string       `json:"action"`
	DryRun  bool         `json:"dry_run,omitempty"`
	Actions []api.Action `json:"actions,omitempty"` // dry run: what the cluster would do
	Confirm string       `json:"confirm,omitempty"` // dry run: for what a confirmation will be needed
	Settled bool         `json:"settled"`           // with a wait: the node is back, and the cluster has settled
}

func serviceCommand(verb, short, long string) command {
	c := command{
		path: "cluster " + verb, short: short, run: runService(verb),
		long: strings.TrimSpace(long + "\nRuns systemctl " + verb + " pacelined. If NODE is given, it must be this node."),
		args: []arg{anyNodesArg}, examples: []string{"paceline cluster " + verb},
	}
	if verb == "start" || verb == "restart" {
		c.flags = append(c.flags, flag{name: "wait", kind: flagWait, def: "5m", usage: "wait up to `TIME` for this node to rejoin and the cluster to settle"})
		c.examples = append(c.examples, "paceline cluster "+verb+" --wait=2m")
	}
	if verb == "stop" || verb == "restart" {
		c.flags = append(c.flags, flagDryRun, flagYes)
	}
	c.flags = append(c.flags, flagJSON)
	return c
}

// runService has the machine's service manager act on the daemon. What a stop takes down is asked about first.
func runService(verb string) func(*invocation) error {
	return func(in *invocation) error {
		down := verb == "stop" || verb == "restart"
		reply := &serviceReply{Schema: api.Schema, Action: verb, DryRun: in.isDryRun()}
		if h, err := in.api.Health(in.ctx); err == nil && h.Cluster != "" {
			reply.Node = h.Node
		}
		if err := in.onlyHere(verb, reply.Node); err != nil {
			return err
		}
		return in.confirmed(func(yes bool) error {
			if down && reply.Node != "" && (!yes || reply.DryRun) {
				if err := in.guardStop(verb, reply); err != nil {
					return err
				}
			}
			if reply.DryRun {
				return in.conclude(reply, nil, func() { in.wouldBeDone(reply.Actions, reply.Confirm) })
			}
			if err := in.systemctl(verb); err != nil {
				return err
			}
			var err error
			if d := in.c.Duration("wait"); d != 0 { // only start and restart have the flag
				err = in.awaitNode(verb+" the daemon", d, reply)
			}
			return in.conclude(reply, err, func() { in.printf("pacelined: %s\n", verb) })
		})
	}
}

// onlyHere refuses the names of other nodes: the service manager of a machine is reached on the machine.
func (in *invocation) onlyHere(verb, here string) error {
	for _, n := range in.args {
		if n != here || here == "" {
			return refusedf(verb+" the daemon on "+n, "this is %s: a daemon can only be controlled from its own node",
				cmp.Or(here, "a different machine, or its daemon is not running")).WithHint("ssh %s paceline cluster %s", n, verb)
		}
	}
	return nil
}

// guardStop requires confirmation if the other nodes would lose quorum, or if a resource on this node can run nowhere else. On a terminal it
// also asks before resources move. A daemon that does not respond can be stopped without it.
func (in *invocation) guardStop(verb string, reply *serviceReply) error {
	what := verb + " the daemon on " + reply.Node
	r, err := in.previewStop(reply.Node)
	switch {
	case err != nil && reply.DryRun:
		return err
	case err != nil:
		return confirmf(what, "the resources on this node cannot be moved away now: %v", err).WithHint("add --yes to continue anyway")
	case reply.DryRun:
		reply.Actions, reply.Confirm = r.Actions, r.Confirm
	case r.Confirm != "":
		return confirmf(what, "%s", r.Confirm).WithHint("add --yes to confirm")
	}
	if len(r.Changes) > 0 {
		in.printNotes(r.Notes)
	}
	return nil
}

// previewStop returns what the cluster would do if a node's daemon stopped, and why that needs confirmation.
func (in *invocation) previewStop(node string) (*api.ChangeReply, error) {
	st, err := in.status()
	if err != nil {
		return nil, err
	}
	role := cmp.Or(extension.FindNode(st.Nodes, node), &api.Node{}).Role
	r := &api.ChangeReply{}
	if role != api.RoleWitness {
		if r, err = in.api.Node(in.ctx, node, "standby", api.NodeRequest{DryRun: true, Ask: in.Terminal}); err != nil {
			return nil, err
		}
	}
	for _, id := range strandedVMs(st.Resources, node, r.Actions) {
		if why := "this shuts down the virtual machine " + id + " unless it can migrate"; in.Terminal {
			r.Confirm = strings.TrimSuffix(why+"; "+r.Confirm, "; ")
		} else {
			in.note(why)
		}
	}
	// The voter gives up its vote, and a majority of the remaining ones is needed.
	if q := st.Quorum; (role == api.RoleVoter || role == api.RoleWitness) && q.Quorate && q.Total > 2 && q.Votes-1 <= (q.Total-1)/2 {
		r.Confirm = strings.TrimSuffix("another voter is unreachable, so the cluster would lose quorum; "+r.Confirm, "; ")
	}
	return r, nil
}

// strandedVMs returns the VMs on a node that depend on a live migration. In standby they would wait for it, but a daemon that stops does not.
func strandedVMs(list []api.Resource, node string, planned []api.Action) (ids []string) {
	for r := range extension.Walk(list...) {
		if (r.Agent == settings.VMAgent.String() || strings.HasSuffix(r.Agent, ":VirtualDomain")) && r.Managed && slices.Contains(r.Nodes, node) &&
			!slices.ContainsFunc(planned, func(a api.Action) bool { return a.Resource == r.ID && a.Operation == "start" }) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

var clusterWaitForStartupCommand = command{
	path: "cluster wait_for_startup", aliases: []string{"wait-for-startup"}, short: "wait until this node has joined the cluster and the cluster has settled", run: runWaitForStartup,
	args: []arg{optionalArg("SECONDS")}, flags: onlyJSON, examples: []string{"paceline cluster wait_for_startup 60"},
}

// runWaitForStartup waits for this node, SECONDS long or as long as waits are by themselves.
func runWaitForStartup(in *invocation) error {
	d := api.WaitDefault
	if text := in.arg(0); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return usagef("paceline cluster wait_for_startup: invalid number of seconds %q", text)
		}
		d = time.Duration(n) * time.Second
	}
	reply := &serviceReply{Schema: api.Schema, Action: "wait_for_startup"}
	err := in.awaitNode("wait for this node", d, reply)
	return in.conclude(reply, err, func() {})
}

func (in *invocation) awaitNode(what string, d time.Duration, reply *serviceReply) error {
	ctx, cancel := context.WithTimeout(in.ctx, d)
	defer cancel()
	tick := time.Tick(memberPoll)
	why := "the daemon is not responding"
	for {
		if h, err := in.api.Health(ctx); err == nil {
			reply.Node, why = h.Node, "the cluster is unreachable from this node"
		}
		if st, err := in.api.Status(ctx); err == nil && !st.Stale && joined(st, reply.Node) {
			w, err := in.api.Wait(ctx, st.Revision, d)
			if err == nil && w.Settled {
				reply.Settled = true
				return nil
			}
			why = "the cluster has not settled"
		}
		if !clock.Wait(ctx, tick) {
			return api.Errorf(api.CodeTimeout, what, "%s after %v", why, d).WithHint("run `paceline status` to see the progress")
		}
	}
}

// joined says whether a node is up and takes orders.
func joined(st *api.Status, node string) bool {
	n := extension.FindNode(st.Nodes, node)
	return n != nil && n.Online && (n.Session || n.Role == api.RoleWitness) && n.State != api.NodePending
}

func (in *invocation) systemctl(verb string) error {
	what := verb + " the daemon"
	path, err := exec.LookPath("systemctl")
	if err != nil {
		return failedf(what, "systemctl is not installed").WithHint("start and stop pacelined with this machine's service manager")
	}
	ctx, cancel := context.WithTimeout(in.ctx, serviceWait)
	defer cancel()
	out, err := exec.CommandContext(ctx, path, verb, serviceUnit).CombinedOutput()
	if ctx.Err() == context.DeadlineExceeded {
		return api.Errorf(api.CodeTimeout, what, "timed out after %v", serviceWait).WithHint("systemctl status %s", serviceUnit)
	}
	if err != nil {
		return failedf(what, "%s", cmp.Or(strings.TrimSpace(string(out)), err.Error())).
			WithHint("systemctl status %s", serviceUnit)
	}
	return nil
}
