package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// right is the permission that an endpoint requires, in addition to the checks in its handler.
type right int

const (
	rightUsual    right = iota // a read is filtered; a change is authorized when it is committed
	rightReadAll               // full read access, because the response cannot be filtered
	rightWriteAll              // full write access, because the whole cluster is affected
	rightOpen                  // none: the response reveals nothing about the configuration
	rightMetrics               // rightReadAll, or a metrics token
	rightLocal                 // rightWriteAll, and never with a token: the response gives control of the cluster
)

// caller is the user as authenticated by the node that received the request. It is forwarded with the request.
type caller struct {
	access.User
	UID    int    `json:"uid"` // on the node that received the request; -1 for a token
	PID    int    `json:"pid,omitempty"`
	Remote string `json:"remote,omitempty"` // client address, for a token
	Token  string `json:"token,omitempty"`  // ID of the token
}

// authorizer decides what one request may read and change.
type authorizer struct {
	access.Rights
	who      caller
	cib      *cib.CIB // the state that Rights come from; nil while there is no cluster
	limited  bool     // the user lacks full read access
	revision uint64   // of the configuration in cib
	history  func() *historyView
	// coversHistory is set if the response refers to earlier revisions, in which other objects may have been hidden.
	coversHistory bool
	seen          *cib.CIB
	mask          *access.Mask
}

func (r *authorizer) coverHistory() { r.coversHistory, r.mask = true, nil }

// authorize sets q.may to the caller's current rights, and refuses a request that they do not cover, or a revoked or expired token.
//
// A partitioned voter cannot know of a revocation. To a token or a role, it shows only the status and configuration that it last knew.
func (s *handler) authorize(ctx context.Context, e endpoint, q *request) error {
	who := &q.who.caller
	if s.Cluster == nil {
		q.may = &authorizer{Rights: access.All(who.Name), who: *who} // there are no rules yet
		return permit(q.may, e, q)
	}
	read, partitioned := s.rules, false
	if who.Super && who.Scope == nil || q.who.remoteNode != "" && e.right == rightOpen { // no rule applies
		read = s.local.Snapshot
	} else if e.is(http.MethodPost) || e.right == rightReadAll || e.right == rightWriteAll {
		partitioned = s.partitioned(ctx)
	}
	snap, err := read(ctx)
	if err != nil {
		return err
	}
	if err := who.current(snap.CIB, time.Now()); err != nil {
		return err
	}
	r := &authorizer{Rights: access.Of(&snap.CIB.Configuration, who.User), who: *who, cib: snap.CIB, revision: snap.ConfigRevision}
	if partitioned && (who.Token != "" || !r.Unlimited()) {
		return unverified()
	}
	r.history = sync.OnceValue(func() *historyView { return s.historyViewOf(ctx, r) })
	r.limited, q.may = !r.ReadsAll(snap.CIB), r
	return permit(r, e, q)
}

// permit refuses a request that the user may not make, whatever its content.
func permit(r *authorizer, e endpoint, q *request) error {
	if r.MetricsOnly() {
		if e.right == rightMetrics {
			return nil
		}
		return q.forbidden("the token of user %s is for metrics only", r.who.Name).
			WithHint("create a token with another scope on a cluster node: `paceline access token create`")
	}
	if none := r.None(); none != "" && e.right != rightOpen {
		return r.who.withRoleHint(q.forbidden("user %s may not read or change anything: %s", r.who.Name, none))
	}
	switch e.right {
	case rightReadAll, rightMetrics:
		if r.limited {
			return q.forbidden(
				"user %s does not have full read access, and this response cannot be filtered by permission", r.who.Name).
				WithHint("this requires a role with read permission for the xpath /cib and no deny rules")
		}
	case rightWriteAll, rightLocal:
		if e.right == rightLocal && r.who.Token != "" {
			return q.forbidden(
				"user %s is using an access token, but this operation is only allowed locally on a cluster node", r.who.Name)
		}
		if r.cib == nil {
			return nil
		}
		if err := r.MayWrite(r.cib, "cib", "", ""); err != nil {
			return forbidden(q, err)
		}
		if !e.despiteExceptions && !r.WritesAll(r.cib) {
			return q.forbidden("user %s does not have full write access, and this operation cannot be limited by permission", r.who.Name).
				WithHint("this requires write permission for the xpath /cib, and no deny or read rules for anything inside it")
		}
	}
	return nil
}

// forbidden converts an access.Refusal to an API error, which is not masked again later.
func forbidden(q *request, err error) error {
	var no *access.Refusal
	if !errors.As(err, &no) {
		return err
	}
	if q.may != nil && q.may.limited { // a request for all resources is refused at the first one, which may be hidden
		shown := *no
		shown.Object = cib.Mask
		q.may.coverHistory()
		if m, err := q.may.hiddenMask(); err == nil {
			shown.Object = m.Without(q.URL.RequestURI() + " " + string(q.body)).Text(no.Object)
		}
		no = &shown
	}
	return q.who.withRoleHint(q.forbidden("%v", no))
}

