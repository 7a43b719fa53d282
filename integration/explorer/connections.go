package explorer

import (
	"context"
	"errors"
	"time"

	"paceline/agent/cib/settings"
	"paceline/resources"
	"paceline/resources/agents/remote"
)

// connectionAgent is the real agent. Each of its operations ends in an event, so that concurrent ones end in a fixed order.
type connectionAgent struct {
	*remote.Runner
	connections connections
}

func (a connectionAgent) Run(ctx context.Context, req resources.Request) resources.Result {
	defer a.connections.call(req.Resource, func() {})
	return a.Runner.Run(ctx, req)
}

// connections are those that one daemon holds to remote and guest nodes. The real connection agent uses them.
type connections struct {
	m      *machine
	daemon int
}

func (c connections) call(node string, run func()) { c.m.w.call(c.m.name+" connection "+node, run) }
func (c connections) alive() bool                  { return c.m.executor != nil && c.m.daemons == c.daemon }

func (c connections) Connect(_ context.Context, node, _ string) (err error) {
	time.Sleep(3 * time.Millisecond)
	c.call(node, func() {
		if far := c.m.w.machine(node); !far.reachable() || !c.alive() || c.m.isolated {
			err = remote.ErrUnresponsive
			c.m.w.faulted = c.m.w.faulted || c.m.isolated // even a partition within node-timeout may outlast the start
		} else if far.isBlipping() {
			err = remote.ErrUnresponsive
		} else {
			c.m.connections[node] = far.boots
			c.m.w.logf("%s connects to %s", c.m.name, node)
		}
	})
	return err
}

// isBlipping reports whether a remote node misses an attempt to connect. A blip begins with the next attempt for which the node could be fenced.
func (m *machine) isBlipping() bool {
	w, c := m.w, m.w.state()
	if w.blip > 0 && m.host == nil && settings.FencingEnabled(c) && settings.InMembership(c.NodeState(m.name)) {
		w.logf("%s accepts no connections for %v", m.name, w.blip)
		w.expectReaction(w.blip + 2*time.Second)
		m.blipEnds, w.blip, w.faulted = time.Now().Add(w.blip), 0, true
	}
	return time.Now().Before(m.blipEnds)
}

func (c connections) Check(node string) (err error) {
	c.call(node, func() { err = c.check(node) })
	return err
}

func (c connections) check(node string) error {
	boot, held := c.m.connections[node]
	if !held || !c.alive() {
		return remote.ErrNotHeld
	}
	if far := c.m.w.machine(node); !far.reachable() || far.boots != boot {
		return errors.New("the connection is lost")
	}
	return nil
}

func (c connections) Disconnect(node string) {
	c.call(node, func() {
		if c.alive() {
			delete(c.m.connections, node)
			c.m.w.logf("%s disconnects from %s", c.m.name, node)
		}
	})
}

func (c connections) Watch(ctx context.Context, node string, changed func(string)) {
	c.call(node, func() {
		c.m.watchers = append(c.m.watchers, func() {
			if ctx.Err() == nil && c.check(node) != nil {
				changed("lost")
			}
		})
	})
	<-ctx.Done()
}

// notifyWatchers lets the members notice that a remote or guest node has become unreachable.
func (m *machine) notifyWatchers() {
	if m.member {
		return
	}
	for _, member := range m.w.members {
		for _, watcher := range member.watchers {
			m.w.after(detectTime, watcher)
		}
	}
}
