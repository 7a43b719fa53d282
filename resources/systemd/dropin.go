package systemd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
)

// managerUnit is the unit of the cluster manager on each node, as agent/pacelined/install has it.
const managerUnit = "pacelined.service"

const dropInName = "50-paceline.conf"

// afterManager are units that start after the cluster manager: what starts after them cannot start before it.
var afterManager = []string{managerUnit, "multi-user.target", "graphical.target", "default.target"}

// dropIn is what is said to systemd about a unit that the cluster has.
func dropIn(u unit, gate string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Written by paceline while the cluster has this unit. Gone after a reboot.\n[Unit]\nDescription=Cluster-controlled %s\n",
		strings.TrimSuffix(strings.ReplaceAll(u.name, "%", "%%"), ".service"))
	b.WriteString("ConditionPathExists=!" + gate + "\n")
	// What starts before the manager stops after it: so the manager, stopping first at shutdown, stops its resources in its own order.
	if u.load == "loaded" && !slices.ContainsFunc(afterManager, func(name string) bool { return slices.Contains(u.after, name) }) {
		b.WriteString("Before=" + managerUnit + "\n")
	}
	if strings.HasSuffix(u.name, ".service") {
		b.WriteString("\n[Service]\nRestart=no\n")
	}
	return b.Bytes()
}

// manage makes sure that the drop-in is there and in force.
func (r *Runner) manage(ctx context.Context, u unit) error {
	path, want := r.file(u.name, dropInName), dropIn(u, r.file(u.name, gateName))
	have, err := os.ReadFile(path)
	// systemd names the paths as it sees them; it may see our folder under another name.
	inForce := slices.ContainsFunc(u.dropIns, func(p string) bool { return strings.HasSuffix(p, "/"+u.name+".d/"+dropInName) })
	current := err == nil && bytes.Equal(have, want)
	if current && inForce && !u.needReload {
		return nil
	}
	if !current {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return fmt.Errorf("create drop-in for %s: %w", u.name, err)
		}
		if have == nil && statefile.Exists(bootGuard(u.name)) { // the gate takes over without a gap
			_ = os.WriteFile(r.file(u.name, gateName), nil, 0o644) // Guard retries, and reports a failure
		}
		if err := os.WriteFile(path, want, 0o644); err != nil {
			return fmt.Errorf("write drop-in for %s: %w", u.name, err)
		}
	}
	if u.load != "loaded" {
		return nil // the drop-in takes effect when the unit is installed
	}
	return r.reload(ctx)
}

// reload makes systemd read its units anew.
func (r *Runner) reload(ctx context.Context) error {
	return r.reloads.after(ctx, func() error {
		if _, err := r.bus.call(r.bus.ctx, managerPath, manager+"Reload"); err != nil {
			return fmt.Errorf("reload systemd: %w", err)
		}
		return nil
	})
}

// Keep gives back to systemd the units that are not among those that the cluster has, and brings the drop-ins of the others up to date.
func (r *Runner) Keep(ctx context.Context, agents []resources.Agent) error {
	paths, err := filepath.Glob(r.file("*", dropInName))
	if err != nil || len(paths) == 0 {
		return err
	}
	kept := map[string]unit{}
	for _, a := range agents {
		name, err := unitOf(a)
		if err != nil {
			continue
		}
		u, err := r.bus.look(ctx, name)
		if err != nil {
			return err // not knowing an alias, we would take its unit for one that nobody has
		}
		kept[u.name] = u
	}
	gone := false
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(filepath.Dir(path)), ".d")
		if u, ok := kept[name]; ok {
			if u.load == "loaded" {
				err = errors.Join(err, r.manage(ctx, u))
			}
			continue
		}
		if e := os.Remove(path); e != nil {
			err = errors.Join(err, e)
			continue
		}
		_ = os.Remove(filepath.Dir(path)) // others may have drop-ins there
		r.log.Info("the cluster no longer manages this unit: returned it to systemd", "unit", name)
		gone = true
	}
	if gone {
		err = errors.Join(err, r.reload(ctx))
	}
	return err
}

// reloads runs as few reloads as possible for all who need one that begins after they ask: a reload costs systemd half a second on a
// busy machine, and many units are probed at once.
type reloads struct {
	wg      *sync.WaitGroup // of the goroutine that reloads
	mu      sync.Mutex
	running bool
	next    *reload // for those who asked while one was running
}

type reload struct {
	done chan struct{}
	err  error
}

// after waits until f has run that began after this call, or ctx ends: f then runs on for the others.
func (q *reloads) after(ctx context.Context, f func() error) error {
	q.mu.Lock()
	if q.next == nil {
		q.next = &reload{done: make(chan struct{})}
	}
	mine := q.next
	if !q.running {
		q.running = true
		q.wg.Go(func() { q.run(f) })
	}
	q.mu.Unlock()
	if !clock.Wait(ctx, mine.done) {
		return fmt.Errorf("wait for systemd to reload: %w", ctx.Err())
	}
	return mine.err
}

func (q *reloads) run(f func() error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.next != nil {
		now := q.next
		q.next = nil
		q.mu.Unlock()
		now.err = f()
		close(now.done)
		q.mu.Lock()
	}
	q.running = false
}
