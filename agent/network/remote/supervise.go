package remote

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"paceline/agent/network/peer"
	"paceline/agent/sys/beat"
	agent "paceline/resources/agents/remote"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// open connects to a remote node, and enrols it if it presents a valid token.
func (s *Connections) open(ctx context.Context, node, address string, by routing) (*wire, error) {
	for enrolled := false; ; enrolled = true {
		var via string
		conn, known, err := s.c.Peer.DialRemote(ctx, s.dialler(node, by, &via), address, node, peer.ALPNRemote, true)
		if err != nil {
			return nil, explain(node, address, s.c.Known(node), err)
		}
		w := newWire(conn)
		w.via = via
		stop := watch.CloseWhenDone(ctx, conn)
		answer, err := s.greet(w, node)
		if err == nil && !known && !enrolled {
			// A token works only once, so from here on the connection stays open until the certificate is delivered, even if ctx ends.
			if stop() {
				err = s.enrol(ctx, w, node, answer)
			} else {
				err = context.Cause(ctx)
			}
			conn.Close()
			if err != nil {
				return nil, err
			}
			continue // reconnect with the new certificate
		}
		if err == nil && !known {
			err = fmt.Errorf("remote node %s at %s does not present the certificate that it was issued", node, address)
		}
		if err == nil && (!slices.Equal(answer.Authorities, s.c.Peer.Authorities()) || time.Now().After(answer.Renew)) {
			err = s.sendCertificates(w, node, answer.Public)
		}
		if !stop() && err == nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		return w, nil
	}
}

// greet exchanges hello and welcome.
func (s *Connections) greet(w *wire, node string) (*welcome, error) {
	if err := w.write(message{Hello: &hello{Version: Version, Cluster: s.c.Cluster, Node: node, From: s.c.Name}}); err != nil {
		return nil, fmt.Errorf("connect to remote node %s: %w", node, err)
	}
	m, err := w.read(answerMax)
	switch {
	case err != nil && strings.Contains(err.Error(), "bad certificate"): // the coordinator looks for settings.ForeignRemote
		return nil, fmt.Errorf("remote node %s does not trust this cluster's key (hint: run `paceline node token %[1]s` here, then `paceline cluster join TOKEN` there)", node)
	case err != nil:
		return nil, fmt.Errorf("connect to remote node %s: %w", node, err)
	case m.Welcome == nil:
		return nil, fmt.Errorf("connect to remote node %s: unexpected message: expected welcome", node)
	case m.Welcome.Refused != "":
		return nil, fmt.Errorf("%w: %s", agent.ErrNotRemoteNode, m.Welcome.Refused)
	}
	w.remote = m.Welcome
	return m.Welcome, nil
}

// enrol redeems the machine's token and issues its certificates.
func (s *Connections) enrol(ctx context.Context, w *wire, node string, answer *welcome) error {
	if answer.Secret == "" {
		return nothingThere(node, "it has no valid certificate from this cluster, and no token")
	}
	if err := s.c.Redeem(ctx, node, answer.Secret); err != nil {
		if ctx.Err() != nil { // the token may still be valid
			return fmt.Errorf("verify the token of remote node %s: %w", node, err)
		}
		return nothingThere(node, err.Error())
	}
	if err := s.sendCertificates(w, node, answer.Public); err != nil {
		return err
	}
	s.log.Info("remote node joined the cluster", "node", node, "release", answer.Release)
	return nil
}

func nothingThere(node, why string) error {
	return fmt.Errorf("%w: %s (hint: run `paceline node token %s` to get a new token, then `paceline cluster join TOKEN` on the remote node)", agent.ErrNotRemoteNode, why, node)
}

// sendCertificates issues certificates over a connection that has no reader yet.
func (s *Connections) sendCertificates(w *wire, node string, public ed25519.PublicKey) error {
	pledges, err := s.c.Peer.IssueRemote(node, public)
	if err == nil {
		err = w.write(message{Vouch: &certUpdate{Cluster: s.c.Cluster, Certificates: pledges}})
	}
	if err != nil {
		return fmt.Errorf("issue a certificate for remote node %s: %w", node, err)
	}
	m, err := w.read(answerMax)
	if err == nil {
		err = m.Taken.err()
	}
	if err != nil {
		return fmt.Errorf("issue a certificate for remote node %s: %w", node, err)
	}
	return nil
}

