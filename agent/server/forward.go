package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
	"paceline/resources/host/clock"
)

// atCoordinator answers a request here if this node is the coordinator, and forwards it otherwise. A coordinator that
// changes in between is looked for again, until RouteWait has passed, unless the request has committed something.
func (s *handler) atCoordinator(ctx context.Context, e endpoint, q *request) error {
	search, cancel := context.WithTimeout(ctx, api.RouteWait)
	defer cancel()
	var last error
	for {
		var again bool
		route, err := s.route(search, q.who)
		switch {
		case err != nil && ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded):
			return noCoordinator(last)
		case err != nil:
			e := api.AsError(err, q.what, "")
			if e.Code == api.CodeNoCoordinator && e.Hint == "" {
				e = e.WithHint("`paceline status` shows this node's view of the cluster")
			}
			return e
		case route.Local:
			err = s.reply(ctx, e, q)
			if err != nil && s.committed {
				q.w.Header().Set(headerCommitted, "true")
			}
			again = lacksCoordinator(err) && !s.committed && q.who.forwarded == "" && q.Method != http.MethodGet && search.Err() == nil
		case q.who.forwarded != "":
			// Never forward twice: the sender looks again.
			return api.Errorf(api.CodeNoCoordinator, "", "%s is not the current coordinator; it reports the coordinator as %s", s.node(ctx), route.Coordinator)
		default:
			again, err = s.forward(ctx, search, route, q)
		}
		if !again {
			return err
		}
		last = err
		if !clock.Sleep(search, 50*time.Millisecond) {
			return noCoordinator(last)
		}
	}
}

// route finds the coordinator. A witness without a vote has neither a log nor a session that names it: it asks those it hears.
func (s *handler) route(ctx context.Context, who identity) (Route, error) {
	live := s.Daemon.Live(ctx)
	witness := slices.ContainsFunc(live.Members, func(m status.Member) bool { return m.Name == live.Node && m.Role == api.RoleWitness })
	if live.Coordinator != "" || live.Quorum.Total > 0 && !witness || who.forwarded != "" {
		return s.Peers.Route(ctx)
	}
	for _, m := range live.Members {
		if m.State != status.MemberAlive || m.Role == api.RoleWitness || m.Name == live.Node {
			continue
		}
		way, err := s.reach(ctx, m.Name)
		if err != nil {
			continue
		}
		h := &api.Health{}
		if s.fetch(ctx, way, who, "/v1/health", h) != nil || h.Coordinator == "" {
			continue
		}
		if way, err = s.reach(ctx, h.Coordinator); err == nil {
			return way, nil
		}
	}
	return s.Peers.Route(ctx)
}

func lacksCoordinator(err error) bool {
	return err != nil && api.AsError(err, "", "").Code == api.CodeNoCoordinator
}

func noCoordinator(last error) error {
	e := api.Errorf(api.CodeNoCoordinator, "", "no coordinator was found within %v", api.RouteWait)
	if last != nil {
		e.Why += ": " + api.AsError(last, "", "").Why
	}
	return e.WithHint("`paceline status` shows this node's view of the cluster; `paceline cluster status` shows the voters")
}

// forward passes a request to the coordinator and its answer back. again is true if nothing was executed and the search
// for the coordinator should go on.
func (s *handler) forward(ctx, search context.Context, route Route, q *request) (again bool, err error) {
	ctx, stop := s.whileLeads(ctx, route)
	defer stop()
	var dialing atomic.Bool // without a connection, nothing has been sent
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { dialing.Store(false) },
	})
	resp, err := s.send(api.WithOccasion(ctx, q.occasion()), route, q.who, q.Method, q.URL.RequestURI(), q.body)
	if err != nil {
		if !dialing.Load() && q.Method != http.MethodGet {
			return false, api.Errorf(api.CodeUnreachable, "", "lost the connection to the coordinator %s: %v", route.Coordinator, err).
				WithHint("the change may or may not have been applied: check `paceline status` and `paceline configure commit-history`")
		}
		return true, api.Errorf(api.CodeUnreachable, "", "reach the coordinator %s: %s", route.Coordinator, broken(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusServiceUnavailable {
		e := api.ReadError(resp.StatusCode, resp.Body)
		return lacksCoordinator(e) && resp.Header.Get(headerCommitted) == "" && search.Err() == nil, e
	}
	q.relay(route.Coordinator, resp)
	return false, nil
}

// errReplaced ends a request that waits for a node that coordinates no more.
var errReplaced = errors.New("it is no longer the coordinator")

// whileLeads returns a context that ends when the node that a request was passed to no longer coordinates. A coordinator that lost its
// power says nothing more, and its connection does not end by itself.
func (s *handler) whileLeads(ctx context.Context, route Route) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for look, seen := time.Tick(leadsEvery), time.Now(); clock.Wait(ctx, look); {
			brief, done := context.WithTimeout(ctx, leadsEvery)
			now, err := s.Peers.Route(brief)
			done()
			if err == nil && now.Coordinator == route.Coordinator {
				seen = time.Now()
			} else if err == nil || time.Since(seen) > vacancyMax {
				cancel(errReplaced)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// send makes one request to the coordinator in the name of a user.
func (s *handler) send(ctx context.Context, route Route, who identity, method, uri string, body []byte) (*http.Response, error) {
	out, err := http.NewRequestWithContext(ctx, method, "http://coordinator"+uri, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	api.SetOccasion(out)
	out.Header.Set(headerUser, who.user)
	out.Header.Set(headerForwarded, s.node(ctx))
	caller, _ := json.Marshal(who.caller) // plain data always has a JSON form
	out.Header.Set(headerCaller, string(caller))
	out.Header.Set("Content-Type", "application/json")
	return route.Transport.RoundTrip(out)
}

// fetch gets a JSON reply from the coordinator.
func (s *handler) fetch(ctx context.Context, route Route, who identity, uri string, reply any) error {
	resp, err := s.sendChecked(ctx, route, who, http.MethodGet, uri, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(io.LimitReader(resp.Body, api.ReplyMax)).Decode(reply)
}

// broken says why a connection failed, without the addresses and the protocol, which are the same in every such error.
func broken(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err != nil {
		err = op.Err
	}
	return err.Error()
}

// relay passes on the response of another node.
func (q *request) relay(from string, resp *http.Response) {
	q.w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
	q.w.WriteHeader(resp.StatusCode)
	q.passed, q.answered = from, resp.StatusCode
	_, _ = io.Copy(flushWriter{q.w}, resp.Body) // either side may end a stream
}

// sendChecked is send, with an API error unless the node answers with success.
func (s *handler) sendChecked(ctx context.Context, route Route, who identity, method, uri string, body []byte) (*http.Response, error) {
	resp, err := s.send(ctx, route, who, method, uri, body)
	if err != nil {
		return nil, api.Errorf(api.CodeUnreachable, "", "reach %s: %s", route.Coordinator, broken(err))
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, api.ReadError(resp.StatusCode, resp.Body)
	}
	return resp, nil
}
