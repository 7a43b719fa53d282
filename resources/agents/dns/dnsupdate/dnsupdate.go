// Package dnsupdate is the native agent ocf:paceline:dns-update: it makes records on an existing DNS server follow the cluster's active
// resources, by dynamic updates (RFC 2136).
//
// Guarantees: only records that paceline wrote are replaced, and only if they are unchanged; each message is atomic. External changes are
// reported and left alone. A refusing or unreachable server degrades the resource but never fails it, and the update is retried. A stop
// keeps the records, so that none is missing while the resource moves; they are removed if the resource was deleted.
//
// The changes are a pure function of the parameters, the cluster state and the server's records (plan.go, message.go).
package dnsupdate

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dns/names"
	"paceline/resources/cluster"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

var Agent = supervisor.Builtin("dns-update")

const (
	// retry is the pause after a failed update.
	retry = 2 * time.Second
	// updateTimeout bounds one attempt.
	updateTimeout = 8 * time.Second
	// configuredMax is how long a stop waits for a coordinator to say whether the resource is still configured.
	configuredMax = 3 * time.Second
)

var algorithms = []string{"hmac-sha256", "hmac-sha512", "hmac-sha384", "hmac-sha224", "hmac-sha1"}

var meta = resources.MetaData{
	Name: "dns-update", AgentVersion: "1.0",
	ShortDesc: "Updates records on an existing DNS server to follow the cluster's active resources",
	LongDesc: "Sends dynamic updates (RFC 2136), signed with a TSIG key or Kerberos, within a second of a change in the cluster. Run one instance in the " +
		"cluster, not a clone. Records that were created or changed outside the cluster are reported and never overwritten. This agent runs only " +
		"inside the paceline daemon, which tracks the active resources.",
	Parameters: append([]resources.Parameter{
		{Name: "server", Required: true, ShortDesc: "Address or host name of the zone's primary server; append :PORT if the port is not 53"},
		{Name: "key", ShortDesc: "Name of the TSIG key that signs the updates"},
		{Name: "secret", ShortDesc: "Secret of the TSIG key in base64, or a key file from tsig-keygen: secret:cluster:tsig",
			LongDesc: "A key file from tsig-keygen also supplies the key's name and algorithm. Keep the secret out of the configuration: " +
				"store it with `paceline secret set tsig`."},
		{Name: "algorithm", Type: "select", Values: algorithms, Default: algorithms[0], ShortDesc: "Algorithm of the TSIG key"},
		{Name: "keytab", ShortDesc: "Kerberos keytab that signs the updates instead of a TSIG key, using nsupdate -g; for Windows DNS zones"},
	}, parameters()...),
	Actions: supervisor.Actions(supervisor.Timeouts{resources.ReloadAgent: 20 * time.Second, resources.ValidateAll: 20 * time.Second}),
}

