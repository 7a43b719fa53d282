package server_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/transition"
)

// reachable is a cluster in which one transport reaches every other node.
type reachable struct {
	server.Peers
	transport http.RoundTripper
}

func (r reachable) Reach(context.Context, string) (http.RoundTripper, error) { return r.transport, nil }

// handlerTransport answers requests in memory.
type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// refusing answers every request with an error.
func refusing(status int, body string) http.RoundTripper {
	return handlerTransport{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) })}
}

func TestLogsOfOtherNodes(t *testing.T) {
	near, far := apitest.New("node1", "node2"), apitest.New("node2", "node1")
	far.Snap.Revision = 0 // like a member without a vote, it knows no resource
	reconfigure(t, near, "", func(conf *cib.Configuration) {
		conf.Resources = []*cib.Resource{
			withParams(primitive("web"), "password", "listening"),
			{ID: "far", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"}},
		}
	})
	const (
		unknownRoute = `{"error":{"code":"not-found","what":"POST /v1/logs","why":"no such endpoint in API version 1"}}`
		refusedRoute = `{"error":{"code":"refused","what":"query remote node far","why":"only full cluster nodes support this request"}}`
	)
	for _, c := range []struct {
		query     string
		transport http.RoundTripper
		want      string
	}{
		{"node=node2", peer(t, far), `"lines":["` + cib.Mask + ` on :80",`},
		{"node=node2&cursor=node2+1", peer(t, far), `"lines":["GET /"],"cursor":"node2 11"`},
		{"node=node2&cursor=node1+1", peer(t, far), `"cursor":"node2 1"`},
		{"node=node2", refusing(http.StatusNotFound, unknownRoute), "no such endpoint"},
		{"node=far", handlerTransport{server.RecordsHandler("far", far)}, `"lines":["` + cib.Mask + ` on :80",`},
		{"node=far", refusing(api.CodeRefused.HTTPStatus(), refusedRoute), "only full cluster nodes"},
		{"node=node9", nil, "node9"},
		{"lines=1001", nil, "expected 1 to 1000"},
	} {
		s := server.New(server.Config{Daemon: near, Plan: apitest.Plan, Cluster: func() *server.Cluster {
			services := near.Services()
			services.Peers = reachable{near, c.transport}
			return services
		}})
		socket := filepath.Join(t.TempDir(), "s")
		l, err := s.ListenUnix(socket)
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = s.ServeUnix(t.Context(), l) }() // it ends with the test
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		}}}
		resp, err := client.Get("http://node1/v1/resources/web/logs?" + c.query)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil || !strings.Contains(string(body), c.want) {
			t.Errorf("%s: got %s, %v; want %s", c.query, body, err, c.want)
		}
	}
}

func TestNodeWithoutStateAsksTheCoordinatorForLogs(t *testing.T) {
	near, far := apitest.New("node1", "node2"), apitest.New("node2", "node1")
	load(t, serve(t, far), "web")
	route := server.Route{Coordinator: "node2", Transport: peer(t, far)}
	near.Snap.Revision, near.Routing = 0, func(context.Context) (server.Route, error) { return route, nil }
	if reply, err := serve(t, near).Logs(t.Context(), "web", api.LogQuery{Node: "node2"}); err != nil || len(reply.Lines) != 2 {
		t.Errorf("got %+v, %v", reply, err)
	}
}

func TestOutputOfFailuresNeedsFullReadAccess(t *testing.T) {
	c, s, _ := scene(t)
	c.Do(func(c *apitest.Cluster) {
		result := transition.Result{
			Node: "node1", Resource: "web", Operation: "start", CallID: 9999, RC: 1, Agent: primitive("web").Agent,
			Output: strings.Repeat("noise\n", 500) + "cannot log in with Now-Passw0rd\n" + `{"password": "typed-in"}`,
		}
		c.Change(cib.Change{Batch: outcome.Changes(c.Snap.CIB, c.Snap.CIB.NodeState("id-node1"), result, c.Now())})
	})
	for _, uri := range []string{"/v1/status", "/v1/explain?resource=web", "/v1/cib", "/v1/cib.xml"} {
		for who, shown := range map[string]bool{root: true, auditor: true, readToken: true, helpdesk: false, operator: false, remote: false} {
			_, body := call(t, s, who, "GET", uri, "")
			if strings.Contains(body, "cannot log in with "+cib.Mask) != shown || strings.Contains(body, "typed-in") || strings.Count(body, "noise") > cib.OutputLines {
				t.Errorf("%s as %s: %s", uri, who, body)
			}
		}
	}
}

func TestTheLogFileOfAProcessNeedsFullWriteAccess(t *testing.T) {
	c, s, _ := scene(t)
	for _, x := range []struct {
		agent, parameter string
		open             bool
	}{{"process", "log_file", false}, {"process", "env", true}, {"postgres", "log_file", true}} {
		web := withParams(primitive("web"), x.parameter, "/l")
		web.Agent = cib.Agent{Class: "ocf", Provider: "paceline", Type: x.agent}
		reconfigure(t, c, "", func(conf *cib.Configuration) { conf.Resources[0] = web })
		for who, shown := range map[string]bool{root: true, auditor: x.open, readToken: x.open} {
			if _, body := call(t, s, who, "GET", "/v1/resources/web/logs?node=node1", ""); strings.Contains(body, `"lines"`) != shown {
				t.Errorf("%v as %s: %s", x, who, body)
			}
		}
	}
}
