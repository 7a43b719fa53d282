// Package qmp is a client for the QEMU Machine Protocol (QMP): one JSON object per line over a Unix socket. It also serves QEMU's guest
// agent, which uses the same protocol without the greeting.
//
// Guarantees: every call returns when its context ends, even if QEMU hangs. A late response is never mistaken for another command's. All
// calls return as soon as QEMU exits. Events never block: on overflow the newest are dropped, since readers re-check the state on each
// event.
//
// A socket serves one client at a time. The next client gets its greeting after the first has disconnected.
//
// Tested against sockets that respond wrongly, late or never; the parser is fuzzed.
package qmp

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"paceline/resources/host/clock"
)

const (
	// messageMax bounds one message: QEMU's longest answers, lists of all its types, have some hundred KiB.
	messageMax = 4 << 20
	// eventsMax bounds the events that wait to be read.
	eventsMax = 64
	// dialPause is the interval between attempts to connect to a starting QEMU.
	dialPause = 10 * time.Millisecond
	// listenTimeout is how long a socket may be missing or refuse connections before QEMU is considered to have exited.
	listenTimeout = 2 * time.Second
)

// ErrEnded means that the peer closed the connection or is not listening: most likely QEMU has exited.
var ErrEnded = errors.New("QEMU has exited")

// Error is QEMU's error response to a command.
type Error struct {
	Command string
	Class   string `json:"class"` // "GenericError", "CommandNotFound", ...
	Desc    string `json:"desc"`  // human-readable
}

func (e *Error) Error() string { return fmt.Sprintf("%s: %s", e.Command, e.Desc) }

// Event is an asynchronous QMP event.
type Event struct {
	Name string // such as "SHUTDOWN"
	Data json.RawMessage
}

// Client is one connection. Calls may be made concurrently, and are sent one after another.
type Client struct {
	conn    net.Conn
	events  chan Event
	answers chan message // to the current command, and to abandoned ones
	ended   chan struct{}

	turn chan struct{} // holds one token, which serializes calls
	last int           // ID of the last command; guarded by turn
}

// message is a line from QEMU: a greeting, an answer or an event.
type message struct {
	Greeting json.RawMessage `json:"QMP"`
	ID       int             `json:"id"`
	Return   json.RawMessage `json:"return"`
	Error    *Error          `json:"error"`
	Event    string          `json:"event"`
	Data     json.RawMessage `json:"data"`
}

func parse(line []byte) (message, error) {
	var m message
	if err := json.Unmarshal(line, &m); err != nil {
		return message{}, fmt.Errorf("read from QEMU: %w", err)
	}
	return m, nil
}

// Dial connects to a QMP socket and negotiates capabilities. It waits two seconds for a starting QEMU, and until ctx ends for another
// client to disconnect.
func Dial(ctx context.Context, path string) (*Client, error) {
	return dial(ctx, path, "qmp_capabilities")
}

// DialAgent connects to a guest agent's socket and pings the agent.
func DialAgent(ctx context.Context, path string) (*Client, error) {
	return dial(ctx, path, "guest-ping")
}

func dial(ctx context.Context, path, firstCommand string) (*Client, error) {
	c, err := connect(ctx, path)
	if err != nil {
		return nil, err
	}
	if err := c.Do(ctx, firstCommand, nil, nil); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func connect(ctx context.Context, path string) (*Client, error) {
	for began := time.Now(); ; {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
		if err == nil {
			c := &Client{conn: conn, events: make(chan Event, eventsMax), answers: make(chan message, 1), ended: make(chan struct{}),
				turn: make(chan struct{}, 1)}
			c.turn <- struct{}{}
			// A guest agent may still answer an earlier client's command, so IDs must differ between clients.
			c.last = int(time.Now().UnixMicro() & (1<<40 - 1))
			go c.read()
			return c, nil
		}
		if !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, syscall.EAGAIN) {
			return nil, fmt.Errorf("connect to QEMU: %w", err)
		}
		if time.Since(began) > listenTimeout && !errors.Is(err, syscall.EAGAIN) {
			return nil, fmt.Errorf("connect to QEMU: %w: %w", err, ErrEnded)
		}
		if !clock.Sleep(ctx, dialPause) {
			return nil, fmt.Errorf("connect to QEMU: %w", err)
		}
	}
}

