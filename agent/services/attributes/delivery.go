package attributes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/store"
)

// A request that its sender has given up on may still arrive, after later ones. So the coordinator applies a request only with the sender's
// current nonce, which it returns in each reply to changes. The nonce changes with each request that it accepts, and with the term.

// noNonce is never valid: a request with it only fetches the nonce.
const noNonce = "none"

// commit sends one batch to the coordinator and notifies the waiters. It reports whether the coordinator processed the batch.
func (k *Manager) commit(list []*pendingChange) bool {
	q := requestFor(list)
	if slices.ContainsFunc(q.Changes, adds) { // it cannot be repeated, so first see whether the coordinator responds
		k.nonce = ""
	}
	var reply reply
	var err error
	for err == nil && len(reply.Errors) != len(list) {
		q.Nonce = cmp.Or(k.nonce, noNonce)
		reply, err = attributesCall.Ask(k.ctx, k.node, q)
		k.nonce = reply.Nonce
	}
	if err != nil {
		k.failed(list, q.Nonce != noNonce, err)
		return false
	}
	k.seen.Store(reply.Revision)
	if slices.ContainsFunc(list, (*pendingChange).isLate) {
		k.late.Store(reply.Revision)
		time.AfterFunc(lateWindow, func() { k.late.CompareAndSwap(reply.Revision, 0) })
	}
	k.queue.remove(list)
	for i, err := range k.results(list, reply) {
		list[i].done <- err
	}
	return true
}

// relay passes a remote node's request to the coordinator once. The nonce is the remote node's, which also does the retrying, so a member
// that has lost the connection cannot apply a change after a later one.
func (k *Manager) relay(ctx context.Context, r api.AttributesRequest) error {
	var list []*pendingChange
	for _, c := range r.Changes {
		list = append(list, newChange(c, r))
	}
	q := requestFor(list)
	q.Nonce, q.Author = r.Nonce, r.RemoteNode
	reply, err := attributesCall.Ask(ctx, k.node, q)
	if err != nil {
		return api.Errorf(api.CodeNoCoordinator, "", "%v", err)
	}
	if len(reply.Errors) != len(list) {
		return NonceError(reply.Nonce)
	}
	if err := errors.Join(k.results(list, reply)...); err != nil {
		return err
	}
	k.noteDeleted(ctx, r.Changes)
	return nil
}

func requestFor(list []*pendingChange) request {
	q := request{Private: true}
	for _, a := range list {
		q.Changes = append(q.Changes, a.change)
		q.Origins = append(q.Origins, a.origin)
		q.Remotes = append(q.Remotes, a.remote)
		q.Private = q.Private && a.private
	}
	return q
}

// results returns the error of each change that the coordinator has processed.
func (k *Manager) results(list []*pendingChange, reply reply) []error {
	errs := make([]error, len(list))
	for i, a := range list {
		if why := reply.Errors[i]; why != "" {
			code := api.CodeNotFound
			if slices.Contains(reply.Refused, i) {
				code = api.CodeForbidden
				k.log.Warn("attribute change refused", "attribute", a.change.Name, "node", a.change.Node, "remote", a.remote, "cause", why)
			}
			errs[i] = api.Errorf(code, "set attribute "+a.change.Name, "%s", why)
		}
	}
	return errs
}

// attributesCall asks the coordinator to set or read attributes.
var attributesCall = nodeapi.Call[request, reply]{Method: "POST", Path: "/node/v1/attributes", Max: bodyMax}

// request has either Want, or Changes with one origin and one remote for each.
type request struct {
	Changes []api.AttributeChange `json:"changes,omitempty"`
	Origins []string              `json:"origins,omitempty"` // the program that requested each change
	Remotes []string              `json:"remotes,omitempty"` // the remote node that requested it; empty for the sender
	Private bool                  `json:"private,omitempty"` // see store.Command.Private; release 852a561 ignores it
	Want    *api.Attribute        `json:"want,omitempty"`
	Nonce   string                `json:"nonce,omitempty"`  // release 852a561 neither sends nor checks it
	Author  string                `json:"author,omitempty"` // the remote node whose nonce it is; empty for the sender
}

type reply struct {
	Errors     []string        `json:"errors,omitempty"`  // of each change; empty: committed
	Refused    []int           `json:"refused,omitempty"` // see plan
	Attributes []api.Attribute `json:"attributes,omitempty"`
	Revision   uint64          `json:"revision,omitempty"` // of the state that has the result; release 852a561 omits it
	Nonce      string          `json:"nonce,omitempty"`    // for the next request; without Errors, nothing was applied
}

// handleRequest runs on the coordinator.
func (k *Manager) handleRequest(ctx context.Context, from peer.Identity, q request) (reply, error) {
	if !k.node.Leads() {
		return reply{}, errors.New("this node is not the coordinator")
	}
	if q.Want != nil {
		now := k.node.Snapshot()
		return reply{Attributes: inCIB(now.CIB, *q.Want), Revision: now.Revision}, nil
	}
	if min(len(q.Origins), len(q.Remotes)) < len(q.Changes) {
		return reply{}, errors.New("the request lacks the origin of a change")
	}
	// Serialize commits: an increment must see the last committed value.
	k.committing <- struct{}{}
	defer func() { <-k.committing }()
	if k.node.Snapshot().Pending {
		return reply{}, errors.New("an earlier change has timed out and may still be applied")
	}
	author := cmp.Or(q.Author, from.ID)
	nonce := func() string { return fmt.Sprint(k.node.Snapshot().Term, k.served[author]) }
	if q.Nonce != "" && q.Nonce != nonce() {
		return reply{Nonce: nonce()}, nil
	}
	k.served[author]++
	out := reply{Errors: make([]string, len(q.Changes)), Nonce: nonce()}
	for first := 0; first < len(q.Changes); {
		end := q.sameAuthor(first)
		p := planChanges(k.node.Snapshot().CIB, q.Changes[first:end], q.Remotes[first:end]...)
		remote := q.Remotes[first]
		if len(p.configuration) > 0 && remote != "" && !k.limiter.allows(remote, time.Now()) {
			p.refuseConfiguration(q.Changes[first:end],
				fmt.Sprintf("remote node %s has reached its limit of %d permanent attribute changes per hour", remote, RemoteCommitsMax))
		}
		who := api.ProgramOn(cmp.Or(q.Origins[first], "agents"), cmp.Or(remote, from.Node))
		for _, batch := range [][]cib.Change{p.status, p.configuration} {
			if len(batch) == 0 {
				continue
			}
			_, err := k.node.Commit(ctx, store.Command{Change: cib.Change{Batch: batch}, User: who, Message: "attributes set by " + who, Private: q.Private})
			if err != nil {
				return reply{}, err
			}
		}
		copy(out.Errors[first:], p.errors)
		for _, i := range p.refused {
			out.Refused = append(out.Refused, first+i)
		}
		first, out.Revision = end, k.node.Snapshot().Revision
	}
	return out, nil
}

// sameAuthor returns the end of the changes, from first on, that can be committed under the first one's name: those of the same node, and
// transient ones, which have no history.
func (q *request) sameAuthor(first int) (end int) {
	for end = first + 1; end < len(q.Changes); end++ {
		if q.Remotes[end] != q.Remotes[first] && q.Changes[end].Scope != api.ScopeTransient {
			break
		}
	}
	return end
}
