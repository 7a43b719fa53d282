package systemd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	godbus "github.com/godbus/dbus/v5"

	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
)

// D-Bus names, from org.freedesktop.systemd1(5).
const (
	destination = "org.freedesktop.systemd1"
	managerPath = godbus.ObjectPath("/org/freedesktop/systemd1")
	manager     = "org.freedesktop.systemd1.Manager."
	job         = "org.freedesktop.systemd1.Job."
	getAll      = "org.freedesktop.DBus.Properties.GetAll"
	changed     = "org.freedesktop.DBus.Properties.PropertiesChanged"
)

var errNoSystemd = errors.New("this node does not run systemd (there is no /run/systemd/system)")

// dial connects to the systemd of this machine: directly as root, by the system bus otherwise. The connection ends with ctx.
func dial(ctx context.Context) (*godbus.Conn, error) {
	if !statefile.Exists("/run/systemd/system") {
		return nil, errNoSystemd
	}
	auth := []godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Getuid()))}
	options := func() []godbus.ConnOption { // signals come in their order, and none is dropped
		return []godbus.ConnOption{godbus.WithContext(ctx), godbus.WithSignalHandler(godbus.NewSequentialSignalHandler())}
	}
	c, err := godbus.Dial("unix:path=/run/systemd/private", options()...)
	if err == nil {
		if err = c.Auth(auth); err == nil {
			return c, nil
		}
		c.Close()
	}
	if os.Geteuid() == 0 && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	if c, err = godbus.SystemBusPrivate(options()...); err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	if err = c.Auth(auth); err == nil {
		err = c.Hello()
	}
	for _, member := range [][2]string{{"org.freedesktop.systemd1.Manager", "JobRemoved"}, {"org.freedesktop.DBus.Properties", "PropertiesChanged"}} {
		if err == nil {
			err = c.AddMatchSignalContext(ctx, godbus.WithMatchSender(destination), godbus.WithMatchInterface(member[0]), godbus.WithMatchMember(member[1]))
		}
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	return c, nil
}

// event reports a finished job, a unit's state change, or a lost connection.
type event struct {
	unit    string            // primary name of the finished job's unit
	job     godbus.ObjectPath // the finished job
	result  string            // of that job
	path    godbus.ObjectPath // of the unit whose state changed
	state   string            // that unit's ActiveState
	skipped uint64            // when an unmet condition last kept that unit from starting, in Unix microseconds
	lost    bool              // the connection ended, so events may have been missed
}

// bus is a Runner's one connection to systemd, for calls and signals. It connects on demand, and again after a loss. Each caller waits only
// as long as its own context lasts.
type bus struct {
	dial func(context.Context) (*godbus.Conn, error)

	ctx    context.Context // of all connections; ends with close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex
	conn      *godbus.Conn          // nil: none
	dialling  *dialling             // nil unless connecting
	listeners map[*func(event)]bool // called one after the other; must not block
}

// dialling is a connection attempt, shared by all waiting callers.
type dialling struct {
	done chan struct{}
	conn *godbus.Conn
	err  error
}

