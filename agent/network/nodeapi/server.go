package nodeapi

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"time"

	"paceline/agent/network/peer"
	"paceline/resources/host/watch"
)

// Server handles calls from other nodes and from this one.
type Server struct {
	mux *http.ServeMux
}

// NewServer returns a server that passes unknown routes to rest.
func NewServer(rest http.Handler) *Server {
	s := &Server{mux: http.NewServeMux()}
	s.mux.Handle("/", rest)
	return s
}

// Handle registers the handler of a call. from is the caller, which receives any error with the status set by WithStatus.
func (c Call[In, Out]) Handle(s *Server, answer func(ctx context.Context, from peer.Identity, in In) (Out, error)) {
	s.mux.HandleFunc(c.Method+" "+c.Path, func(w http.ResponseWriter, r *http.Request) {
		from, ok := peer.IdentityFrom(r.Context())
		if !ok {
			http.Error(w, "unknown caller", http.StatusForbidden)
			return
		}
		var in In
		if _, none := any(in).(None); !none && json.NewDecoder(http.MaxBytesReader(w, r.Body, c.max())).Decode(&in) != nil {
			http.Error(w, "invalid request", http.StatusBadRequest)
			return
		}
		out, err := answer(r.Context(), from, in)
		if err != nil {
			http.Error(w, err.Error(), statusOf(err))
			return
		}
		if _, none := any(out).(None); none {
			return
		}
		body, err := json.Marshal(out)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(append(body, '\n'))
	})
}

type statusError struct {
	error
	status int
}

func (e statusError) Unwrap() error { return e.error }

// WithStatus attaches an HTTP status to a handler's error, so that the caller can distinguish it.
func WithStatus(status int, err error) error {
	if err == nil {
		return nil
	}
	return statusError{err, status}
}

func statusOf(err error) int {
	if e, ok := errors.AsType[statusError](err); ok {
		return e.status
	}
	return http.StatusServiceUnavailable
}

// Serve serves a listener of the peer port until ctx ends.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	srv := &http.Server{
		Handler: s.mux, ConnContext: peer.ConnContext, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	watch.CloseWhenDone(ctx, srv)
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) && ctx.Err() == nil {
		return err
	}
	return nil
}

// LocalTransport returns a transport that calls this server in-process, with the given identity.
func (s *Server) LocalTransport(by peer.Identity) http.RoundTripper { return localTransport{s.mux, by} }

type localTransport struct {
	h  http.Handler
	by peer.Identity
}

func (i localTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(peer.WithIdentity(r.Context(), i.by))
	if r.Body == nil {
		r.Body = http.NoBody
	}
	a := httptest.NewRecorder()
	i.h.ServeHTTP(a, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return a.Result(), nil
}
