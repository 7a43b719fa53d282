package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"paceline/integration/lab"
)

// testbed is a lab whose client pings the virtual IP. It causes the same faults for paceline and for keepalived.
type testbed struct {
	lab  *lab.Lab
	ping *lab.Pinger
	// disturbed is when the last stall ended, or a node was last found to be back.
	disturbed time.Time
	// fenceLag is how long the fence agent may take to cut power. A stall is judged only after that.
	fenceLag time.Duration
}

func (b *bench) labOptions() lab.Options {
	return lab.Options{Name: fmt.Sprintf("b%d-%d", os.Getpid()%1_000_000, labNumber.Add(1)), Nodes: 3, Keep: b.keep}
}

func (t *testbed) bed() *testbed { return t }

func (t *testbed) watch(ctx context.Context, l *lab.Lab) (err error) {
	t.lab, t.disturbed = l, time.Now()
	t.ping, err = l.Client().Ping(ctx, netip.MustParseAddr(vip), 10*time.Millisecond)
	return err
}

func (t *testbed) unwatch() {
	if t.ping != nil {
		t.ping.Stop()
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// ready waits until the cluster has been calm, the victim answers for the virtual IP, and the cycle is at the phase.
func (t *testbed) ready(ctx context.Context, victim string, phase time.Duration) error {
	if err := pause(ctx, calmTime-time.Since(t.disturbed)); err != nil {
		return err
	}
	if _, err := t.ping.Await(ctx, time.Now(), func(r lab.Reply) bool { return r.From == victim }); err != nil {
		return err
	}
	return pause(ctx, (cycle+phase-time.Duration(time.Now().UnixNano())%cycle)%cycle)
}

// fail kills the victim. It returns when that was, and when another node first answered.
func (t *testbed) fail(ctx context.Context, victim string, phase time.Duration) (began, answered time.Time, err error) {
	if err := t.ready(ctx, victim, phase); err != nil {
		return began, answered, err
	}
	events, began := len(t.lab.Switch().Events()), time.Now()
	if err := t.lab.Node(victim).Kill(); err != nil {
		return began, answered, err
	}
	reply, err := t.ping.Await(ctx, began, func(r lab.Reply) bool { return r.From != "" && r.From != victim })
	if err != nil {
		return began, answered, err
	}
	if t.cuts(events) > 1 {
		return began, answered, errors.New("a healthy node was fenced")
	}
	return began, reply.At, nil
}

// stall freezes the victim for a time, and says whether that had no effect: no power was cut, and the virtual IP stayed.
func (t *testbed) stall(ctx context.Context, victim string, length, phase time.Duration) (survived bool, err error) {
	if err := t.ready(ctx, victim, phase); err != nil {
		return false, err
	}
	node, events, began := t.lab.Node(victim), len(t.lab.Switch().Events()), time.Now()
	if err := node.Pause(); err != nil {
		return false, err
	}
	if err := pause(ctx, length); err != nil {
		return false, err
	}
	if err := node.Resume(); err != nil && t.cuts(events) == 0 {
		return false, err
	}
	t.disturbed = time.Now()
	after, cancel := context.WithTimeout(ctx, calmTime+t.fenceLag)
	defer cancel()
	_, stayed := t.ping.Await(after, began, func(r lab.Reply) bool { return r.From != "" && r.From != victim })
	return stayed != nil && t.cuts(events) == 0, context.Cause(ctx)
}

// cuts counts how often power was cut since an event of the switch.
func (t *testbed) cuts(since int) (n int) {
	for _, e := range t.lab.Switch().Events()[since:] {
		if e.What == "cut" {
			n++
		}
	}
	return n
}
