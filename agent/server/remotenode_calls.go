package server

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/resources/host/clock"
)

// The calls of a remote node's agents follow the rules of a member's, although the member that carries them may fail or change: they wait
// for the cluster, except while the node is isolated and stops its resources, and changes of transient attributes are never given up.

const (
	// callPause is the retry interval of a call, and how long it may take once the node cannot wait.
	callPause = 500 * time.Millisecond
	// callSlow is how long a call must have waited to count as the cause of its operation's failure.
	callSlow = 3 * time.Second
)

// AgentCalls is the state of those calls.
type AgentCalls struct {
	CannotWait func() bool // the node is isolated, and only stops resources

	waited atomic.Int64                  // when a call was last seen to be slow, in Unix nanoseconds
	newest atomic.Pointer[chan struct{}] // closed when the newest queued change has ended; nil if none is queued
}

// Blocked implements executor.Config.Blocked, so that an operation is repeated if it fails while a call of an agent waits.
func (a *AgentCalls) Blocked(string) (now bool, last time.Time) {
	return false, time.Unix(0, a.waited.Load())
}

// Outdates implements executor.Config.Outdates.
func (a *AgentCalls) Outdates(uint64) bool { return a.newest.Load() != nil }

var increment = regexp.MustCompile(`\+[+=]`)

// isRepeatable reports whether a request is an agent's, and may be sent twice. An increment may not.
func (q *request) isRepeatable() bool {
	return q.occasion().Has(api.ByAgent) &&
		(q.Method == http.MethodGet && q.URL.Path != "/v1/wait" || q.URL.Path == "/v1/attributes" && !increment.Match(q.body))
}

// forwardCall is forwardToMember for a repeatable request.
func (s *handler) forwardCall(ctx context.Context, q *request, route Route) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for began := time.Now(); clock.Sleep(ctx, callPause) && !s.Calls.CannotWait(); {
			if time.Since(began) > callSlow {
				s.Calls.waited.Store(time.Now().UnixNano())
			}
		}
		cancel()
	}()
	insist := func(ctx context.Context) (*http.Response, error) {
		for {
			resp, err := s.sendChecked(ctx, route, q.who, q.Method, q.URL.RequestURI(), q.body)
			if err == nil || !isPassing(err) || !clock.Sleep(ctx, callPause) {
				return resp, err
			}
		}
	}
	var r api.AttributesRequest
	if q.Method == http.MethodGet || q.decode(&r) != nil || slices.ContainsFunc(r.Changes, isConfigured) {
		resp, err := insist(ctx)
		if err == nil {
			defer resp.Body.Close()
			q.relay(route.Coordinator, resp)
		}
		return err
	}
	var err error
	ended := make(chan struct{})
	previous := s.Calls.newest.Swap(&ended)
	go func() {
		defer close(ended)
		defer s.Calls.newest.CompareAndSwap(&ended, nil)
		if previous != nil {
			<-*previous
		}
		var resp *http.Response
		if resp, err = insist(context.WithoutCancel(ctx)); err == nil {
			_ = resp.Body.Close()
		}
	}()
	if clock.Wait(ctx, ended) && err != nil {
		return err
	}
	return writeReply(q.w, &api.AttributesReply{Attributes: []api.Attribute{}}) // or the caller has gone
}

func isConfigured(c api.AttributeChange) bool {
	return c.Scope == api.ScopePermanent || c.Scope == api.ScopeOption
}

// isPassing reports whether an error is expected while a member fails or starts, or has no coordinator.
func isPassing(err error) bool {
	return slices.Contains([]api.Code{api.CodeUnreachable, api.CodeUnconfigured, api.CodeNoCoordinator, api.CodeTimeout}, api.AsError(err, "", "").Code)
}
