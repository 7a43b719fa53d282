package dataplane

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/netinfo"
)

// Probe is a TCP handshake that is never completed, so the server sees no connection.
type Probe struct {
	From netip.Addr     // the source address; by default that of the route
	To   netip.AddrPort // the destination in the packet
	Via  netip.Addr     // if set, the packet goes to this neighbour as the holder forwards a client's, and the reply must come from To
}

// Reply is the result of a Probe.
type Reply int

// The replies.
const (
	Silent Reply = iota
	Accepted
	Refused
	Blocked // this node's output rules dropped the probe
)

// probePorts are the source ports of probes, above the default range of ephemeral ports.
var probePorts = pool.Port{Protocol: pool.TCP, Port: 61000, Last: 65535}

// SendProbes sends probes of one IP version at once, and waits for their replies. It captures them on the interfaces, because a reply from
// the virtual IP reaches no socket on the node that holds that address.
func SendProbes(ctx context.Context, probes []Probe, timeout time.Duration) ([]Reply, error) {
	if len(probes) == 0 {
		return nil, nil
	}
	round := rand.Uint32() &^ 0xffff // the low bits of a sequence number identify the probe
	p, err := openProber(probes[0].To.Addr(), round)
	if err != nil {
		return nil, fmt.Errorf("open sockets to probe backends: %w", err)
	}
	defer p.close()
	replies, pending := make([]Reply, len(probes)), map[uint32]int{}
	sent := make([]segment, len(probes))
	for i, probe := range probes {
		from := cmp.Or(probe.From, netinfo.Addr(netinfo.Route(probe.nextHop()).Src))
		if !from.IsValid() {
			continue // no route
		}
		port := probePorts.Port + rand.N(probePorts.Last-probePorts.Port)
		sent[i] = segment{from: netip.AddrPortFrom(from, port), to: probe.To, seq: round | uint32(i), flags: syn}
		switch err := p.send(probe, sent[i]); {
		case errors.Is(err, unix.EPERM):
			replies[i] = Blocked
		case err == nil:
			pending[sent[i].seq+1] = i
		}
	}
	for end := time.Now().Add(timeout); len(pending) > 0 && ctx.Err() == nil; {
		late := time.Now().After(end) // even then, read what has arrived
		got, ok := p.receive(late)
		if !ok && late {
			break
		}
		i, known := pending[got.ack]
		if !ok || !known || probes[i].Via.IsValid() && got.from != probes[i].To {
			continue
		}
		switch got.flags & (syn | rst | ack) {
		case syn | ack:
			replies[i] = Accepted
			sent[i].seq, sent[i].flags = got.ack, rst
			_ = p.send(probes[i], sent[i]) // otherwise the half-open connection times out
		case rst | ack:
			replies[i] = Refused
		default:
			continue
		}
		delete(pending, got.ack)
	}
	return replies, ctx.Err()
}

func (p Probe) nextHop() netip.Addr { return cmp.Or(p.Via, p.To.Addr()) }

// prober is a raw socket that sends, and a packet socket that captures the replies of one round.
type prober struct{ raw, capture int }

func openProber(family netip.Addr, round uint32) (p prober, err error) {
	header := unix.SockFilter{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH}
	if family.Is6() {
		header = unix.SockFilter{Code: unix.BPF_LDX | unix.BPF_IMM, K: ipv6Header}
	}
	if p.raw, err = unix.Socket(netinfo.Family(family), unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW); err != nil {
		return p, err
	}
	if p.capture, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0); err != nil {
		_ = unix.Close(p.raw)
		return p, err
	}
	filter := []unix.SockFilter{
		header,
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_IND, K: 8}, // the high bits of the acknowledgement number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: round >> 16, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: captureLength},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	// Best effort: the first saves work, and the default buffers hold the packets of about a hundred probes.
	_ = unix.SetsockoptInt(p.capture, unix.SOL_PACKET, unix.PACKET_IGNORE_OUTGOING, 1)
	_ = unix.SetsockoptInt(p.raw, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, socketBuffer)
	_ = unix.SetsockoptInt(p.capture, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, socketBuffer)
	err = unix.SetsockoptSockFprog(p.capture, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	if err == nil { // only ETH_P_ALL sees a packet before a bridge has passed it through netfilter
		err = unix.Bind(p.capture, &unix.SockaddrLinklayer{Protocol: binary.NativeEndian.Uint16(bigEndian.AppendUint16(nil, unix.ETH_P_ALL))})
	}
	if err != nil {
		p.close()
	}
	return p, err
}

// captureLength covers the IP and TCP headers.
const captureLength = 128

func (p prober) close() {
	_ = unix.Close(p.capture)
	_ = unix.Close(p.raw)
}

// send routes the packet by the socket address, whatever its own destination is.
func (p prober) send(probe Probe, s segment) error {
	tag := 0
	if probe.Via.IsValid() {
		tag = tagUntracked
	}
	if err := unix.SetsockoptInt(p.raw, unix.SOL_SOCKET, unix.SO_PRIORITY, tag); err != nil {
		return err
	}
	hop := probe.nextHop()
	if hop.Is4() {
		return unix.Sendto(p.raw, s.packet(), 0, &unix.SockaddrInet4{Addr: hop.As4()})
	}
	return unix.Sendto(p.raw, s.packet(), 0, &unix.SockaddrInet6{Addr: hop.As16()})
}

// receive returns a captured segment. Unless late is set, it waits a moment for one.
func (p prober) receive(late bool) (segment, bool) {
	if !late {
		const milliseconds = 50
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(p.capture), Events: unix.POLLIN}}, milliseconds) // the read tells the result
	}
	b := make([]byte, captureLength)
	for {
		n, err := unix.Read(p.capture, b)
		if err != nil {
			return segment{}, false
		}
		if s, ok := parseSegment(b[:n]); ok {
			return s, true
		}
	}
}
