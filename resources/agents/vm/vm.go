package vm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/process"
	"paceline/resources/agents/remote/guest"
	"paceline/resources/agents/vm/qmp"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

const (
	// dialBudget bounds one attempt to reach the guest, be it its agent or an address.
	dialBudget = time.Second
	// readyPause is the interval between readiness checks.
	readyPause = 50 * time.Millisecond
	// nameMax is the longest resource name that is used as a directory name: socket paths must be short.
	nameMax = 32
)

// Config configures the agent.
type Config struct {
	RunDir string       // cleared at boot; empty: /run/paceline
	Cgroup string       // a delegated cgroup (version 2); empty: VMs get no cgroup of their own
	Logger *slog.Logger // nil: none
	// Cluster returns the cluster's name, from which UUIDs and MAC addresses are derived. A remote node learns it when it joins.
	Cluster func() string
	// Remote is set on a remote node.
	Remote bool
	// Dial connects to Serve on the named node; nil disables live migration.
	Dial func(ctx context.Context, node string) (net.Conn, error)
	// Guests provides the binary and the token for guest nodes.
	Guests guest.Provisioner
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	dir          string
	cluster      func() string
	remote       bool
	guests       guest.Provisioner
	log          *slog.Logger
	dial         func(ctx context.Context, node string) (net.Conn, error)
	program      func() (string, error)                        // finds QEMU
	pauseForCopy func(ctx context.Context, q *qmp.Client) bool // whether to pause a guest while its memory is copied
	processes    *process.Runner
	started      watch.Signals // by resource; notified by each start
	warnEmulated sync.Once     // logs the missing KVM once
	tapMu        sync.Mutex    // held while taps are attached

	hungReasons sync.Map // by resource: why its guest counts as hung

	copies   copies
	leaving  sync.Map // the *outgoing of each running migrate_to
	resuming sync.Map // has the resources whose I/O errors are still retried
}

// New returns the agent.
func New(c Config) *Runner {
	c.RunDir = cmp.Or(c.RunDir, "/run/paceline")
	c.Logger = supervisor.Logger(c.Logger)
	if c.Cluster == nil {
		c.Cluster = func() string { return "" }
	}
	r := &Runner{dir: filepath.Join(c.RunDir, "vm"), cluster: c.Cluster, remote: c.Remote, guests: c.Guests, log: c.Logger, dial: c.Dial, program: findQEMU,
		pauseForCopy: isEmulated}
	r.processes = process.New(process.Config{RunDir: r.dir, Kind: "vm", Cgroup: c.Cgroup, Logger: c.Logger})
	r.Agent = &native.Agent{
		Meta: meta,
		Operations: map[string]native.Operation{
			resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor,
			resources.MigrateTo: r.migrateTo, resources.MigrateFrom: r.migrateFrom,
			// A reload always succeeds, because a failure would reboot the VM. The monitor reports parameters that would fail the next boot.
			resources.ReloadAgent: supervisor.Nothing,
		},
		Parse: r.parse, Requires: r.requires,
		Validate: func(_ context.Context, req resources.Request) resources.Result {
			_, _, res := r.validate(req)
			return res
		},
	}
	return r
}

func (r *Runner) runDir(resource string) string { return runDir(r.dir, resource) }

// runDir returns the directory of a VM's sockets and logs.
func runDir(dir, resource string) string {
	name := url.PathEscape(resource)
	if len(name) > nameMax {
		name = fmt.Sprintf("%x", sha256.Sum256([]byte(resource)))[:nameMax]
	}
	return filepath.Join(dir, name)
}

// probeProcess asks the process agent whether QEMU runs.
func (r *Runner) probeProcess(ctx context.Context, req resources.Request) resources.Result {
	return r.processes.Run(ctx, r.processRequest(req, resources.Monitor))
}

// processRequest builds a request to the process agent that runs QEMU. That agent finds the process by its own records.
func (r *Runner) processRequest(req resources.Request, operation string) resources.Request {
	return resources.Request{
		Agent: process.Agent, Resource: req.Resource, Operation: operation, Timeout: req.Timeout, Node: req.Node,
		Params: map[string]string{"log_file": filepath.Join(r.runDir(req.Resource), qemuLog)},
	}
}

// validate parses the parameters, and checks that this node has what they refer to.
func (r *Runner) validate(req resources.Request) (settings, host, resources.Result) {
	s, err := r.settingsOf(req)
	if err != nil {
		return s, host{}, supervisor.Invalid(err)
	}
	if _, err := r.program(); err != nil {
		return s, host{}, supervisor.Unavailable(err)
	}
	h, err := inspectHost(s)
	if err != nil {
		return s, h, supervisor.Result(err) // may be temporary, so do not ban the node
	}
	return s, h, resources.Result{}
}

