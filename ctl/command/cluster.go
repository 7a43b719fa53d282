package command

import (
	"io"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/encoding"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var clusterInitCommand = command{
	path: "cluster init", short: "create a cluster with this node as its first node", run: runInit,
	long: "Creates the cluster key and the initial configuration, and prints a join token for the next node. All flags are\n" +
		"optional: the node name defaults to the host name, and the address to the source address of the default route.",
	flags: append([]flag{
		textFlag("name", "paceline", "`CLUSTER` name"),
		numberFlag("nodes", "2", "planned `NUMBER` of nodes; prints a join command for each of the others"),
	}, memberFlags(textFlag("profile", "lan, with node-timeout=3s", "timing `PROFILE`: lan, fast or wan"))...),
	examples: []string{"paceline cluster init --name shop --address 10.0.0.1", "paceline cluster init --address 10.0.0.1 --link 10.1.0.1"},
}

// memberFlags returns the flags that 'cluster init' and 'cluster join' share, around one that only one of them has.
func memberFlags(own flag) []flag {
	return []flag{
		textFlag("node", "the host name", "`NAME` of this node"),
		textFlag("address", "source address of the default route", "`ADDRESS` at which other nodes reach this node"),
		listFlag("link", "`ADDRESS` of this node on an additional network; list networks in the same order on all nodes"),
		own,
		numberFlag("gossip-port", "7946", "gossip `PORT` (UDP and TCP)"),
		numberFlag("peer-port", "7947", "`PORT` for all other cluster traffic (TCP)"),
		textFlag("watchdog", "", "watchdog `DEVICE` that resets this node if the daemon hangs, such as /dev/watchdog"),
		numberFlag("watchdog-timeout", "5", "watchdog timeout in `SECONDS`"),
		listFlag("sbd", "shared disk `DEVICE` for SBD poison pills; repeat for up to three disks"),
		flagJSON,
	}
}

// initNodesMax limits the join tokens that 'cluster init' prints.
const initNodesMax = 16

func runInit(in *invocation) error {
	switch n := in.c.Int("nodes"); {
	case !in.c.IsSet("nodes"):
	case n < 2 || n > initNodesMax:
		return usagef("paceline cluster init: --nodes must be between 2 and %d", initNodesMax).withHint("`paceline cluster token` creates more tokens later")
	case in.json():
		return usagef("paceline cluster init: --nodes cannot be combined with --json").withHint("run `paceline cluster token --json` for each additional node")
	}
	r, err := in.api.Init(in.ctx, api.InitRequest{
		Cluster: in.c.String("name"), Node: in.c.String("node"), Address: in.c.String("address"), Links: in.c.StringSlice("link"),
		Profile: in.c.String("profile"), GossipPort: in.c.Int("gossip-port"), PeerPort: in.c.Int("peer-port"),
		Watchdog: in.c.String("watchdog"), WatchdogTimeout: in.c.Int("watchdog-timeout"), SBD: in.c.StringSlice("sbd"),
	})
	if err != nil || in.json() {
		return in.orJSON(r, err)
	}
	in.printf("created cluster %s; this node is %s at %s\n\nOn the next node:\n\n  paceline cluster join %s\n\n", r.Cluster, r.Node, r.Address, r.Token)
	for range in.c.Int("nodes") - 2 {
		more, err := in.api.Token(in.ctx, api.TokenRequest{})
		if err != nil {
			return err
		}
		in.printf("On another node:\n\n  paceline cluster join %s\n\n", more.Token)
	}
	in.printf("Keep the token secret. It admits one node and expires at %s.\nFor each additional node, run: paceline cluster token\n", render.Moment(r.Expires))
	if r.ProposedNodeTimeout > 0 {
		in.printf("\nThis is a virtual machine, which a snapshot or a live migration can pause. A node that is unreachable for %v is fenced.\n"+
			"To wait longer, as below (public clouds may need 30s):\n\n  paceline configure property node-timeout=%v\n", cib.NodeTimeoutNew, time.Duration(r.ProposedNodeTimeout))
	}
	in.proposeFencing(r.Fencing)
	return nil
}

