package labtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// RecordingAgent logs its operations with its parameters. A change of level needs a reload, one of port a restart.
const RecordingAgent = `#!/bin/sh
run=/run/diary-$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) cat <<END
<?xml version="1.0"?>
<resource-agent name="diary" version="1"><version>1.1</version><longdesc lang="en">x</longdesc><shortdesc lang="en">x</shortdesc>
<parameters><parameter name="port"><content type="string"/></parameter>
<parameter name="level" reloadable="1"><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20"/><action name="stop" timeout="20"/><action name="reload-agent" timeout="20"/>
<action name="monitor" timeout="20" interval="10"/><action name="meta-data" timeout="5"/></actions></resource-agent>
END
exit 0;;
esac
[ "$1" = monitor ] || echo "$1 $OCF_RESKEY_level $OCF_RESKEY_port" >>/var/lib/diary
case $1 in
start) touch $run;;
stop) rm -f $run;;
monitor) [ -e $run ] || exit 7;;
reload-agent) [ "$OCF_RESKEY_level" != bad ] || { echo "ocf-exit-reason:level bad is not for me" >&2; exit 1; };;
*) exit 3;;
esac
exit 0
`

// StateAgent keeps its role in a file. Like the OCF agents that use the usual shell functions, it sets its promotion score
// with crm_master, and traces itself on request.
const StateAgent = `#!/bin/sh
[ -z "$OCF_TRACE_RA" ] || set -x
: "$OCF_RESKEY_password"
state=/run/state-${OCF_RESOURCE_INSTANCE%:*}
score() { [ -z "$OCF_RESKEY_CRM_meta_promoted_max" ] || crm_master -l reboot "$@"; }
case $1 in
start|demote) echo 0 >$state; score -v 5;;
promote) echo 8 >$state; score -v 10;;
stop) rm -f $state; score -D;;
monitor) [ -e $state ] || exit 7; exit $(cat $state);;
*) exit 3;;
esac
exit 0
`

// NeedPrograms skips a test unless the programs are installed.
func NeedPrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s, which make test-all installs", program)
		}
	}
}

// ClusterWithSpares forms a cluster of a lab's first three nodes; the others can join later.
func ClusterWithSpares(t *testing.T, nodes int) *cluster.Cluster {
	t.Helper()
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: Binaries(t), Lab: StoryLab(t, nodes)})
	if err != nil {
		t.Fatal(err)
	}
	CleanUp(t, c)
	if _, err := c.Run(t.Context(), "node1", "cluster", "init", "--name", "first", "--address", c.Node("node1").Addr.String()); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"node2", "node3"} {
		Must(t, c.Join(t.Context(), n))
	}
	Await(t, c, "three nodes to be online, and to have their votes", func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && s.Quorum.Total == 3
	})
	return c
}

func JoinToken(t *testing.T, c *cluster.Cluster, node string) string {
	t.Helper()
	out, err := c.Run(t.Context(), node, "cluster", "token")
	Must(t, err)
	return strings.TrimSpace(out)
}

// FailureText joins a resource's failures and problems in a status.
func FailureText(s *api.Status, resource string) string {
	var words []string
	for _, f := range s.Failures {
		if f.Resource == resource {
			words = append(words, f.Operation, f.Status, f.RCText, f.Reason)
		}
	}
	for _, p := range s.Problems {
		if p.Object == resource || strings.Contains(p.What, resource) {
			words = append(words, p.What)
		}
	}
	return strings.Join(words, " ")
}

// ThreeNodesUp reports whether all three nodes are online and the shop is open.
func ThreeNodesUp(s *api.Status) bool {
	return cluster.Online(s, "node1", "node2", "node3") && s.Quorum.Total == 3 && Open(s)
}

// ExpectOutput runs a command on a node and returns its output, which must contain the words.
func ExpectOutput(t *testing.T, c *cluster.Cluster, node string, args []string, words ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), StoryMax)
	defer cancel()
	out, err := c.Run(ctx, node, args...)
	if err != nil {
		t.Fatalf("paceline %v on %s: %v", args, node, err)
	}
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("paceline %v on %s does not say %q:\n%s", args, node, w, out)
		}
	}
	return out
}

