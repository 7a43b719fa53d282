package frontends

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

const (
	ourTools = "/run/paceline/tools"
	// gapMax is how long a hand-over may leave failures without recovery.
	gapMax = 10 * time.Second
)

// manual returns the commands in the how-to: the dry run, creating, joining, the take-over and the give-back.
func manual(t *testing.T) (dryRun, create, join, takeOver, giveBack string) {
	page, err := os.ReadFile("../../../docs/how-to/from-pacemaker.md")
	labtest.Must(t, err)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 5 {
		t.Fatalf("the how-to has %d blocks of commands, want 5", len(blocks))
	}
	return blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1], blocks[4][1]
}

// adopt forms paceline's cluster. It runs each command twice, as after an interruption.
func (c oldCluster) adopt() {
	_, create, join, _, _ := manual(c.t)
	c.sh("node2", create)
	for _, m := range regexp.MustCompile(`On (node.).*\n\n  paceline cluster adopt (\S+)`).FindAllStringSubmatch(c.sh("node2", create), -1) {
		line := strings.Replace(join, "TOKEN", m[2], 1)
		c.sh(m[1], line+" && "+line)
	}
	labtest.Await(c.t, c.Cluster, "three voters", func(s *api.Status) bool { return s.Counts.Online == 3 && s.Quorum.Total == 3 })
}

// killing runs the command $1, and kills it when it announces the phase $2.
const killing = `rm -f /tmp/progress; mkfifo /tmp/progress; $1 2>/tmp/progress & pid=$!
while read -r line; do [ "$line" != "phase $2" ] || kill -9 $pid; echo "$(date +%T.%2N) $line"; done </tmp/progress; wait $pid`

// everywhere runs a command on all nodes at once, and kills it at a phase, if any. All outputs must contain want.
func (c oldCluster) everywhere(line, killAt, want string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	for _, n := range c.Nodes() {
		wg.Go(func() {
			out, err := n.Exec(ctx, "sh", "-c", killing, "killing", line, killAt)
			if !strings.Contains(out, want) || (err == nil) != strings.Contains(want, "manages") {
				c.t.Errorf("%s on %s: want %q (failed: %v):\n%s", line, n.Name, want, err != nil, out)
				cancel()
			} else if n.Name == "node1" {
				c.t.Logf("%s on node1:\n%s", line, out)
			}
		})
	}
	if wg.Wait(); c.t.Failed() {
		c.t.FailNow()
	}
}

func (c oldCluster) expectServices(want string) {
	c.t.Helper()
	if got := c.services(); got != want {
		c.t.Fatalf("the processes have changed:\n%s, were\n%s", got, want)
	}
}

// handOver runs a command on all nodes, and checks that it is quick and restarts nothing.
func (c oldCluster) handOver(line, want, tools string) {
	c.t.Helper()
	before, stop := c.services(), c.watch()
	c.everywhere(line, "", want)
	c.awaitWhole(tools)
	gap := stop()
	c.expectServices(before)
	c.t.Logf("%s: %.1f s without recovery; unchanged: %s", line, gap.Seconds(), before)
	if gap > gapMax {
		c.t.Errorf("%s left the cluster without recovery for %v, want at most %v", line, gap, gapMax)
	}
}

func TestAdoption(t *testing.T) {
	c := startPacemaker(t)
	dryRun, _, _, takeOver, giveBack := manual(t)
	report := c.sh(strings.TrimSpace(c.sh("node1", "crmadmin -Dq 2>&1")), dryRun)
	t.Log(report)
	same := regexp.MustCompile(`for ([1-9]\d*) of (\d+) saved`).FindStringSubmatch(report)
	if same == nil || strings.Contains(report, "could not be replayed") || !strings.Contains(report, "ticket north: grant") || strings.Contains(report, "Needs a decision") {
		t.Error("the dry run must replay the inputs, and need no decision")
	}
	if !regexp.MustCompile(`(?s)REGION.*SITE.*Does not carry over.*logging.to_syslog.*PCMK_debug.*site.conf`).MatchString(report) {
		t.Error("the dry run must list the environment, and the settings that are not used")
	}
	c.adopt()
	c.handOver(takeOver, "paceline manages", ourTools)
	c.await("node1", "PATH="+ourTools+":$PATH; crm_node -l; corosync-cmapctl nodelist; paceline configure show; paceline status", "11 node1", "5 node2",
		`nodelist.node.2.name \(str\) = node3`, "node-timeout=10230ms", "rack=7", `Protected:\s+yes`)
	labtest.NotFenced(t, c.Cluster)

	stop := c.watch()
	labtest.Must(t, c.Node("node1").Kill())
	labtest.Await(t, c.Cluster, "the group to fail over", func(s *api.Status) bool { return cluster.Together(s, "ip", "web") == "node2" })
	c.awaitWhole(ourTools) // fencing powers the node on again
	stop()
	c.await("node1", "systemctl is-active pacemaker corosync; true", "^inactive\ninactive\n$")

	c.sh("node1", "paceline node attribute node3 set rack 9 && paceline configure primitive own ocf:paceline:process params command=true meta target-role=Stopped")
	if out, err := c.Node("node1").Exec(t.Context(), "sh", "-c", giveBack); err == nil || !strings.Contains(out, "own uses ocf:paceline:process") {
		t.Fatalf("a give-back with an agent of paceline: %v\n%s", err, out)
	}
	c.sh("node1", "paceline configure delete own --wait")
	c.handOver(giveBack, "Pacemaker manages", "/usr/sbin")
	c.await("node3", "cibadmin -Q; systemctl is-active pacelined; true", `(?s)<node id="8" uname="node3".*name="rack" value="9"`, `value="lrm://"`, "\ninactive\n$")
	c.await("node2", "kill $(cat /run/batch.pid)")
	c.await("node2", "crm_failcount -G -r batch -N node2 && kill -0 $(cat /run/batch.pid)", "value=1")

	for _, n := range c.Nodes() {
		c.sh(n.Name, "systemctl enable --now pacelined")
	}
	c.await("node1", "paceline status", "3 online", "run `paceline cluster adopt --take-over`")
	c.awaitWhole("/usr/sbin")
	c.handOver(takeOver, "paceline manages", ourTools)
}