// state is the result of query-status.
type state struct {
	Status string `json:"status"`
}

func queryStatus(ctx context.Context, q *qmp.Client) (string, error) {
	var s state
	err := q.Do(ctx, "query-status", nil, &s)
	return s.Status, err
}

// wakeAndQueryStatus is queryStatus, but first wakes a guest that has suspended itself to RAM.
func wakeAndQueryStatus(ctx context.Context, q *qmp.Client) (string, error) {
	status, err := queryStatus(ctx, q)
	for err == nil && status == "suspended" {
		_ = q.Do(ctx, "system_wakeup", nil, nil) // refused if the guest has woken meanwhile
		clock.Sleep(ctx, readyPause)
		status, err = queryStatus(ctx, q)
	}
	return status, err
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	s, h, res := r.validate(req)
	if res.Code != resources.OK {
		return res
	}
	if err := r.handleEvent(ctx, req, eventStart); err != nil {
		return supervisor.Failf("terminate an incoming migration: %v", err)
	}
	dir := r.runDir(req.Resource)
	if r.probeProcess(ctx, req).Code == resources.OK {
		q, err := dialQMP(ctx, dir)
		if err != nil {
			return supervisor.Failf("QEMU is running but does not respond: %v", err)
		}
		defer q.Close()
		if now, err := wakeAndQueryStatus(ctx, q); err != nil || now == "running" {
			return r.finishStart(ctx, s, dir, q, err)
		}
		// Paused by an interrupted start or a full disk. Either way, the guest is not in use.
		native.Doing(ctx, "terminating a paused guest")
		if res := r.kill(ctx, req); res.Code != resources.OK {
			return res
		}
	}
	if err := checkMemory(s); err != nil {
		return supervisor.Result(err)
	}
	if !h.kvm {
		r.warnEmulated.Do(func() {
			r.log.Warn("VMs are slow on this node: hardware virtualization (KVM) is unavailable, so QEMU emulates the CPU. Check whether it is disabled in the "+
				"firmware or in the underlying hypervisor", "res", req.Resource)
		})
	}
	s.node = guest.Node(req) != ""
	if s.nvram != "" {
		if err := h.firmware.createStore(s.nvram); err != nil {
			return supervisor.Failf("create the UEFI variables: %v", err)
		}
	}
	if err := s.prepare(dir); err != nil {
		return supervisor.Result(err)
	}
	if s.node {
		if err := r.prepareGuestNode(req, dir); err != nil {
			return supervisor.Result(err)
		}
	}
	q, res := r.launch(ctx, req, s.lease, dir, qemuArguments(s, h, dir))
	if res.Code != resources.OK {
		return res
	}
	defer q.Close()
	err := r.runGuest(ctx, s, q)
	res = r.finishStart(ctx, s, dir, q, err)
	if err != nil { // do not leave behind a QEMU that never ran
		r.kill(context.WithoutCancel(ctx), req)
	}
	r.started.Of(req.Resource).Notify()
	return res
}

// prepare creates a VM's run directory and its cloud-init files.
func (s settings) prepare(dir string) error {
	if err := errors.Join(os.MkdirAll(dir, 0o700), removeRunFiles(dir, qemuLog)); err != nil {
		return fmt.Errorf("create the VM's directory: %w", err)
	}
	if !s.cloudInit {
		return nil
	}
	return s.writeSeed(dir)
}

// launch starts QEMU and returns when it accepts commands.
func (r *Runner) launch(ctx context.Context, req resources.Request, lease, dir string, arguments []string, more ...string) (*qmp.Client, resources.Result) {
	qemu, err := r.program()
	if err != nil {
		return nil, supervisor.Unavailable(err)
	}
	native.Doing(ctx, "waiting for QEMU to start")
	if err := recordBoot(dir, arguments, req.Params); err != nil {
		return nil, supervisor.Failf("record the VM's start options: %v", err)
	}
	if arguments, err = withImages(slices.Concat(arguments, more), dir); err == nil {
		arguments, err = withUser(ctx, qemu, arguments, req.Params["user"])
	}
	if err != nil {
		return nil, supervisor.Result(err)
	}
	if lease != "" {
		qemu, arguments = withLease(lease, qemu, arguments)
	}
	begin := r.processRequest(req, resources.Start)
	begin.Params["command"], begin.Params["args"] = qemu, process.Quote(arguments...)
	begin.Params["ready_file"] = filepath.Join(dir, qmpSocket)
	if res := r.processes.Run(ctx, begin); res.Code != resources.OK {
		if strings.Contains(res.Output, "flock: failed to get lock") {
			res.Reason = fmt.Sprintf("the VM is running on another node, which holds the lease %s", lease)
		} else if why := lastQEMUError(res.Output); why != "" && !res.TimedOut {
			res.Reason = "QEMU failed to start: " + why
		}
		return nil, res
	}
	q, err := dialQMP(ctx, dir)
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(dir, qemuLog)) // best effort
		// QEMU closes its socket before it has exited, and a monitor would find the process.
		r.kill(context.WithoutCancel(ctx), req)
		if why := lastQEMUError(string(log)); why != "" {
			return nil, supervisor.Failf("QEMU failed to start: %s", why)
		}
		return nil, supervisor.Failf("QEMU started but does not respond: %v", err)
	}
	return q, resources.Result{}
}