// PID returns the ID of the process that listens on the socket, or 0 if it is unknown.
func (c *Client) PID() (pid int) {
	socket, ok := c.conn.(syscall.Conn)
	if !ok {
		return 0
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails if the connection is closed
			if peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
				pid = int(peer.Pid)
			}
		})
	}
	return pid
}

// read dispatches QEMU's messages until the connection closes.
func (c *Client) read() {
	defer close(c.ended)
	defer close(c.events)
	defer c.conn.Close()
	lines := bufio.NewScanner(c.conn)
	lines.Buffer(nil, messageMax)
	for lines.Scan() {
		m, err := parse(lines.Bytes())
		if err != nil {
			return
		}
		if m.Event != "" {
			select {
			case c.events <- Event{m.Event, m.Data}:
			default: // the reader has events pending anyway
			}
			continue
		}
		if m.Greeting != nil {
			continue
		}
		select {
		case <-c.answers: // drop an unclaimed response
		default:
		}
		c.answers <- m
	}
}

// Do runs a command and reads its answer into result, which may be nil.
func (c *Client) Do(ctx context.Context, command string, arguments, result any) error {
	return c.do(ctx, command, arguments, result, nil)
}

// Pass hands QEMU a copy of an open file, which later commands refer to by name.
func (c *Client) Pass(ctx context.Context, name string, f *os.File) error {
	return c.do(ctx, "getfd", map[string]string{"fdname": name}, nil, syscall.UnixRights(int(f.Fd())))
}

// do is Do with a control message, which may be nil.
func (c *Client) do(ctx context.Context, command string, arguments, result any, control []byte) error {
	if !clock.Wait(ctx, c.turn) {
		return fmt.Errorf("%s: QEMU is busy with another command: %w", command, context.Cause(ctx))
	}
	defer func() { c.turn <- struct{}{} }()
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", command, context.Cause(ctx))
	}
	c.last++
	line, err := json.Marshal(struct {
		Execute   string `json:"execute"`
		Arguments any    `json:"arguments,omitempty"`
		ID        int    `json:"id"`
	}{command, arguments, c.last})
	if err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	if err := c.write(ctx, append(line, '\n'), control); err != nil {
		return fmt.Errorf("%s: %w", command, errors.Join(err, context.Cause(ctx)))
	}
	for {
		select {
		case m := <-c.answers:
			if m.ID != c.last {
				continue // response to an abandoned command
			}
			return m.decodeResult(command, result)
		case <-c.ended:
			select {
			case m := <-c.answers: // sent just before the exit
				if m.ID == c.last {
					return m.decodeResult(command, result)
				}
			default:
			}
			return fmt.Errorf("%s: %w", command, ErrEnded)
		case <-ctx.Done():
			return fmt.Errorf("%s: no response: %w", command, context.Cause(ctx))
		}
	}
}

// write sends a line until ctx ends. The connection stays usable after a failure, unless the line was partly written.
func (c *Client) write(ctx context.Context, line, control []byte) error {
	over := make(chan struct{})
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetWriteDeadline(time.Now()); close(over) })
	var n int
	var err error
	if socket, ok := c.conn.(*net.UnixConn); ok && control != nil {
		n, _, err = socket.WriteMsgUnix(line[:1], control, nil)
	}
	if err == nil {
		var rest int
		rest, err = c.conn.Write(line[n:])
		n += rest
	}
	if !stop() {
		<-over
		_ = c.conn.SetWriteDeadline(time.Time{}) // on a closed connection the next write fails
	}
	if err != nil && n > 0 {
		c.conn.Close()
	}
	return err
}

func (m message) decodeResult(command string, result any) error {
	if m.Error != nil {
		m.Error.Command = command
		return m.Error
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(m.Return, result); err != nil {
		return fmt.Errorf("%s: read the response: %w", command, err)
	}
	return nil
}

// Events returns the events since the client connected. The channel is closed with the connection.
func (c *Client) Events() <-chan Event { return c.events }

// Ended is closed when the connection has ended.
func (c *Client) Ended() <-chan struct{} { return c.ended }

// Close ends the connection. It may be called again.
func (c *Client) Close() {
	c.conn.Close()
	<-c.ended
}