func (t *certAck) err() error {
	switch {
	case t == nil:
		return errors.New("unexpected message: expected a reply")
	case t.Error != "":
		return errors.New(t.Error)
	}
	return nil
}

// isRefused reports whether the connection was refused.
func isRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || strings.Contains(err.Error(), "connection refused")
}

// explain classifies a dial error and adds a hint. known says that the node has been enrolled.
func explain(node, address string, known bool, err error) error {
	var none *net.DNSError
	text := err.Error()
	switch {
	case known && (isRefused(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, os.ErrDeadlineExceeded)):
		return fmt.Errorf("remote node %s is unreachable at %s: %w: %w", node, address, agent.ErrUnresponsive, err)
	case isRefused(err):
		return fmt.Errorf("%w: nothing is listening at %s (hint: install paceline there; run `paceline node token %s` here, then `paceline cluster join TOKEN` there)",
			agent.ErrNotRemoteNode, address, node)
	case strings.Contains(text, "does not speak TLS"), strings.Contains(text, "refused the connection"), strings.Contains(text, "first record does not look like"):
		return fmt.Errorf("%w: another program is listening at %s, possibly pacemaker_remoted (hint: stop it and install paceline there; run `paceline node token %s` "+
			"here, then `paceline cluster join TOKEN` there)", agent.ErrNotRemoteNode, address, node)
	case errors.As(err, &none):
		return fmt.Errorf("cannot resolve %s: %w (hint: set the host in the server parameter of resource %s)", node, err, node)
	}
	return fmt.Errorf("remote node %s is unreachable at %s: %w", node, address, err)
}

// supervise maintains a connection until life ends or the node is lost.
func (s *Connections) supervise(life context.Context, c *connection, w *wire) {
	for {
		ways := s.serveReverse(life, c)
		err := s.serveWire(life, c, w)
		if next := w.next.await(); next != nil {
			w.conn.Close()
			ways()
			w = next
			c.change(func() {
				c.w = w
				if w.via == "" || c.relayedBy != "" {
					c.relayedBy = w.via
				}
			})
			continue
		}
		silent := errors.Is(err, os.ErrDeadlineExceeded) && life.Err() == nil
		patience, what := s.c.Timing.Patience, "its daemon has exited"
		if s.c.NodeTimeout != nil {
			if timeout := s.c.NodeTimeout(); !silent {
				patience = max(patience, timeout)
			} else if timeout > w.idleTime() {
				silent, patience, what = false, timeout-w.idleTime(), "it is unreachable"
			}
		}
		if silent = silent && s.c.HasCoordinator(); silent {
			s.lose(c, fmt.Errorf("remote node %s has not responded for %v", c.node, w.idleTime().Round(100*time.Millisecond)))
		}
		w.conn.Close() // may block if the peer does not read
		ways()
		if silent || life.Err() != nil {
			return
		}
		s.log.Info("waiting for a remote node: "+what, "node", c.node, "err", err, "most", patience)
		c.change(func() { c.w = nil })
		if w = s.reconnect(life, c, patience, true); w == nil {
			return
		}
		c.change(func() { c.w = w })
	}
}

