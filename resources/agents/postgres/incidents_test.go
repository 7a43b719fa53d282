package postgres

import (
	"os"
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
