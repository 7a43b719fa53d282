package dlm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/vms/guests"
)

// awaitProblem waits until the status has an error of a lockspace with a text, and is not healthy.
func awaitProblem(g *guests.Guest, text string) {
	g.AwaitStatus("an error with "+text, guests.Patience, func(s *api.Status) bool {
		return s.Health.State != api.HealthHealthy && slices.ContainsFunc(s.Problems, func(p api.Problem) bool {
			return p.Name == "lockspace-waits" && p.Severity == api.SeverityError && strings.Contains(p.What, text)
		})
	})
}

// At the end, the guide for LVM is applied to the running GFS2 cluster.
func TestBlockedPathAndCrashInMaintenance(t *testing.T) {
	l := guests.Start(t, guests.Options{Guests: 2, Disks: []guests.Disk{gfs2Disk}})
	all, first, page, lvm := l.Guests, l.Guests[0], guide(t, "gfs2", gfs2Blocks), guide(t, "shared-lvm", lvmBlocks)
	l.Form(all, "")
	installCounter(l)
	l.Each(all, func(g *guests.Guest) { g.RunWithInput("cat >>/etc/lvm/lvmlocal.conf; sync", lvm[lvmConf]) })
	first.Configure(guests.FenceDevice(all))
	first.Run(page[gfs2Create])
	load(first, "gfs2.crm", page[gfs2Resources], page[gfs2Load])
	first.Configure(counterResource("files") + "clone counters files-counter meta interleave=true\n" +
		"order count-after-mount Mandatory: files-clone counters\ncolocation count-with-mount inf: counters files-clone\n")
	awaitRecords(l, "files", all...)
	t.Log("the path stays blocked")
	survivor := coordinator(l, first)
	victim := without(all, survivor)[0]
	victim.Run(blockPort)
	began, replayed := time.Now(), replays(survivor)
	awaitProblem(survivor, "on TCP port 21064")
	reported := time.Since(began)
	end := victim.AwaitEnd(1, guests.Patience)
	t.Logf("reported after %.0f s; %s after %.0f s", reported.Seconds(), end.Cause, end.Time.Sub(began).Seconds())
	if end.Cause != guests.Fenced || end.Time.Sub(began) < time.Minute {
		t.Errorf("%s must be fenced, and not within a minute", victim.Name)
	}
	awaitRecords(l, "files", survivor)
	awaitRecords(l, "files", all...)
	if s := survivor.AwaitStatus("both nodes", guests.Patience, cluster.Quiet); len(s.Failures) > 0 || replays(survivor) == replayed {
		t.Errorf("%d journals were replayed, and the failures are: %s", replays(survivor)-replayed, failures(s))
	}

	for _, before := range []string{"true", "systemctl stop pacelined"} {
		t.Logf("a node crashes in maintenance mode, after %q", before)
		survivor.Run("paceline --yes maintenance on")
		victim.Run(before)
		victim.CutPower()
		survivor.Run("systemd-run sh -c 'cat /srv/files/values-*'") // the counter may wait for an fcntl lock, which causes no traffic
		awaitProblem(survivor, "no node is fenced automatically in maintenance mode")
		t.Log(survivor.Run("paceline status || :"))
		survivor.Run("paceline --yes node fence " + victim.Name)
		awaitRecords(l, "files", survivor)
		survivor.Run("paceline --yes maintenance off")
		awaitRecords(l, "files", all...)
	}
	t.Log("the guide for LVM is added")
	before := recoveries(all...)
	load(first, "locking.crm", lvm[lvmManagers], lvm[lvmLoadManagers])
	first.AwaitStatus("lvmlockd", guests.Patience, cluster.Quiet)
	if l.Each(all, func(g *guests.Guest) { g.Run("pgrep lvmlockd") }); recoveries(all...) != before {
		t.Error("the guide for LVM has remounted GFS2")
	}

	stopResources(survivor, "counters")
	if checkCounter(t, l, survivor, "files", 3); len(survivor.Ends()) > 0 {
		t.Errorf("both nodes were fenced: %v", survivor.Ends())
	}
}
