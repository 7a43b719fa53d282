package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/executor"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/resources"
)

// withRemotes makes a cluster of the first nodes of a lab; the last ones belong to none yet.
func withRemotes(t *testing.T, members, remotes int) *cluster.Cluster {
	t.Helper()
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: binaries(t), Lab: storyLab(t, members+remotes)})
	must(t, err)
	cleanUp(t, c)
	says(t, c, "node1", append([]string{"cluster", "init", "--name", "demo"}, c.Node("node1").AddressArgs()...))
	for _, n := range c.Nodes()[1:members] {
		must(t, c.Join(t.Context(), n.Name))
	}
	return c
}

// becomesRemote makes a lab's node a remote node, by a token of the first member.
func becomesRemote(t *testing.T, c *cluster.Cluster, node string) {
	t.Helper()
	token := says(t, c, "node1", []string{"node", "token", node})
	says(t, c, node, []string{"cluster", "join", strings.TrimSpace(token)}, "this machine is remote node "+node)
}

// sleeper returns the process of the service web on a node, 0 if there is none.
func sleeper(t *testing.T, n *lab.Node) int {
	t.Helper()
	list, err := n.Processes()
	must(t, err)
	for _, p := range list {
		if len(p.Args) == 2 && p.Args[1] == "100000" {
			return p.PID
		}
	}
	return 0
}

// A machine becomes a remote node and runs services, promoted ones, too. They go on through a restart of its daemon, a cut of the link to the member
// that is connected to it, and the loss of that member. When its own power is cut it is fenced, and they go on elsewhere; when it is back, they return.
func TestRemoteNodes(t *testing.T) {
	c := withRemotes(t, 3, 1)
	must(t, c.PutAgent("state", labtest.StateAgent))
	far := c.Node("node4")
	must(t, c.Load(t.Context(), fmt.Sprintf(`property stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3 node4"
primitive node4 ocf:pacemaker:remote params server=%s op monitor interval=10s op start timeout=60s
primitive web ocf:paceline:process params command=/bin/sleep args=100000 op monitor interval=10s
location web-there web 1000: node4
primitive replica ocf:lab:state op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone replicas replica meta promotable=true
location first-there replicas rule $role=Promoted 100: #uname eq node4
`, far.Addr)))
	await(t, c, "web to run on a member, as nothing is on the machine yet", func(s *api.Status) bool {
		w := cluster.Where(s, "web")
		return w != "" && w != "node4" && cluster.Quiet(s)
	})
	says(t, c, "node1", []string{"status"}, "paceline node token node4")
	if events := c.Switch().Events(); slices.ContainsFunc(events, func(e lab.PowerEvent) bool { return e.Node == far.Name && e.By != "" }) {
		t.Errorf("a machine was fenced that was no remote node yet: %+v", events)
	}
	becomesRemote(t, c, far.Name)
	says(t, c, "node1", []string{"resource", "cleanup", "node4"})
	there := func(s *api.Status) bool {
		p := promoted(s, "replicas")
		return cluster.Where(s, "web") == "node4" && len(p) == 1 && p[0] == "node4" && cluster.Quiet(s)
	}
	s := await(t, c, "all to run on the remote node", there)
	pid := sleeper(t, far)

	must(t, c.KillDaemon(t.Context(), far.Name))
	must(t, c.StartDaemon(t.Context(), far.Name))
	holder := cluster.Where(s, "node4")
	must(t, c.Cut(lab.Between([]string{holder}, []string{far.Name})...))
	await(t, c, "the connection to go through another member", func(s *api.Status) bool {
		return there(s) && slices.ContainsFunc(s.Problems, func(p api.Problem) bool {
			return strings.Contains(p.What, "this cluster node cannot reach it directly: it is connected through node")
		})
	})
	must(t, c.Heal())
	must(t, c.Node(holder).Kill())
	s = await(t, c, "another member to be connected", func(s *api.Status) bool {
		w := cluster.Where(s, "node4")
		return w != "" && w != holder && there(s)
	})
	if now := sleeper(t, far); now != pid {
		t.Errorf("web was process %d on the remote node and is %d: neither its daemon nor a member may touch it", pid, now)
	}
	if out, err := far.Exec(t.Context(), "paceline", "status"); err != nil || !strings.Contains(out, "node4") {
		t.Errorf("the remote node cannot ask for the status: %v\n%s", err, out)
	}
	if out, err := far.Exec(t.Context(), "paceline", "cluster", "leave", "--yes"); err == nil || !strings.Contains(out, "add the name node4") {
		t.Errorf("the hint would remove the member that it is followed on: %v\n%s", err, out)
	}
	member := c.Node(cluster.Where(s, "node4"))
	if out, err := member.Exec(t.Context(), "paceline", "cluster", "leave", "node4", "--yes"); err == nil || !strings.Contains(out, "delete its resource") {
		t.Errorf("the hint does not say how to remove a remote node: %v\n%s", err, out)
	}

	cut := time.Now()
	must(t, far.Kill())
	await(t, c, "web to run on a member", func(s *api.Status) bool {
		w := cluster.Where(s, "web")
		return w != "" && w != "node4" && len(promoted(s, "replicas")) == 1
	})
	t.Logf("web runs elsewhere %v after the power cut", time.Since(cut).Round(time.Millisecond))
	if !slices.ContainsFunc(c.Switch().Events(), func(e lab.PowerEvent) bool {
		return e.Node == "node4" && e.Time.After(cut) && strings.Contains(e.By, "node")
	}) {
		t.Errorf("the remote node was not fenced: %+v", c.Switch().Events())
	}
	must(t, far.Boot(t.Context()))
	await(t, c, "all to be back on the remote node", there)
}

