// Package remote is ocf:pacemaker:remote, the connection to a remote node: a machine that runs resources without being a cluster member.
// The node that runs this resource relays operations to it.
//
// Guarantees: start succeeds once the machine has authenticated as that remote node, and says what to install if it does not run paceline.
// Monitor reports the connection's state, and Watch reports its loss at once. Stop leaves the remote node alone. A restarted daemon
// reconnects on the next monitor.
package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

var Agent = resources.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"}

// DefaultPort is that of remote nodes, as with Pacemaker.
const DefaultPort = "3121"

const (
	// retryFirst is the first pause between connection attempts; it doubles up to retryMax.
	retryFirst = 100 * time.Millisecond
	retryMax   = time.Second
	// startMax is the default of Config.StartMax: a running machine on the LAN answers in milliseconds.
	startMax = 2 * time.Second
	// bootMax is how long to wait for a guest if its start has no timeout.
	bootMax = time.Minute
)

// Connections are those that this daemon holds.
type Connections interface {
	// Connect reaches a remote node at host:port, and holds the connection until Disconnect.
	Connect(ctx context.Context, node, address string) error
	// Check returns nil while connected, ErrRelayed while connected indirectly, ErrNotHeld without a connection, or else why it ended.
	Check(node string) error
	// Watch calls changed whenever Check's result may have changed, until ctx ends. changed must not block.
	Watch(ctx context.Context, node string, changed func(why string))
	Disconnect(node string)
}

var (
	// ErrNotHeld is returned by Check if this daemon has not connected since it started.
	ErrNotHeld = errors.New("this daemon has no connection to it")
	// ErrNotRemoteNode is wrapped by Connect if the machine answers but has not been set up as a remote node of this cluster.
	ErrNotRemoteNode = errors.New("it is not a remote node of this cluster")
	// ErrUnresponsive is wrapped by Connect if a known remote node does not answer. It may be booting.
	ErrUnresponsive = errors.New("it was connected before, but does not respond now")
	// ErrRelayed is wrapped by Check while this node reaches the remote node only through another.
	ErrRelayed = errors.New("this cluster node cannot reach it directly")
)

// Config configures the agent.
type Config struct {
	RunDir      string      // emptied by a reboot; empty: /run/paceline
	Connections Connections // nil: remote nodes are not supported
	// StartMax bounds a start regardless of its timeout, because it blocks the transition. A failed start is retried later. 0: 2 s.
	StartMax time.Duration
	// ConnectGuest replaces Connections.Connect for guest nodes; nil: they are not supported.
	ConnectGuest func(ctx context.Context, node, address string) error
}

var meta = resources.MetaData{
	Name: "remote", AgentVersion: "2.0",
	ShortDesc: "Connection to a remote node",
	LongDesc:  "Connects the cluster to a remote node: a machine that runs resources without being a full cluster node. The name of this resource is the name of the remote node.",
	Parameters: []resources.Parameter{
		{Name: "server", Group: "address", ShortDesc: "Host name or address of the remote node; by default the resource name"},
		{Name: "addr", Deprecated: true, ReplacedBy: "server", ShortDesc: "Deprecated name of the server parameter"},
		{Name: "port", Type: "integer", Default: DefaultPort, Group: "address", ShortDesc: "TCP port of the daemon on the remote node"},
		{Name: "reconnect_interval", Default: "0", ShortDesc: "Time to wait before reconnecting to a lost remote node; 0 means no delay"},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{
		resources.Start: time.Minute, resources.Stop: time.Minute, resources.Monitor: 30 * time.Second, supervisor.MonitorInterval: time.Minute,
		resources.MigrateTo: time.Minute, resources.MigrateFrom: time.Minute,
	}),
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	c     Config
	notes native.Notes
	// reported has the nodes whose lost connection a monitor has reported.
	reported sync.Map
}

// note is what a start records.
type note struct {
	Address string `json:"address"`
	Guest   bool   `json:"guest,omitempty"`
}

// New creates the agent.
func New(c Config) *Runner {
	r := &Runner{c: c, notes: native.NewNotes(c.RunDir, "remote")}
	r.Agent = &native.Agent{Meta: meta, Operations: map[string]native.Operation{
		resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor,
		resources.MigrateTo: supervisor.Nothing, resources.MigrateFrom: r.start, // the target connects before the source disconnects
	}}
	return r
}

