package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"paceline/agent/network/peer"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// ServerConfig configures a Server.
type ServerConfig struct {
	Credentials       *Credentials
	Listener          net.Listener
	Execute           func(ctx context.Context, c net.Conn) // serves a coordinator's session
	Answer            http.Handler                          // handles members' requests; may be nil
	Release           string                                // of the program
	Boot, Incarnation string
	Logger            *slog.Logger
}

// Server serves a remote node's port.
type Server struct {
	c        ServerConfig
	log      *slog.Logger
	reverse  chan net.Conn // reverse connections; unbuffered, so that no dead one is queued
	requests reverseTransport

	mu      sync.Mutex
	control *wire // the newest connection of a member; nil if there is none
	leaving bool
	refused map[string]time.Time // when a refusal was logged, by its text
}

func NewServer(c ServerConfig) *Server {
	reverse := make(chan net.Conn)
	return &Server{c: c, log: c.Logger, reverse: reverse, requests: newReverseTransport(reverse), refused: map[string]time.Time{}}
}

// Serve accepts connections until ctx ends, and waits for their handlers.
func (f *Server) Serve(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() { // the port must be free when Serve returns
		<-ctx.Done()
		_ = f.c.Listener.Close()
	})
	slots := make(chan struct{}, handshakesMax)
	for {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		raw, err := f.c.Listener.Accept()
		if ctx.Err() != nil {
			if err == nil {
				raw.Close()
			}
			return nil
		}
		if err != nil {
			<-slots
			if errors.Is(err, net.ErrClosed) {
				return fmt.Errorf("accept connections from cluster nodes: %w", err)
			}
			f.log.Error("cannot accept connections", "err", err) // temporary, such as running out of file descriptors
			clock.Sleep(ctx, time.Second)
			continue
		}
		running.Go(func() { f.serveConn(ctx, raw, slots) })
	}
}

// serveConn authenticates the caller and dispatches by protocol.
func (f *Server) serveConn(ctx context.Context, raw net.Conn, slots <-chan struct{}) {
	defer raw.Close()
	stop := watch.CloseWhenDone(ctx, raw)
	defer stop()
	var who peer.Identity
	t := tls.Server(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := f.c.Credentials.Now()
		protocols := []string{peer.ALPNRemote, peer.ALPNExec, peer.ALPNReverse, peer.ALPNHTTP}
		if now.Token != "" {
			protocols = protocols[:1] // only enrolment is possible before the node has a certificate
		}
		return now.ServerConfig(protocols, func(id peer.Identity) { who = id })
	}})
	shake, cancel := context.WithTimeout(ctx, peer.HandshakeMax)
	err := t.HandshakeContext(shake)
	cancel()
	<-slots
	if err != nil || who.Node == "" {
		f.logRejection(raw, err)
		return
	}
	defer t.Close()
	switch t.ConnectionState().NegotiatedProtocol {
	case peer.ALPNExec:
		f.c.Execute(ctx, t)
	case peer.ALPNRemote:
		if err := f.serveControl(newWire(t), who); ctx.Err() == nil {
			f.log.Info("the connection to the cluster ended", "member", who.Node, "err", err)
		}
	case peer.ALPNReverse:
		f.offerReverse(ctx, t)
	case peer.ALPNHTTP:
		if f.c.Answer != nil {
			serveOne(ctx, t, f.c.Answer)
		}
	}
}

// logRejection logs a rejected connection, rate-limited per reason.
func (f *Server) logRejection(c net.Conn, err error) {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	if err == nil {
		err = errors.New("it offered no protocol")
	}
	text := host + ": " + err.Error()
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.refused[text]) < refusalGap || len(f.refused) > handshakesMax && time.Since(f.refused[""]) < refusalGap {
		return
	}
	if len(f.refused) > handshakesMax { // bounds memory and log volume if a caller varies the reason
		clear(f.refused)
		f.refused[""] = time.Now()
	}
	f.refused[text] = time.Now()
	f.log.Warn("rejected a connection", "from", host, "err", err)
}

