package fencing

import (
	"fmt"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// oldSBD installs stand-ins: a fence_sbd that always succeeds, as the real one does without a reader, and a process with the watcher's title.
const oldSBD = `mkdir /tmp/sbin; printf '#!/bin/sh\nexec /lab/bin/fence_lab "$@"\n' >/tmp/sbin/fence_sbd; chmod +x /tmp/sbin/fence_sbd
mount -t overlay overlay -o lowerdir=/tmp/sbin:/usr/sbin /usr/sbin
cp /bin/sleep /tmp/sbd; setsid bash -c 'echo $$ >/run/sbd.pid; exec -a "sbd: watcher: /dev/sdb" /tmp/sbd 1000' </dev/null >/dev/null 2>&1 &
until pgrep -x sbd; do sleep 0.1; done`

// A test through fence_sbd fails as soon as sbd has stopped, and no longer counts after the device is replaced.
func TestFenceTestAfterSBDStopped(t *testing.T) {
	labtest.NeedPrograms(t, "mount", "setsid", "pgrep")
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	sh := func(node, line string) {
		t.Helper()
		_, err := c.Node(node).Exec(t.Context(), "sh", "-ec", line)
		must(t, err)
	}
	for _, n := range c.Nodes() {
		sh(n.Name, oldSBD)
	}
	const hosts = ` params pcmk_host_list="node1 node2 node3"`
	must(t, c.Load(t.Context(), "property stonith-enabled=true\nprimitive old stonith:fence_sbd"+hosts))
	sh("node2", "paceline fence test node2; kill $(cat /run/sbd.pid); while pgrep -f '^sbd: '; do sleep 0.1; done")
	if out, err := c.Run(t.Context(), "node2", "fence", "test", "node2"); err == nil || !strings.Contains(out, "needs the sbd daemon") {
		t.Fatalf("the test without sbd: %v\n%s", err, out)
	}
	must(t, c.Load(t.Context(), "primitive power stonith:fence_lab"+hosts))
	sh("node1", "paceline resource stop old --yes; paceline configure delete old --yes")
	await(t, c, "all nodes to be fenceable", func(s *api.Status) bool {
		problems := fmt.Sprint(s.Problems)
		return len(s.Fencing.Devices) == 1 && !strings.Contains(problems, "node-not-fenceable") && !strings.Contains(problems, "fencing-test-failed")
	})
}

// A node that is lost cannot report that it has no sbd, so every node must have done so before fence_sbd is added. The fourth has no vote.
func TestNodesReportAMissingSBDInAdvance(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 4)})
	client, err := c.API("node1")
	must(t, err)
	for _, n := range c.Nodes() {
		await(t, c, "the report of "+n.Name, func(*api.Status) bool {
			reply, err := client.Attributes(t.Context(), api.Attribute{Scope: api.ScopeTransient, Node: n.Name, Name: cib.SoftwareAttribute})
			return err == nil && strings.Contains(fmt.Sprint(reply.Attributes), "sbd=absent")
		})
	}
}