// tokenOf returns the token that was given, or read from standard input for "-".
func (in *invocation) tokenOf(arg string) (string, error) {
	if arg != "-" {
		return arg, nil
	}
	b, err := io.ReadAll(io.LimitReader(in.In, 64<<10))
	if err == nil {
		b, err = encoding.Decode(b)
	}
	return strings.TrimSpace(string(b)), err
}

var clusterRotateKeyCommand = command{
	path: "cluster rotate-key", short: "rotate the cluster key on all nodes without downtime", run: runRotateKey,
	long: "All nodes first accept the new key alongside the old one, then switch to it, then drop the old one. Resources and\n" +
		"sessions are not interrupted. While a node is offline, the old key remains accepted so that the node can fetch the new\n" +
		"one when it returns. Run the command again then, or after any interruption. Rotation invalidates all existing join\n" +
		"tokens and access tokens.",
	flags:    []flag{boolFlag("without-absent", "drop the old key even if nodes are offline; they will need a token to rejoin"), flagJSON},
	examples: []string{"paceline cluster rotate-key"},
}

func runRotateKey(in *invocation) error {
	r, err := in.api.RotateKey(in.ctx, api.KeyRotateRequest{WithoutAbsent: in.c.Bool("without-absent")})
	return in.respond(r, err, func() {
		in.printf("the cluster key is now %s on %s\n", r.Key, strings.Join(r.Nodes, ", "))
		switch absent := strings.Join(r.Absent, ", "); {
		case r.Waiting:
			in.printf("The old key is still accepted, because these nodes are offline: %s. They fetch the new key when they return; then run: paceline cluster rotate-key\n", absent)
		case absent != "":
			in.printf("These nodes were offline: %s. To rejoin, each must run `paceline cluster renew-key` with a new token.\n", absent)
		}
	})
}

var clusterRenewKeyCommand = command{
	path: "cluster renew-key", short: "fetch the current cluster key for a node that missed a key rotation", run: runRenewKey,
	long:     "Create the token with `paceline cluster token` on another cluster node. Use '-' to read it from standard input.",
	args:     []arg{{name: "TOKEN"}},
	flags:    onlyJSON,
	examples: []string{"ssh node1 paceline cluster token | paceline cluster renew-key -"},
}

func runRenewKey(in *invocation) error {
	token, err := in.tokenOf(in.arg(0))
	if err != nil {
		return err
	}
	r, err := in.api.RenewKey(in.ctx, api.KeyRenewRequest{Token: token})
	return in.respond(r, err, func() { in.printf("this node now has cluster key %s\n", r.Key) })
}

var clusterJoinCommand = command{
	path: "cluster join", short: "join this node to a cluster, using a join token", run: runJoin,
	long: "The token is a secret: pass '-' to read it from standard input, which keeps it out of the process list. With a token\n" +
		"from `paceline node token NAME`, the machine joins as a remote node instead. A remote node is not a cluster member, and\n" +
		"the options below do not apply to it.",
	args:     []arg{{name: "TOKEN"}},
	flags:    memberFlags(boolFlag("witness", "join as a witness, which votes but runs no resources")),
	examples: []string{"paceline cluster join paceline1.eyJ0...", "ssh node1 paceline cluster token | paceline cluster join -"},
}

func runJoin(in *invocation) error {
	token, err := in.tokenOf(in.arg(0))
	if err != nil {
		return err
	}
	r, err := in.api.Join(in.ctx, api.JoinRequest{
		Token: token, Node: in.c.String("node"), Address: in.c.String("address"), Links: in.c.StringSlice("link"), Witness: in.c.Bool("witness"),
		GossipPort: in.c.Int("gossip-port"), PeerPort: in.c.Int("peer-port"),
		Watchdog: in.c.String("watchdog"), WatchdogTimeout: in.c.Int("watchdog-timeout"), SBD: in.c.StringSlice("sbd"),
	})
	if err != nil || in.json() {
		return in.orJSON(r, err)
	}
	if r.Role == api.RoleRemote {
		in.printf("this machine is remote node %s; waiting on port %s for a cluster node to connect\n", r.Node, strings.TrimPrefix(r.Address, ":"))
		return nil
	}
	in.printf("%s at %s is a %s of cluster %s\n", r.Node, r.Address, r.Role, r.Cluster)
	return nil
}

