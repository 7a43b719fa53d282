package postgres

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/resources"
	"paceline/resources/cluster"
)

// rememberLog returns a function that forces a quorum on the log as it is now.
func (s *testSite) rememberLog() (force func()) {
	l := s.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	record, marks := l.texts["pg"], l.texts[s.a.s.marksName()]
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.texts["pg"], l.texts[s.a.s.marksName()] = record, marks
		l.forks++
	}
}

func (n *testNode) finds(words string) {
	n.t.Helper()
	n.until(n.name+" to find "+words, func() bool { return strings.Contains(n.attribute(cluster.SetupOf+"pg"), words) })
}

func (n *testNode) reloadWith(name, value string) {
	n.t.Helper()
	n.params[name] = value
	if res := n.run(resources.ReloadAgent); res.Code != resources.OK {
		n.t.Fatal(res.Reason)
	}
}

// An outdated survivor waits for the other node or for a new consent.
func TestForcedQuorum(t *testing.T) {
	site := newTestSite(t, "")
	site.a.params["durability"] = string(Available)
	a, b := site.up()
	force := site.rememberLog()
	b.setAttribute(AcceptLoss, "pg")
	b.do(resources.Stop)
	a.sql("set synchronous_commit = on; insert into t values (2)")
	a.crash()
	force()
	b.do(resources.Start)
	b.complains("quorum was forced")
	if res := b.run(resources.Promote); res.Code == resources.OK {
		t.Fatal("the outdated node was promoted")
	}
	a.do(resources.Start)
	a.promote()
	b.follows("1 2")

	a.crash()
	force()
	b.complains("quorum was forced")
	b.setAttribute(AcceptLoss, "pg")
	b.promote()
}

// In a recycled segment, a replica's WAL may be followed by an old record that ends the segment. It must not look like the latest copy.
func TestForcedQuorumWithARecycledSegment(t *testing.T) {
	site := newTestSite(t, "max_wal_size=16MB\nmin_wal_size=16MB")
	site.a.params["durability"] = string(Available)
	a, b := site.up()
	const write, next = "set synchronous_commit = remote_apply; select pg_logical_emit_message(true, 'x', 'x')", "select pg_switch_wal()"
	w, segments := walFiles{b.s.datadir + "/pg_wal", 1 << 20, 8192}, 0
	b.until("an old switch record after the WAL", func() bool {
		if segments++; segments%5 == 0 {
			a.sql(next, "checkpoint", write)
			b.sql("checkpoint")
		}
		a.sql(next, write)
		own, err := b.s.serverTrail(t.Context())
		noError(t, err)
		old := w.read(own, own.at, recordHeader)
		return old != nil && old[0] == recordHeader && old[16] == xlogSwitch
	})
	force := site.rememberLog()
	b.do(resources.Stop)
	a.sql("set synchronous_commit = on; insert into t values (2)")
	a.crash()
	force()
	b.do(resources.Start)
	b.complains("quorum was forced")
	a.do(resources.Start)
	site.until("a promotion", func() bool {
		return slices.ContainsFunc(site.nodes, func(n *testNode) bool {
			if n.attribute("master-pg") != strconv.Itoa(scoreReplica) {
				return false
			}
			n.promote()
			n.has("1 2")
			return true
		})
	})
}

// Commits do not wait for a stalled replica, which is promoted only with the writes that the other one has confirmed.
func TestQuorumCommit(t *testing.T) {
	site := newTestSite(t, "")
	c := site.addNode("c", "127.0.0.4")
	site.a.params["quorum_commit"] = "true"
	a, b := site.up()
	c.do(resources.Start)
	a.until("quorum commit", func() bool { return a.sql("select sync_state from pg_stat_replication") == "quorum quorum" })
	b.follows("1")
	a.runner.stopController(a.s) // it would remove the stalled replica in the end
	sender := a.sql("select pid from pg_stat_replication where application_name = 'b'")
	a.shell("kill -STOP " + sender)
	a.sql("set synchronous_commit = on; insert into t values (2)")
	a.shell("kill -QUIT $(head -n 1 data/postmaster.pid); kill -KILL " + sender)
	a.do(resources.Stop)
	c.do(resources.Stop)
	b.complains("b may lack writes that another replica confirmed")
	b.has("1")
	c.do(resources.Start)
	if res := b.run(resources.Promote); res.Code != resources.OK {
		t.Log("it did not catch up in time: ", res.Reason)
		b, c = c, b
	}
	b.promote()
	b.has("1 2")
	c.follows("1 2")
}