// NeedAgent skips a test whose agent is not installed.
func NeedAgent(t *testing.T, provider, kind, pkg string) {
	t.Helper()
	if _, err := os.Stat("/usr/lib/ocf/resource.d/" + provider + "/" + kind); err != nil {
		t.Skipf("needs ocf:%s:%s of the package %s", provider, kind, pkg)
	}
}

// Promoted lists the nodes on which instances of a clone are promoted.
func Promoted(s *api.Status, clone string) []string {
	r := cluster.Find(s.Resources, clone)
	if r == nil {
		return nil
	}
	var out []string
	for _, k := range r.Children {
		for _, in := range k.Instances {
			if in.Role == "Promoted" {
				out = append(out, in.Node)
			}
		}
	}
	return out
}

// Services lists the service processes on all nodes, with their PIDs.
func Services(t *testing.T, c *cluster.Cluster) string {
	t.Helper()
	var b strings.Builder
	for _, n := range c.Nodes() {
		list, err := n.Processes()
		Must(t, err)
		for _, p := range list {
			if line := fmt.Sprint(p); strings.Contains(line, "sleep") {
				fmt.Fprintf(&b, "%s: %v\n", n.Name, line)
			}
		}
	}
	return b.String()
}

// Commit makes a configuration change that Committed can find: an attribute of node1.
func Commit(ctx context.Context, c *cluster.Cluster, name string) error {
	return CommitOn(ctx, c, c.Nodes(), name)
}

// CommitOn is Commit through one of the given nodes.
func CommitOn(ctx context.Context, c *cluster.Cluster, nodes []*lab.Node, name string) error {
	var last error
	for _, n := range nodes {
		client, err := c.API(n.Name)
		if err != nil {
			continue
		}
		attribute, bulk, _ := strings.Cut(name, "=") // what follows makes the commit large
		value := "yes" + bulk
		_, last = client.Change(ctx, api.ChangeRequest{Change: &cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: "node1", Name: attribute, Value: &value}}, Message: name})
		if last == nil {
			return nil
		}
	}
	return fmt.Errorf("commit %s: %w", name, last)
}

// Committed checks that a node has the named changes.
func Committed(ctx context.Context, c *cluster.Cluster, node string, names ...string) error {
	out, err := c.Run(ctx, node, "configure", "xml")
	if err != nil {
		return err
	}
	for _, name := range names {
		if !strings.Contains(out, `"`+name+`"`) {
			return fmt.Errorf("the acknowledged change %s is lost on %s", name, node)
		}
	}
	return nil
}

func Incarnation(s *api.Status, node string) string {
	for _, n := range s.Nodes {
		if n.Name == node {
			return n.Incarnation
		}
	}
	return ""
}

// RestartDaemon kills a node's daemon, starts it again, and returns when the new one is online. Until the coordinator notices the
// restart, it reports the old one as online.
func RestartDaemon(t *testing.T, c *cluster.Cluster, node string) {
	t.Helper()
	was := Incarnation(Await(t, c, node+" to be online", func(s *api.Status) bool { return cluster.Online(s, node) }), node)
	Must(t, c.KillDaemon(t.Context(), node))
	Must(t, c.StartDaemon(t.Context(), node))
	Await(t, c, "the new daemon of "+node, func(s *api.Status) bool { return cluster.Online(s, node) && Incarnation(s, node) != was })
}

// NotFenced fails the test if any node was fenced.
func NotFenced(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	for _, e := range c.Switch().Events() {
		if strings.HasPrefix(e.What, "asked:off") || strings.HasPrefix(e.What, "asked:reboot") {
			t.Errorf("%s was fenced by %s", e.Node, e.By)
		}
	}
}

// FencingText joins a status's messages about fencing.
func FencingText(s *api.Status) string {
	words := append([]string(nil), s.Fencing.Blocked...)
	for _, p := range s.Fencing.Pending {
		words = append(words, p.Detail, p.Blocked)
	}
	for _, p := range s.Problems {
		words = append(words, p.What)
	}
	for _, e := range s.Fencing.Last {
		words = append(words, e.Detail)
	}
	return strings.Join(words, "; ")
}
