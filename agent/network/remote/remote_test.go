package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/network/peer"
	agent "paceline/resources/agents/remote"
)

// network is an in-memory network. A silent host neither responds nor closes connections.
type network struct {
	mu     sync.Mutex
	lists  map[string]*listener
	silent map[string]bool
	open   map[string][]*conn // by the address that was called
}

type listener struct {
	net  *network
	at   string
	in   chan net.Conn
	done chan struct{}
	once sync.Once
}

type conn struct {
	net.Conn
	net *network
	at  string
}

type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.in:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.done)
		l.net.mu.Lock()
		defer l.net.mu.Unlock()
		delete(l.net.lists, l.at)
	})
	return nil
}
func (l *listener) Addr() net.Addr { return address(l.at) }

func (c *conn) RemoteAddr() net.Addr { return address("10.0.0.9:4711") }

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.net.mu.Lock()
	silent := c.net.silent[c.at]
	c.net.mu.Unlock()
	if silent && n > 0 { // it was lost on the way
		return c.Read(b)
	}
	return n, err
}

func newNetwork() *network {
	return &network{lists: map[string]*listener{}, silent: map[string]bool{}, open: map[string][]*conn{}}
}

func (n *network) listen(_ context.Context, at string) (net.Listener, error) {
	l := &listener{net: n, at: at, in: make(chan net.Conn), done: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lists[at] = l
	return l, nil
}

func (n *network) dial(ctx context.Context, at string) (net.Conn, error) {
	n.mu.Lock()
	l, silent := n.lists[at], n.silent[at]
	n.mu.Unlock()
	if silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if l == nil {
		return nil, fmt.Errorf("dial %s: connection refused", at)
	}
	here, there := net.Pipe()
	select {
	case l.in <- &conn{there, n, "far side of " + at}:
		return &conn{here, n, at}, nil
	case <-l.done:
		return nil, fmt.Errorf("dial %s: connection refused", at)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (n *network) silence(at string, yes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent[at] = yes
}

// member is one of the cluster's, with its connections.
type member struct {
	*Connections
	peer    *peer.Peer
	tokens  map[string]bool // good ones, as name and hash
	leaving chan string
	alone   atomic.Bool // it has no coordinator
}

func (n *network) member(t *testing.T, name string, keys ...peer.Key) *member {
	t.Helper()
	p, err := peer.New(peer.Config{Keys: keys, Identity: peer.Identity{Cluster: "shop", Node: name, ID: "id-" + name}, Listen: name + ":7947", NetListen: n.listen, NetDial: n.dial})
	if err != nil {
		t.Fatal(err)
	}
	var served sync.WaitGroup
	served.Go(func() { _ = p.Serve() })
	m := &member{peer: p, tokens: map[string]bool{}, leaving: make(chan string, 1)}
	m.Connections = NewConnections(Config{
		Name: name, Cluster: "shop", Timing: Timing{Silence: time.Second, Patience: 3 * time.Second}, Peer: p, Dial: n.dial, Logger: slog.New(slog.DiscardHandler),
		Known: func(string) bool { return false }, HasCoordinator: func() bool { return !m.alone.Load() },
		Redeem: func(_ context.Context, node, secret string) error {
			hash := peer.HashRemoteSecret(node, secret)
			if !m.tokens[hash] {
				return errors.New("its token was used before")
			}
			delete(m.tokens, hash)
			return nil
		},
		Leaving: func(_ context.Context, node string) error { m.leaving <- node; return nil },
		Answer: func(node string) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprintf(w, "%s hears %s ask for %s", name, node, r.URL.Path)
			})
		},
	})
	t.Cleanup(func() {
		m.Close()
		p.Close()
		served.Wait()
		time.Sleep(6 * time.Second) // if both ends of a pipe close at once, each waits 5 s for the other to read its TLS alert
	})
	return m
}

