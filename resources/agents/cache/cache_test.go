package cache

import (
	"context"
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

// scene is a cache with pages, and what the cluster tells its agent.
type scene struct {
	t      *testing.T
	folder string
	board  cluster.Board
	orders purge.Orders
	run    string
}

func newScene(t *testing.T) *scene {
	return &scene{t: t, folder: filepath.Join(t.TempDir(), "edge"), run: t.TempDir()}
}

// page puts a page where nginx would, with the head that it writes.
func (s *scene) page(key string) {
	s.t.Helper()
	dir := filepath.Join(s.folder, "a", "bc")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		s.t.Fatal(err)
	}
	name := fmt.Sprintf("%032x", []byte(key[len(key)-min(16, len(key)):]))
	if err := os.WriteFile(filepath.Join(dir, name), []byte("\x05\x00binary"+strings.Repeat("\x00", 300)+"\nKEY: "+key+"\nHTTP/1.1 200 OK\r\n\r\n"+key), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// has lists the keys of the pages that are there.
func (s *scene) has() string {
	var out []string
	files, _ := filepath.Glob(s.folder + "/a/bc/*")
	for _, f := range files {
		b, _ := os.ReadFile(f)
		out = append(out, string(b[strings.LastIndex(string(b), "\n")+1:]))
	}
	return strings.Join(out, " ")
}

func (s *scene) purge(path string) {
	s.orders = s.orders.Add(path, "", time.Now())
	s.tell(true)
}

func (s *scene) tell(fresh bool) {
	o := s.orders
	s.board.Set(cluster.State{Self: "node1", Fresh: fresh, Resources: []cluster.Resource{{Name: "purges", Purges: &o}}})
}

func (s *scene) do(r *Runner, operation string, want resources.ExitCode) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	res := r.Run(ctx, resources.Request{Agent: Agent, Resource: "purges:0", Node: "node1", Operation: operation, Timeout: 5 * time.Second, Params: map[string]string{"path": s.folder}})
	if res.Code != want {
		s.t.Fatalf("%s: %+v, want %d", operation, res, want)
	}
}

func (s *scene) wants(what, want string) {
	s.t.Helper()
	synctest.Wait()
	if got := s.has(); got != want {
		s.t.Fatalf("%s: the cache has %q, want %q", what, got, want)
	}
}

func TestPagesLeaveTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		for _, key := range []string{"shieldwww.example.com/1", "https://www.example.com/a/2", "http://x/a/3"} {
			s.page(key)
		}
		r := New(cluster.Config{RunDir: s.run, Host: boardHost{board: &s.board}})
		s.do(r, resources.Monitor, resources.NotRunning)
		s.do(r, resources.Start, resources.GenericError) // no coordinator reports the purges
		s.purge("/a/2")
		s.tell(false) // that is known from before, and may be old
		s.do(r, resources.Start, resources.GenericError)
		s.tell(true)
		s.do(r, resources.Start, resources.OK)
		s.wants("an order given while it was away", "http://x/a/3 shieldwww.example.com/1")
		s.purge("/a/")
		s.wants("an order", "shieldwww.example.com/1")
		s.page("http://x/a/4") // was being fetched
		time.Sleep(400 * time.Millisecond)
		s.wants("a page that came back from another cache", "shieldwww.example.com/1")
		s.page("http://x/a/4") // it took long to fetch
		time.Sleep(10 * time.Second)
		s.wants("a page that came back late", "shieldwww.example.com/1")
		s.page("http://x/a/5")
		s.do(r, resources.Monitor, resources.OK)
		r.Close() // an upgrade
		s.purge("/1")
		r = New(cluster.Config{RunDir: s.run, Host: boardHost{board: &s.board}})
		s.do(r, resources.Monitor, resources.OK)
		s.wants("an order given without a daemon", "http://x/a/5")
		s.do(r, resources.Stop, resources.OK)
		s.do(r, resources.Monitor, resources.NotRunning)

		for range 200 {
			s.purge("/other")
		}
		s.do(r, resources.Start, resources.OK)
		s.wants("more orders than are kept", "")
		s.page("http://x/a/6")
		s.do(r, resources.Stop, resources.OK)
		s.board.Set(cluster.State{Self: "node1", Fresh: true, Resources: []cluster.Resource{{Name: "purges"}}})
		s.do(r, resources.Start, resources.OK)
		s.wants("a coordinator that knows no orders", "")
		s.do(r, resources.Stop, resources.OK)
	})
}

// Only pages are removed, whatever directory is configured.
func TestOnlyPagesAreRemoved(t *testing.T) {
	s := newScene(t)
	s.page("http://x/1")
	mine := filepath.Join(s.folder, "a", "notes.txt")
	if err := os.WriteFile(mine, []byte("\nKEY: http://x/1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := remove(t.Context(), s.folder, nil, true); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(mine); err != nil || s.has() != "" {
		t.Errorf("%v, and there is %q", err, s.has())
	}
	if err := remove(t.Context(), s.folder+"/none", nil, true); err != nil {
		t.Errorf("a cache that has no folder yet: %v", err)
	}
}

// A page whose long key is behind the first kilobyte is found, too.
func TestLongKeys(t *testing.T) {
	s := newScene(t)
	s.page("http://x/" + strings.Repeat("a", 3000))
	s.page("http://x/b")
	if err := remove(t.Context(), s.folder, []string{"/" + strings.Repeat("a", 3000)}, false); err != nil || s.has() != "http://x/b" {
		t.Errorf("%v, and there is %.50q", err, s.has())
	}
}

func FuzzPageIn(f *testing.F) {
	for _, s := range []string{"\nKEY: http://x/a?b\n", "\nKEY: httpx/a\n", "\nKEY: \n", "\nKEY: x/http://y/\n", "", "\nKEY: /"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, head []byte) {
		dateIn(head) // must not panic
		if p := pageIn(head); p != "" && p[0] != '/' {
			t.Errorf("%q", p)
		}
	})
}
