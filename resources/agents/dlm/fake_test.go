package dlm

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dlm/controller"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/agents/dlm/plock"
	"paceline/resources/cluster"
	"paceline/resources/cluster/clustertest"
	"paceline/resources/host/watch"
)

// lab is a cluster of real agents and controllers over fake kernels. Its first node coordinates.
type lab struct {
	t     *testing.T
	nodes []*node

	mu      sync.Mutex // for the nodes' attributes and kernels too
	term    cluster.Term
	changed watch.Signal
}

// node is the cluster.Host of an agent, and the controller.Machine below it.
type node struct {
	clustertest.Unimplemented
	lab        *lab
	name, dir  string
	index      int
	runner     *Runner
	stopDaemon func()

	attributes   map[string]string
	spaces       map[string]int // how many members each has
	stops        int
	unresponsive []netip.Addr // TCP tries in vain before each survey
	surveys      int
	lingers      int // how often the kernel still lists a lockspace that was left
	events       chan string
	calls        chan plock.Call
	answers      chan plock.Answer
	closed       chan struct{}
}

func newLab(t *testing.T, names ...string) *lab {
	l := &lab{t: t, term: cluster.Term{Number: 1, Fencing: true}}
	for i, name := range names {
		dir, err := os.MkdirTemp("", "dlm") // t.TempDir can be too long for a socket
		if err != nil {
			t.Fatal(err)
		}
		n := &node{lab: l, name: name, dir: dir, index: i, attributes: map[string]string{}, spaces: map[string]int{}}
		l.nodes = append(l.nodes, n)
		l.term.Members = append(l.term.Members, cluster.Member{ID: name, Number: uint32(i + 1), Boot: "boot", Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}), Coordinator: i == 0})
		t.Cleanup(func() {
			n.stopDaemon()
			if err := os.RemoveAll(dir); err != nil {
				t.Error(err)
			}
		})
	}
	for _, n := range l.nodes {
		n.startDaemon()
	}
	return l
}

func (l *lab) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.changed.Notify()
}

func (l *lab) await(what string, holds func() bool) {
	l.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		l.mu.Lock()
		ok := holds()
		l.mu.Unlock()
		if ok {
			return
		} else if time.Now().After(deadline) {
			l.t.Fatalf("waited in vain until %s", what)
		}
	}
}

func (n *node) startDaemon() {
	n.runner = New(cluster.Config{RunDir: n.dir, Host: n, Logger: slog.New(slog.DiscardHandler)})
	n.runner.system = system{func(context.Context) error { return nil }, n.lockspaces, func() bool { return false }, n.spawn}
	n.runner.surveyInterval = 10 * time.Millisecond
	listener, err := net.Listen("unix", filepath.Join(n.dir, "peer"))
	if err != nil {
		n.lab.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { n.runner.Coordinate(ctx, listener) })
	n.stopDaemon = func() { cancel(); wg.Wait() }
}

func (n *node) spawn(socket controller.Socket, token, _ string) error {
	l, err := net.Listen("unix", string(socket))
	if err == nil {
		n.events, n.calls, n.answers, n.closed = make(chan string), make(chan plock.Call), make(chan plock.Answer, 9), make(chan struct{})
		go func() { _ = controller.Serve(l, token, n) }()
	}
	return err
}

func (n *node) run(ctx context.Context, operation string, want resources.ExitCode) string {
	n.lab.t.Helper()
	r := n.runner.Run(ctx, resources.Request{Agent: Agent, Resource: "dlm", Operation: operation})
	if r.Code != want {
		n.lab.t.Fatalf("%s on %s: got %v (%s), want %v", operation, n.name, r.Code, r.Reason, want)
	}
	return r.Reason
}

func (n *node) NodeName() string    { return n.name }
func (n *node) ClusterName() string { return "shop" }

func (n *node) DialCoordinator(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(n.lab.nodes[0].dir, "peer"))
}

func (n *node) Coordinating(attribute string) (cluster.Term, <-chan struct{}) {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	term := n.lab.term
	term.Members = slices.Clone(term.Members)
	for i, other := range n.lab.nodes {
		term.Members[i].Attribute = other.attributes[attribute]
	}
	return term, n.lab.changed.Next()
}

func (n *node) Attribute(_ context.Context, _, name string) (string, error) {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	return n.attributes[name], nil
}

func (n *node) SetTransient(_ context.Context, _, name, value string) (err error) {
	n.lab.change(func() {
		if n.lab.term.Number == 0 {
			err = errors.New("there is no coordinator")
		} else {
			n.attributes[name] = value
		}
	})
	return err
}

func (n *node) RequestFencing(_ context.Context, term uint64, id string, due bool) error {
	n.lab.change(func() {
		for i, other := range n.lab.nodes {
			if other.name == id && term == n.lab.term.Number {
				other.attributes["terminate"] = map[bool]string{true: "true"}[due]
				n.lab.term.Members[i].Lost, n.lab.term.Members[i].Doomed = due, due
			}
		}
	})
	return nil
}

func (n *node) Unresponsive() lockspace.Attempts {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	n.surveys++
	peers := lockspace.Attempts{}
	for _, address := range n.unresponsive {
		peers[address] = n.surveys
	}
	return peers
}

func (n *node) lockspaces() []string {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	names := slices.Sorted(maps.Keys(n.spaces))
	if n.lingers > 0 {
		if n.lingers--; n.lingers == 0 {
			clear(n.spaces)
		}
	}
	return names
}

func (*node) AddPeer(lockspace.Member, bool) error { return nil }
func (*node) RemovePeer(lockspace.Member) error    { return nil }
func (n *node) Answer(a plock.Answer)              { n.answers <- a }

func (n *node) Close() error {
	n.lab.change(func() {
		if len(n.spaces) > 0 {
			n.lab.t.Errorf("the controller of %s ends while the kernel has a lockspace, which gets the node fenced", n.name)
		}
	})
	close(n.closed)
	return nil
}

func (n *node) Stop(string) error {
	n.lab.change(func() { n.stops++ })
	return nil
}

func (n *node) Start(space string, _ uint32, members []lockspace.Member) error {
	n.lab.change(func() { n.spaces[space] = len(members) })
	return nil
}

func (n *node) Finish(space string, outcome lockspace.Outcome) error {
	if outcome != lockspace.Joined {
		n.lab.change(func() {
			if n.spaces[space] = 0; n.lingers == 0 {
				delete(n.spaces, space)
			}
		})
	}
	return nil
}

func (*node) Recovery(string) (lockspace.Recovery, error) {
	return lockspace.Recovery{Contact: true, Done: true}, nil
}

// NextEvent joins a lockspace that the kernel does not have, and leaves any other.
func (n *node) NextEvent() (string, bool, error) {
	select {
	case space := <-n.events:
		return space, !slices.Contains(n.lockspaces(), space), nil
	case <-n.closed:
		return "", false, io.EOF
	}
}

func (n *node) NextCall() (uint32, plock.Call, error) {
	select {
	case c := <-n.calls:
		return lockspace.ID(c.Lock.Space), c, nil
	case <-n.closed:
		return 0, plock.Call{}, io.EOF
	}
}
