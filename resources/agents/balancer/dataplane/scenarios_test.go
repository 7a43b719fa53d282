package dataplane

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

func direct(t *testing.T, f func(t *testing.T, params map[string]string)) {
	for _, name := range []string{"IPv4", "IPv6"} {
		t.Run(name, func(t *testing.T) { f(t, ways[name]) })
	}
}

func every(t *testing.T, f func(t *testing.T, params map[string]string)) {
	for name, params := range ways {
		t.Run(name, func(t *testing.T) { f(t, params) })
	}
}

// give takes the address off its holder.
func (f *farm) give(t *testing.T, i int) {
	t.Helper()
	f.hosts[i].In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		n := f.service.Address.BitLen()
		return netlink.AddrDel(l, &netlink.Addr{IPNet: &net.IPNet{IP: f.service.Address.AsSlice(), Mask: net.CIDRMask(n, n)}})
	})
}

// tell has the client ask anew who has the address: an announcement does that in the product.
func (f *farm) tell(t *testing.T) {
	t.Helper()
	f.client.In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		all, err := netlink.NeighList(l.Attrs().Index, netlink.FAMILY_ALL)
		for _, n := range all {
			if n.IP.Equal(f.service.Address.AsSlice()) {
				err = errors.Join(err, netlink.NeighDel(&n))
			}
		}
		return err
	})
}

func alive(t *testing.T, all []talk) {
	t.Helper()
	for _, c := range all {
		if err := c.lives(); err != nil {
			t.Errorf("a connection with %s ended: %v", c.with, err)
		}
	}
}

// The next holder sends connections where the last one did: the hash, and the table, are the same on both.
func TestConnectionsSurviveTheHolder(t *testing.T) {
	for name, params := range ways {
		t.Run(name, func(t *testing.T) {
			f := newFarm(t, 4, params)
			members := f.members(0, 100, 100, 0)[1:3]
			f.join(t, 1)
			f.join(t, 2)
			if f.service.NAT {
				forward(t, f.hosts[0])
				forward(t, f.hosts[3])
			}
			f.hold(t, 0, members)
			all, _ := f.dials(t, 40, 80)
			f.give(t, 0)
			f.hold(t, 3, members)
			f.tell(t)
			alive(t, all)
		})
	}
}

// A holder that drains leaves its connections to itself: who does not know them hands them there.
func TestSecondChance(t *testing.T) {
	direct(t, func(t *testing.T, params map[string]string) {
		f := newFarm(t, 3, params)
		for i := range f.hosts {
			f.join(t, i)
		}
		members := f.members(100, 100, 100)
		f.hold(t, 0, members)
		all, _ := f.dials(t, 40, 80)
		members[0].Weight, members[0].Leaving = 0, true
		for i := range f.hosts {
			f.join(t, i, members[0].Address)
		}
		f.give(t, 0)
		f.hold(t, 1, members)
		f.tell(t)
		alive(t, all)
		if _, by := f.dials(t, 20, 80); by["host1"] != 0 {
			t.Errorf("new connections went to %v", by)
		}
	})
}

// Exactly the clients of a backend that lost its power are reset at once.
func TestWaitingClientsAreReset(t *testing.T) {
	every(t, func(t *testing.T, params map[string]string) {
		f := newFarm(t, 3, params)
		if f.service.NAT {
			forward(t, f.hosts[0])
		}
		for i := range f.hosts {
			f.join(t, i)
		}
		members := f.members(100, 100, 100)
		f.hold(t, 0, members)
		all, by := f.dials(t, 60, 80)
		f.hosts[2].Unplug(t)
		f.hold(t, 0, members[:2])
		began := time.Now()
		n := 0
		f.hosts[0].In(t, func() (err error) {
			n, err = f.kernels[0].ResetLost(Holder{Balancer: "front", Service: f.service, Members: members[:2]})
			return err
		})
		if n != by["host3"] || n == 0 {
			t.Errorf("%d connections were cut, and host3 had %d", n, by["host3"])
		}
		for _, c := range all {
			if c.with != "host3" {
				if err := c.lives(); err != nil {
					t.Errorf("a connection with %s ended: %v", c.with, err)
				}
				continue
			}
			if _, err := c.in.ReadByte(); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("a client of host3 was told: %v", err)
			}
		}
		t.Logf("%d clients were told within %v", n, time.Since(began).Round(time.Millisecond))
	})
}

// queue listens on a host and takes nobody's call: the kernel answers for the server, which needs no file for each client.
func queue(t *testing.T, h *nstest.Host, port, clients int) {
	t.Helper()
	h.In(t, func() error {
		if err := os.WriteFile("/proc/sys/net/core/somaxconn", fmt.Append(nil, clients), 0o644); err != nil {
			return err
		}
		s, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = unix.Close(s) })
		return errors.Join(unix.Bind(s, &unix.SockaddrInet4{Port: port}), unix.Listen(s, clients))
	})
}

