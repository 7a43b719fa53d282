package explorer

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/resources"
)

// service is what an agent manages. Agents identify it by the parameter svc, whatever its resource is called.
type service struct {
	name   string
	faults map[string]*fault // by operation
	delays map[delayKey]time.Duration
	flaps  int  // it crashes after so many more starts
	busy   bool // its stop fails while the next member of its group runs

	disturbed   bool      // it has had a fault, so a failure is no surprise
	byHand      bool      // an operator has changed it since the cluster was last found in order
	paused      *instance // an operator has stopped it during the maintenance of its node
	recoveredAt time.Time // its first start after a power cut
	lastStop    stopRecord
}

// delayKey selects the operations that are slow. An empty node means all.
type delayKey struct{ operation, node string }

// fault makes the next runs of an operation fail.
type fault struct {
	outcome string // an exit code, or one of the outcomes below
	count   int
}

const (
	outcomeTimeout = "timeout"
	outcomeStays   = "stays"   // migrate_to fails, and the agent reports that the service still runs on the source
	outcomeArrives = "arrives" // migrate_to fails although the service has moved
)

func (w *world) service(name string) *service {
	if w.services[name] == nil {
		w.services[name] = &service{name: name, faults: map[string]*fault{}, delays: map[delayKey]time.Duration{}}
	}
	return w.services[name]
}

// serviceOf returns the name of a resource's service. A scenario renames a resource by appending x.
func serviceOf(resource string) string { return strings.TrimRight(cib.BaseID(resource), "x") }

// identity distinguishes the instances on one machine.
type identity struct {
	service *service
	number  string // of a globally unique clone's instance
	place   string // the parameter place: an agent does not find what was started with another value
}

// instance is a service that runs on a machine.
type instance struct {
	identity
	on         *machine
	resource   string
	mode       string     // a parameter that needs a restart, but does not identify the service
	configured bool       // a primitive of the scenario manages it, as opposed to a device or a bundle's container
	guest      string     // the guest node that it provides
	uses       *service   // the previous member of its group when it was started
	stop       *operation // the last one
	ordered    uint64     // the revision from which its start was planned, or at which it was changed by hand

	started   bool // its start has succeeded
	promoting bool // its promotion has begun
	promoted  bool
	sick      bool // its monitor fails
	crashed   bool // it has ended, and no stop or probe has followed
	tainted   bool // it has had a fault, so the cluster may be wrong about it
	byHand    bool // an operator has started it or changed its role
	arriving  bool // it has migrated, and nothing was done with it since

	secondCopy bool       // an operator has started it beside another, and no probe has found it: a move of the other adds no copy
	leftBehind bool       // it was like this when the cluster had a reason to probe it, such as the departure of its node
	unseen     bool       // no probe can find it once its parameters change, as after a start by hand beside a stopped daemon
	selfStop   *operation // the last one without an order
	foreign    bool       // it was started by hand
	unprobed   bool       // in cluster maintenance, and its node has answered no probe of it since
}

func (x *instance) healthy() bool { return x != nil && !x.tainted && !x.sick }
func (x *instance) running() bool { return x != nil && !x.crashed }

// isLeftRunning reports whether an instance is on a member whose daemon is stopped.
func (x *instance) isLeftRunning() bool { return x.on.member && x.on.executor == nil }

// ghost is an instance that has ended without the cluster's doing, so the cluster may still count on it.
type ghost struct {
	*instance
	at time.Time
}

func (m *machine) find(id identity) *instance {
	if i := slices.IndexFunc(m.instances, func(x *instance) bool { return x.identity == id }); i >= 0 {
		return m.instances[i]
	}
	return nil
}

func (m *machine) add(x *instance) {
	m.remove(m.find(x.identity))
	x.on, m.instances = m, append(m.instances, x)
}

func (m *machine) remove(x *instance) {
	m.instances = slices.DeleteFunc(m.instances, func(y *instance) bool { return y == x })
}

// running lists the instances of a service that may be active.
func (w *world) running(s *service) (list []*instance) {
	for _, m := range w.machines {
		for _, x := range m.instances {
			if x.service == s && !x.crashed {
				list = append(list, x)
			}
		}
	}
	return list
}

// runningOn returns an instance of a service that may be active on a machine, or nil.
func (m *machine) runningOn(s *service) *instance {
	if i := slices.IndexFunc(m.instances, func(x *instance) bool { return x.service == s && !x.crashed }); i >= 0 {
		return m.instances[i]
	}
	return nil
}

// hurt makes an instance's monitor fail, and with crash also ends it.
func (w *world) hurt(x *instance, crash bool) {
	x.service.disturbed, x.sick, x.tainted, x.crashed = true, true, true, crash
	w.faulted = true
	w.expectReaction(monitorRound + max(x.service.delays[delayKey{resources.Monitor, ""}], x.service.delays[delayKey{resources.Monitor, x.on.name}]))
	if w.layout(w.state()).notifies { // a stop that is announced and then called off suspends the monitors for twice the timeout
		w.expectReaction(105 * time.Second)
	}
	if crash && x.guest != "" {
		w.machine(x.guest).powerOff("its container has crashed")
	}
}
