package job

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/job/schedule"
	"paceline/resources/agents/process"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

var Agent = supervisor.Builtin("job")

var meta = resources.MetaData{
	Name: "job", AgentVersion: "1.0", OCFVersion: "1.1",
	ShortDesc: "Scheduled job: runs a command on one node of the cluster, like a cluster-wide cron",
	LongDesc: "The command runs on the node where this resource is started. The cluster commits each run before it starts, so a run never starts twice, " +
		"even if the coordinator changes. Every missed run is reported. See `paceline job`.",
	Parameters: slices.Concat([]resources.Parameter{
		{Name: "command", Required: true, Reloadable: true, ShortDesc: "Command to run with /bin/sh; exit status 0 means success"},
	}, schedule.Parameters, []resources.Parameter{
		{Name: "user", Reloadable: true, ShortDesc: "User to run as, by name or ID"},
		{Name: "group", Reloadable: true, ShortDesc: "Group to run as, by name or ID; by default the user's primary group"},
		{Name: "directory", Default: "/", Reloadable: true, ShortDesc: "Working directory"},
		{Name: "env", Reloadable: true, ShortDesc: "Environment variables as NAME=value, separated by spaces and quoted as in a shell"},
	}),
	Actions: supervisor.Actions(supervisor.Timeouts{
		resources.Stop: 30 * time.Second, resources.Monitor: 10 * time.Second, supervisor.MonitorInterval: 30 * time.Second, resources.ReloadAgent: 10 * time.Second,
	}),
}

// Config configures the agent.
type Config struct {
	RunDir  string       // emptied by a reboot; empty: /run/paceline
	LogDir  string       // for the output of runs; empty: below RunDir
	Cgroup  string       // a delegated cgroup (version 2); empty: none
	Program string       // the program that supervises commands; empty: this executable
	Logger  *slog.Logger // nil: none
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	c         Config
	notes     native.Notes
	processes *process.Runner
	killAfter time.Duration
	locks     sync.Map // *sync.Mutex by resource, so that no run starts during a stop
}

// New creates the agent.
func New(c Config) *Runner {
	c.RunDir = cmp.Or(c.RunDir, "/run/paceline")
	c.LogDir = cmp.Or(c.LogDir, filepath.Join(c.RunDir, "job-logs"))
	if c.Program == "" {
		c.Program, _ = os.Executable() // a start reports if there is none
	}
	c.Logger = supervisor.Logger(c.Logger)
	r := &Runner{
		c: c, notes: native.NewNotes(c.RunDir, "job"), killAfter: killAfter,
		processes: process.New(process.Config{RunDir: filepath.Join(c.RunDir, "job-runs"), Kind: "job", Cgroup: c.Cgroup, Logger: c.Logger}),
	}
	r.Agent = &native.Agent{
		Meta: meta,
		Operations: map[string]native.Operation{
			resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor,
			resources.ReloadAgent: supervisor.Nothing,
		},
		Parse: func(req resources.Request) resources.Result {
			_, res := parse(req)
			return res
		},
		Validate: func(ctx context.Context, req resources.Request) resources.Result {
			_, res := read(ctx, req)
			return res
		},
	}
	return r
}

// note is a job's state on this node, kept until the next reboot.
type note struct {
	Started bool `json:"started"` // runs may begin
	// Key identifies the latest run, and Ended is its result, or nil while it runs.
	Key     string            `json:"key,omitempty"`
	Began   time.Time         `json:"began,omitzero"`
	Ended   *resources.Result `json:"ended,omitempty"`
	EndedAt time.Time         `json:"ended_at,omitzero"`
}

// lock serializes changes to a resource's note.
func (r *Runner) lock(resource string) (unlock func()) {
	stored, _ := r.locks.LoadOrStore(resource, &sync.Mutex{})
	l := stored.(*sync.Mutex)
	l.Lock()
	return l.Unlock
}

func (r *Runner) monitor(_ context.Context, req resources.Request) resources.Result {
	var n note
	if r.notes.Load(req.Resource, &n) && n.Started {
		return resources.Result{}
	}
	return resources.Result{Code: resources.NotRunning}
}

func (r *Runner) start(_ context.Context, req resources.Request) resources.Result {
	defer r.lock(req.Resource)()
	var n note
	r.notes.Load(req.Resource, &n)
	n.Started = true
	return supervisor.Result(r.notes.Save(req.Resource, n))
}

// stop also terminates the current run.
func (r *Runner) stop(ctx context.Context, req resources.Request) resources.Result {
	defer r.lock(req.Resource)()
	var n note
	if !r.notes.Load(req.Resource, &n) {
		return resources.Result{}
	}
	n.Started = false
	err := r.notes.Save(req.Resource, n) // keep the latest run, so that it cannot start again
	if err == nil && n.Key != "" && n.Ended == nil {
		native.Doing(ctx, "terminating the current run")
		if _, ended := r.outcome(req.Resource, n.Key); !ended {
			if res := r.processes.Run(ctx, r.processRequest(req, resources.Stop)); res.Code != resources.OK {
				return res
			}
			n.Ended = &resources.Result{Code: resources.NotRunning, Reason: "the job was stopped on " + req.Node + " during the run"}
			n.EndedAt = time.Now()
			err = r.notes.Save(req.Resource, n)
		}
	}
	return supervisor.Result(err)
}

// processRequest builds a request to the process agent for the job's supervising process.
func (r *Runner) processRequest(req resources.Request, operation string) resources.Request {
	return resources.Request{
		Agent: process.Agent, Resource: req.Resource, Operation: operation, Timeout: req.Timeout, Node: req.Node,
		Params: map[string]string{
			"command": r.c.Program, "args": fmt.Sprintf("%s '%s'", attend, r.orderFile(req.Resource)),
		},
	}
}
