package server

import (
	"context"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// instanceBan returns the constraints that stop the instance of a clone on one node and keep all roles where they are. They expire, in case
// no coordinator is left to remove them.
func (s *handler) instanceBan(ctx context.Context, q *request, snap status.Snapshot, clone *cib.Resource, node string, wait time.Duration) (restartStep, error) {
	if clone.Kind != cib.KindClone {
		return restartStep{}, q.refusal("%s is not a clone, so it has no instances for a rolling restart",
			clone.ID).WithHint("omit --rolling")
	}
	members, unmanaged := status.Primitives(clone), settings.Unmanaged(snap.CIB, node)
	if lists.Overlap(members, unmanaged) {
		return restartStep{}, q.refusal("%s is not managed on %s", clone.ID, node).WithHint("`paceline explain %s` shows why", clone.ID)
	}
	var hidden *access.Mask
	if q.may.limited {
		var err error
		if hidden, err = q.may.hiddenMask(); err != nil {
			return restartStep{}, err
		}
	}
	now := time.Now()
	active, primary := false, false
	for _, p := range s.planOf(ctx, snap, now).Active {
		if !slices.Contains(members, status.BaseID(p.Resource)) {
			continue
		}
		if hidden != nil && hidden.Names(p.Node) { // the client could neither restart that instance nor wait for it
			return restartStep{}, q.forbidden("%s runs on a node that user %s may not read", clone.ID, q.may.who.Name).
				WithHint("a rolling restart needs read permission for the nodes of all instances")
		}
		if p.Node == node {
			active, primary = true, primary || promoted(p.Role)
		}
	}
	if !active {
		return restartStep{}, q.refusal("%s is not running on %s", clone.ID, node).WithHint("`paceline status` shows where it is running")
	}
	ban := func(id, operation, role string) *cib.Location {
		return expiring(id, clone.ID, role, "-INFINITY", now.Add(3*wait), nodeExpression(id+"-node", operation, node))
	}
	id := settings.RestartBan(clone.ID)
	if primary {
		return banStep(node, ban(id, "eq", ""), ban(id+"-pin", "ne", "Promoted")), nil
	}
	return banStep(node, ban(id, "eq", "")), nil
}

// restartInstance restarts the instance of a clone on one node. A promoted instance is promoted again in place.
func (s *handler) restartInstance(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, clone *cib.Resource, wait time.Duration) (*api.ChangeReply, error) {
	step, err := s.instanceBan(ctx, q, snap, clone, r.Instance, wait)
	if err != nil {
		return nil, err
	}
	reboots, err := s.guardRestart(ctx, q, &r, snap, step.apply)
	if err != nil {
		return nil, err
	}
	commit := func(ctx context.Context, what string, awaited []string, changes ...cib.Change) (*api.ChangeReply, error) {
		e := resourceEdit(q, r, cib.Change{Batch: changes})
		e.message, e.wait = e.message+": "+what+" "+step.name, wait
		e.step, e.awaited, e.reboots = true, awaited, reboots
		return s.commit(ctx, q, e)
	}
	if r.DryRun {
		return commit(ctx, "stop on", nil, step.apply)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*wait+api.RequestMax)
	defer cancel()
	down, stopErr := commit(ctx, "stop on", status.Primitives(clone), step.apply)
	if stopErr != nil && !lacksCoordinator(stopErr) {
		return nil, stopErr // nothing was changed
	}
	up, err := commit(ctx, "start on", nil, step.undo[0])
	if pin := step.undo[1:]; err == nil && len(pin) > 0 {
		s.awaitPromotion(ctx, clone, r.Instance, min(wait, promotionWait))
		_, err = commit(ctx, "done on", nil, pin...)
	}
	if err != nil {
		return nil, api.AsError(err, q.what, "").WithHint(unfinishedHint, "clear", clone.ID)
	}
	if stopErr != nil {
		return nil, stopErr
	}
	up.Actions, up.Failures, up.Changes = slices.Concat(down.Actions, up.Actions), slices.Concat(down.Failures, up.Failures), []api.Change{}
	up.Settled = up.Settled && down.Settled
	return up, nil
}

// promotionWait is how long the promoted role is kept for a restarted instance. Agents set their promotion score after the start.
const promotionWait = 30 * time.Second

// awaitPromotion returns when the instance on a node is promoted or does not run, or after limit.
func (s *handler) awaitPromotion(ctx context.Context, clone *cib.Resource, node string, limit time.Duration) {
	members := status.Primitives(clone)
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(promotionPoll) {
		snap, err := s.State.Snapshot(ctx)
		if err != nil {
			return
		}
		waits := slices.ContainsFunc(s.planOf(ctx, snap, time.Now()).Active, func(p status.Placement) bool {
			return p.Node == node && slices.Contains(members, status.BaseID(p.Resource)) && !promoted(p.Role)
		})
		if !waits {
			return
		}
	}
}