func newBus(dial func(context.Context) (*godbus.Conn, error)) *bus {
	b := &bus{dial: dial, listeners: map[*func(event)]bool{}}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

func (b *bus) get(ctx context.Context) (*godbus.Conn, error) {
	b.mu.Lock()
	if b.conn != nil && b.conn.Connected() {
		defer b.mu.Unlock()
		return b.conn, nil
	}
	d := b.dialling
	if d == nil {
		d = &dialling{done: make(chan struct{})}
		b.dialling = d
		b.wg.Go(func() { b.connect(d) })
	}
	b.mu.Unlock()
	if !clock.Wait(ctx, d.done) {
		return nil, ctx.Err()
	}
	return d.conn, d.err
}

// connect connects, and dispatches signals until the connection ends. It waits for a busy systemd.
func (b *bus) connect(d *dialling) {
	signals := make(chan *godbus.Signal)
	if d.conn, d.err = b.dial(b.ctx); d.err == nil {
		d.conn.Signal(signals)
		if d.err = subscribe(b.ctx, d.conn); d.err != nil {
			d.conn.Close()
		}
	}
	b.mu.Lock()
	b.dialling = nil
	if d.err == nil {
		b.conn = d.conn
	}
	b.mu.Unlock()
	close(d.done)
	if d.err != nil {
		return
	}
	for {
		select {
		case s, ok := <-signals:
			if ok {
				b.handleSignal(s)
				continue
			}
		case <-d.conn.Context().Done():
		}
		b.dispatch(event{lost: true})
		return
	}
}

// subscribe enables signals, which systemd otherwise does not send to the system bus. systemd may leave a message unread that directly
// follows authentication, so subscribe pings until it answers.
func subscribe(ctx context.Context, c *godbus.Conn) error {
	systemd := c.Object(destination, managerPath)
	call := systemd.GoWithContext(ctx, manager+"Subscribe", 0, make(chan *godbus.Call, 1))
	for pause := settleMin; ; pause = min(2*pause, jobMax) {
		select {
		case done := <-call.Done:
			return done.Err
		case <-time.After(pause):
			systemd.CallWithContext(ctx, "org.freedesktop.DBus.Peer.Ping", godbus.FlagNoReplyExpected)
		}
	}
}

// handleSignal turns a signal into an event.
func (b *bus) handleSignal(s *godbus.Signal) {
	switch s.Name {
	case manager + "JobRemoved":
		var id uint32
		var e event
		if godbus.Store(s.Body, &id, &e.job, &e.unit, &e.result) == nil {
			b.dispatch(e)
		}
	case changed:
		if len(s.Body) > 1 {
			if values, ok := s.Body[1].(map[string]godbus.Variant); ok && values["ActiveState"].Value() != nil {
				e := event{path: s.Path}
				e.state, _ = values["ActiveState"].Value().(string)
				if values["ConditionResult"].Value() == false {
					e.skipped, _ = values["ConditionTimestamp"].Value().(uint64)
				}
				b.dispatch(e)
			}
		}
	}
}

func (b *bus) dispatch(e event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.listeners {
		(*l)(e)
	}
}

// listen calls notify for every event until undo is called.
func (b *bus) listen(notify func(event)) (undo func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.listeners[&notify] = true
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.listeners, &notify)
	}
}

// call calls a method and waits until ctx ends, reconnecting as needed: systemd closes connections on daemon-reexec and does not answer
// during a reload. A method may therefore be called twice.
func (b *bus) call(ctx context.Context, path godbus.ObjectPath, method string, args ...any) ([]any, error) {
	var last error // the last transport error
	for {
		c, err := b.get(ctx)
		if err == nil {
			call := c.Object(destination, path).CallWithContext(ctx, method, 0, args...)
			if err = call.Err; err == nil {
				return call.Body, nil
			}
		}
		if ctx.Err() != nil {
			return nil, errors.Join(fmt.Errorf("systemd did not respond in time: %w", ctx.Err()), last)
		}
		if !isTransient(err) {
			return nil, err
		}
		last = err
		clock.Sleep(ctx, reconnectPause)
	}
}

// query calls a method and stores its result in into.
func (b *bus) query(ctx context.Context, into any, path godbus.ObjectPath, method string, args ...any) error {
	body, err := b.call(ctx, path, method, args...)
	if err != nil {
		return err
	}
	return godbus.Store(body, into)
}

// isTransient reports whether an error comes from the connection rather than from systemd.
func isTransient(err error) bool {
	if e, ok := errors.AsType[godbus.Error](err); ok {
		switch strings.TrimPrefix(e.Name, "org.freedesktop.DBus.Error.") {
		case "NoReply", "Disconnected", "Timeout", "TimedOut", "ServiceUnknown", "NameHasNoOwner":
			return true
		}
		return false
	}
	if _, ok := errors.AsType[net.Error](err); ok {
		return !errors.Is(err, os.ErrPermission)
	}
	return errors.Is(err, godbus.ErrClosed) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed)
}

// close closes the connection and waits for its goroutine.
func (b *bus) close() {
	b.cancel()
	b.wg.Wait()
}
