package explorer

import (
	"errors"
	"slices"
	"time"

	"paceline/agent/cib"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// This file has the steps that happen to services and fence devices.

var errNotNow = errors.New("it is not possible now")

func (w *world) injectFault(s Step) error {
	w.service(s.arg(0)).faults[s.arg(1)] = &fault{outcome: s.arg(2), count: s.count(3)}
	return nil
}

func (w *world) slowDown(s Step) error {
	w.service(s.arg(0)).delays[delayKey{s.arg(1), w.node(s.arg(3))}] = s.duration(2)
	if s.arg(1) == resources.Monitor && time.Now().Before(w.reactionBy) { // it may be the one that finds a failure
		w.reactionBy = w.reactionBy.Add(s.duration(2))
	}
	return nil
}

// hurtService crashes an instance or makes it fail its monitor. The count selects the instance.
func (w *world) hurtService(s Step) error {
	list := w.running(w.service(s.arg(0)))
	if l := w.layout(w.state()).leafOf(w.service(s.arg(0))); len(list) == 0 || l == nil || !l.monitored() {
		return errNotNow
	}
	x := list[s.count(1)%len(list)]
	w.logf("   on %s", x.on.name)
	w.hurt(x, s.Verb != "sick")
	return nil
}

// flap crashes a service now, and after each of its next starts.
func (w *world) flap(s Step) error {
	w.service(s.arg(0)).flaps = s.count(1)
	return w.hurtService(s)
}

func (w *world) setDevice(s Step) error {
	w.device(s.arg(0)).broken = s.Verb == "break"
	w.noteCause()
	return nil
}

// isUnwatched reports whether maintenance leaves a primitive to the operator on a machine.
func (w *world) isUnwatched(l *leaf, m *machine) bool {
	c := w.state()
	s := w.layout(c)
	return s.Maintenance() || w.inMaintenance(c, m) || l.service.paused != nil && len(w.running(l.service)) == 0 || s.MetaTrue(l.Resource, l.ancestors, "maintenance", false)
}

// changeByHand is what an operator does to a service while the cluster does not watch it: on a member that has left, on a remote node whose
// connection is stopped, or in maintenance.
func (w *world) changeByHand(s Step) error {
	c, service, m := w.state(), w.service(s.arg(1)), w.findMachine(w.node(s.arg(2)))
	layout := w.layout(c)
	l := layout.leafOf(service)
	if s.arg(0) == "migrate" {
		return w.migrateByHand(l, m)
	}
	hides := s.arg(0) == "hide" // a start or promotion that the cluster must reckon with even if the node is lost
	if hides && m != nil && !m.member && !slices.ContainsFunc(settings.ActiveOn(c, m.name), func(host string) bool { return w.machine(host).reachable() }) {
		return errNotNow // it was disconnected before
	}
	if hides && m != nil && m.runningOn(service) != nil {
		s.Args = slices.Concat([]string{"promote"}, s.Args[1:])
	} else if hides {
		s.Args = slices.Concat([]string{"start"}, s.Args[1:])
	}
	if m == nil || m.host != nil && (!hides && s.arg(0) != "demote" || !w.acceptsByHand(l, m)) || !m.powered || l == nil || !layout.simple(l) || w.inFlight > w.probes || w.inFlight == 0 && !w.progress().Idle {
		return errNotNow
	}
	st := c.NodeState(m.name)
	left := m.executor == nil && st != nil && st.Expected == "down"
	if connection := c.Configuration.Resource(m.name); !m.member {
		reconnects := stopsAll(&c.Configuration) && !slices.ContainsFunc(layout.list, layout.connectionNeeds)
		left = connection != nil && (layout.Stopped(connection, nil) || reconnects && !w.faulted && st != nil && st.Boot != "" && !settings.InMembership(st))
	}
	patched := s.arg(0) == "upgrade" && w.inFlight == 0 && m.member && settings.Online(st) && layout.NodeTrue(c.NodeByName(m.name), st, "standby") // its package starts it
	if !left && (!settings.Online(st) && (m.member || !settings.InMembership(st)) || !w.isUnwatched(l, m)) && !patched {
		return errNotNow
	}
	if layout.limitsProbes(c, l, "") {
		return errNotNow // the cluster was told not to look
	}
	holdsGuest := func(k *leaf) bool { _, ok := layout.Meta(k.Resource, nil, "remote-node"); return ok }
	if !m.member && layout.connectionNeeds(l) || m.host != nil && slices.ContainsFunc(layout.dependents(l), holdsGuest) {
		return errNotNow // it cannot wait for a probe there: docs/how-to/remote-nodes.md
	}
	m.upgraded = m.upgraded || patched
	x, others := m.runningOn(service), w.running(service)
	// The nodes in maintenance are probed before what is down starts, and before every promotion.
	dormant := w.inMaintenance(c, m) && !left && w.inFlight == 0 && (len(others) == 0 && s.arg(0) == "start" || s.arg(0) == "promote")
	switch action := s.arg(0); {
	case (action == "start" || patched) && x == nil:
		params := layout.Params(l.Resource)
		x = &instance{
			service: service, place: params["place"], resource: l.ID, mode: params["mode"],
			configured: true, started: true, foreign: true, unseen: left || patched,
		}
		for _, y := range others {
			y.secondCopy = y.secondCopy || y.byHand && l.single() && (y.on.leaving || !y.on.reachable())
		}
		if l.previous != nil {
			x.uses = l.previous.service
		}
		if m.add(x); l.clone != nil {
			service.paused = nil // the cluster may restart the instance that has taken its place
		}
	case action == "stop" && x != nil:
		x.crashed = true
		replaced := l.clone != nil && slices.ContainsFunc(others, func(y *instance) bool { return y != x && y.foreign }) // as above
		if x.healthy() && x.started && w.inMaintenance(c, m) && !replaced {
			service.paused = x
		}
	case action == "demote" && x != nil && x.promoted:
		x.promoted, x.promoting = false, false
	case action == "promote" && x != nil && l.Agent.Type == promotableAgent && !slices.ContainsFunc(w.running(service), func(y *instance) bool { return y.promoting }):
		x.promoted, x.promoting = true, true
	default:
		return errNotNow
	}
	w.logf("   on %s", m.name)
	// A node is probed or fenced after the maintenance of the cluster or of the service, whatever happens to it or its connection.
	maintained := layout.Maintenance() || layout.MetaTrue(l.Resource, l.ancestors, "maintenance", false) && hides
	hidden := !left && maintained && w.inFlight == 0 && (len(others) == 0 && s.arg(0) == "start" || hides && s.arg(0) == "promote")
	x.unprobed = hidden
	x.byHand, x.tainted, x.leftBehind, x.ordered = true, true, dormant || hidden, w.revision()
	service.disturbed, w.faulted, w.unwatched = true, true, true
	service.byHand = true
	m.fenceable = m.fenceable || layout.ticketFences && !x.crashed // it may run without its ticket
	w.noteCause()
	return nil
}

// acceptsByHand reports whether an operator would work on a primitive inside a guest: it has been probed there, and is in maintenance.
func (w *world) acceptsByHand(l *leaf, guest *machine) bool {
	c := w.state()
	return l != nil && guest.name == guestNode && guest.reachable() && history.On(c.NodeState(guest.name), l.ID).Last != nil &&
		w.layout(c).MetaTrue(l.Resource, l.ancestors, "maintenance", false)
}

// migrateByHand moves the machine of a guest to another member, while it is unwatched where it runs. The guest does not notice.
func (w *world) migrateByHand(l *leaf, target *machine) error {
	if l == nil || target == nil || !target.member || !target.reachable() || w.inFlight > 0 || !w.progress().Idle {
		return errNotNow
	}
	list := w.running(l.service)
	if len(list) != 1 || list[0].guest == "" || list[0].on == target || !list[0].healthy() || !w.isUnwatched(l, list[0].on) ||
		!settings.Online(w.state().NodeState(target.name)) || w.layout(w.state()).limitsProbes(w.state(), l, guestNode) {
		return errNotNow
	}
	x := list[0]
	if x.place != w.layout(w.state()).Params(l.Resource)["place"] {
		return errNotNow // no probe would find it
	}
	w.logf("   from %s to %s", x.on.name, target.name)
	w.lastNode = x.on.name
	x.on.remove(x)
	target.add(x)
	w.machine(x.guest).host = target
	x.byHand, x.tainted, x.ordered = true, true, w.revision()
	x.service.disturbed, x.service.byHand, w.faulted, w.unwatched = true, true, true, true
	w.noteCause()
	return nil
}

// limitsProbes reports whether a constraint limits the probes of a primitive, other than one for the node except.
func (l *layout) limitsProbes(c *cib.CIB, x *leaf, except string) bool {
	return slices.ContainsFunc(c.Configuration.Constraints, func(k *cib.Constraint) bool {
		return k.Location != nil && k.Location.Discovery != "" && k.Location.Discovery != "always" && slices.Contains(l.under[k.Location.Resource], x) &&
			(except == "" || k.Location.Node != except)
	})
}

func stopsAll(c *cib.Configuration) bool {
	value, _ := settings.Of(c).Option("stop-all-resources")
	return value == "true"
}

func (w *world) inMaintenance(c *cib.CIB, m *machine) bool {
	node := m.name
	if node == retiredMachine {
		node = remoteNode
	}
	return w.layout(c).NodeTrue(c.NodeByName(node), c.NodeState(node), "maintenance")
}

// resumeOn is called when the maintenance of a node ends. The cluster must look for its services on all nodes.
func (w *world) resumeOn(node string) {
	if m := w.findMachine(node); m != nil && w.inMaintenance(w.state(), m) && m.reachable() {
		for _, x := range m.instances {
			if !x.foreign {
				w.expectFound(x.service)
			}
		}
	}
}

// noteCommand notes the stop of a connection, before which the cluster must probe its node.
func (w *world) noteCommand(s Step) {
	if far := w.findMachine(s.arg(0)); far != nil && s.Verb == "stop" && far.reachable() &&
		len(far.links) > 0 && slices.ContainsFunc(settings.ActiveOn(w.state(), far.name), func(host string) bool { return w.machine(host).powered }) {
		for _, x := range far.instances {
			x.leftBehind = true
		}
		far.fenceable = far.fenceable || slices.ContainsFunc(far.instances, func(x *instance) bool { // once it is managed again
			return x.foreign || unmanagedAnywhere(w.state(), baseID(x))
		})
	}
}

// expectFound demands that the cluster finds what an operator has done to a service on the nodes that it can probe.
func (w *world) expectFound(s *service) {
	for _, y := range w.running(s) {
		y.leftBehind = y.leftBehind || y.on.reachable() && y.on.member
	}
}

// release ends the claims of a node in maintenance on what was stopped there by hand.
func (w *world) release(node string) {
	for _, s := range w.services {
		if s.paused != nil && s.paused.on.name == node {
			s.paused = nil
		}
	}
}

// isMaintained reports whether a node is in maintenance, or the member that connects to it is.
func (w *world) isMaintained(c *cib.CIB, m *machine) bool {
	return w.inMaintenance(c, m) || slices.ContainsFunc(w.members, func(host *machine) bool {
		_, connects := host.connections[m.name]
		return connects && w.inMaintenance(c, host)
	})
}
