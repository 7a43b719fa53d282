package vm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/vm/qmp"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
)

const (
	// retryInterval is how often a guest paused by a disk is resumed, and its taps are checked.
	retryInterval = 5 * time.Second
	// ioQuiet is the time without I/O errors after which io_timeout starts over.
	ioQuiet = 5 * time.Minute
	// logMax is the size at which a log is rotated; one previous file is kept.
	logMax = 1 << 20
	// logPause is the interval between size checks; a serial port writes little in that time.
	logPause = 10 * time.Second
)

func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	if res := r.health(ctx, req); res.Code != resources.OK {
		if res.Code == resources.NotRunning && req.Interval == 0 && req.Revision != 0 {
			r.discardOrphan(ctx, req.Resource)
		}
		if statefile.Exists(filepath.Join(r.runDir(req.Resource), poweroffMark)) && res.Code == resources.NotRunning && res.Reason != "" {
			res.Reason = "the guest has powered itself off; it stays off only if it was started with on_poweroff=stay"
		}
		return res
	}
	return r.checkDrift(req)
}

// health checks that the guest is running. QEMU has the operation's whole timeout to respond, because it stalls when its storage does.
func (r *Runner) health(ctx context.Context, req resources.Request) resources.Result {
	if res := r.probeProcess(ctx, req); res.Code != resources.OK {
		return res
	}
	if r.isWaitingCopy(ctx, req.Resource) {
		return resources.Errorf(resources.NotRunning,
			"an incoming migration of the VM is waiting on this node and has not been committed yet")
	}
	q, err := dialQMP(ctx, r.runDir(req.Resource))
	if errors.Is(err, qmp.ErrEnded) {
		return r.probeProcess(ctx, req) // it has just exited
	} else if err != nil {
		return supervisor.Failf("QEMU is running but does not respond: %v", err)
	}
	defer q.Close()
	r.rollBackInterrupted(ctx, req, q)
	status, err := wakeAndQueryStatus(ctx, q)
	if err != nil {
		return supervisor.Failf("QEMU is running but does not respond: %v", err)
	}
	if why, hung := r.hungReasons.Load(req.Resource); hung && status == "running" {
		return supervisor.Failf("%s", why)
	}
	full := ""
	if status == "io-error" {
		full = fullDisk(ctx, q)
	}
	if status == "io-error" && full == "" { // supervise may have cleared the disk's status between the two queries
		if status, err = queryStatus(ctx, q); err != nil {
			return supervisor.Failf("QEMU is running but does not respond: %v", err)
		}
		if status == "io-error" {
			full = fullDisk(ctx, q)
		}
	}
	switch _, resuming := r.resuming.Load(req.Resource); {
	case status == "io-error" && full == "" && resuming:
		return resources.Errorf(resources.Degraded, "the VM is paused by an I/O error, which is retried until io_timeout ends")
	case status == "shutdown" && req.Params["on_poweroff"] == "stay":
		return resources.Errorf(resources.Degraded, "the guest has powered itself off; `paceline resource restart %s` boots it", req.Resource)
	}
	return statusResult(status, full)
}

// statusResult maps QEMU's run state to a result. full names a disk that is out of space.
func statusResult(status, full string) resources.Result {
	switch status {
	case "running":
		return resources.Result{}
	case "prelaunch", "inmigrate", "shutdown", "postmigrate":
		return resources.Errorf(resources.NotRunning, "QEMU is running, but its guest is not (%s)", status)
	case "io-error":
		if full != "" { // a failover would not provide more space
			return resources.Errorf(resources.Degraded, "the VM is paused: no space is left for %s. It resumes when space is available",
				full)
		}
		return supervisor.Failf("the VM is paused: one of its disks returns I/O errors")
	case "guest-panicked":
		return supervisor.Failf("the guest kernel has crashed (panic)")
	}
	return supervisor.Failf("the VM is paused (%s)", status)
}

// fullDisk returns the name of a disk that is out of space, or "".
func fullDisk(ctx context.Context, q *qmp.Client) string {
	var disks []struct {
		Status   string `json:"io-status"`
		Inserted struct {
			File string `json:"file"`
		} `json:"inserted"`
	}
	if err := q.Do(ctx, "query-block", nil, &disks); err != nil {
		return ""
	}
	for _, d := range disks {
		if d.Status == "nospace" {
			return d.Inserted.File
		}
	}
	return ""
}

