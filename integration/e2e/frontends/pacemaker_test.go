package frontends

import (
	"context"
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

// daemonAgent runs a process in its manager's cgroup, as most OCF agents do. It can be promoted, and fails with a wrong password
// or without Pacemaker's environment.
const daemonAgent = `#!/bin/sh
name=${OCF_RESOURCE_INSTANCE%:*}
pid=/run/$name.pid promoted=/run/$name.promoted
runs() { [ -s $pid ] && kill -0 "$(cat $pid)" 2>/dev/null; }
score() { [ "$name" != db ] || ${HA_SBIN_DIR:-/usr/sbin}/crm_attribute -l reboot -n master-db "$@"; }
[ "${OCF_RESKEY_password:-hunter2}" = hunter2 ] || exit 6
[ "$1" = meta-data ] || [ "$SITE $REGION" = "north far away" ] || exit 6
case $1 in
meta-data) echo '<?xml version="1.0"?><resource-agent name="daemon" version="1"><version>1.1</version>
<parameters><parameter name="password"><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20"/><action name="stop" timeout="20"/><action name="monitor" timeout="20" interval="10"/>
<action name="promote" timeout="20"/><action name="demote" timeout="20"/><action name="meta-data" timeout="5"/></actions></resource-agent>';;
start) runs || { setsid bash -c "exec -a service-$name sleep 1000000" </dev/null >/dev/null 2>&1 & echo $! >$pid; }; score -v 5;;
stop) ! runs || kill "$(cat $pid)"; rm -f $pid $promoted; score -D; exit 0;;
promote) touch $promoted; score -v 10;;
demote) rm -f $promoted; score -v 5;;
monitor) runs || exit 7; [ ! -e $promoted ] || exit 8;;
validate-all) ;;
*) exit 3;;
esac
`

// pacemakerConfiguration keeps all processes off node3, so that it can be rebooted without changing them. The probe of flag fails
// without its transient attribute.
const pacemakerConfiguration = `<configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="dc-deadtime" value="6s"/></cluster_property_set></crm_config>
<nodes><node id="11" uname="node1"><instance_attributes id="n1"><nvpair id="n1-rack" name="rack" value="7"/></instance_attributes></node>
<node id="5" uname="node2"/><node id="8" uname="node3"/></nodes>
<resources>
<primitive id="power" class="stonith" type="fence_lab"><instance_attributes id="p"><nvpair id="p1" name="pcmk_host_list" value="node1 node2 node3"/></instance_attributes></primitive>
<group id="shop">
<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i"><nvpair id="i1" name="ip" value="` + labtest.VIP + `"/></instance_attributes>
<operations><op id="i2" name="monitor" interval="60s"/></operations></primitive>
<primitive id="web" class="systemd" type="web"><operations><op id="w1" name="monitor" interval="10s"/></operations></primitive></group>
<clone id="db-clone"><meta_attributes id="d"><nvpair id="d1" name="promotable" value="true"/><nvpair id="d2" name="clone-max" value="2"/></meta_attributes>
<primitive id="db" class="ocf" provider="lab" type="daemon"><operations><op id="d3" name="monitor" interval="10s" role="Promoted"/>
<op id="d4" name="monitor" interval="11s" role="Unpromoted"/></operations></primitive></clone>
<clone id="ping-clone"><primitive id="ping" class="ocf" provider="pacemaker" type="ping"><instance_attributes id="g">
<nvpair id="g1" name="host_list" value="client"/><nvpair id="g2" name="attempts" value="1"/><nvpair id="g3" name="dampen" value="2s"/></instance_attributes>
<operations><op id="g4" name="monitor" interval="20s"/></operations></primitive></clone>
<primitive id="batch" class="ocf" provider="lab" type="daemon"><instance_attributes id="b"><nvpair id="b1" name="password" value="lrm://"/></instance_attributes>
<operations><op id="b2" name="monitor" interval="2s"/></operations></primitive>
<primitive id="flag" class="ocf" provider="pacemaker" type="attribute"/>
</resources>
<constraints>
<rsc_location id="no-flag" rsc="flag" node="node3" score="-INFINITY"/>
<rsc_location id="uplink" rsc="shop"><rule id="u" score="-INFINITY" boolean-op="or"><expression id="u1" attribute="pingd" operation="not_defined"/>
<expression id="u2" attribute="pingd" operation="lt" type="integer" value="1"/></rule></rsc_location>
<rsc_location id="shop-home" rsc="shop" node="node1" score="50"/>
<rsc_location id="no-shop" rsc="shop" node="node3" score="-INFINITY"/><rsc_location id="no-db" rsc="db-clone" node="node3" score="-INFINITY"/>
<rsc_location id="licensed" rsc="batch"><rule id="l" score="-INFINITY"><expression id="l1" attribute="license" operation="not_defined"/></rule></rsc_location>
<rsc_ticket id="here" rsc="batch" ticket="north" loss-policy="stop"/>
</constraints>
<rsc_defaults><meta_attributes id="r"><nvpair id="r1" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>
</configuration>`

// oldCluster is Debian's Pacemaker and Corosync on three nodes, each with an unconfigured pacelined.
type oldCluster struct {
	*cluster.Cluster
	t *testing.T
}

func startPacemaker(t *testing.T) oldCluster {
	suite.Need(t, "adoption")
	labtest.NeedPrograms(t, "ping") // for ocf:pacemaker:ping
	c := oldCluster{labtest.BootPacemaker(t, []string{"node1", "node2", "node3"}, map[string]string{
		"/etc/systemd/system/web.service":                    "[Service]\nExecStart=/bin/bash -c 'exec -a service-web sleep 1000000'\n",
		"/etc/systemd/system/pacemaker.service.d/site.conf":  "[Service]\nEnvironment=SITE=north\n",
		"/etc/default/pacemaker":                             "REGION=\"far away\"\nPCMK_debug=no\n",
		"/var/lib/pacemaker/lrm/secrets/batch/password":      "hunter2\n",
		"/var/lib/pacemaker/lrm/secrets/batch/password.sign": fmt.Sprintf("%x\n", md5.Sum([]byte("hunter2"))),
		"/etc/lab-sbin/fence_lab":                            "#!/bin/sh\n[ \"$SITE\" = north ] && exec /lab/bin/fence_lab \"$@\"\n",
	}), t}
	labtest.Must(t, c.PutAgent("daemon", daemonAgent))
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := c.Node("node2").Exec(context.Background(), "sh", "-c", "crm_mon -1Arf; paceline status; journalctl -n 60 -u pacemaker -u corosync")
			t.Log(out)
		}
	})
	c.await("node1", "crm_attribute -n dc-deadtime -v 4s && crm_mon -1", `Online: \[ node1 node2 node3 \]`)
	_, err := c.Node("node1").ExecInput(t.Context(), strings.NewReader(pacemakerConfiguration), "cibadmin", "--replace", "--scope=configuration", "--xml-pipe")
	labtest.Must(t, err)
	c.sh("node2", "crm_ticket -t north --grant --force && attrd_updater -n license -U yes && attrd_updater -n 'fail-count-web#monitor_10000' -U 2")
	c.awaitWhole("/usr/sbin")
	return c
}

