// Package script runs the operator's command lines for health checks and hooks.
//
// Guarantees: a command that times out is ended together with its children. What a finished command left in the background, such as a
// service that it started, keeps running and can keep writing to its output, even after the daemon has exited. Output is bounded.
package script

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"paceline/resources"
	"paceline/resources/agents/process"
	"paceline/resources/host/clock"
	"paceline/resources/host/logfile"
	masking "paceline/resources/host/output"
	"paceline/resources/host/procfs"

	"golang.org/x/sys/unix"
)

const (
	// termGrace is how long a command has to exit after SIGTERM.
	termGrace = 200 * time.Millisecond
	// killWait bounds the wait after SIGKILL, which a process in uninterruptible sleep ignores.
	killWait = 500 * time.Millisecond
	// reasonMax bounds the output that an error quotes.
	reasonMax = 200
)

// ErrTimedOut is returned for a command that was killed because its context ended.
var ErrTimedOut = errors.New("timed out")

// Command is a shell command line.
type Command struct {
	Line        string
	Args        []string // appended to Line, one word each
	User, Group string   // empty: those of the daemon, whose environment is then inherited
	Env         []string // additional variables
	// Durable lets the command write to its output even if the daemon exits first. It costs a second process.
	Durable bool
	// Secure refuses to run as root a program that another user can change.
	Secure bool
}

// Handle identifies a command and its children. It can be saved for a later daemon.
type Handle struct {
	ID   procfs.ID `json:"id"`
	Mark string    `json:"mark"` // a variable in their environment
}

// Running is a command that has started. The caller must call Wait once.
type Running struct {
	Handle
	output *output
	exited chan struct{}
	err    error // set before exited is closed
}

// Run runs the command until it exits or ctx ends, and returns the beginning of its output.
func (c Command) Run(ctx context.Context) (string, error) {
	r, err := c.Start()
	if err != nil {
		return "", err
	}
	return r.Wait(ctx)
}

// Start starts the command in a session of its own.
func (c Command) Start() (*Running, error) {
	identity, err := process.Identify(c.User, c.Group)
	if err != nil {
		return nil, err
	}
	if c.Secure && (identity.Cred == nil || identity.Cred.Uid == 0) {
		if err := checkSecurity(c.Line); err != nil {
			return nil, err
		}
	}
	line, env := c.Line, os.Environ()
	if len(c.Args) > 0 {
		line = strings.TrimSpace(line) + ` "$@"`
	}
	if identity.Cred != nil {
		env = identity.Environment()
	}
	r := &Running{Mark: "PACELINE_SCRIPT=" + rand.Text(), exited: make(chan struct{})}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	r.output = collect(read, c.Durable)
	cmd := exec.Command("/bin/sh", "-c", line, "sh")
	cmd.Args = append(cmd.Args, c.Args...)
	cmd.Dir, cmd.Env = "/", slices.Concat(env, c.Env, []string{r.Mark})
	cmd.Stdout, cmd.Stderr = write, write
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: identity.Cred}
	err = cmd.Start()
	_ = write.Close()
	if err != nil {
		r.output.close()
		return nil, err
	}
	r.ID.PID = cmd.Process.Pid
	if p, err := procfs.Stat(r.ID.PID); err == nil {
		r.ID = p.ID
	}
	go func() {
		defer close(r.exited)
		r.err = cmd.Wait()
	}()
	return r, nil
}

// Wait returns the beginning of the command's output when it has exited. If ctx ends first, it kills the command and returns ErrTimedOut.
// Any other error quotes the last line of the output, without the node's secrets.
func (r *Running) Wait(ctx context.Context) (string, error) {
	clock.Wait(ctx, r.exited)
	select {
	case <-r.exited:
	default:
		r.Kill()
		return r.output.close(), ErrTimedOut
	}
	text := r.output.close()
	if r.err != nil && text != "" {
		last := masking.Hide(ctx, logfile.LastLine(text)) // before it is cut
		return text, fmt.Errorf("%w: %s", r.err, resources.CleanText(last, reasonMax, false))
	}
	return text, r.err
}

// Kill sends SIGTERM to the command and its children, and then SIGKILL to those that remain.
func (h Handle) Kill() {
	tree := procfs.Tree{Root: h.ID, Mark: h.Mark}
	members, _ := tree.Members() // if /proc cannot be read, nothing can be signaled safely
	for _, p := range members {
		_ = p.Signal(unix.SIGTERM) // it may have exited
	}
	grace, cancel := context.WithTimeout(context.Background(), termGrace)
	defer cancel()
	for _, p := range members {
		_ = p.Wait(grace) // SIGKILL follows
	}
	// A child that has lost its parent and its environment is no longer found in the tree.
	tree.Also = func() (pids []int, _ error) {
		for _, p := range members {
			if p.Alive() {
				pids = append(pids, p.PID)
			}
		}
		return pids, nil
	}
	limit, cancel := context.WithTimeout(context.Background(), killWait)
	defer cancel()
	_, _ = tree.Kill(limit) // nothing more can be done about a survivor
}

// standBy starts a process that discards the contents of a pipe from the moment that the returned file is closed, which the exit of the
// daemon does too. It returns nil on failure.
func standBy(pipe *os.File) *os.File {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return nil
	}
	// Reopen the pipe: a duplicate would share the daemon's non-blocking mode.
	var own *os.File
	if raw.Control(func(fd uintptr) { own, err = os.Open(fmt.Sprintf("/proc/self/fd/%d", fd)) }) != nil || err != nil {
		return nil
	}
	defer own.Close()
	cmd := exec.Command("/bin/sh", "-c", "read -r _; exec cat <&3")
	cmd.Dir, cmd.ExtraFiles, cmd.SysProcAttr = "/", []*os.File{own}, &syscall.SysProcAttr{Setsid: true}
	read, write, err := os.Pipe()
	if err != nil {
		return nil
	}
	defer read.Close()
	if cmd.Stdin = read; cmd.Start() != nil {
		_ = write.Close()
		return nil
	}
	go func() { _ = cmd.Wait() }()
	return write
}