// serveControl serves a member's control connection, and returns why it ended.
func (f *Server) serveControl(w *wire, who peer.Identity) error {
	m, err := w.read(answerMax)
	if err != nil {
		return err
	}
	if m.Hello == nil {
		return errors.New("unexpected message: expected hello")
	}
	now := f.c.Credentials.Now()
	answer := &welcome{
		Version: Version, Node: now.Node, Release: f.c.Release, Boot: f.c.Boot, Incarnation: f.c.Incarnation, Public: now.Public(),
		Authorities: now.Authorities(), Renew: now.Renewal(),
	}
	if t, err := peer.ParseRemoteToken(now.Token); err == nil {
		answer.Secret = t.SecretText()
	}
	switch {
	case m.Hello.Version != Version:
		answer.Refused = fmt.Sprintf("%s uses version %d of the remote node protocol, but %s uses version %d", now.Node, Version, m.Hello.From, m.Hello.Version)
	case m.Hello.Node != now.Node:
		answer.Refused = fmt.Sprintf("this machine is remote node %s, not %s", now.Node, m.Hello.Node)
	}
	if answer.Refused != "" {
		answer.Secret = ""
		_ = w.write(message{Welcome: answer}) // if this fails, the member sees the connection close
		return errors.New(answer.Refused)
	}
	f.mu.Lock()
	if f.control != nil {
		f.control.retire()
	}
	f.control = w
	leaving := f.leaving
	f.mu.Unlock()
	defer func() {
		w.retire()
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.control == w {
			f.control = nil
		}
	}()
	if err := w.write(message{Welcome: answer}); err != nil {
		return err
	}
	f.log.Info("cluster node connected", "member", who.Node, "cluster", m.Hello.Cluster)
	if leaving {
		if err := w.write(message{Leaving: &struct{}{}}); err != nil {
			return err
		}
	}
	for {
		m, err := w.read(serverSilence)
		if err != nil {
			return err
		}
		if err := f.handleMessage(w, m); err != nil {
			return err
		}
	}
}

func (f *Server) handleMessage(w *wire, m message) error {
	switch {
	case m.Ping != 0:
		return w.write(message{Pong: m.Ping})
	case m.Vouch != nil:
		answer := &certAck{}
		if err := f.c.Credentials.install(m.Vouch); err != nil {
			answer.Error = err.Error()
			f.log.Error("certificates rejected", "err", err)
		} else {
			f.log.Info("this node has new certificates", "renewal", f.c.Credentials.Now().Renewal(), "authorities", len(m.Vouch.Certificates))
		}
		return w.write(message{Taken: answer})
	}
	return nil // a message of a newer release
}

// Leave asks the cluster to move the resources away before a shutdown. It reports whether a member was told; one that
// connects later is notified too.
func (f *Server) Leave() bool {
	f.mu.Lock()
	f.leaving = true
	w := f.control
	f.mu.Unlock()
	return w != nil && w.write(message{Leaving: &struct{}{}}) == nil
}

// offerReverse makes a reverse connection available until the current control connection ends or is replaced: the member that opened it may
// have crashed.
func (f *Server) offerReverse(ctx context.Context, c net.Conn) {
	f.mu.Lock()
	held := f.control
	f.mu.Unlock()
	if held == nil {
		return
	}
	way := &notifyingConn{Conn: c, done: make(chan struct{})}
	select {
	case f.reverse <- way:
	case <-held.gone:
		return
	case <-ctx.Done():
		return
	}
	select {
	case <-way.done:
	case <-held.gone:
	case <-ctx.Done():
	}
}

// notifyingConn closes done when it is closed.
type notifyingConn struct {
	net.Conn
	once sync.Once
	done chan struct{}
}

func (w *notifyingConn) Close() error {
	w.once.Do(func() { close(w.done) })
	return w.Conn.Close()
}

// Transport sends API requests to the connected member. They fail while none is connected.
func (f *Server) Transport() http.RoundTripper { return f.requests }

// reverseTransport is the only connection pool of a remote node, whatever host a request names. The member opens a connection only when
// none is idle, so an idle one in a second pool would starve this one.
type reverseTransport struct{ pool *http.Transport }

func newReverseTransport(offered <-chan net.Conn) reverseTransport {
	return reverseTransport{&http.Transport{
		MaxIdleConns: 1, IdleConnTimeout: time.Minute,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			select {
			case c := <-offered:
				return c, nil
			case <-time.After(answerMax):
				return nil, errors.New("no cluster node is connected to this remote node")
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
	}}
}

func (t reverseTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host, r.URL.Host = cmp.Or(r.Host, r.URL.Host), "cluster"
	return t.pool.RoundTrip(r)
}
