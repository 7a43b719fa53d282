package facts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
)

// Facts of a node's life cycle.
var (
	// Restart is the daemon that has announced its restart.
	Restart = Fact[Daemon]{cib.RestartAttribute,
		func(s string) Daemon { w := words(s, 2); return Daemon{w[0], w[1]} },
		func(d Daemon) string { return join(d.Boot, d.Incarnation) }}

	// Shutdown is when the node asked to shut down, in Unix seconds. See ShuttingDown.
	Shutdown = Text("shutdown")

	// Awaited is the incarnation of a member for which a cold start waits. On a remote node, any value means that its record may be stale.
	Awaited = Text("#awaited")

	// Foreign marks a remote node that has never joined, and was found to belong to another cluster. It lists the primitives that were
	// active in this cluster then, and its connection. The node may run any other.
	Foreign = list("#foreign")

	// LostEarly says that a node's latest loss was declared before its lease had expired, because a fencing was to follow.
	LostEarly = flag("#lost-early")

	// Vanished marks a remote or guest node that was disconnected without a last probe, so it may run anything in LeftAlone. It ends when the
	// node is connected again, or fenced.
	Vanished = flag("#vanished")
	// Stranded marks a remote node that runs resources, and accepts operations although its connection resource stays stopped.
	Stranded = flag("#stranded")

	// LeftAlone is what the node's partition policy may list as unmanaged; see settings.LeftAlone.
	LeftAlone = Text(cib.LeftAloneAttribute)

	// Standby says that a plan has seen the node in standby, and that the probes at its end are not due yet.
	Standby = flag("#in-standby")

	// KnownCall, by resource, is the newest call number of a history that was deleted.
	KnownCall = Fact[int64]{cib.KnownCallAttribute, integer, decimal}

	// Address and Container locate a remote or guest node even after its connection was removed from the configuration.
	Address, Container = Text("#address"), Text("#container")

	// Readdressed marks a remote node that was given another address than Address. It outlasts the deletion of the connection.
	Readdressed = flag("#readdressed")
)

// Network has the node's settings.LinkReports, as JSON.
var Network = Text("#network")

// Facts of self-fencing.
var (
	// PresumedDead is how long after its last session the node's watchdog has reset it.
	PresumedDead = Fact[time.Duration]{cib.PresumedDeadAttribute, duration, func(d time.Duration) string { return decimal(d.Milliseconds()) }}

	// Survivor is the boot that has outlived a confirmed fencing. No executor's memory of that confirmation may serve another fencing.
	Survivor = Text("#fence-survivor")

	// Armed says that the node has an armed watchdog, whether or not it self-fences.
	Armed = flag("#watchdog-armed")

	// Releasing replaces PresumedDead when self-fencing is switched off, until the node has confirmed that.
	Releasing = flag("#watchdog-releasing")

	// Pill says that the node reads its SBD disks.
	Pill = Fact[PillReader]{cib.PillAttribute,
		func(s string) PillReader { w := words(s, 2); return PillReader{w[0], duration(w[1])} },
		func(p PillReader) string { return when(p.Wait > 0, join(p.Boot, decimal(p.Wait.Milliseconds()))) }}

	// PillSet is the UUID of those disks. An earlier release does not report it.
	PillSet = Text("#sbd-set")

	// Grace is the node's grace period; see settings.GraceOf.
	Grace = Fact[GracePeriod]{"#grace-ms",
		func(s string) GracePeriod {
			w := words(s, 3)
			return GracePeriod{duration(w[0]), duration(w[1]), duration(w[2])}
		},
		func(g GracePeriod) string {
			return when(g.Bound > 0, fmt.Sprint(g.Granted.Milliseconds(), g.Bound.Milliseconds(), g.Presumed.Milliseconds()))
		}}
)