// parameters returns those that define the records. zone is not unique here: several resources may share one.
func parameters() []resources.Parameter {
	var out []resources.Parameter
	for _, p := range names.Parameters {
		switch p.Name {
		case "zone":
			p.Unique, p.ShortDesc = false, "Zone on the server that contains the records, such as example.com"
		case "records", "ttl":
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	host  cluster.Host
	notes native.Notes
	log   *slog.Logger
	loops supervisor.Supervisor[*updater]

	mu   sync.Mutex
	last map[string]*former // where stopped resources left their records
}

// New creates the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{host: c.Host, notes: native.NewNotes(c.RunDir, Agent.Type), log: supervisor.Logger(c.Logger), last: map[string]*former{}}
	r.Agent = &native.Agent{
		Meta: meta,
		Operations: map[string]native.Operation{
			resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor, resources.ReloadAgent: r.reload,
			resources.ValidateAll: r.validate,
		},
		Parse: func(req resources.Request) resources.Result {
			_, err := readConfig(req.Params)
			return native.Refuse(err)
		},
	}
	return r
}

// read parses the parameters and checks their requirements on this node.
func read(params map[string]string) (config, resources.Result) {
	c, err := readConfig(params)
	if err != nil {
		return c, native.Refuse(err)
	}
	if c.keytab != "" {
		if _, err := exec.LookPath("nsupdate"); err != nil {
			return c, supervisor.Unavailablef("Kerberos-signed updates require nsupdate (Debian: apt-get install bind9-dnsutils; RHEL and SUSE: the package bind-utils)")
		}
		if _, err := os.Stat(c.keytab); err != nil {
			return c, supervisor.Unavailablef("parameter keytab: %v: copy it to every node", err)
		}
	}
	return c, resources.Result{}
}

// validate also checks access to the server, and that the names' resources are configured.
func (r *Runner) validate(ctx context.Context, req resources.Request) resources.Result {
	c, bad := read(req.Params)
	if bad.Code != resources.OK {
		return bad
	}
	if r.host != nil {
		if s, _ := r.host.Now(); s.MayAnswer() == "" {
			if w := desiredRecords(c.zone, s); len(w.unconfigured) > 0 {
				return supervisor.Invalidf("parameter records: no primitive, group or clone is named %s", strings.Join(w.unconfigured, " or "))
			}
		}
	}
	native.Doing(ctx, "querying %s", c.server)
	return supervisor.Result(clientFor(c).checkAccess(ctx))
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.host == nil {
		return supervisor.Unavailablef("the dns-update agent runs only inside the paceline daemon, which tracks the active resources")
	}
	c, bad := read(req.Params)
	if bad.Code != resources.OK || r.loops.Get(req.Resource) != nil {
		return bad
	}
	memory := map[rrsetKey]written{}
	r.notes.Load(req.Resource, &memory)
	if err := r.notes.Save(req.Resource, memory); err != nil {
		return supervisor.Result(err)
	}
	native.Doing(ctx, "asking the other nodes which records were changed outside the cluster")
	others := r.registerOf(req.Resource)
	known := others.recall(ctx)
	r.mu.Lock()
	last := r.last[req.Resource]
	delete(r.last, req.Resource)
	r.mu.Unlock()
	before := formerOf(c, last, known)
	if before != nil {
		known.theirs = nil // these belong to the previous location
	}
	r.startUpdater(ctx, req.Resource, c, others, known.theirs, before)
	return resources.Result{}
}

func (r *Runner) registerOf(resource string) *register {
	return &register{host: r.host, resource: resource, log: r.log}
}

// startUpdater starts the resource's background loop.
func (r *Runner) startUpdater(ctx context.Context, resource string, c config, others *register, theirs map[rrsetKey][]string, before *former) *updater {
	memory := map[rrsetKey]written{}
	r.notes.Load(resource, &memory)
	v := &updater{
		resource: resource, log: r.log, view: r.host, config: c, wake: make(chan struct{}, 1),
		syncer:   syncer{ours: memory, theirs: theirs, save: func(m map[rrsetKey]written) error { return r.notes.Save(resource, m) }},
		register: others, former: before,
	}
	r.loops.Start(ctx, resource, v, v.run)
	return v
}

func (r *Runner) stop(ctx context.Context, req resources.Request) resources.Result {
	v := r.loops.Stop(req.Resource)
	switch {
	case v == nil:
	case r.isDeleted(ctx, req):
		native.Doing(ctx, "removing the records from %s", v.config.server)
		if err := v.clear(ctx); err != nil {
			r.log.Warn("cannot remove the DNS records of a deleted resource", "res", req.Resource, "err", err)
		}
		s, _ := r.host.Now()
		v.register.publish(ctx, s, memo{}, true) // a later resource with this name must not inherit the memo
	default:
		r.mu.Lock()
		r.last[req.Resource] = v.lastLocation()
		r.mu.Unlock()
	}
	return supervisor.Result(r.notes.Forget(req.Resource))
}

// isDeleted reports whether a stopping resource has left the configuration. The agent's view cannot tell, because it may lag behind the
// stop. If in doubt, the records are kept.
func (r *Runner) isDeleted(ctx context.Context, req resources.Request) bool {
	if req.Revision == 0 { // the node stops its resources by itself
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, min(configuredMax, req.Timeout/4))
	defer cancel()
	configured, err := r.host.Configured(ctx, req.Resource, req.Revision)
	if err != nil {
		r.log.Warn("keeping the DNS records: cannot determine whether the resource was deleted", "res", req.Resource, "err", err)
	}
	return err == nil && !configured
}

// monitor compares the server's records with the desired ones. It also resumes the loop after a daemon restart.
func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	v := r.loops.Get(req.Resource)
	if v == nil && !r.notes.Load(req.Resource, &map[rrsetKey]written{}) {
		return resources.Errorf(resources.NotRunning, "the DNS updater is not running on this node")
	}
	if r.host == nil {
		return resources.Result{} // the loop runs in the daemon
	}
	c, bad := read(req.Params)
	if bad.Code != resources.OK {
		return bad
	}
	if v == nil {
		v = r.startUpdater(ctx, req.Resource, c, r.registerOf(req.Resource), nil, nil)
	}
	v.setConfig(c)
	native.Doing(ctx, "querying %s for the records", c.server)
	_ = v.reconcile(ctx, true) // state reports any error
	if why, _ := v.state(); why != "" {
		return resources.Errorf(resources.Degraded, "%s", why)
	}
	return resources.Result{}
}

// reload applies changed records and TTL.
func (r *Runner) reload(_ context.Context, req resources.Request) resources.Result {
	c, bad := read(req.Params)
	if bad.Code != resources.OK {
		return bad
	}
	v := r.loops.Get(req.Resource)
	if v == nil {
		return resources.Errorf(resources.NotRunning, "the DNS updater is not running on this node")
	}
	v.setConfig(c)
	watch.Wake(v.wake)
	return resources.Result{}
}

// Watch implements resources.Watcher, so that status shows a degradation at once.
func (r *Runner) Watch(ctx context.Context, req resources.Request, changed func(why string)) error {
	return r.loops.Watch(ctx, req.Resource, (*updater).state, changed)
}

// Close stops the background loops. The next daemon resumes them.
func (r *Runner) Close() { r.loops.Close() }
