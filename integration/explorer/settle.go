package explorer

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
)

const (
	repeatMax = 8                       // how often one operation may repeat without a new cause
	plansMax  = 300                     // in one settle; a loop of probes is then reported early, which keeps shrinking fast
	quietTime = 1500 * time.Millisecond // without activity, before the cluster counts as at rest
	settleMax = 20 * time.Minute        // a migration may time out twice; slow notifications of a cloned group take longer with batch-limit=1
)

// expectReaction keeps settle from returning before the cluster has had time to notice something.
func (w *world) expectReaction(within time.Duration) {
	if by := time.Now().Add(within); by.After(w.reactionBy) {
		w.reactionBy = by
	}
}

// settle waits until the cluster is at rest, and demands that it gets there.
func (w *world) settle() {
	began, transitions := time.Now(), w.transitions
	for pause := 300 * time.Millisecond; w.violation == nil; pause = min(pause*3/2, 3*time.Second) {
		before := w.transitions
		w.sleep(pause)
		w.checkRepetition()
		if plans := w.transitions - before; plans > plansMax {
			w.violate(RuleEndless, w.lastInput, "the coordinator has made %d plans in %v", plans, pause)
		}
		if w.atRest() {
			w.checkConnections()
			return
		}
		if time.Since(began) > time.Minute && w.onlyRetries() {
			return
		}
		if plans := w.transitions - transitions; time.Since(lifecycle.Latest(began, w.lastFlap)) > settleMax || plans > plansMax && !w.impaired() && time.Since(w.lastChange) > time.Minute {
			p := w.progress()
			var labels []string
			for _, a := range slices.Concat(p.InFlight, p.Waiting) {
				labels = append(labels, a.Label())
			}
			w.violate(RuleStuck, w.state(), "not idle after %v: actions %q, fencing %+v", time.Since(began), labels, p.Fences)
			return
		}
	}
}

func (w *world) atRest() bool {
	quiet := time.Since(w.lastActivity)
	booting := slices.ContainsFunc(w.members, func(m *machine) bool { return !m.powered && !m.unplugged })
	if time.Now().Before(w.reactionBy) || booting || quiet < quietTime {
		return false
	}
	if c := w.state(); quiet < 2*nodeLease && settings.InMembership(c.NodeState(remoteNode)) && len(settings.ActiveOn(c, remoteNode)) == 0 {
		return false // it is drained after a lease
	}
	if w.impaired() && quiet > 20*time.Second && w.inFlight == 0 { // it may be waiting for fencing or for a node
		return true
	}
	keptOut := func(a coordinator.Awaited) bool { return a.State == lifecycle.Fencing } // it joins when an unanswered order has expired
	return w.inFlight+w.openRequests == 0 && w.progress().Idle && !slices.ContainsFunc(w.progress().Awaited, keptOut)
}

// checkConnections applies RuleUnused. Unlike the rules for a healed cluster, it holds while members are down.
func (w *world) checkConnections() {
	c := w.state()
	for _, m := range w.members {
		for _, far := range w.machines {
			boot, held := m.connections[far.name]
			usable := held && boot == far.boots && far.reachable() && !far.fenceable && m.reachable() && settings.Online(c.NodeState(m.name))
			if usable && w.progress().Idle && !settings.InMembership(c.NodeState(far.name)) && !unmanagedOn(c, far.name, m.name) && !w.isMaintained(c, m) {
				w.violate(RuleUnused, c, "%s is offline, although %s is connected to it", far.name, m.name)
			}
		}
	}
}

// onlyRetries reports whether the cluster does nothing but retry a fencing, or a remote node that it can neither reach nor fence. With
// start-failure-is-fatal=false or reconnect_interval, it does so without a limit. So it does for a guest that is off while its container is unmanaged.
func (w *world) onlyRetries() bool {
	guest := w.findMachine(guestNode)
	leftOff := guest != nil && !guest.powered && unmanagedAnywhere(w.state(), facts.Container.Of(w.state().NodeState(guestNode)))
	return (leftOff || (w.findMachine(remoteNode) != nil || len(w.progress().Fences) > 0) && w.impaired()) && time.Since(w.lastChange) > time.Minute
}

func (m *machine) outOfService() bool {
	return m.host == nil && (m.unplugged || m.powered && !m.wanted)
}

// impaired reports whether a machine or a fence device is out of service.
func (w *world) impaired() bool {
	for _, d := range w.devices {
		if d.broken {
			return true
		}
	}
	return slices.ContainsFunc(w.machines, (*machine).outOfService)
}

func (w *world) checkRepetition() {
	if w.layout(w.state()).hasOrderCycle() {
		return // the coordinator ends such a loop by keeping the resources as they are
	}
	for _, id := range w.progress().Kept { // the coordinator's last resort must not hide the cause
		w.violate(RuleEndless, w.lastInput, "the coordinator has recognized a scheduling loop of %s", id)
	}
	recent := w.episode[w.stepBegins:]
	if len(recent) <= 2*repeatMax {
		return
	}
	counts := map[change]int{}
	for _, c := range recent {
		key := change{operation: c.operation, service: c.service, on: c.on}
		if counts[key]++; counts[key] > repeatMax {
			w.violate(RuleEndless, c.input, "%s of %s on %s repeats without a new cause", c.operation, c.service.name, c.on.name)
		}
	}
}

