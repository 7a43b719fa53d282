// Package guests runs tests on QEMU guests with Debian's kernel, systemd and the paceline package. The guests reach only each other.
//
// Methods without an error result fail the test, so call them from its goroutine, or through Each.
package guests

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paceline/integration/testrun/suite"
)

// Options describe a lab.
type Options struct {
	Guests  int // 1 to 4
	Disks   []Disk
	Spare   bool   // each guest also has two interfaces on the network Spare
	Package string // the Debian package that is installed; by default the one under test
}

// Disk is an empty disk of each guest, or one that all share.
type Disk struct {
	Name   string
	MiB    int64
	Shared bool
}

// Path returns the disk's device in a guest.
func (d Disk) Path() string { return "/dev/disk/by-id/virtio-" + d.Name }

// Lab is a set of guests.
type Lab struct {
	Guests []*Guest
	Dir    string // has the logs and the disks

	t           *testing.T
	options     Options
	began       time.Time
	image       string
	accelerator string
	switches    [Spare + 1]ethernetSwitch
	closed      atomic.Bool
	crashed     atomic.Bool // a guest has crashed, so waiting is pointless

	controlServer *http.Server
	released      <-chan struct{} // closed by "ctl end"

	mu      sync.Mutex
	records map[string][]Record
}

// Require skips the test unless tests with guests are enabled. Start calls it.
func Require(t *testing.T) {
	t.Helper()
	suite.Need(t, "test-vms")
	if err := checkHost(); err != nil {
		t.Fatal(err)
	}
}

// Package returns the file of the Debian package under test.
func Package(t *testing.T) string {
	t.Helper()
	Require(t)
	file, err := currentPackage()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Start boots new guests, which are not yet a cluster. They are removed at the end of the test; after a failure, their logs remain.
func Start(t *testing.T, o Options) *Lab {
	t.Helper()
	l := &Lab{t: t, options: o, records: map[string][]Record{}}
	var err error
	l.image, err = buildImage(cmp.Or(o.Package, Package(t)))
	l.must(err)
	l.accelerator, err = accelerator(l.image)
	l.must(err)
	l.Dir, err = os.MkdirTemp("/var/tmp", "paceline-vms-")
	l.must(err)
	l.began = time.Now()
	t.Cleanup(l.close)
	l.must(os.Mkdir(filepath.Join(l.Dir, "share"), 0o755))
	for i := range l.switches {
		l.switches[i].queues, l.switches[i].learnt = map[*port]chan []byte{}, map[mac]*port{}
	}
	for n := 1; n <= o.Guests; n++ {
		l.addGuest(n)
	}
	l.serveControl()
	l.logf("accelerator %s; logs and the command ctl are in %s", l.accelerator, l.Dir)
	l.Each(l.Guests, func(g *Guest) {
		g.PowerOn()
		g.AwaitBoot()
	})
	l.logf("all guests have booted")
	return l
}

func (l *Lab) addGuest(number int) {
	g := &Guest{Name: fmt.Sprint("node", number), Number: number, lab: l}
	g.ports = []*port{{g, Cluster}, {g, Storage}, {g, Storage2}}
	if l.options.Spare {
		g.ports = append(g.ports, &port{g, Spare}, &port{g, Spare})
	}
	var err error
	g.log, err = os.Create(filepath.Join(l.Dir, g.Name+".log"))
	l.must(err)
	l.must(execute(exec.Command("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", l.image+"/root.img", g.rootDisk())))
	for _, disk := range l.options.Disks {
		file := g.DiskFile(disk.Name)
		l.must(errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, disk.MiB<<20)))
	}
	l.Guests = append(l.Guests, g)
}

func (l *Lab) close() {
	if l.t.Failed() {
		l.Hold()
	}
	l.closed.Store(true)
	if l.controlServer != nil {
		_ = l.controlServer.Close()
	}
	var used time.Duration
	for _, g := range l.Guests {
		g.CutPower()
		used += g.cpuTime
		l.must(g.log.Close())
	}
	l.t.Logf("the guests ran for %.0f s, and used %.0f s of CPU time", time.Since(l.began).Seconds(), used.Seconds())
	if !l.t.Failed() && os.Getenv("PACELINE_KEEP") == "" {
		l.must(os.RemoveAll(l.Dir))
		return
	}
	l.t.Logf("the guests' logs are in %s", l.Dir)
	files, err := os.ReadDir(l.Dir)
	l.must(err)
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".log" {
			l.must(os.RemoveAll(filepath.Join(l.Dir, file.Name())))
		}
	}
}

// Guest returns the guest with that name.
func (l *Lab) Guest(name string) *Guest {
	l.t.Helper()
	g := l.find(name)
	if g == nil {
		l.t.Fatalf("there is no guest %q", name)
	}
	return g
}

func (l *Lab) find(name string) *Guest {
	if i := slices.Index(names(l.Guests), name); i >= 0 {
		return l.Guests[i]
	}
	return nil
}

// Each calls do for all the guests at once. If a call ends the test, Each ends it when the others have returned.
func (l *Lab) Each(guests []*Guest, do func(*Guest)) {
	var running sync.WaitGroup
	var returned atomic.Int64
	for _, g := range guests {
		running.Go(func() {
			do(g)
			returned.Add(1)
		})
	}
	running.Wait()
	if int(returned.Load()) < len(guests) {
		l.t.FailNow()
	}
}

// Await waits for a condition. It is checked five times a second, so one that runs a command in a guest should wait there instead.
func (l *Lab) Await(what string, limit time.Duration, holds func() bool) {
	l.t.Helper()
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) || l.crashed.Load() {
			l.t.Fatalf("gave up waiting for %s (limit: %s)", what, limit)
		}
	}
}

// logf logs with the time since the lab's start. A BMC may still act after the test, when that is no longer allowed.
func (l *Lab) logf(format string, args ...any) {
	l.t.Helper()
	if !l.closed.Load() {
		l.t.Logf("%5.1f s  %s", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

func (l *Lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}
