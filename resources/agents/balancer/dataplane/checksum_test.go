package dataplane

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/nstest"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// on enables a boolean socket option.
var on = native(1)

func setOption(t *testing.T, c net.Conn, level, option int, value []byte) {
	t.Helper()
	var result error
	raw, err := c.(*net.UDPConn).SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { result = unix.SetsockoptString(int(fd), level, option, string(value)) })
	}
	if err = errors.Join(err, result); err != nil {
		t.Errorf("set socket option %d: %v", option, err)
	}
}

func sysctl(t *testing.T, h *nstest.Host, name, value string) {
	t.Helper()
	h.In(t, func() error { return os.WriteFile("/proc/sys/net/"+name, []byte(value+"\n"), 0o644) })
}

// A connection's first packet is rewritten and must still pass every checksum test, on each path that it can take. The kernel tracks
// checksums differently for each offload state, so the test goes through all of them.
func TestChecksums(t *testing.T) {
	every(t, func(t *testing.T, params map[string]string) {
		for _, hostRule := range []string{"none", "redirect", "forward"} {
			t.Run(hostRule, func(t *testing.T) {
				if hostRule != "none" {
					nstest.NeedRoot(t) // recent kernels allow no rewriting in a user namespace
				}
				f := newFarm(t, 3, with(params, "protocol", "both")) // two members, and the target of "forward"
				f.service.Ports = append(f.service.Ports, pool.Port{Protocol: pool.UDP, Port: 82, Target: 8082})
				servers := []string{f.addHostRule(t, 0, hostRule), f.addHostRule(t, 1, hostRule)}
				check := func(offload string) {
					for _, f.gate = range []bool{false, true} {
						if f.gate && f.service.NAT && f.service.Address.Is6() && !f.kernels[0].CanGate(f.service.Address) {
							t.Logf("%s: the gate is left out, because this kernel does not let rules keep the hop limit in a user namespace", offload)
							continue
						}
						for i, weights := range [][]int{{100, 0}, {0, 100}} {
							f.open(t, weights...)
							f.checkFirstPackets(t, fmt.Sprintf("%s, gate=%v, member %d", offload, f.gate, i+1), i, servers[i])
						}
					}
				}
				for _, h := range f.hosts {
					sysctl(t, h, "ipv4/icmp_ratemask", "0")
					sysctl(t, h, "ipv6/icmp/ratemask", "")
				}
				check("full offload")
				for _, h := range f.hosts {
					computeChecksums(t, h)
				}
				check("offload on the client only")
				computeChecksums(t, f.client)
				check("no offload")
				for _, h := range f.hosts[:2] {
					sysctl(t, h, "netfilter/nf_conntrack_checksum", "0")
				}
				check("no offload, no verification by conntrack")
			})
		}
	})
}

// addHostRule gives a member a NAT rule of its own for the service's ports, and returns the name of the server that then answers.
func (f *farm) addHostRule(t *testing.T, i int, kind string) string {
	t.Helper()
	const port = 9090
	h, to := f.hosts[i], i
	switch kind {
	case "none":
		return h.Name
	case "forward":
		to = 2
		forward(t, h)
	}
	server := *f.hosts[to]
	server.Name = fmt.Sprint(kind, i+1)
	serve(t, &server, pool.Service{Ports: []pool.Port{{Protocol: pool.TCP, Target: uint16(port + i)}, {Protocol: pool.UDP, Target: uint16(port + i)}}})
	h.In(t, func() error {
		return f.kernels[i].change(nftables.Table{Name: "host", Family: familyOf(f.service.Address)}, &contents{write: func(s *script) {
			for _, hook := range []*nftables.ChainHook{nftables.ChainHookPrerouting, nftables.ChainHookOutput} {
				c := s.hook(fmt.Sprint("nat", *hook), nftables.ChainTypeNAT, hook, *nftables.ChainPriorityNATDest)
				for _, p := range f.service.Ports[:len(f.service.Ports)-1] {
					s.rule(c, part{s.destination(), is(f.address(i).AsSlice())}, portIn(transport(2, 2, r0), p.Backend()), s.dnat(f.address(to), uint16(port+i)))
				}
			}
			s.rule(s.hook("masquerade", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, *nftables.ChainPriorityNATSource),
				part{s.destination(), is(f.address(2).AsSlice()), &expr.Masq{}})
		}})
	})
	return server.Name
}

