// Package units keeps systemd and the cluster from conflicting: it tells systemd which units the cluster manages, and detects what else on
// this machine starts them.
package units

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/services/overview/summary"
	"paceline/agent/sys/beat"
	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
	"paceline/resources/systemd"
)

const (
	// The configured units are polled every pollInterval. Unchanged ones are checked again every recheckInterval: an operator may have
	// enabled one.
	pollInterval    = 2 * time.Second
	recheckInterval = 30 * time.Second
	checkTimeout    = time.Minute
)

// Units watches the cluster-managed units of one machine.
type Units struct {
	// Disabled, if set before Run, lists the configured units that must not start at boot.
	Disabled func() []string
	// Owners returns the resources of the configured units, and Holdings is that of the node's executor. Set both before Run.
	Owners   func() []summary.UnitOwner
	Holdings func() ([]cib.Agent, []string, <-chan struct{})

	name       string
	configured func() (names []string, ok bool)
	registry   *resources.Registry
	runner     *systemd.Runner // nil for the registry of a test
	log        *slog.Logger

	released atomic.Bool
	bootMu   sync.Mutex // orders the changes of the boot guards

	mu     sync.Mutex
	strays map[string]stray
	rivals []api.Problem
}

// New returns the units of the named node. configured lists the units of the newest configuration, or reports that it is not known.
func New(name string, configured func() (names []string, ok bool), registry *resources.Registry, log *slog.Logger) *Units {
	found, _ := registry.Find(resources.Agent{Class: "systemd"})
	runner, _ := found.(*systemd.Runner)
	return &Units{runner: runner, name: name, configured: configured, registry: registry, log: log, strays: map[string]stray{}}
}

// Run registers the cluster's units with systemd and checks whether it also starts them, after changes and periodically, until ctx ends.
func (u *Units) Run(ctx context.Context) {
	r, err := u.registry.Find(resources.Agent{Class: "systemd"})
	if err != nil {
		return // the registry of a test
	}
	var before, done []resources.Agent
	var last time.Time
	var guarded []string
	for clock.Wait(ctx, beat.Tick(pollInterval)) {
		list, ok := u.configured()
		if !ok {
			continue // without a coordinator, the local configuration may be stale
		}
		now := []resources.Agent{}
		for _, name := range list {
			now = append(now, resources.Agent{Class: "systemd", Type: name})
		}
		settled := before != nil && slices.Equal(now, before)
		before = now
		refused := u.refused()
		if !settled || slices.Equal(now, done) && slices.Equal(refused, guarded) && time.Since(last) < recheckInterval {
			continue
		}
		check, cancel := context.WithTimeout(ctx, checkTimeout)
		u.guardBoot(check, refused)
		if k, ok := r.(resources.Keeper); ok {
			if err := k.Keep(check, now); watch.Failed(ctx, err) {
				u.log.Warn("cannot notify systemd of the units that the cluster manages", "err", err)
			}
		}
		u.disable(check)
		u.checkRivals(check, now)
		cancel()
		done, guarded, last = now, refused, time.Now()
	}
}

// disable applies the meta attribute disable-at-boot. If that fails, the unit is reported as a rival.
func (u *Units) disable(ctx context.Context) {
	if u.runner == nil || u.Disabled == nil {
		return
	}
	for _, name := range u.Disabled() {
		if err := u.runner.Disable(ctx, resources.Agent{Class: "systemd", Type: name}); watch.Failed(ctx, err) {
			u.log.Warn("cannot disable a unit", "unit", name, "err", err)
		}
	}
}

func (u *Units) checkRivals(ctx context.Context, agents []resources.Agent) {
	var out []api.Problem
	for _, a := range agents {
		if p := u.Rival(ctx, a); p != nil {
			out = append(out, *p)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range out {
		out[i].Since = time.Now()
		for _, p := range u.rivals {
			if p.What == out[i].What {
				out[i].Since = p.Since
			}
		}
	}
	u.rivals = out
}

// Problems lists what else starts the cluster's resources on this node.
func (u *Units) Problems() []api.Problem {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Concat(u.skippedStarts(), u.strayProblems(), u.rivals)
}

// Rival reports what else on this node starts an agent's resources; nil if nothing does, or that is unknown.
func (u *Units) Rival(ctx context.Context, a resources.Agent) *api.Problem {
	if a.Class == "service" || a.Class == "lsb" { // systemd makes units of init scripts
		a.Class = "systemd"
	}
	r, _ := u.registry.Find(a) // nil if there is none
	f, ok := r.(resources.RivalFinder)
	if !ok {
		return nil
	}
	found, err := f.Rival(ctx, a)
	if err != nil {
		u.log.Debug("cannot check what else starts a unit", "agent", a.String(), "err", err)
	}
	if found == nil {
		return nil
	}
	hint := "on " + u.name + ": " + found.Mend
	if !strings.HasPrefix(found.Mend, "systemctl ") {
		hint = found.Mend + ", on " + u.name
	}
	return &api.Problem{
		Name: api.ProblemRival, Severity: api.SeverityWarning, Object: a.String(),
		What: fmt.Sprintf("on %s %s", u.name, found.What), Hint: hint,
	}
}
