// Package filelease is the native agent ocf:paceline:filelease: a resource that does nothing but prove that it is active only
// once. It is for rehearsals and tests on storage that all nodes share.
//
// Guarantees: while it is active a small process of this node holds an exclusive lock on a file in the shared folder; a second
// activation elsewhere cannot get the lock, fails, and leaves a line with DOUBLE in the folder's event log; a node that dies
// lets go of the lock by dying, and whoever is next notes from whom it took over. A restart of the daemon changes nothing. A lease that
// another cluster holds, be it on the same machine and by a node of the same name, is never taken for the own one.
//
//	NAME.lease   locked; one JSON line: who holds it, or held it last
//	NAME.events  one line per event: time, event, resource, node, details
//
// It needs a file system whose locks are seen by all nodes: any local one in a lab on one kernel, NFS 4, GFS2, OCFS2.
// Tested with two runners on one folder, and holders that are killed.
package filelease

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/host/procfs"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("filelease")

var meta = resources.MetaData{
	Name: "filelease", AgentVersion: "1.0",
	ShortDesc: "Test resource that detects double activation with a lock on shared storage",
	LongDesc: "Holds a lock on a file in a shared directory while it is active. A second activation on another node fails and writes a line containing " +
		"DOUBLE to the event log in that directory. Use it to test fencing and failover; it provides no service.",
	Parameters: []resources.Parameter{
		{Name: "directory", Required: true, ShortDesc: "Directory shared by all nodes"},
		{Name: "name", ShortDesc: "Name of the lease in the directory; by default the resource name"},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{resources.Monitor: 10 * time.Second}),
}

// The events of the log.
const (
	Started  = "START"
	Stopped  = "STOP"
	TookOver = "TAKEN"  // the last holder died without a stop
	Double   = "DOUBLE" // a start while another node holds the lease
	Lost     = "LOST"   // a holder that finds another's name in its own lease
)

// Config says where the node keeps its state.
type Config struct {
	RunDir string // emptied by a reboot; empty: /run/paceline
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	runDir string
}

// New makes the agent.
func New(c Config) *Runner {
	r := &Runner{runDir: cmp.Or(c.RunDir, "/run/paceline")}
	r.Agent = &native.Agent{
		Meta:       meta,
		Operations: supervisor.Operations(r.start, r.stop, r.monitor),
		Parse: func(req resources.Request) resources.Result {
			_, _, err := parse(req)
			return native.Refuse(err)
		},
		Validate: func(_ context.Context, req resources.Request) resources.Result {
			l, res := r.open(req)
			if res.Code == resources.OK && !l.reachable() {
				res = l.missing()
			}
			return res
		},
	}
	return r
}

// notes name the lease that each resource last acquired, for a stop with invalid parameters.
func (r *Runner) notes() native.Notes { return native.NewNotes(r.runDir, Agent.Type) }

// lease is one file and who asks for it.
type lease struct {
	file, events   string
	resource, node string
	run            string // identity of the run folder
}

// record is what the lease file says.
type record struct {
	Node     string    `json:"node"`
	Resource string    `json:"resource"`
	Holder   procfs.ID `json:"holder"`
	Since    time.Time `json:"since"`
	Released bool      `json:"released,omitempty"`
}

func parse(req resources.Request) (dir, name string, err error) {
	v := resources.NewValues(&meta, req.Params)
	dir, name = v.String("directory"), v.String("name")
	if !filepath.IsAbs(dir) {
		v.Failf("directory", "%q is not an absolute path", dir)
	}
	return dir, name, v.Err()
}

func (r *Runner) open(req resources.Request) (lease, resources.Result) {
	dir, name, err := parse(req)
	if err != nil {
		return lease{}, native.Refuse(err)
	}
	base := filepath.Join(dir, url.PathEscape(cmp.Or(name, req.Resource)))
	l := lease{file: base + ".lease", events: base + ".events", resource: req.Resource, node: req.Node, run: identity(r.runDir)}
	if l.node == "" {
		l.node, _ = os.Hostname()
	}
	return l, resources.Result{}
}

