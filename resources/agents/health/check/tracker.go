package check

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/health/probe"
	"paceline/resources/agents/health/script"
	"paceline/resources/cluster"
	"paceline/resources/cluster/attribute"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
	"paceline/resources/plugin"
)

// republishInterval is how often an unchanged result is sent again, in case the cluster has dropped the attribute.
const republishInterval = 10 * time.Second

// A start waits at most firstResultWait for the first result, and then commitAllowance while that is published.
const firstResultWait, commitAllowance = 900 * time.Millisecond, 100 * time.Millisecond

// trackers runs the checks that have an attribute.
type trackers struct {
	keeper *attribute.Keeper
	host   cluster.Host // may be nil
	local  *attribute.Local
	notes  native.Notes
	log    *slog.Logger
	loops  supervisor.Supervisor[*tracker]
}

// trackerNote is what the next daemon needs to continue a tracker. A tracker is active while it has a note.
type trackerNote struct {
	Health  probe.Health  `json:"health"`
	Cause   string        `json:"cause,omitempty"`  // why Health is Down
	Command script.Handle `json:"command,omitzero"` // the latest one
}

func (n trackerNote) value() string {
	return map[probe.Health]string{probe.Up: attribute.Passing, probe.Down: attribute.Failing}[n.Health]
}

// tracker is the state of one loop.
type tracker struct {
	mu      sync.Mutex
	note    trackerNote
	changed watch.Signal
}

func (t *tracker) now() (trackerNote, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.note, t.changed.Next()
}

// fault returns why the check is failing, or "".
func (t *tracker) fault() (string, <-chan struct{}) {
	note, changed := t.now()
	return note.Cause, changed
}

func (ts *trackers) start(ctx context.Context, x *check) error {
	var note trackerNote
	if x.InitFail {
		note = trackerNote{Health: probe.Down, Cause: "the check has not passed yet"}
	}
	if err := ts.notes.Save(plugin.Request(ctx).Resource, note); err != nil {
		return err
	}
	ts.resume(ctx, x)
	// What is ordered after the trackers is then placed by the results of all nodes, and not by the first to arrive.
	ctx, cancel := context.WithTimeout(ctx, firstResultWait)
	defer cancel()
	if t := ts.loops.Get(plugin.Request(ctx).Resource); t != nil {
		if note, changed := t.now(); note.value() == "" {
			clock.Wait(ctx, changed)
		}
		clock.Sleep(ctx, commitAllowance)
	}
	return nil
}

// resume makes sure that an active tracker has a loop, and reports whether it is active.
func (ts *trackers) resume(ctx context.Context, x *check) bool {
	req := plugin.Request(ctx)
	if ts.loops.Running(req.Resource) {
		return true
	}
	t := &tracker{}
	if !ts.notes.Load(req.Resource, &t.note) {
		return false
	}
	if req.Operation == resources.Stop {
		return true
	}
	ts.local.Set(x.Attribute, t.note.value())
	ts.loops.Start(ctx, req.Resource, t, func(ctx context.Context) {
		var publisher sync.WaitGroup
		publisher.Go(func() { ts.publish(ctx, x.Attribute, t) })
		ts.run(ctx, x, t)
		publisher.Wait()
	})
	return true
}

// reload continues with new parameters and the same result.
func (ts *trackers) reload(ctx context.Context, x *check) {
	ts.loops.Stop(plugin.Request(ctx).Resource)
	ts.resume(ctx, x)
}

func (ts *trackers) stop(ctx context.Context, x *check) error {
	resource := plugin.Request(ctx).Resource
	ts.loops.Stop(resource)
	var note trackerNote
	if ts.notes.Load(resource, &note) {
		note.killCommand()
	}
	ts.local.Set(x.Attribute, "")
	if err := ts.keeper.Publish(ctx, x.Attribute, ""); err != nil { // a failed stop would fence the node
		ts.log.Warn("cannot remove a node attribute", "res", resource, "attribute", x.Attribute, "cause", err)
	}
	return ts.notes.Forget(resource)
}

// killCommand ends a command that an earlier daemon left running.
func (n trackerNote) killCommand() {
	if n.Command.ID.Alive() {
		n.Command.Kill()
	}
}

// run probes until ctx ends.
func (ts *trackers) run(ctx context.Context, x *check, t *tracker) {
	req := plugin.Request(ctx)
	note, _ := t.now()
	note.killCommand()
	p := x.probe()
	p.Started = func(h script.Handle) {
		note.Command = h
		_ = ts.notes.Save(req.Resource, note) // only needed if the command hangs while the daemon restarts
	}
	counter := probe.Counter{Rise: x.Rise, Fall: x.Fall, Health: note.Health}
	probe.Watch(ctx, max(x.Interval, intervalMin), counter, p.Run, func(h probe.Health, cause error) {
		note.Health, note.Cause = h, ""
		if cause != nil {
			note.Cause = "the check fails: " + cause.Error()
		}
		ts.log.Info(cmp.Or(note.Cause, "the check passes"), "res", req.Resource, "attribute", x.Attribute, "value", note.value())
		if err := ts.notes.Save(req.Resource, note); err != nil {
			ts.log.Warn("cannot save the result of a check", "res", req.Resource, "cause", err)
		}
		ts.local.Set(x.Attribute, note.value())
		t.mu.Lock()
		defer t.mu.Unlock()
		t.note = note
		t.changed.Notify()
	})
}

// membership is the part of the cluster state after whose change the node may have lost its attributes.
type membership struct {
	coordinator, state string
	connected          bool
}

func (ts *trackers) membership() (membership, <-chan struct{}) {
	if ts.host == nil {
		return membership{connected: true}, nil
	}
	s, changed := ts.host.Now()
	m := membership{coordinator: s.Coordinator, connected: s.Fresh}
	for _, n := range s.Nodes {
		if n.Name == s.Self {
			m.state = n.State
		}
	}
	return m, changed
}

// publish keeps the node attribute equal to the result until ctx ends.
func (ts *trackers) publish(ctx context.Context, name string, t *tracker) {
	tick := time.Tick(republishInterval)
	var sent string
	var sentIn membership
	for {
		note, resultChanged := t.now()
		m, clusterChanged := ts.membership()
		if value := note.value(); value != "" && (value != sent || m != sentIn) {
			sent, sentIn = value, m
			if err := ts.keeper.Publish(ctx, name, value); watch.Failed(ctx, err) {
				ts.log.Warn("cannot set a node attribute", "res", plugin.Request(ctx).Resource, "attribute", name, "cause", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-resultChanged:
		case <-clusterChanged:
		case <-tick:
			if m.connected {
				sent = ""
			}
		}
	}
}