// checkFirstPackets opens flows of every kind to a member, and stops the test after reporting those that do not reach the server.
func (f *farm) checkFirstPackets(t *testing.T, setting string, member int, server string) {
	t.Helper()
	type flow struct {
		name    string
		conn    net.Conn
		payload []byte
		want    string
	}
	var flows []flow
	for port, target := range map[int]uint16{80: 8080, 81: 81} {
		add := func(name string, size int) flow {
			flows = append(flows, flow{fmt.Sprintf("%d bytes%s to port %d", size, name, port), f.senders(t, 1, port)[0], make([]byte, size), server})
			return flows[len(flows)-1]
		}
		// Linux verifies a short datagram at once, and trusts an earlier sum for a longer one. The longest is fragmented.
		for _, size := range []int{10, 501, 4000} {
			add("", size)
			if c := add(" without a checksum", size).conn; f.service.Address.Is4() {
				setOption(t, c, unix.SOL_SOCKET, unix.SO_NO_CHECK, on)
			} else {
				setOption(t, c, unix.SOL_UDP, unix.UDP_NO_CHECK6_TX, on)
			}
		}
		for _, to := range []netip.AddrPort{netip.AddrPortFrom(f.service.Address, uint16(port)), netip.AddrPortFrom(f.address(member), target)} {
			zero := add(fmt.Sprint(" with checksum zero for ", to), 500)
			cancelChecksum(zero.payload, zero.conn.LocalAddr().(*net.UDPAddr).AddrPort(), to)
		}
		if f.service.Address.Is6() {
			setOption(t, add(" after an extension header", 500).conn, unix.SOL_IPV6, unix.IPV6_DSTOPTS, []byte{0, 0, 1, 4, 0, 0, 0, 0})
			setOption(t, add(" with the highest hop limit", 500).conn, unix.SOL_IPV6, unix.IPV6_UNICAST_HOPS, native(255))
		}
		masqueraded := *f
		masqueraded.service.NAT = true // keeps dial from comparing the address that the server sees
		if c, err := masqueraded.dial(t, port); err != nil || c.with != server {
			t.Errorf("%s: a connection to port %d reached %q instead of %s: %v", setting, port, c.with, server, err)
		}
	}
	flows = append(flows, flow{"500 bytes to a port without a server", f.senders(t, 1, 82)[0], make([]byte, 500), "an ICMP error"})
	for _, turn := range []string{"first", "second"} {
		results := make(chan error)
		for _, flow := range flows {
			_ = flow.conn.SetDeadline(time.Now().Add(patience))
			_, err := flow.conn.Write(flow.payload)
			go func() {
				b, n := make([]byte, 100), 0
				if err == nil {
					n, err = flow.conn.Read(b)
				}
				got, _, _ := strings.Cut(string(b[:n]), " ")
				if errors.Is(err, unix.ECONNREFUSED) {
					got = "an ICMP error"
				}
				if got == flow.want {
					results <- nil
				} else {
					results <- fmt.Errorf("%s datagram of %s: got %q, want %s: %v", turn, flow.name, got, flow.want, err)
				}
			}()
		}
		for range flows {
			if err := <-results; err != nil {
				t.Errorf("%s: %v", setting, err)
			}
		}
	}
	for _, h := range append([]*nstest.Host{f.client}, f.hosts...) { // a retransmission hides the loss of a SYN
		h.In(t, func() error {
			if n, err := tcpChecksumErrors(); n != "0" {
				t.Errorf("%s: %s counts %q TCP checksum errors: %v", setting, h.Name, n, err)
			}
			return nil
		})
	}
	if t.Failed() {
		t.FailNow()
	}
}

// cancelChecksum changes a payload of zeros so that the datagram's checksum computes to zero, which UDP must send as 0xffff.
func cancelChecksum(payload []byte, from, to netip.AddrPort) {
	const udpHeader = 8
	sum := pool.UDP + 2*(udpHeader+len(payload)) + int(from.Port()) + int(to.Port())
	for word := range slices.Chunk(slices.Concat(from.Addr().Unmap().AsSlice(), to.Addr().AsSlice()), 2) {
		sum += int(bigEndian.Uint16(word))
	}
	bigEndian.PutUint16(payload, uint16(0xffff-sum%0xffff))
}

// tcpChecksumErrors returns the counter InCsumErrors of the thread's namespace. It covers both IP versions.
func tcpChecksumErrors() (string, error) {
	text, err := os.ReadFile("/proc/thread-self/net/snmp")
	_, rest, _ := strings.Cut(string(text), "\nTcp:")
	names, rest, _ := strings.Cut(rest, "\nTcp:")
	if i := slices.Index(strings.Fields(names), "InCsumErrors"); i >= 0 {
		return strings.Fields(rest)[i], nil
	}
	return "", err
}
