package systemd

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"paceline/resources"
)

// Rival reports what starts a unit at boot, outside the cluster, and how to disable it; nil if nothing does. That is the enabled unit
// itself, or one that wants or triggers it: a socket, a timer, or a service for all instances.
func (r *Runner) Rival(ctx context.Context, a resources.Agent) (*resources.Rival, error) {
	name, err := unitOf(a)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askBudget)
	defer cancel()
	first, err := r.bus.look(ctx, name)
	if err != nil || first.load != "loaded" {
		return nil, err
	}
	seen, next := map[string]bool{first.name: true}, []unit{first}
	for steps := 0; len(next) > 0 && steps < bootSteps; steps++ {
		u := next[0]
		next = next[1:]
		if rival := u.atBoot(first); rival != nil {
			return rival, nil
		}
		for _, above := range u.starters {
			if seen[above] || strings.HasSuffix(above, ".target") || above == managerUnit {
				continue
			}
			seen[above] = true
			p, err := r.bus.look(ctx, above)
			if err != nil {
				return nil, err
			}
			next = append(next, p)
		}
	}
	return nil, nil
}

// Disable keeps an enabled unit from starting at boot. It does not stop the unit.
func (r *Runner) Disable(ctx context.Context, a resources.Agent) error {
	name, err := unitOf(a)
	if err != nil {
		return err
	}
	u, err := r.bus.look(ctx, name)
	if err != nil {
		return err
	}
	// Debian's packages also start a unit whose init script is enabled. systemctl disables that with the same helper.
	script := strings.TrimSuffix(u.name, ".service")
	if links, _ := filepath.Glob("/etc/rc[2-5].d/S[0-9][0-9]" + script); len(links) > 0 {
		if out, e := exec.CommandContext(ctx, "/lib/systemd/systemd-sysv-install", "disable", script).CombinedOutput(); e != nil {
			r.log.Warn("cannot disable the init script of a unit", "unit", u.name, "err", e, "output", string(out))
		}
	}
	if u.file != "enabled" {
		return nil
	}
	if _, err := r.bus.call(ctx, managerPath, manager+"DisableUnitFiles", []string{u.name}, false); err != nil {
		return fmt.Errorf("disable %s: %w", u.name, err)
	}
	r.log.Info("disabled a unit, so that only the cluster starts it", "unit", u.name)
	return r.reload(ctx)
}

// isWanted reports whether a target starts the unit.
func (u unit) isWanted() bool {
	return slices.ContainsFunc(u.starters, func(name string) bool { return strings.HasSuffix(name, ".target") })
}

// atBoot returns a Rival if systemd starts this unit, and thereby first, at boot.
func (u unit) atBoot(first unit) *resources.Rival {
	why := fmt.Sprintf("unit %s is enabled", u.name)
	fix := "systemctl disable " + u.name
	switch u.file {
	case "enabled":
	case "enabled-runtime":
		if !u.isWanted() { // enabled by a generator for another unit, usually as a template instance
			return nil
		}
		fix = "systemctl disable --runtime " + u.name
	case "generated":
		if !u.isWanted() {
			return nil
		}
		why = fmt.Sprintf("unit %s is part of the boot sequence", u.name)
		if strings.HasSuffix(u.name, ".mount") || strings.HasSuffix(u.name, ".swap") {
			fix = "add the option noauto to its line in /etc/fstab"
		}
	default:
		return nil
	}
	if u.name != first.name {
		why += " and starts " + first.name
	}
	return &resources.Rival{What: why + ": systemd starts it at boot, outside the cluster", Mend: fix}
}
