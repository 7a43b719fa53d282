package explorer

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/resources"
	"paceline/resources/agents/remote"
)

// machine is a member, a remote node or a guest node, with a real executor while its daemon runs.
type machine struct {
	w       *world
	name    string
	member  bool
	host    *machine // of a guest
	address string   // of a replacement; any other machine answers at every address

	powered    bool
	unplugged  bool // it stays off until a step powers it on
	timerOn    bool // it will boot without a step
	boots      int
	bootedAt   time.Time
	instances  []*instance // what runs here, or has crashed unnoticed
	unfenced   bool        // a device has enabled its access since it was last fenced
	fenceAsked bool        // an operator has asked for its fencing
	upgraded   bool        // a package was upgraded while it was in standby
	fenceable  bool        // it has given the cluster a reason to fence it in this boot
	leftHeld   bool        // it had a holder when it was last released

	executor    *executor.Executor // nil while no daemon runs
	daemons     int                // how many have started
	exiting     bool               // the last executor has not closed yet
	wanted      bool               // a daemon is to run
	leaving     bool               // the daemon has asked to be released
	activations int                // starts and promotions that coordinators have ordered
	operations  int                // in flight, without recurring monitors
	migrations  []*operation       // the migrate_to of VMs among them

	blocked     bool      // its peer port: sessions stall
	isolated    bool      // gossip fails as well
	rumors      int       // see gossip
	blipEnds    time.Time // see isBlipping
	heartbeats  *heartbeats
	dialed      int
	links       []*linkEnd     // both ends of the sessions with its executor
	outgoing    []*linkEnd     // the far ends of the sessions that it has opened as coordinator
	connections map[string]int // the remote nodes that it is connected to, with their boot
	watchers    []func()       // of those connections
}

func (m *machine) incarnation() string { return fmt.Sprint(m.name, ".", m.daemons) }
func (m *machine) bootID() string      { return fmt.Sprint(m.name, "/", m.boots) }
func (m *machine) reachable() bool     { return m.executor != nil && !m.blocked }

func (m *machine) powerOn() {
	if m.powered || m.w.ctx.Err() != nil {
		return
	}
	m.powered, m.unplugged, m.fenceable = true, false, m.isolated
	m.boots++
	m.bootedAt = time.Now()
	m.w.logf("%s boots", m.name)
	m.startDaemon()
}

func (m *machine) powerOff(why string) {
	if !m.powered {
		return
	}
	w := m.w
	w.logf("%s is off: %s", m.name, why)
	for _, end := range append(m.links, m.outgoing...) {
		end.severed = true
	}
	m.powered = false
	w.release(m.name)
	m.stopDaemon(0, membership.Failed)
	for _, x := range m.instances {
		w.ghosts = append(w.ghosts, ghost{x, time.Now()})
	}
	m.instances = nil
	for _, other := range w.machines {
		if other.host == m {
			other.powerOff("its host is off")
		}
	}
	m.notifyWatchers()
}

// startDaemon starts an executor as soon as the previous one has closed.
func (m *machine) startDaemon() {
	w := m.w
	m.wanted, m.leaving, w.lastActivity = true, false, time.Now()
	if m.exiting || m.executor != nil {
		return
	}
	m.daemons++
	m.heartbeats, m.connections = &heartbeats{}, map[string]int{}
	dir, agents, links := filepath.Join(w.dir, m.name), agent{m, m.boots}, connections{m, m.daemons}
	registry := &resources.Registry{}
	registry.RegisterClass("ocf", agents)
	registry.RegisterClass("stonith", agents)
	connector := remote.New(remote.Config{RunDir: filepath.Join(dir, fmt.Sprint("run", m.boots)), Connections: links, ConnectGuest: links.Connect})
	registry.Register(remote.Agent, connectionAgent{connector, links})
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		m.executor, err = executor.New(executor.Config{
			Node: m.name, ID: m.name, Incarnation: m.incarnation(), Boot: m.bootID(), Registry: registry, Dir: dir, Fence: agents.fence, Uptime: w.uptime,
			Migrator: agents,
		})
	}
	if err != nil {
		w.violate(RulePanic, w.state(), "cannot start the executor of %s: %v", m.name, err)
	}
	if !m.isolated {
		m.gossip(100*time.Millisecond, membership.Alive)
	}
}

// stopDaemon ends the daemon and leaves the services running. Operations in flight may finish within patience. Gossip then reports status.
func (m *machine) stopDaemon(patience time.Duration, status membership.Status) {
	w, e := m.w, m.executor
	m.wanted, w.lastActivity = false, time.Now()
	if e == nil {
		return
	}
	m.executor, m.exiting, m.links, m.outgoing, m.watchers = nil, true, nil, nil, nil
	m.heartbeats.stop()
	if w.term != nil && w.term.leader == m {
		w.depose()
	}
	if status == membership.Left {
		m.gossip(10*time.Millisecond, status)
	} else {
		m.gossip(detectTime, status)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	w.after(0, func() {
		go func() {
			defer cancel()
			_ = e.Close(ctx) // it fails only if an agent ignores its context
			w.post(m.name+" exit", func() {
				if m.exiting = false; m.wanted {
					m.startDaemon()
				}
			})
		}()
	})
}

// block drops the traffic on the machine's peer port, and with isolate also its gossip.
func (m *machine) block(isolate bool) {
	w := m.w
	m.blocked, m.isolated, w.lastActivity = true, isolate, time.Now()
	m.heartbeats.stop()
	if w.term != nil && w.term.leader == m {
		w.depose()
	}
	if isolate {
		m.gossip(detectTime, membership.Failed)
	}
	m.notifyWatchers()
}

func (m *machine) unblock() {
	if !m.blocked {
		return
	}
	m.w.logf("%s is reachable again", m.name)
	m.blocked, m.isolated, m.w.lastActivity = false, false, time.Now()
	m.w.expectReaction(dialTimeout + quietTime) // an attempt to open a session may have to time out first
	for _, end := range m.links {
		end.resume()
	}
	if m.executor != nil {
		m.heartbeats.resume()
		m.gossip(100*time.Millisecond, membership.Alive)
		m.w.after(200*time.Millisecond, m.w.elect)
	}
}
