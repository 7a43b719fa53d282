// Package admin is the command that attaches to the console of a virtual machine.
package admin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"paceline/agent/api"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// consoleEnd is the key that detaches from a console: Ctrl-], as in virsh and telnet.
const consoleEnd = 0x1d

// consoleAfter is how long output is still shown after the end of non-interactive input.
const consoleAfter = time.Second

// Extension covers the agent vm.
var Extension = extension.Extension{Commands: []extension.Command{consoleCommand}}

var consoleCommand = extension.Command{
	Path: "resource console", Short: "attach to the serial console of a virtual machine", Run: runConsole,
	Long: "Shows the recent serial output of an ocf:paceline:vm resource and forwards your input to it. Works from any node. Press\n" +
		"Ctrl-] to detach. Without a terminal, sends standard input to the VM and shows the console for one more second.",
	Args:     []extension.Arg{{Name: "RESOURCE", Kind: extension.ArgResource}},
	Before:   "resource restore",
	Examples: []string{"paceline resource console shopdb", "paceline resource console shopdb </dev/null"},
}

func runConsole(in *extension.Call) error {
	id := in.Arg(0)
	st, err := in.API.Status(in.Ctx)
	if err != nil {
		return err
	}
	r := extension.FindResource(st.Resources, id)
	what := "open the console of " + id
	switch {
	case r == nil:
		return api.Errorf(api.CodeNotFound, what, "no such resource").WithHint("run `paceline status` to list resources")
	case len(r.Nodes) == 0:
		return api.Errorf(api.CodeRefused, what, "it is not running").WithHint("run `paceline explain %s` to see why", id)
	}
	ctx, cancel := context.WithCancel(in.Ctx)
	defer cancel()
	screen, err := in.API.Console(ctx, id, r.Nodes[0])
	if err != nil {
		return err
	}
	defer screen.Close()
	keys := make(chan []byte) // unbuffered: input typed after detaching is left for the next reader
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	if tty, ok := in.In.(*os.File); ok && in.Terminal {
		in.Printf("Connected to the console of %s on %s. Press Ctrl-] to detach.\n", id, r.Nodes[0])
		before, err := term.MakeRaw(int(tty.Fd()))
		if err != nil {
			return api.Errorf(api.CodeFailed, what, "%v", err)
		}
		defer func() { _ = term.Restore(int(tty.Fd()), before) }()
		wg.Go(func() { in.ReadKeys(ctx, tty, keys) })
	} else {
		go forwardInput(ctx, in.In, keys) // a read from a pipe cannot be interrupted
	}
	ended := make(chan error, 1)
	wg.Go(func() { _, err := io.Copy(in.RawOut, screen); ended <- err })
	for {
		select {
		case err := <-ended:
			if _, refusal := in.API.Health(ctx); errors.Is(refusal, &api.Error{Code: api.CodeForbidden}) {
				return refusal
			}
			if watch.Failed(ctx, err) {
				return api.Errorf(api.CodeUnreachable, what, "%v", err)
			}
			in.Printf("\r\n%s is no longer running on %s.\r\n", id, r.Nodes[0])
			return nil
		case k := <-keys:
			if k == nil { // the end of standard input
				clock.Sleep(ctx, consoleAfter)
				return nil
			}
			typed, _, end := bytes.Cut(k, []byte{consoleEnd})
			if len(typed) > 0 {
				if err := in.API.TypeOnConsole(ctx, id, r.Nodes[0], typed); err != nil {
					return err
				}
			}
			if end {
				in.Printf("\r\n")
				return nil
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// forwardInput sends everything that it reads, and nil at the end.
func forwardInput(ctx context.Context, r io.Reader, to chan<- []byte) {
	for {
		b := make([]byte, 4<<10)
		n, err := r.Read(b)
		if n > 0 {
			select {
			case to <- b[:n]:
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			select {
			case to <- nil:
			case <-ctx.Done():
			}
			return
		}
	}
}
