package explorer

import (
	"context"
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server"
)

// This file has the steps that happen to machines and their daemons.

// machineFault makes a step that takes a reachable member or remote node away. It always leaves a member that can coordinate.
func machineFault(usage string, run func(*machine, Step) error) verb {
	return verb{usage, "", func(w *world, s Step) error {
		m := w.findMachine(w.node(s.arg(0)))
		if m == nil || m.host != nil || !m.reachable() || !w.othersCanCoordinate(m) {
			return errNotNow
		}
		w.logf("   on %s", m.name)
		w.noteCause()
		return run(m, s)
	}}
}

func (w *world) othersCanCoordinate(m *machine) bool {
	return slices.ContainsFunc(w.members, func(k *machine) bool { return k != m && k.reachable() && !k.leaving })
}

// lossNoticedWithin is how long the cluster may count on a node that is gone.
func (w *world) lossNoticedWithin() time.Duration {
	return 2*nodeLease + settings.NodeTimeout(w.state()) + 5*time.Second
}

// expectLoss makes settle wait until the cluster has dealt with a machine that is gone.
func (m *machine) expectLoss() {
	w := m.w
	w.faulted = true
	if w.expectReaction(3 * time.Second); !settings.FencingEnabled(w.state()) || !m.member {
		w.expectReaction(w.lossNoticedWithin())
	} else {
		w.expectReaction(settings.NodeTimeout(w.state()) + 3*time.Second)
	}
}

// disturbAll excuses failures of all that runs on a machine.
func (m *machine) disturbAll() {
	for _, x := range m.instances {
		x.service.disturbed = true
	}
}

// cutPower leaves a machine off, or for reset boots it again.
func (m *machine) cutPower(s Step) error {
	w := m.w
	w.powerCutAt, w.soundAtCut = time.Now(), !w.impaired() && !slices.ContainsFunc(w.members, func(k *machine) bool {
		return !k.reachable() || k.leaving || !settings.Online(w.state().NodeState(k.name))
	})
	m.powerOff("a power cut")
	m.unplugged = true
	m.expectLoss()
	if s.Verb == "reset" {
		m.bootAfter(15 * time.Second)
	}
	return nil
}

func (m *machine) bootAfter(d time.Duration) {
	m.timerOn = true
	m.w.after(d, func() {
		m.timerOn = false
		m.powerOn()
	})
}

// bringBack powers a machine on, or starts its daemon.
func (w *world) bringBack(s Step) error {
	m := w.findMachine(w.node(s.arg(0)))
	if m == nil || m.host != nil || m.wanted {
		return errNotNow
	}
	w.noteCause()
	m.resume()
	return nil
}

func (m *machine) resume() {
	if m.powerOn(); m.powered && !m.wanted {
		m.startDaemon()
	}
}

// reload restarts a daemon after it has quiesced its executor and announced the restart.
func (m *machine) reload(Step) error {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	if !m.member || m.leaving || m.operations > 0 || m.executor.Quiesce(now) != nil {
		return errNotNow
	}
	change, err := coordinator.Announce(m.w.state(), m.name, m.bootID(), m.incarnation())
	if err == nil {
		err = m.w.commitNow(change, "an announced restart")
	}
	if err == nil && m.executor != nil {
		m.stopDaemon(5*time.Second, membership.Failed) // the daemon's closeTimeout
		m.startDaemon()
	} else if m.executor != nil {
		m.executor.Resume()
	}
	return err
}

func (w *world) commitNow(change cib.Change, why string) (err error) {
	done := false
	w.commit(server.Command{Change: change}, why, func(_ coordinator.Snapshot, refusal error) { done, err = true, refusal })
	w.await(time.Second, func() bool { return done })
	return err
}

// holder returns a node whose maintenance keeps the cluster from stopping what the records have on m, or nil.
func (m *machine) holder(c *cib.CIB) *machine {
	for _, name := range outcome.StillActive(c.NodeState(m.name)) {
		for _, k := range m.w.machines {
			f := history.On(c.NodeState(k.name), name)
			if k != m && m.w.isMaintained(c, k) && (f.MayBeActive() || history.Held(f.Last) != history.Unknown) {
				return k
			}
		}
	}
	return nil
}

// isReleased reports whether a daemon that has asked to leave may exit. That of a remote node waits until it runs only unmanaged resources.
func (m *machine) isReleased() bool {
	c := m.w.state()
	if m.member {
		return c.NodeState(m.name).Expected == "down"
	}
	unmanaged := settings.Unmanaged(c, m.name)
	return m.w.progress().Idle && !slices.ContainsFunc(m.executor.Inventory(), func(x executor.Item) bool { return !slices.Contains(unmanaged, cib.BaseID(x.Resource)) })
}

// leaveSlack is how long a daemon waits for its release beyond the timeouts of its operations.
const leaveSlack = 3 * time.Minute

