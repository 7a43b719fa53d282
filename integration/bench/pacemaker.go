package main

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// pacemakerConfiguration takes the fence devices. It matches fencedConfiguration up to the virtual IP, whose first reply ends a failover.
const pacemakerConfiguration = `<configuration><crm_config/><nodes/><resources>%s
<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="ip-params">
<nvpair id="ip-ip" name="ip" value="` + vip + `"/><nvpair id="ip-mask" name="cidr_netmask" value="24"/></instance_attributes>
<operations><op id="ip-monitor" name="monitor" interval="10s"/></operations></primitive></resources><constraints/>
<rsc_defaults><meta_attributes id="defaults"><nvpair id="sticky" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults></configuration>`

// pacemakerDevice takes a node and the address of its BMC. The shell fills in the password.
const pacemakerDevice = `<primitive id="fence-%[1]s" class="stonith" type="fence_ipmilan"><instance_attributes id="%[1]s-params">
<nvpair id="%[1]s-ip" name="ip" value="%[2]s"/><nvpair id="%[1]s-hosts" name="pcmk_host_list" value="%[1]s"/>
<nvpair id="%[1]s-user" name="username" value="ha"/><nvpair id="%[1]s-password" name="password" value="$(cat ` + cluster.BMCPasswordFile + `)"/>
<nvpair id="%[1]s-lanplus" name="lanplus" value="1"/><nvpair id="%[1]s-cipher" name="cipher" value="3"/></instance_attributes>
<operations><op id="%[1]s-monitor" name="monitor" interval="60s"/></operations></primitive>`

// slowBoot keeps a rebooted node out of the cluster until the fence agent has reported its success, as any real boot does.
var slowBoot = map[string]string{"/etc/systemd/system/corosync.service.d/boot.conf": "[Service]\nExecStartPre=/bin/sleep 8\n"}

// pacemakerNodes are three nodes with Pacemaker and Corosync, each with a simulated BMC.
type pacemakerNodes struct {
	testbed
	*cluster.Cluster
	bmcs *cluster.BMCs
	seen int // events of the switch, when the cluster was last found to be whole
}

// crmMon is the part of crm_mon's XML that is used here.
type crmMon struct {
	DC struct {
		Name string `xml:"name,attr"`
	} `xml:"summary>current_dc"`
	Nodes     []crmNode `xml:"nodes>node"`
	Resources []struct {
		ID   string  `xml:"id,attr"`
		Node crmNode `xml:"node"`
	} `xml:"resources>resource"`
}

type crmNode struct {
	Name    string `xml:"name,attr"`
	Online  bool   `xml:"online,attr"`
	Pending bool   `xml:"pending,attr"`
	Unclean bool   `xml:"unclean,attr"`
}

// active returns the node that has the virtual IP, or "".
func (m crmMon) active() string {
	for _, r := range m.Resources {
		if r.ID == "ip" {
			return r.Node.Name
		}
	}
	return ""
}

func (m crmMon) whole() bool {
	return m.DC.Name != "" && len(m.Nodes) == len(fencedNames) && !slices.ContainsFunc(m.Nodes, func(n crmNode) bool { return !n.Online || n.Pending || n.Unclean })
}

func (b *bench) pacemaker(ctx context.Context, totem string) (*pacemakerNodes, error) {
	_, err := exec.LookPath("/usr/sbin/pacemakerd")
	if err = errors.Join(err, cluster.BMCsUsable()); err != nil {
		return nil, fmt.Errorf("needs Debian's pacemaker, corosync and resource-agents: %w", err)
	}
	booted, err := cluster.BootPacemaker(ctx, cluster.Options{Bin: b.bin, Lab: b.labOptions()}, fencedNames, totem, slowBoot)
	if err != nil {
		return nil, err
	}
	c := &pacemakerNodes{Cluster: booted, fenceLag: 5 * time.Second}
	if c.bmcs, err = c.SimulateBMCs(ctx, "ha", fencedNames...); err == nil {
		err = c.configure(ctx)
	}
	if err == nil {
		err = c.watch(ctx, c.Lab)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c *pacemakerNodes) configure(ctx context.Context) error {
	if _, err := c.await(ctx, "true", crmMon.whole); err != nil {
		return err
	}
	var devices strings.Builder
	for _, n := range fencedNames {
		fmt.Fprintf(&devices, pacemakerDevice, n, cluster.BMCAddress(n))
	}
	_, err := c.Node("node1").Exec(ctx, "sh", "-c", "cibadmin --replace --scope configuration --xml-pipe <<END\n"+fmt.Sprintf(pacemakerConfiguration, &devices)+"\nEND")
	return err
}

// await repeats a command and crm_mon until all nodes have power and the status fits.
func (c *pacemakerNodes) await(ctx context.Context, command string, fits func(crmMon) bool) (crmMon, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*stepMax)
	defer cancel()
	for {
		var m crmMon
		out, err := c.Node("node1").Output(ctx, "sh", "-c", command+" >/dev/null && crm_mon --output-as=xml")
		if err == nil {
			err = xml.Unmarshal(out, &m)
		}
		if err == nil && fits(m) && !slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool { return !n.On() }) {
			return m, nil
		}
		if ended := pause(ctx, 500*time.Millisecond); ended != nil {
			return m, fmt.Errorf("wait for Pacemaker: %w; last seen: %+v", errors.Join(ended, err), m)
		}
	}
}

func (c *pacemakerNodes) prepare(ctx context.Context, coordinator bool) (string, error) {
	for {
		m, err := c.await(ctx, "crm_resource --wait --timeout 20s", func(m crmMon) bool { return m.whole() && m.active() != "" })
		if err != nil {
			return "", err
		}
		if c.cuts(c.seen) > 0 {
			c.disturbed = time.Now()
		}
		c.seen = len(c.Switch().Events())
		if (m.active() == m.DC.Name) == coordinator {
			return m.active(), nil
		}
		to := fencedNames[slices.IndexFunc(fencedNames, func(n string) bool { return (n == m.DC.Name) == coordinator })]
		if _, err := c.Node(to).Exec(ctx, "sh", "-ec", "crm_resource -r ip --move --node "+to+"; crm_resource --wait; crm_resource -r ip --clear"); err != nil {
			return "", err
		}
	}
}

func (c *pacemakerNodes) arm(_ context.Context, victim string) error {
	c.bmcs.KeepOn(victim)
	return nil
}

func (c *pacemakerNodes) terms(string, time.Time, time.Time) ([]cluster.Term, error) { return nil, nil }

// restore waits until the victim's BMC has switched it on again.
func (c *pacemakerNodes) restore(ctx context.Context, victim string) error {
	_, err := c.Switch().Await(ctx, c.seen, func(e lab.PowerEvent) bool { return e.Node == victim && e.What == "on" })
	return err
}

func (c *pacemakerNodes) close() error {
	c.unwatch()
	return errors.Join(c.bmcs.Stop(), c.Down())
}
