package bmc

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"
)

// link is the socket of one IPMI session. It filters out packets that would make the library panic in its own goroutine, which would crash
// the daemon. It also filters out unencrypted or damaged replies to encrypted requests, which must not count as answers.
type link struct {
	net.Conn
	client *client.Client

	sent      atomic.Int32
	status    atomic.Uint32 // of the last step of an RMCP+ login, which the library reports only as text
	answered  atomic.Bool   // the last packet sent got a reply
	encrypted atomic.Bool   // the last packet sent was encrypted
}

// Dial hands the socket to the library.
func (l *link) Dial(_, _ string) (net.Conn, error) { return l, nil }

func (l *link) Write(packet []byte) (int, error) {
	l.sent.Add(1)
	l.answered.Store(false)
	l.encrypted.Store(encrypted(packet))
	return l.Conn.Write(packet)
}

func (l *link) Read(buffer []byte) (int, error) {
	for {
		n, err := l.Conn.Read(buffer)
		if err != nil {
			return 0, err
		}
		if l.accepts(buffer[:n:n]) {
			l.answered.Store(true)
			if n > 17 && buffer[4] == byte(types.AuthTypeRMCPPlus) && buffer[5]&0xf8 == 0x10 { // the payload types of a login
				l.status.Store(uint32(buffer[17]))
			}
			return n, nil
		}
	}
}

func (l *link) accepts(packet []byte) bool {
	return encrypted(packet) == l.encrypted.Load() && catchPanic(func() error {
		err := l.client.ParseRmcpResponse(context.Background(), packet, types.Command{}, &chassis.ChassisControlResponse{})
		if _, hasCode := types.IsResponseError(err); hasCode || !encrypted(packet) {
			return nil // the library judges the content when it parses the packet again
		}
		return err
	}) == nil
}

// encrypted reads the session header that follows the four bytes of RMCP: format RMCP+, and the top bit of the payload type.
func encrypted(packet []byte) bool {
	return len(packet) > 5 && packet[4] == byte(types.AuthTypeRMCPPlus) && packet[5]&0x80 != 0
}

func catchPanic(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("malformed reply: %v", p)
		}
	}()
	return f()
}

// run calls the library, and ends its pending read when ctx ends.
func (l *link) run(ctx context.Context, f func() error) error {
	defer context.AfterFunc(ctx, func() { _ = l.SetReadDeadline(time.Now()) })()
	return catchPanic(f)
}

// close logs out: a BMC has few sessions. If that fails, the session expires.
func (l *link) close() {
	if l.sent.Load() > sentCapabilities {
		ctx, cancel := context.WithTimeout(context.Background(), logoutWait)
		defer cancel()
		_ = l.run(ctx, func() error { return l.client.Close(ctx) })
	}
	_ = l.Close()
}
