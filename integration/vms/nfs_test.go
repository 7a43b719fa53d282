package vms

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/vms/guests"
)

// The code blocks of the guide to an NFS server.
const (
	nfsDRBDConf = iota
	nfsLVMConf
	nfsPrepare
	nfsCreate
	nfsResources
	nfsLoad
	nfsMount
	nfsBlocks
)

const nfsPowerCuts = 5

// nfsWriter appends numbers to a file that it keeps open and locked, and prints each one after its fsync. It ends at the first error.
const nfsWriter = `import fcntl, itertools, os, time
file = os.open("/mnt/numbers", os.O_WRONLY | os.O_CREAT)
fcntl.lockf(file, fcntl.LOCK_EX)
for n in itertools.count(1):
    os.write(file, b"%d\n" % n)
    os.fsync(file)
    print(n, flush=True)
    time.sleep(0.25)
`

// nfsCluster is the guide's two servers, and a client that is also their witness.
type nfsCluster struct {
	*guests.Lab
	t      *testing.T
	client *guests.Guest
}

// newNFSCluster follows the guide, starts the writer, and also returns the active server.
func newNFSCluster(t *testing.T) (_ *nfsCluster, active *guests.Guest) {
	disk := guests.Disk{Name: "mirror", MiB: 128}
	l := guests.Start(t, guests.Options{Guests: 3, Disks: []guests.Disk{disk}})
	c, servers := &nfsCluster{l, t, l.Guests[2]}, l.Guests[:2]
	guide := storageGuide(t, "nfs", nfsBlocks, "/dev/sdb", disk.Path(), "10.1.0.", "10.78.0.", "10.0.0.", "10.77.0.")
	l.Form(servers, "")
	storageWitness(servers[0], c.client)
	servers[0].Configure(guests.FenceDevice(servers))
	l.Each(servers, func(g *guests.Guest) {
		g.WriteFile("/etc/drbd.d/r0.res", guide[nfsDRBDConf], 0o644)
		g.RunWithInput("cat >>/etc/lvm/lvmlocal.conf", guide[nfsLVMConf])
		// The export and the address may start minutes after an emulated server. The grace period ends early when the client has reclaimed.
		g.WriteFile("/etc/nfs.conf.d/slow.conf", "[nfsd]\ngrace-time = 240\n", 0o644)
		g.Run(guide[nfsPrepare] + "sync")
	})
	servers[0].Run(guide[nfsCreate])
	// Under emulation a shell agent takes seconds, so timeouts are longer and monitors rarer than in the guide.
	resources := regexp.MustCompile(`timeout=\d+s`).ReplaceAllString(guide[nfsResources], "timeout=240s")
	servers[0].WriteFile("/root/nfs.crm", strings.ReplaceAll(resources, "interval=", "interval=3"), 0o644)
	servers[0].Run("cd /root\n" + guide[nfsLoad])
	c.Await("a running NFS server", 2*guests.Patience, func() bool {
		active = c.server()
		return active != nil
	})
	c.client.WriteFile("/root/writer.py", nfsWriter, 0o644)
	c.client.Run(guide[nfsMount] + "systemd-run --unit writer sh -c 'python3 /root/writer.py | lab-record writes'")
	c.awaitWrites()
	return c, active
}

// server returns the guest that has the virtual IP, or nil. It pauses first, because polling takes CPU time from the guests.
func (c *nfsCluster) server() *guests.Guest {
	time.Sleep(5 * time.Second)
	s, err := c.client.Status()
	if err != nil || cluster.Where(s, "nfs-ip") == "" {
		return nil
	}
	return c.Guest(cluster.Where(s, "nfs-ip"))
}

func (c *nfsCluster) awaitWrites() {
	before := len(c.Records("writes"))
	c.Await("acknowledged writes", 2*guests.Patience, func() bool {
		if _, failure, failed := strings.Cut(c.client.Log(), "Traceback"); failed {
			c.t.Fatalf("the writer failed:%.500s", failure)
		}
		return len(c.Records("writes")) >= before+10
	})
}

// awaitOutdated waits until the cluster has recorded that the replica is outdated, or that it no longer is.
func (c *nfsCluster) awaitOutdated(want bool) {
	c.client.AwaitStatus("the replica's state", 2*guests.Patience, func(s *api.Status) bool {
		return storageProblem(s, "mirror-outdated") == want && cluster.Online(s, "node1", "node2") && cluster.Quiet(s)
	})
}

// expectStored checks that the server has every write that was acknowledged so far.
func (c *nfsCluster) expectStored(server *guests.Guest) {
	c.t.Helper()
	acknowledged := c.Records("writes")
	stored := strings.Split(server.Run("cat /srv/nfs/data/numbers"), "\n")
	for i, write := range acknowledged {
		if i >= len(stored) || stored[i] != write.Text {
			c.t.Fatalf("write %s, acknowledged at %s, is lost; the file has %d lines", write.Text, write.Time.Format(time.TimeOnly), len(stored))
		}
	}
	c.t.Logf("%s has all %d acknowledged writes", server.Name, len(acknowledged))
}

// An NFS client of DRBD 8.4 and LVM keeps its lock and every acknowledged write through five power cuts and a lost replication link.
func TestNFSServerLosesNoWrite(t *testing.T) {
	c, active := newNFSCluster(t)
	for cut := 1; cut <= nfsPowerCuts; cut++ {
		at := time.Now()
		active.CutPower()
		active = c.Guests[2-active.Number]
		c.awaitWrites()
		t.Logf("power cut %d: writes continue after %s", cut, time.Since(at).Round(time.Second))
		c.expectStored(active)
		c.awaitOutdated(false)
	}

	// Without its replication link, the primary freezes until the handler has answered.
	active.Disconnect(guests.Storage)
	c.awaitOutdated(true)
	c.awaitWrites()
	active.Reconnect(guests.Storage)
	c.awaitOutdated(false)
	c.expectStored(active)

	storageDoctor(t, c.client, api.ProblemDRBDHandler, "")
	active.Run("rm /usr/lib/paceline/tools/crm-fence-peer.sh")
	storageDoctor(t, c.client, api.ProblemDRBDHandler, "crm-fence-peer.sh, which is not")
}