// reachable says whether the shared folder is here.
func (l lease) reachable() bool { return statefile.IsDir(filepath.Dir(l.file)) }

// missing is the answer where it is not. It may come: that is no reason to forbid the node.
func (l lease) missing() resources.Result {
	return supervisor.Failf("%s is not a directory on this node", filepath.Dir(l.file))
}

// variable is in the environment of the process that holds the lock, with node and file; runVariable names the run folder of who began it.
const (
	variable    = "PACELINE_FILELEASE"
	runVariable = "PACELINE_FILELEASE_RUN"
)

func (l lease) mark() string { return variable + "=" + l.node + ":" + l.file }

// identity names the run folder itself, for its path is the same on all nodes.
func identity(dir string) string {
	var st unix.Stat_t
	if os.MkdirAll(dir, 0o755) != nil || unix.Stat(dir, &st) != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}

// ours says whether a process holds the lease for this node of this cluster. An earlier release did not write down who began it.
func (l lease) ours(pid int) bool {
	of, _ := procfs.Variable(pid, variable)
	run, known := procfs.Variable(pid, runVariable)
	return variable+"="+of == l.mark() && (!known || run == l.run)
}

func (l lease) read() record {
	var r record
	_ = statefile.Read(l.file, &r) // a partially written record names no node
	return r
}

// log appends an event in one write, so that lines of several nodes do not mix.
func (l lease) log(event, format string, args ...any) error {
	f, err := os.OpenFile(l.events, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("log %s: %w", event, err)
	}
	defer f.Close()
	line := fmt.Sprintf("%s %s %s %s %s", time.Now().UTC().Format(time.RFC3339Nano), event, l.resource, l.node, fmt.Sprintf(format, args...))
	if _, err := f.WriteString(strings.TrimSpace(line) + "\n"); err != nil {
		return fmt.Errorf("log %s: %w", event, err)
	}
	return nil
}

// holder finds the process of this node that holds the lease.
func (l lease) holder() (procfs.ID, bool, error) {
	r := l.read()
	if r.Node == l.node && r.Holder.PID > 0 && r.Holder.Alive() && l.ours(r.Holder.PID) {
		return r.Holder, true, nil
	}
	found, err := procfs.Marked(l.mark()) // its record may never have been written, or be another's by now
	if err != nil {
		return procfs.ID{}, false, err
	}
	for _, p := range found {
		if l.ours(p.PID) {
			return p.ID, true, nil
		}
	}
	return procfs.ID{}, false, nil
}

func (r *Runner) monitor(_ context.Context, req resources.Request) resources.Result {
	l, res := r.open(req)
	if res.Code != resources.OK {
		return res
	}
	id, held, err := l.holder()
	if err != nil {
		return supervisor.Result(err)
	}
	if !held {
		return resources.Result{Code: resources.NotRunning}
	}
	if !l.reachable() {
		return l.missing()
	}
	if r := l.read(); r.Node != l.node || r.Holder != id {
		err := l.log(Lost, "held by process %d, but the lease names %s", id.PID, r.Node)
		return supervisor.Failf("lease %s is held by this node, but names node %s: %v", l.file, r.Node, err)
	}
	return resources.Result{}
}

