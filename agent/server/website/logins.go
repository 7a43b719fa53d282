package website

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/sys/lists"
	"paceline/resources/host/parallel"
)

const (
	// A session expires sessionTTL after its last announcement. Beyond sessionsMax, the oldest is evicted.
	sessionTTL  = 8 * time.Hour
	sessionsMax = 2000
	// fetchInterval rate-limits queries to other nodes: any client can send an unknown cookie.
	fetchInterval = time.Second
)

// sessionEntry is one session. An ended session keeps an empty token, so that a stale report from another node cannot revive it.
type sessionEntry struct {
	token     string
	announced time.Time
}

// Logins shares web UI sessions between nodes, so that users stay logged in after a failover. Each node holds all sessions in memory. It is
// notified when they begin and end, and fetches those that it has missed.
type Logins struct {
	name string
	node nodeapi.Cluster
	log  *slog.Logger

	mu    sync.Mutex
	known map[string]sessionEntry

	asking sync.Mutex
	asked  time.Time
}

// sessions maps session IDs to tokens.
type sessions map[string]string

// agedSession is a session with the time since its last announcement, so that fetching it does not extend it.
type agedSession struct {
	Token string        `json:"token"`
	Age   time.Duration `json:"age"`
}

var (
	announceCall = nodeapi.Call[sessions, nodeapi.None]{Method: "POST", Path: "/node/v1/page-sessions"}
	agedCall     = nodeapi.Call[nodeapi.None, map[string]agedSession]{Method: "GET", Path: "/node/v1/page-sessions/aged"}
)

// NewLogins returns the named node's session store, and registers its handlers at s.
func NewLogins(name string, node nodeapi.Cluster, s *nodeapi.Server, log *slog.Logger) *Logins {
	x := &Logins{name: name, node: node, log: log, known: map[string]sessionEntry{}}
	announceCall.Handle(s, func(_ context.Context, _ peer.Identity, news sessions) (nodeapi.None, error) {
		x.merge(news, time.Now())
		return nodeapi.None{}, nil
	})
	agedCall.Handle(s, func(context.Context, peer.Identity, nodeapi.None) (map[string]agedSession, error) {
		return x.list(), nil
	})
	return x
}

// list returns the sessions that have not expired.
func (x *Logins) list() map[string]agedSession {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.prune()
	out := map[string]agedSession{}
	for id, k := range x.known {
		out[id] = agedSession{k.token, time.Since(k.announced)}
	}
	return out
}

// fetch merges another node's sessions.
func (x *Logins) fetch(ctx context.Context, node string) error {
	aged, err := agedCall.AskNode(ctx, x.node, node, nodeapi.None{})
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for id, k := range aged {
		x.put(id, sessionEntry{k.Token, time.Now().Add(-k.Age)})
	}
	x.prune()
	return nil
}

// Tell implements api.Logins.
func (x *Logins) Tell(session, token string) {
	news := sessions{session: token}
	x.merge(news, time.Now())
	for _, name := range x.others() {
		go func() { // ends with the call's timeout
			if _, err := announceCall.AskNode(context.Background(), x.node, name, news); err != nil {
				x.log.Debug("cannot send web UI sessions to a node", "node", name, "err", err)
			}
		}()
	}
}

// Find implements api.Logins.
func (x *Logins) Find(ctx context.Context, session string) string {
	if token, known := x.lookup(session); known {
		return token
	}
	x.asking.Lock() // concurrent callers share one fetch
	defer x.asking.Unlock()
	token, known := x.lookup(session)
	if known || time.Since(x.asked) < fetchInterval {
		return token
	}
	parallel.Each(x.others(), func(_ int, name string) {
		if err := x.fetch(ctx, name); err != nil {
			x.log.Debug("cannot fetch web UI sessions from a node", "node", name, "err", err)
		}
	})
	x.asked = time.Now()
	token, _ = x.lookup(session)
	return token
}

func (x *Logins) lookup(session string) (token string, known bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	k, known := x.known[session]
	if !known || time.Since(k.announced) > sessionTTL {
		delete(x.known, session)
		return "", false
	}
	return k.token, true
}

func (x *Logins) merge(news sessions, now time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for id, token := range news {
		x.put(id, sessionEntry{token, now})
	}
	x.prune()
}

// put records a session, unless it has ended or a later announcement is known. x.mu must be held.
func (x *Logins) put(id string, e sessionEntry) {
	if k, known := x.known[id]; !known || k.token != "" && (e.token == "" || e.announced.After(k.announced)) {
		x.known[id] = e
	}
}

// prune drops the expired sessions, and the oldest beyond sessionsMax. x.mu must be held.
func (x *Logins) prune() {
	now := time.Now()
	maps.DeleteFunc(x.known, func(_ string, k sessionEntry) bool { return now.Sub(k.announced) > sessionTTL })
	for len(x.known) > sessionsMax {
		oldest := ""
		for id, k := range x.known {
			if oldest == "" || k.announced.Before(x.known[oldest].announced) {
				oldest = id
			}
		}
		delete(x.known, oldest)
	}
}

// others lists the other live members.
func (x *Logins) others() []string { return lists.Without(x.node.View().Alive(), x.name) }
