package server

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// edit is a change of the configuration on its way to a commit.
type edit struct {
	change  cib.Change
	derive  func(*cib.CIB) []cib.Change // see Command.Derive
	base    uint64
	message string
	dryRun  bool
	yes     bool
	wait    time.Duration
	// awaited lists the primitives whose operations alone are waited for; if it is empty, the whole cluster has to settle.
	awaited []string
	// step says that the handler goes on after the wait, so the wait cannot be left to the client. After a step that is last, the client
	// still checks the result.
	step, last bool
	// named lists the primitives that are to run afterwards, even if nothing changes.
	named []string
	// intendedStops lists resources that the change stops by its very purpose: no confirmation is asked for them.
	intendedStops []string
	// drainedNode names a node that the change takes everything off; what moves away from it is told.
	drainedNode string
	// interactive wants a confirmation for what only moves away, too: somebody is at hand who can give it.
	interactive bool
	// statusOnly are status changes committed together with it; they have no difference to show and no preview.
	statusOnly bool
	// asRead says that the change is a whole configuration that lacks what the user may not read.
	asRead bool
	// foreseen is the plan after the change, where it was made before.
	foreseen foreseen
	// moved lists the primitives that a move is meant for; what else it displaces is reported.
	moved []string
	// risks are what the agents expect to go wrong with changed parameters.
	risks []string
	// reboots are those that a later step of the request causes.
	reboots []string
}

// foreseen is the plan of what a change makes of the state of a revision.
type foreseen struct {
	revision uint64
	plan     *status.Plan
}

// commit validates, previews, guards and commits a change, and waits if asked to.
func (s *handler) commit(ctx context.Context, q *request, e edit) (*api.ChangeReply, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if e.base != 0 && e.base != snap.ConfigRevision {
		return nil, api.Errorf(api.CodeConflict, q.what, "the configuration is at revision %d, but the change is based on revision %d",
			snap.ConfigRevision, e.base).WithHint("review what changed with `paceline configure commit-history`, then retry")
	}
	if len(e.message) > api.MessageMax {
		return nil, q.usageError("the message has %d bytes, and the limit is %d", len(e.message), api.MessageMax)
	}
	if nothing(e.change) {
		return s.unchanged(ctx, q, snap, e)
	}
	if err := e.restoreHidden(q, snap.CIB); err != nil {
		return nil, err
	}
	e.dropPastRestarts(snap.CIB)
	kept := e.keepMembers(snap.CIB)
	e.change = snap.CIB.Configuration.OutsideAgentSets(e.change)
	var live status.Live
	if !e.statusOnly {
		live = s.Daemon.Live(ctx)
	}
	preserved, err := e.preserve(q, snap, live)
	if err != nil {
		return nil, err
	}
	change, removed := withoutOverrides(snap.CIB, e.change)
	next, warnings, err := outcomeOf(q, snap.CIB, change, live)
	if err == nil && q.occasion().Has(api.Restoring) && q.may.Unlimited() {
		change, next, err = awaitRestoredRemotes(change, next)
	}
	if err != nil {
		return nil, err
	}
	others, err := s.checkOtherManagers(ctx, q, snap.CIB, next, e.dryRun)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, others...)
	reply := emptyReply(snap)
	reply.DryRun, reply.Problems = e.dryRun, warnings
	reply.Changes = status.Differences(&snap.CIB.Configuration, &next.Configuration)
	if len(reply.Changes) == 0 && !e.statusOnly {
		return s.unchanged(ctx, q, snap, e)
	}
	q.noteObjects(reply.Changes)
	now := time.Now()
	preview := status.Preview{Old: &snap.CIB.Configuration, Next: &next.Configuration, Before: s.planOf(ctx, snap, now), Exposed: status.Exposed(snap.CIB, next, live)}
	if err := checkTicketDependencies(q, snap.CIB, next, preview.Before); err != nil {
		return nil, err
	}
	if f := e.foreseen; f.plan != nil && f.revision == snap.Revision {
		preview.After = *f.plan
	} else {
		preview.After = s.plan(next, now)
	}
	if after := preview.After; after.Broken != "" && preview.Before.Broken == "" {
		return nil, api.Errorf(api.CodeFailed, q.what, "the scheduler failed on this change: %s", after.Broken).
			WithHint("nothing was changed; this is a bug in paceline: please report it, with the change")
	}
	reply.Actions = nonNil(preview.After.Actions)
	reply.Notes = slices.Concat(kept, preserved, removed)
	if others := status.Displaced(preview.Before, preview.After, e.moved); len(e.moved) > 0 && len(others) > 0 {
		reply.Notes = append(reply.Notes, "as a consequence, "+status.List(others))
	}
	if live.Parameters != nil && !e.yes {
		e.risks = live.Parameters.Risks(ctx, preview)
	}
	blocked, lost := preview.ReplicationRisks(snap.CIB)
	switch reboots := preview.Reboots(); {
	case q.occasion().Has(api.AtTerminal) && !e.yes:
		e.risks = append(e.risks, reboots...)
		for _, p := range warnings {
			if p.Name == "device-conflict" { // it also disables a device that has worked
				e.risks = append(e.risks, p.What)
			}
		}
	case q.occasion().Has(api.AtTerminal) && e.derive != nil && e.statusOnly && !e.dryRun && len(reboots) > 0: // a cleanup, which has nothing else to confirm
		return nil, confirm(q, reboots)
	default:
		reply.Notes = append(reply.Notes, lists.SortUnique(append(reboots, e.reboots...))...)
	}
	reply.Notes, e.risks = append(reply.Notes, blocked...), append(e.risks, lost...)
	if e.interactive {
		e.risks = append(e.risks, blocked...)
	}
	if faults := InvalidReferences(preview.Old, preview.Next); len(faults) > 0 {
		return nil, invalidChange(q, faults, nil)
	}
	missing, err := s.checkSecrets(q, preview.Old, preview.Next, e.dryRun)
	if err != nil {
		return nil, err
	}
	reply.Problems = append(reply.Problems, missing...)
	var risks []string
	if !e.yes {
		risks = dangers(e, preview)
	}
	if e.dryRun {
		reply.Confirm = strings.Join(risks, "; ")
		return reply, nil
	}
	if err := confirm(q, risks); err != nil {
		return nil, err
	}
	if moves := preview.Leaving(e.drainedNode); len(moves) > 0 {
		reply.Notes = append(reply.Notes, e.drainedNode+" is drained: "+status.List(moves))
	}
	if ids := preview.Demoted(); e.drainedNode != "" && len(ids) > 0 {
		reply.Notes = append(reply.Notes, "no other instance of "+status.List(ids)+" can be promoted yet")
	}
	commit := status.Commit{Old: snap.CIB, Next: next, Before: preview.Before, After: preview.After}
	if ids := commit.NotOptedIn(); len(ids) > 0 {
		reply.Notes = append(reply.Notes, status.List(ids)+" will not start without a location constraint, because symmetric-cluster is false")
	}
	cmd := Command{Change: change, Derive: e.derive, BaseRevision: e.base, User: q.who.user, Message: e.message}
	if e.change.Configure != nil || !q.may.Unlimited() {
		// A whole configuration was judged against this one: another commit in between must not be overwritten.
		// So were the rights of who may not change everything.
		cmd.BaseRevision = snap.ConfigRevision
	}
	located, err := s.locateRedefined(ctx, q, preview, e.yes)
	if err != nil {
		return nil, err
	}
	reply.Notes = append(reply.Notes, located...)
	applied, err := s.State.Apply(ctx, cmd)
	if err != nil {
		return nil, err
	}
	reply.Revision, reply.ConfigRevision = applied.Revision, applied.ConfigRevision
	reply.Notes = append(reply.Notes, s.cancelMigrations(ctx, commit, e.moved)...)
	return s.conclude(ctx, q, reply, e, commit)
}

