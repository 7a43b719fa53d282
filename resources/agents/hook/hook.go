// Package hook is the native agent ocf:paceline:hook, which runs the operator's commands when an address arrives on a node or leaves it.
//
// Guarantees: a resource's commands run one at a time, in the order of the changes, and none is repeated after a restart of the daemon.
// Each has a timeout. No command can make a stop fail or time out.
package hook

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/cluster/attribute"
	"paceline/resources/host/netinfo"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
	"paceline/resources/plugin"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("hook")

const (
	// groupTimeout and cloneTimeout are the defaults of command_timeout. Only in a group does the address wait for a command.
	groupTimeout = 10 * time.Second
	cloneTimeout = time.Minute
	// reserve is the part of an operation's timeout that commands cannot use, so that it succeeds even on a busy node.
	reserve = 4 * time.Second
)

// Config configures the agent.
type Config struct {
	RunDir  string
	Tracked *attribute.Local // the results of this node's trackers; may be nil
	OneShot bool             // the process ends with the operation
	Logger  *slog.Logger     // nil: none
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	config Config
	notes  native.Notes
	loops  supervisor.Supervisor[*machine]
}

// hook is the parameters and operations of one resource.
type hook struct {
	OnStart    string        `ra:"start,reloadable" short:"Command to run when the address has arrived (state MASTER)"`
	OnStop     string        `ra:"stop,reloadable" short:"Command to run when the address leaves; with ip, also when the hook starts or a fault ends on a node without it (state BACKUP)"`
	OnFault    string        `ra:"fault,reloadable" short:"Command to run instead of stop when the node does not have the address and a tracker fails (state FAULT); needs ip and track"`
	OnShutdown string        `ra:"shutdown,reloadable" short:"Command to run when the hook itself is stopped, as for standby (state STOP); needs ip"`
	OnAny      string        `ra:"notify,reloadable" short:"Command to run after each change of state, with four more arguments: type, name, state and priority"`
	IP         netip.Addr    `ra:"ip" short:"Address to watch, for a hook that runs as a clone"`
	NIC        string        `ra:"nic,reloadable" short:"Interface on which to watch for the address; by default all except the loopback interface"`
	Track      string        `ra:"track,reloadable" short:"Attributes of the trackers (ocf:paceline:check) whose failure is a fault, separated by spaces; needs ip"`
	Type       string        `ra:"type,reloadable" default:"INSTANCE" values:"INSTANCE|GROUP" short:"First argument of notify"`
	Name       string        `ra:"name,reloadable" short:"Second argument of notify; by default the ID of the resource"`
	Priority   int           `ra:"priority,reloadable" default:"100" short:"Fourth argument of notify; it does not affect placement"`
	User       string        `ra:"user,reloadable" short:"User that runs the commands, by name or ID; root by default"`
	Group      string        `ra:"group,reloadable" short:"Group that runs the commands; by default the user's primary group"`
	Secure     bool          `ra:"script_security,reloadable" default:"no" short:"Refuse to run a command as root if another user can change its program (the first word) or a directory above it"`
	Timeout    time.Duration `ra:"command_timeout,reloadable" short:"Time after which a command is killed with its children; by default 10s, or 1min with ip"`
	OnFail     string        `ra:"on_fail,reloadable" default:"warn" values:"warn|fail" short:"Effect of a failed command: warn reports it; fail also fails the start of a hook in a group"`

	r *Runner
}

// New makes the agent.
func New(c Config) *Runner {
	c.Tracked, c.Logger = cmp.Or(c.Tracked, &attribute.Local{}), supervisor.Logger(c.Logger)
	r := &Runner{config: c, notes: native.NewNotes(c.RunDir, Agent.Type)}
	r.Agent = plugin.NewWith(plugin.Info{
		Name: Agent.Type, Version: "1.0", Short: "Runs commands on a node when an address arrives or leaves",
		Long: "With the parameter ip, run this resource as a clone. It watches the address on every node, and runs a command at each change of state, " +
			"as the notify scripts of keepalived do. The address never waits for it. If the state changes faster than the commands finish, only the " +
			"last two changes stay queued.\n\n" +
			"Without ip, put it after the address in a group. Its start runs the start command, and its stop runs the stop command before the address " +
			"is removed. The group waits for the commands, but never beyond the timeout of the operation.\n\n" +
			"Commands run with /bin/sh, one at a time, and are not repeated when the daemon restarts or a reloadable parameter changes. Their environment has " +
			"PACELINE_STATE, PACELINE_RESOURCE and PACELINE_NODE. A failed command is logged, and a running hook is shown as degraded until the commands " +
			"of a later change succeed. A stop never fails.",
	}, func(h *hook) { h.r = r })
	r.Operations[resources.Monitor] = r.loops.Degrade(r.Operations[resources.Monitor], (*machine).warning)
	return r
}

// Watch implements resources.Watcher.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	return r.loops.WatchWarnings(ctx, req.Resource, (*machine).warning, changed)
}

// Close ends all loops, and kills the commands that are running.
func (r *Runner) Close() { r.loops.Close() }

