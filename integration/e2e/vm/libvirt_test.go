package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/machine"
	"paceline/integration/testrun/suite"
)

// shopweb is a machine as virsh dumpxml shows one. The name is in a line of its own, as the agent wants it.
const shopweb = `<domain type='qemu'>
  <name>shopweb</name>
  <memory unit='MiB'>96</memory>
  <os>
    <type arch='x86_64' machine='q35'>hvm</type>
    <kernel>/srv/vms/vmlinuz</kernel>
    <initrd>/srv/vms/initrd</initrd>
    <cmdline>console=ttyS0 no_timer_check quiet panic=-1 g.ip=` + guestAddress + `/24</cmdline>
  </os>
  <features><acpi/></features>
  <devices>
    <disk type='file'><driver name='qemu' type='qcow2' cache='none'/><source file='/srv/vms/shopweb.qcow2'/><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><mac address='52:54:00:00:00:50'/><source bridge='br0'/><model type='virtio'/></interface>
    <serial type='pty'/>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
`

// libvirtHost is done when a node boots, before anything of libvirt's runs.
const libvirtHost = `[Unit]
Before=libvirtd.service ssh.service pacelined.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -ec 'a=$$(ip -4 -o addr show eth0 | tr -s " " | cut -d" " -f4); ip link add br0 address $$(cat /sys/class/net/eth0/address) type bridge; \
	ip addr flush dev eth0; ip link set eth0 master br0; ip link set br0 up; ip addr add $$a dev br0'
`

// libvirtHosts makes three nodes with Debian's libvirt, whose root can log in to the others, and puts a machine on their shared storage.
func libvirtHosts(t *testing.T) cluster.Options {
	t.Helper()
	for program, pkg := range map[string]string{"qemu-img": "qemu-utils", "virsh": "libvirt-clients", "libvirtd": "libvirt-daemon-system", "sshd": "openssh-server"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s (Debian: apt-get install %s)", program, pkg)
		}
	}
	needAgent(t, "heartbeat", "VirtualDomain", "resource-agents")
	if _, err := machine.Dir(); err != nil {
		t.Skip(err)
	}
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{"host.service": libvirtHost}
	return cluster.Options{Lab: o, Prepare: func(l *lab.Lab) error {
		vms := l.Dir() + "/shared/vms"
		if err := errors.Join(os.Mkdir(vms, 0o755), machine.Make(t.Context(), "../../..", vms), os.WriteFile(vms+"/shopweb.xml", []byte(shopweb), 0o644)); err != nil {
			return err
		}
		for _, args := range [][]string{{"qemu-img", "create", "-q", "-f", "qcow2", vms + "/shopweb.qcow2", "64M"}, {"ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", l.Dir() + "/key"}} {
			if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w: %s", args[0], err, out)
			}
		}
		for _, n := range l.Nodes() {
			if err := prepareLibvirt(n, l.Dir()+"/key"); err != nil {
				return err
			}
		}
		return nil
	}}
}

// prepareLibvirt has a node start what Debian's packages have it start, and lets its root in at the others by a key that all have.
func prepareLibvirt(n *lab.Node, key string) error {
	private, err := os.ReadFile(key)
	if err != nil {
		return err
	}
	public, err := os.ReadFile(key + ".pub")
	if err != nil {
		return err
	}
	const units = "/etc/systemd/system/lab.target.wants/"
	err = errors.Join(os.Chmod(n.Disk("/root"), 0o700), os.Mkdir(n.Disk("/root/.ssh"), 0o700), os.Symlink("/lab/shared/vms", n.Disk("/srv/vms")), os.Symlink("../host.service", n.Disk(units+"host.service")))
	for _, unit := range []string{"libvirtd.service", "libvirt-guests.service", "ssh.service"} {
		err = errors.Join(err, os.Symlink("/lib/systemd/system/"+unit, n.Disk(units+unit)))
	}
	for path, text := range map[string]string{
		"/root/.ssh/id_ed25519": string(private), "/root/.ssh/authorized_keys": string(public), "/root/.ssh/known_hosts": "node* " + string(public),
		"/etc/ssh/sshd_config":       "HostKey /root/.ssh/id_ed25519\nSubsystem sftp internal-sftp\n",
		"/etc/libvirt/libvirtd.conf": "host_uuid_source = \"machine-id\"\n", // this machine's own is that of all nodes
	} {
		err = errors.Join(err, os.WriteFile(n.Disk(path), []byte(text), 0o600))
	}
	return err
}