// followUp commits a change that completes or withdraws an earlier one of the same request, without a preview. It needs permission like
// any other: the earlier one may have passed only because it changed nothing. c is the current state.
func (s *handler) followUp(ctx context.Context, q *request, c *cib.CIB, change cib.Change, message string) (Applied, error) {
	next, err := cib.Apply(c, change)
	if err != nil {
		return Applied{}, err
	}
	if err := mayWrite(q, c, next); err != nil {
		return Applied{}, err
	}
	return s.State.Apply(ctx, Command{Change: change, User: q.who.user, Message: message})
}

// nothing says whether a change is empty: a batch of no changes.
func nothing(c cib.Change) bool {
	if len(c.Batch) == 0 {
		c.Batch = nil
	}
	return reflect.ValueOf(c).IsZero()
}

// unchanged answers a request for what is so already.
func (s *handler) unchanged(ctx context.Context, q *request, snap status.Snapshot, e edit) (*api.ChangeReply, error) {
	if snap.Pending {
		return nil, api.Errorf(api.CodeTimeout, q.what, "an earlier change has timed out and may still be applied: check the state disks of the voters, then repeat the command")
	}
	reply := emptyReply(snap, "nothing to change: the configuration is already up to date")
	reply.DryRun = e.dryRun
	return s.awaitUnchanged(ctx, q, snap, reply, e)
}

// confirm asks for a word of confirmation, if there is a reason to.
func confirm(q *request, why []string) error {
	if len(why) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConfirm, q.what, "%s", strings.Join(why, "; ")).
		WithHint("add --yes to confirm; --dry-run shows the full effect")
}

