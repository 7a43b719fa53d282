package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
)

// marksName is the key of a database's marks in the cluster's store.
func (s settings) marksName() string { return s.resource + ".wal-position" }

func (r *Runner) marks(ctx context.Context, s settings, system string) (marks, error) {
	text, err := r.c.Host.Get(ctx, s.marksName())
	return parseMarks(text, system), err
}

func (c *controller) readMarks(ctx context.Context) (marks, error) {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	m, err := c.r.marks(ctx, c.s, c.record.System)
	if err != nil {
		return m, &stateUnavailableError{err}
	}
	return m, nil
}

// updateMarks commits a change of the marks. change may be called several times; if it fails, nothing is committed.
func (r *Runner) updateMarks(ctx context.Context, s settings, system string, change func(*marks) error) error {
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	for {
		text, err := r.c.Host.Get(ctx, s.marksName())
		if err != nil {
			return err
		}
		m := parseMarks(text, system)
		if err := change(&m); err != nil || m.String() == text {
			return err
		}
		if err := r.c.Host.CompareAndSwap(ctx, s.marksName(), text, m.String()); !errors.Is(err, cluster.ErrChanged) {
			return err
		}
	}
}

// serverTrail returns the trail of the running local server.
func (s settings) serverTrail(ctx context.Context) (trail, error) {
	d, err := s.connectLocal(ctx, forReplication)
	if err != nil {
		return trail{}, err
	}
	defer d.close()
	is, err := identifySystem(ctx, d)
	if err != nil {
		return trail{}, err
	}
	return s.trailTo(point{is.Timeline, is.Written})
}

// primaryTrail is serverTrail for a primary, whose WAL senders may all be in use.
func (s settings) primaryTrail(ctx context.Context, d *db) (trail, error) {
	end, err := flushPosition(ctx, d)
	if err != nil {
		return trail{}, err
	}
	return s.trailTo(end)
}

// reserveTimeline commits and returns a unique timeline for promoting the local replica. It refuses a copy that is not eligible.
func (r *Runner) reserveTimeline(ctx context.Context, s settings, record Record, self string, own trail) (next int, err error) {
	err = r.updateMarks(ctx, s, record.System, func(m *marks) error {
		if m.outdatedReason(record, self, own) != "" { // the server may still be replaying what it has
			if disk, err := s.onDisk(ctx); err == nil && own.before(disk.point) {
				own = disk.trail
			}
		}
		e := evidence{self: self, record: record, marks: *m, log: r.c.Host.LogLineage(), own: own}
		if _, why := e.judge(reachableIn(r.clusterState())); why != "" {
			_ = r.c.Host.SetTransient(ctx, self, "master-"+s.resource, "") // the controller sets it again
			return errors.New(why)
		}
		m.log = e.log
		if record.isStandby() {
			m.floor = point{}
		}
		next = slices.Max(append(s.timelines(), m.highest, own.timeline)) + 1
		m.highest = next
		return nil
	})
	return next, err
}

// replayedByAll returns a position that a primary and all other nodes in Record.Copies have; false if that is not known for one of them.
// Without replicas it is the last checkpoint: the flush position may be in the middle of a record, which a crash would undo.
func replayedByAll(ctx context.Context, d *db, replicas []string, replayed map[string]LSN) (LSN, bool, error) {
	if len(replicas) == 0 {
		value, err := d.value(ctx, "select checkpoint_lsn from pg_control_checkpoint()")
		if err != nil {
			return 0, false, err
		}
		at, err := ParseLSN(value)
		return at, err == nil, err
	}
	least := LSN(math.MaxUint64)
	for _, n := range replicas {
		least = min(least, replayed[n])
	}
	return least, least != 0, nil
}

// leaveBehind lets the floor pass the data of a dropped replica, which the Record cannot recognize on a machine with another name.
func (c *controller) leaveBehind(ctx context.Context) error {
	end, err := flushPosition(ctx, c.db)
	if err = errors.Join(err, c.writeWAL(ctx)); err == nil {
		c.leader.beyond = end.at + 1
	}
	return err
}

