package vm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/vm/qmp"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

const (
	// prepareTimeout bounds the target's preparation.
	prepareTimeout = time.Minute
	// waitMin is the minimum time that an orphaned copy waits for migrate_from.
	waitMin = time.Minute
	// exitTimeout bounds the wait for QEMU's exit after a failed migration. It is shorter than the source's wait for the reply.
	exitTimeout = replyTimeout / 2
)

// copies are the uncommitted incoming migrations. Each has a marker file in its run directory, which survives a daemon restart.
type copies struct {
	mu   sync.Mutex
	list map[string]*incoming
}

// incoming is an incoming migration. Its lock is held during every action on it.
type incoming struct {
	sync.Mutex
	state      targetState
	generation int // counts migrations, so that an old timer does not expire a newer copy
}

func (r *Runner) incomingOf(resource string) *incoming {
	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	a := r.copies.list[resource]
	if a == nil {
		a = &incoming{}
		if statefile.Exists(filepath.Join(r.runDir(resource), copyMark)) {
			a.state = targetOrphaned // left by an earlier daemon
		}
		if r.copies.list == nil {
			r.copies.list = map[string]*incoming{}
		}
		r.copies.list[resource] = a
	}
	return a
}

// Receiving reports whether a migration to this node would fail if the daemon exited.
func (r *Runner) Receiving() bool {
	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	for _, a := range r.copies.list {
		if !a.TryLock() { // its QEMU is being started or resumed
			return true
		}
		receiving := a.state == targetReceiving
		a.Unlock()
		if receiving {
			return true
		}
	}
	return false
}

// handleEvent applies an event to a VM's incoming migration.
func (r *Runner) handleEvent(ctx context.Context, req resources.Request, n targetEvent) error {
	a := r.incomingOf(req.Resource)
	a.Lock()
	defer a.Unlock()
	next, run, end := a.state.next(n)
	if run {
		if res := r.probeProcess(ctx, req); res.Code == resources.NotRunning {
			a.state = targetIdle
			return fmt.Errorf("the incoming VM has exited: %s", res.Reason)
		}
	}
	var err error
	switch {
	case run:
		err = r.resumeCopy(ctx, req)
	case end:
		err = supervisor.Err(r.kill(ctx, req))
	}
	if err == nil {
		a.state = next
	}
	if a.state == targetOwner { // from now on it is an ordinary VM
		a.state = targetIdle
	}
	return err
}

// resumeCopy resumes a migrated guest. The marker is removed first: a running VM must never count as a copy.
func (r *Runner) resumeCopy(ctx context.Context, req resources.Request) error {
	dir := r.runDir(req.Resource)
	q, err := dialQMP(ctx, dir)
	if err != nil {
		return err
	}
	defer q.Close()
	s, err := queryMigration(ctx, q)
	if err == nil && s.Status != "completed" {
		err = fmt.Errorf("the migration of the VM is incomplete (%s)", s.Status)
	}
	if err == nil {
		err = os.Remove(filepath.Join(dir, copyMark))
	}
	if err == nil {
		err = q.Do(ctx, "cont", nil, nil)
	}
	if err != nil {
		return err
	}
	r.announce(ctx, q, req.Resource)
	r.started.Of(req.Resource).Notify()
	return nil
}

// announce updates the switches' MAC tables at once.
func (r *Runner) announce(ctx context.Context, q *qmp.Client, resource string) {
	if err := q.Do(ctx, "announce-self", map[string]int{"initial": 20, "max": 500, "rounds": 6, "step": 80}, nil); err != nil {
		r.log.Warn("cannot announce a VM on the network after a migration", "res", resource, "err", err)
	}
}

// migrateFrom makes sure that the migrated VM is running.
func (r *Runner) migrateFrom(ctx context.Context, req resources.Request) resources.Result {
	native.Doing(ctx, "resuming the migrated VM")
	if err := r.handleEvent(ctx, req, eventMigrateFrom); err != nil {
		return supervisor.Result(err)
	}
	if res := r.health(ctx, req); res.Code != resources.Degraded {
		return res
	}
	return resources.Result{} // a full disk is for the monitor to report: a failure here would reboot the VM
}

// Serve accepts migrations until the listener is closed. Only cluster nodes may be able to reach it.
func (r *Runner) Serve(ctx context.Context, l net.Listener) {
	var wg sync.WaitGroup
	defer wg.Wait()
	stop := watch.CloseWhenDone(ctx, l)
	defer stop()
	marks, _ := filepath.Glob(filepath.Join(r.dir, "*", copyMark)) // the pattern is valid
	for _, m := range marks {                                      // copies left by an earlier daemon
		if name, err := os.ReadFile(m); err == nil {
			wg.Go(func() {
				r.discard(ctx, string(name), 0, false)
				r.expire(ctx, string(name), waitMin)
			})
		}
	}
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer c.Close()
			defer watch.CloseWhenDone(ctx, c)()
			var o migrationRequest
			if receive(c, &o) != nil {
				return
			}
			if o.Data {
				r.serveData(ctx, c, o.Machine)
				return
			}
			r.serveControl(ctx, c, o)
		})
	}
}

// expire terminates an unclaimed copy after a delay, unless a newer one has arrived meanwhile.
func (r *Runner) expire(ctx context.Context, resource string, after time.Duration) {
	a := r.incomingOf(resource)
	mine := a.currentGeneration()
	if !clock.Sleep(ctx, after) || a.currentGeneration() != mine {
		return
	}
	if err := r.handleEvent(ctx, internalRequest(resource), eventExpire); err != nil {
		r.log.Warn("cannot terminate an incoming migration", "res", resource, "err", err)
	}
}

// internalRequest returns a request for actions that the cluster did not schedule.
func internalRequest(resource string) resources.Request {
	return resources.Request{Agent: Agent, Resource: resource, Timeout: prepareTimeout}
}