// withRoleHint adds to a refusal how the caller gets another role. The roles of a token are fixed when it is created.
func (c caller) withRoleHint(e *api.Error) *api.Error {
	if c.Token != "" {
		return e.WithHint("an administrator can create another token: paceline access token create --user %s --role ROLE", cib.ShellWord(c.Name))
	}
	return e.WithHint("an administrator can assign a role: paceline configure acl_target %s ROLE", cib.ShellWord(c.Name))
}

// mayWrite authorizes a change by the ACLs of the state before it.
func mayWrite(q *request, before, after *cib.CIB) error {
	return forbidden(q, access.Of(&before.Configuration, q.who.User).Write(before, after))
}

// filterReply removes from a response what the user may not read.
func (r *authorizer) filterReply(v any) (any, error) {
	if !r.limited {
		return v, nil
	}
	switch v := v.(type) {
	case *api.CIBReply:
		out := *v
		var err error
		out.CIB, err = r.Read(v.CIB)
		return &out, err
	case *api.ConfigurationReply:
		out := *v
		if v.Revision != r.revision {
			var err error
			out.Configuration, err = r.history().filter(v.Configuration)
			return &out, err
		}
		c, err := r.Read(&cib.CIB{Configuration: *v.Configuration})
		if err != nil {
			return nil, err
		}
		out.Configuration = &c.Configuration
		return &out, nil
	case *api.Status:
		return r.filterStatus(v)
	case rawReply: // already filtered
		return v, nil
	}
	m, err := r.hiddenMask()
	if err != nil {
		return nil, err
	}
	if reply, ok := v.(*api.ChangeReply); ok {
		reply.Failures = withoutOutput(reply.Failures)
	}
	return access.Filter(m, v), nil
}

// filterStatus removes from a status what the user may not read.
func (r *authorizer) filterStatus(st *api.Status) (*api.Status, error) {
	if !r.limited {
		return st, nil
	}
	out := *st
	out.Failures = withoutOutput(st.Failures)
	if st.LastChange != nil {
		c, err := r.history().filterCommit(*st.LastChange)
		if err != nil {
			return nil, err
		}
		out.LastChange = &c
	}
	configured := r.cib.Configuration.ResourcesByID()
	if slices.ContainsFunc(st.Resources, func(x api.Resource) bool { return x.Orphan }) ||
		slices.ContainsFunc(st.Failures, func(f api.Failure) bool { return configured[status.BaseID(f.Resource)] == nil }) {
		r.coverHistory() // a deleted resource remains in the status until it is stopped
	}
	m, err := r.hiddenMask()
	if err != nil {
		return nil, err
	}
	return access.Filter(m, &out), nil
}

// visible returns the part of the state that the user may read. Names that the user gives are looked up there, so that a hidden object
// gets the same answer as one that does not exist.
func (r *authorizer) visible() (*cib.CIB, error) {
	if r.seen == nil {
		seen, err := r.Read(r.cib)
		if err != nil {
			return nil, fmt.Errorf("filter the response for user %s: %w", r.who.Name, err)
		}
		r.seen = seen
	}
	return r.seen, nil
}

// hiddenMask returns the names and values to mask for the user.
func (r *authorizer) hiddenMask() (*access.Mask, error) {
	if r.mask != nil {
		return r.mask, nil
	}
	seen, err := r.visible()
	if err != nil {
		return nil, err
	}
	hidden, values := access.Hidden(r.cib, seen), access.Values(r.cib, seen)
	visible := access.Visible(seen)
	if r.coversHistory {
		names, more, err := r.history().hiddenTerms()
		if err != nil {
			return nil, err
		}
		hidden, values = append(hidden, names...), append(values, more...)
		// What was hidden and is deleted stays hidden, even if the user may read what the status still records of it.
		configured, wasHidden := lists.Set(access.Visible(&cib.CIB{Configuration: seen.Configuration})), lists.Set(names)
		resources := r.cib.Configuration.ResourcesByID()
		visible = slices.DeleteFunc(visible, func(name string) bool {
			return wasHidden[name] && !configured[name] && resources[name] == nil && r.cib.NodeByName(name) == nil
		})
	}
	r.mask = access.NewMask(hidden, visible, values)
	return r.mask, nil
}

// filterError masks hidden names in an error. ACL refusals, and names from the user's own request, stay.
func (r *authorizer) filterError(q *request, e *api.Error) *api.Error {
	if r == nil || !r.limited || e.Code == api.CodeForbidden || r.cib == nil {
		return e
	}
	m, err := r.hiddenMask()
	if err != nil {
		return &api.Error{Code: e.Code, What: e.What, Why: "the cause is hidden by access rules"}
	}
	known := m.Without(q.URL.RequestURI() + " " + string(q.body))
	out := *e
	out.Why, out.Hint, out.Problems = known.Text(e.Why), known.Text(e.Hint), nil
	for _, p := range e.Problems {
		if !known.Names(p.Object) {
			p.What, p.Hint = known.Text(p.What), known.Text(p.Hint)
			out.Problems = append(out.Problems, p)
		}
	}
	return &out
}