// Facts of fence devices. A digest is a settings.Digest.
var (
	// FenceAgents is a cib.FenceAgentsText.
	FenceAgents = Text(cib.FenceAgentsAttribute)

	// Unfenced is when the node got its access to storage back, in Unix seconds.
	Unfenced = Text("#node-unfenced")

	// Machine is the encoded bmc.Identity that the node has reported.
	Machine = Text("#machine")
	// Match, by fence agent, has the fields of Machine that the node's BMC has shown.
	Match = Text("#machine-match:")
	// Trusted has the digests of the devices that have reported the node's power as on while it was online.
	Trusted = list("#power-seen")

	// Confirmers has the power devices that have confirmed a fencing since the node last joined, each as its settings.AddressDigest.
	Confirmers = list("#fenced-by")

	// WrongDevice, by settings.AddressDigest, says why that device controls another machine than this node.
	WrongDevice = Text("#wrong-device:")

	// Unidentified, by settings.Digest, says why the latest identity check of that device has failed.
	Unidentified = Text("#unidentified:")

	// RequeryUntil, by the key of WrongDevice, is until when an "on" withdraws that verdict without a fence test, in Unix seconds.
	RequeryUntil = Fact[int64]{"#requery-until:", integer, decimal}
	// Check, by "DEVICE:TARGET", is the result of a check that this node has run.
	Check = Fact[CheckResult]{"#fence-check:",
		func(s string) CheckResult { w := words(s, 2); return CheckResult{w[0], w[1]} },
		func(r CheckResult) string { return join(r.Digest, r.Failure) }}

	// OffAsked is when an operator asked to switch the node off, in Unix milliseconds.
	OffAsked = Fact[int64]{"#off-asked", integer, decimal}
	// Outscored, by resource, is since when every plan has wanted it on another node, in Unix milliseconds.
	Outscored = Fact[int64]{"#outscored-", integer, decimal}

	// PowerOn says that the node was switched off for a reboot, and has yet to be switched on.
	PowerOn = Fact[PendingOn]{"#power-on",
		func(s string) PendingOn {
			w := words(s, 4)
			return PendingOn{time.Unix(integer(w[0]), 0), strings.Fields(strings.ReplaceAll(w[1], "+", " ")), w[2] == "true", w[3]}
		},
		func(p PendingOn) string {
			return when(len(p.Devices) > 0, join(fmt.Sprint(p.Since.Unix()), strings.Join(p.Devices, "+"), fmt.Sprint(p.Shared), p.Failure))
		}}

	// Powering, by "on:NUMBER" or "off:NUMBER", is an order that this node may be running.
	Powering = Fact[PowerOrder]{"#powering-",
		func(s string) PowerOrder {
			w := words(s, 4)
			budget, _ := time.ParseDuration(w[2])
			return PowerOrder{w[0], w[1], budget, w[3]}
		},
		func(o PowerOrder) string { return join(o.Target, o.Device, o.Budget.String(), o.Executor) }}
)

// MachineIn returns a node's Machine. Each field that another node has too, as in a multi-node chassis, is repeated with the prefix "shared-".
// Guests do not count: a container reports the identity of its host.
func MachineIn(c *cib.CIB, st *cib.NodeState) string {
	text := Machine.Of(st)
	for field := range strings.SplitSeq(text, "&") {
		if field != "" && slices.ContainsFunc(c.Status.Nodes, func(other *cib.NodeState) bool {
			return other.ID != st.ID && !Container.Has(other) && strings.Contains(Machine.Of(other)+"&", field+"&")
		}) {
			text += "&shared-" + field
		}
	}
	return text
}

// Lasting returns the entries of Match and WrongDevice, and each "off" of Powering. They are about devices, so they outlast a node's boot
// and its record. Their keys are whole attribute names.
func Lasting(c *cib.CIB) (out []Entry[string]) {
	for _, f := range []Fact[string]{Match, WrongDevice, Text(Powering.Name + "off")} {
		for e := range f.All(c) {
			e.Key = f.Name + e.Key
			out = append(out, e)
		}
	}
	return out
}

