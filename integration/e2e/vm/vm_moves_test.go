package vm

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// movesAsked says how often machines are to move in stories: more than a few times takes minutes where QEMU emulates them.
func movesAsked(t *testing.T) (moves int, long bool) {
	t.Helper()
	return suite.Count(t, "moves", 2), suite.Is("moves")
}

// A machine moves from node to node while a client asks it every 10 ms, and then meets power cuts that it survives: it is the same guest throughout, with
// all its memory. The suite moves says how often it moves.
func TestMachineMoves(t *testing.T) {
	moves, _ := movesAsked(t)
	c := hosts(t)
	must(t, c.Load(t.Context(), shopdb("g.dirty=8 g.rate=20", "meta allow-migrate=true")))
	guest := askGuest(t, c)
	guest.await(t, "its first answer", time.Time{}, writes)
	node := settled(t, c)
	var pauses []string
	for range moves - 1 {
		began := time.Now()
		_, err := c.Run(t.Context(), node, "resource", "move", "shopdb", after(node))
		must(t, err)
		node = after(node)
		guest.await(t, "an answer from "+node, time.Now(), writes)
		pauses = append(pauses, guest.silence(began).Round(time.Millisecond).String())
	}

	// A node that has no QEMU does not take it. It is left out for a while: when the machine's node goes to standby, the machine moves to the third.
	refuses := after(node)
	_, err := c.Node(refuses).Exec(t.Context(), "mount", "--bind", "/dev/null", "/usr/bin/qemu-system-x86_64")
	must(t, err)
	out, err := c.Run(t.Context(), node, "resource", "move", "shopdb", refuses)
	if err == nil || !strings.Contains(out, refuses+" refuses the VM: QEMU is not installed on this node") {
		t.Errorf("a move to a node without QEMU: %v: %s", err, out)
	}
	_, err = c.Run(t.Context(), node, "resource", "clear", "shopdb")
	must(t, err)
	began := time.Now()
	_, err = c.Run(t.Context(), node, "node", "standby", node, "--wait")
	must(t, err)
	guest.await(t, "an answer from another node", time.Now(), writes)
	t.Logf("silences: %s; when its node went to standby: %v", strings.Join(pauses, " "), guest.silence(began).Round(time.Millisecond))
	await(t, c, "the machine to be on "+after(refuses), func(s *api.Status) bool { return cluster.Where(s, "shopdb") == after(refuses) && cluster.Quiet(s) })
	_, err = c.Run(t.Context(), node, "node", "online", node, "--wait")
	must(t, err)
	guest.cutWhileItMoves(t, c, copying, true, refuses)
	guest.judge(t, 1)
	audit(t, c)
}

// phase is a moment of a migration, by what its nodes have in the machine's folder or in a send queue.
type phase struct {
	name  string
	there bool   // it is seen on the target
	seen  string // a condition of the shell
}

var (
	asking     = phase{"when the target begins a copy", true, "[ -e copy ]"}
	copying    = phase{"while memory is copied", false, "ss -Htn state established | awk '$2 > 50000 { sending = 1 } END { exit !sending }'"}
	handing    = phase{"when the source has let go", false, "[ ! -e qmp ]"}
	handedOver = phase{"when the guest runs on the target", true, "[ -e qmp ] && [ ! -e copy ]"}
)

// Source and target lose power at each phase of a migration. There is one guest throughout, or one boot after fencing.
func TestMachineMovesThroughPowerCuts(t *testing.T) {
	suite.Need(t, "moves")
	c := hosts(t)
	must(t, c.Load(t.Context(), shopdb("", "meta allow-migrate=true")))
	guest := askGuest(t, c)
	guest.await(t, "its first answer", time.Time{}, writes)
	refused := ""
	for _, p := range []phase{asking, copying, handing, handedOver} {
		for _, target := range []bool{true, false} {
			refused = guest.cutWhileItMoves(t, c, p, target, refused)
		}
	}
	guest.judge(t, 0)
	audit(t, c)
}

// cutWhileItMoves cuts the power of the source, or of the target, at a phase of a migration, and returns when all nodes are back and a guest answers. The guest
// must be the same where the target was lost before the source let go. That target, which is returned, is left out for a while: the next cut is to avoid it.
func (a *asker) cutWhileItMoves(t *testing.T, c *cluster.Cluster, at phase, target bool, avoid string) (refused string) {
	t.Helper()
	before := a.await(t, "an answer at rest", time.Now(), writes)
	from := settled(t, c)
	to := after(from)
	if to == avoid {
		to = after(to)
	}
	third := after(to)
	if third == from {
		third = after(from)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	if at == copying { // so that it takes its time, and can be met
		must(t, c.Narrow(to, 20_000))
	}
	where, victim := from, from
	if at.there {
		where = to
	}
	if target {
		victim = to
	}
	var wg sync.WaitGroup
	wg.Go(func() { _, _ = c.Run(ctx, third, "resource", "move", "shopdb", to) }) // how it ends is seen
	_, err := c.Node(where).Exec(ctx, "sh", "-c", "until cd /run/paceline/vm/shopdb 2>/dev/null; do sleep 0.01; done; until "+at.seen+"; do sleep 0.01; done")
	must(t, err)
	cut := time.Now()
	must(t, c.Node(victim).Kill())
	if at == copying && !target {
		must(t, c.Narrow(to, 0))
	}
	now := a.await(t, "a guest after the power cut of "+victim, cut.Add(time.Second), writes)
	wg.Wait()
	settled(t, c)
	_, err = c.Run(t.Context(), third, "resource", "clear", "shopdb")
	must(t, err)
	t.Logf("power cut of %s (target: %v) %s: silent for %v, the same guest: %v", victim, target, at.name, a.silence(cut).Round(time.Millisecond), now.life == before.life)
	if !target || at == handing || at == handedOver {
		return ""
	}
	if now.life != before.life {
		t.Errorf("the guest was booted anew, though only the target lost power %s", at.name)
	}
	return to
}