// isHeldByFailedProbe reports whether a leaving remote node waits for a managed resource whose last probe has failed.
// The coordinator orders nothing for it.
func (m *machine) isHeldByFailedProbe() bool {
	if m.member || m.blocked || !m.w.progress().Idle {
		return false
	}
	c := m.w.state()
	unmanaged := settings.Unmanaged(c, m.name)
	return slices.ContainsFunc(m.executor.Inventory(), func(x executor.Item) bool {
		return history.On(c.NodeState(m.name), x.Resource).Unanswered && !slices.Contains(unmanaged, cib.BaseID(x.Resource))
	})
}

// stopAll stops the managed resources without orders, as a daemon does that has waited for its release in vain.
func (m *machine) stopAll(then func()) {
	w, e := m.w, m.executor
	w.logf("%s stops waiting for its release", m.name)
	w.noteCause()
	m.fenceable = true // a stop may fail
	go func() {
		_ = e.StopAll(w.ctx, "it was not released") // what remains is in the inventory
		w.post(m.name+" stopped", then)
	}()
}

// leave stops a daemon gracefully. What is unmanaged keeps running, unless the step is a reboot. A member's daemon stays in gossip for the
// step's time after its release, as when `cluster leave` is refused.
func (m *machine) leave(s Step) error {
	w, daemon := m.w, m.daemons
	if st := w.state().NodeState(m.name); m.leaving || m.member && !settings.Online(st) || !m.member && (!isConnected(w.state()) || len(m.links) == 0 || !w.progress().Idle) {
		return errNotNow
	}
	now := strconv.FormatInt(time.Now().Unix(), 10)
	if err := w.commitNow(cib.Change{SetTransient: &cib.SetTransient{NodeID: m.name, Name: "shutdown", Value: &now}}, "a node leaves"); err != nil {
		return err
	}
	present, lingers := slices.Clone(m.instances), m.member && s.duration(1) > 0
	var poll func()
	var givesUpAt time.Time
	gaveUp := false
	poll = func() {
		switch {
		case m.executor == nil || m.daemons != daemon:
		case !gaveUp && m.isHeldByFailedProbe():
			if givesUpAt.IsZero() {
				givesUpAt = time.Now().Add(m.executor.ShutdownState().Patience + leaveSlack)
			}
			if w.expectReaction(quietTime); time.Now().Before(givesUpAt) {
				w.after(200*time.Millisecond, poll)
			} else {
				gaveUp = true
				m.stopAll(poll)
			}
		case gaveUp && m.executor.ShutdownState().Unacked && !m.blocked, !gaveUp && (!m.isReleased() || m.blocked):
			w.after(200*time.Millisecond, poll)
		default:
			w.logf("%s was released", m.name)
			w.noteCause()
			m.fenceable = m.fenceable || len(m.instances) > 0 // once they are managed again: docs/how-to/maintenance.md
			m.fenceable = m.fenceable || slices.ContainsFunc(w.state().NodeState(m.name).Resources, func(h *cib.ResourceHistory) bool {
				return history.Of(h).MigratedAway() && unmanagedAnywhere(w.state(), cib.BaseID(h.ID)) // its stop is still due
			})
			m.leftHeld = m.holder(w.state()) != nil
			for _, x := range present {
				x.leftBehind = true
			}
			if lingers {
				lingers, present = false, nil
				w.expectReaction(s.duration(1))
				w.after(s.duration(1), poll)
				return
			}
			if m.stopDaemon(time.Minute, membership.Left); !m.member { // its connection fails
				m.expectLoss()
				m.notifyWatchers()
			}
			if s.Verb == "reboot" {
				w.faulted = w.faulted || len(m.instances) > 0
				m.powerOff("it reboots")
				m.bootAfter(4 * time.Second)
			}
		}
	}
	m.leaving, w.lastActivity = m.executor != nil, time.Now()
	poll()
	return nil
}

// kill ends a daemon at once, with the operations in flight.
func (m *machine) kill(Step) error {
	if !settings.FencingEnabled(m.w.state()) { // nothing would stop its services
		return errNotNow
	}
	m.fenceable = true
	for _, s := range m.w.services { // the result of a stop may be lost
		s.disturbed = s.disturbed || s.lastStop.of != nil && s.lastStop.of.on == m
	}
	m.disturbAll()
	m.stopDaemon(0, membership.Failed)
	m.expectLoss()
	return nil
}

// interrupt blocks a machine's peer port for a time. A partition also blocks its gossip.
func (m *machine) interrupt(s Step) error {
	w, length := m.w, s.duration(1)
	if !m.member {
		return errNotNow
	}
	m.block(s.Verb == "partition")
	if patience := settings.NodeTimeout(w.state()); length+5*time.Second > patience {
		m.fenceable = true
		m.disturbAll()
		w.faulted = true
	}
	w.expectReaction(length + 2*time.Second)
	w.after(length, m.unblock)
	return nil
}