// lastQEMUError returns QEMU's last message without the program name and the option, which may be long.
func lastQEMUError(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	i := len(lines) - 1
	for i > 0 && !strings.HasPrefix(lines[i], "qemu") { // a message may span several lines
		i--
	}
	message := strings.Join(lines[i:], ". ")
	if _, rest, ok := strings.Cut(message, ": "); ok && strings.HasPrefix(message, "qemu") {
		message = rest
	}
	// Keep an option without a value: it is probably the operator's typo. Options with values are generated.
	if option, rest, ok := strings.Cut(message, ": "); ok && strings.HasPrefix(option, "-") && strings.Contains(option, " ") {
		message = rest
	}
	return message
}

// runGuest attaches a new VM to its bridges and lets the guest run.
func (r *Runner) runGuest(ctx context.Context, s settings, q *qmp.Client) error {
	if err := r.attachTaps(s); err != nil {
		return err
	}
	return q.Do(ctx, "cont", nil, nil)
}

// finishStart reports err, or else waits for the configured readiness check.
func (r *Runner) finishStart(ctx context.Context, s settings, dir string, q *qmp.Client, err error) resources.Result {
	if err != nil {
		return supervisor.Result(err)
	}
	var try func(context.Context) error
	switch {
	case s.ready.agent:
		native.Doing(ctx, "waiting for a response from the guest agent")
		try = func(ctx context.Context) error {
			return pingAgent(ctx, filepath.Join(dir, agentSocket), dialBudget)
		}
	case s.ready.tcp != "":
		native.Doing(ctx, "waiting for %s to accept a connection", s.ready.tcp)
		try = func(ctx context.Context) error {
			c, err := (&net.Dialer{}).DialContext(ctx, "tcp", s.ready.tcp)
			if err == nil {
				c.Close()
			}
			return err
		}
	default:
		return resources.Result{}
	}
	for {
		once, cancel := context.WithTimeout(ctx, dialBudget)
		err := try(once)
		cancel()
		if err == nil {
			return resources.Result{}
		}
		select {
		case <-q.Ended():
			return supervisor.Failf("QEMU exited before the guest was ready")
		case <-ctx.Done():
			return supervisor.Failf("the VM is running, but its guest is not ready: %v", err)
		case <-time.After(readyPause):
		}
	}
}

// kill terminates QEMU at once.
func (r *Runner) kill(ctx context.Context, req resources.Request) resources.Result {
	end := r.processRequest(req, resources.Stop)
	end.Params["stop_signal"] = "KILL"
	return r.cleanUpAfterStop(req, r.processes.Run(ctx, end))
}

// cleanUpAfterStop removes a VM's run files if QEMU was stopped successfully.
func (r *Runner) cleanUpAfterStop(req resources.Request, ended resources.Result) resources.Result {
	if ended.Code == resources.OK {
		if err := removeRunFiles(r.runDir(req.Resource)); err != nil {
			return supervisor.Failf("remove the VM's sockets: %v", err)
		}
	}
	return ended
}

// removeRunFiles removes a VM's sockets, state files and the named files. Logs are kept for diagnosis.
func removeRunFiles(dir string, more ...string) error {
	errs := []error{os.RemoveAll(filepath.Join(dir, seedDir)), os.RemoveAll(filepath.Join(dir, nodeDir))}
	for _, name := range append(more, commandFile, bootFile, seedDir+imageSuffix, nodeDir+imageSuffix, adminSocket, copyMark, outgoingMark, poweroffMark, incomingSocket, qmpSocket, eventsSocket, agentSocket, consoleSocket) {
		errs = append(errs, statefile.Remove(filepath.Join(dir, name)))
	}
	return errors.Join(errs...)
}

// dialQMP connects to the socket for operations in a VM's run directory.
func dialQMP(ctx context.Context, dir string) (*qmp.Client, error) {
	return qmp.Dial(ctx, filepath.Join(dir, qmpSocket))
}
