package dnsupdate

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"github.com/miekg/dns"
)

// The life of a resource before BIND: names follow the cluster at once; what somebody else wrote is told and stays; a stop leaves the names, and
// a resource that was deleted takes them along.
func TestLife(t *testing.T) {
	nstest.Need(t)
	startServer(t, programs[0])
	var board cluster.Board
	dir := t.TempDir()
	run := func(r *Runner, operation string, want resources.ExitCode, reason string, more ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		params := map[string]string{"server": "127.0.0.1:5310", "zone": "example.com", "records": "www=web", "key": "paceline", "secret": secret}
		for i := 0; i < len(more); i += 2 {
			params[more[i]] = more[i+1]
		}
		res := r.Run(ctx, resources.Request{Agent: Agent, Resource: "push", Node: "node1", Operation: operation, Timeout: 5 * time.Second, Revision: 1, Params: params})
		if res.Code != want || !strings.Contains(res.Reason, reason) {
			t.Fatalf("%s: got %+v, want %d %q", operation, res, want, reason)
		}
	}
	c := newClient(t, "5310")
	www := rrsetKey{"www.example.com.", dns.TypeA}
	has := func(want string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
			got, err := c.read(t.Context(), []rrsetKey{www})
			if err != nil {
				t.Fatal(err)
			}
			if text := fmt.Sprint(got[www].ttl, got[www].data); text == want {
				return
			} else if time.Now().After(end) {
				t.Fatalf("the server has %s, want %s", text, want)
			}
		}
	}
	write := func(from, to records) {
		t.Helper()
		m, err := message("example.com.", []change{{www, from, to}})
		if err != nil {
			t.Fatal(err)
		}
		if changed, err := c.update(t.Context(), m); changed || err != nil {
			t.Fatal(changed, err)
		}
	}
	set := func(configured bool, ending bool, serving ...bool) {
		s := scene(serving...)
		if configured {
			s.Resources = append(s.Resources, cluster.Resource{Name: "push"})
		}
		s.Instances = append(s.Instances, cluster.Instance{Resource: "push", Node: "node1", Role: "Started", Ending: ending})
		board.Set(s)
	}
	r := New(cluster.Config{RunDir: dir, Host: testHost{Board: &board}})
	t.Cleanup(r.Close)
	run(New(cluster.Config{RunDir: dir}), resources.Start, resources.NotInstalled, "only inside the paceline daemon")
	set(true, false, true, true)
	run(r, resources.Monitor, resources.NotRunning, "")
	run(r, resources.ValidateAll, resources.NotConfigured, "no primitive, group or clone is named wbe", "records", "www=wbe")
	run(r, resources.ValidateAll, resources.GenericError, "does not recognize the key packline", "key", "packline")
	run(r, resources.ValidateAll, resources.OK, "")
	run(r, resources.Start, resources.OK, "")
	has("5 [10.0.0.11 10.0.0.12]")
	set(true, false, true, false)
	has("5 [10.0.0.11]")
	run(r, resources.Monitor, resources.OK, "")
	run(r, resources.ReloadAgent, resources.OK, "", "ttl", "7")
	has("7 [10.0.0.11]")

	said := make(chan string, 1)
	watching, end := context.WithCancel(t.Context())
	defer end()
	go func() {
		_ = r.Watch(watching, resources.Request{Resource: "push"}, func(why string) { said <- why })
	}()
	theirs := records{60, []string{"10.9.9.9"}}
	write(records{7, []string{"10.0.0.11"}}, theirs)
	const why = "www.example.com was set to 10.9.9.9 outside the cluster, but should be 10.0.0.11: delete the record on the server"
	run(r, resources.Monitor, resources.Degraded, why, "ttl", "7")
	if got := <-said; !strings.HasPrefix(got, why) {
		t.Errorf("who watches is told %q", got)
	}
	set(true, false, true, true)
	run(r, resources.Monitor, resources.Degraded, "but should be 10.0.0.11 10.0.0.12", "ttl", "7")
	has("60 [10.9.9.9]")
	write(theirs, records{})
	run(r, resources.Monitor, resources.OK, "", "ttl", "7")
	has("7 [10.0.0.11 10.0.0.12]")

	r.Close() // the next daemon goes on
	set(true, false, false, true)
	next := New(cluster.Config{RunDir: dir, Host: testHost{Board: &board}})
	t.Cleanup(next.Close)
	run(next, resources.Monitor, resources.OK, "", "ttl", "7")
	has("7 [10.0.0.12]")

	set(true, true, false, true) // it moves
	run(next, resources.Stop, resources.OK, "")
	has("7 [10.0.0.12]")
	run(next, resources.Monitor, resources.NotRunning, "")
	set(true, false, false, true)
	run(next, resources.Start, resources.OK, "")
	run(next, resources.Monitor, resources.OK, "")
	set(false, true, false, true) // it was deleted
	run(next, resources.Stop, resources.OK, "")
	has("0 []")
}
