// Package fencing is the contract of fencing devices and the step machine that carries one fencing out: which devices
// reach the target, in which order (topology levels, delays), on which node each runs (never the target), how often it
// is tried again and when the whole is given up.
//
// Guarantees: a fencing is reported as done only if every device of one level reported the required action done
// before the order expired; a device is never run by its own target; every step has a deadline; what was tried and
// why it failed is kept.
//
// The package imports nothing of paceline: it is what outsiders build against. Its machine is a core (no goroutine,
// clock, timer, file or socket); the packages below it talk to devices.
package fencing

import (
	"context"
	"errors"
	"strings"
	"time"
)

// Actions on a node's power.
const (
	Off      = "off"
	Reboot   = "reboot"
	On       = "on"
	Status   = "status"
	Monitor  = "monitor"
	MetaData = "metadata"
	// List asks whether the device reaches the target, where its parameters do not say so (pcmk_host_check dynamic-list or
	// status). It changes nothing.
	List = "list"
	// Test is a rehearsal in the history: every device that would fence the target was asked, and its power was not touched.
	Test = "test"
)

// BootParameter is the parameter in which the coordinator names the run of the target's machine that is meant, to devices that
// reach a machine only in a run in which it listens to them.
const BootParameter = "boot"

// SetParameter is the parameter in which the coordinator names the set of SBD devices that the target has reported reading.
const SetParameter = "sbd_set"

// ErrPowerOff is a driver's answer to Status when the device says that the target's power is off.
var ErrPowerOff = errors.New("the power is off")

// Device is a configured fencing device: a stonith-class primitive after templates, rules and defaults.
type Device struct {
	ID     string            `json:"id"`     // the primitive's ID
	Agent  string            `json:"agent"`  // fence_ipmilan, ...
	Params map[string]string `json:"params"` // including pcmk_* parameters
	// Nodes where the device is started (monitored), best first; the fencer prefers them.
	ActiveOn []string `json:"active_on,omitempty"`
	// Banned nodes may not run it, but to get their own access back from a device with which only they can do that.
	Banned []string `json:"banned,omitempty"`
	// Actions are those that the agent's meta-data name, if they are known. Without them, drivers find out.
	Actions []string `json:"actions,omitempty"`
	// Unfencing says who gives the target back what the device took from it; empty for devices that switch power.
	Unfencing Unfencing `json:"unfencing,omitempty"`
	// Machine is the identity that the target last reported. A native BMC agent refuses another machine.
	Machine string `json:"machine,omitempty"`
	// Serial dates the order among the sessions of the coordinators. A poison pill is void for a target with a later session.
	Serial uint64 `json:"serial,omitempty"`
	// Scope says how the agent selects a machine, if that is known. Like the fields below it is not sent with an order.
	Scope Scope `json:"-"`
	// Unsafe has, by target, why the device must not be used for it: it would act on another machine, or confirm what does not happen.
	Unsafe map[string]string `json:"-"`
	// FailsOn are the nodes where the device is known not to work, or that may be about to lose their power. The first attempt tries them last.
	FailsOn []string `json:"-"`
	// Switching says what the agent can do with the power besides its own reboot, if that is known.
	Switching Switching `json:"-"`
	// Passive says that the device does nothing: the target ends by itself within the device's delay, counted from the start of the fencing.
	Passive bool `json:"-"`
}

// Serial returns a number that grows with the term, and within a term with the uptime of its coordinator, for up to 34 years.
func Serial(term uint64, uptime time.Duration) uint64 {
	return term<<40 + uint64(uptime.Milliseconds())
}

// Unfencing tells devices that fence by taking away a node's access to what the nodes share (a disk's reservation, a port of
// a fabric) from those that switch power. To such a device a reboot is an off: the target may still run, and only a new start
// of its machine may give the access back (on), before anything runs there.
type Unfencing string

// Who may give the access back, as the agent's meta-data have it.
const (
	UnfencedByAny    Unfencing = "any"    // on automatic="1"
	UnfencedByTarget Unfencing = "target" // on on_target="1": the path to the disk is the target's own
)

// LoginRejected is part of a driver's error when the device has rejected the credentials.
const LoginRejected = "the login was rejected"

// CertificateUntrusted is part of a driver's error when the device's certificate cannot be verified.
const CertificateUntrusted = "its certificate is not trusted"

// NotListed begins a driver's answer to List when the device answered, and does not have the target.
const NotListed = "the device does not list"

// Order asks one node to run one device against one target. It is void once Budget of the executing node's monotonic
// clock has passed since it arrived, and whenever its Term is below the highest that node has seen.
type Order struct {
	Term   uint64        `json:"term"`
	View   uint64        `json:"view"`  // membership view it was decided in
	Fence  uint64        `json:"fence"` // number of the fencing
	Step   int           `json:"step"`  // number of the step within it
	Device Device        `json:"device"`
	Action string        `json:"action"`
	Target string        `json:"target"`
	Delay  time.Duration `json:"delay"`  // to wait before acting (pcmk_delay_base, pcmk_delay_max, priority-fencing-delay)
	Budget time.Duration `json:"budget"` // for the action itself, without Delay
	// Boot, if not empty, names the run of the target's machine that is to end. Where the same action of the same device against it is
	// under way already, or was just confirmed, by the order of a coordinator before, that counts.
	Boot string `json:"boot,omitempty"`
	// Completes says that the success of this order is the success of the whole fencing. Origin and StartedMS (Unix milliseconds) are then
	// those of the fencing, so that the node that runs the order can record it if the coordinator cannot.
	Completes bool   `json:"completes,omitempty"`
	Origin    string `json:"origin,omitempty"`
	StartedMS int64  `json:"started_ms,omitempty"`
}

// Result is how an Order ended.
type Result struct {
	Term   uint64        `json:"term"`
	Fence  uint64        `json:"fence"`
	Step   int           `json:"step"`
	Node   string        `json:"node"` // who ran it
	OK     bool          `json:"ok"`
	Detail string        `json:"detail,omitempty"` // why not; of a success, the Match if there is one
	Took   time.Duration `json:"took"`
}

// PowerOff says that the order asked for the Status, and the device's answer was ErrPowerOff.
func (r Result) PowerOff() bool { return !r.OK && strings.HasSuffix(r.Detail, ErrPowerOff.Error()) }

// Driver talks to devices of one family. Do returns nil only when the device confirmed the action; for List, only when the
// device reaches the target. Reboot of a device that cannot is off, then on; of one that fences by access (Unfencing) it is off
// alone. It returns when the context ends, and leaves no process behind.
type Driver interface {
	Do(ctx context.Context, dev Device, action, target string) error
	MetaData(ctx context.Context, agent string) ([]byte, error)
}
