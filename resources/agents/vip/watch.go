package vip

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"sync"
	"time"

	socket "github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/host/netinfo"
)

// events is the one netlink subscription that all watched addresses share. It lives while somebody listens.
type events struct {
	mu        sync.Mutex
	listeners map[*func(event)]bool
	conn      *socket.Conn
}

// event is a change of an address or of a link.
type event struct {
	index int // of the link
	gone  bool
	addr  netip.Addr
	link  netlink.Link
	fault error // events may have been lost: look again
}

// listen subscribes f, which must not block, until the returned function is called.
func (e *events) listen(f func(event)) (func(), error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.listeners) == 0 {
		conn, err := socket.Dial(unix.NETLINK_ROUTE, &socket.Config{Groups: unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR})
		if err != nil {
			return nil, fmt.Errorf("subscribe to address and link events: %w", err)
		}
		_ = conn.SetReadBuffer(eventBuffer) // an overflow is reported as a fault
		e.conn, e.listeners = conn, map[*func(event)]bool{}
		go e.receive(conn)
	}
	e.listeners[&f] = true
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if delete(e.listeners, &f); len(e.listeners) == 0 {
			_, e.conn = e.conn.Close(), nil
		}
	}, nil
}

// receive passes on the events of a socket until it is closed.
func (e *events) receive(conn *socket.Conn) {
	for {
		messages, err := conn.Receive()
		for _, m := range messages {
			e.tell(conn, parseEvent(m))
		}
		if err != nil {
			if time.Sleep(errorPause); !e.tell(conn, event{fault: err}) {
				return
			}
		}
	}
}

// parseEvent reads a message from the kernel. Those about links and about addresses have the index in the same place.
func parseEvent(m socket.Message) (ev event) {
	kind := m.Header.Type
	ev.index, ev.gone = int(binary.NativeEndian.Uint32(m.Data[4:])), kind == unix.RTM_DELLINK || kind == unix.RTM_DELADDR
	if kind == unix.RTM_NEWLINK || kind == unix.RTM_DELLINK {
		ev.link, ev.fault = netlink.LinkDeserialize(nil, m.Data)
		return ev
	}
	var list []socket.Attribute
	list, ev.fault = socket.UnmarshalAttributes(m.Data[unix.SizeofIfAddrmsg:])
	for _, a := range list {
		if a.Type == unix.IFA_LOCAL || a.Type == unix.IFA_ADDRESS && !ev.addr.IsValid() {
			ev.addr = netinfo.Addr(a.Data)
		}
	}
	return ev
}

// tell returns false if the socket has been closed.
func (e *events) tell(from *socket.Conn, ev event) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if from != e.conn {
		return false
	}
	for f := range e.listeners {
		(*f)(ev)
	}
	return true
}

// Watch calls changed when the address is removed, or its link goes down or away.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	s, res := read(req)
	if res.Code != resources.OK {
		return fmt.Errorf("watch address: %s", res.Reason)
	}
	var mu sync.Mutex
	index := 0 // of the interface that has the address; 0: none has
	var name string
	// look finds the interface and says what is wrong now. mu is held.
	look := func() string {
		index = 0
		if have, _, err := r.find(req.Resource, s); err == nil && len(have) > 0 {
			if l, err := netlink.LinkByIndex(have[0].LinkIndex); err == nil {
				index, name = l.Attrs().Index, l.Attrs().Name
				return down(l)
			}
		}
		return fmt.Sprintf("%s is not on any interface", s.ip)
	}
	undo, err := r.events.listen(func(ev event) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case ev.fault != nil:
			_ = look()
			changed(fmt.Sprintf("events for %s may have been lost: %v", s.ip, ev.fault))
		case ev.addr == s.ip:
			if !ev.gone {
				if why := look(); why != "" {
					changed(why)
				}
			} else if index == 0 || ev.index == index { // another VRF may have the same address
				on := name
				if l, err := netlink.LinkByIndex(ev.index); err == nil {
					on = l.Attrs().Name
				}
				changed(fmt.Sprintf("%s was removed from %s", s.ip, on))
				index = 0
			}
		case ev.link != nil && ev.index == index:
			if ev.gone {
				changed(fmt.Sprintf("interface %s has disappeared", name))
			} else if why := down(ev.link); why != "" {
				changed(why)
			}
		}
	})
	if err != nil {
		return err
	}
	defer undo()
	mu.Lock()
	why := look()
	mu.Unlock()
	if why != "" {
		changed(why)
	}
	<-ctx.Done()
	return ctx.Err()
}