func (c oldCluster) sh(node, line string) string {
	c.t.Helper()
	out, err := c.Node(node).Exec(c.t.Context(), "sh", "-c", line)
	labtest.Must(c.t, err)
	return out
}

// await repeats a command until its output matches all patterns.
func (c oldCluster) await(node, line string, patterns ...string) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
		out, err := c.Node(node).Exec(c.t.Context(), "sh", "-c", line)
		missing := slices.IndexFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).MatchString(out) })
		if err == nil && missing < 0 {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%s on %s: %v, want %q:\n%s", line, node, err, patterns, out)
		}
	}
}

// awaitWhole waits until the manager with the tools in a directory runs everything, and has the state that placement depends on.
func (c oldCluster) awaitWhole(tools string) {
	c.t.Helper()
	c.await("node2", "PATH="+tools+":$PATH; crm_mon -1Ar && crm_failcount -G -r web -N node2 && crm_ticket -t north -G granted && crmadmin -S $(crmadmin -Dq 2>&1)",
		`web\s+\S+\s+Started node.\n`, `batch\s+\S+\s+Started node2\n`, `Promoted: \[ node. \]`, `Unpromoted: \[ node. \]`, `Started: \[( node.){3} \]`,
		`(?s)(pingd\s+: 1.*){3}`, `value=2\ntrue\n`, `S_IDLE`)
}

// services lists the processes of the resources.
func (c oldCluster) services() string {
	c.t.Helper()
	var lines []string
	for _, n := range c.Nodes() {
		list, err := n.Processes()
		labtest.Must(c.t, err)
		for _, p := range list {
			if len(p.Args) > 0 && strings.HasPrefix(p.Args[0], "service-") {
				lines = append(lines, fmt.Sprint(p.Args[0], " on ", n.Name, ": ", p.PID))
			}
		}
	}
	slices.Sort(lines)
	if len(lines) != 4 {
		c.t.Fatalf("want web, batch and two instances of db, got %q", lines)
	}
	return strings.Join(lines, ", ")
}

// pacemakerActive reports whether any node runs Pacemaker's controller, and has no maintenance mode on its disk.
func (c oldCluster) pacemakerActive() bool {
	return slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool {
		text, _ := os.ReadFile(n.Disk("/var/lib/pacemaker/cib/cib.xml"))
		state, _, err := cibxml.DecodeString(string(text))
		if err != nil || settings.Of(&state.Configuration).Maintenance() {
			return false
		}
		names, _ := filepath.Glob(fmt.Sprintf("/proc/%d/root/proc/[0-9]*/comm", n.PID()))
		return slices.ContainsFunc(names, func(path string) bool {
			name, _ := os.ReadFile(path)
			return strings.HasPrefix(string(name), "pacemaker-contr")
		})
	})
}

// pacelineActive reports whether a coordinator has resources and is not in maintenance mode.
func (c oldCluster) pacelineActive() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool {
		client, err := c.API(n.Name)
		if err != nil {
			return false
		}
		if h, err := client.Health(ctx); err != nil || h.Coordinator != n.Name {
			return false
		}
		r, err := client.LastConfiguration(ctx)
		return err == nil && len(r.Configuration.Resources) > 0 && !settings.Of(r.Configuration).Maintenance()
	})
}

// watch samples both managers until the returned function is called. It fails the test if both are active, and returns the longest
// time between two samples with an active one.
func (c oldCluster) watch() (stop func() time.Duration) {
	done := make(chan struct{})
	var gap time.Duration
	var wg sync.WaitGroup
	wg.Go(func() {
		for last, ending := time.Now(), false; !ending; {
			select {
			case <-done:
				ending = true
			case <-time.After(100 * time.Millisecond):
			}
			ours, theirs := c.pacelineActive(), c.pacemakerActive()
			if ours && theirs && c.pacelineActive() {
				c.t.Error("both managers are active")
				return
			}
			if gap = max(gap, time.Since(last)); ours || theirs {
				last = time.Now()
			}
		}
	})
	stop = sync.OnceValue(func() time.Duration {
		close(done)
		wg.Wait()
		return gap
	})
	c.t.Cleanup(func() { stop() })
	return stop
}
