package server_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/services/attributes"
)

// inMemory carries requests to a handler.
type inMemory struct{ http.Handler }

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// What is asked on a remote node a member answers: with everything but secrets, and of all that could be changed with the node's attributes alone.
func TestARemoteNodeAsksTheCluster(t *testing.T) {
	c := apitest.New("node1", "far")
	kept := &storedAttributes{}
	member := server.New(server.Config{Daemon: c, Plan: apitest.Plan, Cluster: func() *server.Cluster {
		s := *c.Services()
		s.Attributes = kept
		return &s
	}})
	client := serve(t, c)
	load(t, client, "web")
	secret := cib.Change{SetOption: &cib.SetOption{Name: "password", Value: new("s3cr3t-word")}}
	if _, err := client.Change(t.Context(), api.ChangeRequest{Change: &secret}); err != nil {
		t.Fatal(err)
	}
	calls := &server.AgentCalls{CannotWait: func() bool { return false }}
	calls.Attributes = attributes.NewRemote(t.Context(), "far", calls.CannotWait, slog.New(slog.DiscardHandler))
	go calls.Attributes.Run()
	remote := server.New(server.Config{Daemon: c, Cluster: func() *server.Cluster { return nil }, Calls: calls, Through: inMemory{member.RemoteNodeHandler("far")}})
	ask := func(method, uri, body string) (int, string) {
		r := httptest.NewRequest(method, uri, strings.NewReader(body))
		r.Header.Set("Paceline-User", "root@far")
		r.Header.Set("Paceline-Forwarded", "far")
		r.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
		w := httptest.NewRecorder()
		remote.PeerHandler().ServeHTTP(w, r)
		return w.Code, w.Body.String()
	}
	for _, uri := range []string{"/v1/status", "/v1/cib", "/v1/configuration", "/v1/explain?resource=web", "/v1/health"} {
		code, text := ask("GET", uri, "")
		if code != http.StatusOK || strings.Contains(text, "s3cr3t-word") || uri != "/v1/health" && !strings.Contains(text, "web") {
			t.Errorf("%s: %d %s", uri, code, text)
		}
	}
	for _, x := range []struct {
		uri, body string
		want      int
	}{
		{"/v1/attributes", `{"changes":[{"scope":"transient","name":"load","value":"7"}]}`, http.StatusOK},
		{"/v1/attributes", `{"changes":[{"scope":"transient","node":"node1","name":"terminate","value":"true"}]}`, http.StatusForbidden},
		{"/v1/attributes", `{"changes":[{"scope":"option","name":"stonith-enabled","value":"false"}]}`, http.StatusForbidden},
		{"/v1/attributes", `{"changes":[{"scope":"transient","name":"#container","value":"web"}]}`, http.StatusForbidden},
		{"/v1/resources/web/stop", `{}`, http.StatusForbidden},
		{"/v1/cluster/token", `{}`, http.StatusForbidden},
		{"/v1/nodes/node1/fence", `{}`, http.StatusForbidden},
	} {
		if code, text := ask("POST", x.uri, x.body); code != x.want {
			t.Errorf("%s %s: %d %s", x.uri, x.body, code, text)
		}
	}
	if code, text := ask("GET", "/v1/attributes?scope=transient&name=load", ""); code != http.StatusOK || !strings.Contains(text, `"node":"far"`) || !strings.Contains(text, `"7"`) {
		t.Errorf("its own attribute: %d %s", code, text)
	}
	alone := server.New(server.Config{Daemon: c, Cluster: func() *server.Cluster { return nil }, Through: failing{}})
	r := httptest.NewRequest("GET", "/v1/status", nil)
	r.Header.Set("Paceline-User", "root@far")
	r.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
	r.Header.Set("Paceline-Forwarded", "far")
	w := httptest.NewRecorder()
	alone.PeerHandler().ServeHTTP(w, r)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "a remote node sends requests through the cluster node") {
		t.Errorf("without a member: %d %s", w.Code, w.Body)
	}
}

// storedAttributes are only remembered.
type storedAttributes struct{ set []api.AttributeChange }

func (a *storedAttributes) Set(_ context.Context, r api.AttributesRequest) error {
	a.set = append(a.set, r.Changes...)
	return nil
}

func (a *storedAttributes) Get(_ context.Context, want api.Attribute) (out []api.Attribute, _ error) {
	for _, s := range a.set {
		if s.Node == want.Node && s.Name == want.Name {
			out = append(out, api.Attribute{Scope: s.Scope, Node: s.Node, Name: s.Name, Value: *s.Value})
		}
	}
	return out, nil
}

type failing struct{}

func (failing) RoundTrip(*http.Request) (*http.Response, error) { return nil, iotest.ErrTimeout }
