package server

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"paceline/agent/api"
)

// fetchFromNode forwards a request to the node that it names and decodes the response into reply. It returns false for this node.
func (s *handler) fetchFromNode(ctx context.Context, q *request, reply any) (bool, error) {
	route, err := s.namedNode(ctx, q)
	if route.Local || err != nil {
		return !route.Local, err
	}
	return true, s.fetch(ctx, route, q.who, q.URL.RequestURI(), reply)
}

// namedNode returns the route to the node that a request names, by default this one.
func (s *handler) namedNode(ctx context.Context, q *request) (Route, error) {
	node := q.query("node")
	if node == "" || node == s.node(ctx) {
		return Route{Local: true}, nil
	}
	if q.who.forwarded != "" {
		return Route{}, api.Errorf(api.CodeUnreachable, "", "this is %s, not %s", s.node(ctx), node)
	}
	return s.reach(ctx, node)
}

// report returns the report files of the named node, by default this one.
func (s *handler) report(ctx context.Context, q *request) (any, error) {
	part := &api.ReportPart{}
	if forwarded, err := s.fetchFromNode(ctx, q, part); forwarded {
		return part, err
	}
	span, err := parseSpan(q.URL.Query(), q.what)
	if err != nil {
		return nil, err
	}
	files, err := s.Diagnostics.Report(ctx, span)
	return &api.ReportPart{Node: s.node(ctx), Files: nonNil(files)}, err
}

// parseSpan parses the time range of a report.
func parseSpan(v url.Values, what string) (api.ReportSpan, error) {
	var span api.ReportSpan
	for name, t := range map[string]*time.Time{"from": &span.From, "to": &span.To} {
		if text := v.Get(name); text != "" {
			sec, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return span, api.Errorf(api.CodeUsage, what, "invalid time %q", text)
			}
			*t = time.Unix(sec, 0)
		}
	}
	return span, nil
}