// serveData forwards the migration stream to the waiting QEMU.
func (r *Runner) serveData(ctx context.Context, c net.Conn, resource string) {
	first, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	var in net.Conn
	q, err := dialQMP(first, r.runDir(resource))
	if err == nil {
		in, err = openStream(first, q, "migrate-incoming")
		q.Close()
	}
	if err != nil {
		_ = send(c, migrationReply{Error: err.Error()}) // the source may have disconnected
		return
	}
	if send(c, migrationReply{}) != nil {
		in.Close()
		return
	}
	proxy(in, c)
}

// serveControl prepares a copy of a VM, and keeps it until it is committed or abandoned.
func (r *Runner) serveControl(ctx context.Context, c net.Conn, o migrationRequest) {
	req := internalRequest(o.Machine)
	req.Params = o.Booted
	first, cancel := context.WithTimeout(ctx, prepareTimeout)
	err := r.startIncoming(first, req, o)
	cancel()
	if err != nil {
		r.log.Info("an incoming migration was not accepted", "res", o.Machine, "err", err)
		_ = send(c, migrationReply{Error: err.Error()}) // the source may have disconnected
		return
	}
	generation := r.incomingOf(o.Machine).currentGeneration()
	var next migrationRequest
	if err = send(c, migrationReply{}); err == nil {
		err = receive(c, &next)
	}
	if err == nil && next.QueryError {
		_ = send(c, migrationReply{Error: r.exitOutput(ctx, req)}) // the source may have disconnected
	}
	if err == nil && next.Commit {
		if err := (Console{r.runDir(o.Machine)}).appendLog(next.Screen); err != nil {
			r.log.Warn("cannot carry over the console log of a migrated VM", "res", o.Machine, "err", err)
		}
		err = r.handleEvent(ctx, req, eventCommit)
		text := ""
		if err != nil {
			text = err.Error()
		}
		_ = send(c, migrationReply{Error: text}) // migrate_from follows in any case
		return
	}
	r.discard(ctx, o.Machine, generation, err == nil && (next.Abort || next.QueryError))
	if err := r.handleEvent(ctx, req, eventDisconnect); err != nil {
		r.log.Warn("cannot clean up an incoming migration", "res", o.Machine, "err", err)
	}
	r.expire(ctx, o.Machine, max(o.Wait, waitMin))
}

// exitOutput waits for a failed QEMU to exit and returns its messages. It returns "" if QEMU keeps running.
func (r *Runner) exitOutput(ctx context.Context, req resources.Request) string {
	ctx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	for r.probeProcess(ctx, req).Code == resources.OK {
		if !clock.Sleep(ctx, readyPause) {
			return ""
		}
	}
	log, _ := os.ReadFile(filepath.Join(r.runDir(req.Resource), qemuLog)) // best effort
	var messages []string
	for line := range strings.Lines(string(log)) {
		messages = append(messages, lastQEMUError(line))
	}
	const most = 5 // lines; the log has the rest
	return strings.Join(messages[:min(len(messages), most)], "; ")
}

// startIncoming starts a QEMU that matches the source's and waits for the migration.
func (r *Runner) startIncoming(ctx context.Context, req resources.Request, o migrationRequest) error {
	a := r.incomingOf(req.Resource)
	a.Lock()
	defer a.Unlock()
	s, h, res := r.validate(req)
	if res.Code != resources.OK {
		return errors.New(res.Reason)
	}
	if s.lease != "" {
		return errors.New("it holds a lease, which two nodes cannot share")
	}
	if emulates := !strings.Contains(strings.Join(o.Arguments, " "), "-accel kvm"); !emulates && !h.kvm {
		return errors.New("this node has no hardware virtualization (KVM)")
	}
	if r.probeProcess(ctx, req).Code == resources.OK {
		if a.state == targetIdle {
			return errors.New("it is already running there")
		}
		if err := supervisor.Err(r.kill(ctx, req)); err != nil {
			return err
		}
	}
	a.state = targetIdle
	for _, e := range o.Disks {
		if err := e.verify(s.assumeShared); err != nil {
			return err
		}
	}
	if err := checkMemory(s); err != nil {
		return err
	}
	dir := r.runDir(req.Resource)
	if err := s.prepareIncoming(dir, o.Seed); err != nil {
		return err
	}
	if len(o.Token) > 0 {
		if err := r.writeNodeDir(dir, o.Token); err != nil {
			return err
		}
	}
	arguments := make([]string, len(o.Arguments))
	for i, w := range o.Arguments {
		arguments[i] = strings.ReplaceAll(w, o.Dir+"/", dir+"/")
	}
	q, res := r.launch(ctx, req, "", dir, arguments, "-incoming", "defer")
	if res.Code != resources.OK {
		return errors.New(res.Reason)
	}
	defer q.Close()
	err := q.Do(ctx, "migrate-set-capabilities", capabilities("return-path", "late-block-activate"), nil)
	if err == nil {
		err = r.attachTaps(s)
	}
	if err != nil {
		r.kill(context.WithoutCancel(ctx), req)
		return err
	}
	a.state = targetReceiving
	a.generation++
	return nil
}

// prepareIncoming creates the run directory of an incoming VM, with the copy marker and the cloud-init files.
func (s settings) prepareIncoming(dir string, seed []seedFile) error {
	s.cloudInit = false
	err := s.prepare(dir)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, copyMark), []byte(s.name), 0o600)
	}
	if err == nil && len(seed) > 0 {
		err = os.MkdirAll(filepath.Join(dir, seedDir), 0o700)
	}
	for _, f := range seed {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, seedDir, filepath.Base(f.Name)), f.Text, 0o600)
		}
	}
	return err
}
