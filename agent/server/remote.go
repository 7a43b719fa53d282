package server

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/peer"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/resources/host/clock"
)

// ServeRemote answers requests of people and programs outside the cluster: each carries the secret of an access token, which
// says in whose name and with which rights. It returns when ctx ends. The caller guarantees that l is encrypted, and that
// who dials can tell that this is the cluster of their token.
//
// A token is looked at with every request, on the node that is asked and on the one that answers: one that was revoked or
// has expired is good for nothing more, and its streams end.
func (s *Server) ServeRemote(ctx context.Context, l net.Listener) error {
	return serveUntil(ctx, httpServer(s.remoteHandler()), netutil.LimitListener(l, remoteMax))
}

// WebHandler is ServeRemote for clients such as curl, which send the whole text of an access token instead of its secret. The caller
// guarantees that the connection is encrypted, and bounds the number of connections.
func (s *Server) WebHandler() http.Handler {
	remote := s.remoteHandler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := BearerToken(r)
		token, err := peer.ParseAccessToken(text)
		if err != nil {
			writeError(w, api.Errorf(api.CodeForbidden, "access the cluster remotely", "%v", err).
				WithHint("send an access token in the header `Authorization: Bearer TOKEN`"))
			return
		}
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+token.SecretText())
		remote.ServeHTTP(w, r)
	})
}

// BearerToken returns the token in a request's Authorization header, whose scheme is case-insensitive.
func BearerToken(r *http.Request) (string, bool) {
	scheme, token, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	if !ok || !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return token, true
}

func (s *Server) remoteHandler() http.Handler {
	guesses := &guesses{hosts: map[string]*guess{}, issued: map[string]bool{}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, err := s.bearer(r, guesses, time.Now())
		if err != nil {
			e := api.AsError(err, "access the cluster remotely", s.node(r.Context()))
			s.Logger.Warn("audit", "remote", r.RemoteAddr, "what", r.Method+" "+r.URL.Path, "result", "refused", "code", e.Code, "cause", e.Why)
			writeError(w, e)
			return
		}
		s.mux.ServeHTTP(w, r.WithContext(withIdentity(r.Context(), id)))
	})
}

// bearer finds out whose request it is.
func (s *Server) bearer(r *http.Request, guesses *guesses, now time.Time) (identity, error) {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		host = r.RemoteAddr
	}
	if until := guesses.shut(host, now); !until.IsZero() {
		return identity{}, api.Errorf(api.CodeForbidden, "", "too many invalid tokens from %s", host).
			WithHint("retry in %v with a valid token", until.Sub(now).Round(time.Second))
	}
	secret, ok := BearerToken(r)
	if !ok {
		return identity{}, api.Errorf(api.CodeForbidden, "", "the request has no token")
	}
	hash := peer.HashSecret(secret)
	t, err := s.tokenOf(r.Context(), hash)
	if err != nil {
		return identity{}, err
	}
	if t == nil {
		guesses.wrong(host, hash, now)
		return identity{}, gone()
	}
	guesses.remember(hash)
	if err := alive(t, now); err != nil {
		return identity{}, err
	}
	return identity{
		user: t.User + "@" + host + " (token " + t.ID + ")", allowed: true,
		caller: caller{Name: t.User, Scope: scopeOf(t), UID: -1, Remote: r.RemoteAddr, Token: t.ID},
	}, nil
}

// tokenOf finds a token by its hash; nil if there is none. A node that does not coordinate waits a moment before it says so:
// a token that was just made is known to the coordinator first.
func (s *Server) tokenOf(ctx context.Context, hash string) (*cib.AccessToken, error) {
	wait, cancel := context.WithTimeout(ctx, tokenWait)
	defer cancel()
	changed := s.Daemon.Changed(wait)
	for {
		c, err := s.member()
		if err != nil {
			return nil, err
		}
		snap, err := (&handler{s, c}).rules(ctx)
		if err != nil {
			return nil, err
		}
		for _, t := range snap.CIB.Status.Access {
			if t.Hash == hash {
				return t, nil
			}
		}
		if l := s.Daemon.Live(ctx); l.Coordinator == l.Node || !clock.Wait(wait, changed) {
			return nil, nil // no newer state can have it, or the time is up
		}
	}
}

func gone() *api.Error {
	return api.Errorf(api.CodeForbidden, "", "unknown token: it was revoked, or deleted after it expired").
		WithHint("create a new one on a cluster node: `paceline access token create`")
}

func alive(t *cib.AccessToken, now time.Time) error {
	if end := time.Unix(t.Expires, 0); !now.Before(end) {
		return api.Errorf(api.CodeForbidden, "", "token %s of %s expired on %s", t.ID, t.User, end.Format(time.RFC3339)).
			WithHint("create a new one on a cluster node: `paceline access token create`")
	}
	return nil
}

func scopeOf(t *cib.AccessToken) *access.Scope {
	return &access.Scope{Kind: t.Scope, Roles: strings.Fields(t.Roles)}
}

// current looks a caller's token up in a state, and returns what it is good for now.
func (c *caller) current(state *cib.CIB, now time.Time) error {
	if c.Token == "" {
		return nil
	}
	for _, t := range state.Status.Access {
		if t.ID == c.Token && t.User == c.Name {
			c.Scope = scopeOf(t)
			return alive(t, now)
		}
	}
	return gone()
}

