package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"

	godbus "github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"
)

// Config is how the class runs. The zero value is the systemd of this machine.
type Config struct {
	Dial    func(context.Context) (*godbus.Conn, error) // the connection ends with the context; nil: this machine's systemd
	UnitDir string                                      // where drop-ins go; empty: /run/systemd/system
	Logger  *slog.Logger                                // nil: none
}

// Runner runs the class "systemd".
type Runner struct {
	bus     *bus
	unitDir string
	log     *slog.Logger
	reloads reloads
	changed watch.Signal
	skipped sync.Map // by unit path: the last event.skipped
	started sync.Map // by unit: the invocation that the cluster has started, until it stops the unit

	mu      sync.Mutex
	stopped map[string]bool   // the units that Guard has seen inactive, and keeps so
	strays  map[string]string // by unit: the last invocation that appeared nevertheless
}

// New makes a Runner. It connects when it is first used.
func New(c Config) *Runner {
	if c.Dial == nil {
		c.Dial = dial
	}
	r := &Runner{bus: newBus(c.Dial), unitDir: cmp.Or(c.UnitDir, "/run/systemd/system"), log: supervisor.Logger(c.Logger), strays: map[string]string{}}
	r.reloads.wg = &r.bus.wg
	r.bus.listen(r.guardListener())
	return r
}

// Close ends the connection to systemd. Operations and watches must have ended.
func (r *Runner) Close() { r.bus.close() }

// Run runs one operation.
func (r *Runner) Run(ctx context.Context, req resources.Request) resources.Result {
	res := r.run(ctx, req)
	if req.Interval == 0 {
		r.changed.Notify()
	}
	if res.Code == resources.GenericError && ctx.Err() == context.DeadlineExceeded {
		res.TimedOut = true
	}
	return res.Trim()
}

func (r *Runner) run(ctx context.Context, req resources.Request) resources.Result {
	name, err := unitOf(req.Agent)
	if err != nil {
		if req.Operation == resources.Stop {
			return resources.Result{} // what is no unit does not run
		}
		return supervisor.Invalid(err)
	}
	if req.Operation == resources.MetaDataOp {
		b, _ := r.MetaData(ctx, req.Agent)
		return resources.Result{Output: string(b)}
	}
	u, err := r.bus.look(ctx, name)
	if err != nil {
		if req.Operation == resources.Stop && errors.Is(err, errNoSystemd) {
			return resources.Result{} // without systemd no unit runs
		}
		return failure(err)
	}
	switch req.Operation {
	case resources.Monitor:
		return r.monitor(ctx, u, req)
	case resources.Start:
		return r.start(ctx, u, req)
	case resources.Stop:
		return r.stop(ctx, u)
	case resources.Reload, resources.ReloadAgent:
		return r.job(ctx, u, "reload", "ReloadUnit")
	case resources.ValidateAll:
		res, _ := u.unusable()
		return res
	}
	return resources.Errorf(resources.Unimplemented, "systemd units do not support the operation %s", req.Operation)
}

func (r *Runner) monitor(ctx context.Context, u unit, req resources.Request) resources.Result {
	if req.Interval == 0 && (u.load == "loaded" || u.load == "not-found") {
		// A probe: the cluster has this unit from now on. To say so now saves the start the time for it.
		if err := r.manage(ctx, u); err != nil {
			r.log.Warn("cannot take control of the unit", "res", req.Resource, "unit", u.name, "cause", err)
		}
	}
	if res, bad := u.unusable(); bad && u.isDown() {
		return res
	}
	for pause := settleMin; ; {
		switch u.active {
		case "active", "reloading", "refreshing":
			return resources.Result{Output: u.warning()}
		case "inactive", "failed":
			if len(u.job) > 1 {
				break // a start is queued, perhaps as part of a restart
			}
			res := resources.Result{Code: resources.NotRunning}
			if u.active == "failed" || req.Interval > 0 {
				res.Reason = u.ended()
			}
			return res
		case "activating":
			if u.sub == "auto-restart" {
				return supervisor.Failf("%s", u.ended())
			}
		}
		if !clock.Sleep(ctx, pause) { // about to change: what it becomes is the answer
			return supervisor.Failf("unit %s is still %s (%s)", u.name, u.active, u.sub)
		}
		pause = min(2*pause, settleMax)
		var err error
		if u, err = r.bus.look(ctx, u.name); err != nil {
			return failure(err)
		}
	}
}

// warning tells about what systemd would do by itself.
func (u unit) warning() string {
	if u.file == "enabled" || u.file == "enabled-runtime" && u.isWanted() {
		return fmt.Sprintf("warning: unit %s is enabled: systemd starts it at boot, outside the cluster (systemctl disable %s)", u.name, u.name)
	}
	return ""
}

