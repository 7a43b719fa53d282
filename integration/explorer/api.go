package explorer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/scheduler"
	"paceline/agent/server"
	"paceline/agent/server/status"
	"paceline/agent/timeline"
)

// backend is what the real API server asks of a daemon. The embedded interfaces are nil: the explorer uses no route that needs more.
type backend struct {
	server.Daemon
	server.State
	server.Peers
	w *world
}

func newAPI(w *world) http.Handler {
	b := backend{w: w}
	cluster := &server.Cluster{State: b, Peers: b, Past: b, Software: b, Fencing: b, Migrations: b}
	return server.New(server.Config{Daemon: b, Cluster: func() *server.Cluster { return cluster }, Logger: slog.New(slog.DiscardHandler)}).PeerHandler()
}

// requestKey is the context key of a request's name, which orders the events of concurrent requests.
type requestKey struct{}

// termKey is the context key of the term in which a restart began. Its request ends with that coordinator.
type termKey struct{}

func sourceOf(ctx context.Context) string {
	name, _ := ctx.Value(requestKey{}).(string)
	return name
}

func (backend) Past(context.Context) ([]timeline.Event, []string, error) { return nil, nil, nil }
func (backend) Note(timeline.Event)                                      {}
func (backend) History(context.Context, int) ([]api.Commit, error)       { return nil, nil }
func (backend) Survey(context.Context) map[string]cib.Software           { return nil }
func (backend) Route(context.Context) (server.Route, error)              { return server.Route{Local: true}, nil }
func (b backend) Changed(ctx context.Context) <-chan struct{}            { return b.w.changed.Subscribe(ctx) }

func (backend) Input(context.Context, timeline.ID) (*timeline.Input, error) {
	return nil, errors.New("the explorer keeps no timeline")
}

func (backend) Reach(context.Context, string) (http.RoundTripper, error) {
	return nil, errors.New("the explorer forwards no requests")
}

func (b backend) CancelMigration(ctx context.Context, source, resource string) (tries bool) {
	b.w.call(sourceOf(ctx), func() {
		m := b.w.machine(source)
		tries = m.reachable() && m.executor != nil && m.executor.CancelMigration(resource)
	})
	return tries
}

func (b backend) Snapshot(ctx context.Context) (s status.Snapshot, _ error) {
	b.w.call(sourceOf(ctx), func() {
		s = status.Snapshot{Revision: b.w.revision(), ConfigRevision: b.w.configRevision, CIB: b.w.state()}
	})
	return s, nil
}

func (b backend) progress(ctx context.Context) (p coordinator.Progress) {
	b.w.call(sourceOf(ctx), func() { p = b.w.progress() })
	return p
}

func (b backend) Planned(ctx context.Context) (*scheduler.Result, uint64) {
	p := b.progress(ctx)
	return p.Plan, p.Planned
}

func (b backend) Live(ctx context.Context) status.Live {
	p := b.progress(ctx)
	live := status.Live{
		Node: "n1", Coordinator: "n1", Cluster: "explorer", Quorum: api.Quorum{Quorate: true, Total: 1},
		Planned: p.Planned, Premature: p.Premature, Sessions: p.Sessions, Transition: api.Transition{Idle: p.Idle},
	}
	if p.Idle {
		live.Planned = p.Seen
	}
	for i, a := range slices.Concat(p.InFlight, p.Waiting) {
		live.Transition.Pending = append(live.Transition.Pending, api.Action{Operation: a.Operation, Resource: a.Resource, Node: a.Node, InFlight: i < len(p.InFlight)})
	}
	return live
}

func (b backend) Apply(ctx context.Context, c server.Command) (applied server.Applied, err error) {
	w, done := b.w, make(chan struct{})
	w.post(sourceOf(ctx), func() {
		w.after(commitTime, func() {
			defer close(done)
			if term, bound := ctx.Value(termKey{}).(uint64); bound && term != w.terms {
				err = api.Errorf(api.CodeNoCoordinator, "", "the coordinator has changed")
				return
			}
			s, refusal := w.applyCommand(c, "an operator: "+c.Message)
			applied, err = server.Applied{Revision: s.Revision, ConfigRevision: s.ConfigRevision}, refusal
			w.noteCause()
		})
	})
	<-done
	return applied, err
}

// Fence hands the request to the coordinator, and does not wait for the result.
func (b backend) Fence(ctx context.Context, r api.FenceRequest) (reply api.FenceReply, err error) {
	w := b.w
	w.call(sourceOf(ctx), func() {
		switch {
		case w.term == nil:
			err = api.Errorf(api.CodeNoCoordinator, "", "no coordinator")
		case r.Confirmed:
			w.term.notify(coordinator.FenceConfirmed{Target: r.Node, Origin: "user root"})
		default:
			w.term.notify(coordinator.FenceAsked{Target: r.Node, Action: settings.FencingAction(w.state()), Origin: "user root"})
		}
	})
	return reply, err
}

// request is an API call in progress.
type request struct {
	done bool
	err  error
}

// begin sends a request to the API server.
func begin[Body any](w *world, method, path string, body Body) *request {
	r := &request{}
	text, err := json.Marshal(body)
	if err != nil {
		return &request{done: true, err: err}
	}
	w.requests++
	w.openRequests++
	name := "request " + strconv.Itoa(w.requests)
	ctx := context.WithValue(w.ctx, requestKey{}, name)
	if strings.HasSuffix(path, "/restart") {
		ctx = context.WithValue(ctx, termKey{}, w.terms)
	}
	q := httptest.NewRequestWithContext(ctx, method, path, bytes.NewReader(text))
	q.Header.Set("Paceline-User", "root")
	q.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
	q.Header.Set("Paceline-Forwarded", "explorer")
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				stack := debug.Stack()
				w.post(name, func() { w.violate(RulePanic, w.state(), "%s: %v\n%s", path, cause, stack) })
			}
		}()
		answer := httptest.NewRecorder()
		w.api.ServeHTTP(answer, q)
		w.post(name, func() {
			w.openRequests--
			r.done, r.err = true, refusalOf(answer)
		})
	}()
	return r
}

// probeWait is how long a commit waits for the probes of what it redefines.
const probeWait = 12 * time.Second

// post sends a request that changes something, and waits for the answer.
func post[Body any](w *world, path string, body Body) error {
	began := time.Now()
	err := w.finish(begin(w, http.MethodPost, path, body))
	for _, m := range w.machines { // its confirmation has accepted the risk of an unanswered or impossible probe: docs/reference/operations.md
		for _, x := range m.instances {
			if c := w.state(); err == nil && x.foreign {
				l := w.layout(c).leafOf(x.service)
				redefined := l == nil || w.layout(c).Params(l.Resource)["place"] != x.place
				x.unseen = x.unseen || time.Since(began) >= probeWait || redefined && (!settings.InMembership(c.NodeState(m.name)) || m.blocked || !m.member && !isConnected(c))
				if !m.member && c.Configuration.Resource(m.name) == nil && len(settings.ActiveOn(c, m.name)) == 0 { // no connection is left to probe it
					x.leftBehind = x.leftBehind && !x.unprobed
				}
			}
		}
	}
	return err
}

func (w *world) finish(r *request) error {
	w.await(api.WaitMax, func() bool { return r.done })
	return r.err
}

func refusalOf(answer *httptest.ResponseRecorder) error {
	if answer.Code == http.StatusOK {
		return nil
	}
	err := api.AsError(api.ReadError(answer.Code, answer.Body), "", "")
	text := err.Why
	for _, p := range err.Problems {
		text += "; " + p.Object + ": " + p.What
	}
	return errors.New(text)
}
