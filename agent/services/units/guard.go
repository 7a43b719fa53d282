package units

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/services/overview/summary"
	"paceline/agent/sys/beat"
	"paceline/agent/sys/lists"
	"paceline/resources"
	"paceline/resources/host/watch"
	"paceline/resources/systemd"
)

// strayShown is how long a stray copy is reported after it was stopped.
const strayShown = 10 * time.Minute

// stray is a unit that was started outside the cluster.
type stray struct {
	since   time.Time
	stopped bool
}

// claimsOf says what a node expects of each unit, given what its executor runs and leaves alone.
func claimsOf(owners []summary.UnitOwner, active []cib.Agent, unmanaged []string) map[string]systemd.Claim {
	claims := map[string]systemd.Claim{}
	for _, o := range owners {
		c := systemd.Stopped
		if o.Exempt || slices.Contains(unmanaged, o.Resource) {
			c = systemd.Allowed
		} else if o.Refuse {
			c = systemd.Refused
		}
		claims[o.Unit] = max(c, claims[o.Unit])
	}
	for _, a := range active {
		if a.Class == "systemd" || a.Class == "service" || a.Class == "lsb" {
			claims[a.Type] = systemd.Allowed
		}
	}
	return claims
}

// Guard keeps the cluster's units stopped unless this node's executor runs them, until ctx ends. It needs no coordinator, and never
// involves the copy on another node.
func (u *Units) Guard(ctx context.Context) {
	if u.runner == nil {
		return
	}
	var moved <-chan struct{}
	claims := func() map[string]systemd.Claim {
		list := u.Owners()
		if moved = nil; len(list) == 0 || u.released.Load() {
			return nil
		}
		active, unmanaged, changed := u.Holdings()
		moved = changed
		return claimsOf(list, active, unmanaged)
	}
	var done map[string]systemd.Claim
	// The gates of the previous daemon stay closed until the configuration is known.
	for events, due := u.runner.Changes(ctx), time.Now().Add(recheckInterval); ; {
		if now := claims(); !maps.Equal(now, done) || !time.Now().Before(due) {
			found, err := u.runner.Guard(ctx, claims)
			if watch.Failed(ctx, err) {
				u.log.Warn("cannot keep the cluster's units from starting", "err", err)
			}
			u.noteStrays(found)
			done, due = now, time.Now().Add(recheckInterval)
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-events:
			done = nil
		case <-moved:
		case <-beat.Tick(pollInterval):
		}
	}
}

// refused lists the units that only the cluster may start here, whether or not it runs them now.
func (u *Units) refused() []string {
	if u.runner == nil {
		return nil
	}
	_, unmanaged, _ := u.Holdings()
	claims := claimsOf(u.Owners(), nil, unmanaged)
	return slices.DeleteFunc(lists.SortedKeys(claims), func(name string) bool { return claims[name] != systemd.Refused })
}

func (u *Units) guardBoot(ctx context.Context, names []string) {
	u.bootMu.Lock()
	defer u.bootMu.Unlock()
	if u.runner != nil && (names == nil || !u.released.Load()) {
		if err := u.runner.GuardBoot(ctx, names); err != nil {
			u.log.Warn("cannot update which units are kept from starting after a boot", "err", err)
		}
	}
}

// skippedStarts explains recent refusals, because systemctl reports them as successes.
func (u *Units) skippedStarts() (out []api.Problem) {
	if u.runner == nil {
		return nil
	}
	for _, o := range u.Owners() {
		if name, at := o.Unit, u.runner.Skipped(o.Unit); time.Since(at) < strayShown {
			out = append(out, api.Problem{
				Name: "stray-unit", Severity: api.SeverityWarning, Object: name, Since: at,
				What: "a start of " + name + " on " + u.name + " was skipped, because only the cluster may start it (cluster-start-only)",
				Hint: "nothing needs fixing; to work on a service by hand, put it in maintenance",
			})
		}
	}
	return out
}

// Release lets anyone start the units from now on. If the node has left its cluster, their drop-ins are removed too.
func (u *Units) Release(left bool) {
	if u.runner == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	u.released.Store(true)
	u.guardBoot(ctx, nil)
	_, err := u.runner.Guard(ctx, func() map[string]systemd.Claim { return nil })
	if err == nil && left {
		err = u.runner.Keep(ctx, nil)
	}
	if err != nil {
		u.log.Warn("cannot return the cluster's units to systemd", "err", err)
	}
}

func (u *Units) noteStrays(found map[string]bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.strays, func(name string, s stray) bool {
		_, active := found[name]
		return !active && (!s.stopped || time.Since(s.since) > strayShown)
	})
	for name, stopped := range found {
		if stopped {
			u.log.Warn("stopping a unit that was started outside the cluster", "unit", name)
		}
		if s, known := u.strays[name]; stopped || s.stopped || !known {
			u.strays[name] = stray{time.Now(), stopped}
		}
	}
}

// strayProblems reports the stray copies; u.mu is held.
func (u *Units) strayProblems() (out []api.Problem) {
	for _, name := range lists.SortedKeys(u.strays) {
		s := u.strays[name]
		what, hint := "the cluster has stopped it", "`paceline doctor` shows how to prevent such starts; to work on a service by hand, put it in maintenance"
		if !s.stopped {
			what, hint = "is still running", "on "+u.name+": systemctl stop "+cib.ShellWord(name)
		}
		if s.stopped || time.Since(s.since) > recheckInterval { // until then, a probe may be on its way
			out = append(out, api.Problem{
				Name: "stray-unit", Severity: api.SeverityWarning, Object: name, Since: s.since,
				What: name + " was started outside the cluster on " + u.name + ", and " + what, Hint: hint,
			})
		}
	}
	return out
}

// Umbrella reports a unit that has no process to monitor.
func (u *Units) Umbrella(ctx context.Context, a resources.Agent) []api.Problem {
	if u.runner == nil || a.Class != "systemd" {
		return nil
	}
	parts, is := u.runner.Umbrella(ctx, a)
	if !is {
		return nil
	}
	return []api.Problem{{
		Name: "unit-without-process", Severity: api.SeverityError, Object: a.String(),
		What: "the unit " + a.Type + " has no process of its own, so a crash would not be detected",
		Hint: "use the unit that runs the server: " + cmp.Or(strings.Join(parts, " or "), "`systemctl list-units` may show it"),
	}}
}
