// Package cache is the native agent ocf:paceline:cache: it applies purge requests to a node's nginx cache.
//
// In a group it comes before nginx. Guarantees: start applies every purge that the node missed, so nginx serves no purged page; a new purge
// is applied at once and repeated later, for fetches that were in flight. If pages cannot be removed, the resource fails, which stops
// nginx. Only nginx's page files are removed.
package cache

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

var Agent = supervisor.Builtin("cache")

var meta = resources.MetaData{
	Name: "cache", AgentVersion: "1.0",
	ShortDesc: "Purges pages from the nginx cache on every node and site",
	LongDesc: "Put this resource before nginx in a group, and clone the group. `paceline site purge RESOURCE PATH` then removes the page from the cache on " +
		"every node of every site. Nodes that are down apply the purges that they missed before they serve again. This agent runs only inside the " +
		"paceline daemon.",
	Parameters: []resources.Parameter{
		{Name: "path", Required: true, Unique: true, ShortDesc: "Cache directory, as set by proxy_cache_path in nginx"},
		{Name: "alone", Default: "empty", ShortDesc: "What a start does if no other site can report missed purges: empty the cache, or keep it",
			LongDesc: "With keep, an edge site that starts in isolation serves its cached pages, including those purged elsewhere, until it reaches another site."},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{resources.Start: time.Minute, resources.ValidateAll: 20 * time.Second}),
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	view    cluster.View
	notes   native.Notes
	log     *slog.Logger
	loops   supervisor.Supervisor[*purger]
	reports reports
}

// New creates the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{view: c.Host, notes: native.NewNotes(c.RunDir, Agent.Type), log: supervisor.Logger(c.Logger)}
	r.Agent = &native.Agent{
		Meta:       meta,
		Operations: supervisor.Operations(r.start, r.stop, r.monitor),
		Validate: func(_ context.Context, req resources.Request) resources.Result {
			if p := req.Params["path"]; !filepath.IsAbs(p) || filepath.Clean(p) == "/" {
				return supervisor.Invalidf("parameter path: invalid cache directory %q: use an absolute path other than /", p)
			}
			if a := req.Params["alone"]; a != "" && a != "empty" && a != "keep" {
				return supervisor.Invalidf("parameter alone: invalid value %q: use empty or keep", a)
			}
			return resources.Result{}
		},
	}
	return r
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.view == nil {
		return supervisor.Unavailablef("the cache agent runs only inside the paceline daemon, which receives the purge requests")
	}
	if r.loops.Get(req.Resource) != nil {
		return resources.Result{}
	}
	c := newPurger(r, req)
	native.Doing(ctx, "waiting for the list of purges from the coordinator")
	if err := c.catchUp(ctx, req.Params["alone"] == "keep"); err != nil {
		return supervisor.Result(err)
	}
	if err := r.notes.Save(req.Resource, c.dir); err != nil {
		return supervisor.Result(err)
	}
	r.supervise(ctx, c)
	return resources.Result{}
}

func (r *Runner) supervise(ctx context.Context, c *purger) {
	r.reports.add(c.resource)
	r.loops.Start(ctx, c.resource, c, c.run)
}

func (r *Runner) stop(_ context.Context, req resources.Request) resources.Result {
	r.loops.Stop(req.Resource)
	r.reports.forget(req.Resource)
	return supervisor.Result(r.notes.Forget(req.Resource))
}

// monitor also resumes the purge loop after a daemon restart.
func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	c := r.loops.Get(req.Resource)
	var folder string
	if c == nil && !r.notes.Load(req.Resource, &folder) {
		return resources.Errorf(resources.NotRunning, "cache purging is not running on this node")
	}
	if r.view == nil {
		return resources.Result{} // the loop runs in the daemon
	}
	if c == nil {
		c = newPurger(r, req)
		c.dir = folder
		r.supervise(ctx, c)
	}
	if why, _ := c.state(); why != "" {
		return supervisor.Failf("%s", why)
	}
	return resources.Result{}
}

// Watch implements resources.Watcher: a cache that cannot be purged is recovered at once.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	return r.loops.Watch(ctx, req.Resource, (*purger).state, changed)
}

// Close stops the background loops. The next daemon resumes them.
func (r *Runner) Close() { r.loops.Close() }
