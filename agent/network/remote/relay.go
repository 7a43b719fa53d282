package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"paceline/agent/network/peer"
	"paceline/resources/host/watch"
)

// Relay forwards other members' connections to remote nodes until ctx ends. It dials only addresses that may accepts.
func Relay(ctx context.Context, l net.Listener, may func(node, address string) error, dial peer.DialFunc, log *slog.Logger) {
	var wg sync.WaitGroup
	defer wg.Wait()
	watch.CloseWhenDone(ctx, l)
	slots := make(chan struct{}, relayMax)
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer c.Close()
			select {
			case slots <- struct{}{}:
				defer func() { <-slots }()
				if err := relay(ctx, c, may, dial); watch.Failed(ctx, err) {
					log.Debug("refused to relay a connection to a remote node", "err", err)
				}
			default: // the caller sees the connection close, and tries another member
				log.Warn("too many remote node connections are relayed through this node", "most", relayMax)
			}
		})
	}
}

func relay(ctx context.Context, c net.Conn, may func(node, address string) error, dial peer.DialFunc) error {
	if err := c.SetDeadline(time.Now().Add(2 * answerMax)); err != nil {
		return err
	}
	line, err := readLine(c)
	if err != nil {
		return err
	}
	node, address, ok := strings.Cut(line, " ")
	if !ok {
		err = errors.New("the request specifies no remote node and address")
	} else {
		err = may(node, address)
	}
	var far net.Conn
	if err == nil {
		short, cancel := context.WithTimeout(ctx, peer.DialMax)
		far, err = dial(short, address)
		cancel()
	}
	if err != nil {
		_, _ = fmt.Fprintf(c, "%s\n", strings.ReplaceAll(err.Error(), "\n", " "))
		return err
	}
	defer far.Close()
	if _, err := io.WriteString(c, relayOK+"\n"); err != nil {
		return err
	}
	if err := c.SetDeadline(time.Time{}); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { c.Close(); far.Close() })
	defer stop()
	back := make(chan struct{})
	go func() {
		defer close(back)
		_, _ = io.Copy(c, far) // when one side closes, so does the other
		c.Close()
	}()
	_, _ = io.Copy(far, c)
	far.Close()
	<-back
	return nil
}

// relayOK is the reply on success; any other line is an error message.
const relayOK = "ok"

// Through reaches a remote node over a stream to a member that relays.
func Through(ctx context.Context, member net.Conn, node, address string) (net.Conn, error) {
	stop := watch.CloseWhenDone(ctx, member)
	_, err := fmt.Fprintf(member, "%s %s\n", node, address)
	var answer string
	if err == nil {
		answer, err = readLine(member)
	}
	if err == nil && answer != relayOK {
		err = errors.New(answer)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		member.Close()
		return nil, err
	}
	return member, nil
}

// readLine reads one line without buffering what follows.
func readLine(c io.Reader) (string, error) {
	var line []byte
	var b [1]byte
	for len(line) < relayLineMax {
		if _, err := io.ReadFull(c, b[:]); err != nil {
			return "", err
		}
		if b[0] == '\n' {
			return string(line), nil
		}
		line = append(line, b[0])
	}
	return "", fmt.Errorf("received a line of more than %d bytes", relayLineMax)
}
