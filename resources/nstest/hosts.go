package nstest

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
)

// Host is a machine of a test: a network namespace with the interface eth0 on a common switch.
type Host struct {
	Name    string
	IP, IP6 net.IP
	ns      netns.NsHandle
	port    netlink.Link // the switch's end of its cable
}

// Hosts creates n hosts on one switch for the duration of the test, with addresses from 10.66.0.1 and fd66::1 upward. The test's own
// namespace is attached as interface "switch", with 10.66.0.99 and fd66::99.
func Hosts(t testing.TB, n int) []*Host {
	t.Helper()
	Need(t)
	// Earlier tests used the same addresses. A connection that matches one of their entries would bypass NAT.
	_ = netlink.ConntrackTableFlush(netlink.ConntrackTable) // fails if the kernel has no conntrack

	snooping := false // without a multicast querier, snooping drops neighbour discovery
	bridge := &netlink.Bridge{Name: "switch", MulticastSnooping: &snooping}
	must(t, netlink.LinkAdd(bridge))
	t.Cleanup(func() { _ = netlink.LinkDel(bridge) })
	must(t, os.WriteFile("/proc/sys/net/ipv6/conf/switch/accept_dad", []byte("0"), 0o644))
	for _, a := range []string{"10.66.0.99/24", "fd66::99/64"} {
		address, err := netlink.ParseAddr(a)
		must(t, err)
		address.Flags = 0x02 // IFA_F_NODAD
		must(t, netlink.AddrAdd(bridge, address))
	}
	must(t, netlink.LinkSetUp(bridge))
	var out []*Host
	for i := 1; i <= n; i++ {
		h := &Host{Name: fmt.Sprintf("host%d", i), IP: net.IPv4(10, 66, 0, byte(i)), IP6: net.ParseIP(fmt.Sprintf("fd66::%d", i))}
		runtime.LockOSThread()
		home, err := netns.Get()
		must(t, err)
		h.ns, err = netns.New()
		must(t, err)
		must(t, netns.Set(home))
		runtime.UnlockOSThread()
		home.Close()
		cable := &netlink.Veth{Name: h.Name, MasterIndex: bridge.Index, Index: 1000 + i, PeerName: "eth0", PeerNamespace: netlink.NsFd(int(h.ns)),
			PeerHardwareAddr: net.HardwareAddr{2, 0x66, 0, 0, 0, byte(i)}}
		must(t, netlink.LinkAdd(cable))
		h.port, err = netlink.LinkByName(h.Name)
		must(t, err)
		t.Cleanup(func() { _ = netlink.LinkDel(h.port); h.ns.Close() })
		must(t, netlink.LinkSetUp(h.port))
		h.In(t, func() error {
			for _, name := range []string{"lo", "eth0"} {
				l, err := netlink.LinkByName(name)
				if err != nil {
					return err
				}
				if name == "eth0" {
					// Duplicate address detection would delay neighbour discovery by a second.
					if err := os.WriteFile("/proc/sys/net/ipv6/conf/eth0/accept_dad", []byte("0"), 0o644); err != nil {
						return err
					}
					for _, a := range []string{h.IP.String() + "/24", h.IP6.String() + "/64"} {
						address, err := netlink.ParseAddr(a)
						if err == nil {
							address.Flags = 0x02 // IFA_F_NODAD
							err = netlink.AddrAdd(l, address)
						}
						if err != nil {
							return err
						}
					}
				}
				if err := netlink.LinkSetUp(l); err != nil {
					return err
				}
			}
			return nil
		})
		out = append(out, h)
	}
	// The kernel raises a new link's carrier a moment later, up to a second.
	for _, h := range out {
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			l, err := netlink.LinkByName(h.Name)
			must(t, err)
			if l.Attrs().OperState == netlink.OperUp {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("the link of %s does not come up", h.Name)
			}
		}
	}
	return out
}

// In runs f on a thread that is in the host's namespace. Sockets and processes that f makes stay there.
func (h *Host) In(t testing.TB, f func() error) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		if err := netns.Set(h.ns); err != nil {
			done <- err
			return
		}
		done <- f()
	}()
	if err := <-done; err != nil {
		t.Fatalf("%s: %v", h.Name, err)
	}
}

// Namespace returns a handle of the host's network namespace, valid until the test ends.
func (h *Host) Namespace() int { return int(h.ns) }

// Unplug disconnects the host, which other hosts cannot tell from a power loss.
func (h *Host) Unplug(t testing.TB) {
	t.Helper()
	must(t, netlink.LinkSetDown(h.port))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
