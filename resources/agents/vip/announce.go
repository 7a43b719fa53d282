package vip

import (
	"context"
	"time"

	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/netinfo"
)

// announce tells the segment about the new owner: the first time now, the others in the background. It takes over seg.
func (r *Runner) announce(ctx context.Context, resource string, seg *segment, s settings) {
	if len(s.intervals) > 0 {
		r.announced(resource, seg.announce()) // the address works all the same: neighbours ask when their entry ages
	}
	if r.oneShot {
		for range min(len(s.intervals)-1, 2) {
			time.Sleep(oneShotPause)
			_ = seg.announce()
		}
		seg.conn.Close()
		return
	}
	r.announcers.Start(ctx, resource, struct{}{}, func(ctx context.Context) {
		r.first(ctx, resource, seg, s.intervals)
		r.periodic(ctx, resource, s)
	})
}

// keepAnnouncing sees to it that an address that runs is announced periodically: also one whose announcer ended with an earlier
// process of the daemon. A process that ends with its operation does it once, with every recurring monitor.
func (r *Runner) keepAnnouncing(ctx context.Context, req resources.Request, s settings) {
	switch {
	case r.announcers.Running(req.Resource):
	case !r.oneShot:
		r.announcers.Start(ctx, req.Resource, struct{}{}, func(ctx context.Context) { r.periodic(ctx, req.Resource, s) })
	case req.Interval > 0:
		_, err := r.again(req.Resource, s)
		r.announced(req.Resource, err)
	}
}

// first makes the later announcements of a start. Between them we hear whether somebody else claims the address: an owner that was not
// to be heard before. It closes seg.
func (r *Runner) first(ctx context.Context, resource string, seg *segment, at []time.Duration) {
	defer seg.conn.Close() // the kernel takes its time for it
	began := time.Now()
	for _, d := range at[min(1, len(at)):] {
		due := began.Add(d)
		mac, err := seg.foreign(ctx, false, due)
		if mac != nil {
			r.log.Error("duplicate address: another host also uses it", "res", resource, "address", seg.addr, "owner", mac)
		}
		if !sleep(ctx, time.Until(due)) {
			return
		}
		if err != nil {
			r.log.Warn("cannot listen for duplicates of the address", "res", resource, "cause", err)
		}
		r.announced(resource, seg.announce())
	}
}

// periodic announces the address until ctx ends, or until it is not here any more: whoever has it then shall not be contradicted.
func (r *Runner) periodic(ctx context.Context, resource string, s settings) {
	if s.every == 0 {
		return
	}
	for sleep(ctx, s.every) {
		here, err := r.again(resource, s)
		r.announced(resource, err)
		if !here {
			return
		}
	}
}

// again announces an address, if it is here and its link works.
func (r *Runner) again(resource string, s settings) (here bool, err error) {
	have, _, err := r.find(resource, s)
	if err != nil || len(have) == 0 {
		return err != nil, err // unknown is not gone
	}
	l, err := netinfo.Link(have[0].LinkIndex)
	if err != nil {
		return true, err
	}
	if !speaks(l) || down(l) != "" {
		return true, nil
	}
	seg, err := openSegment(l, s.ip) // its hardware address may have changed
	if err != nil {
		return true, err
	}
	defer seg.conn.Close()
	return true, seg.announce()
}

// sleep waits, and says whether that was to its end.
func sleep(ctx context.Context, d time.Duration) bool {
	return ctx.Err() == nil && clock.Sleep(ctx, d)
}

// announced logs the failure of an announcement.
func (r *Runner) announced(resource string, err error) {
	if err != nil {
		r.log.Warn("cannot announce the address", "res", resource, "cause", err)
	}
}
