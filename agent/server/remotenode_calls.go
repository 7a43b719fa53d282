package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/services/attributes"
	"paceline/resources/host/clock"
)

// The calls of a remote node's agents follow the rules of a member's, although the member that carries them may fail or change: they wait
// for the cluster, except while the node is isolated and stops its resources, and changes of attributes are queued on the node.

const (
	// callPause is the retry interval of a query, and how long it may take once the node cannot wait.
	callPause = 500 * time.Millisecond
	// callSlow is how long a call must have waited to count as the cause of its operation's failure.
	callSlow = 3 * time.Second
	// headerNonce has the attributes.NonceError in a member's response.
	headerNonce = "Paceline-Nonce"
)

// AgentCalls is the state of those calls.
type AgentCalls struct {
	CannotWait func() bool // the node is isolated, and only stops resources
	Attributes *attributes.Remote

	waited atomic.Int64 // when a call was last seen to be slow, in Unix nanoseconds
}

// Blocked implements executor.Config.Blocked, so that an operation is repeated if it fails while a call of an agent waits.
func (a *AgentCalls) Blocked(string) (now bool, last time.Time) {
	return false, time.Unix(0, a.waited.Load())
}

// watch notes how long a call waits. The context that it returns ends when the node cannot wait.
func (a *AgentCalls) watch(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for began := time.Now(); clock.Sleep(ctx, callPause) && !a.CannotWait(); {
			if time.Since(began) > callSlow {
				a.waited.Store(time.Now().UnixNano())
			}
		}
		cancel()
	}()
	return ctx, cancel
}

// forwardQuery is forwardToMember for an agent's query.
func (s *handler) forwardQuery(ctx context.Context, q *request, route Route) error {
	ctx, cancel := s.Calls.watch(ctx)
	defer cancel()
	for {
		resp, err := s.sendChecked(ctx, route, q.who, q.Method, q.URL.RequestURI(), q.body)
		if err == nil {
			defer resp.Body.Close()
			q.relay(route.Coordinator, resp)
		}
		if err == nil || !attributes.IsPassing(err) || !clock.Sleep(ctx, callPause) {
			return err
		}
	}
}

// forwardChanges is forwardToMember for changes of attributes.
func (s *handler) forwardChanges(ctx context.Context, q *request, route Route, r api.AttributesRequest) error {
	_, cancel := s.Calls.watch(ctx)
	defer cancel()
	if err := s.Calls.Attributes.Set(ctx, r, &carrier{s, route, q.who}); err != nil {
		return err
	}
	return writeReply(q.w, noAttributes())
}

// carrier is the attributes.Carrier of one request.
type carrier struct {
	s     *handler
	route Route
	who   identity
}

// Carry sends the nonce in the query, where release 852a561 ignores it.
func (c *carrier) Carry(ctx context.Context, r api.AttributesRequest) error {
	ctx, cancel := context.WithTimeout(ctx, api.RequestMax)
	defer cancel()
	body, _ := json.Marshal(r) // plain data always has a JSON form
	resp, err := c.s.sendChecked(ctx, c.route, c.who, http.MethodPost, "/v1/attributes?nonce="+url.QueryEscape(r.Nonce), body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if nonce := resp.Header.Get(headerNonce); nonce != "" {
		return attributes.NonceError(nonce)
	}
	return nil
}
