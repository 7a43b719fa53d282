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
	l, err := s.daemon.Live(ctx)
	if err != nil {
		return false, err
	}
	node := q.query("node")
	if node == "" || node == l.Node {
		return false, nil
	}
	if q.who.forwarded != "" {
		return false, api.Errorf(api.CodeUnreachable, "", "this is %s, not %s", l.Node, node)
	}
	route, err := s.reach(ctx, node)
	if err != nil {
		return false, err
	}
	return true, s.fetch(ctx, route, q.who, q.URL.RequestURI(), reply)
}

// report returns the report files of the named node, by default this one.
func (s *handler) report(ctx context.Context, q *request) (any, error) {
	part := &api.ReportPart{}
	if forwarded, err := s.fetchFromNode(ctx, q, part); forwarded || err != nil {
		return part, err
	}
	l, err := s.daemon.Live(ctx)
	if err != nil {
		return nil, err
	}
	span, err := parseSpan(q.URL.Query(), q.what)
	if err != nil {
		return nil, err
	}
	files, err := s.Diagnostics.Report(ctx, span)
	if err != nil {
		return nil, err
	}
	return &api.ReportPart{Schema: api.Schema, Node: l.Node, Files: nonNil(files)}, nil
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