// guesses counts wrong tokens by host. A token cannot be guessed; who tries must not fill the log or wear out the daemon.
type guesses struct {
	mu     sync.Mutex
	hosts  map[string]*guess
	issued map[string]bool // hashes of the tokens that have been used here
}

type guess struct {
	count int
	since time.Time // of the first of count
}

// shut says until when a host is not listened to; zero if it is.
func (g *guesses) shut(host string, now time.Time) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	h := g.hosts[host]
	if h == nil || h.count < guessesMax || !now.Before(h.since.Add(guessPause)) {
		return time.Time{}
	}
	return h.since.Add(guessPause)
}

// remember records a token that the cluster issued. A client that repeats it after its revocation is not guessing.
func (g *guesses) remember(hash string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.issued[hash] && len(g.issued) >= issuedMax {
		clear(g.issued)
	}
	g.issued[hash] = true
}

func (g *guesses) wrong(host, hash string, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.issued[hash] {
		return
	}
	h := g.hosts[host]
	if h == nil {
		if len(g.hosts) >= guessHostsMax {
			oldest := ""
			for name, other := range g.hosts {
				if oldest == "" || other.since.Before(g.hosts[oldest].since) {
					oldest = name
				}
			}
			delete(g.hosts, oldest)
		}
		h = &guess{}
		g.hosts[host] = h
	}
	if !now.Before(h.since.Add(guessPause)) {
		h.count, h.since = 0, now
	}
	h.count++
	if h.count == guessesMax {
		h.since = now // from here on it is shut
	}
}

func describeToken(t *cib.AccessToken, now time.Time) api.AccessToken {
	return api.AccessToken{
		ID: t.ID, User: t.User, Scope: t.Scope, Roles: strings.Fields(t.Roles), By: t.By, Created: time.Unix(t.Created, 0),
		Expires: time.Unix(t.Expires, 0), Expired: alive(t, now) != nil,
	}
}

func (s *handler) accessList(ctx context.Context, _ *request) (any, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	reply := &api.AccessListReply{Tokens: []api.AccessToken{}}
	for _, t := range snap.CIB.Status.Access {
		reply.Tokens = append(reply.Tokens, describeToken(t, time.Now()))
	}
	return reply, nil
}

func (s *handler) accessCreate(ctx context.Context, q *request, r api.AccessRequest, snap status.Snapshot) (any, error) {
	r.TTL = cmp.Or(r.TTL, api.Duration(api.AccessTTL))
	if err := checkAccess(q, &r, &snap.CIB.Configuration); err != nil {
		return nil, err
	}
	now := time.Now()
	expires := now.Add(time.Duration(r.TTL))
	text, hash, err := s.Keys.IssueAccess(ctx, expires)
	if err != nil {
		return nil, err
	}
	t := &cib.AccessToken{
		ID: hash[:tokenID], User: r.User, Scope: r.Scope, Roles: strings.Join(r.Roles, " "), Hash: hash, By: q.who.user,
		Created: now.Unix(), Expires: expires.Unix(),
	}
	if err := s.setAccess(ctx, q, t, t); err != nil {
		return nil, err
	}
	return &api.AccessReply{Text: text, Token: describeToken(t, now)}, nil
}

// setAccess replaces the stored token with the ID of t by next, or revokes it if next is nil.
func (s *handler) setAccess(ctx context.Context, q *request, t, next *cib.AccessToken) error {
	q.objects = append(q.objects, "access token "+t.ID+" of "+t.User)
	_, err := s.State.Apply(ctx, Command{Change: cib.Change{SetAccess: &cib.SetAccess{ID: t.ID, Token: next}}, User: q.who.user})
	return err
}

func checkAccess(q *request, r *api.AccessRequest, c *cib.Configuration) error {
	if err := checkName("user", r.User); err != nil {
		return err
	}
	switch {
	case r.User == "":
		return q.usageError("no user specified").WithHint("--user sets the token's user name, which appears in the audit log and the history")
	case r.TTL < 0 || time.Duration(r.TTL) > api.AccessTTLMax:
		return q.usageError("the maximum token lifetime is %v", api.AccessTTLMax)
	case (r.Scope == "") == (len(r.Roles) == 0):
		return q.usageError("a token needs either roles or a scope").
			WithHint("use --role ROLE, or --scope with metrics, read or write")
	case r.Scope != "" && r.Scope != access.ScopeRead && r.Scope != access.ScopeWrite && r.Scope != access.ScopeMetrics:
		return q.usageError("invalid scope %q", r.Scope).WithHint("use metrics, read or write")
	}
	var names []string
	for _, role := range c.ACLs.Roles {
		names = append(names, role.ID)
	}
	for _, role := range r.Roles {
		if !slices.Contains(names, role) {
			return q.notFound("there is no role %q", role).WithHint("known roles: %s", cmp.Or(status.List(names), "none yet: paceline configure role NAME ..."))
		}
	}
	return nil
}

func (s *handler) accessRevoke(ctx context.Context, q *request) (any, error) {
	if err := q.rejectDryRun(); err != nil {
		return nil, err
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(snap.CIB.Status.Access, func(t *cib.AccessToken) bool { return t.ID == q.PathValue("token") })
	if i < 0 {
		return nil, q.notFound("no such access token").WithHint("`paceline access token list` lists the tokens")
	}
	t := snap.CIB.Status.Access[i]
	return &api.AccessListReply{Tokens: []api.AccessToken{describeToken(t, time.Now())}}, s.setAccess(ctx, q, t, nil)
}