var clusterTokenCommand = command{
	path: "cluster token", short: "create a join token for a new node", run: runToken,
	flags:    []flag{flagExpires, flagJSON},
	examples: []string{"paceline cluster token --expires 1h"},
}

func runToken(in *invocation) error {
	r, err := in.api.Token(in.ctx, api.TokenRequest{TTL: api.Duration(in.c.Duration("expires")), RemoteNode: in.arg(0)})
	return in.respond(r, err, func() {
		// The token alone, so that it can be piped into a join.
		in.printf("%s\n", r.Token)
	})
}

var clusterLeaveCommand = command{
	path: "cluster leave", short: "permanently remove a node from the cluster", run: runLeave,
	long: "Without NODE, this node leaves: its resources move away, it gives up its vote, and it discards its cluster state. With\n" +
		"NODE, removes another node, which must not be online.",
	args: []arg{optionalNodeArg}, flags: []flag{flagDryRun, flagYes, flagJSON},
	examples: []string{"paceline cluster leave", "paceline cluster leave node3"},
}

var clusterRemoveCommand = command{
	path: "cluster remove", short: "remove an offline node from the cluster (same as 'cluster leave NODE')", run: runLeave,
	long: "To remove an online node, run 'cluster leave' on that node. Its resources move away first.",
	args: []arg{nodeArg}, flags: []flag{flagDryRun, flagYes, flagJSON},
	examples: []string{"paceline cluster remove node3"},
}

func runLeave(in *invocation) error { return in.leaveCluster("has left the cluster") }

var clusterForceQuorumCommand = command{
	path: "cluster force-quorum", short: "force quorum on this node after the other voters are permanently lost", run: runForceQuorum,
	long: "A last resort. This node becomes the only voter, with the cluster state on its own disk. If any other node is still\n" +
		"running, the result is split-brain: services run twice and data is lost. If one node of a two-node cluster has failed,\n" +
		"use 'node fence --confirmed' instead.",
	flags:    []flag{{name: "yes", alias: "y", usage: "confirm that you have verified that the other nodes are powered off"}, flagJSON},
	examples: []string{"paceline cluster force-quorum"},
}

func runForceQuorum(in *invocation) error {
	return in.confirmed(func(yes bool) error {
		r, err := in.api.ForceQuorum(in.ctx, api.ForceQuorumRequest{Yes: yes})
		return in.respond(r, err, func() {
			in.printf("%s is now the only voter; nodes that return with their disk intact rejoin automatically, others need a join token\n", r.Node)
		})
	})
}

var clusterStatusCommand = command{
	path: "cluster status", short: "show cluster membership, votes and connections", run: runClusterStatus,
	flags: onlyJSON, examples: []string{"paceline cluster status"},
}

var corosyncStatusCommand = command{
	path: "corosync status", short: "show cluster membership, votes and connections (same as 'cluster status')", run: runClusterStatus,
	long:  "paceline does not use corosync: membership and quorum are built into the daemon.",
	args:  []arg{optionalChoice("TOPIC", "ring", "quorum", "qdevice", "qnetd", "cpg")},
	flags: onlyJSON, examples: []string{"paceline corosync status"},
}

func runClusterStatus(in *invocation) error {
	st, err := in.status()
	if err != nil || in.json() {
		return in.orJSON(st, err)
	}
	in.printf("Cluster %s: %s\n\n", st.Cluster, render.QuorumText(st))
	w := extension.Table(in.Out)
	_, _ = io.WriteString(w, "NODE\tROLE\tSTATE\tSESSION\tADDRESS\tVERSION\tSINCE\n")
	for _, n := range st.Nodes {
		role, session := n.Role, "no"
		if n.Coordinator {
			role += ", coordinator"
		}
		if n.Session {
			session = "yes"
		}
		row := []string{n.Name, role, render.StateText(n), session, render.OrDash(n.Address), render.OrDash(n.Version), render.Moment(n.Since)}
		_, _ = io.WriteString(w, strings.Join(row, "\t")+"\n")
	}
	return w.Flush()
}

var flagExpires = durationFlag("expires", "24h", "`TIME` until the token expires")
