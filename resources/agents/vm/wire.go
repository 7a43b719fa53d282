package vm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// messageMax bounds a line between two nodes. The longest holds a VM's parameters and cloud-init files.
const messageMax = 4 << 20

// migrationRequest is sent by the source as a line of JSON, and answered by one. Fields that another release omits must keep their old
// meaning.
type migrationRequest struct {
	Machine    string `json:"machine"`
	Data       bool   `json:"data,omitempty"`   // the migration stream follows the reply on this connection
	Commit     bool   `json:"yours,omitempty"`  // commit: the source's QEMU has exited
	Screen     []byte `json:"screen,omitempty"` // with Commit: the recent console output
	QueryError bool   `json:"why,omitempty"`    // the migration failed: return the output of the target's QEMU
	Abort      bool   `json:"abort,omitempty"`  // the guest stays on the source; QueryError implies it. There is no reply

	// Only in the first request.
	Arguments []string          `json:"arguments,omitempty"` // of the source's QEMU
	Dir       string            `json:"dir,omitempty"`       // the run directory on the source
	Booted    map[string]string `json:"booted,omitempty"`    // the parameters in force
	Disks     []evidence        `json:"disks,omitempty"`
	Seed      []seedFile        `json:"seed,omitempty"`
	Token     []byte            `json:"token,omitempty"` // of a guest node
	Wait      time.Duration     `json:"wait,omitempty"`  // how long an unclaimed copy may wait, in nanoseconds
}

type seedFile struct {
	Name string `json:"name"`
	Text []byte `json:"text"`
}

// migrationReply is empty on success.
type migrationReply struct {
	Error string `json:"error,omitempty"`
}

// refusal is an error reported by the other node.
type refusal string

func (r refusal) Error() string { return string(r) }

// exchange sends a request, and returns the error in its reply.
func exchange(ctx context.Context, c net.Conn, o migrationRequest) error {
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Now()) })
	defer stop()
	var a migrationReply
	err := send(c, o)
	if err == nil {
		err = receive(c, &a)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("no response: %w", context.Cause(ctx))
	case err != nil:
		return err
	case a.Error != "":
		return refusal(a.Error)
	}
	return nil
}

func send(c net.Conn, v any) error {
	b, err := json.Marshal(v)
	if err == nil {
		_, err = c.Write(append(b, '\n'))
	}
	return err
}

// receive reads one line and nothing of what comes after it.
func receive(c io.Reader, v any) error {
	var line []byte
	for b := make([]byte, 1); ; {
		if _, err := io.ReadFull(c, b); err != nil {
			return err
		}
		if b[0] == '\n' {
			return json.Unmarshal(line, v)
		}
		if line = append(line, b[0]); len(line) > messageMax {
			return errors.New("the message from the other node is too large")
		}
	}
}

// proxy copies both ways until one side closes.
func proxy(a, b net.Conn) {
	done := make(chan struct{}, 2)
	carry := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // QEMU detects a truncated stream
		done <- struct{}{}
	}
	go carry(a, b)
	go carry(b, a)
	<-done
	a.Close()
	b.Close()
	<-done
}
