package bmc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/fencing"
	"paceline/fencing/internal/bmcs"
)

// Driver implements fencing.Driver for fencing.IPMI and fencing.Redfish. Its zero value works.
type Driver struct {
	// Node is this node. It does not monitor its own BMC: many cannot be reached from their host, and the coordinator has another node do it.
	Node string
	// Identify asks a node for the identity of its machine.
	Identify func(ctx context.Context, node string) (Identity, error)
	Logger   *slog.Logger
	// Identified remembers slow identity checks of power queries, so that the order that follows one is not late. It may be nil.
	Identified *Identified
}

// Identified has the times at which slow identity checks have passed. The zero value is ready.
type Identified struct{ passed sync.Map }

// Do runs one action of a device. A monitor needs no target.
func (d Driver) Do(ctx context.Context, dev fencing.Device, action, target string) error {
	if action == fencing.Monitor && target == "" {
		return d.monitor(ctx, dev)
	}
	s, err := parse(dev, target)
	if err != nil {
		return fmt.Errorf("%s: %w", dev.Agent, err)
	}
	c := s.connect()
	defer c.close()
	check := s.address + s.system + " " + dev.Machine
	if action != fencing.Status && action != fencing.On && !d.Identified.has(check) {
		if err := d.refuseOther(ctx, c, dev, target); err != nil {
			return fmt.Errorf("BMC %s: %w", s.address, err)
		}
	}
	switch action {
	case fencing.Off, fencing.Reboot:
		err = d.fence(ctx, c, s, fencing.Command(dev, action), target)
	case fencing.On:
		err = switchOn(ctx, c, s)
	case fencing.Monitor, fencing.List:
		_, err = query(ctx, c, 0, fencing.Tries(dev, action))
	case fencing.Status:
		var poweredOff bool
		if poweredOff, err = query(ctx, c, s.settle, fencing.Tries(dev, action)); err != nil {
			break
		}
		if fencing.Identifies(dev) && !poweredOff {
			err = d.identify(ctx, c, dev, target, true)
			break
		}
		began := time.Now()
		if err = d.refuseOther(ctx, c, dev, target); d.Identified != nil && ctx.Err() == nil { // an order may interrupt the query
			d.Identified.note(check, began, err == nil)
		}
		if err == nil && poweredOff {
			return fencing.ErrPowerOff
		}
	default:
		err = fmt.Errorf("unknown action %q", action)
	}
	if err != nil {
		return fmt.Errorf("BMC %s: %w", s.address, err)
	}
	return nil
}

// fence runs off or reboot. A reboot has succeeded once the power was off.
func (d Driver) fence(ctx context.Context, c controller, s settings, command, target string) error {
	if command != fencing.Off && command != fencing.Reboot {
		return fmt.Errorf("action %q does not fence a node: pcmk_off_action and pcmk_reboot_action must be off or reboot", command)
	}
	if !sleep(ctx, s.delay) {
		return ctx.Err()
	}
	if err := switchOff(ctx, c, s); err != nil || command == fencing.Off {
		return err
	}
	limit := rebootOnTime
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := switchOn(ctx, c, s); err != nil && d.Logger != nil {
		d.Logger.Warn("a fenced node may stay off: power on was not confirmed", "node", target, "bmc", s.address, "err", err)
	}
	return nil
}

// query is isOff with retries.
func query(ctx context.Context, c controller, settle time.Duration, tries int) (bool, error) {
	poweredOff, err := isOff(ctx, c, settle)
	for ; err != nil && tries > 1 && !errors.Is(err, errLogin) && sleep(ctx, retryPause); tries-- {
		var next error
		if poweredOff, next = isOff(ctx, c, settle); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return poweredOff, err
}

// targets lists the nodes of a device. It is never empty.
func targets(dev fencing.Device) []string {
	if hosts := fencing.HostMap(dev); len(hosts) > 0 {
		return slices.Sorted(maps.Keys(hosts))
	} else if nodes := fencing.HostList(dev); len(nodes) > 0 {
		return nodes
	}
	return []string{"any node"}
}

// Check returns why the parameters of a device cannot work. It contacts no BMC.
func Check(dev fencing.Device) error {
	_, err := parse(dev, targets(dev)[0])
	return err
}

// monitor queries the other nodes' BMCs.
func (d Driver) monitor(ctx context.Context, dev fencing.Device) error {
	if err := Check(dev); err != nil {
		return fmt.Errorf("%s: %w", dev.Agent, err)
	}
	nodes := slices.DeleteFunc(targets(dev), func(n string) bool { return strings.EqualFold(n, d.Node) })
	return bmcs.Monitor(ctx, nodes, func(ctx context.Context, node string) error { return d.Do(ctx, dev, fencing.Monitor, node) })
}

// refuseOther fails if the BMC controls another machine than the one that the target last reported, or if that cannot be checked now.
func (d Driver) refuseOther(ctx context.Context, c controller, dev fencing.Device, target string) error {
	if dev.Machine != "" && fencing.Identifies(fencing.Identifying(dev)) {
		if err := d.identify(ctx, c, dev, target, false); !isMatch(err) && !errors.Is(err, fencing.ErrUnidentified) {
			return err
		}
	}
	return nil
}

func (c *Identified) note(check string, began time.Time, passed bool) {
	if !passed {
		c.passed.Delete(check)
	} else if time.Since(began) > slowCheck {
		c.passed.Store(check, time.Now())
	}
}

// has reports whether a check has passed recently.
func (c *Identified) has(check string) bool {
	if c == nil {
		return false
	}
	at, _ := c.passed.Load(check)
	passed, _ := at.(time.Time)
	return time.Since(passed) < checkLasts
}

// identify compares the system that the BMC controls with the target. A failed read is an error, because the next one may show a mismatch.
func (d Driver) identify(ctx context.Context, c controller, dev fencing.Device, target string, online bool) error {
	stored, _ := url.ParseQuery(dev.Machine) // a malformed field is missing
	own := Identity{stored.Get("uuid"), stored["serial"]}
	if online && d.Identify != nil {
		ctx, cancel := context.WithTimeout(ctx, identifyTime)
		defer cancel()
		if current, err := d.Identify(ctx, target); err == nil {
			own = current
		}
	}
	expected := own
	if stored.Has("shared-uuid") {
		expected.UUID = ""
	}
	controlled, err := c.identity(ctx, expected)
	if err != nil && own.Encode() != "" {
		return fmt.Errorf("%s: %w", fencing.IdentityCheck, err)
	}
	// A match with a value that several nodes have proves nothing.
	if slices.Contains(uuidForms(controlled.UUID), stored.Get("shared-uuid")) {
		controlled.UUID = ""
	}
	controlled.Serials = slices.DeleteFunc(controlled.Serials, Identity{Serials: stored["shared-serial"]}.hasSerial)
	if err = compare(controlled, own, target); errors.Is(err, fencing.ErrUnidentified) && strings.HasSuffix(dev.Machine, fencing.Matched) {
		return fmt.Errorf("%s: it no longer reports the identity of %s; check the device's address", fencing.IdentityCheck, target)
	}
	return err
}
