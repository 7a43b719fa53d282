package dataplane

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// command runs a program on a host, and skips the test if it is not installed.
func command(t *testing.T, h *nstest.Host, input string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(args[0]); err != nil {
		t.Skipf("needs %s: %v", args[0], err)
	}
	h.In(t, func() error {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", args, err, out)
		}
		return nil
	})
}

func nft(t *testing.T, h *nstest.Host, rules string) {
	t.Helper()
	command(t, h, rules, "nft", "-f", "-")
}

// with returns params with further names and values.
func with(params map[string]string, pairs ...string) map[string]string {
	out := maps.Clone(params)
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = pairs[i+1]
	}
	return out
}

// open makes the first hosts members, and the first of them the holder.
func (f *farm) open(t *testing.T, weights ...int) {
	t.Helper()
	if f.service.NAT {
		forward(t, f.hosts[0])
	} else {
		for i := range weights {
			f.join(t, i)
		}
	}
	f.hold(t, 0, f.members(weights...))
}

// computeChecksums turns off a host's checksum offload. With it, no receiver in a test verifies a checksum.
func computeChecksums(t *testing.T, h *nstest.Host) {
	t.Helper()
	h.In(t, func() error {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		for _, setting := range []uint32{unix.ETHTOOL_STXCSUM, unix.ETHTOOL_SRXCSUM} {
			request := struct {
				name  [unix.IFNAMSIZ]byte
				value *[2]uint32
				_     [16]byte
			}{value: &[2]uint32{setting, 0}}
			copy(request.name[:], "eth0")
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&request))); errno != 0 {
				return errno
			}
		}
		return nil
	})
}

// senders opens UDP sockets with fixed ports to the service.
func (f *farm) senders(t *testing.T, n, port int) (all []net.Conn) {
	t.Helper()
	f.client.In(t, func() error {
		for range n {
			c, err := net.Dial("udp", netip.AddrPortFrom(f.service.Address, uint16(port)).String())
			if err != nil {
				return err
			}
			t.Cleanup(func() { c.Close() })
			all = append(all, c)
		}
		return nil
	})
	return all
}

