package resources

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// keeper is a promotable agent that does nothing without its parameter: its service is a file of that name, which holds what a
// monitor answers. Notifications take long enough for monitors to become due meanwhile.
const keeper = `#!/bin/sh
[ "$1" = meta-data ] || [ -n "$OCF_RESKEY_file" ] || { echo "ocf-exit-reason:parameter file is required" >&2; exit 6; }
case $1 in
start) crm_master -l reboot -v 5; echo 0 >$OCF_RESKEY_file;;
stop) [ ! -e $OCF_RESKEY_file ] || [ $(cat $OCF_RESKEY_file) = 0 ] || { echo "ocf-exit-reason:it is promoted" >&2; exit 1; }
	rm -f $OCF_RESKEY_file;;
promote) echo 8 >$OCF_RESKEY_file;;
demote) echo 0 >$OCF_RESKEY_file;;
notify) sleep 1;;
monitor) [ -e $OCF_RESKEY_file ] || exit 7; exit $(cat $OCF_RESKEY_file);;
*) exit 3;;
esac
exit 0
`

// What runs is stopped with what it was started with, whatever has become of its definition and of the daemon since: nothing is left
// behind, and nothing fails.
func TestStoppedAsStarted(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 1)})
	must(t, c.PutAgent("keeper", keeper))
	must(t, c.Load(t.Context(), `property stonith-enabled=false
primitive changed ocf:paceline:vip params ip=10.77.0.150 cidr_netmask=24
primitive renamed ocf:paceline:vip params ip=10.77.0.152 cidr_netmask=24
primitive removed ocf:paceline:mount params device=none directory=/var/removed fstype=tmpfs
primitive other ocf:paceline:mount params device=none directory=/var/other fstype=tmpfs
primitive db ocf:lab:keeper params file=/run/db op monitor interval=500ms role=Promoted op monitor interval=10s role=Unpromoted
clone dbs db meta promotable=true notify=true
`))
	await(t, c, "the database to be promoted", func(s *api.Status) bool { return len(promoted(s, "dbs")) == 1 && cluster.Quiet(s) })
	node := c.Node("node1")
	there := func() string {
		t.Helper()
		out, err := node.Exec(t.Context(), "sh", "-c",
			`{ grep -o '10\.77\.0\.15[0-9]' /proc/net/fib_trie | sort -u; grep -oE '/var/(removed|other)' /proc/mounts; ls /run/db 2>/dev/null; } | sort`)
		must(t, err)
		return strings.Join(strings.Fields(out), " ")
	}
	if got, want := there(), "/run/db /var/other /var/removed 10.77.0.150 10.77.0.152"; got != want {
		t.Fatalf("started is %q, not %q", got, want)
	}
	must(t, c.KillDaemon(t.Context(), "node1"))
	must(t, c.StartDaemon(t.Context(), "node1"))
	await(t, c, "the daemon to be back", func(s *api.Status) bool { return len(promoted(s, "dbs")) == 1 && cluster.Quiet(s) })
	_, err := c.RunInput(t.Context(), "node1", `property stonith-enabled=false
primitive changed ocf:paceline:vip params ip=10.77.0.151 cidr_netmask=24
primitive heir ocf:paceline:vip params ip=10.77.0.152 cidr_netmask=24
primitive other ocf:paceline:vip params ip=10.77.0.153 cidr_netmask=24
`, "--yes", "configure", "apply", "-", "--wait=60s")
	must(t, err)
	s := await(t, c, "rest", cluster.Quiet)
	if got, want := there(), "10.77.0.151 10.77.0.152 10.77.0.153"; got != want {
		t.Errorf("after the change there is %q, not %q", got, want)
	}
	for _, f := range s.Failures {
		t.Errorf("%s of %s failed: %s", f.Operation, f.Resource, f.Reason)
	}
	audit(t, c)
}
