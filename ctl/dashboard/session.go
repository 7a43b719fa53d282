package dashboard

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net"
	"net/http"
	"sync"
	"time"

	"paceline/agent/api"
)

// session is one user in one browser.
type session struct {
	api   *api.Client
	feed  *feed
	token string // access token; empty for a login link
	used  time.Time
	// id is the hash of the cookie's secret; announced is when the other nodes were last notified of the session.
	id        digest
	announced time.Time
}

// sessions holds a server's sessions and unused login links, by the hash of their secrets.
type sessions struct {
	others api.Logins // may be nil

	mu   sync.Mutex
	open map[digest]*session
	keys map[digest]key
}

type key struct {
	api     *api.Client
	expires time.Time
}

func newSessions(others api.Logins) *sessions {
	return &sessions{others: others, open: map[digest]*session{}, keys: map[digest]key{}}
}

// Link returns a single-use login link, valid for keyTTL, that grants the client's permissions.
func (s *Server) Link(c *api.Client) (path string) {
	secret := rand.Text()
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	s.sessions.keys[sha256.Sum256([]byte(secret))] = key{c, time.Now().Add(keyTTL)}
	return s.Base + "/open?key=" + secret
}

// redeemLink consumes a login link and returns its client, or nil.
func (s *sessions) redeemLink(secret string, now time.Time) *api.Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := sha256.Sum256([]byte(secret))
	k, ok := s.keys[hash]
	delete(s.keys, hash)
	if !ok || now.After(k.expires) {
		return nil
	}
	return k.api
}

// add begins a session and returns its secret.
func (s *sessions) add(p *session, now time.Time) string {
	secret := rand.Text()
	s.put(sha256.Sum256([]byte(secret)), p, now)
	return secret
}

// put stores a session under an ID, or returns the existing one. It evicts expired sessions and, if still full, the least recently used.
// Sessions with the same token share a feed, because all pages reconnect at once after a failover.
func (s *sessions) put(id digest, p *session, now time.Time) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.open[id]; known != nil {
		p.api.Close()
		return known
	}
	var oldest digest
	for hash, other := range s.open {
		if now.Sub(other.used) > sessionIdle {
			s.end(hash)
		} else if o := s.open[oldest]; o == nil || other.used.Before(o.used) {
			oldest = hash
		}
	}
	if len(s.open) >= sessionsMax {
		s.end(oldest)
	}
	for _, other := range s.open {
		if p.token != "" && other.token == p.token && other.feed.share() {
			p.api.Close()
			p.api, p.feed = other.api, other.feed
			break
		}
	}
	p.id, p.used = id, now
	s.open[id] = p
	if p.announced.IsZero() {
		s.announce(p, now)
	}
	return p
}

// announce notifies the other nodes of a session. s.mu must be held.
func (s *sessions) announce(p *session, now time.Time) {
	if s.others != nil && p.token != "" {
		p.announced = now
		s.others.Tell(hex.EncodeToString(p.id[:]), p.token)
	}
}

// touch marks a session as in use. It is called periodically while a page is open.
func (s *sessions) touch(p *session, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.used = now; now.Sub(p.announced) > remindEvery && s.open[p.id] == p {
		s.announce(p, now)
	}
}

// end forgets a session on this server. It may still be in use on another. s.mu must be held.
func (s *sessions) end(id digest) {
	p := s.open[id]
	if p == nil {
		return
	}
	p.feed.close()
	delete(s.open, id)
}

// logout ends a session on all servers.
func (s *sessions) logout(p *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(p.id)
	if s.others != nil && p.token != "" {
		s.others.Tell(hex.EncodeToString(p.id[:]), "")
	}
}

// confirm reports whether a session is still valid, and if so marks it as in use. The user may have logged out on another server.
func (s *sessions) confirm(ctx context.Context, p *session) bool {
	ctx, cancel := context.WithTimeout(ctx, adoptWait)
	defer cancel()
	if s.others != nil && p.token != "" && s.others.Find(ctx, hex.EncodeToString(p.id[:])) == "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.end(p.id)
		return false
	}
	s.touch(p, time.Now())
	return true
}

