package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// restart stops a resource and starts it again, even if the client disconnects. A promotable clone's replicas stop first: a primary that
// stops last knows that no node has newer data, and starts again without an operator's confirmation.
func (s *handler) restart(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	if !r.DryRun {
		id := t.Resource.ID
		if t.Top().Kind == cib.KindClone {
			id = t.Top().ID
		}
		if _, busy := s.restarting.LoadOrStore(id, true); busy {
			return nil, q.refusal("another restart of %s is in progress", id).WithHint("`paceline status` shows what it waits for")
		}
		defer s.restarting.Delete(id)
	}
	if why := status.KeptStopped(&snap.CIB.Configuration, t); why != "" {
		return nil, q.refusal("it is disabled: %s", why).
			WithHint("`paceline resource start %s` starts it", t.Resource.ID)
	}
	wait := cmp.Or(time.Duration(r.Wait), api.WaitDefault)
	if r.Node != "" && t.Top().Kind == cib.KindBundle {
		return nil, q.refusal("a bundle cannot be restarted on a single node").
			WithHint("omit the node to restart all replicas")
	}
	if t.Top().Kind == cib.KindClone {
		r.Instance = cmp.Or(r.Instance, r.Node)
	}
	if r.Instance != "" {
		return s.restartInstance(ctx, q, r, snap, t.Top(), wait)
	}
	stop := setMeta(t.Resource.ID, "target-role", new(settings.RestartRole))
	reboots, err := s.guardRestart(ctx, q, &r, snap, stop)
	if err != nil {
		return nil, err
	}
	down := resourceEdit(q, r, stop)
	down.reboots = reboots
	down.wait, down.step, down.awaited = wait, true, status.Primitives(t.Resource) // it must not stay down for unrelated operations
	if r.DryRun {
		return s.commit(ctx, q, down)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*wait+api.RequestMax)
	defer cancel()
	var actions []api.Action
	var again []cib.Change
	deadline, _ := ctx.Deadline()
	down.derive = func(c *cib.CIB) []cib.Change { return settings.BeginRestart(c.Resource(t.Resource.ID), deadline) }
	for _, step := range s.restartSteps(ctx, snap, t.Top(), wait) {
		e := resourceEdit(q, r, step.apply)
		e.message += ": " + step.name
		e.wait, e.step, e.awaited = wait, true, status.Primitives(t.Top())
		reply, err := s.commit(ctx, q, e)
		if err != nil && len(again) == 0 && !lacksCoordinator(err) {
			return nil, err // nothing was changed
		}
		again = append(again, step.undo...) // also after an error, which may have come after the commit
		if err != nil {
			break
		}
		actions = append(actions, reply.Actions...)
	}
	first, stopErr := s.commit(ctx, q, down)
	up := resourceEdit(q, r, cib.Change{})
	up.message += ": start again"
	up.wait = wait
	second, err := s.startAgain(ctx, q, up, deadline, again)
	if err != nil {
		return nil, api.AsError(err, q.what, "").WithHint(unfinishedHint, "start", t.Resource.ID)
	}
	if stopErr != nil {
		return nil, stopErr
	}
	second.Actions = slices.Concat(actions, first.Actions, second.Actions)
	second.Changes, second.Notes = []api.Change{}, append(second.Notes, reboots...)
	second.Failures = append(first.Failures, second.Failures...)
	if len(second.Actions) == 0 {
		second.Notes = append(second.Notes, "nothing was restarted: `paceline explain "+t.Resource.ID+"` shows why")
	} else if !first.Settled {
		second.Notes = append(second.Notes, "it was requested to start again before it had stopped")
	}
	return second, nil
}

// guardRestart asks at a terminal before a restart reboots a VM other than the one that is named; scripts get notes. Nothing stays down, so
// the steps of the restart need no confirmation: it sets r.Yes.
func (s *handler) guardRestart(ctx context.Context, q *request, r *api.ResourceRequest, snap status.Snapshot, stop cib.Change) (notes []string, err error) {
	if next, err := cib.Apply(snap.CIB, stop); err == nil { // the commit reports an error
		p := s.previewOf(ctx, snap, next)
		notes = p.Reboots(lists.Without(p.Lost(), q.PathValue("resource"))...)
	}
	if q.occasion().Has(api.AtTerminal) && !r.Yes && !r.DryRun {
		err = confirm(q, notes)
	}
	r.Yes = true
	return notes, err
}

// startAgain ends the restart with a deadline, even if its resource was renamed, and removes its bans. The marks need no permission.
func (s *handler) startAgain(ctx context.Context, q *request, up edit, deadline time.Time, bans []cib.Change) (*api.ChangeReply, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	up.derive = func(c *cib.CIB) []cib.Change {
		roles, marks := settings.EndRestarts(&c.Configuration, deadline.Equal)
		return slices.Concat(roles, marks, bans)
	}
	roles, marks := settings.EndRestarts(&snap.CIB.Configuration, deadline.Equal)
	if up.change.Batch = append(roles, bans...); len(roles) > 0 {
		return s.commit(ctx, q, up)
	}
	if len(marks)+len(bans) == 0 { // the stop was refused, or the resource is deleted
		return emptyReply(snap), nil
	}
	if _, err = s.State.Apply(ctx, Command{Derive: up.derive, User: q.who.user, Message: up.message}); err != nil {
		return nil, err
	}
	return s.settle(ctx, emptyReply(snap, "a later command has changed its target role, and takes precedence"), up)
}

// dropPastRestarts keeps a configuration that was saved during a restart from stopping the resource again.
func (e *edit) dropPastRestarts(c *cib.CIB) {
	if whole := e.change.Configure; whole != nil {
		if _, err := cib.Apply(c, e.change); err == nil { // outcomeOf reports a malformed one
			e.change = configureChange(settings.WithoutPastRestarts(&whole.Configuration, &c.Configuration))
		}
	}
}

// unfinishedHint follows the error of a restart's last step.
const unfinishedHint = "a new coordinator starts what has stopped, but restarts nothing more; if it stays stopped, run `paceline resource %s %s`"
