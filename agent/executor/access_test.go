package executor

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"paceline/fencing"
)

// holdInterval is how often the takeover holds the lease.
const holdInterval = 150 * time.Millisecond

// isolation is what happens to one of two nodes with storage fencing. Times count from the loss of its session.
type isolation struct {
	detected time.Duration // the takeover begins
	delay    time.Duration // of its order
	byAccess bool          // that order goes to the storage, not to a BMC
	takes    time.Duration // each action of the storage
	revoked  time.Duration // the peer fences this node
	hangs    time.Duration // the storage stops responding

	ordered, cutOff time.Duration // results; 0 if it did not happen
}

const isolationEnd = 4 * lease

func drawIsolation(seed uint64) isolation {
	r := rand.New(rand.NewPCG(seed, 1))
	within := func(limit time.Duration) time.Duration { return time.Duration(1 + r.Int64N(int64(limit))) }
	i := isolation{
		detected: within(lease / 4), delay: within(2 * lease), byAccess: r.IntN(3) == 0, takes: within(lease / 10), revoked: time.Hour, hangs: time.Hour,
	}
	switch r.IntN(3) {
	case 0:
		i.revoked = within(i.detected + i.delay + time.Second)
	case 1:
		i.hangs = within(2 * lease)
	}
	return i
}

// devices returns the Config.Fence of a BMC and a storage, which does one thing at a time.
func (i *isolation) devices(began time.Time) func(context.Context, fencing.Order) error {
	slot := make(chan struct{}, 1)
	return func(ctx context.Context, o fencing.Order) error {
		if o.Device.Unfencing != "" {
			select {
			case slot <- struct{}{}:
				defer func() { <-slot }()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		at, takes := time.Since(began), i.takes
		if o.Action == fencing.Off {
			i.ordered = at
			return errors.New("the device fails")
		}
		if at >= i.hangs {
			takes = time.Hour
		}
		select {
		case <-time.After(takes):
		case <-ctx.Done():
			return ctx.Err()
		}
		if at >= i.revoked {
			return fencing.ErrPowerOff
		}
		return nil
	}
}

func (i *isolation) play(t *testing.T, dir string, a *agents) {
	storage, cfg, began := fencing.Device{ID: "scsi", Unfencing: fencing.UnfencedByTarget}, config(dir, a), time.Now()
	cfg.Fence = i.devices(began)
	e := start(t, cfg)
	dial(t, e, hello(1)).close()
	time.Sleep(i.detected) // virtual time, as below
	order := fencing.Order{Action: fencing.Off, Target: "n2", Delay: i.delay, Budget: time.Minute}
	if i.byAccess {
		order.Device = storage
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		if e.FenceAlone(t.Context(), order, func() bool { return true }, storage) == nil {
			t.Error("a device that fails has confirmed the fencing")
		}
	})
	for ; time.Since(began) < isolationEnd; time.Sleep(holdInterval) {
		if e.HoldLease(storage); i.cutOff == 0 && e.Status().CutOff != "" {
			i.cutOff = time.Since(began)
		}
	}
	wg.Wait()
	stopExecutor(t, e)
}

func (i *isolation) fault() string {
	due, lost := i.detected+i.delay, min(i.revoked, i.hangs)
	noticed := max(i.revoked, i.detected) + 2*i.takes + accessPause + holdInterval
	switch {
	case i.cutOff > 0 && i.cutOff < lost:
		return "the lease ended although the node had access"
	case lost < isolationEnd && (i.cutOff == 0 || i.cutOff > min(lost+lease, max(noticed+lease/8, lease))+2*holdInterval):
		return "the lease was held for too long"
	case i.ordered > 0 && (noticed < due || i.byAccess && i.revoked < due):
		return "a fenced node has fenced back"
	case i.revoked > due && !i.byAccess && i.ordered != due, lost > due && i.byAccess && i.ordered != due+i.takes:
		return "the order did not leave on time"
	}
	return ""
}

func TestAnIsolatedNodeActsOnlyWhileItHasStorageAccess(t *testing.T) {
	for seed := range uint64(150) {
		i := drawIsolation(seed)
		bubble(t, i.play)
		if fault := i.fault(); fault != "" {
			t.Errorf("seed %d: %s: %+v", seed, fault, i)
		}
	}
}