// Daemon identifies one run of a node's daemon.
type Daemon struct{ Boot, Incarnation string }

// Restarting reports whether the daemon on record has announced its restart. Its successor needs an announcement of its own.
func Restarting(st *cib.NodeState) bool {
	return Restart.Has(st) && Restart.Of(st) == Daemon{st.Boot, st.Incarnation}
}

// ShuttingDown reports whether a node has asked to shut down.
func ShuttingDown(st *cib.NodeState) bool { return Shutdown.Has(st) && Shutdown.Of(st) != "0" }

// PillReader is the boot in which a node reads its SBD disks, and the message wait after which a poison pill has reset it.
type PillReader struct {
	Boot string
	Wait time.Duration
}

// GracePeriod is how long a node keeps its resources running after its lease has expired, so that a stall shorter than node-timeout stops nothing.
type GracePeriod struct {
	Granted  time.Duration // what the node may be told
	Bound    time.Duration // the most that it may still be using; whoever relies on its having stopped waits that much longer
	Presumed time.Duration // the PresumedDead that was committed together with this record
}

// Extend returns the presumed-dead time of a node that announces the given one. The grace counts twice, as the lease does
// (watchdog.Times.PresumedDead). A node that announces no such time has none with a grace either.
func (g GracePeriod) Extend(announced time.Duration) time.Duration {
	if announced == 0 {
		return 0
	}
	return announced + 2*g.Bound
}

// CheckResult holds for one configuration of a device. Failure is empty for a success.
type CheckResult struct{ Digest, Failure string }

// PendingOn is the second half of a reboot.
type PendingOn struct {
	Since   time.Time // when the node was fenced
	Devices []string  // IDs of the devices that are still off
	Shared  bool      // several devices were switched off: the node may boot while one of them is still off
	Failure string    // why the last attempt failed
}

// PowerOrder is an order to switch a node's power.
type PowerOrder struct {
	Target, Device string
	Budget         time.Duration
	Executor       string // ID of the node whose journal has it; the record passes to another node if that one is removed
}

// list returns an attribute whose value is a set of words.
func list(name string) Fact[[]string] {
	return Fact[[]string]{name, strings.Fields, func(items []string) string { return join(slices.Compact(slices.Sorted(slices.Values(items)))...) }}
}

// words splits a text into n fields. The last has the rest, and missing ones are empty.
func words(text string, n int) []string {
	return slices.Concat(strings.SplitN(text, " ", n), make([]string, n))
}

func join(fields ...string) string { return strings.TrimSpace(strings.Join(fields, " ")) }

func when(present bool, text string) string {
	if present {
		return text
	}
	return ""
}

func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func decimal(n int64) string { return when(n != 0, strconv.FormatInt(n, 10)) }

func duration(ms string) time.Duration { return time.Duration(integer(ms)) * time.Millisecond }

// Reserved reports whether only the cluster may write an attribute. Shutdown and Unfenced are also Pacemaker's, whose tools set them.
func Reserved(name string) bool {
	return slices.ContainsFunc([]string{
		Restart.Name, Awaited.Name, Foreign.Name, LostEarly.Name, Stranded.Name, Vanished.Name, LeftAlone.Name, Standby.Name, Address.Name, Container.Name, PresumedDead.Name, Survivor.Name, Armed.Name,
		Releasing.Name, Pill.Name, PillSet.Name, Grace.Name, FenceAgents.Name, Machine.Name, Match.Name, Trusted.Name, Confirmers.Name, OffAsked.Name, PowerOn.Name,
		KnownCall.Name, WrongDevice.Name, Unidentified.Name, RequeryUntil.Name, Check.Name, Outscored.Name, Powering.Name, Readdressed.Name, Network.Name,
		cib.SoftwareAttribute, cib.UnprobedAttribute,
	}, func(fact string) bool {
		return name == fact || strings.TrimRight(fact, ":-") != fact && strings.HasPrefix(name, fact)
	})
}