// watches reports whether the hook follows an address, instead of its own starts and stops.
func (h *hook) watches() bool { return h.IP.IsValid() }

func (h *hook) timeout() time.Duration {
	switch {
	case h.Timeout > 0:
		return h.Timeout
	case h.watches():
		return cloneTimeout
	}
	return groupTimeout
}

// commands returns the command lines by parameter name.
func (h *hook) commands() map[string]string {
	return map[string]string{"start": h.OnStart, "stop": h.OnStop, "fault": h.OnFault, "shutdown": h.OnShutdown, "notify": h.OnAny}
}

func (h *hook) Validate(ctx context.Context) error {
	req, commands := plugin.Request(ctx), h.commands()
	for _, name := range req.Secret {
		if _, ok := commands[name]; ok || name == "name" {
			return plugin.Errorf(plugin.NotConfigured, "parameter %s: a secret is not allowed here, because it would be visible in the process list", name)
		}
	}
	for _, name := range []string{"fault", "shutdown", "track", "nic"} {
		if req.Params[name] != "" && !h.watches() {
			return plugin.Errorf(plugin.NotConfigured, "parameter %s: a hook in a group cannot use it: set ip, and run the hook as a clone", name)
		}
	}
	switch {
	case h.OnStart+h.OnStop+h.OnFault+h.OnShutdown+h.OnAny == "":
		return plugin.Errorf(plugin.NotConfigured, "the hook has no command: set start, stop, fault, shutdown or notify")
	case h.OnFault != "" && strings.TrimSpace(h.Track) == "":
		return plugin.Errorf(plugin.NotConfigured, "parameter fault: the command would never run: set track to the attribute of a tracker")
	case h.OnFail == "fail" && h.watches():
		return plugin.Errorf(plugin.NotConfigured, "parameter on_fail: a hook with ip can only warn: remove ip, and put the hook in the group of the address")
	}
	return nil
}

func (h *hook) Start(ctx context.Context) error {
	if h.watches() && h.r.config.OneShot {
		return plugin.Errorf(plugin.NotInstalled, "a hook with ip runs only in the paceline daemon, not as an OCF executable")
	}
	if err := h.r.notes.Save(plugin.Request(ctx).Resource, note{}); err != nil {
		return err
	}
	m, err := h.resume(ctx)
	if err != nil || h.watches() {
		return err
	}
	m.enter(master)
	finished := m.await(ctx)
	switch why, _ := m.warning(); {
	case h.OnFail != "fail":
		return nil
	case !finished:
		return errors.New("the commands did not finish in time: raise the timeout of the start operation")
	case why != "":
		return errors.New(why)
	}
	return nil
}

func (h *hook) Monitor(ctx context.Context) (plugin.State, error) {
	if req := plugin.Request(ctx); req.Operation == resources.Stop && h.r.notes.Load(req.Resource, &note{}) {
		return plugin.Running, nil
	}
	m, err := h.resume(ctx)
	if m == nil {
		return plugin.Stopped, err
	}
	return plugin.Running, nil
}

func (h *hook) Reload(ctx context.Context) error {
	if err := h.Validate(ctx); err != nil {
		return err
	}
	m, err := h.resume(ctx)
	if m != nil {
		m.configure(h)
	}
	return err
}

func (h *hook) Stop(ctx context.Context) error {
	resource := plugin.Request(ctx).Resource
	if m, _ := h.resume(ctx); m != nil { // it does not fail in a stop
		if h.watches() {
			_ = m.observe(true) // the address may just have left; if that is unknown, STOP is still right
			m.enter(stopped)
		} else {
			m.enter(backup)
		}
		if !m.await(ctx) {
			m.log.Warn("the hook's commands did not finish within the timeout of the stop operation, and are killed")
		}
		m.close()
		h.r.loops.Stop(resource)
	}
	return h.r.notes.Forget(resource)
}

// resume returns the machine of an active hook, and starts its loop if there is none. It returns nil if the hook is stopped.
func (h *hook) resume(ctx context.Context) (*machine, error) {
	req := plugin.Request(ctx)
	if h.r.loops.Running(req.Resource) {
		return h.r.loops.Get(req.Resource), nil
	}
	m := &machine{resource: req.Resource, node: req.Node, notes: h.r.notes, log: h.r.config.Logger.With("res", req.Resource), began: time.Now(), hook: h}
	if !m.notes.Load(req.Resource, &m.note) {
		return nil, nil
	}
	var events <-chan struct{}
	subscription, unsubscribe := context.WithCancel(context.Background())
	if h.watches() && req.Operation != resources.Stop {
		var err error
		if events, err = netinfo.Changes(subscription, unix.NETLINK_ROUTE, unix.RTMGRP_IPV4_IFADDR|unix.RTMGRP_IPV6_IFADDR, 0); err != nil {
			unsubscribe()
			return nil, err
		}
	}
	h.r.loops.Start(ctx, req.Resource, m, func(ctx context.Context) {
		defer unsubscribe()
		var observer sync.WaitGroup
		if events != nil {
			observer.Go(func() { m.follow(ctx, events, h.r.config.Tracked) })
		}
		m.work(ctx)
		observer.Wait()
	})
	return m, nil
}
