package postgres

import (
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// vitalsMax is how long an observation of the server is valid. The controller makes several per second.
const vitalsMax = 5 * time.Second

// vitals is the latest observation of the local server.
type vitals struct {
	at      time.Time
	primary bool
	state   string // of a replica, as in cluster.Copy
	streams bool
	orphan  bool  // the replica followed a primary, and there is none now
	behind  int64 // bytes of WAL that a streaming replica has yet to replay
}

// httpStatus returns the response for a path of Patroni's REST API. lag is the query parameter, or "".
func (v vitals) httpStatus(path, lag string, now time.Time) (status int, text string) {
	fresh := now.Sub(v.at) < vitalsMax
	primary, replica := fresh && v.primary, fresh && !v.primary && (v.state == "sync" || v.state == "async" || v.orphan)
	text = "unavailable"
	if primary {
		text = "primary"
	} else if replica {
		text = "replica"
	}
	healthy := primary || replica
	if lag != "" {
		limit, ok := parseBytes(lag)
		if !ok {
			return http.StatusBadRequest, "lag must be a size, as in 16MB"
		}
		replica = replica && v.streams && v.behind <= limit
	}
	yes, known := map[string]bool{
		"/": primary, "/primary": primary, "/master": primary, "/leader": primary, "/read-write": primary,
		"/replica": replica, "/read-only": primary || replica, "/health": healthy,
		"/sync": replica && v.state == "sync", "/synchronous": replica && v.state == "sync",
		"/async": replica && v.state == "async", "/asynchronous": replica && v.state == "async",
	}[path]
	switch {
	case !known:
		return http.StatusNotFound, "use /primary or /replica"
	case !yes:
		return http.StatusServiceUnavailable, text
	}
	return http.StatusOK, text
}

// parseBytes reads a size with PostgreSQL's units.
func parseBytes(text string) (int64, bool) {
	digits := strings.TrimRight(text, "kKMGTB ")
	shift, ok := map[string]int{"": 0, "B": 0, "KB": 10, "MB": 20, "GB": 30, "TB": 40}[strings.ToUpper(strings.TrimSpace(text[len(digits):]))]
	n, err := strconv.ParseUint(digits, 10, 63-shift)
	return int64(n) << shift, ok && err == nil
}

// endpoint answers the health checks of load balancers. It is closed while an operation changes the server's role.
type endpoint struct {
	// Only the controller's loop uses these.
	port    int
	socket  net.Listener
	server  *http.Server
	failure error

	refuses atomic.Bool // the last monitor could not log in

	mu     sync.Mutex
	vitals vitals
}

func (e *endpoint) update(change func(*vitals)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.vitals)
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
		w.Header().Set("Allow", "GET, HEAD, OPTIONS")
		http.Error(w, "this port only answers health checks", http.StatusMethodNotAllowed)
		return
	}
	e.mu.Lock()
	v := e.vitals
	e.mu.Unlock()
	if e.refuses.Load() {
		v = vitals{}
	}
	status, text := v.httpStatus(r.URL.Path, r.URL.Query().Get("lag"), time.Now())
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text) // the client may have left
}

// listen makes the endpoint listen at a port, or at none for 0. A failure is kept, and the next call tries again.
func (e *endpoint) listen(port int) {
	if port == e.port && e.failure == nil {
		return
	}
	if e.server != nil {
		_, _ = e.server.Close(), e.socket.Close() // Serve may not have taken the socket yet
	}
	e.port, e.server, e.failure = port, nil, nil
	if port == 0 {
		return
	}
	l, err := net.Listen("tcp", ":"+strconv.Itoa(port))
	if err != nil {
		e.failure = err
		return
	}
	server := &http.Server{Handler: e, ReadTimeout: sqlMax, WriteTimeout: sqlMax, MaxHeaderBytes: 8 << 10}
	server.SetKeepAlivesEnabled(false)
	e.server, e.socket = server, l
	go func() { _ = server.Serve(l) }() // it ends with Close
}