func (r *Runner) start(_ context.Context, req resources.Request) resources.Result {
	l, res := r.open(req)
	if res.Code != resources.OK {
		return res
	}
	if !l.reachable() {
		return l.missing()
	}
	fail := func(err error) resources.Result {
		return supervisor.Failf("acquire lease %s: %v", l.file, err)
	}
	id, held, err := l.holder()
	if err != nil {
		return fail(err)
	}
	if held {
		if r := l.read(); r.Node == l.node && r.Holder == id {
			return resources.Result{}
		}
		if err := l.write(id); err != nil { // the daemon died before it could
			return fail(err)
		}
		return resources.Result{}
	}
	_ = r.notes().Save(req.Resource, map[string]string{"directory": req.Params["directory"], "name": req.Params["name"]}) // valid parameters suffice
	f, err := os.OpenFile(l.file, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return fail(err)
	}
	defer f.Close()
	last := l.read()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return fail(err)
		}
		err := l.log(Double, "while %s holds it since %s", last.Node, last.Since.Format(time.RFC3339Nano))
		return supervisor.Failf("DOUBLE ACTIVATION: node %s has held lease %s since %s (logged: %v)",
			last.Node, l.file, last.Since.Format(time.RFC3339), err == nil)
	}
	// The lock belongs to the open file: the holder inherits it, and keeps it when we close ours.
	cmd := exec.Command("sleep", "infinity")
	cmd.Env = []string{l.mark(), runVariable + "=" + l.run}
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{f}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fail(err)
	}
	go func() { _ = cmd.Wait() }() // its reaper, as long as this process lives
	p, err := procfs.Stat(cmd.Process.Pid)
	if err == nil {
		err = l.write(p.ID)
	}
	if err == nil && last.Node != "" && !last.Released {
		err = l.log(TookOver, "from %s, which held it since %s and did not stop", last.Node, last.Since.Format(time.RFC3339Nano))
	}
	if err == nil {
		err = l.log(Started, "pid %d", p.PID)
	}
	if err != nil {
		_ = cmd.Process.Kill()
		return fail(err)
	}
	return resources.Result{}
}

// write makes the record say that this node holds the lease.
func (l lease) write(id procfs.ID) error {
	return l.put(record{Node: l.node, Resource: l.resource, Holder: id, Since: time.Now().UTC()})
}

// put writes in place: a rename would leave the lock on a file that nobody sees any more.
func (l lease) put(r record) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(l.file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt(append(b, '\n'), 0); err != nil {
		return err
	}
	return f.Truncate(int64(len(b) + 1))
}

// release writes down that this node lets go.
func (l lease) release(id procfs.ID) error {
	r := l.read()
	if r.Node == l.node {
		r.Released = true
		if err := l.put(r); err != nil { // before the lock goes: afterwards the file is another's
			return err
		}
	} else if err := l.log(Lost, "held by process %d, but the lease names %s", id.PID, r.Node); err != nil {
		return err
	}
	return l.log(Stopped, "pid %d", id.PID)
}

func (r *Runner) stop(ctx context.Context, req resources.Request) resources.Result {
	l, res := r.open(req)
	if started := (map[string]string{}); res.Code != resources.OK && r.notes().Load(req.Resource, &started) {
		req.Params = started
		l, res = r.open(req)
	}
	if res.Code != resources.OK {
		return resources.Result{} // without a file it cannot be active
	}
	fail := func(err error) resources.Result {
		return supervisor.Failf("release lease %s: %v", l.file, err)
	}
	id, held, err := l.holder()
	if err != nil {
		return fail(err)
	}
	if !held {
		return resources.Result{}
	}
	if l.reachable() { // else the lock is all that is left of it
		if err := l.release(id); err != nil {
			return fail(err)
		}
	}
	if err := id.Signal(unix.SIGKILL); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fail(err)
	}
	native.Doing(ctx, "waiting for process %d to exit", id.PID)
	if err := id.Wait(ctx); err != nil {
		return fail(err)
	}
	return resources.Result{}
}

// Watch calls changed when the process that holds the lease ends.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	l, res := r.open(req)
	if res.Code != resources.OK {
		return fmt.Errorf("watch lease: %s", res.Reason)
	}
	id, held, err := l.holder()
	if err != nil {
		return err
	}
	if held {
		if err := id.Wait(ctx); err != nil {
			return err
		}
		changed(fmt.Sprintf("process %d, which held the lease, has exited", id.PID))
	}
	<-ctx.Done() // the caller begins a new watch with the next start
	return ctx.Err()
}
