package vip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"paceline/resources/host/netinfo"
)

// neighborsOnly lets only ICMPv6 neighbour solicitations and advertisements pass, lest a busy interface drown them.
var neighborsOnly = []bpf.Instruction{
	bpf.LoadAbsolute{Off: 14 + 6, Size: 1},
	bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: 58, SkipTrue: 4},
	bpf.LoadAbsolute{Off: 14 + 40, Size: 1},
	bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmpNeighborSolicitation, SkipTrue: 1},
	bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: icmpNeighborAdvertisement, SkipTrue: 1},
	bpf.RetConstant{Val: frameMax},
	bpf.RetConstant{Val: 0},
}

// segment is an open door to the link on which an address lives.
type segment struct {
	conn *packet.Conn
	nic  string
	mac  net.HardwareAddr
	addr netip.Addr
	// ignored are the hardware addresses whose frames do not count: this machine's, and those of nodes that may have the address too.
	ignored []string
}

// ignoreOwnPorts ignores this machine's other ports on the same segment, since Linux answers ARP for an address on all of them.
func (s *segment) ignoreOwnPorts() error {
	nics, err := net.Interfaces()
	for _, nic := range nics {
		s.ignored = append(s.ignored, nic.HardwareAddr.String())
	}
	return err
}

func (s *segment) ignores(mac net.HardwareAddr) bool {
	return bytes.Equal(mac, s.mac) || slices.Contains(s.ignored, mac.String())
}

// speaks says whether addresses on a link are found by ARP or neighbour discovery at all.
func speaks(l netlink.Link) bool {
	a := l.Attrs()
	return len(a.HardwareAddr) == 6 && a.Flags&net.FlagLoopback == 0 && a.RawFlags&0x80 == 0 // IFF_NOARP
}

func openSegment(l netlink.Link, addr netip.Addr) (*segment, error) {
	protocol, cfg := etherARP, &packet.Config{}
	if addr.Is6() {
		filter, err := bpf.Assemble(neighborsOnly)
		if err != nil {
			return nil, fmt.Errorf("filter neighbor messages: %w", err)
		}
		protocol, cfg.Filter = etherIPv6, filter
	}
	a := l.Attrs()
	c, err := packet.Listen(&net.Interface{Index: a.Index, Name: a.Name, HardwareAddr: a.HardwareAddr, MTU: a.MTU}, packet.Raw, protocol, cfg)
	if err != nil {
		return nil, fmt.Errorf("open packet socket on %s: %w", a.Name, err)
	}
	return &segment{conn: c, nic: a.Name, mac: a.HardwareAddr, addr: addr}, nil
}

func (s *segment) send(frame []byte) error {
	_, err := s.conn.WriteTo(frame, &packet.Addr{HardwareAddr: net.HardwareAddr(frame[:6])})
	return err
}

// forwards says whether the kernel is a router on an interface (IPv6), as it says in advertisements of its own.
func forwards(nic string) bool {
	return cmp.Or(netinfo.Sysctl("ipv6/conf/"+nic+"/forwarding"), "0") != "0"
}

func (s *segment) announce() error {
	var errs []error
	for _, f := range announcement(s.mac, s.addr, forwards(s.nic)) {
		errs = append(errs, s.send(f))
	}
	return errors.Join(errs...)
}

// ask asks for the address several times within total, and returns who else has it; nil if nobody answered.
func (s *segment) ask(ctx context.Context, total time.Duration) (net.HardwareAddr, error) {
	end := time.Now().Add(total)
	for i := range probes {
		if err := s.send(question(s.mac, s.addr)); err != nil {
			return nil, fmt.Errorf("probe for %s: %w", s.addr, err)
		}
		mac, err := s.foreign(ctx, true, end.Add(-total*time.Duration(probes-1-i)/probes))
		if mac != nil || err != nil {
			return mac, err
		}
	}
	return nil, nil
}

// foreign waits until somebody else claims the address, or for the deadline (then nil). Who is only about to take it counts if
// wanting is true: then nobody has it yet, and both must step back.
func (s *segment) foreign(ctx context.Context, wanting bool, deadline time.Time) (owner net.HardwareAddr, err error) {
	_, err = s.listen(ctx, deadline, func(frame []byte) bool {
		if mac, owns, wants := claim(frame, s.addr); (owns || wants && wanting) && !s.ignores(mac) {
			owner = mac
		}
		return owner != nil
	})
	return owner, err
}

// listen reads the frames of other machines until done accepts one, or until the deadline, which may be zero.
func (s *segment) listen(ctx context.Context, deadline time.Time, done func(frame []byte) bool) (bool, error) {
	if err := s.conn.SetReadDeadline(deadline); err != nil {
		return false, err
	}
	undo := context.AfterFunc(ctx, func() { _ = s.conn.SetReadDeadline(time.Unix(1, 0)) })
	defer undo()
	b := make([]byte, frameMax)
	accepts := func(n int) bool { return n >= 14 && !s.ignores(b[6:12]) && done(b[:n]) }
	for {
		n, _, err := s.conn.ReadFrom(b)
		switch {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case errors.Is(err, os.ErrDeadlineExceeded):
			return s.drain(b, accepts)
		case err != nil:
			return false, fmt.Errorf("listen for duplicates of %s: %w", s.addr, err)
		case accepts(n):
			return true, nil
		}
	}
}

// drain reads the queued frames into b until one is accepted. A read after its deadline ignores the queue, so a stalled daemon would
// take an answer for silence.
func (s *segment) drain(b []byte, accepts func(n int) bool) (found bool, err error) {
	const maxQueued = 1024 // more than a default socket buffer holds; it bounds the time in a flood
	raw, err := s.conn.SyscallConn()
	if err != nil {
		return false, err
	}
	err = raw.Control(func(fd uintptr) {
		for i := 0; i < maxQueued && !found; i++ {
			n, _, empty := unix.Recvfrom(int(fd), b, unix.MSG_DONTWAIT)
			if empty != nil {
				return
			}
			found = accepts(n)
		}
	})
	return found, err
}