// libvirtTexts are the commands by which a machine goes over to the cluster, and its configuration, as the page has them.
func libvirtTexts(t *testing.T) (commands, conf string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/how-to/virtual-machines.md")
	must(t, err)
	found := regexp.MustCompile("(?s)```sh\n(virsh .*?)```\n\n```\n(primitive shopweb ocf:heartbeat:VirtualDomain.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatal("the page has no machine of libvirt's")
	}
	if strings.Contains(string(found[2]), "config=/srv/vms/") {
		t.Fatal("the page keeps the definition on shared storage: a host that loses the mount reports its running VM as stopped")
	}
	// To libvirt the lab's shared folder is one of the node's own; and emulation loses memory that is written while it is copied, so most is copied in a pause.
	return string(found[1]), strings.Replace(string(found[2]), "migration_transport=ssh", "migration_transport=ssh migrate_options=--unsafe migration_speed=1 migration_downtime=600000", 1)
}

// A machine that runs under Debian's libvirt goes over to the cluster as the page has it, and runs on. It leaves a host that shuts down before libvirt, or
// systemd, ends it, and boots elsewhere after a power cut. The suite moves says how often it moves before.
func TestLibvirt(t *testing.T) {
	c := start(t, libvirtHosts(t))
	commands, conf := libvirtTexts(t)
	const awaitSSH = "for n in node2 node3; do ssh -n -o ConnectionAttempts=60 $n true; done; "
	_, err := c.Node("node1").Exec(t.Context(), "sh", "-ec", awaitSSH+"virsh define /srv/vms/shopweb.xml; rm /srv/vms/shopweb.xml; virsh start shopweb; "+commands)
	must(t, err)
	must(t, c.Load(t.Context(), `property stonith-enabled=true stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=60s
`+conf))
	guest := askGuest(t, c)
	runs := func(what string, after time.Time, fits func(node string) bool) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute) // emulated, on a machine that does other things as well
		defer cancel()
		s, err := c.Await(ctx, what, func(s *api.Status) bool {
			node := cluster.Where(s, "shopweb")
			return node != "" && fits(node) && cluster.Quiet(s)
		})
		must(t, err)
		guest.await(t, what, after, writes)
		t.Logf("%s: after %v, silence %v", what, time.Since(after).Round(time.Millisecond), guest.silence(after).Round(time.Millisecond))
		return cluster.Where(s, "shopweb")
	}
	node := runs("the machine to run where it ran", time.Now(), func(n string) bool { return n == "node1" })

	moves := suite.Count(t, "moves", 0)
	for range moves {
		began := time.Now()
		_, err := c.Run(t.Context(), node, "resource", "move", "shopweb", after(node))
		must(t, err)
		node = runs("the machine to have moved", began, func(n string) bool { return n == after(node) })
	}
	_, err = c.Run(t.Context(), node, "resource", "clear", "shopweb")
	must(t, err)

	left, began := node, time.Now()
	_, err = c.Node(left).Exec(t.Context(), "systemctl", "poweroff")
	must(t, err)
	node = runs("the machine to have left a host that shuts down", began, func(n string) bool { return n != left })
	guest.judge(t, 1)

	// The machine has left before its host has: until that gives up its vote, the cluster does not survive the loss of another node.
	awaitGuests(t, c, left+" to have given up its vote", func(s *api.Status) bool { return s.Quorum.Total < 3 })
	dark := node
	must(t, c.Node(dark).Kill())
	cut := time.Now() // the guest answers until its host is off
	runs("the machine to run after a power cut", cut, func(n string) bool { return n != dark })
	guest.judge(t, 2)
	audit(t, c)
}
