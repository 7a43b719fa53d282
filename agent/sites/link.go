package sites

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/agent/network/peer"
	"paceline/agent/sys/lists"
	"paceline/resources/host/watch"
)

const (
	askPath = "/v1/ask"
	// maxMessageSize bounds a request or response: the roster and the records of a few thousand tickets.
	maxMessageSize = 1 << 20
	// nextAddress is the delay before a member's next address is tried in parallel. The first response wins.
	nextAddress = 300 * time.Millisecond
	// maxJoinSize bounds a join request, whose sender is not authenticated yet.
	maxJoinSize = 64 << 10
)

// link is the HTTP transport between members.
type link struct {
	peer *peer.Peer
	http *http.Transport

	mu   sync.Mutex
	good map[string]string // by member: the address that answered last
}

func newLink(p *peer.Peer) *link {
	return &link{peer: p, good: map[string]string{}, http: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			c, err := p.Dial(ctx, address, peer.ALPNSites)
			if err != nil {
				return nil, err
			}
			return c, nil
		},
		MaxIdleConnsPerHost: 2, IdleConnTimeout: time.Minute, // one for tickets, one for bulletins
	}}
}

// send sends a request to a member and returns the first response from any of its addresses.
func (l *link) send(ctx context.Context, m Member, q Request) (Reply, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return Reply{}, err
	}
	l.mu.Lock()
	good := l.good[m.ID]
	l.mu.Unlock()
	addresses := m.Addresses
	if slices.Contains(addresses, good) {
		addresses = append([]string{good}, lists.Without(addresses, good)...)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		at  string
		r   Reply
		err error
	}
	results := make(chan result, len(addresses))
	asked, failed := 0, []error{}
	next := time.NewTimer(0)
	for {
		select {
		case <-next.C:
			if asked < len(addresses) {
				at := addresses[asked]
				asked++
				next.Reset(nextAddress)
				go func() { // it ends with ctx
					r, err := l.post(ctx, at, body)
					results <- result{at, r, err}
				}()
			}
		case x := <-results:
			if x.err == nil {
				l.mu.Lock()
				l.good[m.ID] = x.at
				l.mu.Unlock()
				return x.r, nil
			}
			if failed = append(failed, shortenError(x.at, x.err)); len(failed) == len(addresses) {
				return Reply{}, joinErrors(failed)
			}
			next.Reset(0)
		case <-ctx.Done():
			return Reply{}, joinErrors(append(failed, fmt.Errorf("no response from %s", strings.Join(addresses, ", "))))
		}
	}
}

// refusal is the body of an error response. Package peer decodes it for joins.
type refusal struct {
	Why string `json:"why"`
}

// remoteError is an error that a member returned. It is shown verbatim.
type remoteError string

func (s remoteError) Error() string { return string(s) }

// shortenError reduces a transport error to the address and the cause.
func shortenError(at string, err error) error {
	if no, ok := errors.AsType[remoteError](err); ok {
		return no
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("no response from %s", at)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err != nil {
		return fmt.Errorf("%s: %w", at, op.Err)
	}
	return err
}

// joinErrors joins one or more errors into one line, without duplicates.
func joinErrors(list []error) error {
	var texts []string
	for _, err := range list {
		texts = lists.AppendNew(texts, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return errors.New(strings.Join(texts, "; "))
}

func (l *link) post(ctx context.Context, address string, body []byte) (Reply, error) {
	var out Reply
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+askPath, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	resp, err := l.http.RoundTrip(r)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxMessageSize))
	if err != nil {
		return out, err
	}
	if resp.StatusCode != http.StatusOK {
		var no refusal
		if json.Unmarshal(text, &no) != nil || no.Why == "" {
			no.Why = "it responded with " + resp.Status
		}
		return out, remoteError(no.Why)
	}
	if err := json.Unmarshal(text, &out); err != nil {
		return out, fmt.Errorf("invalid response: %w", err)
	}
	return out, nil
}

// serve handles requests from members and joiners until ctx ends.
func (l *link) serve(ctx context.Context, answer func(context.Context, Request) (Reply, error), join func(peer.JoinRequest) (peer.JoinReply, error)) {
	asks, joins := http.NewServeMux(), http.NewServeMux()
	asks.HandleFunc("POST "+askPath, func(w http.ResponseWriter, r *http.Request) {
		handle(w, r, maxMessageSize, func(q Request) (Reply, error) { return answer(r.Context(), q) })
	})
	joins.HandleFunc("POST "+peer.JoinPath, func(w http.ResponseWriter, r *http.Request) { handle(w, r, maxJoinSize, join) })
	var wg sync.WaitGroup
	for alpn, mux := range map[string]*http.ServeMux{peer.ALPNSites: asks, peer.ALPNSitesJoin: joins} {
		srv := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute}
		listener := l.peer.Listener(alpn)
		stop := watch.CloseWhenDone(ctx, srv)
		wg.Go(func() {
			defer stop()
			_ = srv.Serve(listener) // it ends with ctx, or with the port
		})
	}
	wg.Wait()
	l.http.CloseIdleConnections()
}

func handle[In, Out any](w http.ResponseWriter, r *http.Request, most int64, answer func(In) (Out, error)) {
	var in In
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, most)).Decode(&in); err != nil {
		respond(w, http.StatusBadRequest, refusal{"invalid request: " + err.Error()})
		return
	}
	out, err := answer(in)
	if err != nil {
		respond(w, http.StatusConflict, refusal{err.Error()})
		return
	}
	respond(w, http.StatusOK, out)
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the caller is gone
}
