package server_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/timeline"
)

// completeCluster adds what a cluster in memory refuses, so that every route can succeed.
type completeCluster struct{ *apitest.Cluster }

func (completeCluster) Disks(context.Context, api.DisksRequest) (api.DisksReply, error) {
	return api.DisksReply{}, nil
}

func (completeCluster) RotateKey(context.Context, api.KeyRotateRequest) (api.KeyRotateReply, error) {
	return api.KeyRotateReply{Key: "1a2b", Nodes: []string{"node1", "node2"}}, nil
}

func (completeCluster) RenewKey(context.Context, string) (api.KeyRotateReply, error) {
	return api.KeyRotateReply{Key: "1a2b"}, nil
}

func (completeCluster) BrowsersAuthority(context.Context) (string, error) { return "PEM", nil }

// serverFor returns a server on which the route's request in the table routes succeeds.
func serverFor(t *testing.T, route string) *server.Server {
	c, _, _ := scene(t)
	plan := server.Planner(apitest.Plan)
	switch route {
	case "POST /v1/cluster/init", "POST /v1/cluster/join":
		c = apitest.New()
	case "POST /v1/cluster/force-quorum":
		c.Lose("node2")
		c.SetQuorum(false)
	case "GET /v1/sites", "POST /v1/sites/tickets/{ticket}":
		c.State.Sites = &api.Sites{Self: "east", Members: []api.SiteMember{{Name: "east", Self: true}}}
	case "GET /v1/transition", "GET /v1/transition/here":
		id, err := timeline.ParseID("1.1")
		if err != nil {
			t.Fatal(err)
		}
		c.Inputs = map[timeline.ID]*timeline.Input{id: {ID: id, Now: time.Now(), CIB: c.Snap.CIB}}
	case "POST /v1/cluster/leave":
		c.Lose("node2")
	case "POST /v1/nodes/{node}/fence":
		reconfigure(t, c, "", func(conf *cib.Configuration) {
			conf.Resources = append(conf.Resources, &cib.Resource{ID: "power", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_dummy"}})
		})
	case "GET /v1/name":
		plan = nil // zones need the real scheduler
		reconfigure(t, c, "", func(conf *cib.Configuration) {
			zone := &cib.Resource{ID: "names", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "paceline", Type: "dns-update"}}
			conf.Resources = append(conf.Resources, withParams(zone, "zone", "example.com", "server", "192.0.2.53", "records", "www=web"))
		})
	}
	s := server.New(server.Config{
		Daemon: completeCluster{c}, Plan: plan,
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "paceline_protected 1\n") }),
		Cluster: func() *server.Cluster {
			services := c.Services()
			if services != nil {
				services.Attributes, services.Keys = &storedAttributes{}, completeCluster{c}
			}
			return services
		},
	})
	prepare(t, s, route)
	return s
}

// servedDescription fetches and validates the description. It then forbids the fields that it does not list, which clients must tolerate.
func servedDescription(t *testing.T) *openapi3.T {
	_, s, _ := scene(t)
	_, text := call(t, s, root, "GET", "/v1/openapi.json", "")
	doc, err := openapi3.NewLoader().LoadFromData([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, named := range doc.Components.Schemas {
		named.Value.AdditionalProperties.Has = new(false)
	}
	return doc
}

// Every route's request, its successful response and a refusal match the description.
func TestOpenAPIDescribesEveryRoute(t *testing.T) {
	if testing.Short() {
		t.Skip("validates every route: left out with -short")
	}
	openapi3filter.RegisterBodyDecoder("application/x-ndjson", openapi3filter.JSONBodyDecoder) // the stream ends after its first line
	doc := servedDescription(t)
	for _, route := range server.Routes() {
		t.Run(route, func(t *testing.T) {
			method, path, _ := strings.Cut(route, " ")
			item := doc.Paths.Value(path)
			if item == nil || item.GetOperation(method) == nil {
				t.Fatal("the description lacks this route: run `make docs`")
			}
			described := &routers.Route{Spec: doc, Path: path, PathItem: item, Method: method, Operation: item.GetOperation(method)}
			synctest.Test(t, func(t *testing.T) {
				validateExchange(t, described, serverFor(t, route), root, http.StatusOK)
				_, s, _ := scene(t)
				validateExchange(t, described, s, expired, http.StatusForbidden)
				if method == http.MethodPost {
					checkRequestFields(t, described, serverFor(t, route))
				}
			})
		})
	}
}

// validateExchange sends the route's request, and validates it and the response.
func validateExchange(t *testing.T, described *routers.Route, s *server.Server, who string, status int) {
	route := described.Method + " " + described.Path
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, described.Method, uriOf(route), strings.NewReader(routes[route].body))
	if body := described.Operation.RequestBody; routes[route].body == "" {
		r.Body = http.NoBody
	} else if body != nil {
		for mediaType := range body.Value.Content {
			r.Header.Set("Content-Type", mediaType)
		}
	}
	for name := range r.URL.Query() {
		if described.Operation.Parameters.GetByInAndName("query", name) == nil {
			t.Errorf("the query parameter %s is not described", name)
		}
	}
	request := &openapi3filter.RequestValidationInput{
		Request: r, Route: described, PathParams: pathValues(route),
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
	}
	if err := openapi3filter.ValidateRequest(ctx, request); err != nil {
		t.Errorf("request: %.600v", err)
	}
	w := firstLine{httptest.NewRecorder(), cancel}
	introduce(s, who, r).ServeHTTP(w, r)
	if w.Code != status {
		t.Fatalf("%s gets status %d, want %d: %s", who, w.Code, status, w.Body)
	}
	if described.Operation.Responses.Status(http.StatusOK).Value.Content == nil && status == http.StatusOK && w.Body.Len() > 0 {
		t.Errorf("the response is described as empty: %s", w.Body)
	}
	if strings.Contains(w.Body.String(), `"schema":0`) {
		t.Errorf("the response lacks the version of the API: %.200s", w.Body)
	}
	response := &openapi3filter.ResponseValidationInput{RequestValidationInput: request, Status: w.Code, Header: w.Header()}
	if err := openapi3filter.ValidateResponse(t.Context(), response.SetBodyBytes(w.Body.Bytes())); err != nil {
		t.Errorf("response to %s: %.600v", who, err)
	}
}

// checkRequestFields checks that the route decodes JSON only if that is described, and that it knows every described field.
func checkRequestFields(t *testing.T, described *routers.Route, s *server.Server) {
	var media *openapi3.MediaType
	if body := described.Operation.RequestBody; body != nil {
		media = body.Value.Content["application/json"]
	}
	rejects := func(body string) bool {
		_, reply := call(t, s, root, "POST", uriOf("POST "+described.Path), body)
		return strings.Contains(reply, "unknown field")
	}
	if decodes := rejects(`{"no_such_field":null}`); decodes != (media != nil) {
		t.Fatalf("the route decodes a JSON request: %v; the description has one: %v", decodes, media != nil)
	}
	if media == nil {
		return
	}
	fields := map[string]*string{}
	for name := range media.Schema.Value.Properties {
		fields[name] = nil
	}
	if body, err := json.Marshal(fields); err != nil || rejects(string(body)) {
		t.Errorf("the route does not know all fields of %s (%v)", body, err)
	}
}
