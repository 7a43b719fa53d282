// Package dlm is the native agent ocf:paceline:dlm: the kernel's distributed lock manager, for GFS2, OCFS2 and lvmlockd.
//
// A start spawns a controller process and registers it in a node attribute. The daemon relays that process's connection to the coordinator,
// where this agent decides on members and POSIX locks. docs/contributing/dlm.md has the design.
package dlm

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dlm/controller"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

const (
	// noteName is the note that exists from before a controller starts until its registration is withdrawn. A node has one controller,
	// whatever the resource is called.
	noteName = "controller"
	// retiredName is the note that a controller has ended without a lockspace in this boot.
	retiredName = "retired"
	// retireWait bounds how long a successful stop tries to notify the coordinator.
	retireWait = 8 * time.Second
	stopPoll   = 100 * time.Millisecond
)

// system is the machine's part, which tests replace.
type system struct {
	loadModule func(context.Context) error
	lockspaces func() []string
	rival      func() bool
	spawn      func(socket controller.Socket, token, cluster string) error
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	host    cluster.Host
	log     *slog.Logger
	notes   native.Notes
	socket  controller.Socket
	system  system
	started chan struct{} // capacity 1: a controller was spawned

	surveyInterval time.Duration // tests shorten it

	// life is held while the controller is spawned or ended, and while its registration is changed.
	life sync.Mutex

	mu           sync.Mutex
	status       lockspace.Status     // zero without a controller
	waitingSince map[string]time.Time // by lockspace
	unblocked    time.Time            // when status.Blocked last ended
	startsResume time.Time            // like unblocked, but zero if a join has failed since
	usableAgain  time.Time            // when blocksAccess(status) last ended
	failed       watch.Signal         // the controller has failed or ended
}

// New makes the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{
		host: c.Host, log: c.Logger, notes: native.NewNotes(c.RunDir, "dlm"), socket: controller.Socket(filepath.Join(c.RunDir, "dlm.sock")),
		system:         system{controller.LoadModule, controller.Lockspaces, controller.Rival, controller.Spawn},
		surveyInterval: lockspace.SurveyInterval, started: make(chan struct{}, 1), waitingSince: map[string]time.Time{},
	}
	r.Agent = &native.Agent{
		Meta:       meta,
		Operations: supervisor.Operations(r.start, r.stop, r.monitor),
	}
	return r
}

func (r *Runner) noted() bool { return r.notes.Load(noteName, new(bool)) }

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.host == nil {
		return supervisor.Unavailablef("the DLM runs only in the daemon of a cluster member")
	}
	if res := r.spawn(ctx); res.Code != resources.OK {
		return res
	}
	native.Doing(ctx, "waiting for the coordinator to admit this node to the DLM")
	var st lockspace.Status
	err := r.socket.Watch(ctx, func(now lockspace.Status) bool { st = now; return !st.Ready && st.Fault == "" })
	switch {
	case ctx.Err() != nil:
		return supervisor.Failf("the coordinator has not admitted this node to the DLM")
	case err != nil:
		return supervisor.Result(err)
	case st.Fault != "":
		return supervisor.Failf("%s", st.Fault)
	case !st.Fencing && !resources.NewValues(&meta, req.Params).Bool(allowUnfenced):
		return supervisor.Invalidf(
			"the DLM needs fencing, which is disabled: a failed node would block the others; configure a fence device and set fencing-enabled=true")
	}
	return resources.Result{}
}

// spawn starts a controller unless one runs.
func (r *Runner) spawn(ctx context.Context) resources.Result {
	r.life.Lock()
	defer r.life.Unlock()
	if _, err := r.socket.Status(ctx); !errors.Is(err, controller.ErrNotRunning) {
		return supervisor.Result(err)
	}
	if r.system.rival() {
		return supervisor.Unavailablef("dlm_controld is running, and a kernel can have only one control program; stop and disable dlm.service")
	}
	if err := r.uncontrolled(); err != nil {
		return supervisor.Result(err)
	}
	native.Doing(ctx, "loading the kernel module dlm")
	if err := r.system.loadModule(ctx); err != nil {
		return supervisor.Unavailablef("cannot load the kernel module dlm (%v); install a kernel or a package of extra modules that has it", err)
	}
	if err := r.notes.Save(noteName, true); err != nil {
		return supervisor.Result(err)
	}
	defer watch.Wake(r.started)
	return supervisor.Result(r.system.spawn(r.socket, rand.Text(), r.host.ClusterName()))
}

// uncontrolled describes the kernel's lockspaces, if it has any. No controller runs.
func (r *Runner) uncontrolled() error {
	names := strings.Join(r.system.lockspaces(), ", ")
	switch {
	case names == "":
		return nil
	case r.noted():
		return errors.New("the DLM controller has died, which stopped the lockspaces " + names + "; the node has to be rebooted")
	}
	return errors.New("the lockspaces " + names + " were not created under paceline; unmount their file systems and stop lvmlockd first")
}

func (r *Runner) monitor(ctx context.Context, _ resources.Request) resources.Result {
	st, err := r.socket.Status(ctx)
	switch {
	case errors.Is(err, controller.ErrNotRunning):
		if err := r.uncontrolled(); err != nil {
			return supervisor.Result(err)
		}
		return resources.Result{Code: resources.NotRunning}
	case st.Fault != "":
		return supervisor.Failf("%s", st.Fault)
	}
	return supervisor.Result(err)
}

func (r *Runner) stop(ctx context.Context, _ resources.Request) resources.Result {
	for {
		exited, leaving, err := r.exit(ctx)
		if err != nil {
			return supervisor.Result(err)
		}
		if exited && len(r.system.lockspaces()) == 0 {
			break
		}
		if clock.Sleep(ctx, stopPoll) {
			continue
		}
		if exited {
			return supervisor.Result(r.uncontrolled())
		}
		names := strings.Join(r.system.lockspaces(), ", ")
		if leaving {
			return supervisor.Failf("the kernel has not finished leaving the lockspaces %s; see `paceline status` and `dmesg`", names)
		}
		return supervisor.Failf("the lockspaces %s are still in use; order their file systems and lvmlockd after this resource", names)
	}
	if r.host != nil {
		ctx, cancel := context.WithTimeout(ctx, retireWait)
		defer cancel()
		if err := r.retire(ctx); err != nil { // Coordinate tries again
			r.log.Warn("cannot tell the coordinator yet that the DLM has stopped", "cause", err)
		}
	}
	return resources.Result{}
}

// exit ends the controller once the kernel has no lockspace. The kernel keeps one for a while after the controller has finished the leave, and
// a lockspace without a controller gets the node fenced. leaving means that lockspaces remain, but none is in use.
func (r *Runner) exit(ctx context.Context) (exited, leaving bool, err error) {
	r.life.Lock()
	defer r.life.Unlock()
	if len(r.system.lockspaces()) == 0 {
		exited, err = r.socket.Exit(ctx)
		return exited, false, err
	}
	st, err := r.socket.Status(ctx)
	if errors.Is(err, controller.ErrNotRunning) {
		return true, false, nil
	}
	inUse := func(s lockspace.SpaceStatus) bool {
		return s.State != lockspace.Leaving && s.State != lockspace.Refused
	}
	return false, st.Fault == "" && !slices.ContainsFunc(st.Spaces, inUse), err
}

// Watch implements resources.Watcher.
func (r *Runner) Watch(ctx context.Context, _ resources.Request, changed func(why string)) error {
	for failed := r.failed.Subscribe(ctx); clock.Wait(ctx, failed); {
		changed("the DLM controller has failed or ended")
	}
	return nil
}
