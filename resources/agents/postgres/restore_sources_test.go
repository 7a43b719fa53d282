package postgres

import (
	"os"
	"testing"

	"paceline/resources"
)

// PostgreSQL takes a restore_command that fails for the end of the archive, and a base backup has enough WAL to start without one.
func TestRestoreRefusesAnArchiveThatDeliversNothing(t *testing.T) {
	a := newTestSite(t, archiving).a
	a.backUp()
	a.archived("insert into t values (2)")
	a.restore("restore_command = 'cp " + a.dir + "/unmounted/%f %p'")
	a.until("the recovery to end", func() bool { return a.run(resources.Monitor).Reason != "" || !a.s.restoring() })
	if !a.s.restoring() {
		t.Fatal("the backup became the database without the archived writes")
	}
	a.complains("restore_command finds none of the backup's WAL")
	a.restore("restore_command = false")
	a.promote()
	a.has("1")
}

// The server archives with all groups of its user, so the recovery needs them too.
func TestRestoreReadsAnArchiveOfAGroup(t *testing.T) {
	const group = 4242
	a := newTestSite(t, archiving+"\nrestore_command='cp DIR/group/%f %p'").a
	a.backUp()
	a.archived("insert into t values (2)")
	a.do(resources.Demote, resources.Stop)
	a.shell("rm -r data; cp -a backup data; touch data/recovery.signal; mkdir -m 750 ../group; cp ../0000* ../group")
	noError(t, os.Chown(a.dir+"/group", 0, group))
	s := a.s
	s.groups = append(s.groups, group)
	noError(t, a.runner.recoverBackup(t.Context(), s, "", point{}))
	a.byHand("start")
	a.has("1 2")
}

// After a disaster, a new cluster has initialized an empty database before the backup of the old one is restored.
func TestRestoreOfAnotherDatabase(t *testing.T) {
	a, b := newTestSite(t, "").up()
	b.do(resources.Stop)
	a.shell(`initdb -N -k -A peer --wal-segsize=1 -D backup >/dev/null; cp data/postgresql.conf backup
		echo 'create table t as select 7 n' | postgres --single -D backup postgres >/dev/null`)
	a.restore("")
	b.do(resources.Start)
	a.complains("the backup is of a different database")
	b.do(resources.Stop)
	b.shell("rm -r data")
	b.do(resources.Start)
	a.promote()
	b.follows("7")
}
