package dnsupdate

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/watch"
)

// updater maintains the records of one resource.
type updater struct {
	resource string
	log      *slog.Logger
	view     cluster.View
	wake     chan struct{} // requests a reconcile

	busy     sync.Mutex // held during exchanges with the server
	syncer   syncer
	register *register

	mu           sync.Mutex
	config       config
	former       *former      // nil unless records may remain elsewhere
	synced       bool         // the server has had the records at least once
	updateError  string       // why the server is not up to date, or ""
	removalError string       // why records remain on the previous server, or ""
	changed      watch.Signal // fires when degradedReason changes
}

func (v *updater) setConfig(c config) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.config = c
}

// state returns degradedReason, and a channel that is closed when it changes.
func (v *updater) state() (string, <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.degradedReason(), v.changed.Next()
}

// degradedReason joins the current errors. The caller holds mu.
func (v *updater) degradedReason() string {
	if v.updateError != "" && v.removalError != "" {
		return v.updateError + "; " + v.removalError
	}
	return v.updateError + v.removalError
}

// run brings the server up to date whenever the cluster changes.
func (v *updater) run(ctx context.Context) {
	var leaving sync.WaitGroup
	defer leaving.Wait()
	begun := false
	for ctx.Err() == nil {
		_, changed := v.view.Now()
		var again <-chan time.Time
		if v.reconcile(ctx, false) != nil {
			again = time.After(retry)
		}
		if !begun && v.hasMoved() {
			begun = true
			leaving.Go(func() { v.removeFormer(ctx) })
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-v.wake:
		case <-again:
		}
	}
}

// reconcile updates the server and shares the memo with the other nodes. With refresh it first queries the server's records. It fails if
// the server cannot be queried or updated.
func (v *updater) reconcile(ctx context.Context, refresh bool) error {
	s, _ := v.view.Now()
	if s.MayAnswer() != "" { // the state may be stale: change nothing
		return nil
	}
	m, err := v.updateServer(ctx, s, refresh)
	if err == nil {
		v.register.publish(ctx, s, m, refresh)
	}
	return err
}

// updateServer applies s to the server, or a newer state if one arrives while it waits for the lock.
func (v *updater) updateServer(ctx context.Context, s cluster.State, refresh bool) (memo, error) {
	v.busy.Lock()
	defer v.busy.Unlock()
	if now, _ := v.view.Now(); now.MayAnswer() == "" {
		s = now
	}
	v.mu.Lock()
	c := v.config
	v.mu.Unlock()
	within, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	others, err := v.syncer.sync(within, clientFor(c), c.zone, s, refresh)
	switch {
	case ctx.Err() != nil: // canceled: the outcome is unknown
	case err != nil:
		v.setUpdateError(err.Error())
	case len(others) > 0:
		v.setUpdateError(describeConflicts(others))
	default:
		v.setUpdateError("")
	}
	if err == nil {
		v.syncer.theirs = theirs(others)
		v.mu.Lock()
		v.synced = true
		v.mu.Unlock()
	}
	return memo{placeOf(c.params), v.syncer.theirs}, err
}

// lastLocation returns where the records are, for the next start on this node.
func (v *updater) lastLocation() *former {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.former != nil && !v.synced {
		return v.former // they never reached the new server
	}
	return &former{config: v.config, ours: v.syncer.ours, theirs: v.syncer.theirs}
}

func (v *updater) setUpdateError(why string) {
	v.change(func() { v.updateError = why })
}

// change applies a change under mu, and logs and signals a new degradedReason.
func (v *updater) change(change func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	before := v.degradedReason()
	change()
	why := v.degradedReason()
	if why == before {
		return
	}
	if why == "" {
		v.log.Info("the records on the DNS server are up to date", "res", v.resource)
	} else {
		v.log.Warn("some records on the DNS server are not up to date", "res", v.resource, "err", why)
	}
	v.changed.Notify()
}

// clear removes the resource's records from the server, except those changed outside the cluster.
func (v *updater) clear(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	return v.syncer.clear(ctx, clientFor(v.config), v.config.zone)
}
