package server

import (
	"context"
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
)

// refresh clears the failures of one or all resources on one or all nodes, and has them probed. It stops nothing.
func (s *handler) refresh(ctx context.Context, q *request) (any, error) {
	r, snap, wanted, err := s.cleanupAsked(ctx, q)
	if err != nil {
		return nil, err
	}
	batch, forgotten := status.ForgetAll(snap.CIB, r.Node, wanted)
	if len(batch) == 0 {
		reply := emptyReply(snap, "nothing to refresh: no resource state is recorded there")
		reply.Settled = true
		return reply, nil
	}
	e := statusEdit(q, r, batch)
	e.derive = func(c *cib.CIB) []cib.Change { batch, _ := status.ForgetAll(c, r.Node, wanted); return batch }
	reply, err := s.commit(ctx, q, e)
	if err != nil {
		return nil, err
	}
	word := "marked for reprobing"
	if r.DryRun {
		word = "would be marked for reprobing"
	}
	reply.Notes = append([]string{fmt.Sprintf("%s: %d resource state records", word, forgotten)}, reply.Notes...)
	return reply, nil
}

// failcount sets or deletes fail counts. Without an operation, it sets the count of the first monitor, or deletes all counts.
func (s *handler) failcount(ctx context.Context, q *request, r api.FailcountRequest, snap status.Snapshot) (any, error) {
	id := q.PathValue("resource")
	t, err := status.Find(&snap.CIB.Configuration, status.BaseID(id))
	if err != nil {
		return nil, err
	}
	if r.Node != "" {
		if _, err := s.findNode(ctx, snap.CIB, r.Node); err != nil {
			return nil, err
		}
	}
	var batch []cib.Change
	text := ""
	if r.Value != nil {
		batch, text, err = status.SetFailcount(snap.CIB, t.Resource, id, r, time.Now())
		if err != nil {
			return nil, err
		}
	} else {
		batch, text = status.DropFailcounts(snap.CIB, id, r)
	}
	e := edit{change: cib.Change{Batch: batch}, message: q.what, dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait)}
	return s.commitStatus(ctx, q, e, text)
}

// statusEdit is the edit of a cleanup or a refresh.
func statusEdit(q *request, r api.CleanupRequest, batch []cib.Change) edit {
	return edit{change: cib.Change{Batch: batch}, message: q.what, dryRun: r.DryRun, yes: true, statusOnly: true, wait: time.Duration(r.Wait)}
}
