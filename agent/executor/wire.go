package executor

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// wire reads and writes messages, each with a deadline. Reading and writing may go on at once, but each by one goroutine.
type wire struct {
	conn net.Conn
	r    *bufio.Reader
	held []byte // messages that leave with the next write

	gone chan struct{} // closed by end
	once sync.Once
	err  error // why it has ended; set before gone is closed
}

func newWire(c net.Conn) *wire {
	return &wire{conn: c, r: bufio.NewReaderSize(c, 64<<10), gone: make(chan struct{})}
}

// end closes the connection, and keeps the first cause. Any goroutine may call it.
func (w *wire) end(cause error) {
	w.once.Do(func() {
		w.err = cause
		close(w.gone)
		w.conn.Close()
	})
}

func (w *wire) write(m any, limit time.Duration) error { return w.send(m, limit, false) }

// send writes a message. With more the caller promises another one at once, and both may leave together: the other end wakes once.
func (w *wire) send(m any, limit time.Duration, more bool) error {
	line, err := Encode(m)
	if err != nil {
		return err
	}
	if w.held != nil {
		line, w.held = append(w.held, line...), nil
	}
	if more && len(line) < heldMax {
		w.held = line
		return nil
	}
	if err = w.conn.SetWriteDeadline(time.Now().Add(limit)); err == nil {
		_, err = w.conn.Write(line)
	}
	if err != nil {
		return fmt.Errorf("send %s: %w", messageType(m), err)
	}
	return nil
}

func (w *wire) read(limit time.Duration) (any, error) {
	if err := w.conn.SetReadDeadline(time.Now().Add(limit)); err != nil {
		return nil, fmt.Errorf("receive: %w", err)
	}
	line, err := readLine(w.r, LineMax)
	if err != nil {
		return nil, fmt.Errorf("receive: %w", err)
	}
	return Decode(line)
}

// readLine reads up to and including the next newline, at most limit bytes. The result is valid until the next read.
func readLine(r *bufio.Reader, limit int) ([]byte, error) {
	part, err := r.ReadSlice('\n')
	if err == nil {
		return part, nil
	}
	var line []byte
	for errors.Is(err, bufio.ErrBufferFull) {
		line = append(line, part...)
		if len(line) > limit {
			return nil, fmt.Errorf("line too long (%d bytes)", limit)
		}
		part, err = r.ReadSlice('\n')
	}
	return append(line, part...), err
}
