package controller

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestUnresponsivePeerIsFound(t *testing.T) {
	t.Run("retransmissions", func(t *testing.T) { findUnresponsivePeer(t, false) })
	t.Run("probes", func(t *testing.T) { findUnresponsivePeer(t, true) })
}

func findUnresponsivePeer(t *testing.T, windowClosed bool) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)})
	check(err)
	port := l.Addr().(*net.TCPAddr).Port
	client, err := net.Dial("tcp", l.Addr().String())
	check(err)
	peer, err := l.AcceptTCP()
	check(err)
	defer func() { check(errors.Join(client.Close(), peer.Close(), l.Close())) }()
	for windowClosed && err == nil {
		check(client.SetWriteDeadline(time.Now().Add(300 * time.Millisecond)))
		_, err = client.Write(make([]byte, 1<<20))
	}
	if got := unresponsivePeers(port, 2); len(got) > 0 {
		t.Fatalf("a working connection is reported: %v", got)
	}
	raw, err := peer.SyscallConn()
	check(err)
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
	check(raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	}))
	check(err)
	if !windowClosed {
		_, err = client.Write([]byte("lock"))
		check(err)
	}
	for began := time.Now(); unresponsivePeers(port, 1)[netip.MustParseAddr("127.0.0.2")] < 2; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the blocked connection is not reported, or its attempts are not counted")
		}
	}
}
