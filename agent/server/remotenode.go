package server

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources/builtin/extensions"
)

// A remote node has no cluster state. It forwards the requests on its socket to the member that is connected to it. The member handles them
// like local ones, except that secrets are hidden and only the node's own attributes can be changed.

// forwardToMember runs on a remote node.
func (s *handler) forwardToMember(ctx context.Context, q *request) error {
	route := Route{Coordinator: "the cluster", Transport: s.Through}
	if q.URL.Path == "/v1/attributes" {
		var r api.AttributesRequest
		if q.Method == http.MethodPost && q.decode(&r) == nil && checkChanges(q, r) == nil { // the member refuses any other
			return s.forwardChanges(ctx, q, route, r)
		}
		if list, queued := s.Calls.Attributes.Queued(q.wantedAttribute()); queued && q.Method == http.MethodGet {
			return writeReply(q.w, &api.AttributesReply{Attributes: nonNil(list)})
		}
	}
	if q.occasion().Has(api.ByAgent) && q.Method == http.MethodGet && q.URL.Path != "/v1/wait" {
		return s.forwardQuery(ctx, q, route)
	}
	resp, err := s.send(ctx, route, q.who, q.Method, q.URL.RequestURI(), q.body)
	if err != nil {
		return api.Errorf(api.CodeUnreachable, "", "reach the cluster: %s", broken(err)).
			WithHint("a remote node sends requests through the cluster node that is connected to it; `paceline status` on a cluster node shows which one")
	}
	defer resp.Body.Close()
	q.relay("the cluster", resp)
	return nil
}

// RemoteNodeHandler serves the requests that a remote node forwards. The caller guarantees that they come from that node.
func (s *Server) RemoteNodeHandler(node string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var who caller
		if err := json.Unmarshal([]byte(r.Header.Get(headerCaller)), &who); err != nil || who.Name == "" {
			writeError(w, api.Errorf(api.CodeForbidden, "access the cluster", "the request does not identify its user"))
			return
		}
		id := identity{
			user: who.Name + "@" + node, allowed: true, remoteNode: node,
			caller: caller{Name: who.Name, Scope: &access.Scope{Kind: access.ScopeRemote}, UID: who.UID, PID: who.PID},
		}
		r = r.WithContext(withIdentity(r.Context(), id))
		if r.URL.Path == "/v1/attributes" {
			s.attributesFor(node).ServeHTTP(w, r)
			return
		}
		if r.Method != http.MethodGet {
			writeError(w, api.Errorf(api.CodeForbidden, "change the cluster", "%s is a remote node: it can change only its own attributes", node).
				WithHint("run the command on a full cluster node; if it is meant for this node, add the name %s", node))
			return
		}
		s.mux.ServeHTTP(w, r)
	})
}

// attributesFor lets a remote node read attributes and set its own.
func (s *Server) attributesFor(node string) http.Handler {
	own := func(answer answerFunc) answerFunc {
		return func(h *handler, ctx context.Context, q *request) (any, error) {
			if err := scopeToRemoteNode(q, node, func() attributeHost { return h.attributeHost(ctx, node) }); err != nil {
				return nil, err
			}
			v, err := answer(h, ctx, q)
			if list, ok := v.(*api.AttributesReply); ok {
				list.Attributes = lists.WithoutFunc(list.Attributes, func(a api.Attribute) bool {
					return cib.MaskValue(a.Name, a.Value) != a.Value
				})
			}
			return v, err
		}
	}
	mux := http.NewServeMux()
	mux.Handle("GET /v1/attributes", s.serve(endpoint{route: "GET /v1/attributes", where: here, limit: api.RequestMax, what: "read attributes", right: rightOpen, answer: own((*handler).attributes)}))
	mux.Handle("POST /v1/attributes", s.serve(endpoint{where: here, quiet: true, limit: api.RequestMax, what: "set attributes", right: rightOpen, answer: own(withBody((*handler).setAttributes))}))
	return mux
}

// scopeToRemoteNode rewrites a request so that "this node" is the remote node, and checks its changes. A remote node's private
// attributes are stored as transient ones. host returns the one other node whose attributes it may set, if any.
func scopeToRemoteNode(q *request, node string, host func() attributeHost) error {
	v := q.URL.Query()
	if v.Get("node") == "" && v.Get("scope") != api.ScopeOption {
		v.Set("node", node)
	}
	if v.Get("scope") == api.ScopePrivate {
		v.Set("scope", api.ScopeTransient)
	}
	url := *q.URL
	url.RawQuery = v.Encode()
	q.URL = &url
	if q.Method == http.MethodGet {
		return nil
	}
	var r api.AttributesRequest
	if err := q.decode(&r); err != nil {
		return err
	}
	for i := range r.Changes {
		c := &r.Changes[i]
		c.Node = cmp.Or(c.Node, node)
		if isControlAttribute(c.Name) && (c.Node != node || !strings.HasPrefix(c.Name, "#health")) {
			return q.forbidden("%s is a remote node and may not change %s, which controls how the cluster treats a node", node, c.Name).
				WithHint("run the command on a full cluster node")
		}
		// The attributes that it may change again are recorded as a list of words: "x rack" would add an operator's rack to it.
		if c.Value != nil && strings.ContainsFunc(c.Name, unicode.IsSpace) {
			return q.forbidden("%s is a remote node and may not set %q, because the name contains whitespace", node, c.Name).
				WithHint("choose a name without whitespace")
		}
		var on attributeHost
		if c.Node != node {
			on = host()
		}
		if c.Node != node && c.Node != on.name || c.Scope == api.ScopeOption {
			return q.forbidden("%s is a remote node and can set only its own attributes", node).
				WithHint("run the command on a full cluster node")
		}
		if c.Node != node && on.reserves(c.Name) {
			return q.forbidden(
				"%s is a container and may not change %s on its host, because it controls a resource outside the bundle", node, c.Name).
				WithHint("run the command on a full cluster node")
		}
	}
	var err error
	q.body, err = json.Marshal(r)
	return err
}

// attributeHost is the node on which the agents in a bundle's container keep their attributes (container-attribute-target=host).
type attributeHost struct {
	name   string   // empty if there is none
	others []string // IDs of the primitives outside the bundle
}

func (s *handler) attributeHost(ctx context.Context, node string) (host attributeHost) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return host
	}
	r, _ := settings.RemoteNodeByName(snap.CIB, node)
	if r.Guest == nil || !r.Guest.HostAttributes {
		return host
	}
	host.name = r.Guest.Host
	bundle := node[:strings.LastIndex(node, "-")] // replicas are named BUNDLE-N
	for _, top := range snap.CIB.Configuration.Resources {
		if top.ID != bundle {
			host.others = append(host.others, status.Primitives(top)...)
		}
	}
	return host
}

// reserves reports whether an attribute of the host controls a resource outside the bundle.
func (h attributeHost) reserves(name string) bool {
	prefixes := []string{"master-"}
	for _, x := range extensions.All {
		if slices.Contains(x.Reserved, name) {
			return true
		}
		prefixes = append(prefixes, x.ReservedPrefixes...)
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool {
		id, found := strings.CutPrefix(name, prefix)
		return found && slices.Contains(h.others, status.BaseID(id))
	})
}

// isControlAttribute reports whether an attribute controls how the cluster treats a node. A remote node may set only its own #health.
func isControlAttribute(name string) bool {
	return slices.Contains([]string{"standby", "maintenance", "shutdown", "terminate", "site-name", "site-weight", "resource-discovery-enabled", cib.KeptName}, name) ||
		slices.ContainsFunc([]string{"#", "fail-count-", "last-failure-"}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