// A remote node follows a change of the cluster's key, and shows its traces. When its link is cut, and nobody can fence it, it has stopped its service by
// itself before that starts elsewhere: the journals of both say so.
func TestRemoteNodeIsCutOff(t *testing.T) {
	c := withRemotes(t, 1, 1)
	must(t, c.PutAgent("state", labtest.StateAgent))
	becomesRemote(t, c, "node2")
	must(t, c.Load(t.Context(), fmt.Sprintf(`property stonith-enabled=false
primitive node2 ocf:pacemaker:remote params server=%s op monitor interval=10s
primitive web ocf:lab:state params trace_ra=1 password=open-sesame op monitor interval=10s
location web-there web 1000: node2
`, c.Node("node2").Addr)))
	there := func(s *api.Status) bool { return cluster.Where(s, "web") == "node2" && cluster.Quiet(s) }
	await(t, c, "web to run on the remote node", there)
	says(t, c, "node1", []string{"cluster", "rotate-key"})
	if out := says(t, c, "node1", []string{"resource", "traces", "web"}, "node2"); strings.Contains(out, "no answer") { // by a new call, with the new key
		t.Errorf("the remote node shows no traces:\n%s", out)
	}
	if out := says(t, c, "node1", []string{"resource", "traces", "web", "last"}, "+ state="); strings.Contains(out, "open-sesame") {
		t.Errorf("a trace has the password:\n%s", out)
	}
	await(t, c, "web to run there still", there)

	cut := time.Now()
	must(t, c.Cut(lab.Between([]string{"node1"}, []string{"node2"})...))
	since := func(node string, kind executor.Kind, operation string) (after time.Duration) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*storyMax)
		defer cancel()
		must(t, c.AwaitJournal(ctx, node, "the "+operation+" of web", func(entries []executor.Entry) bool {
			return slices.ContainsFunc(entries, func(e executor.Entry) bool {
				after = time.UnixMilli(e.WallMS).Sub(cut).Round(time.Millisecond)
				return after > 0 && e.Kind == kind && e.Resource == "web" && e.Operation == operation
			})
		}))
		return after
	}
	stopped, started := since("node2", executor.KindEnd, resources.Stop), since("node1", executor.KindBegin, resources.Start)
	t.Logf("web has stopped on the remote node %v after the cut, and starts on the member after %v", stopped, started)
	if started <= stopped {
		t.Error("web ran twice")
	}
}
