package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

// Config of a Server. Daemon and Cluster are needed; the others have defaults.
type Config struct {
	Daemon Daemon
	// Cluster returns what the node answers with as a member of its cluster; nil while it belongs to none. It is asked for each request.
	Cluster func() *Cluster
	Logger  *slog.Logger
	// Group is the group whose members may use the socket beside root; default "haclient".
	Group string
	// Metrics answers GET /metrics for a member of a cluster; nil: nothing does.
	Metrics http.Handler
	// Through carries requests to a member, for a remote node, which has nothing to answer with; nil: this node is none.
	Through http.RoundTripper
	// Calls is needed with Through.
	Calls *AgentCalls
	// Arbitrator answers for a machine that belongs to no cluster what it has to do with sites; nil: nothing does.
	Arbitrator Sites
	// Machine checks the setup of this machine for `paceline doctor`; nil: nothing does.
	Machine func(context.Context) []api.Problem
	// Plan previews what the cluster would do; default is PlanBySchedule.
	Plan Planner
}

// Server answers the API for one daemon.
type Server struct {
	Config
	plan       Planner // Config.Plan, with its panics caught
	mux        *http.ServeMux
	last       lastPlan
	validation lastValidation
	fetched    atomic.Pointer[fetchedState]
	pasts      historyCache
	refusals   rateLimiter
	purging    sync.Mutex // held from reading a cache's orders to committing one more
	restarting sync.Map   // the IDs of resources
}

// New returns a server; ServeUnix and PeerHandler expose it.
func New(c Config) *Server {
	c.Group, c.Logger = cmp.Or(c.Group, "haclient"), cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Plan == nil {
		c.Plan = status.PlanBySchedule
	}
	s := &Server{Config: c, plan: caught(c.Plan, c.Logger), mux: http.NewServeMux()}
	for _, e := range endpoints {
		s.mux.Handle(e.route, s.serve(e))
	}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, api.Errorf(api.CodeNotFound, r.Method+" "+r.URL.Path, "no such endpoint in API version %d", api.Schema))
	})
	return s
}

// handler answers one request, or one that another node has passed on.
type handler struct {
	*Server
	*Cluster // nil while the node belongs to none
}

// member returns what the node answers with now as a member of its cluster.
func (s *Server) member() (*Cluster, error) {
	if c := s.Cluster(); c != nil {
		c = new(*c)
		c.local, c.State = c.State, currentState{c.State, &handler{s, c}}
		return c, nil
	}
	if s.Arbitrator != nil && s.Arbitrator.Sites(context.Background()) != nil {
		return nil, api.Errorf(api.CodeUnconfigured, "", "this machine is an arbitrator between sites and is not part of a cluster").WithHint("`paceline site status` shows the sites")
	}
	return nil, api.ErrUnconfigured
}

// endpoint is one row of the API's table.
type endpoint struct {
	route  string // method and path, as a pattern of http.ServeMux
	where  where
	limit  time.Duration // of one request, api.RequestMax if 0; the wait that it asks for is added
	what   string        // for messages; $name stands for a wildcard of the path, or else a query parameter
	answer answerFunc
	stream bool // answer writes to q.w itself
	lasts  bool // it may go on for long, and ends when the caller loses the right to it
	right  right
	quiet  bool // too frequent for the log of what was done
	// elseHere says whether the node that was asked answers a request for which there is no coordinator.
	elseHere func(*handler, *request) bool
	// despiteExceptions opens a route for administrators to a role that writes /cib with exceptions: it only takes access away, or its
	// answer checks the object itself.
	despiteExceptions bool
	// alone says that a node which belongs to no cluster answers, too.
	alone bool
}

func (e endpoint) is(method string) bool { return strings.HasPrefix(e.route, method) }

// where says which node answers.
type where int

const (
	atCoordinator where = iota
	here                // the node that was asked
	hereIfOwn           // the node that was asked if the request is about itself, else the coordinator
	hereIfState         // the node that was asked if it receives the commits, else the coordinator
)

// request is one request on its way through the server.
type request struct {
	*http.Request
	w    http.ResponseWriter
	body []byte
	who  identity
	what string
	// may is what the user may do; nil until the node that answers has found out.
	may     *authorizer
	objects []string // what it changes, for the audit
	// passed names the coordinator that answered instead, whose log has the audit; answered is its HTTP status.
	passed   string
	answered int
}

// decode reads the body into v. An empty body is an empty request.
func (q *request) decode(v any) error {
	if len(bytes.TrimSpace(q.body)) == 0 {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(q.body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return q.usageError("invalid request for this version of paceline: %v", err)
	}
	return nil
}

// rejectDryRun is decode for a route that has no fields. It ignores those that clients send with every change, but no request for a preview.
func (q *request) rejectDryRun() error {
	var r struct {
		Yes     bool
		Message string
		Wait    api.Duration
		DryRun  bool `json:"dry_run"`
	}
	if err := q.decode(&r); err != nil || !r.DryRun {
		return err
	}
	return q.usageError("this route has no dry run, so nothing was done")
}

// decodeWithSnapshot reads the request's body into v, and returns the state that the request applies to.
func (s *handler) decodeWithSnapshot(ctx context.Context, q *request, v any) (status.Snapshot, error) {
	if err := q.decode(v); err != nil {
		return status.Snapshot{}, err
	}
	return s.State.Snapshot(ctx)
}

// serve wraps an endpoint with what all share: a deadline, a bounded body, routing and errors.
func (s *Server) serve(e endpoint) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{Request: r, w: w, who: identityOf(r.Context())}
		q.what = os.Expand(e.what, func(name string) string { return cmp.Or(q.PathValue(name), q.query(name)) })
		started := time.Now()
		h := &handler{Server: s}
		var er *api.Error
		if err := h.run(r.Context(), e, q); err != nil {
			far := "" // a person is told where an error arose if that is not the node asked
			if q.who.forwarded != "" {
				far = s.node(r.Context())
			}
			er = api.AsError(err, q.what, far)
			writeError(w, q.may.filterError(q, er))
		}
		h.audit(r.Context(), e, q, time.Since(started), er)
	})
}