func (m *member) token(t *testing.T, node string, key peer.Key) string {
	t.Helper()
	token, err := peer.NewRemoteToken(key, node, "3121", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	m.tokens[token.SecretHash()] = true
	return token.Encode()
}

// machine is one with a remote node's daemon; end ends that as a restart does.
func (n *network) machine(t *testing.T, at, file, token string) (f *Server, end func()) {
	t.Helper()
	creds, err := OpenCredentials(file, token)
	if err != nil {
		t.Fatal(err)
	}
	l, _ := n.listen(t.Context(), at)
	f = NewServer(ServerConfig{Credentials: creds, Listener: l, Boot: "b1", Incarnation: "i", Release: "devel", Logger: slog.New(slog.DiscardHandler),
		Execute: func(_ context.Context, c net.Conn) { _, _ = io.WriteString(c, "an executor\n") }})
	ctx, cancel := context.WithCancel(context.Background())
	var served sync.WaitGroup
	served.Go(func() { _ = f.Serve(ctx) })
	end = func() { cancel(); served.Wait() }
	t.Cleanup(end)
	return f, end
}

func key(b byte) (k peer.Key) {
	for i := range k {
		k[i] = b + byte(i)
	}
	return k
}

// A token makes one machine the remote node of one name, once. From then on it is known, also after a restart, and may ask the cluster.
func TestATokenMakesOneMachineTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, dir := newNetwork(), t.TempDir()
		m := n.member(t, "alpha", key(1))
		token := m.token(t, "db-in", key(1))
		if err := m.Connect(t.Context(), "db-in", "far:3121"); !errors.Is(err, agent.ErrNotRemoteNode) || !strings.Contains(err.Error(), "paceline node token db-in") {
			t.Errorf("where nothing listens the start says: %v", err)
		}
		far, end := n.machine(t, "far:3121", filepath.Join(dir, "a"), token)
		if err := m.Connect(t.Context(), "db-on", "far:3121"); !errors.Is(err, agent.ErrNotRemoteNode) || !strings.Contains(err.Error(), "remote node db-in, not db-on") {
			t.Errorf("as another name it is taken: %v", err)
		}
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if err := m.Check("db-in"); err != nil {
			t.Errorf("the connection does not last: %v", err)
		}
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://cluster/v1/status", nil)
		way := far.Transport()
		for range 3 {
			answer, err := way.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			text, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			if string(text) != "alpha hears db-in ask for /v1/status" {
				t.Errorf("the cluster answers %q", text)
			}
		}
		n.machine(t, "thief:3121", filepath.Join(dir, "b"), token)
		if err := m.Connect(t.Context(), "db-in", "thief:3121"); !errors.Is(err, agent.ErrNotRemoteNode) || !strings.Contains(err.Error(), "used before") {
			t.Errorf("a second machine with the token is taken: %v", err)
		}
		end()
		n.machine(t, "far:3121", filepath.Join(dir, "a"), token) // its unit file has the token still
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Errorf("after a restart: %v", err)
		}
	})
}

// A daemon that restarts is waited for. One that does not return is lost, and an unresponsive machine is lost sooner.
func TestHowAConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, file := newNetwork(), filepath.Join(t.TempDir(), "a")
		m := n.member(t, "alpha", key(1))
		far, end := n.machine(t, "far:3121", file, m.token(t, "db-in", key(1)))
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		told := make(chan string, 1)
		watch := func() (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			var w sync.WaitGroup
			w.Go(func() { m.Watch(ctx, "db-in", func(why string) { told <- why }) })
			return func() { cancel(); w.Wait() }
		}
		stop := watch()
		far.Leave()
		if node := <-m.leaving; node != "db-in" {
			t.Errorf("%s leaves", node)
		}
		end()
		time.Sleep(time.Second)
		_, end = n.machine(t, "far:3121", file, "")
		time.Sleep(5 * time.Second)
		if err := m.Check("db-in"); err != nil || len(told) > 0 {
			t.Fatalf("a restart ended the connection: %v", err)
		}
		began := time.Now()
		end()
		if why := <-told; !strings.Contains(why, "did not return within 3s") || time.Since(began) > 4*time.Second {
			t.Errorf("after %v: %s", time.Since(began), why)
		}
		stop()
		n.machine(t, "far:3121", file, "")
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		defer watch()()
		time.Sleep(time.Minute)
		began = time.Now()
		n.silence("far:3121", true)
		if why := <-told; !strings.Contains(why, "has not responded for 1s") || time.Since(began) > 1500*time.Millisecond {
			t.Errorf("after %v: %s", time.Since(began), why)
		}
		if m.Check("db-in") == nil {
			t.Error("a silent machine counts as connected")
		}
	})
}

