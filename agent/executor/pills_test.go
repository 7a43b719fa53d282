package executor

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paceline/fencing"
	"paceline/fencing/sbd"
)

// sharedDisk is an SBD disk in memory.
type sharedDisk struct {
	mu   sync.Mutex
	data [sbd.Size]byte
	lost atomic.Bool
}

func (*sharedDisk) Name() string { return "sda" }

func (d *sharedDisk) Read(block, count int) ([]byte, error) {
	if d.lost.Load() {
		return nil, syscall.EIO
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return bytes.Clone(d.data[block*sbd.BlockSize : (block+count)*sbd.BlockSize]), nil
}

func (d *sharedDisk) Write(block int, data []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	copy(d.data[block*sbd.BlockSize:], data)
	return nil
}

func TestASessionVoidsEarlierPillsAlsoForTheNextDaemon(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		bubble(t, func(t *testing.T, dir string, a *agents) {
			disks, times := []sbd.Medium{new(sharedDisk)}, sbd.Times{Watchdog: 2 * time.Second, Lease: 5 * time.Second}
			if _, err := sbd.Create(t.Context(), disks, sbd.CreateOptions{Times: times}); err != nil {
				t.Fatal(err)
			}
			var doomed atomic.Bool
			station := func(node string) *sbd.Station {
				s := sbd.NewStation(sbd.Config{
					Node: node, Boot: "boot of " + node, Devices: disks, Times: times, Doom: func(string) { doomed.Store(true) }, End: func(string, bool) {},
				})
				t.Cleanup(func() { s.Close(false) })
				s.Start()
				time.Sleep(sbd.Poll)
				return s
			}
			sender, cfg := station("n2"), config(dir, a)
			cfg.Disks = station("n1")
			e := start(t, cfg)
			dial(t, e, hello(5)).close()
			if restarts {
				stopExecutor(t, e)
				cfg.Disks.Close(false)
				cfg.Disks, cfg.Incarnation = station("n1"), "next"
				start(t, cfg)
			}
			for _, term := range []uint64{4, 6} {
				err := sender.Send(t.Context(), sbd.Reset, "n1", "boot of n1", fencing.Serial(term, time.Hour))
				if valid := term > 5; doomed.Load() != valid || (err == nil) != valid {
					t.Errorf("restarted: %v; the pill of term %d was taken: %v; its result: %v", restarts, term, doomed.Load(), err)
				}
			}
		})
	}
}

func TestANodeWithoutItsDisksGivesNoOrderOfATakeover(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		disks, times := []sbd.Medium{new(sharedDisk)}, sbd.Times{Watchdog: 2 * time.Second, Lease: 5 * time.Second}
		if _, err := sbd.Create(t.Context(), disks, sbd.CreateOptions{Times: times}); err != nil {
			t.Fatal(err)
		}
		cfg, orders := config(dir, a), 0
		cfg.Fence = func(context.Context, fencing.Order) error { orders++; return nil }
		cfg.Disks = sbd.NewStation(sbd.Config{Node: "n1", Boot: "1", Devices: disks, Times: times, Doom: func(string) {}, End: func(string, bool) {}})
		defer cfg.Disks.Close(false)
		cfg.Disks.Start()
		time.Sleep(sbd.Poll) // virtual time: the station has read its disk after one poll
		e, order := start(t, cfg), fencing.Order{Target: "n2", Action: fencing.Off, Budget: time.Minute}
		if err := e.FenceAlone(t.Context(), order, nil); err != nil {
			t.Fatal(err)
		}
		disks[0].(*sharedDisk).lost.Store(true)
		order.Delay = 10 * time.Second
		if err := e.FenceAlone(t.Context(), order, func() bool { return true }); err == nil || orders != 1 {
			t.Errorf("after %d orders, the result is %v", orders, err)
		}
	})
}
