package attributes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/resources/host/clock"
)

var errIsolated = api.Errorf(api.CodeNoCoordinator, "set attributes", "this node is isolated, and can set only its own transient attributes")

// outbox orders, dampens and retries the changes of one node, be it a member or a remote node.
type outbox struct {
	ctx        context.Context
	queue      *queue
	cannotWait func() bool
	log        *slog.Logger
}

func isConfigured(c api.AttributeChange) bool {
	return c.Scope == api.ScopePermanent || c.Scope == api.ScopeOption
}

// enqueue returns when the changes are committed, or deferred.
func (o *outbox) enqueue(ctx context.Context, r api.AttributesRequest, via Carrier) error {
	if o.cannotWait() && slices.ContainsFunc(r.Changes, isConfigured) {
		return errIsolated
	}
	ctx, cancel := context.WithTimeout(ctx, api.RequestMax)
	defer cancel()
	poll := time.Tick(tryPause) // nothing signals that the node cannot wait
	var errs []error
	for _, a := range o.queue.add(r, via, time.Now(), clock.Remaining(ctx, 0)) {
	wait:
		for {
			select {
			case err := <-a.done:
				errs = append(errs, err)
				break wait
			case <-poll:
				if !o.cannotWait() {
					continue
				}
				if !a.own {
					errs = append(errs, errIsolated)
				}
				break wait
			case <-ctx.Done():
				return ctx.Err()
			case <-o.ctx.Done():
				return errors.New("the daemon is exiting")
			}
		}
	}
	return errors.Join(errs...)
}

// run passes due changes to commit until the context ends. It pauses whenever commit reports a failure.
func (o *outbox) run(commit func([]*pendingChange) bool) {
	for {
		list, next := o.queue.due(time.Now())
		if len(list) > 0 {
			if commit(list) {
				continue
			}
			next = time.Now().Add(tryPause)
		}
		var timer <-chan time.Time
		if !next.IsZero() {
			timer = time.After(time.Until(next))
		}
		select {
		case <-o.ctx.Done():
			return
		case <-o.queue.kick:
			if len(list) > 0 && !clock.Sleep(o.ctx, time.Until(next)) { // do not shorten the pause after a failure
				return
			}
		case <-timer:
		}
	}
}

// failed notes a failed attempt to commit list. uncertain says that it may have been applied.
func (o *outbox) failed(list []*pendingChange, uncertain bool, err error) {
	if uncertain {
		err = fmt.Errorf("%w; the change may or may not have been applied", err)
	}
	for _, a := range o.queue.fail(list, time.Now(), uncertain, api.Errorf(api.CodeNoCoordinator, "", "%v", err)) {
		o.log.Warn("attribute change not committed", "attribute", a.change.Name, "node", a.change.Node, "err", err)
	}
}
