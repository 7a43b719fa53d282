package vip

import (
	"context"
	"fmt"
	"net"
	"time"

	"paceline/resources/native"
)

// takeOver adds an address whose previous owner is known to be gone, announces it, and only then probes for duplicates. A switch with ARP
// suppression learns from the announcements. A reply after handoverPatience is from another machine, and the address is removed again.
func (r *Runner) takeOver(ctx context.Context, resource string, s settings, add func() error, seg *segment) error {
	if err := seg.ignoreOwnPorts(); err != nil {
		return err
	}
	if err := add(); err != nil {
		return err
	}
	native.Doing(ctx, "probing on %s for a duplicate of %s", seg.nic, s.ip)
	mac, err := seg.probeUntilClear(ctx, s.dad, len(s.intervals) > 0)
	if mac == nil && ctx.Err() == nil {
		if err != nil {
			r.log.Warn("cannot probe for duplicates of the address", "res", resource, "err", err)
		}
		return nil
	}
	if err = ctx.Err(); mac != nil {
		err = inUse(s.ip, mac, seg.nic)
	}
	have, _, undo := r.find(resource, s)
	for _, a := range have {
		if undo == nil {
			undo = remove(a)
		}
	}
	if undo != nil {
		return fmt.Errorf("%w; it could not be removed again: %w", err, undo)
	}
	return err
}

// probeUntilClear probes until no other machine answers, or returns the one that still does after handoverPatience.
func (s *segment) probeUntilClear(ctx context.Context, probeTime time.Duration, announce bool) (net.HardwareAddr, error) {
	end := time.Now().Add(handoverPatience)
	for {
		if announce {
			if err := s.announce(); err != nil {
				return nil, err
			}
		}
		mac, err := s.ask(ctx, probeTime)
		if mac == nil || time.Now().After(end) {
			return mac, err
		}
		// Discard the replies to earlier probes.
		for next := time.Now().Add(handoverPause); err == nil && time.Now().Before(next); {
			_, err = s.foreign(ctx, true, next)
		}
		if err != nil {
			return mac, err
		}
	}
}