// exchange sends a datagram from each socket, and counts the replies by host; "" counts the missing ones.
func exchange(senders []net.Conn, size int, wait time.Duration) map[string]int {
	by := map[string]int{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, c := range senders {
		_ = c.SetDeadline(time.Now().Add(wait))
		if _, err := c.Write(make([]byte, size)); errors.Is(err, unix.ECONNREFUSED) { // the refusal of an earlier datagram
			_, _ = c.Write(make([]byte, size))
		}
		wg.Go(func() {
			b := make([]byte, 100)
			n, _ := c.Read(b)
			who, _, _ := strings.Cut(string(b[:n]), " ")
			mu.Lock()
			defer mu.Unlock()
			by[who]++
		})
	}
	wg.Wait()
	return by
}

const (
	patience = 10 * time.Second       // for a reply that must come
	moment   = 100 * time.Millisecond // for one that must not
)

// acceptsTranslated is a firewall that, like firewalld, accepts translated connections before its own rules. It admits two ports.
const acceptsTranslated = `table inet wall {
	chain input {
		type filter hook input priority filter + 10; policy accept;
		ct state established,related accept
		ct status dnat accept
		iifname "lo" accept
		ct state invalid drop
		meta l4proto { icmp, ipv6-icmp } accept
		iifname "eth0" th dport { 80, 8080 } accept
		reject with icmpx admin-prohibited
	}
	chain forward {
		type filter hook forward priority filter + 10; policy drop;
		ct state established,related accept
		ct status dnat accept
	}
}`

// A port that the firewall closes is closed at the virtual IP, an open one is served, and earlier connections go on.
func TestFirewallApplies(t *testing.T) {
	nstest.NeedRoot(t)
	every(t, func(t *testing.T, params map[string]string) {
		f := newFarm(t, 2, with(params, "protocol", "both"))
		for _, h := range append([]*nstest.Host{f.client}, f.hosts...) {
			computeChecksums(t, h)
			h.In(t, func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", []byte("1"), 0o644) })
		}
		nft(t, f.hosts[1], "table inet wall { chain track { ct state new; }; }") // or the firewall would not know earlier connections
		f.open(t, 100, 100)
		earlier, _ := f.dials(t, 10, 81)
		nft(t, f.hosts[0], acceptsTranslated)
		nft(t, f.hosts[1], acceptsTranslated)
		f.open(t, 100, 100)
		alive(t, earlier)
		all, by := f.dials(t, 30, 80)
		if len(by) != 2 {
			t.Errorf("connections to the open port went to %v", by)
		}
		alive(t, all)
		f.checkDatagrams(t, 80)
		if by := exchange(f.senders(t, 20, 81), 10, moment); by[""] != 20 {
			t.Errorf("datagrams to the closed port went to %v", by)
		}
		f.client.In(t, func() error {
			for range 8 {
				if c, err := net.DialTimeout("tcp", netip.AddrPortFrom(f.service.Address, 81).String(), moment/4); err == nil {
					return errors.Join(errors.New("a client has connected to the closed port"), c.Close())
				}
			}
			return nil
		})
		list(t, f.hosts[0])
	})
}

// checkDatagrams sends first datagrams of every kind, and further ones, to both members.
func (f *farm) checkDatagrams(t *testing.T, port int) {
	t.Helper()
	for _, c := range []struct {
		size       int
		noChecksum bool
	}{{10, false}, {500, false}, {4000, false}, {10, f.service.Address.Is4()}} {
		senders := f.senders(t, 30, port)
		for _, s := range senders {
			if c.noChecksum {
				setOption(t, s, unix.SOL_SOCKET, unix.SO_NO_CHECK, on)
			}
		}
		for range 2 {
			if by := exchange(senders, c.size, patience); len(by) != 2 || by[""] != 0 {
				t.Fatalf("datagrams %+v to port %d went to %v", c, port, by)
			}
		}
	}
}

func TestNeedsGate(t *testing.T) {
	input := func(rules string) string {
		return "table ip wall { chain inner { ct status dnat accept; }; chain input { type filter hook input priority 0; " + rules + "; }; }"
	}
	for name, c := range map[string]struct {
		nft, iptables string
		want          bool
	}{
		"no rules":            {},
		"firewalld":           {nft: acceptsTranslated, want: true},
		"in a called chain":   {nft: input("jump inner"), want: true},
		"in an unused chain":  {nft: input("ct state established accept")},
		"another status":      {nft: input("ct status assured accept")},
		"the other family":    {nft: strings.Replace(input("jump inner"), "ip wall", "ip6 wall", 1)},
		"iptables":            {iptables: "RELATED,ESTABLISHED,DNAT", want: true},
		"iptables, as in ufw": {iptables: "RELATED,ESTABLISHED"},
	} {
		t.Run(name, func(t *testing.T) {
			h := nstest.Hosts(t, 1)[0]
			if c.iptables != "" {
				command(t, h, "", "iptables-nft", "-A", "INPUT", "-m", "conntrack", "--ctstate", c.iptables, "-j", "ACCEPT")
			} else {
				nft(t, h, c.nft)
			}
			h.In(t, func() error {
				got, err := NeedsGate(netip.MustParseAddr("10.66.0.100"))
				if got != c.want {
					t.Errorf("got %v", got)
				}
				return err
			})
		})
	}
}

// A service in a container with a published port is served, on the holder and elsewhere, and its connections are not taken for lost.
func TestPublishedPort(t *testing.T) {
	nstest.NeedRoot(t)
	for _, name := range []string{"IPv4", "IPv4 NAT"} {
		for _, firewall := range []string{"", acceptsTranslated} {
			t.Run(fmt.Sprint(name, " firewall=", firewall != ""), func(t *testing.T) {
				f := newFarm(t, 4, ways[name]) // two members, and their containers
				for i, box := range f.hosts[2:] {
					number := byte(70 + i)
					box.In(t, func() error {
						l, err := netlink.LinkByName("eth0")
						if err != nil {
							return err
						}
						return netlink.LinkSetDown(l)
					})
					cable(t, f.hosts[i], box, "box", number, 1500)
					route(t, box, 66, net.IPv4(10, number, 0, 1))
					publish := fmt.Sprintf("priority -100; fib daddr type local tcp dport { 80, 8080 } dnat to 10.%d.0.2:81;", number)
					nft(t, f.hosts[i], "table ip nat { chain pre { type nat hook prerouting "+publish+" }; chain out { type nat hook output "+publish+" }; }\n"+firewall)
				}
				f.open(t, 100, 100)
				all, by := f.dials(t, 30, 80)
				if by["host3"] == 0 || by["host4"] == 0 || len(by) != 2 {
					t.Errorf("connections went to %v instead of both containers", by)
				}
				f.hosts[0].In(t, func() error {
					_, err := f.kernels[0].ResetLost(f.held)
					return err
				})
				alive(t, all)
			})
		}
	}
}

// Where the kernel allows no rewriting, members translate at once.
func TestWithoutRewriting(t *testing.T) {
	every(t, func(t *testing.T, params map[string]string) {
		f := newFarm(t, 2, params)
		for _, k := range f.kernels {
			k.noRewrite = append(k.noRewrite, familyOf(f.service.Address))
		}
		f.open(t, 100, 100)
		if _, by := f.dials(t, 30, 80); len(by) != 2 {
			t.Errorf("connections went to %v", by)
		}
	})
}

// The chains of an earlier release are replaced, and its connections go on.
func TestChainsOfAnEarlierRelease(t *testing.T) {
	f := newFarm(t, 2, ways["IPv4"])
	nft(t, f.hosts[1], `table ip paceline-member-front {
		chain prerouting { type nat hook prerouting priority dstnat; ip daddr 10.66.0.100 tcp dport { 81, 82 } dnat to 10.66.0.2:81; }
	}`)
	f.hold(t, 0, f.members(0, 100)[1:])
	all, _ := f.dials(t, 5, 81)
	f.join(t, 1)
	alive(t, all)
	f.dials(t, 5, 80)
	command(t, f.hosts[1], "", "sh", "-c", "! nft list chain ip paceline-member-front prerouting")
}
