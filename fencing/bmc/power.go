package bmc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/fencing"
)

// state is the power state that a BMC reports: on, off, or the BMC's own word for anything in between.
type state string

const (
	on          state = "On"
	off         state = "Off"
	poweringOff state = "PoweringOff"
)

// errLogin marks rejected credentials. Such a request is not repeated: failed logins get accounts locked.
var errLogin = errors.New(fencing.LoginRejected + "; check username, password and the account's privileges")

// controller is the connection to one BMC. It connects when it is first used, and again after an error.
type controller interface {
	state(ctx context.Context) (state, error)
	// set requests on or off. Its success is only an acknowledgement.
	set(ctx context.Context, want state) error
	// identity returns what the BMC reports of its system; it may be empty. Serial numbers may be left out if they cannot change the comparison with expected.
	identity(ctx context.Context, expected Identity) (Identity, error)
	close()
}

// switchOff cuts the power and waits until it is off. The command is sent whatever the state is, because a reported state may be stale.
func switchOff(ctx context.Context, c controller, s settings) error {
	if err := c.set(ctx, off); err != nil {
		if !errors.As(err, new(refusal)) {
			return err
		}
		// Many BMCs refuse to switch off a system that is off.
		if now, stateErr := c.state(ctx); stateErr != nil || now != off && now != poweringOff {
			return err
		}
	}
	return waitForState(ctx, c, off, s.powerTimeout, s.settle)
}

// switchOn restores the power and waits until it is on.
func switchOn(ctx context.Context, c controller, s settings) error {
	if now, err := c.state(ctx); err != nil || now == on {
		return err
	}
	if err := c.set(ctx, on); err != nil {
		return err
	}
	return waitForState(ctx, c, on, s.powerTimeout, 0)
}

// refusal is an error with which the BMC may mean that the system is already off. A BMC that is busy or starting does not refuse: its power state may be wrong.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// waitForState polls until the BMC has reported only the wanted state for the settle time. It tolerates failed queries: some BMCs are busy
// while the power changes.
func waitForState(ctx context.Context, c controller, want state, timeout, settle time.Duration) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout+settle)
	defer cancel()
	var since time.Time
	last := "it has not reported a state"
	for {
		asked := time.Now()
		now, err := c.state(ctx)
		pause := min(max(time.Since(began)/10, pollMin), pollMax)
		switch {
		case errors.Is(err, errLogin):
			return err
		case err != nil:
			if pause = pollMax; ctx.Err() == nil {
				last = "the last query failed: " + err.Error()
			}
		case now != want:
			since, last = time.Time{}, "it reports "+string(now)
		case settle == 0, !since.IsZero() && asked.Sub(since) >= settle:
			return nil
		case since.IsZero():
			since, last = time.Now(), "power_wait has not elapsed"
		}
		if !sleep(ctx, pause) {
			return fmt.Errorf("power %s was not confirmed within %v: %s", want, time.Since(began).Round(100*time.Millisecond), last)
		}
	}
}

// isOff reports whether the power is off, and still off after the settle time. A node may be considered fenced on this result.
func isOff(ctx context.Context, c controller, settle time.Duration) (bool, error) {
	now, err := c.state(ctx)
	if err == nil && now == off && settle > 0 {
		if !sleep(ctx, settle) {
			return false, ctx.Err()
		}
		now, err = c.state(ctx)
	}
	return err == nil && now == off, err
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