func (s *sessions) of(r *http.Request, name string, now time.Time) *session {
	c, err := r.Cookie(name)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := sha256.Sum256([]byte(c.Value))
	p := s.open[hash]
	if p == nil {
		return nil
	}
	if now.Sub(p.used) > sessionIdle {
		s.end(hash)
		return nil
	}
	p.used = now
	return p
}

// cookie returns the session cookie's name. The __Host- prefix restricts it to TLS and to this exact host.
func (s *Server) cookie() string {
	if s.Secure {
		return "__Host-paceline"
	}
	return "paceline"
}

// begin gives the browser the cookie of a new session.
func (s *Server) begin(w http.ResponseWriter, c *api.Client, token string) {
	s.setCookie(w, s.sessions.add(&session{api: c, feed: newFeed(s.ctx, c), token: token}, time.Now()))
}

// setCookie sets the session cookie. An empty secret deletes it.
func (s *Server) setCookie(w http.ResponseWriter, secret string) {
	c := &http.Cookie{Name: s.cookie(), Value: secret, Path: cmp.Or(s.Base, "/"), HttpOnly: true, Secure: s.Secure, SameSite: http.SameSiteStrictMode}
	if secret == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
}

// sessionHandler serves a request of a user who is logged in.
type sessionHandler func(http.ResponseWriter, *http.Request, *session)

// requireSession redirects page loads without a session to the login page, and rejects other requests.
func (s *Server) requireSession(f sessionHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p := s.sessions.of(r, s.cookie(), time.Now())
		if p == nil {
			p = s.adopt(r)
		}
		switch {
		case p != nil && s.sessions.confirm(r.Context(), p):
			f(w, r, p)
		case r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") == "empty":
			http.Error(w, "the session has ended", http.StatusUnauthorized)
		default:
			http.Redirect(w, r, s.Base+"/login", http.StatusSeeOther)
		}
	}
}

// open redeems a login link. The page itself redirects, because a SameSite=Strict cookie is not sent on an HTTP redirect that started on
// another site.
func (s *Server) open(w http.ResponseWriter, r *http.Request) {
	c := s.sessions.redeemLink(r.URL.Query().Get("key"), time.Now())
	if c == nil {
		if s.sessions.of(r, s.cookie(), time.Now()) == nil {
			w.WriteHeader(http.StatusForbidden)
			s.render(w, page{Title: "Link already used"}, "used", nil)
			return
		}
	} else {
		s.begin(w, c, "")
	}
	s.render(w, page{Title: "Welcome", Next: s.Base + "/"}, "welcome", nil)
}

func (s *Server) login(w http.ResponseWriter, _ *http.Request) {
	s.render(w, page{Title: "Log in"}, "login", loginPage{Tokens: s.Enter != nil})
}

type loginPage struct {
	Tokens bool
	Error  error
}

// submitLogin starts a session for an access token, which the cluster validates.
func (s *Server) submitLogin(w http.ResponseWriter, r *http.Request) {
	if s.Enter == nil {
		http.NotFound(w, r)
		return
	}
	token := r.PostFormValue("token")
	c, err := s.Enter(r.Context(), token, hostOf(r))
	if err != nil {
		w.WriteHeader(http.StatusForbidden)
		s.render(w, page{Title: "Log in"}, "login", loginPage{Tokens: true, Error: err})
		return
	}
	s.begin(w, c, token)
	http.Redirect(w, r, s.Base+"/", http.StatusSeeOther)
}

// adopt resumes a session that started on another node, which may have failed since.
func (s *Server) adopt(r *http.Request) *session {
	cookie, err := r.Cookie(s.cookie())
	if err != nil || s.Logins == nil || s.Enter == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), adoptWait)
	defer cancel()
	id := sha256.Sum256([]byte(cookie.Value))
	token := s.Logins.Find(ctx, hex.EncodeToString(id[:]))
	if token == "" {
		return nil
	}
	c, err := s.Enter(ctx, token, hostOf(r))
	if err != nil {
		return nil
	}
	return s.sessions.put(id, &session{api: c, feed: newFeed(s.ctx, c), token: token, announced: time.Now()}, time.Now())
}

func hostOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request, p *session) {
	s.sessions.logout(p)
	s.setCookie(w, "")
	http.Redirect(w, r, s.Base+"/login", http.StatusSeeOther)
}

// digest is the hash of a secret, which is kept in its place.
type digest = [sha256.Size]byte
