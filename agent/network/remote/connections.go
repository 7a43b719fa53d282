package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"paceline/agent/network/peer"
	agent "paceline/resources/agents/remote"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// Timing holds the timeouts of a connection.
type Timing struct {
	// Silence is how long a remote node may be unresponsive before its connection is lost.
	Silence time.Duration
	// Patience is how long to wait for a remote daemon that has exited and may restart. Its resources keep running meanwhile.
	Patience time.Duration
}

// Config configures a member's connections.
type Config struct {
	Name, Cluster string // of this member, and of its cluster
	Timing        Timing
	// NodeTimeout returns the cluster option: a silent node is dialled again until it has been silent for that long. It may be nil.
	NodeTimeout func() time.Duration
	// HasCoordinator reports whether this member hears a coordinator. Without one, its own network may be down, so it loses no node.
	HasCoordinator func() bool
	Peer           *peer.Peer
	Dial           peer.DialFunc
	// Around returns the routes to a remote node through other members; each fails promptly if it cannot connect. It may be nil.
	Around func(node, address string) []Route
	// Redeem validates and consumes the token that a machine presents as the named node.
	Redeem func(ctx context.Context, node, secret string) error
	// Known reports whether the named node has been enrolled before.
	Known func(node string) bool
	// Leaving is called when a remote node shuts down, to move its resources away. It may block.
	Leaving func(ctx context.Context, node string) error
	// Answer returns the handler for a remote node's API requests. It may be nil.
	Answer func(node string) http.Handler
	Logger *slog.Logger
}

// Connections are those that this member holds to remote nodes.
type Connections struct {
	c   Config
	log *slog.Logger

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu           sync.Mutex
	held         map[string]*connection
	overloadEnds time.Time // see isOverloaded
}

// connection is the logical connection to one remote node. It survives restarts of the remote daemon.
type connection struct {
	node, address string
	silence       time.Duration // timeout; 0 means none
	cancel        context.CancelFunc
	done          chan struct{} // closed when it has shut down

	mu        sync.Mutex
	w         *wire        // nil while the node's daemon is waited for
	lost      error        // why it ended permanently
	relayedBy string       // the relaying member, while the node is not directly reachable
	changed   watch.Signal // one of the fields above changed
	renewal   chan error   // receives the reply to a renewal; nil if none is in progress
}

// NewConnections returns the connections of a member; Close ends them.
func NewConnections(c Config) *Connections {
	s := &Connections{c: c, log: c.Logger, held: map[string]*connection{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close closes all connections. The remote nodes keep running.
func (s *Connections) Close() {
	s.cancel()
	s.wg.Wait()
}

// Connect connects to a remote node on behalf of the resource agent.
func (s *Connections) Connect(ctx context.Context, node, address string) error {
	return s.connect(ctx, node, address, s.c.Timing.Silence)
}

// ConnectGuest is Connect for a guest node, which is paused during migration. It has no timeout: the coordinator, which knows about
// migrations, decides when it is lost.
func (s *Connections) ConnectGuest(ctx context.Context, node, address string) error {
	return s.connect(ctx, node, address, 0)
}

func (s *Connections) connect(ctx context.Context, node, address string, silence time.Duration) error {
	w, err := s.open(ctx, node, address, anyRoute)
	if err != nil {
		return err
	}
	s.Disconnect(node)
	life, cancel := context.WithCancel(s.ctx)
	c := &connection{node: node, address: address, silence: silence, cancel: cancel, done: make(chan struct{}), w: w}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		cancel()
		w.conn.Close()
		return errors.New("the daemon is exiting")
	}
	s.held[node] = c
	s.wg.Go(func() {
		defer close(c.done)
		defer cancel()
		s.supervise(life, c, w)
	})
	return nil
}

// Check returns nil if the connection is healthy, and otherwise what is wrong with it.
func (s *Connections) Check(node string) error {
	c := s.lookup(node)
	if c == nil {
		return agent.ErrNotHeld
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state()
}

// state is Look with c.mu held.
func (c *connection) state() error {
	if c.lost == nil && c.relayedBy != "" {
		return fmt.Errorf("%w: it is connected through %s", agent.ErrRelayed, c.relayedBy)
	}
	return c.lost
}

// Holds reports whether this member has a connection, healthy or lost, to the node at that address.
func (s *Connections) Holds(node, address string) bool {
	c := s.lookup(node)
	return c != nil && c.address == address
}

func (s *Connections) lookup(node string) *connection {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held[node]
}

// Watch calls changed when a connection is lost or changes its route.
func (s *Connections) Watch(ctx context.Context, node string, changed func(why string)) {
	told := ""
	for ctx.Err() == nil {
		next := after(ctx, watchPause) // after a restart there is none until it is probed
		if c := s.lookup(node); c != nil {
			c.mu.Lock()
			state, lost := c.state(), c.lost != nil
			next = c.changed.Next()
			c.mu.Unlock()
			text := ""
			if state != nil {
				text = state.Error()
			}
			if text != told {
				told = text
				changed(cmp.Or(text, "it is connected directly again"))
			}
			if lost {
				next = after(ctx, watchPause) // a probe may replace it with a new one
			}
		}
		clock.Wait(ctx, next)
	}
}

func after(ctx context.Context, d time.Duration) <-chan struct{} {
	ctx, cancel := context.WithTimeout(ctx, d)
	context.AfterFunc(ctx, cancel)
	return ctx.Done()
}

// Disconnect closes the connection. The remote node keeps running.
func (s *Connections) Disconnect(node string) {
	s.mu.Lock()
	c := s.held[node]
	delete(s.held, node)
	s.mu.Unlock()
	if c != nil {
		c.cancel()
		<-c.done
	}
}

// Renew issues certificates for the accepted keys to all connected nodes, and waits until they are installed or ctx ends.
func (s *Connections) Renew(ctx context.Context) {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.held))
	s.mu.Unlock()
	var wg sync.WaitGroup
	for _, c := range all {
		wg.Go(func() {
			if err := s.reissue(ctx, c); err != nil {
				s.log.Warn("remote node has no certificates for the current cluster keys yet", "node", c.node, "err", err)
			}
		})
	}
	wg.Wait()
}

func (c *connection) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	c.changed.Notify()
}
