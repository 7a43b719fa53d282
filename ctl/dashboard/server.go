package dashboard

import (
	"cmp"
	"context"
	"embed"
	"log/slog"
	"net/http"
	"time"

	"paceline/agent/api"
)

//go:embed assets
var assets embed.FS

// Shell runs a CLI command for a user. words omit the program name; input is its standard input.
type Shell func(ctx context.Context, c *api.Client, words []string, input string) Result

// Result is the outcome of a command.
type Result struct {
	Out, Notes string // standard output and standard error
	Err        error  // an *api.Error where the cluster refused
}

// Config configures a Server.
type Config struct {
	Shell Shell
	// Base is the path prefix, such as "/x7k2"; it may be empty.
	Base string
	// Secure says that browsers reach the server over TLS.
	Secure bool
	// Enter authenticates an access token; nil allows only login links.
	Enter func(ctx context.Context, token, remote string) (*api.Client, error)
	// Logins are shared with the servers of the cluster's other nodes; nil where there are none.
	Logins api.Logins
	Log    *slog.Logger
}

// Server serves the web UI until its context ends.
type Server struct {
	Config
	ctx        context.Context
	sessions   *sessions
	streams    chan struct{}
	simulating chan struct{} // semaphore of runSimulation
	handler    http.Handler
}

// New returns a server; ctx ends its watches.
func New(ctx context.Context, c Config) *Server {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	s := &Server{Config: c, ctx: ctx, sessions: newSessions(c.Logins), streams: make(chan struct{}, streamsMax), simulating: make(chan struct{}, 1)}
	mux := http.NewServeMux()
	for _, f := range []struct{ name, kind string }{{"style.css", "text/css"}, {"app.js", "text/javascript"}, {"icon.svg", "image/svg+xml"}} {
		mux.HandleFunc("GET /"+f.name, asset(f.name, f.kind))
	}
	page := func(pattern string, f sessionHandler) { mux.HandleFunc(pattern, s.requireSession(bounded(f))) }
	shared := func(pattern string, f sessionHandler) {
		mux.HandleFunc(pattern, s.requireSession(s.cached(bounded(f))))
	}
	mux.HandleFunc("GET /open", s.open)
	mux.HandleFunc("GET /login", s.login)
	mux.HandleFunc("POST /login", s.submitLogin)
	mux.HandleFunc("POST /logout", s.requireSession(s.logout))
	mux.HandleFunc("GET /alive", s.requireSession(func(http.ResponseWriter, *http.Request, *session) {}))
	mux.HandleFunc("GET /events", s.requireSession(s.events))
	page("GET /{$}", s.overview)
	shared("GET /node/{name}", s.object("node"))
	shared("GET /resource/{name}", s.object("resource"))
	shared("GET /resource/{name}/logs", s.logs)
	page("GET /resource/{name}/runs/{run}", s.runLog)
	shared("GET /resources", s.resources)
	shared("GET /graph", s.graph)
	shared("GET /fencing", s.fencing)
	shared("GET /doctor", s.doctor)
	page("GET /add", s.add)
	page("GET /add/{name}", s.add)
	shared("GET /history", s.history)
	page("GET /whatif", s.whatif)
	page("GET /configuration", s.configuration)
	page("POST /difference", s.difference)
	mux.HandleFunc("POST /act", s.requireSession(s.act))
	s.handler = http.StripPrefix(c.Base, http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(mux, formMax)))
	return s
}

// bounded limits how long a page waits for the cluster.
func bounded(f sessionHandler) sessionHandler {
	return func(w http.ResponseWriter, r *http.Request, p *session) {
		ctx, cancel := context.WithTimeout(r.Context(), pageWait)
		defer cancel()
		f(w, r.WithContext(ctx), p)
	}
}

// policy allows only this server's assets, and no inline scripts or styles.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	// No Strict-Transport-Security: it would apply to every port of the host, and lock out other services.
	s.handler.ServeHTTP(w, r)
}

func asset(name, kind string) http.HandlerFunc {
	text, err := assets.ReadFile("assets/" + name)
	if err != nil {
		panic(err) // it is embedded
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind+"; charset=utf-8")
		_, _ = w.Write(text)
	}
}

// Limits that keep slow or idle clients from holding connections.
const (
	headerWait = 5 * time.Second
	idleWait   = 2 * time.Minute
	headerMax  = 32 << 10
)

// HTTP returns an HTTP server for the page with its limits set.
func (s *Server) HTTP() *http.Server {
	return &http.Server{
		Handler: s, ReadHeaderTimeout: headerWait, ReadTimeout: pageWait, IdleTimeout: idleWait, MaxHeaderBytes: headerMax,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
	}
}
