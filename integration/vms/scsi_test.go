package vms

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/vms/guests"
)

// The code blocks of the guide to SCSI fencing.
const (
	scsiDevice = iota
	scsiKeys
	scsiMultipathConf
	scsiMultipathRestart
	scsiMultipathDevice
	scsiMultipathKeys
	scsiFence
	scsiBlocks
)

// scsiPair is two nodes with a file system on an iSCSI disk, which the third guest exports.
type scsiPair struct {
	*guests.Lab
	t                *testing.T
	one, two, target *guests.Guest
	guide            []string
	device           string // the disk, on both nodes
	readKeys         string // the command that lists its keys
}

func newSCSIPair(t *testing.T, paths ...guests.Network) *scsiPair {
	disk := guests.Disk{Name: "san", MiB: 64}
	l := guests.Start(t, guests.Options{Guests: 3, Disks: []guests.Disk{disk}})
	p := &scsiPair{Lab: l, t: t, one: l.Guests[0], two: l.Guests[1], target: l.Guests[2]}
	p.target.Run("mkfs.ext4 -q " + disk.Path() + " 60M") // the rest is for canWrite
	p.target.ExportISCSI(disk)
	l.Each(l.Guests[:2], func(g *guests.Guest) { g.LoginISCSI(p.target, paths...) })
	l.Form(l.Guests[:2], "")
	return p
}

// start configures the fence device and the file system, which starts on node2. It returns the registered keys.
func (p *scsiPair) start(device, readKeys int) []string {
	p.guide = storageGuide(p.t, "fencing-scsi", scsiBlocks,
		"/dev/disk/by-id/wwn-0x1", p.device, "/dev/mapper/WWID", p.device, "paceline node", "paceline --yes node")
	p.readKeys = p.guide[readKeys]
	p.one.Run(p.guide[device])
	p.one.Configure("property stonith-timeout=180s\nprimitive files ocf:paceline:mount params device=" + p.device +
		" directory=/srv/files fstype=ext4 meta resource-stickiness=100 op start timeout=120s op stop timeout=120s\nlocation first files 1: node2\n")
	p.awaitFiles(p.two)
	keys := p.awaitKeys(p.one, 2)
	p.two.Run("echo node2 | dd status=none conv=fsync of=/srv/files/log")
	return keys
}

func (p *scsiPair) awaitFiles(g *guests.Guest) {
	g.AwaitStatus("the file system on "+g.Name, guests.Patience, func(s *api.Status) bool { return cluster.Where(s, "files") == g.Name })
}

// keys returns the disk's keys, each once: a key is registered for every path.
func (p *scsiPair) keys(g *guests.Guest) []string {
	keys := regexp.MustCompile(`(?m)^\s+0x[0-9a-f]+$`).FindAllString(g.Run(p.readKeys), -1)
	for i := range keys {
		keys[i] = strings.TrimSpace(keys[i])
	}
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}

func (p *scsiPair) awaitKeys(g *guests.Guest, count int) (keys []string) {
	g.AwaitStatus("the nodes' keys", guests.Patience, func(s *api.Status) bool {
		keys = p.keys(g)
		return len(keys) == count && cluster.Quiet(s)
	})
	return keys
}

// canWrite reports whether the disk accepts a guest's write to a device.
func (p *scsiPair) canWrite(g *guests.Guest, device string) bool {
	_, err := g.Try(guests.Patience, "dd status=none if=/dev/zero bs=4k count=1 seek=16000 oflag=direct conv=nocreat of="+device)
	if exit := (*guests.ExitError)(nil); err != nil && (!errors.As(err, &exit) || !strings.Contains(exit.Stderr, "error writing")) {
		p.t.Fatalf("%s cannot open %s: %v", g.Name, device, err)
	}
	return err == nil
}

// expectFenced waits for the failover, and checks that only the survivor has a key and can write.
func (p *scsiPair) expectFenced(victim, survivor *guests.Guest, devices ...string) {
	p.t.Helper()
	p.awaitFiles(survivor)
	if keys := p.keys(survivor); len(keys) != 1 {
		p.t.Fatalf("after the fencing of %s, the disk has the keys %v", victim.Name, keys)
	}
	for _, device := range append(devices, p.device) {
		if v, s := p.canWrite(victim, device), p.canWrite(survivor, device); v || !s {
			p.t.Fatalf("%s: the fenced node can write: %v; the survivor can: %v", device, v, s)
		}
	}
	survivor.Run("grep -q " + victim.Name + " /srv/files/log; echo " + survivor.Name + " | dd status=none conv=fsync of=/srv/files/log")
}