func (s *handler) run(ctx context.Context, e endpoint, q *request) error {
	body, err := io.ReadAll(http.MaxBytesReader(q.w, q.Body, api.BodyMax))
	if err != nil {
		if _, big := errors.AsType[*http.MaxBytesError](err); big {
			return q.usageError("the request is larger than %d MiB", api.BodyMax>>20)
		}
		return q.usageError("read the request: %v", err)
	}
	q.body = body
	if s.Through != nil && e.route != "GET /v1/health" && (e.route != "POST /v1/cluster/join" || !q.who.Super) { // roles cannot be checked here
		return s.forwardToMember(ctx, q)
	}
	if s.Cluster, err = s.member(); err != nil && !e.alone {
		return err
	}
	if !e.stream {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(e.limit, api.RequestMax)+q.wait())
		defer cancel()
	}
	if q.Method == http.MethodGet && q.who.Super && q.occasion().Has(api.ByAgent) && s.Cluster != nil && s.CannotWait() {
		s.useLastKnown(ctx)
	}
	if e.where == here || s.Cluster == nil || e.where == hereIfOwn && s.own(ctx, q) || e.where == hereIfState && s.hasState(ctx) {
		return s.reply(ctx, e, q)
	}
	err = s.atCoordinator(ctx, e, q)
	if lacksCoordinator(err) && e.elseHere != nil && e.elseHere(s, q) {
		return s.reply(ctx, e, q)
	}
	return err
}

// own says whether a request names no node, or this one.
func (s *handler) own(ctx context.Context, q *request) bool {
	var named struct {
		Node string `json:"node"`
	}
	return json.Unmarshal(q.body, &named) != nil || named.Node == "" || named.Node == s.node(ctx)
}

// wait returns how long a request asks to wait, within bounds.
func (q *request) wait() time.Duration {
	var asked struct {
		Wait api.Duration `json:"wait"`
	}
	d := time.Duration(0)
	if json.Unmarshal(q.body, &asked) == nil {
		d = time.Duration(asked.Wait)
	}
	if v, err := time.ParseDuration(q.query("wait")); err == nil {
		d = v
	}
	return min(max(d, 0), api.WaitMax)
}

// reply answers a request on this node.
func (s *handler) reply(ctx context.Context, e endpoint, q *request) error {
	if err := s.authorize(ctx, e, q); err != nil {
		return err
	}
	if e.lasts {
		var stop func()
		ctx, stop = s.whilePermitted(ctx, e, q)
		defer stop()
	}
	v, err := e.answer(s, ctx, q)
	if refusal, ended := errors.AsType[*api.Error](context.Cause(ctx)); ended && !e.stream {
		return refusal
	}
	if err != nil || e.stream {
		return err
	}
	if e.right != rightOpen {
		if v, err = q.may.filterReply(v); err != nil {
			return err
		}
	}
	if raw, ok := v.(rawReply); ok {
		q.w.Header().Set("Content-Type", raw.contentType)
		_, _ = q.w.Write(raw.body) // the client has gone
		return nil
	}
	return writeReply(q.w, v)
}

// writeReply sends a pointer to a struct as JSON, with the API's version in its field Schema.
func writeReply(w http.ResponseWriter, v any) error {
	if f := reflect.ValueOf(v).Elem().FieldByName("Schema"); f.IsValid() && f.IsZero() {
		f.SetInt(api.Schema)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("write the response: %w", err)
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(b, '\n')) // the client has gone
	return nil
}

// rawReply is a reply that is not JSON.
type rawReply struct {
	contentType string
	body        []byte
}

func writeError(w http.ResponseWriter, e *api.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(e.Code.HTTPStatus())
	_ = json.NewEncoder(w).Encode(struct { // it fails only if the client has gone
		Schema int        `json:"schema"`
		Error  *api.Error `json:"error"`
	}{api.Schema, e})
}

// node returns this node's name for messages.
func (s *Server) node(ctx context.Context) string {
	return s.Daemon.Live(ctx).Node
}

func (q *request) usageError(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeUsage, q.what, format, args...)
}

func (q *request) refusal(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeRefused, q.what, format, args...)
}

func (q *request) forbidden(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeForbidden, q.what, format, args...)
}

func (q *request) invalid(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeInvalid, q.what, format, args...)
}

func (q *request) notFound(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeNotFound, q.what, format, args...)
}

// answerFunc makes the reply to a request.
type answerFunc func(s *handler, ctx context.Context, q *request) (any, error)

// withBody decodes the body of a request for its answer.
func withBody[R any](answer func(*handler, context.Context, *request, R) (any, error)) answerFunc {
	return func(s *handler, ctx context.Context, q *request) (any, error) {
		var r R
		if err := q.decode(&r); err != nil {
			return nil, err
		}
		return answer(s, ctx, q, r)
	}
}

// withSnapshot is withBody for an answer that also needs the current state.
func withSnapshot[R any](answer func(*handler, context.Context, *request, R, status.Snapshot) (any, error)) answerFunc {
	return func(s *handler, ctx context.Context, q *request) (any, error) {
		var r R
		snap, err := s.decodeWithSnapshot(ctx, q, &r)
		if err != nil {
			return nil, err
		}
		return answer(s, ctx, q, r, snap)
	}
}

// query returns a parameter of the URL.
func (q *request) query(name string) string { return q.URL.Query().Get(name) }
