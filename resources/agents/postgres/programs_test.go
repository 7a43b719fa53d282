package postgres

import (
	"os"
	"path/filepath"
	"testing"

	"paceline/resources"
)

// newerPrograms returns a directory with the installed programs, which claim to be of the next major version.
func (n *testNode) newerPrograms() string {
	dir := filepath.Join(n.dir, "newer")
	noError(n.t, os.Mkdir(dir, 0o755))
	for _, name := range others(needed, "postgres") {
		noError(n.t, os.Symlink(filepath.Join(n.s.bindir, name), filepath.Join(dir, name)))
	}
	noError(n.t, os.WriteFile(filepath.Join(dir, "postgres"), []byte("#!/bin/sh\necho 'postgres (PostgreSQL) 99.0'\nexit $(($# > 1))\n"), 0o755))
	return dir
}

// An empty node finds the newest programs. They would not recognize the old data in a tablespace, which then stayed in place of the new.
func TestCloneWithProgramsOfAnotherVersion(t *testing.T) {
	a, b := newTestSite(t, "").up()
	b.do(resources.Stop)
	b.shell("rm -r data")
	installed := b.s.bindir
	b.params["bindir"] = b.newerPrograms()
	b.do(resources.Start)
	b.complains("the binaries are version 99")
	if exists(filepath.Join(b.s.datadir, "PG_VERSION")) {
		t.Fatal("the node was cloned with programs that cannot run its data")
	}
	b.do(resources.Stop)

	if found, _ := (&settings{}).findBinaries(a.s.dataVersion()); found != installed {
		return // -bindir names a place that the agent does not search
	}
	newer := b.params["bindir"]
	delete(b.params, "bindir")
	s, err := parseRequest(b.request(resources.Start))
	noError(t, err)
	noError(t, s.lookupOwner())
	s.bindir = newer // as if found
	if res := b.runner.start(t.Context(), b.request(resources.Start), s); res.Code != resources.OK {
		t.Fatal(res.Reason)
	}
	b.role = "Unpromoted"
	b.publish()
	b.follows("1")
}

// The server's messages about its configuration files are not the value of an empty setting.
func TestEmptySettingAfterAMessage(t *testing.T) {
	s := newTestSite(t, "include_if_exists='missing.conf'").a.s
	for name, want := range map[string]string{"restore_command": "", "recovery_target_time": "", "archive_mode": "off"} {
		if got, err := s.configured(t.Context(), filepath.Join(s.datadir, "postgresql.conf"), name); err != nil || got != want {
			t.Errorf("%s is %q, not %q: %v", name, got, want, err)
		}
	}
	if s.hasArchive(t.Context()) {
		t.Error("an archive without restore_command")
	}
}
