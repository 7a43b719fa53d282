package attributes

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// remotePause lengthens the retry interval of a remote node, because its member logs each failed request.
const remotePause = 400 * time.Millisecond

// Carrier passes one request of a remote node to the Manager of the member that connects it now.
type Carrier interface {
	Carry(ctx context.Context, r api.AttributesRequest) error
}

// NonceError says that a remote node's request was not applied, and has to be repeated with this nonce.
type NonceError string

func (NonceError) Error() string { return "the request's nonce is not current" }

// Remote queues the changes of a remote node on that node, because the member that carries them may fail or change.
type Remote struct{ outbox }

// NewRemote returns the queue of the named node. cannotWait is like Node.CannotWait. Nothing is sent before Run.
func NewRemote(ctx context.Context, node string, cannotWait func() bool, log *slog.Logger) *Remote {
	return &Remote{outbox{ctx, newQueue(node), cannotWait, log}}
}

// Run sends due changes until the context ends.
func (r *Remote) Run() { r.run(r.commit) }

// Set is like Manager.Set. via must be comparable, and differ from that of other requests.
func (r *Remote) Set(ctx context.Context, q api.AttributesRequest, via Carrier) error {
	for i := range q.Changes {
		q.Changes[i].Node = cmp.Or(q.Changes[i].Node, r.queue.node)
	}
	return r.enqueue(ctx, q, via)
}

// Queued answers a query of an attribute that has an uncommitted change.
func (r *Remote) Queued(want api.Attribute) ([]api.Attribute, bool) {
	want.Node = cmp.Or(want.Node, r.queue.node)
	if want.Scope == api.ScopePrivate {
		want.Scope = api.ScopeTransient
	}
	return r.queue.query(want)
}

// Outdates reports whether a plan may lack a change that is due.
func (r *Remote) Outdates(uint64) bool {
	due, _ := r.queue.due(time.Now())
	return len(due) > 0
}

// commit sends the oldest request in list, and reports whether the cluster has processed it.
func (r *Remote) commit(list []*pendingChange) bool {
	first := list[0]
	sent := lists.Filter(list, func(a *pendingChange) bool { return a.via == first.via })
	q := api.AttributesRequest{Origin: first.origin, Nonce: noNonce}
	for _, a := range sent {
		c := a.change
		if a.private {
			c.Scope = api.ScopePrivate
		}
		q.Changes = append(q.Changes, c)
	}
	for {
		err := first.via.Carry(r.ctx, q)
		if nonce, stale := errors.AsType[NonceError](err); stale {
			q.Nonce = string(nonce)
			continue
		}
		if err != nil && IsPassing(err) {
			r.failed(list, q.Nonce != noNonce, err)
			clock.Sleep(r.ctx, remotePause)
			return false
		}
		if err != nil { // a dampened change has no caller
			r.log.Warn("attribute change refused", "attribute", first.change.Name, "node", first.change.Node, "err", err)
		}
		r.queue.remove(sent)
		for _, a := range sent {
			a.done <- err
		}
		return true
	}
}

// IsPassing reports whether an error is expected while a member fails or starts, or has no coordinator.
func IsPassing(err error) bool {
	return slices.Contains([]api.Code{api.CodeUnreachable, api.CodeUnconfigured, api.CodeNoCoordinator, api.CodeTimeout}, api.AsError(err, "", "").Code)
}
