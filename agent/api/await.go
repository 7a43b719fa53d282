package api

import (
	"context"
	"slices"
	"time"

	"paceline/resources/host/clock"
)

// DetachParameter is a query parameter of the requests that have a wait. If it is true, the response comes right after the commit, with
// a Goal, and the client does the waiting. Earlier releases ignore it, and wait themselves.
const DetachParameter = "detach"

const (
	goalPoll = 250 * time.Millisecond
	// electionMax is how long a change with a wait is held back while there is no coordinator.
	electionMax = 10 * time.Second
)

// Observer is the part of Client that follows a commit.
type Observer interface {
	Wait(ctx context.Context, revision uint64, d time.Duration) (*WaitReply, error)
	Status(ctx context.Context) (*Status, error)
}

// Outcome is how the wait for a goal has ended.
type Outcome struct {
	Settled  bool
	Why      string // if the time ran out: what was still pending
	Failures []Failure
	Unmet    []Unmet // set only if the cluster has settled
}

// Await waits up to limit until the cluster has settled and the goal is met, or will not be. It continues while there is no coordinator.
func (g *Goal) Await(ctx context.Context, cluster Observer, limit time.Duration) (Outcome, error) {
	var out Outcome
	var idleSince time.Time
	for deadline := time.Now().Add(limit); ; {
		w, err := cluster.Wait(ctx, g.Revision, max(time.Until(deadline), time.Millisecond))
		began := time.Now()
		var st *Status
		if err == nil {
			st, err = cluster.Status(ctx)
		}
		switch {
		case err != nil && (ctx.Err() != nil || !passing(err)):
			return out, err
		case err != nil:
			out.Why = AsError(err, "", "").Why
		case st.Stale:
			out.Why = st.StaleReason
		case !w.Settled:
			out.Why, out.Failures = w.Why, g.newFailures(st)
		default:
			out.Failures = g.newFailures(st)
			unmet, patience := g.unmet(st)
			if len(unmet) == 0 && (idleSince.IsZero() || st.Transition.Idle) {
				return Outcome{Settled: true, Failures: out.Failures}, nil
			}
			if idleSince.IsZero() || !st.Transition.Idle {
				idleSince = began
			}
			if st.Transition.Idle && (len(out.Failures) > 0 || time.Since(idleSince) >= patience) {
				return Outcome{Settled: true, Failures: out.Failures, Unmet: unmet}, nil
			}
			if out.Why = "the last actions have not finished"; len(unmet) > 0 {
				out.Why = unmet[0].Text + "; `paceline explain " + unmet[0].Resource + "` shows why"
			}
		}
		if !time.Now().Before(deadline) {
			return out, nil
		}
		// The status of a large cluster is costly, so it is read less often.
		if !clock.Sleep(ctx, min(max(goalPoll, 4*time.Since(began)), time.Until(deadline))) {
			return out, Errorf(CodeTimeout, "wait for the cluster", "interrupted")
		}
	}
}

// passing reports whether an error is expected during an election, or while a daemon restarts.
func passing(err error) bool {
	return slices.Contains([]Code{CodeNoCoordinator, CodeUnreachable, CodeTimeout}, AsError(err, "", "").Code)
}

// Conclude replaces the reply's goal with the outcome of a wait of at most limit.
func (r *ChangeReply) Conclude(o Outcome, limit time.Duration) {
	r.Goal, r.Settled, r.Unmet = nil, o.Settled, o.Unmet
	for _, f := range o.Failures {
		if !slices.ContainsFunc(r.Failures, f.same) {
			r.Failures = append(r.Failures, f)
		}
	}
	if !o.Settled {
		r.Notes = append(r.Notes, "the cluster has not settled within "+limit.String()+": "+o.Why)
	}
}

// change posts a change, and follows it to its result if the client is set to do so. The request may take extra longer than usual.
func (c *Client) change(ctx context.Context, path string, body any, wait Duration, extra time.Duration) (*ChangeReply, error) {
	limit := RequestMax + time.Duration(wait) + extra
	if !c.AwaitResults || wait <= 0 {
		return post[ChangeReply](ctx, c, path, body, limit)
	}
	c.awaitCoordinator(ctx, min(time.Duration(wait), electionMax))
	r, err := post[ChangeReply](ctx, c, path+"?"+DetachParameter+"=true", body, limit)
	if err != nil || r.Goal == nil {
		return r, err
	}
	o, err := c.await(ctx, r.Goal, wait)
	if err != nil {
		return nil, err
	}
	r.Conclude(o, time.Duration(wait))
	return r, nil
}

// awaitCoordinator lets an election pass before a change is sent: one that is interrupted cannot safely be repeated.
func (c *Client) awaitCoordinator(ctx context.Context, limit time.Duration) {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); {
		_, err := c.Wait(ctx, 0, time.Millisecond)
		if err == nil || AsError(err, "", "").Code != CodeNoCoordinator || !clock.Sleep(ctx, goalPoll) {
			return
		}
	}
}

func (c *Client) await(ctx context.Context, g *Goal, wait Duration) (Outcome, error) {
	if c.During != nil {
		defer c.During(ctx)()
	}
	o, err := g.Await(ctx, c, min(time.Duration(wait), WaitMax))
	if err != nil {
		return o, AsError(err, "", "").WithHint("the change is committed; `paceline status` shows the progress")
	}
	return o, nil
}

// fenceAndAwait fences a node, and follows the recovery of its resources. Failures do not count: a fencing causes some.
func (c *Client) fenceAndAwait(ctx context.Context, path string, request FenceRequest) (*FenceReply, error) {
	r, err := post[FenceReply](ctx, c, path+"?"+DetachParameter+"=true", request, FenceMax)
	if err != nil || r.Goal == nil {
		return r, err
	}
	o, err := c.await(ctx, r.Goal, request.Wait)
	if err != nil {
		return nil, err
	}
	r.Goal, r.Settled, r.Why, r.Unmet = nil, o.Settled, o.Why, o.Unmet
	return r, nil
}
