package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"syscall"

	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/host/watch"
)

// Socket is the path at which the daemon reaches the controller.
type Socket string

// ErrNotRunning says that no controller listens on the socket.
var ErrNotRunning = errors.New("the DLM controller is not running")

// open returns a connection that is closed when ctx ends.
func (s Socket) open(ctx context.Context, line string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", string(s))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, ErrNotRunning
	} else if err != nil {
		return nil, fmt.Errorf("connect to the DLM controller: %w", err)
	}
	watch.CloseWhenDone(ctx, conn)
	if _, err := io.WriteString(conn, line); err != nil {
		return nil, fmt.Errorf("write to the DLM controller: %w", err)
	}
	return conn, nil
}

// Watch passes the status to changed, now and after each change, until that returns false. It returns ErrNotRunning when the controller ends.
func (s Socket) Watch(ctx context.Context, changed func(lockspace.Status) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := s.open(ctx, watchLine)
	if err != nil {
		return err
	}
	for in := json.NewDecoder(conn); ; {
		var st lockspace.Status
		switch err := in.Decode(&st); {
		case ctx.Err() != nil:
			return fmt.Errorf("wait for the DLM controller: %w", ctx.Err())
		case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
			return ErrNotRunning
		case err != nil:
			return fmt.Errorf("read the status of the DLM controller: %w", err)
		case !changed(st):
			return nil
		}
	}
}

// Status returns the present status.
func (s Socket) Status(ctx context.Context) (st lockspace.Status, err error) {
	err = s.Watch(ctx, func(now lockspace.Status) bool { st = now; return false })
	return st, err
}

// Relay connects the controller to the coordinator until either closes its end, or ctx ends.
func (s Socket) Relay(ctx context.Context, coordinator net.Conn) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch.CloseWhenDone(ctx, coordinator)
	conn, err := s.open(ctx, linkLine)
	if err != nil {
		return err
	}
	ended := make(chan error, 2)
	go func() { _, err := io.Copy(conn, coordinator); ended <- err }()
	go func() { _, err := io.Copy(coordinator, conn); ended <- err }()
	return <-ended
}

// Exit ends the controller and waits for that. It reports false if the controller has a lockspace, and keeps running.
func (s Socket) Exit(ctx context.Context) (exited bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := s.open(ctx, exitLine)
	if errors.Is(err, ErrNotRunning) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	answer, err := io.ReadAll(conn)
	if err != nil {
		return false, fmt.Errorf("stop the DLM controller: %w", err)
	}
	return len(answer) == 0, nil
}