// reboot follows the advice in the status, and checks that the node gets its key back.
func (p *scsiPair) reboot(victim, survivor *guests.Guest, keys []string) {
	p.t.Helper()
	survivor.AwaitStatus("the advice to reboot "+victim.Name, guests.Patience, func(s *api.Status) bool { return storageProblem(s, "node-without-access") })
	if p.canWrite(victim, p.device) {
		p.t.Fatalf("%s was unfenced without a reboot", victim.Name)
	}
	victim.Run("while grep -q /srv/files /proc/mounts; do sleep 2; done") // it stops its resources when its lease ends
	boot := len(victim.Ends()) + 1
	victim.Run("systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
	victim.AwaitEnd(boot, guests.Patience)
	victim.AwaitBoot()
	if got := p.awaitKeys(survivor, 2); !slices.Equal(got, keys) || !p.canWrite(victim, p.device) {
		p.t.Fatalf("after its reboot, %s cannot write, or the keys have changed from %v to %v", victim.Name, keys, got)
	}
}

// A node that is fenced from an LIO disk cannot write, stops its resources, and gets the same key after a reboot.
func TestFenceSCSI(t *testing.T) {
	p := newSCSIPair(t, guests.Storage)
	p.device = p.one.Run("udevadm info --root --query=symlink " + p.target.ISCSIPath(guests.Storage, 0) + " | grep -o '/dev/disk/by-id/wwn-[^ ]*'")
	keys := p.start(scsiDevice, scsiKeys)
	storageWitness(p.one, p.target) // a change of the membership must not change the keys

	p.one.Run(p.guide[scsiFence])
	p.expectFenced(p.two, p.one)
	p.reboot(p.two, p.one, keys)

	p.one.Disconnect(guests.Cluster)
	p.expectFenced(p.one, p.two)
	p.one.Reconnect(guests.Cluster)
	p.reboot(p.one, p.two, keys)
}

// There is no witness, so the disk also decides which side of a partition survives.
func TestFenceMultipath(t *testing.T) {
	p := newSCSIPair(t, guests.Storage, guests.Storage2)
	paths := []string{p.target.ISCSIPath(guests.Storage, 0), p.target.ISCSIPath(guests.Storage2, 0)}
	p.device = "/dev/mapper/" + p.one.Run("/lib/udev/scsi_id --whitelisted "+paths[0])
	guide := storageGuide(t, "fencing-scsi", scsiBlocks)
	p.Each(p.Guests[:2], func(g *guests.Guest) {
		g.WriteFile("/etc/multipath.conf", strings.Replace(guide[scsiMultipathConf], "0x1", "0x"+strings.TrimPrefix(g.Name, "node"), 1), 0o644)
		g.Run("multipath -a $(realpath " + paths[0] + "); systemctl enable multipathd\n" + guide[scsiMultipathRestart] + "udevadm wait " + p.device + "; sync")
	})
	keys := p.start(scsiMultipathDevice, scsiMultipathKeys)

	storageDoctor(t, p.one, "storage-order", "")
	p.two.Run("sed 's/ multipathd.service//' /lib/systemd/system/pacelined.service >/etc/systemd/system/pacelined.service; systemctl daemon-reload")
	storageDoctor(t, p.one, "storage-order", "on node2, pacelined.service is not ordered after multipathd.service:")
	p.two.Run("rm /etc/systemd/system/pacelined.service; systemctl daemon-reload")

	p.one.Run(p.guide[scsiFence])
	p.expectFenced(p.two, p.one, paths...)
	p.reboot(p.two, p.one, keys)

	p.one.AwaitStatus("two voters", guests.Patience, func(s *api.Status) bool { return s.Quorum.Total == 2 && !s.Quorum.Changing })
	p.one.Disconnect(guests.Cluster)
	var left []string
	p.Await("a fencing", guests.Patience, func() bool {
		left = strings.Fields(p.target.Run(`sleep 2; grep -o 'Key: 0x[0-9a-f]*' /sys/kernel/config/target/core/iblock_0/san/pr/res_pr_registered_i_pts | sort -u | cut -c 6-`))
		return len(left) == 1
	})
	if strings.HasSuffix(left[0], "2") {
		p.expectFenced(p.one, p.two, paths...)
		return
	}
	p.one.AwaitStatus("quorum on its own", guests.Patience, func(s *api.Status) bool { return s.Quorum.Quorate && s.Quorum.Total == 1 })
	p.one.Run("echo node2 >>/srv/files/log") // no failover is needed
	p.expectFenced(p.two, p.one, paths...)
}
