// Package check is the native agent ocf:paceline:check: a look at a service from outside, as a client has it, as a resource of its own.
//
// Guarantees: a start is done when the service answers; a monitor fails when it has not answered several times in a row, and says what
// came instead; nothing is left running.
//
// In a group after the service, or colocated with it and ordered after it, a check attaches itself to the service: what systemd or a
// pid file call alive is then only healthy when it answers, and with migration-threshold the group leaves a node where it does not.
//
// With an attribute, a check is a tracker (tracker.go): a loop in the daemon probes, and placement follows the attribute.
//
// Tested with servers on loopback that answer, answer wrongly, or do not.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"time"

	"paceline/resources"
	"paceline/resources/agents/health/probe"
	"paceline/resources/cluster/attribute"
	"paceline/resources/host/clock"
	"paceline/resources/host/secret"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
	"paceline/resources/plugin"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("check")

// retryPause is the wait between two attempts of one monitor.
const retryPause = 500 * time.Millisecond

// intervalMin keeps a tracker from probing in a busy loop.
const intervalMin = 10 * time.Millisecond

// attributeName matches the names that a rule can refer to without quotes. Those that begin with # belong to the cluster.
var attributeName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.:-]{0,127}$`)

// check is the parameters and operations of one resource.
type check struct {
	Kind     string        `ra:"kind,required" stop:"unused" values:"tcp|http|dns|command|process|link" short:"Type of check: tcp opens a connection, http requests a URL, dns resolves a name, command runs a command, process looks for a process, link tests whether an interface is up and has a carrier"`
	Target   string        `ra:"target,required" stop:"unused" short:"What to check: host:port for tcp, a URL for http, a name for dns, a shell command line for command, a process name for process, an interface for link"`
	Expect   string        `ra:"expect" short:"Text that the response must contain: in the server's greeting (tcp), the body (http), the addresses (dns) or the output (command)"`
	Status   int           `ra:"status" min:"100" max:"599" short:"Expected HTTP status code; by default any code below 400"`
	Server   string        `ra:"server" short:"Name server to query for dns, as host:port; by default the system resolver"`
	Insecure bool          `ra:"insecure" default:"no" short:"Skip TLS certificate verification for http"`
	Attempts int           `ra:"attempts" default:"3" min:"1" max:"100" short:"Number of attempts before the check fails"`
	Each     time.Duration `ra:"attempt_timeout" default:"5s" short:"Timeout of each attempt"`
	Slow     time.Duration `ra:"slow" short:"Response time above which the resource is reported as degraded; off by default"`
	User     string        `ra:"user" short:"User that runs the command, by name or ID; root by default"`
	Group    string        `ra:"group" short:"Group that runs the command; by default the user's primary group"`
	Secure   bool          `ra:"script_security" default:"no" short:"Refuse to run a command as root if another user can change its program (the first word) or a directory above it"`

	Attribute string        `ra:"attribute,unique" short:"Node attribute that is set to 1 while the check passes and to 0 while it fails; makes the resource a tracker"`
	Interval  time.Duration `ra:"check_interval" default:"2s" short:"Time between a tracker's attempts"`
	Rise      int           `ra:"rise" default:"2" min:"1" max:"1000" short:"Consecutive successes after which a tracker's attribute changes to 1"`
	Fall      int           `ra:"fall" default:"3" min:"1" max:"1000" short:"Consecutive failures after which a tracker's attribute changes to 0"`
	InitFail  bool          `ra:"init_fail" default:"no" short:"Start a tracker's attribute at 0; by default it is undefined until the first attempt, which decides alone"`

	keeper   *attribute.Keeper
	trackers *trackers
	oneShot  bool
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	trackers *trackers
}

// New makes the agent.
func New(c attribute.Config) *Runner {
	k := attribute.New(c, "check")
	ts := &trackers{
		keeper: k, host: c.Host, local: cmp.Or(c.Local, &attribute.Local{}), notes: native.NewNotes(c.StateDir, "tracker"),
		log: supervisor.Logger(c.Logger),
	}
	a := plugin.NewWith(plugin.Info{
		Name: Agent.Type, Version: "1.0", Short: "Health check of a service by TCP, HTTP, DNS or a command",
		Long: "Checks a service as a client would, and fails when the service does not respond. Put it after the service in a group: with " +
			"migration-threshold set, the group then moves away from a node where the check fails. The start operation waits until the service responds.\n\n" +
			"With the parameter attribute, the resource is a tracker, which you run as a clone. It starts at once and never fails. It reports its result in " +
			"a node attribute for location rules, and is shown as degraded while the check fails. The attribute keeps its value when the daemon " +
			"restarts or a parameter changes, and is removed when the tracker stops. A tracker ignores attempts and slow.\n\n" +
			"A command that exceeds attempt_timeout is killed with its children.",
		Timeouts: map[string]time.Duration{resources.Start: time.Minute, resources.Monitor: 30 * time.Second},
	}, func(x *check) { x.keeper, x.trackers, x.oneShot = k, ts, c.OneShot })
	// Offer the reload of OCF 1.0, which covers every parameter that is not unique: ocf-tester rejects the reloadable parameters of 1.1.
	a.Meta.OCFVersion = "1.0"
	a.Meta.Actions = slices.DeleteFunc(a.Meta.Actions, func(a resources.Action) bool { return a.Name == resources.ReloadAgent })
	a.Operations[resources.Monitor] = ts.loops.Degrade(a.Operations[resources.Monitor], (*tracker).fault)
	return &Runner{a, ts}
}

// Watch implements resources.Watcher. Only trackers have events.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	if req.Params["attribute"] == "" {
		<-ctx.Done()
		return ctx.Err()
	}
	return r.trackers.loops.WatchWarnings(ctx, req.Resource, (*tracker).fault, changed)
}

// Close ends the trackers' loops, as the exit of the daemon does.
func (r *Runner) Close() { r.trackers.loops.Close() }

// Validate says whether the target is one of its kind.
func (x *check) Validate(ctx context.Context) error {
	if req := plugin.Request(ctx); x.Kind == "command" && req.IsSecret("target") {
		return plugin.Errorf(plugin.NotConfigured, "parameter target: a secret is not allowed here, because it would be visible in the process list")
	}
	if err := x.probe().Validate(); err != nil {
		return plugin.Errorf(plugin.NotConfigured, "parameter target: %w", err)
	}
	switch {
	case x.Attribute != "" && !attributeName.MatchString(x.Attribute):
		return plugin.Errorf(plugin.NotConfigured, "parameter attribute: invalid name %q: use up to 128 letters, digits and the characters _.:-", x.Attribute)
	case x.Attribute != "" && x.Interval < intervalMin:
		return plugin.Errorf(plugin.NotConfigured, "parameter check_interval: %v is too short: use at least %v", x.Interval, intervalMin)
	case x.Attribute != "" && x.Each <= 0:
		return plugin.Errorf(plugin.NotConfigured, "parameter attempt_timeout: must be greater than 0")
	case x.Expect != "" && (x.Kind == "process" || x.Kind == "link"):
		return plugin.Errorf(plugin.NotConfigured, "parameter expect: kind=%s has no response to match: remove the parameter", x.Kind)
	}
	if x.Server != "" {
		if _, _, err := net.SplitHostPort(x.Server); err != nil {
			return plugin.Errorf(plugin.NotConfigured, "parameter server: %q is not host:port", x.Server)
		}
	}
	return nil
}

func (x *check) Start(ctx context.Context) error {
	if x.Attribute != "" {
		if x.oneShot {
			return plugin.Errorf(plugin.NotInstalled, "a check with an attribute runs only in the paceline daemon, not as an OCF executable")
		}
		return x.trackers.start(ctx, x)
	}
	var last error
	err := plugin.Until(ctx, x.Target+" to respond", func() (bool, error) {
		last = x.once(ctx)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return x.keeper.Begin(ctx)
}

func (x *check) Reload(ctx context.Context) error {
	if err := x.Validate(ctx); err != nil {
		return err
	}
	if x.Attribute == "" {
		return x.Start(ctx)
	}
	x.trackers.reload(ctx, x)
	return nil
}

func (x *check) Stop(ctx context.Context) error {
	if x.Attribute != "" {
		return errors.Join(x.trackers.stop(ctx, x), x.keeper.End(ctx))
	}
	return x.keeper.End(ctx)
}

func (x *check) Monitor(ctx context.Context) (plugin.State, error) {
	req := plugin.Request(ctx)
	if req.Interval > 0 && (secret.Unresolved(req, "target") || secret.Unresolved(req, "expect")) { // a tracker's loop would keep the reference
		return plugin.Running, errors.New("the check cannot run without its secret")
	}
	if x.Attribute != "" && x.trackers.resume(ctx, x) {
		return plugin.Running, nil
	}
	if x.Attribute != "" && req.Operation != resources.Stop {
		return plugin.Stopped, nil
	}
	if active, err := x.keeper.Active(ctx); !active || err != nil {
		return plugin.Stopped, err
	}
	if req.Operation == resources.Stop { // a hung service would use up the timeout
		return plugin.Running, nil
	}
	var last error
	for i := range x.Attempts {
		if i > 0 && !clock.Sleep(ctx, retryPause) {
			return plugin.Running, last
		}
		began := time.Now()
		if last = x.once(ctx); last == nil {
			if x.Slow > 0 && time.Since(began) > x.Slow {
				return plugin.Degraded, nil
			}
			return plugin.Running, nil
		}
	}
	return plugin.Running, fmt.Errorf("%w (%d attempts)", last, x.Attempts)
}

// once makes one attempt.
func (x *check) once(ctx context.Context) error {
	plugin.Doing(ctx, "waiting for a response from %s", x.Target)
	return x.probe().Run(ctx)
}

func (x *check) probe() probe.Probe {
	return probe.Probe{
		Kind: probe.Kind(x.Kind), Target: x.Target, Expect: x.Expect, Status: x.Status, Server: x.Server, Insecure: x.Insecure, Timeout: x.Each,
		User: x.User, Group: x.Group, Secure: x.Secure,
	}
}