// raiseFloor commits the primary's position after a promotion, and whenever a replica joins or leaves.
func (c *controller) raiseFloor(ctx context.Context, now SyncState) error {
	l := &c.leader
	if l.trail.timeline == 0 {
		t, err := c.s.primaryTrail(ctx, c.db)
		if err != nil {
			return err
		}
		l.trail = t
	}
	replicas := others(now.Copies, c.self)
	at, known, err := replayedByAll(ctx, c.db, replicas, l.replayed)
	if err != nil {
		return err
	}
	if len(replicas) == 0 {
		at = max(at, l.beyond)
	}
	var to point
	if known {
		to = l.trail.upTo(at)
	}
	occasion := fmt.Sprint(to.timeline, at >= l.beyond, replicas, lists.WithoutFunc(replicas, func(n string) bool { return now.peer(n).Lost }))
	if occasion == l.floored {
		return nil
	}
	l.floor = max(l.floor, to.at) // also if the commit's result stays unknown
	if err := c.r.updateMarks(ctx, c.s, c.record.System, func(m *marks) error { m.raise(l.trail, to); m.log = l.log; return nil }); err != nil {
		return err
	}
	l.floored = occasion
	return nil
}

// floorAtStop finds what all copies have when the primary here is about to stop. The function that it returns commits that after the stop.
// Without a coordinator the floor stays where it is.
func (r *Runner) floorAtStop(ctx context.Context, s settings, d *db, record Record, self string) func() {
	own, err := s.primaryTrail(ctx, d)
	list, err1 := connections(ctx, d)
	if errors.Join(err, err1) != nil {
		return func() {}
	}
	replayed, replicas := map[string]LSN{}, others(record.Copies, self)
	for _, k := range list {
		replayed[k.name] = k.replayed
	}
	at, known, err := replayedByAll(ctx, d, replicas, replayed)
	return func() {
		if len(replicas) == 0 {
			if l, _, err := s.examineData(ctx); err == nil {
				at = max(at, l.Checkpoint.at)
			}
		}
		if err != nil || !known {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := r.updateMarks(ctx, s, record.System, func(m *marks) error { m.raise(own, own.upTo(at)); return nil }); err != nil {
			r.log.Warn("the final WAL position was not committed", "res", s.resource, "err", err)
		}
	}
}

// dropFloor discards the committed positions beyond the data that the operator chose. The next promotion uses a new timeline.
func (r *Runner) dropFloor(ctx context.Context, s settings, system string, timeline int) error {
	return r.updateMarks(ctx, s, system, func(m *marks) error {
		m.highest, m.log = max(m.highest, timeline), r.c.Host.LogLineage()
		m.floor, m.resumed = point{}, point{m.highest, math.MaxUint64}
		return nil
	})
}

// adoptRestored commits data that the operator has restored as the database. No server may be running. The data is promoted on a new
// timeline, and the other nodes are rewound or re-cloned.
func (r *Runner) adoptRestored(ctx context.Context, s settings, self string) error {
	state := r.clusterState()
	if i := slices.IndexFunc(state.Instances, func(i cluster.Instance) bool { return i.Of(s.resource) && i.Role == "Promoted" }); i >= 0 {
		return fmt.Errorf("restored data cannot replace the database while %s is its primary: stop the resource first", state.Instances[i].Node)
	}
	c, err := s.control(ctx)
	if err != nil {
		return err
	}
	system := c["Database system identifier"]
	for {
		record, err := r.readRecord(ctx, s)
		if err != nil {
			return err
		}
		next := record.with(func(n *Record) { n.System, n.Primary, n.Copies, n.Found = system, self, []string{self}, nil })
		if err := r.c.Host.CompareAndSwap(ctx, s.resource, record.String(), next.String()); err == nil {
			return r.dropFloor(ctx, s, system, c.checkpoint().timeline)
		} else if !errors.Is(err, cluster.ErrChanged) {
			return err
		}
	}
}