// Watch calls changed when the VM exits or its state changes.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		defer cancel()
		if err := r.processes.Watch(ctx, r.processRequest(req, resources.Monitor), changed); ctx.Err() == nil {
			r.log.Warn("cannot watch the VM's process; its exit will not be detected immediately", "res", req.Resource, "err", err)
		}
	})
	for {
		next := r.started.Of(req.Resource).Next()
		// Registered before the check, so that a start in between is not missed.
		if r.probeProcess(ctx, req).Code == resources.OK {
			if err := r.supervise(ctx, req, changed); watch.Failed(ctx, err) {
				return err
			}
		}
		if !clock.Wait(ctx, next) {
			return ctx.Err()
		}
	}
}

// supervise runs until QEMU exits. It reports events, resumes a guest paused by a disk, reattaches taps and rotates logs.
func (r *Runner) supervise(ctx context.Context, req resources.Request, changed func(why string)) error {
	resource := req.Resource
	dir := r.runDir(resource)
	q, err := qmp.Dial(ctx, filepath.Join(dir, eventsSocket))
	if errors.Is(err, qmp.ErrEnded) {
		return nil
	} else if err != nil {
		return fmt.Errorf("watch %s: %w", resource, err)
	}
	defer q.Close()
	ioTimeout := resources.NewValues(&meta, req.Params).Duration("io_timeout")
	var paused time.Duration // by recent I/O errors
	var lastError time.Time
	if ioTimeout > 0 {
		r.resuming.Store(resource, q)
		defer r.resuming.CompareAndDelete(resource, q)
	}
	changed("events may have been missed")
	if limit := resources.NewValues(&meta, req.Params).Duration("guest_timeout"); limit >= guestTimeoutMin {
		stop := parallel.Start(ctx, func(ctx context.Context) { r.watchGuest(ctx, resource, limit, q, changed) })
		defer stop()
	}
	again, logs := time.Tick(retryInterval), time.Tick(logPause)
	for connected := true; ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case e, open := <-q.Events():
			if !open {
				return nil
			}
			if e.Name == "SHUTDOWN" && bytes.Contains(e.Data, []byte(`"guest-shutdown"`)) {
				_ = os.WriteFile(filepath.Join(dir, poweroffMark), nil, 0o600) // it only improves the monitor's reason
			}
			if why := events[e.Name]; why != "" {
				changed(why)
			}
		case <-again:
			if ioTimeout > 0 && time.Since(lastError) > ioQuiet {
				paused = 0
				r.resuming.Store(resource, q)
			}
			r.resume(ctx, resource, q, changed, func() bool {
				lastError = time.Now()
				paused += retryInterval
				_, unreported := r.resuming.Load(resource)
				return paused-retryInterval < ioTimeout || ioTimeout > 0 && !unreported // no recovery follows the report in maintenance
			})
			if err := r.reconnect(req); connected != (err == nil) {
				connected = err == nil
				changed("the node's network has changed")
			}
		case <-logs:
			for _, name := range []string{consoleLog, qemuLog} {
				if err := rotateLog(filepath.Join(dir, name)); err != nil {
					r.log.Warn("cannot limit the size of a VM log", "res", resource, "err", err)
				}
			}
		}
	}
}

// events are the QMP events that trigger a monitor.
var events = map[string]string{
	"SHUTDOWN":       "the guest has powered off",
	"GUEST_PANICKED": "the guest kernel has crashed",
	"BLOCK_IO_ERROR": "a disk returned an I/O error",
	"SUSPEND":        "the guest has suspended itself",
	"STOP":           "the guest is paused",
	"RESUME":         "the guest has resumed",
}

// resume resumes a guest that was paused by a full disk or, if mayRetry agrees, by another I/O error. QEMU repeats the failed request.
func (r *Runner) resume(ctx context.Context, resource string, q *qmp.Client, changed func(why string), mayRetry func() bool) {
	ctx, cancel := context.WithTimeout(ctx, retryInterval)
	defer cancel()
	status, err := queryStatus(ctx, q)
	if err != nil || status != "io-error" {
		return
	}
	if fullDisk(ctx, q) == "" && !mayRetry() {
		r.resuming.Delete(resource)
		changed("a disk keeps returning I/O errors")
		return
	}
	if err := q.Do(ctx, "cont", nil, nil); err != nil {
		r.log.Warn("cannot resume a guest that was paused by its disk", "res", resource, "err", err)
		return
	}
	changed("the guest was resumed")
}

// rotateLog copies a log that has reached logMax to a second file and truncates it. QEMU appends, so it is unaffected.
func rotateLog(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Size() < logMax {
		return nil // small enough, or removed with the VM
	}
	b, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path+".1", b, 0o600)
	}
	return errors.Join(err, os.Truncate(path, 0))
}
