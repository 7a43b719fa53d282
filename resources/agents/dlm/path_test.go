package dlm

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestUnresponsivePeerIsFound(t *testing.T) {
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
	if got := unresponsivePeers(port, 1); got != nil {
		t.Fatalf("a working connection is reported: %v", got)
	}
	raw, err := peer.SyscallConn()
	check(err)
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
	check(raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	}))
	check(err)
	_, err = client.Write([]byte("lock"))
	check(err)
	for began := time.Now(); !slices.Contains(unresponsivePeers(port, 1), "127.0.0.2"); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the blocked connection is not reported")
		}
	}
}
