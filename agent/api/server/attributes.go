package server

import (
	"context"

	"paceline/agent/api"
)

func (s *handler) attributes(ctx context.Context, q *request) (any, error) {
	v := q.URL.Query()
	want := api.Attribute{Scope: v.Get("scope"), Node: v.Get("node"), Set: v.Get("set"), Name: v.Get("name")}
	if err := checkScope(q, want.Scope); err != nil {
		return nil, err
	}
	list, err := s.Attributes.Attributes(ctx, want)
	if err != nil {
		return nil, err
	}
	return &api.AttributesReply{Schema: api.Schema, Attributes: nonNil(list)}, nil
}

func (s *handler) setAttributes(ctx context.Context, q *request) (any, error) {
	var r api.AttributesRequest
	if err := q.decode(&r); err != nil {
		return nil, err
	}
	if len(r.Changes) == 0 || len(r.Changes) > api.AttributesMax {
		return nil, api.Errorf(api.CodeUsage, q.what, "%d changes in one request: 1 to %d are allowed", len(r.Changes), api.AttributesMax)
	}
	for _, c := range r.Changes {
		if err := checkScope(q, c.Scope); err != nil {
			return nil, err
		}
		switch {
		case c.Name == "":
			return nil, api.Errorf(api.CodeUsage, q.what, "an attribute has no name")
		case len(c.Name) > api.AttributeNameMax:
			return nil, api.Errorf(api.CodeUsage, q.what, "an attribute's name of %d bytes: %d are allowed", len(c.Name), api.AttributeNameMax)
		case c.Value != nil && len(*c.Value) > api.AttributeValueMax:
			return nil, api.Errorf(api.CodeUsage, q.what, "attribute %s: a value of %d bytes: %d are allowed",
				c.Name, len(*c.Value), api.AttributeValueMax)
		}
	}
	if err := s.mayEndMaintenance(ctx, q, r.Changes); err != nil {
		return nil, err
	}
	if err := s.Attributes.SetAttributes(ctx, r); err != nil {
		return nil, err
	}
	return &api.AttributesReply{Schema: api.Schema, Attributes: []api.Attribute{}}, nil
}

func checkScope(q *request, scope string) error {
	switch scope {
	case api.ScopeTransient, api.ScopePermanent, api.ScopeOption, api.ScopePrivate:
		return nil
	}
	return api.Errorf(api.CodeUsage, q.what, "attributes are %s, %s, %s or of scope %s, not %q", api.ScopeTransient, api.ScopePermanent, api.ScopePrivate, api.ScopeOption, scope)
}