// A synchronous replica is promoted without a call of restore_command, wherever that is set.
func TestFailoverRunsNoRestoreCommand(t *testing.T) {
	for _, file := range []string{"postgresql.conf", "postgresql.auto.conf"} {
		t.Run(file, func(t *testing.T) {
			site := newTestSite(t, "")
			site.a.shell(`echo "restore_command='touch ../called; false'" >>data/` + file)
			a, b := site.up()
			b.until("the suspension", func() bool { return !strings.HasPrefix(b.sql("show restore_command"), "touch") })
			a.sql("set synchronous_commit = remote_apply; insert into t values (2)")
			b.shell("rm called")
			a.crash()
			b.promote()
			b.shell("test ! -e called")
			b.until("the command to return", func() bool { return strings.HasSuffix(b.sql("show restore_command"), "; false") })
		})
	}
}

// An earlier release leaves the suspension's file in place, and only stops including it.
func TestDowngradeEndsTheSuspension(t *testing.T) {
	site := newTestSite(t, "")
	site.a.shell(`echo "restore_command='touch ../called; false'" >>data/postgresql.auto.conf`)
	_, b := site.up()
	b.until("the suspension", func() bool {
		text, _ := os.ReadFile(b.runner.suspensionFile(b.s)) // a missing file suspends nothing
		return len(text) > 0 && strings.Contains(b.sql("show restore_command"), b.s.datadir)
	})
	b.runner.stopController(b.s)
	call := "rm -f called; (cd data; " + b.sql("show restore_command") + ") || test "
	b.shell(call + "! -e called")
	noError(t, os.WriteFile(b.runner.generated(b.s), configText(nil, b.s.datadir+"/postgresql.conf", nil), 0o600))
	b.shell(call + "-e called")
}

// A running replica whose WAL the primary has removed gets its restore_command back, and is not re-cloned.
func TestSuspendedRestoreCommandResumes(t *testing.T) {
	a, b := newTestSite(t, archiveConf).up()
	startup := b.sql("select pid from pg_stat_activity where backend_type = 'startup'")
	b.runner.stopController(b.s) // it would give the frozen server up
	b.shell("touch data/base/kept; kill -STOP " + startup)
	a.sql("select pg_terminate_backend(pid) from pg_stat_replication")
	a.overrun()
	a.archived("insert into t values (2)")
	a.sql("checkpoint")
	b.shell("kill -CONT " + startup)
	b.runner.startController(b.request(resources.Monitor), b.s)
	b.follows("1 2")
	b.shell("test -e data/base/kept")
}

// Neither a hanging archive nor a stalled consumer holds up a switchover, and the old primary completes the archive afterwards.
func TestSwitchoverBesideAHangingArchive(t *testing.T) {
	const hang = "while test -e DIR/hangs; do sleep 0.2; done; "
	site := newTestSite(t, "wal_level=logical\narchive_mode=on\narchive_command='"+hang+"cp %p DIR/%f'\nrestore_command='"+hang+"cp DIR/%f %p'")
	site.a.params["before_demote"], site.b.params["after_promote"] = "echo before >>../../hooks; false", "echo after >>../../hooks"
	site.a.params["slots"], site.b.params["slots"] = "barman", "barman"
	a, b := site.up()
	b.shell("if grep -r 'application_name=' data/*.conf; then false; fi") // a copy would stream in the replica's name
	at := a.sql("select end_lsn from pg_replication_slot_advance('barman', pg_current_wal_flush_lsn())")
	b.until("the slot", func() bool { return b.sql("select restart_lsn from pg_replication_slots") == at })

	a.sql("select pg_create_logical_replication_slot('feed', 'test_decoding')")
	consumer, err := a.s.connectLocal(t.Context(), forBoth)
	noError(t, err)
	defer consumer.close()
	consumer.conn.Exec(t.Context(), "START_REPLICATION SLOT feed LOGICAL 0/0")
	a.shell("touch ../hangs")
	segment := a.sql("insert into t values (2)", "select pg_walfile_name(pg_switch_wal())")
	a.do(resources.Demote)
	a.shell("grep -q 'checkpoint starting: shutdown' log")
	if state, _ := a.runner.loadState(a.s); !state.Archiving {
		t.Error("the demotion waited for the archiver")
	}
	b.promote()
	a.follows("1 2")
	a.shell(`test "$(xargs <../hooks)" = "before after"; rm ../hangs`)
	a.until("the archive", func() bool { return exists(a.dir+"/"+segment) && a.attribute(cluster.ArchiveOf+"pg") == "" })
}