// threadTime is the processor time that this thread has had.
func threadTime(t *testing.T) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_THREAD, &u); err != nil {
		t.Error(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Ten thousand clients wait when their member loses its power, and all are told. What that takes is judged by processor time, in which the
// network and the clients' own kernel have the larger part, since other work on the machine delays.
func TestManyWaitingClientsAreReset(t *testing.T) {
	if testing.Short() {
		t.Skip("opens thousands of connections: left out with -short")
	}
	const clients, most = 10_000, time.Second
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil || files.Cur < clients+100 {
		t.Skipf("needs %d open files, and may have %d: %v", clients+100, files.Cur, err)
	}
	f := newFarm(t, 2, ways["IPv4"])
	f.service.Ports = []pool.Port{{Protocol: pool.TCP, Port: 80, Target: 9090}}
	queue(t, f.hosts[1], 9090, clients)
	f.join(t, 0)
	f.join(t, 1)
	f.hold(t, 0, f.members(0, 100))
	all := make([]net.Conn, clients)
	t.Cleanup(func() {
		for _, c := range all {
			if c != nil {
				_ = c.(*net.TCPConn).SetLinger(0)
				_ = c.Close()
			}
		}
	})
	f.client.In(t, func() (err error) {
		for i := range all {
			if all[i], err = net.DialTimeout("tcp", netip.AddrPortFrom(f.service.Address, 80).String(), 5*time.Second); err != nil {
				return fmt.Errorf("client %d: %w", i, err)
			}
		}
		return nil
	})
	f.hosts[1].In(t, func() error {
		before := threadTime(t)
		n, _, err := CountConnections(f.service, 0)
		if cpu := threadTime(t) - before; n != clients || cpu > most/4 {
			t.Errorf("the member counts %d of %d connections in %v", n, clients, cpu)
		} else {
			t.Logf("the member counts them in %v", cpu)
		}
		return err
	})
	told := make(chan error, clients)
	for _, c := range all {
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		go func() {
			_, err := c.Read(make([]byte, 1))
			told <- err
		}()
	}
	f.hosts[1].Unplug(t)
	began := time.Now()
	f.hold(t, 0, f.members(100))
	changed := time.Since(began)
	n, cpu := 0, time.Duration(0)
	f.hosts[0].In(t, func() (err error) {
		before := threadTime(t)
		n, err = f.kernels[0].ResetLost(Holder{Balancer: "front", Service: f.service, Members: f.members(100)})
		cpu = threadTime(t) - before
		return err
	})
	sent := time.Since(began)
	if n != clients {
		t.Errorf("%d connections were cut, not %d", n, clients)
	}
	silent := 0
	for range all {
		if err := <-told; !errors.Is(err, syscall.ECONNRESET) {
			silent++
		}
	}
	took := time.Since(began)
	t.Logf("rules after %v, the last client provoked after %v, the last told after %v; processor time %v", changed, sent, took, cpu)
	if silent > 0 {
		t.Errorf("%d of %d clients were not told", silent, clients)
	}
	if cpu > most {
		t.Errorf("to tell %d clients took %v of processor time, more than %v", clients, cpu, most)
	}
}

// A port that a client uses again is a new connection: it goes where the table says now.
func TestPortUsedAgain(t *testing.T) {
	direct(t, func(t *testing.T, params map[string]string) {
		f := newFarm(t, 2, params)
		f.join(t, 0)
		f.join(t, 1)
		again := func() string {
			var name string
			f.client.In(t, func() error {
				d := net.Dialer{Timeout: 3 * time.Second, LocalAddr: &net.TCPAddr{Port: 4567}, Control: func(_, _ string, c syscall.RawConn) error {
					return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
				}}
				c, err := d.Dial("tcp", netip.AddrPortFrom(f.service.Address, 80).String())
				if err != nil {
					return err
				}
				_ = c.(*net.TCPConn).SetLinger(0) // ends by a reset: no time-wait keeps the port
				defer c.Close()
				_ = c.SetDeadline(time.Now().Add(3 * time.Second))
				b := make([]byte, 5)
				_, err = c.Read(b)
				name = string(b)
				return err
			})
			return name
		}
		f.hold(t, 0, f.members(100, 0))
		if got := again(); got != "host1" {
			t.Errorf("%s answers", got)
		}
		f.hold(t, 0, f.members(0, 100))
		if got := again(); got != "host2" {
			t.Errorf("%s answers after the change", got)
		}
	})
}

// Datagrams reach members, also those that travel in fragments, and answers have the address that was asked.
func TestDatagrams(t *testing.T) {
	for _, ip := range []string{"10.66.0.100", "fd66::100"} {
		t.Run(ip, func(t *testing.T) {
			f := newFarm(t, 3, map[string]string{"ip": ip, "ports": "53:5353", "protocol": "udp"})
			f.join(t, 1)
			f.join(t, 2)
			f.hold(t, 0, f.members(0, 100, 100)[1:])
			by := map[string]int{}
			for i := range 20 {
				var c net.Conn
				f.client.In(t, func() (err error) {
					c, err = net.Dial("udp", netip.AddrPortFrom(f.service.Address, 53).String())
					return err
				})
				size := 10 + 4000*(i%2)
				_, _ = c.Write(make([]byte, size))
				_ = c.SetReadDeadline(time.Now().Add(2 * time.Second))
				b := make([]byte, 200)
				n, err := c.Read(b)
				c.Close()
				if err != nil {
					t.Fatalf("datagram %d of %d bytes: %v", i, size, err)
				}
				by[strings.Fields(string(b[:n]))[0]]++
			}
			if len(by) != 2 {
				t.Errorf("datagrams went to %v", by)
			}
		})
	}
}

// The pool changes several times, and then the holder is gone: its successor knows the last pool alone, and finds all connections.
func TestChangesBeforeTheHolderDies(t *testing.T) {
	f := newFarm(t, 4, ways["IPv4"])
	for i := range f.hosts[:3] {
		f.join(t, i)
	}
	f.hold(t, 3, f.members(100, 100, 100))
	all, _ := f.dials(t, 60, 80)
	for _, weights := range [][]int{{100, 0, 100}, {100, 100, 0}, {100, 100, 100}} {
		f.hold(t, 3, f.members(weights...))
	}
	f.hosts[3].Unplug(t)
	f.hold(t, 0, f.members(100, 100, 100))
	f.tell(t)
	alive(t, all)
}

// When the memory of connections is full, the table alone decides.
func TestMemoryIsFull(t *testing.T) {
	defer func(n uint32) { flowsMax = n }(flowsMax)
	flowsMax = 8
	f := newFarm(t, 3, ways["IPv4"])
	for i := range f.hosts {
		f.join(t, i)
	}
	f.hold(t, 0, f.members(100, 100, 100))
	all, by := f.dials(t, 60, 80)
	if len(by) != 3 {
		t.Errorf("connections went to %v", by)
	}
	alive(t, all)
}

// With persist=source all that a client sends goes to one member.
func TestPersistence(t *testing.T) {
	f := newFarm(t, 3, map[string]string{"ip": "10.66.0.100", "ports": "80", "persist": "source"})
	for i := range f.hosts {
		f.join(t, i)
	}
	f.hold(t, 0, f.members(100, 100, 100))
	if _, by := f.dials(t, 20, 80); len(by) != 1 {
		t.Errorf("the connections of one client went to %v", by)
	}
}

// Clients are reset even while other connections come and go, which makes the kernel's dump repeat and miss entries.
func TestWaitingClientsAreResetAmidOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("opens thousands of connections: left out with -short")
	}
	const clients = 1500
	f := newFarm(t, 2, ways["IPv4"])
	f.service.Ports = []pool.Port{{Protocol: pool.TCP, Port: 80, Target: 9090}}
	serve(t, f.hosts[0], f.service)
	queue(t, f.hosts[1], 9090, clients)
	f.join(t, 0)
	f.join(t, 1)
	f.hold(t, 0, f.members(0, 100))
	told := make(chan error, clients)
	visit := func() (c net.Conn) {
		f.client.In(t, func() (err error) {
			c, err = net.DialTimeout("tcp", netip.AddrPortFrom(f.service.Address, 80).String(), 5*time.Second)
			return err
		})
		return c
	}
	for range clients {
		c := visit()
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Now().Add(2 * time.Minute))
		go func() {
			_, err := c.Read(make([]byte, 1))
			told <- err
		}()
	}
	f.hosts[1].Unplug(t)
	f.hold(t, 0, f.members(100))
	stop := make(chan struct{})
	var others sync.WaitGroup
	for range 4 {
		others.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				c := visit()
				_ = c.(*net.TCPConn).SetLinger(0)
				_ = c.Close()
			}
		})
	}
	time.Sleep(300 * time.Millisecond)
	n := 0
	f.hosts[0].In(t, func() (err error) {
		n, err = f.kernels[0].ResetLost(Holder{Balancer: "front", Service: f.service, Members: f.members(100)})
		return err
	})
	close(stop)
	others.Wait()
	silent := 0
	for range clients {
		if err := <-told; !errors.Is(err, syscall.ECONNRESET) {
			silent++
		}
	}
	if silent > 0 || n != clients {
		t.Errorf("%d connections were cut, and %d of %d clients were not told", n, silent, clients)
	}
}