// A node's certificates follow the cluster key, and those of a dropped key are rejected.
func TestCertificatesFollowTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, file := newNetwork(), filepath.Join(t.TempDir(), "a")
		m := n.member(t, "alpha", key(1))
		_, end := n.machine(t, "far:3121", file, m.token(t, "db-in", key(1)))
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		for _, keys := range [][]peer.Key{{key(1), key(2)}, {key(2), key(1)}, {key(2)}} {
			if err := m.peer.SetKeys(keys); err != nil {
				t.Fatal(err)
			}
			m.Renew(t.Context())
		}
		end()
		n.machine(t, "far:3121", file, "")
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Errorf("with the new key: %v", err)
		}
		old := n.member(t, "omega", key(1))
		if err := old.Connect(t.Context(), "db-in", "far:3121"); err == nil {
			t.Error("a member with the old key gets in")
		}
	})
}

// What is on a remote node opens no port of a member.
func TestAStolenCertificateOpensNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, file := newNetwork(), filepath.Join(t.TempDir(), "a")
		m := n.member(t, "alpha", key(1))
		n.machine(t, "far:3121", file, m.token(t, "db-in", key(1)))
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		stolen, err := OpenCredentials(file, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, alpn := range []string{peer.ALPNHTTP, peer.ALPNExec, peer.ALPNRaft, peer.ALPNRelay} {
			l := m.peer.Listener(alpn)
			defer l.Close()
		}
		conf, err := stolen.Now().ServerConfig(nil, func(peer.Identity) {})
		if err != nil {
			t.Fatal(err)
		}
		cert, err := conf.GetCertificate(&tls.ClientHelloInfo{})
		if err != nil {
			t.Fatal(err)
		}
		for _, alpn := range []string{peer.ALPNHTTP, peer.ALPNExec, peer.ALPNRaft, peer.ALPNRelay} {
			raw, err := n.dial(t.Context(), "alpha:7947")
			if err != nil {
				t.Fatal(err)
			}
			c := tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{alpn}, InsecureSkipVerify: true, Certificates: []tls.Certificate{*cert}})
			err = c.HandshakeContext(t.Context())
			if err == nil {
				_, err = c.Read(make([]byte, 1)) // TLS 1.3 tells a client of its refusal with the first read
			}
			if err == nil || errors.Is(err, io.EOF) {
				t.Errorf("%s: a remote node's certificate gets in: %v", alpn, err)
			}
			raw.Close()
		}
		synctest.Wait()
		if list := m.peer.Refusals(); len(list) == 0 {
			t.Error("nobody was told")
		}
	})
}

// A member relays only to configured remote nodes.
func TestRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, file := newNetwork(), filepath.Join(t.TempDir(), "a")
		m, other := n.member(t, "alpha", key(1)), n.member(t, "beta", key(1))
		n.machine(t, "far:3121", file, m.token(t, "db-in", key(1)))
		if err := m.Connect(t.Context(), "db-in", "far:3121"); err != nil {
			t.Fatal(err)
		}
		var served sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		l := m.peer.Listener(peer.ALPNRelay)
		served.Go(func() {
			Relay(ctx, l, func(node, at string) error {
				if node != "db-in" || at != "far:3121" {
					return fmt.Errorf("%s at %s is no remote node of this cluster", node, at)
				}
				return nil
			}, n.dial, slog.New(slog.DiscardHandler))
		})
		defer served.Wait()
		defer cancel()
		through := func(ctx context.Context, at string) (net.Conn, error) {
			c, err := other.peer.Dial(ctx, "alpha:7947", peer.ALPNRelay)
			if err != nil {
				return nil, err
			}
			return Through(ctx, c, "db-in", at)
		}
		c, _, err := other.peer.DialRemote(t.Context(), through, "far:3121", "db-in", peer.ALPNExec, false)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if text, _ := io.ReadAll(c); string(text) != "an executor\n" {
			t.Errorf("through the relay came %q", text)
		}
		if _, err := through(t.Context(), "beta:7947"); err == nil || !strings.Contains(err.Error(), "is no remote node") {
			t.Errorf("the way to another address: %v", err)
		}
	})
}