// Address returns where the remote node of a connection with these parameters is, as host:port.
func Address(node string, params map[string]string) string {
	return net.JoinHostPort(cmp.Or(params["server"], params["addr"], node), cmp.Or(params["port"], DefaultPort))
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.c.Connections == nil {
		return supervisor.Invalidf("remote nodes are not supported here: join the machine as a cluster node (paceline cluster join), and delete the resource %s", req.Resource)
	}
	m := note{Address: Address(req.Resource, req.Params), Guest: req.Meta["container"] != ""}
	if m.Guest && r.c.ConnectGuest == nil || req.Meta["internal-resource"] != "" { // set by coordinators without guest node support
		return supervisor.Invalidf("the coordinator's release does not support guest nodes: upgrade all cluster nodes, then run `paceline resource cleanup`")
	}
	native.Doing(ctx, "connecting to %s at %s", req.Resource, m.Address)
	switch err := r.connectWithRetry(ctx, req, m); {
	case errors.Is(err, ErrNotRemoteNode) && m.Guest: // no other host would succeed
		return supervisor.Invalid(err)
	case errors.Is(err, ErrNotRemoteNode):
		return supervisor.Unavailable(err)
	case err != nil:
		return supervisor.Result(err)
	}
	if err := r.notes.Save(req.Resource, m); err != nil {
		r.c.Connections.Disconnect(req.Resource)
		return supervisor.Result(err)
	}
	return resources.Result{}
}

// connectWithRetry retries while the machine may be booting. A guest has just been started, and gets nearly all of the timeout.
func (r *Runner) connectWithRetry(ctx context.Context, req resources.Request, m note) error {
	budget, longest := cmp.Or(r.c.StartMax, startMax), retryMax
	if m.Guest {
		budget, longest = cmp.Or(req.Timeout, bootMax)*19/20, retryFirst
	}
	end := time.Now().Add(budget)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	err := r.connect(ctx, req.Resource, m)
	for pause := retryFirst; errors.Is(err, ErrUnresponsive) || m.Guest && err != nil; pause = min(2*pause, longest) {
		if !clock.Sleep(ctx, pause) {
			return err
		}
		if next := r.connect(ctx, req.Resource, m); next == nil || time.Now().Before(end) { // an attempt that was cut short has a less useful error
			err = next
		}
	}
	return err
}

func (r *Runner) connect(ctx context.Context, node string, m note) error {
	if m.Guest && r.c.ConnectGuest != nil {
		return r.c.ConnectGuest(ctx, node, m.Address)
	}
	return r.c.Connections.Connect(ctx, node, m.Address)
}

func (r *Runner) stop(_ context.Context, req resources.Request) resources.Result {
	r.reported.Delete(req.Resource)
	if r.c.Connections != nil {
		r.c.Connections.Disconnect(req.Resource)
	}
	return supervisor.Result(r.notes.Forget(req.Resource))
}

func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	var m note
	if r.c.Connections == nil || !r.notes.Load(req.Resource, &m) {
		return resources.Result{Code: resources.NotRunning}
	}
	err := r.c.Connections.Check(req.Resource)
	// A loss is reported first, and at once. A later probe (a cleanup while the connection is unmanaged) finds out whether the node is back.
	_, again := r.reported.LoadAndDelete(req.Resource)
	if again = again && req.Interval == 0; again {
		m.Address = Address(req.Resource, req.Params)
	}
	if errors.Is(err, ErrNotHeld) { // the daemon has restarted
		if err = r.connectWithRetry(ctx, req, m); err != nil { // the coordinator looks for settings.NotReconnected
			err = fmt.Errorf("not reconnected after a daemon restart: %w", err)
		}
	} else if again && err != nil && !errors.Is(err, ErrRelayed) {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.c.StartMax, startMax))
		defer cancel()
		err = r.connect(ctx, req.Resource, m)
	}
	switch {
	case errors.Is(err, ErrRelayed):
		return resources.Errorf(resources.Degraded, "%v", err)
	case err != nil:
		r.reported.Store(req.Resource, true)
		return supervisor.Result(err)
	}
	return resources.Result{}
}

// Watch reports a lost connection as soon as this daemon notices it.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	if r.c.Connections == nil {
		<-ctx.Done()
		return ctx.Err()
	}
	r.c.Connections.Watch(ctx, req.Resource, changed)
	return ctx.Err()
}
