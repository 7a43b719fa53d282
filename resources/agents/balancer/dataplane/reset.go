package dataplane

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"paceline/resources/agents/balancer/pool"
)

// expiryMargin: an entry that expires sooner is not deleted, since it might vanish first and fail the transaction.
const expiryMargin = 2 * time.Second

// ResetLost resets the connections of backends that have left the pool, and returns their number. It deletes each entry and provokes an ACK
// from the client, which the new backend answers with a reset. A client that waits for a reply would otherwise hang forever. Only
// connections to the balancer's own address are touched.
func (k *Kernel) ResetLost(h Holder) (int, error) {
	forget := k.forgetLost
	if h.Service.NAT {
		forget = untrackLost
	}
	cut := 0
	for range maxDumps {
		lost, err := forget(h)
		if err != nil {
			return cut, fmt.Errorf("close connections to lost backends of %s: %w", h.Balancer, explain(err))
		}
		if len(lost) == 0 {
			break
		}
		cut += len(lost)
		if err := provoke(h.Service.Address, lost); err != nil {
			return cut, err
		}
	}
	return cut, nil
}

// maxDumps bounds the reads of the connection map. A dump can miss entries while connections come and go, so it is repeated until it shows
// no lost connection.
const maxDumps = 5

// forgetLost deletes the entries of lost backends that one dump shows, and returns their TCP flows.
func (k *Kernel) forgetLost(h Holder) ([]flow, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	set, all, err := k.elements(h, flowsName)
	if err != nil {
		return nil, err
	}
	lost := lostOf(all, numbersOf(h.Members))
	var flows []flow
	for some := range slices.Chunk(lost, elementsPerMessage) {
		forgotten, err := k.forget(set, some)
		if err != nil {
			k.close()
			return nil, err
		}
		for _, e := range forgotten {
			if f, ok := readFlow(e.Key, h.Service.Address.Is4()); ok && f.protocol == pool.TCP {
				flows = append(flows, f)
			}
		}
	}
	return flows, nil
}

// lostOf returns the entries whose backend is not in numbers, without the duplicates that a dump of a growing map contains.
func lostOf(all []nftables.SetElement, numbers map[netip.AddrPort]uint32) []nftables.SetElement {
	known := map[uint32]bool{}
	for _, n := range numbers {
		known[n] = true
	}
	var lost []nftables.SetElement
	for _, e := range all {
		if len(e.Val) < 4 || known[binary.NativeEndian.Uint32(e.Val)] || e.Expires != 0 && e.Expires < expiryMargin {
			continue
		}
		lost = append(lost, nftables.SetElement{Key: e.Key, Val: e.Val})
	}
	return unique(lost)
}

// forget deletes elements and returns those that existed. An expired one fails the whole transaction; then each half is tried.
func (k *Kernel) forget(set *nftables.Set, some []nftables.SetElement) ([]nftables.SetElement, error) {
	err := k.conn.SetDeleteElements(set, some)
	if err == nil {
		err = k.conn.Flush()
	}
	switch {
	case err == nil:
		return some, nil
	case !errors.Is(err, unix.ENOENT):
		return nil, err
	case len(some) == 1:
		return nil, nil
	}
	first, err := k.forget(set, some[:len(some)/2])
	if err != nil {
		return nil, err
	}
	second, err := k.forget(set, some[len(some)/2:])
	return slices.Concat(first, second), err
}

// flow is an entry of the connection map.
type flow struct {
	client   netip.Addr
	protocol uint8
	from, to uint16 // ports
}

// readFlow parses a key of the connection map (see script.flowKey). Each part is padded to whole registers.
func readFlow(key []byte, four bool) (flow, bool) {
	n := 16
	if four {
		n = 4
	}
	if len(key) < n+12 {
		return flow{}, false
	}
	client, _ := netip.AddrFromSlice(key[12 : 12+n])
	return flow{client, key[0], bigEndian.Uint16(key[4:]), bigEndian.Uint16(key[8:])}, true
}

// provoke sends each client a bare ACK with wrong sequence numbers. The client replies with the right ones (RFC 9293, 3.10.7.4).
func provoke(address netip.Addr, clients []flow) error {
	conn, err := (&net.ListenConfig{Control: untracked}).ListenPacket(context.Background(), "ip:tcp", address.String())
	if err != nil {
		return fmt.Errorf("notify clients of a lost backend: %w", err)
	}
	defer func() { _ = conn.Close() }()
	var errs []error
	for _, f := range clients {
		bare := segment{from: netip.AddrPortFrom(address, f.to), to: netip.AddrPortFrom(f.client, f.from), seq: 1, ack: 1, flags: ack}
		if _, err := conn.WriteTo(bare.tcp(), &net.IPAddr{IP: f.client.AsSlice()}); err != nil && len(errs) < 3 {
			errs = append(errs, fmt.Errorf("notify %s of its lost backend: %w", f.client, err))
		}
	}
	return errors.Join(errs...)
}

// untracked tags the packets of a socket.
func untracked(_, _ string, raw syscall.RawConn) error {
	var set error
	err := raw.Control(func(fd uintptr) { set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PRIORITY, tagUntracked) })
	return errors.Join(err, set)
}
