package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/host/supervisor"
)

// Any recovery empties unlogged tables. So the last primary, if it was shut down cleanly, is held: its server stays stopped until it is promoted
// again, and then starts as a primary on the same timeline. When another node is promoted, it starts as a replica.

// isResumable reports whether the instance should be held. Never with other sites: they fetch the last writes from a running server.
func (r *Runner) isResumable(ctx context.Context, s settings, record Record, self string, l Local) (bool, error) {
	if !l.Clean || record.Primary != self || record.Quorum == quorumSealed || len(s.otherSites) > 0 {
		return false, nil
	}
	own, err := s.trailTo(l.Checkpoint)
	if err != nil {
		return false, err
	}
	m, err := r.marks(ctx, s, record.System)
	return err == nil && m.mayResume(record, self, own) && !m.forked(record, r.c.Host.LogLineage()), err
}

// stepHeld is the controller's step for a held instance.
func (c *controller) stepHeld(ctx context.Context) (time.Duration, error) {
	if c.heldSince.IsZero() {
		c.heldSince = time.Now()
	}
	if err := c.s.checkNoServer(); err != nil {
		c.setBlocked(err.Error())
		return 0, err
	}
	c.setBlocked("")
	if err := c.refreshRecord(ctx, 0); err != nil {
		return 0, err
	}
	m, err := c.readMarks(ctx)
	if err != nil {
		return 0, err
	}
	if c.record.Primary != c.self || !c.record.Has(c.self) || c.record.Quorum == quorumSealed || m.forked(c.record, c.r.c.Host.LogLineage()) {
		return 0, c.r.notes.Save(c.s.resource, instanceState{})
	}
	c.setDegraded("")
	wait := pollInterval
	if time.Since(c.heldSince) < promotionGrace {
		wait = busyInterval / 2
	}
	return wait, c.reportHeld(ctx)
}

// reportHeld offers the instance for promotion, ahead of the replicas.
func (c *controller) reportHeld(ctx context.Context) error {
	if err := c.reportCopy(ctx, cluster.Copy{State: "stopped", Unreadable: true, Note: "starts at the next promotion"}); err != nil {
		return err
	}
	return c.setAttribute(ctx, &c.follower.score, "master-"+c.s.resource, promotionScore("101", c.s.freeSpace()))
}

// errNotResumable means that an instance has to be promoted as a replica.
var errNotResumable = errors.New("the data has changed since the primary was shut down")

// resume starts an instance that is held as the primary.
func (r *Runner) resume(ctx context.Context, req resources.Request, s settings) error {
	if err := s.checkNoServer(); err != nil {
		return err
	}
	l, _, err := s.examineData(ctx)
	if err != nil {
		return err
	}
	record, err := r.readRecord(ctx, s)
	if err != nil {
		return err
	}
	own, err := s.trailTo(l.Checkpoint)
	if err != nil {
		return err
	}
	err = r.updateMarks(ctx, s, record.System, func(m *marks) error {
		log := r.c.Host.LogLineage()
		if !l.Clean || l.System != record.System || !m.mayResume(record, req.Node, own) || m.forked(record, log) {
			return errNotResumable
		}
		m.resumed, m.highest, m.log = own.point, own.timeline, log
		return nil
	})
	if err != nil {
		return err
	}
	// As at any promotion, this voids the changes that the last primary may still have in flight.
	if err := r.c.Host.CompareAndSwap(ctx, s.resource, record.String(), record.with(func(*Record) {}).String()); err != nil {
		return err
	}
	if err := r.notes.Save(s.resource, instanceState{Serves: true, Promoted: true}); err != nil {
		return err
	}
	if err := errors.Join(s.prepare(), s.mark(record.System)); err != nil {
		return err
	}
	s.asPrimary = true
	if err := r.startServer(ctx, s); err != nil {
		return fmt.Errorf("start PostgreSQL as the primary: %w", err)
	}
	r.swapScores(ctx, s, req.Node, record)
	return supervisor.Err(r.finishPromotion(ctx, req, s))
}

// updateStandbySignal writes or removes standby.signal.
func (s settings) updateStandbySignal() error {
	path := s.inData("standby.signal")
	if s.asPrimary {
		return s.removeAll(path)
	}
	return s.write(path, nil, 0o600)
}
