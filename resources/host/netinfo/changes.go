package netinfo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// Changes returns a channel that receives after the events of netlink groups, at most once per pause, until ctx ends.
func Changes(ctx context.Context, protocol int, groups uint32, pause time.Duration) (<-chan struct{}, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, protocol)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	events := os.NewFile(uintptr(fd), "netlink events")
	raw, err := events.SyscallConn()
	if err = errors.Join(err, unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups})); err != nil {
		return nil, errors.Join(fmt.Errorf("subscribe to netlink events: %w", err), events.Close())
	}
	watch.CloseWhenDone(ctx, events)
	changed := make(chan struct{}, 1)
	go func() {
		for raw.Read(discardEvents) == nil {
			watch.Wake(changed)
			clock.Sleep(ctx, pause)
		}
	}()
	return changed, nil
}

// discardEvents empties a socket, and reports whether it had any. An overflow counts as one.
func discardEvents(fd uintptr) (some bool) {
	for b := make([]byte, 1); ; some = true {
		if _, err := unix.Read(int(fd), b); err != nil && !errors.Is(err, unix.ENOBUFS) {
			return some
		}
	}
}
