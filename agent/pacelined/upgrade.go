package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/daemon"
	"paceline/agent/network/nodeapi"
	"paceline/agent/server"
	"paceline/agent/server/parameters"
	"paceline/agent/services/hostcheck"
	"paceline/resources/builtin"
)

// upgradeReportMax bounds the queries of the running cluster, because a reload waits for --check.
const upgradeReportMax = 5 * time.Second

// reportUpgrade lists what an upgrade to this release affects, if the running daemon is a cluster member of a release before 1.0.0.
func reportUpgrade(ctx context.Context, w io.Writer, opt daemon.Options) error {
	ctx, cancel := context.WithTimeout(ctx, upgradeReportMax)
	defer cancel()
	client := api.NewClient(filepath.Join(opt.RunDir, filepath.Base(api.SocketDefault)))
	defer client.Close()
	h, err := client.Health(ctx)
	if err != nil || h.Cluster == "" || daemon.RemoteOrArbitrator(opt) || !strings.HasPrefix(h.Version, "0~") && h.Version != "devel" {
		return nil
	}
	running, err := client.Status(ctx)
	if err != nil {
		return err
	}
	state, err := client.CIB(ctx)
	if err != nil {
		return err
	}
	var text string
	for _, p := range slices.Concat(newlyInvalid(state.CIB, running), changedBehavior(state.CIB, running), hostcheck.Local(h.Node).SavedFirewall(ctx)) {
		text += fmt.Sprintf("warning: %s: %s\nhint: %s\n", p.Object, p.What, p.Hint)
	}
	_, err = fmt.Fprintf(w, "%snote: the release notes list the changes since %s that affect scripts and manual work\n", text, h.Version)
	return err
}

// newlyInvalid returns what this release's validators report about objects that the running release has no such problem with.
func newlyInvalid(c *cib.CIB, running *api.Status) []api.Problem {
	review := parameters.New(builtin.Registry(builtin.Config{}), nil, nodeapi.NewServer(http.NotFoundHandler()))
	found := slices.Concat(review.Problems(&c.Configuration), server.InvalidReferences(&cib.Configuration{}, &c.Configuration))
	return slices.DeleteFunc(found, func(p api.Problem) bool {
		return slices.ContainsFunc(running.Problems, func(known api.Problem) bool { return known.Name == p.Name && known.Object == p.Object })
	})
}

// agentChanges are the upgrade notes that concern every resource of an agent, or of a class that ends with a colon.
var agentChanges = []struct{ agent, what, hint string }{
	{
		"stonith:", "a device that reports an online node as off, or identifies another machine, no longer fences that node",
		"run `paceline fence test NODE` for each node, before and after the upgrade, and correct the devices that fail",
	},
	{
		"systemd:", "a node now stops a managed unit that was started outside the cluster",
		"use maintenance to run a unit by hand; after the upgrade, `paceline doctor` shows how to prevent such starts",
	},
	{
		"ocf:paceline:mount", "a stop now kills processes that use the mount after half of its timeout, instead of 2 s",
		"lower the stop timeout if a process that ignores SIGTERM, such as a login shell, must not delay a switchover",
	},
	{
		"ocf:paceline:job", "a stop now kills a running job after four fifths of its timeout, instead of 10 s",
		"lower the stop timeout if a job that ignores SIGTERM must not delay a switchover",
	},
	{
		"ocf:paceline:postgres", "replicas reconnect once during the upgrade, and a switchover that would lose a failover slot needs confirmation",
		"add --yes to scripts that may lose such a slot; a forced quorum or a restore can now need accept-loss, as `paceline status` then explains",
	},
	{
		"ocf:paceline:balancer", "a firewall reload while the daemon is stopped now interrupts load balancing until the daemon starts",
		"do not reload the firewall during an upgrade; if you saved it with `nft list ruleset`, save it again afterwards",
	},
}

// changedBehavior returns the upgrade notes that apply to a valid configuration.
func changedBehavior(c *cib.CIB, running *api.Status) (out []api.Problem) {
	add := func(objects []string, what, hint string) {
		if len(objects) > 0 {
			out = append(out, api.Problem{Object: strings.Join(objects, ", "), What: what, Hint: hint})
		}
	}
	s := settings.Of(&c.Configuration)
	having := func(match func(*cib.Resource) bool) (ids []string) {
		for _, r := range c.Primitives() {
			if match(r) {
				ids = append(ids, r.ID)
			}
		}
		return ids
	}
	for _, change := range agentChanges {
		add(having(func(r *cib.Resource) bool {
			return s.Agent(r).String() == change.agent || s.Agent(r).Class+":" == change.agent
		}), change.what, change.hint)
	}
	add(having(func(r *cib.Resource) bool { return strings.HasPrefix(s.Params(r)["env"], "secret:") }),
		"the secret in env is now read like systemd's EnvironmentFile: a backslash at the end of a line continues it, and A=x -Db=c is one variable",
		"put each variable on its own line, and quote values that contain quotes, backslashes or spaces; restart a process whose secret has changed since its start")
	if pair := settings.PairOf(c); pair.Active() && len(c.Configuration.Nodes) > 2 {
		add(pair.IDs(), "safe-to-duplicate was ignored with more than two nodes, and now lets a node without quorum run the resource",
			"remove safe-to-duplicate if the resource must never run on both sides of a network partition")
	}
	if running.Quorum.Total == 2 && running.Fencing.Enabled {
		add([]string{"two-node mode"}, "without fencing delays, failover from the coordinator waits at least 5 s instead of 0.5 s, unless a device reports it as off",
			"add a witness to avoid the wait")
	}
	return out
}