func (r *Runner) start(ctx context.Context, u unit, req resources.Request) resources.Result {
	if res, bad := u.unusable(); bad {
		return res
	}
	if err := r.manage(ctx, u); err != nil {
		return failure(err)
	}
	if w := u.warning(); w != "" {
		r.log.Warn("unit is enabled: systemd starts it at boot, outside the cluster", "res", req.Resource, "unit", u.name)
	}
	stray, err := r.admit(u)
	if err != nil {
		return failure(err)
	}
	method := "StartUnit"
	if r.foreign(ctx, u) {
		// This process may be older than what it depends on, such as its file system.
		r.log.Warn("the unit was started outside the cluster; restarting it", "unit", u.name)
		method = "RestartUnit"
		if stray {
			r.kill(ctx, u) // in a graceful stop, a stray copy could save its state over the real data
		}
	} else if u.active == "active" {
		return resources.Result{Output: u.warning()}
	}
	// The cluster counts the starts. systemd's own limit, of five in ten seconds, is begun anew for each, and a failure forgotten.
	if err := r.forget(ctx, u); err != nil {
		return failure(fmt.Errorf("reset the failed state of unit %s: %w", u.name, err))
	}
	if res := r.job(ctx, u, resources.Start, method); res.Code != resources.OK {
		return res
	}
	now, err := r.bus.look(ctx, u.name)
	if err != nil {
		return failure(err)
	}
	if !now.runs() {
		if now.active == "inactive" && now.unmet {
			return supervisor.Failf("unit %s was not started because one of its conditions is not met on this node (systemctl status %s)", u.name, u.name)
		}
		if now.active == "inactive" && now.result == "success" {
			return supervisor.Failf("unit %s exited right after it started: if that is intended, set RemainAfterExit=yes", u.name)
		}
		return supervisor.Failf("started, but %s", now.ended())
	}
	r.started.Store(u.name, now.invocation)
	return resources.Result{Output: u.warning()}
}

// forget makes systemd forget that a unit has failed, and how often it was started.
func (r *Runner) forget(ctx context.Context, u unit) error {
	_, err := r.bus.call(ctx, managerPath, manager+"ResetFailedUnit", u.name)
	if e, ok := errors.AsType[godbus.Error](err); ok && strings.HasSuffix(e.Name, ".NoSuchUnit") {
		return nil // it is not loaded: there is nothing to forget
	}
	return err
}

func (r *Runner) kill(ctx context.Context, u unit) {
	_, _ = r.bus.call(ctx, managerPath, manager+"KillUnit", u.name, "all", int32(unix.SIGKILL)) // gone meanwhile is as good
}

func (r *Runner) stop(ctx context.Context, u unit) resources.Result {
	r.started.Delete(u.name)
	if u.active == "inactive" && len(u.job) <= 1 { // a start that waits would make it run later
		return resources.Result{}
	}
	if u.active == "failed" && len(u.job) <= 1 {
		// No process of it is left, or systemd would say deactivating. A stop forgets the failure, so that the next start counts anew.
		if err := r.forget(ctx, u); err != nil {
			r.log.Info("cannot reset the failed state of the unit", "unit", u.name, "cause", err)
		}
		return resources.Result{}
	}
	if end, ok := ctx.Deadline(); ok {
		help := time.AfterFunc(time.Until(end)-time.Until(end)/killShare, func() {
			r.log.Warn("unit did not stop gracefully; killing it", "unit", u.name)
			r.kill(ctx, u)
		})
		defer help.Stop()
	}
	res := r.job(ctx, u, resources.Stop, "StopUnit")
	now, err := r.bus.look(ctx, u.name)
	if err == nil && now.isDown() {
		_ = r.forget(ctx, u) // a unit that had to be killed counts as failed; it is stopped, which is all we want
		return resources.Result{}
	}
	if res.Code == resources.OK && err != nil {
		return failure(err)
	}
	if res.Code == resources.OK {
		return supervisor.Failf("the stop of unit %s completed, but the unit is %s (%s)", u.name, now.active, now.sub)
	}
	return res
}

// Watch calls changed when the unit leaves the active state, or is started anew by somebody else.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	name, err := unitOf(req.Agent)
	if err != nil {
		return err
	}
	events := make(chan struct{}, 1) // what the unit is now counts, not how often it changed
	var own atomic.Value             // where the unit is on the bus: by its first name, whatever the resource calls it
	own.Store(pathOf(name))
	defer r.bus.listen(func(e event) {
		if e.lost || e.path != "" && e.path == own.Load() {
			watch.Wake(events)
		}
	})()
	for invocation, known := "", false; ; {
		u, err := r.bus.look(ctx, name)
		if path := pathOf(u.name); err == nil && path != own.Load() {
			own.Store(path)
			continue // what happened between the look and this moment was not heard
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			changed(fmt.Sprintf("unit %s: %v", name, err))
		case u.isDown() || u.active == "activating" && u.sub == "auto-restart":
			changed(u.ended())
		case u.active == "active" && known && u.invocation != invocation:
			changed(fmt.Sprintf("unit %s was restarted outside the cluster", u.name))
			invocation = u.invocation
		case u.active == "active":
			invocation, known = u.invocation, true
		case u.active == "deactivating":
			changed(fmt.Sprintf("unit %s is being stopped", u.name))
		}
		if !clock.Wait(ctx, events) {
			return ctx.Err()
		}
	}
}
