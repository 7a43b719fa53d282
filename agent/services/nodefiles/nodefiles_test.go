package nodefiles

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paceline/agent/api"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFiles(t *testing.T, files ...api.NodeFile) *Files {
	dir := t.TempDir()
	for _, f := range files {
		path := filepath.Join(dir, f.Path)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, f.Data, 0o600))
		must(t, os.Chmod(path, fs.FileMode(f.Mode)))
	}
	return &Files{dir: dir, own: []string{filepath.Join(dir, "key")}}
}

func file(path string, mode uint32, data string) api.NodeFile {
	return api.NodeFile{Path: path, Mode: mode, Data: []byte(data)}
}

func TestFilesAreRestoredWithTheirModes(t *testing.T) {
	password, certificate := file("credentials/bmc", 0o600, "hunter2"), file("web.crt", 0o644, "certificate")
	from := newFiles(t, password, certificate, file("web.key", 0o600, "old"), file("key", 0o600, "cluster key"), file("large", 0o600, string(make([]byte, fileMax+1))))
	must(t, os.Symlink("key", filepath.Join(from.dir, "link")))
	saved, err := from.collect()
	if err != nil || len(saved.Files) != 3 || len(saved.Omitted) != 2 {
		t.Fatalf("collected %d files, omitted %q: %v", len(saved.Files), saved.Omitted, err)
	}

	newer := file("web.key", 0o600, "new")
	to := newFiles(t, newer)
	for _, written := range []int{2, 0} {
		if r, err := to.restore(saved.Files); err != nil || len(r.Written) != written || len(r.Kept) != 1 {
			t.Fatalf("%+v, %v; want %d written and web.key kept", r, err, written)
		}
	}
	got, err := to.collect()
	if want := []api.NodeFile{password, certificate, newer}; err != nil || fmt.Sprint(got.Files) != fmt.Sprint(want) {
		t.Errorf("restored %v, %v; want %v", got.Files, err, want)
	}
}

func TestRestoreStaysInItsDirectory(t *testing.T) {
	f, outside := newFiles(t), t.TempDir()
	must(t, os.Symlink(outside, filepath.Join(f.dir, "link")))
	for _, path := range []string{"key", "./key", "", ".", "../" + filepath.Base(outside) + "/x", outside + "/x", "link/x"} {
		if _, err := f.restore([]api.NodeFile{file(path, 0o600, "x")}); err == nil {
			t.Errorf("%q is accepted", path)
		}
	}
	if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
		t.Errorf("written outside: %v, %v", left, err)
	}
}

func TestOwnersAreRestoredOrListed(t *testing.T) {
	from, to := newFiles(t, file("known", 0o640, "x"), file("unknown", 0o640, "x")), newFiles(t)
	if _, err := exec.LookPath("chown"); err != nil {
		t.Skip(err)
	}
	if err := os.Chown(filepath.Join(from.dir, "known"), 1, 1); err != nil {
		t.Skip("needs root: ", err)
	}
	must(t, os.Chown(filepath.Join(from.dir, "unknown"), 54321, 1))
	saved, err := from.collect()
	must(t, err)
	if saved.Files[0].Owner == "UNKNOWN:UNKNOWN" {
		t.Skip("needs an account with the ID 1")
	}
	reply, err := to.restore(saved.Files)
	must(t, err)
	got, err := to.collect()
	must(t, err)
	if owner := got.Files[0].Owner; owner == "" || owner != saved.Files[0].Owner || got.Files[1].Owner != "" || len(reply.Notes) != 1 {
		t.Errorf("saved %+v, restored %+v, notes %q", saved.Files, got.Files, reply.Notes)
	}
}