// Each phase is interrupted on all nodes, and node3 then loses power and boots.
func TestAdoptionInterrupted(t *testing.T) {
	c := startPacemaker(t)
	_, _, _, takeOver, giveBack := manual(t)
	before, stop := c.services(), c.watch()
	c.adopt()
	interrupt := func(line, phase string) {
		t.Helper()
		c.everywhere(line, phase, "phase "+phase+"\n")
		labtest.Must(t, c.Node("node3").Kill())
		// A lab node boots within the token timeout. Pacemaker can then prefer that node's CIB, which has no tickets.
		c.await("node2", "! systemctl is-active -q pacemaker || crm_node -l | grep -q 'node3 lost'")
		if err := c.Node("node3").Boot(t.Context()); err != nil && !c.Node("node3").On() { // fencing may have been faster
			t.Fatal(err)
		}
		c.await("node3", "paceline cluster wait_for_startup 5 && ! systemctl list-jobs | grep -q service")
		c.await("node2", "! systemctl is-active -q pacemaker || crm_mon -1 | grep -q 'Online: . node1 node2 node3'")
		c.expectServices(before)
	}

	c.everywhere(takeOver, "verifying", "phase verifying\n")
	// As if one node had got that far. Nothing then restarts the ping instance of node3, so paceline would have to.
	c.sh("node1", "crm_attribute -n maintenance-mode -v true")
	interrupt(takeOver, "verifying")
	interrupt(takeOver, "resuming")
	c.await("node1", "paceline configure show", "paceline plans the start of ping on node3")
	c.everywhere(takeOver, "joined", "phase joined\n")
	c.awaitWhole("/usr/sbin")
	for _, phase := range []string{"stopping-pacemaker", "stopping-corosync", "adopted"} {
		interrupt(takeOver, phase)
	}
	c.awaitWhole(ourTools)
	c.everywhere(takeOver, "", "paceline manages")

	for _, phase := range []string{"starting-corosync", "starting-pacemaker"} {
		interrupt(giveBack, phase)
		c.awaitWhole(ourTools)
	}
	interrupt(giveBack, "exporting")
	c.everywhere(giveBack, "", "canceled: Pacemaker plans the start of ping on node3")
	c.awaitWhole(ourTools)
	for _, phase := range []string{"releasing", "returned"} {
		interrupt(giveBack, phase)
	}
	c.everywhere(giveBack, "", "Pacemaker manages")
	c.everywhere(giveBack, "", "Pacemaker manages")
	c.awaitWhole("/usr/sbin")
	stop()
	c.expectServices(before)
}

// A take-over needs a daemon that starts at boot. A give-back keeps a change that only the last running Pacemaker has.
func TestAdoptionRefusals(t *testing.T) {
	c := startPacemaker(t)
	_, _, _, takeOver, giveBack := manual(t)
	c.adopt()
	refused := func(node, line, want string) {
		t.Helper()
		if out, err := c.Node(node).Exec(t.Context(), "sh", "-c", "timeout 60 "+line); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%s on %s: %v, want %q:\n%s", line, node, err, want, out)
		}
	}
	c.sh("node2", "systemctl disable pacelined")
	refused("node2", takeOver, "pacelined is not enabled")
	c.sh("node2", "systemctl enable pacelined")

	c.everywhere(takeOver, "stopping-pacemaker", "phase stopping-pacemaker\n")
	c.sh("node1", "systemctl stop pacemaker")
	c.sh("node2", "systemctl start pacemaker")
	c.await("node2", "crm_attribute -t crm_config -n batch-limit -v 7 && grep -c batch-limit /var/lib/pacemaker/cib/cib.xml")
	c.sh("node1", "timeout 10 "+giveBack+"; true")
	c.await("node1", "paceline configure show", "starting-corosync")
	refused("node2", giveBack, "Pacemaker was changed after paceline had imported it")
}
