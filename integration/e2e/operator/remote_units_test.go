package operator

import (
	"testing"
	"time"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// Only the cluster starts a unit on a remote node, also after a boot. After a restore, the node joins the new cluster.
func TestRemoteUnitThroughDailyOperations(t *testing.T) {
	suite.Need(t, "daily")
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{"app.service": "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=lab.target\n"}
	c, err := cluster.Boot(t.Context(), cluster.Options{Lab: o, Bin: binaries(t), Profile: "wan"})
	must(t, err)
	cleanUp(t, c)
	on := func(node, script string) string { t.Helper(); return shell(t, c, node, script) }
	const (
		refused     = "systemctl start app; [ $(systemctl show -P ActiveState app) = inactive ]"
		allowed     = "systemctl start app; systemctl is-active app; systemctl stop app"
		bootGuarded = "until [ -s /etc/systemd/system/app.service.d/49-paceline-boot.conf ]; do sleep 0.1; done"
	)
	far := c.Node("node3")
	on("node1", "paceline cluster init --profile wan --address "+c.Node("node1").Addr.String())
	on("node3", "paceline cluster join "+on("node1", "paceline node token node3 2>/dev/null"))
	on("node1", `paceline configure load update - --yes --wait <<<'property stonith-enabled=false
primitive node3 ocf:pacemaker:remote params server=`+far.Addr.String()+` op monitor interval=10s
primitive app systemd:app meta cluster-start-only=true op monitor interval=10s
location away app -100: node3'; `+withPassphrase+"paceline cluster backup /lab/shared/backup")
	on("node3", awaitGate+";"+refused)
	on("node1", "paceline resource maintenance app on --wait")
	on("node3", awaitNoGate+";"+allowed)
	on("node1", "paceline resource maintenance app off --wait; paceline resource meta app set cluster-start-only false --wait")
	on("node3", "while [ -e /etc/systemd/system/app.service.d ]; do sleep 0.1; done;"+awaitNoGate+"; systemctl start app; while systemctl is-active app; do sleep 0.1; done")
	on("node1", "paceline resource meta app set cluster-start-only true --wait;"+bootGuarded)
	on("node3", bootGuarded+"; systemctl enable app; paceline cluster join "+on("node1", "paceline node token node3 2>/dev/null")+" 2>&1 | grep 'of cluster'")

	must(t, c.Node("node1").Kill())
	on("node3", "systemctl --no-block poweroff")
	for end := time.Now().Add(storyMax); far.On(); time.Sleep(100 * time.Millisecond) {
		if _, err := far.Exec(t.Context(), "true"); err != nil {
			break // its first process has exited
		}
		if time.Now().After(end) {
			t.Fatal("node3 has not shut down")
		}
	}
	must(t, far.Kill())
	must(t, far.Boot(t.Context()))
	on("node3", refused)

	on("node2", "paceline cluster init --profile wan --address "+c.Node("node2").Addr.String()+";"+
		withPassphrase+`paceline cluster restore /lab/shared/backup --yes 2>&1 | grep 'node3 must join again'
		until paceline status | grep 'paceline node token node3'; do sleep 0.5; done`)
	on("node3", "paceline cluster join "+on("node2", "paceline node token node3 2>/dev/null"))
	on("node2", "paceline resource cleanup node3")
	on("node3", awaitGate+";"+refused)
	on("node2", "paceline resource move app node3 --stay --wait")
	on("node3", "systemctl is-active app; systemctl stop pacelined; [ ! -e /etc/systemd/system/app.service.d ];"+allowed)
}
