package remote

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"paceline/resources"
)

// links are connections that are only remembered.
type links struct {
	held map[string]error
	fail error
	to   string
}

func (l *links) Connect(_ context.Context, node, address string) error {
	if l.fail != nil {
		return l.fail
	}
	l.held[node], l.to = nil, address
	return nil
}

func (l *links) Check(node string) error {
	err, held := l.held[node]
	if !held {
		return ErrNotHeld
	}
	return err
}
func (l *links) Disconnect(node string) { delete(l.held, node) }
func (l *links) Watch(ctx context.Context, _ string, changed func(string)) {
	changed("it ended")
	<-ctx.Done()
}

func TestConnection(t *testing.T) {
	l := &links{held: map[string]error{}}
	r := New(Config{RunDir: t.TempDir(), Connections: l})
	run := func(op string, want resources.ExitCode) resources.Result {
		t.Helper()
		res := r.Run(t.Context(), resources.Request{Agent: Agent, Resource: "far", Operation: op, Params: map[string]string{"server": "192.0.2.7", "reconnect_interval": "60s"}})
		if res.Code != want {
			t.Errorf("%s: got %+v, want %v", op, res, want)
		}
		return res
	}
	run(resources.Monitor, resources.NotRunning)
	run(resources.Stop, resources.OK)
	l.fail = fmt.Errorf("%w: nothing listens there", ErrNotRemoteNode)
	if res := run(resources.Start, resources.NotInstalled); !strings.Contains(res.Reason, "nothing listens there") {
		t.Errorf("the start does not say why: %q", res.Reason)
	}
	l.fail = errors.New("no route to it")
	run(resources.Start, resources.GenericError)
	l.fail = nil
	run(resources.Start, resources.OK)
	run(resources.Monitor, resources.OK)
	if l.to != "192.0.2.7:3121" {
		t.Errorf("it called %s", l.to)
	}
	delete(l.held, "far") // the daemon restarts
	run(resources.Monitor, resources.OK)
	l.held["far"] = errors.New("it says nothing")
	run(resources.Monitor, resources.GenericError)
	run(resources.MigrateTo, resources.OK)
	run(resources.Stop, resources.OK)
	run(resources.Monitor, resources.NotRunning)
	if len(l.held) > 0 {
		t.Error("a stop holds on to the connection")
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := r.Watch(ctx, resources.Request{Resource: "far"}, func(string) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("the watch ended with %v", err)
	}
}

// Where no remote node is reached, what is asked does no harm.
func TestWithoutConnections(t *testing.T) {
	r := New(Config{RunDir: t.TempDir()})
	for op, want := range map[string]resources.ExitCode{
		resources.Monitor: resources.NotRunning, resources.Stop: resources.OK, resources.Start: resources.NotConfigured, resources.ValidateAll: resources.OK,
	} {
		if res := r.Run(t.Context(), resources.Request{Agent: Agent, Resource: "far", Operation: op}); res.Code != want {
			t.Errorf("%s: got %+v, want %v", op, res, want)
		}
	}
}