// dangers says what of a change deserves a confirmation.
func dangers(e edit, p status.Preview) []string {
	why := slices.Concat(e.risks, p.PossibleDuplicates(), p.Readdressed(), p.Fenced())
	down := lists.Without(p.Lost(), e.intendedStops...)
	if len(down) > 0 {
		why = append(why, status.List(down)+" would no longer run on any node")
	}
	if moves := p.Leaving(e.drainedNode); e.interactive && len(moves) > 0 {
		why = append(why, e.drainedNode+" would be drained: "+status.List(moves))
	}
	if ids := p.Demoted(); e.interactive && e.drainedNode != "" && len(ids) > 0 {
		why = append(why, status.List(ids)+" would have no promoted instance")
	}
	if e.drainedNode != "" {
		why = append(why, patchedBeside(p.Old, e.drainedNode)...)
	}
	if ids := settings.Separated(p.Old, p.Next); len(ids) > 0 {
		why = append(why, "a fencing level with "+status.List(ids)+" would shrink or no longer apply: a device that controls only one power supply could then confirm a fencing")
	}
	if p.DisablesFencing() {
		why = append(why, "the cluster would have no fencing: the resources of a failed node could not be recovered safely")
	}
	return why
}

// settle waits, if asked to, until the cluster has done what the commit causes.
func (s *handler) settle(ctx context.Context, reply *api.ChangeReply, e edit) (*api.ChangeReply, error) {
	if e.wait <= 0 {
		return reply, nil
	}
	w, err := s.waitSettled(ctx, reply.Revision, e.wait, e.awaited...)
	if err != nil {
		return nil, err
	}
	reply.Settled = w.Settled
	if !w.Settled {
		reply.Notes = append(reply.Notes, "the cluster has not settled within "+e.wait.String()+": "+w.Why)
	}
	return reply, nil
}

// outcomeOf returns the state after a change, and what it brings that people should know. It refuses a change that the user may not make,
// and one that leads to a configuration with new errors.
func outcomeOf(q *request, before *cib.CIB, change cib.Change, live status.Live) (*cib.CIB, []api.Problem, error) {
	next, err := cib.Apply(before, change)
	if err != nil {
		return nil, nil, q.invalid("%v", err)
	}
	if err := mayWrite(q, before, next); err != nil {
		return nil, nil, err
	}
	if err := checkInput(q, before, next, change); err != nil {
		return nil, nil, err
	}
	warnings, faults := status.NewProblems(before, next)
	// Existing hazards block no change, so that they can be fixed.
	faults = append(faults, lists.Without(status.Hazards(next, live), status.Hazards(before, live)...)...)
	if live.Parameters != nil {
		for _, p := range live.Parameters.NewProblems(&before.Configuration, &next.Configuration) {
			if q.occasion().Has(api.Restoring) {
				p.Severity = api.SeverityWarning
				warnings = append(warnings, p)
			} else {
				faults = append(faults, p)
			}
		}
	}
	if len(faults) > 0 {
		return nil, nil, invalidChange(q, faults, warnings)
	}
	return next, warnings, nil
}

func (q *request) occasion() api.Occasion { return api.Occasion(q.Header.Get(api.HeaderOccasion)) }

func invalidChange(q *request, faults, warnings []api.Problem) error {
	return &api.Error{
		Code: api.CodeInvalid, What: q.what, Why: countFaults(faults), Problems: append(faults, warnings...),
		Hint: "nothing was changed; fix the listed problems and retry",
	}
}

func countFaults(faults []api.Problem) string {
	if len(faults) == 1 {
		return "the configuration would have an error"
	}
	return "the configuration would have " + strconv.Itoa(len(faults)) + " errors"
}

// configurationOnly refuses changes that only the coordinator may make.
func configurationOnly(c *cib.Change) error {
	if c.NodeStatus != nil || c.ClearNode != nil || c.RecordOp != nil || c.ForgetOps != nil || c.SetTransient != nil ||
		c.SetTicket != nil || c.RecordFence != nil || c.SetQuorum != nil || c.SetAccess != nil || c.RecordStopped != nil {
		return api.Errorf(api.CodeUsage, "", "the status section is read-only: only the configuration can be changed")
	}
	for i := range c.Batch {
		if err := configurationOnly(&c.Batch[i]); err != nil {
			return err
		}
	}
	return nil
}

func nonNil[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// previewOf compares the current state with another.
func (s *handler) previewOf(ctx context.Context, snap status.Snapshot, next *cib.CIB) status.Preview {
	now := time.Now()
	return status.Preview{Old: &snap.CIB.Configuration, Next: &next.Configuration, Before: s.planOf(ctx, snap, now), After: s.plan(next, now)}
}

// emptyReply is the reply to a request that changes nothing.
func emptyReply(snap status.Snapshot, notes ...string) *api.ChangeReply {
	return &api.ChangeReply{
		Revision: snap.Revision, ConfigRevision: snap.ConfigRevision,
		Changes: []api.Change{}, Actions: []api.Action{}, Problems: []api.Problem{}, Notes: notes,
	}
}

func configureChange(c *cib.Configuration) cib.Change {
	return cib.Change{Configure: &cib.Configure{Configuration: *c}}
}
