package vip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"paceline/resources/nstest"
)

// A daemon that stalls past the deadline of a probe still reads the answer.
func TestAnswerIsReadAfterTheDeadline(t *testing.T) {
	host := nstest.Hosts(t, 1)[0]
	link, err := netlink.LinkByName("switch")
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSegment(link, netip.MustParseAddr(host.IP.String()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.conn.Close() })
	for range 500 {
		owner, err := s.ask(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		if owner != nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("the owner's answers were ignored")
}
