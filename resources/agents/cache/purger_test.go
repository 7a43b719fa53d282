package cache

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/cluster/purge"
)

// fetched stores a page whose response headers arrived at a time, under a name with a suffix.
func (s *scene) fetched(key string, at time.Time, suffix string) {
	s.t.Helper()
	header := make([]byte, 336)
	binary.NativeEndian.PutUint64(header, 5)
	binary.NativeEndian.PutUint64(header[40:], uint64(at.Unix()))
	dir := filepath.Join(s.folder, "a", "bc")
	s.must(os.MkdirAll(dir, 0o755))
	s.must(os.WriteFile(filepath.Join(dir, fmt.Sprintf("%032x%s", key, suffix)), fmt.Appendf(header, "\nKEY: %s\n%[1]s", key), 0o600))
}

func (s *scene) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) started() *Runner {
	s.t.Helper()
	s.tell(true)
	r := New(cluster.Config{RunDir: s.run, Host: boardHost{board: &s.board}})
	s.t.Cleanup(r.Close)
	s.do(r, resources.Start, resources.OK)
	return r
}

func TestFetchesThatOutlastAPurge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.started()
		before := time.Now()
		s.fetched("x/a/large", before, ".0000000007")
		s.fetched("x/b", before, ".0000000008")
		s.purge("/a/")
		s.wants("temporary files", "x/b")
		time.Sleep(5 * time.Minute)
		s.fetched("x/a/old", before, "") // its temporary file was elsewhere
		s.fetched("x/a/new", time.Now(), "")
		time.Sleep(latePause + time.Second)
		s.wants("a fetch of five minutes", "x/b x/a/new")
	})
}

func TestSymbolicLinks(t *testing.T) {
	s := newScene(t)
	disk, second, foreign := t.TempDir(), t.TempDir(), t.TempDir()
	s.must(os.Symlink(disk, s.folder))
	s.must(os.Symlink(second, disk+"/a"))
	s.must(os.Symlink(disk, disk+"/f")) // a loop
	s.must(os.Symlink(foreign, disk+"/backup"))
	kept := filepath.Join(foreign, strings.Repeat("0", 32))
	s.must(os.WriteFile(kept, nil, 0o600))
	s.page("http://x/1")
	s.must(remove(t.Context(), s.folder, nil, true))
	if _, err := os.Stat(kept); err != nil || s.has() != "" {
		t.Errorf("%v, and the cache has %q", err, s.has())
	}
}

func TestRemovedPagesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		r := s.started()
		s.purge("/a/")
		synctest.Wait()
		for _, key := range []string{"x/b/1", "x/b/2", "x/c", "x/d"} {
			s.page(key)
		}
		s.orders = s.orders.Add("/b/", "", time.Now()).Add("/b/1", "", time.Now()) // applied in one walk
		s.purge("/e")
		synctest.Wait()
		s.purge("/")
		synctest.Wait()
		samples, err := r.Sample(purge.ReportSample)
		s.must(err)
		var got []string
		for _, x := range samples {
			_, number, _ := strings.Cut(x.Labels[1], "/")
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s: %v %s", x.Labels[0], number, x.Value, x.Labels[2])))
		}
		want := "purges : 0, purges 1: 0 " + s.folder + " does not exist: set the parameter path to nginx's proxy_cache_path, " +
			"purges 2: 2, purges 3: 1, purges 4: 0, purges 5: 2"
		if strings.Join(got, ", ") != want {
			t.Errorf("the reports are %q", got)
		}
		s.do(r, resources.Stop, resources.OK)
		if samples, _ := r.Sample(purge.ReportSample); len(samples) > 0 {
			t.Errorf("a stopped cache reports %v", samples)
		}
	})
}

// A repetition opens only the files that are newer than the previous walk.
func TestRepetitionsSkipOldFiles(t *testing.T) {
	s := newScene(t)
	s.page("x/1")
	previous := time.Now()
	added := filepath.Join(s.folder, "a", "bc", strings.Repeat("f", 32))
	for end := previous.Add(time.Minute); ; time.Sleep(time.Millisecond) { // the file system's clock is coarse
		s.must(os.WriteFile(added, nil, 0o600))
		if changedSince(added, previous) && changedSince(filepath.Dir(added), previous) || time.Now().After(end) {
			break
		}
		s.must(os.Remove(added))
	}
	var visited []string
	s.must(walk(t.Context(), s.folder, previous.Add(timestampSlack), func(path string) error {
		visited = append(visited, path)
		return nil
	}))
	if len(visited) != 1 || visited[0] != added {
		t.Errorf("the walk opens %v, want only the new file", visited)
	}
}
