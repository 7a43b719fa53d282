package script

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources/host/bounded"
)

// outputMax bounds the output that is kept, in bytes.
const outputMax = 1 << 20

// output reads a command's pipe, and keeps the beginning.
type output struct {
	pipe    *os.File
	standBy *os.File // closing it makes another process read the pipe; may be nil
	bounded.Head
	done chan struct{}
}

func collect(pipe *os.File, durable bool) *output {
	o := &output{Max: outputMax, pipe: pipe, done: make(chan struct{})}
	if durable {
		o.standBy = standBy(pipe)
	}
	go func() {
		defer close(o.done)
		_, _ = io.Copy(o, pipe) // close interrupts it
	}()
	return o
}

// close returns what was written so far, without waiting for background processes that still hold the pipe.
func (o *output) close() string {
	_ = o.pipe.SetReadDeadline(time.Unix(1, 0)) // pipes support deadlines
	<-o.done
	if raw, err := o.pipe.SyscallConn(); err == nil {
		ended := false
		_ = raw.Control(func(fd uintptr) { // the pipe is open
			if ended = o.drain(int(fd)); !ended {
				_ = unix.SetNonblock(int(fd), false)
			}
		})
		if !ended && o.standBy == nil {
			discard(o.pipe)
		}
	}
	_ = o.pipe.Close()
	if o.standBy != nil {
		_ = o.standBy.Close()
	}
	return strings.TrimSpace(string(o.Data))
}

// drain reads what is in the pipe, and reports whether all writers have closed it.
func (o *output) drain(fd int) bool {
	buf := make([]byte, 4096)
	for range outputMax / len(buf) {
		n, err := unix.Read(fd, buf)
		if err != nil || n == 0 {
			return err == nil
		}
		_, _ = o.Write(buf[:n]) // never fails
	}
	return false
}

// discard gives the pipe a reader that lives as long as its writers, which SIGPIPE would otherwise kill.
func discard(pipe *os.File) {
	cat := exec.Command("cat")
	cat.Stdin, cat.Dir, cat.SysProcAttr = pipe, "/", &syscall.SysProcAttr{Setsid: true}
	if cat.Start() == nil {
		go func() { _ = cat.Wait() }()
	}
}
