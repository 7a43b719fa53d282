package explorer

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

const linkLatency = 200 * time.Microsecond

// linkEnd is one end of a connection between the coordinator and an executor. Each line of the session protocol arrives in its own event.
type linkEnd struct {
	net.Conn // nil: the product does not ask for addresses
	name     string
	node     *machine // the executor's
	peer     *linkEnd
	pending  [][]byte // lines on their way here; nil stands for the end of the stream
	severed  bool     // nothing arrives any more

	arrived chan []byte
	closed  chan struct{}
	once    sync.Once

	// Of the goroutine that reads:
	unread   []byte
	deadline time.Time
	timer    *time.Timer
}

func newLink(name string, node *machine) (coordinatorEnd, nodeEnd *linkEnd) {
	end := func(side string) *linkEnd {
		return &linkEnd{name: name + side, node: node, arrived: make(chan []byte, 256), closed: make(chan struct{}), timer: time.NewTimer(time.Hour)}
	}
	a, b := end(" down"), end(" up")
	a.peer, b.peer = b, a
	return a, b
}

func (e *linkEnd) Write(p []byte) (int, error) {
	select {
	case <-e.closed:
		return 0, net.ErrClosed
	default:
	}
	for line := range bytes.Lines(bytes.Clone(p)) {
		e.send(line)
	}
	return len(p), nil
}

func (e *linkEnd) Close() error {
	e.once.Do(func() { close(e.closed); e.send(nil) })
	return nil
}

func (e *linkEnd) send(line []byte) {
	w := e.node.w
	w.post(e.name+rank(line), func() {
		e.peer.pending = append(e.peer.pending, line)
		w.after(linkLatency, e.peer.deliver)
	})
}

// rank orders the lines that are written at the same moment. A node repeats unacknowledged results by call number, and the numbers of
// concurrent operations depend on the Go scheduler, so results are ordered by resource instead. The end of the stream comes last.
func rank(line []byte) string {
	if line == nil {
		return "~"
	}
	if !bytes.HasPrefix(line, []byte(`{"type":"result"`)) {
		return ""
	}
	_, rest, _ := bytes.Cut(line, []byte(`"resource":"`))
	resource, _, _ := bytes.Cut(rest, []byte(`"`))
	return " " + string(resource)
}

// deliver hands the oldest pending line to the reader, unless the node's port is blocked.
func (e *linkEnd) deliver() {
	if e.severed || e.node.blocked || len(e.pending) == 0 {
		return
	}
	select {
	case e.arrived <- e.pending[0]:
	case <-e.closed:
	}
	e.pending = e.pending[1:]
}

// resume delivers what has waited behind a blocked port.
func (e *linkEnd) resume() {
	for range e.pending {
		e.node.w.after(linkLatency, e.deliver)
	}
}

func (e *linkEnd) Read(p []byte) (int, error) {
	if len(e.unread) == 0 {
		e.timer.Reset(time.Until(e.deadline))
		select {
		case e.unread = <-e.arrived:
		case <-e.closed:
			return 0, net.ErrClosed
		case <-e.timer.C:
			return 0, os.ErrDeadlineExceeded
		}
		if e.unread == nil {
			return 0, io.EOF
		}
	}
	n := copy(p, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

func (e *linkEnd) SetReadDeadline(t time.Time) error { e.deadline = t; return nil }
func (e *linkEnd) SetWriteDeadline(time.Time) error  { return nil }
