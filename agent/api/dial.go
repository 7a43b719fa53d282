package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// dialPause is the head start of each address over the next: nodes respond in milliseconds, and a powered-off one never does.
const dialPause = 300 * time.Millisecond

// dialFirst returns the first connection that succeeds. Each attempt starts dialPause after the previous one, or when that fails.
func dialFirst(ctx context.Context, addresses []string, dial func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	type answer struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer, len(addresses)) // buffered, so that late attempts never block
	next, waiting := 0, 0
	var failed []error
	pause := time.NewTimer(0)
	for next < len(addresses) || waiting > 0 {
		select {
		case <-pause.C:
			if next == len(addresses) {
				continue
			}
			a := addresses[next]
			next, waiting = next+1, waiting+1
			go func() {
				conn, err := dial(ctx, a)
				if err != nil {
					err = fmt.Errorf("%s: %w", a, err)
				}
				answers <- answer{conn, err}
			}()
			pause.Reset(dialPause)
		case got := <-answers:
			waiting--
			if got.err == nil {
				go func() {
					for range waiting {
						if late := <-answers; late.conn != nil {
							late.conn.Close()
						}
					}
				}()
				return got.conn, nil
			}
			failed = append(failed, got.err)
			pause.Reset(0)
		}
	}
	return nil, errors.Join(failed...)
}
