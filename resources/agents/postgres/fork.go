package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"paceline/resources/cluster"
)

// After a forced quorum, the Record may list nodes that lack acknowledged writes. It counts again once its Copies were replaced: by a primary
// that is still running, by a comparison of all copies, or by the operator's consent.

// walEndOf begins the name of the transient attribute in which a replica publishes the end of its trail.
const walEndOf = "wal-end-"

// confirmCopies commits nodes as those with every acknowledged write, and then the lineage in which that is known.
func (c *controller) confirmCopies(ctx context.Context, nodes []string, log string) error {
	if err := c.commit(ctx, func(n *Record) { n.Copies, n.Quorum = nodes, noQuorum }); err != nil {
		return err
	}
	c.log.Info("quorum was forced: the nodes with every acknowledged write were determined again", "nodes", nodes)
	return c.r.updateMarks(ctx, c.s, c.record.System, func(m *marks) error { m.log = log; return nil })
}

// checkLineage lets a primary that has run through a forced quorum select its replicas again.
func (c *controller) checkLineage(ctx context.Context) error {
	log := c.r.c.Host.LogLineage()
	if log == c.leader.log {
		return nil
	}
	m, err := c.readMarks(ctx)
	if err == nil && m.forked(c.record, log) {
		err = c.confirmCopies(ctx, []string{c.self}, log)
	}
	if err == nil {
		c.leader.log, c.leader.mark = log, 0
	}
	return err
}

// finalTrail returns the server's trail, and whether that is all the WAL of this node. One sample does not tell: a segment is missing while
// the server replaces it with the archive's.
func (c *controller) finalTrail(ctx context.Context) (own trail, final bool, err error) {
	f := &c.follower
	if time.Since(f.sampledAt) < recordInterval {
		return own, false, nil
	}
	disk, err := c.s.onDisk(ctx)
	fetched, absent := os.Stat(c.s.inData("pg_wal", "RECOVERYXLOG"))
	own, err1 := c.s.serverTrail(ctx)
	last := f.sampled
	f.sampled, f.sampledAt = point{}, time.Now()
	if err = errors.Join(err, err1); err != nil || own.before(disk.point) || absent == nil && fetched.Size() > 0 {
		return own, false, err
	}
	f.sampled = own.point
	return own, last == own.point, nil
}

// publishTrail publishes the end of this replica's WAL. occasion names the comparison for which it is valid.
func (c *controller) publishTrail(ctx context.Context, occasion string, own trail) error {
	const timelinesMax = 16
	text, ends := occasion, own.ends()
	for _, end := range ends[max(0, len(ends)-timelinesMax):] {
		text += fmt.Sprintf(",%d %v", end.timeline, end.at)
	}
	return c.setAttribute(ctx, &c.follower.walEnd, walEndOf+c.s.resource, text)
}

// publishedTrails returns what nodes have published for an occasion.
func (c *controller) publishedTrails(ctx context.Context, occasion string, nodes []string) (map[string]trail, error) {
	trails := map[string]trail{}
	for _, n := range nodes {
		text, err := c.readAttribute(ctx, n, walEndOf+c.s.resource)
		if err != nil {
			return nil, &stateUnavailableError{err}
		}
		if ends := parseHistory(strings.ReplaceAll(text, ",", "\n")); len(ends) > 0 && strings.HasPrefix(text, occasion+",") {
			trails[n] = trail{ends[:len(ends)-1], ends[len(ends)-1]}
		}
	}
	return trails, nil
}

// compareCopies publishes this replica's trail, and confirms the complete copies once all nodes have published theirs.
func (c *controller) compareCopies(ctx context.Context, state cluster.State) error {
	e := c.follower.evidence
	own, final, err := c.finalTrail(ctx)
	if !final {
		return err
	}
	if err := c.publishTrail(ctx, e.log, own); err != nil {
		return err
	}
	nodes := slices.Concat(c.record.Members, without(state.On(c.s.resource), c.record.Members))
	trails, err := c.publishedTrails(ctx, e.log, nodes)
	if err != nil {
		return err
	}
	if complete := completeCopies(nodes, trails); slices.Contains(complete, c.self) {
		c.log.Info("compared the WAL of all copies", "ends", fmt.Sprint(trails))
		return c.confirmCopies(ctx, complete, e.log)
	}
	return nil
}
