package server

import (
	"cmp"
	"context"
	"errors"

	"paceline/agent/api"
	"paceline/agent/services/attributes"
)

func (q *request) wantedAttribute() api.Attribute {
	v := q.URL.Query()
	return api.Attribute{Scope: v.Get("scope"), Node: v.Get("node"), Set: v.Get("set"), Name: v.Get("name")}
}

func (s *handler) attributes(ctx context.Context, q *request) (any, error) {
	want := q.wantedAttribute()
	if err := checkScope(q, want.Scope); err != nil {
		return nil, err
	}
	list, err := s.Attributes.Get(ctx, want)
	return &api.AttributesReply{Attributes: nonNil(list)}, err
}

func (s *handler) setAttributes(ctx context.Context, q *request, r api.AttributesRequest) (any, error) {
	if err := checkChanges(q, r); err != nil {
		return nil, err
	}
	if err := s.mayEndMaintenance(ctx, q, r.Changes); err != nil {
		return nil, err
	}
	if r.RemoteNode = q.who.remoteNode; r.RemoteNode != "" {
		r.Nonce = q.query("nonce")
	}
	err := s.Attributes.Set(ctx, r)
	if nonce, stale := errors.AsType[attributes.NonceError](err); stale {
		q.w.Header().Set(headerNonce, string(nonce))
		return noAttributes(), nil
	}
	for _, c := range r.Changes {
		if r.RemoteNode != "" && c.Scope == api.ScopePermanent {
			q.objects = append(q.objects, "attribute "+c.Name+" of node "+c.Node)
		}
	}
	return noAttributes(), err
}

// noAttributes is the reply to a change.
func noAttributes() *api.AttributesReply { return &api.AttributesReply{Attributes: []api.Attribute{}} }

func checkChanges(q *request, r api.AttributesRequest) error {
	if len(r.Changes) == 0 || len(r.Changes) > api.AttributesMax {
		return q.usageError("%d changes in one request: expected 1 to %d", len(r.Changes), api.AttributesMax)
	}
	for _, c := range r.Changes {
		if err := cmp.Or(checkScope(q, c.Scope), checkReserved(q, c.Name), checkAttribute(q, c.Name, c.Value), checkText(q, c.Set)); err != nil {
			return err
		}
	}
	if len(r.Origin) > api.AttributeNameMax {
		return q.usageError("the origin is %d bytes long, and the limit is %d", len(r.Origin), api.AttributeNameMax)
	}
	return nil
}

func checkScope(q *request, scope string) error {
	switch scope {
	case api.ScopeTransient, api.ScopePermanent, api.ScopeOption, api.ScopePrivate:
		return nil
	}
	return q.usageError("expected attribute kind %s, %s or %s, or scope %s, but got %q", api.ScopeTransient,
		api.ScopePermanent, api.ScopePrivate, api.ScopeOption, scope)
}

// CheckAttribute applies the API's limits to an attribute that a native agent sets.
func CheckAttribute(name string, value *string) error {
	return checkAttribute(&request{what: "set attributes"}, name, value)
}
