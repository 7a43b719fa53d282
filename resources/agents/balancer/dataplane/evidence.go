package dataplane

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// evidenceTime is how long the kernel remembers what happened to clients.
const evidenceTime = time.Minute

// The sets that hold the evidence.
const (
	askedName    = "ports-asked"    // backend number and port: a client sent a SYN
	answeredName = "ports-answered" // the same: a client acknowledged the reply to such a SYN
	enteredName  = "assigned"       // backend number: a connection was translated to it
	leftName     = "left"           // backend address: such a connection passed the forward chain
)

// witness records whether the clients of watched members complete their handshakes. It adds no rule while none is watched.
func (s *script) witness(c *nftables.Chain, h Holder) {
	if len(h.Watched) == 0 {
		return
	}
	_, connection := s.types()
	key := nftables.MustConcatSetType(nftables.TypeMark, nftables.TypeInetService)
	asked := s.dynamic(&nftables.Set{Name: askedName, KeyType: key})
	answered := s.dynamic(&nftables.Set{Name: answeredName, KeyType: key})
	opening := s.dynamic(&nftables.Set{Name: "flows-opening", KeyType: connection})
	load := s.flowKey()
	backend := part{mark(r0), transport(2, 2, r0+1)}
	w := s.chain("witness")
	s.rule(w, flags(syn|ack, expr.CmpOpEq, syn), load, part{record(opening, closing)}, backend, part{record(asked, evidenceTime)})
	s.rule(w, flags(syn|rst|ack, expr.CmpOpEq, ack), load, part{in(opening, false)}, backend, part{record(answered, evidenceTime)})
	numbers := numbersOf(h.Members)
	for _, a := range h.Watched {
		if n, known := numbers[netip.AddrPortFrom(a, 0)]; known {
			s.rule(c, marked(n), call(w))
		}
	}
}

// Evidence is what happened to clients within the last minute.
type Evidence struct {
	// Asked and Answered list watched members, with the port that clients connect to.
	Asked, Answered []netip.AddrPort
	// Dropped lists the backends, with NAT, to which this node has forwarded none of the connections that it translated.
	Dropped []netip.Addr
}

// Evidence reads what the holder's rules have recorded.
func (k *Kernel) Evidence(h Holder) (e Evidence, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	keys := func(name string) (out [][]byte) {
		if err != nil {
			return nil
		}
		var all []nftables.SetElement
		if _, all, err = k.elements(h, name); err != nil {
			err = fmt.Errorf("read set %s of %s: %w", name, h.Balancer, err)
		}
		for _, x := range all {
			out = append(out, x.Key)
		}
		return out
	}
	backends := map[uint32]netip.Addr{}
	for at, n := range numbersOf(h.Members) {
		backends[n] = at.Addr()
	}
	if h.Service.NAT {
		entered, left := keys(enteredName), keys(leftName)
		for _, key := range entered {
			if a, ok := backends[binary.NativeEndian.Uint32(key)]; ok && !slices.ContainsFunc(left, func(l []byte) bool { return slices.Equal(l, a.AsSlice()) }) {
				e.Dropped = append(e.Dropped, a)
			}
		}
		return e, err
	}
	if len(h.Watched) == 0 {
		return e, nil
	}
	endpoints := func(name string) (out []netip.AddrPort) {
		for _, key := range keys(name) {
			if len(key) >= 6 {
				out = append(out, netip.AddrPortFrom(backends[binary.NativeEndian.Uint32(key)], bigEndian.Uint16(key[4:])))
			}
		}
		return out
	}
	e.Asked, e.Answered = endpoints(askedName), endpoints(answeredName)
	return e, err
}
