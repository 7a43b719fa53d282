package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paceline/resources/cluster"
)

// After a forced quorum, the Record may list nodes that lack acknowledged writes. It counts again once its Copies were replaced: by a primary
// that is still running, by a comparison of all copies, or by the operator's consent.

// walEndOf begins the name of the transient attribute in which a replica publishes the log's lineage and the end of its trail.
const walEndOf = "wal-end-"

// confirmCopies commits nodes as those with every acknowledged write, and then the lineage in which that is known.
func (c *controller) confirmCopies(ctx context.Context, nodes []string, log string) error {
	if err := c.commit(ctx, func(n *Record) { n.Copies = nodes }); err != nil {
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
	fetched, absent := os.Stat(filepath.Join(c.s.datadir, "pg_wal", "RECOVERYXLOG"))
	own, err1 := c.s.serverTrail(ctx)
	last := f.sampled
	f.sampled, f.sampledAt = point{}, time.Now()
	if err = errors.Join(err, err1); err != nil || own.before(disk.point) || absent == nil && fetched.Size() > 0 {
		return own, false, err
	}
	f.sampled = own.point
	return own, last == own.point, nil
}

// compareCopies publishes this replica's trail, and confirms the complete copies once all nodes have published theirs.
func (c *controller) compareCopies(ctx context.Context, state cluster.State) error {
	const timelinesMax = 16
	e, name := c.follower.evidence, walEndOf+c.s.resource
	own, final, err := c.finalTrail(ctx)
	if !final {
		return err
	}
	text, ends := e.log, own.ends()
	for _, end := range ends[max(0, len(ends)-timelinesMax):] {
		text += fmt.Sprintf(",%d %v", end.timeline, end.at)
	}
	if err := c.setAttribute(ctx, &c.follower.walEnd, name, text); err != nil {
		return err
	}
	nodes, trails := slices.Concat(c.record.Members, without(state.On(c.s.resource), c.record.Members)), map[string]trail{}
	for _, n := range nodes {
		text, err := c.readAttribute(ctx, n, name)
		if err != nil {
			return &stateUnavailableError{err}
		}
		if ends := parseHistory(strings.ReplaceAll(text, ",", "\n")); len(ends) > 0 && strings.HasPrefix(text, e.log+",") {
			trails[n] = trail{ends[:len(ends)-1], ends[len(ends)-1]}
		}
	}
	if complete := completeCopies(nodes, trails); slices.Contains(complete, c.self) {
		c.log.Info("compared the WAL of all copies", "ends", fmt.Sprint(trails))
		return c.confirmCopies(ctx, complete, e.log)
	}
	return nil
}
