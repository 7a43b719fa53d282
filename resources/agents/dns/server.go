package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

const (
	// connsMax bounds the TCP connections per socket, hostMax those per client. Further ones are closed.
	connsMax = 100
	hostMax  = 16
	// idle is how long a connection may wait for its next query. Its lifetime is ten times that.
	idle = 2 * time.Second
	// batch is the number of packets per system call.
	batch = 32
	// queryMax is the longest UDP query that is read: more than the advertised payload size.
	queryMax = 2 * payloadMax
	// pause is the wait after an error of a socket that stays open.
	pause = 50 * time.Millisecond
)

// server answers at one address and port.
type server struct {
	log   *slog.Logger
	zones atomic.Pointer[zoneList]

	cancel context.CancelFunc
	close  []func() error
	wg     sync.WaitGroup
}

// replyIn answers a UDP packet, using out if it can. nil means no response.
func (z *zone) replyIn(in, out []byte, w queryContext) []byte {
	if n := z.at(w.from).packed.reply(in, out, w); n > 0 {
		return out[:n]
	}
	return z.reply(in, w)
}

// open listens on UDP and TCP, or on neither, and serves a first zone.
func open(ctx context.Context, at endpoint, z *served, log *slog.Logger) (*server, error) {
	var lc net.ListenConfig
	if at.floating {
		lc.Control = allowNonlocal
	}
	ctx = context.WithoutCancel(ctx)
	packets, err := lc.ListenPacket(ctx, "udp", at.String())
	if err != nil {
		return nil, listenError(at.AddrPort, err)
	}
	streams, err := lc.Listen(ctx, "tcp", at.String())
	if err != nil {
		_ = packets.Close()
		return nil, listenError(at.AddrPort, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &server{log: log, cancel: cancel, close: []func() error{packets.Close, streams.Close}}
	s.zones.Store(&zoneList{z})
	s.wg.Go(func() { s.serveUDP(ctx, packets.(*net.UDPConn)) })
	s.wg.Go(func() { s.serveTCP(ctx, streams.(*net.TCPListener)) })
	return s, nil
}

// allowNonlocal lets a socket of either family bind an address that the node does not have.
func allowNonlocal(_, _ string, c syscall.RawConn) error {
	var failure error
	err := c.Control(func(fd uintptr) { failure = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) })
	return errors.Join(err, failure)
}

// listenError explains why a port cannot be opened, and what to do.
func listenError(a netip.AddrPort, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("port %d on %s is already in use (ss -lnptu 'sport = :%d' shows the process): stop that process, bind it to another address, or set port or listen",
			a.Port(), a.Addr(), a.Port())
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s is not an address of this node: %w", a.Addr(), err)
	}
	return fmt.Errorf("listen on port %d of %s: %w", a.Port(), a.Addr(), err)
}

// shutdown closes the sockets and waits for all handlers.
func (s *server) shutdown() {
	s.cancel()
	for _, c := range s.close {
		_ = c()
	}
	s.wg.Wait()
}

// serveUDP answers one batch at a time, so that a flood takes no memory.
func (s *server) serveUDP(ctx context.Context, u *net.UDPConn) {
	c := ipv4.NewPacketConn(u) // also works for IPv6: only the socket options differ
	in, out := make([]ipv4.Message, batch), make([]ipv4.Message, batch)
	room := make([][payloadMax]byte, batch)
	for i := range in {
		in[i].Buffers, out[i].Buffers = [][]byte{make([]byte, queryMax)}, make([][]byte, 1)
	}
	for {
		n, err := c.ReadBatch(in, 0)
		if err != nil {
			if !s.shouldRetry(ctx, err) {
				return
			}
			continue
		}
		zones, now, answers := *s.zones.Load(), time.Now(), 0
		for _, m := range in[:n] {
			from, ok := m.Addr.(*net.UDPAddr)
			if !ok || from.Port == 0 {
				continue
			}
			query := m.Buffers[0][:m.N]
			z := zones.find(query)
			w := z.queryFrom(from.AddrPort().Addr().Unmap())
			w.limited = z.limit.exceeds(w.from, now, int(z.rate.Load()))
			if b := z.zone.Load().replyIn(query, room[answers][:], w); b != nil {
				out[answers].Buffers[0], out[answers].Addr = b, from
				answers++
				z.counters[kindOf(b)].Add(1)
			}
		}
		for rest := out[:answers]; len(rest) > 0; {
			n, err := c.WriteBatch(rest, 0)
			if watch.Failed(ctx, err) {
				s.log.Debug("cannot send a DNS response", "to", rest[0].Addr, "err", err)
			}
			rest = rest[max(n, 1):]
		}
	}
}

// shouldRetry pauses after a socket error and reports whether to continue.
func (s *server) shouldRetry(ctx context.Context, err error) bool {
	if errors.Is(err, net.ErrClosed) {
		return false
	}
	s.log.Debug("error on a DNS socket; continuing", "err", err)
	return clock.Sleep(ctx, pause)
}

func (s *server) serveTCP(ctx context.Context, t *net.TCPListener) {
	var mu sync.Mutex
	all, by := 0, map[netip.Addr]int{}
	count := func(host netip.Addr, n int) {
		all += n
		if by[host] += n; by[host] == 0 {
			delete(by, host)
		}
	}
	for {
		conn, err := t.AcceptTCP()
		if err != nil {
			if !s.shouldRetry(ctx, err) {
				return
			}
			continue
		}
		from, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
		host := from.Addr()
		mu.Lock()
		room := all < connsMax && by[host] < hostMax
		if room {
			count(host, 1)
		}
		mu.Unlock()
		if !room {
			conn.Close()
			continue
		}
		s.wg.Go(func() {
			s.serveConn(ctx, conn, host.Unmap())
			mu.Lock()
			defer mu.Unlock()
			count(host, -1)
		})
	}
}

func (s *server) serveConn(ctx context.Context, conn net.Conn, host netip.Addr) {
	defer conn.Close()
	defer watch.CloseWhenDone(ctx, conn)()
	c := &dns.Conn{Conn: conn}
	in := make([]byte, dns.MaxMsgSize)
	for last := time.Now().Add(10 * idle); time.Now().Before(last); {
		if conn.SetDeadline(time.Now().Add(idle)) != nil {
			return
		}
		n, err := c.Read(in)
		if err != nil {
			return
		}
		z := s.zones.Load().find(in[:n])
		w := z.queryFrom(host)
		w.tcp = true
		out := z.zone.Load().reply(in[:n], w)
		if out == nil {
			return
		}
		z.counters[kindOf(out)].Add(1)
		if _, err := c.Write(out); err != nil {
			return
		}
	}
}
