package postgres

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/host/procfs"
)

// watchData returns a function that reports whether the node has been re-cloned since.
func (n *testNode) watchData() (recloned func() bool) {
	n.shell("touch data/base/original")
	return func() bool { return !exists(filepath.Join(n.s.datadir, "base", "original")) }
}

// The primary's slot retains only the WAL that a replica has not received, whatever it has replayed.
func TestDelayedReplicaKeepsItsDataAtARestart(t *testing.T) {
	a, b := newTestSite(t, "").up()
	b.follows("1")
	b.sql("alter system set recovery_min_apply_delay = '1h'")
	b.do(resources.Stop, resources.Start)
	a.sql("set synchronous_commit = on; insert into t values (2)")
	segment := a.sql("select pg_walfile_name(pg_current_wal_lsn())")
	a.until("the primary to remove "+segment, func() bool {
		a.sql("set synchronous_commit = on; select pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal()", "checkpoint")
		return !exists(filepath.Join(a.s.datadir, "pg_wal", segment))
	})
	b.do(resources.Stop)
	recloned := b.watchData()
	b.do(resources.Start)
	b.until("a decision about the replica", func() bool {
		return recloned() || strings.Contains(b.run(resources.Monitor).Reason, "receives no WAL")
	})
	if recloned() {
		t.Fatal("the delayed replica was re-cloned")
	}
	b.has("1")
	b.sql("alter system reset recovery_min_apply_delay", "select pg_reload_conf()")
	b.follows("1 2")
}

func TestSlowArchiveIsWaitedFor(t *testing.T) {
	a, b := newTestSite(t, `archive_mode=on
archive_command='cp %p DIR/%f.part && mv DIR/%f.part DIR/%f'
restore_command='test -e DIR/%f && { test -e pg_wal/%f || test -e DIR/slept || { touch DIR/slept; sleep 8; }; cp DIR/%f %p; }'`).up()
	b.follows("1")
	b.do(resources.Stop)
	a.shell("rm -f ../slept")
	recloned := b.watchData()
	a.sql("insert into t values (2)")
	a.overrun()
	a.overrun()
	a.until("the archiver", func() bool { return len(a.s.unarchived()) == 0 })
	a.sql("checkpoint")
	b.do(resources.Start)
	b.follows("1 2")
	if recloned() || !exists(filepath.Join(a.dir, "slept")) {
		t.Fatal("the replica did not catch up from the archive")
	}
}

func TestOnlyARecoveryThatWaitsIsStuck(t *testing.T) {
	name := func(n int) string { return fmt.Sprintf("%016X", n) }
	for what, c := range map[string]struct {
		segment func(second int) string
		stuck   bool
	}{
		"one segment":             {func(int) string { return name(7) }, true},
		"two segments in turn":    {func(s int) string { return name(7 + s%2) }, true},
		"progress":                {name, false},
		"no segment in the title": {func(int) string { return "" }, false},
		"from the checkpoint back to its redo point": {func(s int) string {
			if s == 0 {
				return name(500)
			}
			return name(s)
		}, false},
	} {
		var r recovery
		stuck, began := false, time.Now()
		for second := range 100 {
			stuck = r.observe(began.Add(time.Duration(second)*time.Second), procfs.ID{PID: 2}, c.segment(second), false) || stuck
		}
		if stuck != c.stuck {
			t.Errorf("%s: stuck is %v", what, stuck)
		}
	}
}

func TestCatchingUpIsNotJudgedByOneSample(t *testing.T) {
	for what, c := range map[string]struct {
		segment  func(second int) int
		fetching func(second int) bool
		until    int // the first second at which it does not count as catching up
	}{
		"new segments, never seen fetching": {func(s int) int { return s }, func(int) bool { return false }, 100},
		"a gap between slow fetches":        {func(s int) int { return s / 8 }, func(s int) bool { return s%8 != 7 }, 30},
		"a fetch that hangs":                {func(int) int { return 1 }, func(int) bool { return true }, 30},
		"no archive":                        {func(int) int { return 1 }, func(int) bool { return false }, 2},
	} {
		var r recovery
		began, second := time.Now(), 0
		for ; second < 100; second++ {
			now := began.Add(time.Duration(second) * time.Second)
			r.observe(now, procfs.ID{PID: 2}, fmt.Sprintf("%016X", c.segment(second)), false)
			if !r.isCatchingUp(now, began, c.fetching(second)) {
				break
			}
		}
		if second != c.until {
			t.Errorf("%s: it counts as catching up for %d s, want %d s", what, second, c.until)
		}
	}
}