// heal ends all faults and modes, cleans up, and judges the rest that follows.
func (w *world) heal() {
	w.logf("== all faults end")
	w.endFaults()
	w.settle()
	w.endFaults() // a daemon that was leaving may have stopped meanwhile
	failed := ""
	for range 5 {
		w.await(time.Minute, func() bool { return w.term != nil }) // a command is refused while there is no coordinator
		w.endModes()
		if w.unwatched { // monitors find what was changed by hand
			w.expectReaction(monitorRound)
			w.unwatched = false
		}
		if far := w.findMachine(remoteNode); far != nil && len(far.instances) > 0 {
			if c := w.state(); stopsAll(&c.Configuration) {
				w.expectReaction(4 * nodeLease) // without a connection, it stops them when its lease ends
			} else if c.Configuration.Resource(remoteNode) == nil || w.isCutOff(far) {
				w.expectReaction(7 * nodeLease) // no member may connect to it: docs/how-to/remote-nodes.md
			}
		}
		if w.stepBegins = len(w.episode); !w.atRest() {
			w.settle()
		}
		if w.violation != nil {
			return
		}
		if slices.ContainsFunc(w.machines, func(m *machine) bool { return m.member && !m.wanted || m.outOfService() }) {
			w.endFaults()
		} else if w.resolveBlocked() {
			w.perform(Step{Verb: "refresh"})
			w.expectReaction(monitorRound)
		} else if failed = failedResource(w.state()); failed != "" {
			w.perform(Step{Verb: "cleanup"})
			w.expectReaction(monitorRound)
		} else {
			w.checkRest()
			return
		}
	}
	if !w.layout(w.state()).freezes {
		w.violate(RuleFailuresRecur, w.state(), "%s still fails after several cleanups", failed)
	}
	w.settle() // what the last cleanup causes is no effect of the next step
}

func (w *world) endFaults() {
	if w.layout(w.state()).ticketFences && w.ticketLost {
		w.perform(Step{"ticket", []string{"grant"}})
	}
	clear(w.devices)
	w.retire()
	for _, s := range w.services {
		clear(s.faults)
		clear(s.delays)
		s.flaps, s.busy = 0, false
	}
	for _, m := range w.machines {
		if m.outOfService() {
			w.noteCause()
			w.after(bootTime, m.resume)
			w.expectReaction(bootTime + 2*time.Second)
		}
	}
}

// resolveBlocked stops the surplus copies that multiple-active=block leaves to an operator. It reports whether there were any.
func (w *world) resolveBlocked() (found bool) {
	l := w.layout(w.state())
	for _, x := range l.list {
		if policy, _ := l.Meta(x.Resource, x.ancestors, "multiple-active"); policy != "block" || !x.single() {
			continue
		}
		hidden := func(y *instance) bool { // no probe has found it, so it blocks nothing
			configured := identity{service: x.service, place: l.Params(x.Resource)["place"]}
			return y.unseen && y.place != configured.place && (y.on.find(configured) != nil || !history.On(w.state().NodeState(y.on.name), x.ID).MayBeActive())
		}
		for _, m := range w.machines { // what is blocked has no monitor
			found = found || slices.ContainsFunc(m.instances, func(y *instance) bool { return y.service == x.service && y.crashed && !hidden(y) })
		}
		for i, y := range slices.DeleteFunc(w.running(x.service), hidden) {
			if i > 0 || y.sick {
				w.hurt(y, true)
				found = true
			}
		}
	}
	return found
}

// endModes ends maintenance at every level, and manages every resource again.
func (w *world) endModes() {
	c := w.state()
	l := w.layout(c)
	end := func(verb string, args ...string) {
		w.perform(Step{verb, args})
		w.expectReaction(quietTime)
	}
	if l.Maintenance() {
		end("edit", "property", "maintenance-mode=false")
	}
	for _, n := range c.Configuration.Nodes {
		if l.NodeTrue(n, c.NodeState(n.ID), "maintenance") {
			end("ready", n.Uname)
		}
		// What a package has started in standby is found only when that ends.
		if m := w.findMachine(n.Uname); m != nil && m.upgraded && l.NodeTrue(n, c.NodeState(n.ID), "standby") {
			end("online", n.Uname)
		}
	}
	for r := range c.Configuration.Walk() {
		meta := l.Values(r.Meta)
		if meta["is-managed"] != "" {
			end("manage", r.ID)
		}
		if meta["maintenance"] != "" {
			end("unmaintain", r.ID)
		}
	}
}

// failedResource returns the ID of a resource that has a fail count or a failure in its history, or "".
func failedResource(c *cib.CIB) string {
	for _, st := range c.Status.Nodes {
		if st.Uname == remoteNode && !settings.InMembership(st) && !settings.FencingEnabled(c) {
			continue // a cleanup keeps the failures of a node that cannot be probed
		}
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if rest, counts := strings.CutPrefix(p.Name, "fail-count-"); counts {
					id, _, _ := strings.Cut(rest, "#")
					return cib.BaseID(id)
				}
			}
		}
		for _, h := range st.Resources {
			if slices.ContainsFunc(h.Ops, isFailure) {
				return cib.BaseID(h.ID)
			}
		}
	}
	return ""
}

func isFailure(op *cib.OpRecord) bool {
	foundRunning := op.IntervalMS == "0" && op.Operation == "monitor" && (op.RC == "0" || op.RC == "8")
	return strings.HasSuffix(op.ID, "_last_failure_0") && !foundRunning
}
