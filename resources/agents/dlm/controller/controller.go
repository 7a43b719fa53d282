// Package controller is the process that drives the kernel's DLM on one node.
//
// It is separate from the daemon because the kernel stops every lockspace when its control program exits, and delivers each event and lock
// request only once. So the controller has all state, and the daemon only relays its connection to the coordinator.
// It keeps its release until the resource is restarted.
package controller

import (
	"bufio"
	"encoding/json"
	"errors"
	"net"
	"reflect"
	"sync"
	"time"

	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/agents/dlm/plock"
	"paceline/resources/host/watch"
)

// The daemon begins each connection to the controller's socket with one of these lines.
const (
	linkLine  = "link\n"  // the rest is relayed to and from the coordinator
	watchLine = "watch\n" // answered by the status, now and after each change
	exitLine  = "exit\n"  // answered by the status if a lockspace is left; otherwise the controller ends
)

// Machine is the kernel, with what it tells the controller. The Next methods fail after Close.
type Machine interface {
	lockspace.Kernel
	// NextEvent waits until a process joins or leaves a lockspace. A leave without a clean journal is an error.
	NextEvent() (space string, online bool, err error)
	// NextCall waits for a request for a POSIX lock. id is that of its lockspace, whose name the call lacks.
	NextCall() (id uint32, call plock.Call, err error)
	// Unresponsive returns the peers that do not acknowledge the kernel's traffic.
	Unresponsive() lockspace.Attempts
	Close() error
}

type controller struct {
	machine  Machine
	listener net.Listener

	mu       sync.Mutex
	node     *lockspace.Node
	link     *Stream[lockspace.Up, lockspace.Down]
	tick     *time.Timer
	status   lockspace.Status
	changed  watch.Signal
	ended    bool
	closeErr error
}

// Serve runs a controller until it is told to exit. It closes the listener and the machine.
func Serve(l net.Listener, token string, m Machine) error {
	c := &controller{machine: m, listener: l, node: lockspace.NewNode(token, m)}
	c.step(c.node.Tick)
	var wg sync.WaitGroup
	wg.Go(c.readEvents)
	wg.Go(c.readCalls)
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			break
		} else if err != nil {
			time.Sleep(time.Second) // out of memory or descriptors: exiting would stop the lockspaces
			continue
		}
		wg.Go(func() { c.serve(conn) })
	}
	wg.Wait()
	return c.closeErr
}

// exit ends the controller unless it has a lockspace. The kernel is cleaned up when it returns, so a successor may start.
func (c *controller) exit() (st lockspace.Status, exited bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || !c.node.Idle() {
		return c.status, c.ended
	}
	c.ended, c.closeErr = true, errors.Join(c.machine.Close(), c.listener.Close())
	if c.link != nil {
		c.link.Close()
	}
	c.changed.Notify()
	return c.status, true
}

// step hands an event to the node, and passes on what follows from it.
func (c *controller) step(event func(now time.Time)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	now := time.Now()
	event(now)
	for _, m := range c.node.Drain() {
		if c.link != nil {
			c.link.Send(m)
		}
	}
	if st := c.node.Status(); !reflect.DeepEqual(st, c.status) {
		c.status = st
		c.changed.Notify()
	}
	if wait := c.node.NextTick(now); wait > 0 && c.tick == nil {
		c.tick = time.AfterFunc(wait, func() {
			c.step(func(now time.Time) {
				c.tick = nil
				c.node.Tick(now)
			})
		})
	}
}

func (c *controller) fail(err error) {
	c.step(func(now time.Time) {
		c.node.Fail(err)
		c.node.Tick(now)
	})
}

func (c *controller) readEvents() {
	for {
		space, online, err := c.machine.NextEvent()
		switch {
		case err != nil:
			c.fail(err)
			return
		case online:
			c.step(func(now time.Time) { c.node.Online(now, space) })
		default:
			c.step(func(now time.Time) { c.node.Offline(now, space) })
		}
	}
}

// readCalls reads a call only when the one before is handled. Otherwise the kernel could take the answer to an interrupted call for that to
// its repetition.
func (c *controller) readCalls() {
	for {
		id, call, err := c.machine.NextCall()
		if err != nil {
			c.fail(err)
			return
		}
		c.step(func(time.Time) {
			var known bool
			if call.Lock.Space, known = c.node.SpaceByID(id); !known && call.Kind != plock.Close {
				call.Kind = plock.Invalid
			}
			c.node.Call(call)
		})
	}
}

func (c *controller) serve(conn net.Conn) {
	defer conn.Close()
	r := bufio.NewReader(conn)
	switch line, _ := r.ReadString('\n'); line { // after an error it lacks its newline
	case linkLine:
		c.serveLink(NewStream[lockspace.Up, lockspace.Down](conn, r))
	case watchLine:
		c.serveWatch(conn, r)
	case exitLine:
		if st, exited := c.exit(); !exited {
			_ = json.NewEncoder(conn).Encode(st) // the daemon may have given up
		}
	}
}

func (c *controller) serveLink(link *Stream[lockspace.Up, lockspace.Down]) {
	defer link.Close()
	current := false
	c.step(func(now time.Time) {
		if c.link != nil {
			c.link.Close()
		}
		c.link, current = link, true
		c.node.Connected(now)
	})
	for current {
		m, err := link.Receive()
		if m.Survey != 0 { // a busy server has long tables, and locks must not wait for them
			go func() {
				link.Send(lockspace.Up{Paths: &lockspace.Paths{Survey: m.Survey, Unanswered: c.machine.Unresponsive()}})
			}()
		}
		current = false
		c.step(func(now time.Time) {
			if c.link != link {
				return
			}
			if current = err == nil && c.node.Receive(now, m) == nil; !current {
				c.link = nil
				c.node.Disconnected(now)
			}
		})
	}
}

func (c *controller) serveWatch(conn net.Conn, r *bufio.Reader) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		_, _ = r.ReadByte() // the daemon sends nothing more
	}()
	for out := json.NewEncoder(conn); ; {
		c.mu.Lock()
		st, changed, ended := c.status, c.changed.Next(), c.ended
		c.mu.Unlock()
		if ended || out.Encode(st) != nil {
			return
		}
		select {
		case <-changed:
		case <-closed:
			return
		}
	}
}
