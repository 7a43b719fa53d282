package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/native"
)

// Under quorum commit, no replica knows whether it has every acknowledged write. A promotion therefore seals the Record. The replicas then
// disconnect, so that the old primary can acknowledge nothing more, and publish their trails. Two of those suffice (quorumHolder).

// quorumState is the state of quorum commit in a Record.
type quorumState string

const (
	noQuorum     quorumState = ""
	quorumOpen   quorumState = "open"
	quorumSealed quorumState = "sealed"
)

// sealMax is how long a promotion waits for the trails. After that, no replica offers itself until they are there.
const sealMax = 10 * time.Second

// seal identifies the sealed Record.
func (c *controller) seal() string {
	return fmt.Sprintf("%s/%d", c.r.c.Host.LogLineage(), c.record.Version)
}

// findHolder is quorumHolder for the published trails.
func (c *controller) findHolder(ctx context.Context) (string, map[string]trail, error) {
	m, err := c.readMarks(ctx)
	if err != nil {
		return "", nil, err
	}
	trails, err := c.publishedTrails(ctx, c.seal(), c.record.Copies)
	return quorumHolder(c.record, m, trails), trails, err
}

// answerSeal is a replica's part of the comparison. It also finds out whether one is possible.
func (c *controller) answerSeal(ctx context.Context, state cluster.State) error {
	f := &c.follower
	e := &f.evidence
	e.comparable = slices.ContainsFunc(others(state.On(c.s.resource), c.self), func(n string) bool { return c.record.Has(n) && isReachable(state, n) })
	if c.record.Quorum != quorumSealed || e.marks.forked(c.record, e.log) {
		f.sealedAt = time.Time{}
		return nil
	}
	if f.sealedAt = cmp.Or(f.sealedAt, time.Now()); time.Since(f.sealedAt) > sealMax {
		holder, _, err := c.findHolder(ctx)
		if err != nil {
			return err
		}
		e.comparable = holder != ""
	}
	if err := c.setUpstream(ctx, source{}); err != nil {
		return err
	}
	row, err := c.db.row(ctx, 2, "select exists (select from pg_stat_wal_receiver), pg_last_wal_receive_lsn() is not null")
	if err != nil || row[0] == "t" || strings.HasPrefix(f.walEnd.value, c.seal()+",") {
		return err
	}
	var own trail
	final := row[1] == "t" // a server asks for a stream only when it has read all its files
	if final {
		own, err = c.s.serverTrail(ctx)
	} else {
		own, final, err = c.finalTrail(ctx)
	}
	if err != nil || !final {
		return err
	}
	return c.publishTrail(ctx, c.seal(), own)
}

// sealQuorum seals a Record under quorum commit, and waits for enough trails. The instance's own controller must be running.
func (c *controller) sealQuorum(ctx context.Context) error {
	for began := time.Now(); ; {
		err := c.refreshRecord(ctx, 0)
		switch {
		case err != nil:
			began = time.Now() // there is no coordinator
		case c.record.Quorum == noQuorum || !c.record.Has(c.self):
			return nil
		case c.record.Quorum == quorumOpen:
			err = c.commit(ctx, func(n *Record) { n.Quorum = quorumSealed })
		default:
			var holder string
			if holder, _, err = c.findHolder(ctx); holder != "" {
				return nil
			}
		}
		native.Doing(ctx, "comparing the WAL of the replicas")
		if time.Since(began) > sealMax+recordInterval || !clock.Sleep(ctx, 2*fastPoll) {
			return cmp.Or(err, errors.New("quorum_commit needs the WAL positions of two replicas: start the database on another node"))
		}
	}
}

// catchUp fetches the acknowledged writes that the local replica lacks, and returns the closed form of a sealed record, which the
// promotion commits. If that takes too long, it hands over to the node that has them.
func (c *controller) catchUp(ctx context.Context, d *db, sealed Record) (Record, error) {
	c.record, c.recordText = sealed, sealed.String()
	holder, trails, err := c.findHolder(ctx)
	if holder == "" {
		return sealed, cmp.Or(err, cluster.ErrChanged)
	}
	if holder != c.self {
		c.r.fetchLatestWAL(ctx, c.s, d, c.r.clusterState(), []string{holder})
		if trails[c.self], err = c.s.serverTrail(ctx); err != nil {
			return sealed, err
		}
	}
	closed := closeQuorum(sealed, holder, trails)
	c.log.Info("compared the WAL of the replicas", "ends", fmt.Sprint(trails), "complete", closed.Copies)
	if closed.Has(c.self) {
		return closed, nil
	}
	return closed, c.commit(ctx, func(n *Record) { n.Primary, n.Copies, n.Quorum = holder, closed.Copies, noQuorum })
}
