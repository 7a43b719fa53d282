package dataplane

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) { os.Exit(nstest.Main(m)) }

// farm is a balanced service: the last host is the client, the others serve.
type farm struct {
	hosts   []*nstest.Host
	client  *nstest.Host
	service pool.Service
	kernels []*Kernel
	held    Holder // by the last hold
	gate    bool   // use the gate even if no firewall needs it
}

func newFarm(t *testing.T, members int, params map[string]string) *farm {
	hosts := nstest.Hosts(t, members+1)
	s, err := pool.ReadService(params)
	if err != nil {
		t.Fatal(err)
	}
	f := &farm{hosts: hosts[:members], client: hosts[members], service: s}
	for _, h := range f.hosts {
		k := &Kernel{}
		t.Cleanup(k.Close)
		f.kernels = append(f.kernels, k)
		serve(t, h, s)
	}
	return f
}

// serve answers every connection and datagram with the host's name and the client's address, and then says what it hears.
func serve(t *testing.T, h *nstest.Host, s pool.Service) {
	h.In(t, func() error {
		for _, p := range s.Ports {
			at := fmt.Sprintf(":%d", p.Target)
			if p.Protocol == pool.UDP {
				c, err := net.ListenPacket("udp", at)
				if err != nil {
					return err
				}
				t.Cleanup(func() { c.Close() })
				setOption(t, c.(*net.UDPConn), unix.SOL_UDP, unix.UDP_NO_CHECK6_RX, on)
				go func() {
					b := make([]byte, 1<<16)
					for {
						n, from, err := c.ReadFrom(b)
						if err != nil {
							return
						}
						_, _ = c.WriteTo(fmt.Appendf(nil, "%s %s %d", h.Name, from, n), from)
					}
				}()
				continue
			}
			l, err := net.Listen("tcp", at)
			if err != nil {
				return err
			}
			t.Cleanup(func() { l.Close() })
			go func() {
				for {
					c, err := l.Accept()
					if err != nil {
						return
					}
					go func() {
						defer c.Close()
						fmt.Fprintf(c, "%s %s\n", h.Name, c.RemoteAddr())
						_, _ = io.Copy(c, c)
					}()
				}
			}()
		}
		return nil
	})
}

func (f *farm) address(i int) netip.Addr {
	ip := f.hosts[i].IP6
	if f.service.Address.Is4() {
		ip = f.hosts[i].IP.To4()
	}
	a, _ := netip.AddrFromSlice(ip)
	return a
}

func (f *farm) members(weights ...int) []pool.Member {
	var out []pool.Member
	for i, w := range weights {
		out = append(out, pool.Member{Node: f.hosts[i].Name, Address: f.address(i), MAC: [6]byte{2, 0x66, 0, 0, 0, byte(i + 1)}, Weight: w})
	}
	return out
}

// hold makes a host the holder of the address.
func (f *farm) hold(t *testing.T, i int, members []pool.Member) {
	t.Helper()
	f.hosts[i].In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		h := Holder{Balancer: "front", Service: f.service, Link: l.Attrs().Index, Members: members, Nodes: []string{"host1", "host2", "host3"}}
		for _, m := range members {
			if m.Address == f.address(i) {
				h.Self = m.Address
			}
		}
		if h.Gate, err = NeedsGate(f.service.Address); err != nil {
			return err
		}
		h.Gate = h.Gate || f.gate
		f.held = h
		if err := f.kernels[i].SetHolder(h); err != nil {
			return err
		}
		a := &netlink.Addr{IPNet: &net.IPNet{IP: f.service.Address.AsSlice(), Mask: net.CIDRMask(f.service.Address.BitLen(), f.service.Address.BitLen())}, Flags: 0x02}
		if f.service.Address.Is6() {
			a.ValidLft = math.MaxInt32 // and deprecated, as the vip agent adds it
		}
		return netlink.AddrReplace(l, a)
	})
}