// reconnect retries until patience is over. It returns nil if the node does not return or life ends. The attempt counts only if this member
// had a coordinator before it (hadCoordinator), and still has one.
func (s *Connections) reconnect(life context.Context, c *connection, patience time.Duration, hadCoordinator bool) *wire {
	ctx, cancel := context.WithTimeout(life, patience)
	defer cancel()
	var last error
	for {
		try, done := context.WithTimeout(ctx, cmp.Or(c.silence, s.c.Timing.Patience)) // a reachable node responds within this time
		w, err := s.open(try, c.node, c.address, anyRoute)
		done()
		if err == nil {
			s.log.Info("remote node's daemon is back", "node", c.node)
			return w
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if !clock.Sleep(ctx, retryPause) {
			if life.Err() != nil {
				return nil
			}
			if has := s.c.HasCoordinator(); !has || !hadCoordinator {
				return s.reconnect(life, c, s.c.Timing.Patience, has)
			}
			s.lose(c, fmt.Errorf("the daemon on remote node %s did not return within %v: %w", c.node, patience.Round(100*time.Millisecond), last))
			return nil
		}
	}
}

func (s *Connections) lose(c *connection, why error) {
	c.change(func() { c.w, c.lost = nil, why })
	s.log.Warn("remote node lost", "node", c.node, "err", why)
}

// serveWire pings the node and handles its messages until the connection fails or life ends.
func (s *Connections) serveWire(life context.Context, c *connection, w *wire) error {
	stop := watch.CloseWhenDone(life, w.conn)
	defer stop()
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	s.wg.Go(func() { s.ping(life, ctx, c, w) })
	if w.via != "" {
		s.wg.Go(func() { s.retryDirect(life, ctx, c, w) })
	}
	s.wg.Go(func() { s.renew(ctx, c, w) })
	for {
		m, err := s.receive(c, w)
		if err != nil {
			return err
		}
		switch {
		case m.Taken != nil:
			c.mu.Lock()
			answer := c.renewal
			c.renewal = nil
			c.mu.Unlock()
			if answer != nil {
				answer <- m.Taken.err()
			}
		case m.Leaving != nil:
			s.log.Info("remote node is shutting down; moving its resources away", "node", c.node)
			s.wg.Go(func() {
				if err := s.c.Leaving(ctx, c.node); err != nil {
					s.log.Warn("cannot move resources off a remote node that is shutting down", "node", c.node, "err", err)
				}
			})
		}
	}
}

// ping sends heartbeats, and looks for another route if they go unanswered.
func (s *Connections) ping(life, ctx context.Context, c *connection, w *wire) {
	pause := cmp.Or(c.silence/pings, guestPing)
	for n := uint64(1); ; n++ {
		if w.write(message{Ping: n}) != nil {
			return // the reader gets the error too
		}
		if w.idleTime() >= rerouteAfterPings*pause && !s.isOverloaded() {
			s.reroute(life, c, w, relayOnly)
		}
		if !clock.Sleep(ctx, beat.Until(pause)) {
			return
		}
	}
}

// renew renews a node's certificates when they are due.
func (s *Connections) renew(ctx context.Context, c *connection, w *wire) {
	for at := w.remote.Renew; ; at = time.Now().Add(remotePause) {
		if !clock.Sleep(ctx, time.Until(at)) {
			return
		}
		if err := s.reissue(ctx, c); watch.Failed(ctx, err) {
			s.log.Warn("cannot renew the certificates of a remote node", "node", c.node, "err", err)
		}
	}
}

// reissue sends a connected node certificates for the current keys.
func (s *Connections) reissue(ctx context.Context, c *connection) error {
	answer := make(chan error, 1)
	c.mu.Lock()
	w, busy := c.w, c.renewal != nil
	if w != nil && !busy {
		c.renewal = answer
	}
	c.mu.Unlock()
	switch {
	case w == nil:
		return errors.New("it is not connected")
	case busy:
		return errors.New("a certificate renewal is already in progress")
	}
	defer func() { // the answer may never come
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.renewal == answer {
			c.renewal = nil
		}
	}()
	pledges, err := s.c.Peer.IssueRemote(c.node, w.remote.Public)
	if err == nil {
		err = w.write(message{Vouch: &certUpdate{Cluster: s.c.Cluster, Certificates: pledges}})
	}
	if err != nil {
		return err
	}
	select {
	case err := <-answer:
		return err
	case <-time.After(answerMax):
		return fmt.Errorf("it did not confirm them within %v", answerMax)
	case <-ctx.Done():
		return ctx.Err()
	}
}