func TestRestoreAcrossAGapNeedsConsent(t *testing.T) {
	a := newTestSite(t, archiveConf).a
	a.backUp()
	lost := a.sql("insert into t values (2)", "select pg_walfile_name(pg_switch_wal())")
	a.archived("insert into t values (3)")
	a.shell("rm ../" + lost)
	a.restore("")
	a.complains("the archive lacks WAL")
	a.shell("test ! -e ../00000002.history")
	a.setAttribute(AcceptLoss, "pg")
	a.promote()
	a.has("1")
}

// The history of a recovery names the whole of every timeline before its target, also if the recovery ended earlier.
func TestRestoreThatEndsBeforeALaterTimeline(t *testing.T) {
	a := newTestSite(t, archiveConf).a
	a.backUp()
	lost := a.sql("insert into t values (2)", "select pg_walfile_name(pg_switch_wal())")
	a.archived("insert into t values (3)")
	a.shell("rm ../" + lost + "; echo '1 0/F000000 promoted' >../00000002.history")
	a.restore("")
	a.until("the recovery", func() bool {
		return !a.s.restoring() || strings.Contains(a.attribute(cluster.CopyOf+"pg"), "the archive lacks WAL")
	})
	if !a.s.restoring() {
		t.Error("a recovery that ended at the gap has replaced the database")
	}
}

func TestDiscardedRecoveryIsRecloned(t *testing.T) {
	_, b := newTestSite(t, "").up()
	b.do(resources.Stop)
	b.shell("touch data/" + restoreMarker + " data/base/discarded")
	b.do(resources.Start)
	b.until("a new copy", func() bool { return !exists(b.s.datadir + "/base/discarded") })
	b.follows("1")
}

// Mistakes in the parameters are reported, and neither stop a server nor the selection of its replicas.
func TestMistakesStayLocal(t *testing.T) {
	site := newTestSite(t, "max_replication_slots=0")
	a, base := site.a, site.a.params["settings"]
	a.params["durability"], a.params["slots"] = string(Available), "barman"
	a.params["hba"], a.params["settings"] = "host all all 10.9.0.0/16 reject", base+" work_mem=7MB"
	a.do(resources.Start)
	a.promote()
	a.sql("set synchronous_commit = on; create table t ()")
	a.finds("cannot create the replication slot barman")
	a.reloadWith("hba", "host all all 10.8.0.0/16 md5 clientcert=verify-full")
	a.reloadWith("settings", base+" work_mem=8XB session_preload_libraries=missing")
	a.finds("rejects the hba parameter")
	a.do(resources.Demote)
	a.promote()
	a.finds("rejects the hba parameter")
	if got := a.sql("select address || current_setting('work_mem') from pg_hba_file_rules where address like '10.%'"); got != "10.9.0.07MB" {
		t.Errorf("the last good rule and setting are not in effect: %s", got)
	}
	if res := a.run(resources.Monitor); res.Code != resources.DegradedPromoted || !strings.Contains(res.Reason, "refuses logins") {
		t.Errorf("with a missing library: %v: %s", res.Code, res.Reason)
	}
	a.shell("rm data/global/pg_filenode.map")
	if res := a.run(resources.Monitor); res.Code != resources.FailedPromoted {
		t.Errorf("with a missing data file: %v: %s", res.Code, res.Reason)
	}
}

// A replica that keeps running through an upgrade gets the same protection as one that was started by this release.
func TestReplicaOfAnEarlierRelease(t *testing.T) {
	site := newTestSite(t, "")
	a, b := site.up()
	b.runner.stopController(b.s)
	text, err := os.ReadFile(b.runner.generated(b.s))
	noError(t, err)
	earlier, _, _ := strings.Cut(string(text), "include_if_exists")
	noError(t, b.s.writeNamed(b.runner.generated(b.s), []byte(earlier)))
	b.shell("cat " + b.runner.upstreamFile(b.s) + " >>data/postgresql.auto.conf")
	d, err := b.s.connectLocal(t.Context(), forSQL)
	noError(t, err)
	defer d.close()
	noError(t, b.runner.follow(t.Context(), b.s, d, b.runner.conninfo(b.s, a.address, b.name), slot(b.name)))
	b.shell("if grep 'application_name=' data/*.conf; then false; fi")

	a.runner.stopController(a.s)
	record, err := b.runner.readRecord(t.Context(), b.s)
	noError(t, err)
	noError(t, b.runner.updateMarks(t.Context(), b.s, record.System, func(m *marks) error { m.log = ""; return nil }))
	b.runner.startController(b.request(resources.Monitor), b.s)
	b.until("the log's lineage in the marks", func() bool {
		m, err := b.runner.marks(t.Context(), b.s, record.System)
		return err == nil && m.log != ""
	})
}