func (f *farm) join(t *testing.T, i int, draining ...netip.Addr) {
	t.Helper()
	f.hosts[i].In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		gate, err := NeedsGate(f.service.Address)
		if err != nil {
			return err
		}
		return f.kernels[i].SetMember(Member{Balancer: "front", Service: f.service, Link: l.Attrs().Index, Self: f.address(i), Draining: draining, Gate: gate || f.gate})
	})
}

// talk is a connection, and who answered it.
type talk struct {
	net.Conn
	in   *bufio.Reader
	with string
}

func (f *farm) dial(t *testing.T, port int) (c talk, err error) {
	f.client.In(t, func() error {
		c.Conn, err = net.DialTimeout("tcp", netip.AddrPortFrom(f.service.Address, uint16(port)).String(), 3*time.Second)
		return nil
	})
	if err != nil {
		return c, err
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(10 * time.Second))
	c.in = bufio.NewReader(c)
	line, err := c.in.ReadString('\n')
	if err != nil {
		return c, err
	}
	who, from, _ := strings.Cut(strings.TrimSpace(line), " ")
	if from != c.LocalAddr().String() && !f.service.NAT {
		t.Errorf("%s sees the client as %s, not as %s", who, from, c.LocalAddr())
	}
	c.with = who
	return c, nil
}

// lives says whether the same member still answers.
func (c talk) lives() error {
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(c, "still there"); err != nil {
		return err
	}
	_, err := c.in.ReadString('\n')
	return err
}

func (f *farm) dials(t *testing.T, n, port int) (all []talk, by map[string]int) {
	t.Helper()
	by = map[string]int{}
	for range n {
		c, err := f.dial(t, port)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
		by[c.with]++
	}
	return all, by
}

var ways = map[string]map[string]string{
	"IPv4":     {"ip": "10.66.0.100", "ports": "80:8080 81"},
	"IPv6":     {"ip": "fd66::100", "ports": "80:8080 81"},
	"IPv4 NAT": {"ip": "10.66.0.100", "ports": "80:8080 81", "way": "nat"},
	"IPv6 NAT": {"ip": "fd66::100", "ports": "80:8080 81", "way": "nat"},
}

// Connections spread over all members, the holder among them, and stay where they are whatever becomes of the pool.
func TestSpread(t *testing.T) {
	for name, params := range ways {
		t.Run(name, func(t *testing.T) {
			f := newFarm(t, 3, params)
			if f.service.NAT {
				forward(t, f.hosts[0])
			}
			for i := range f.hosts {
				f.join(t, i)
			}
			f.hold(t, 0, f.members(100, 100, 100))
			all, by := f.dials(t, 60, 80)
			if len(by) != 3 {
				t.Errorf("connections went to %v", by)
			}
			f.hold(t, 0, f.members(100, 0, 100))
			_, by = f.dials(t, 30, 81)
			if by["host2"] != 0 || len(by) != 2 {
				t.Errorf("without host2 connections went to %v", by)
			}
			for _, c := range all {
				if err := c.lives(); err != nil {
					t.Errorf("a connection with %s ended: %v", c.with, err)
				}
			}
			list(t, f.hosts[0])
		})
	}
}

func forward(t *testing.T, h *nstest.Host) {
	h.In(t, func() error {
		for _, file := range []string{"ipv4/ip_forward", "ipv6/conf/all/forwarding"} {
			if err := os.WriteFile("/proc/sys/net/"+file, []byte("1"), 0o644); err != nil {
				return err
			}
		}
		return nil
	})
}

// list has nft show the rules: an administrator's must not crash on them.
func list(t *testing.T, h *nstest.Host) {
	t.Helper()
	nft, err := exec.LookPath("nft")
	if err != nil {
		t.Logf("nft is not installed: nobody lists the rules: %v", err)
		return
	}
	h.In(t, func() error {
		out, err := exec.CommandContext(t.Context(), nft, "list", "ruleset").CombinedOutput()
		if err != nil {
			return fmt.Errorf("nft list ruleset: %w\n%s", err, out)
		}
		if testing.Verbose() {
			t.Logf("%.6000s", out)
		}
		return nil
	})
}
