package dnsupdate

import (
	"context"
	"errors"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"github.com/miekg/dns"
)

// laggingHost has a view that never catches up with the configuration.
type laggingHost struct {
	testHost
	deletedIn uint64 // the revision; 0 if no coordinator answers
}

func (h laggingHost) Configured(_ context.Context, _ string, revision uint64) (bool, error) {
	if h.deletedIn == 0 {
		return false, errors.New("no coordinator")
	}
	return revision < h.deletedIn, nil
}

// Whether a stop removes the records depends on the revision that ordered it, and not on the agent's view.
func TestStopWithAStaleView(t *testing.T) {
	nstest.Need(t)
	startServer(t, programs[0])
	c := newClient(t, "5310")
	for name, x := range map[string]struct {
		inView              bool
		revision, deletedIn uint64
		want                string
	}{
		"deleted-after-a-restart": {true, 8, 8, "nothing"},
		"stopped-after-creation":  {false, 7, 8, "10.0.0.11"},
		"stopped-by-the-node":     {false, 0, 8, "10.0.0.11"},
		"coordinator-lost":        {false, 8, 0, "10.0.0.11"},
	} {
		var board cluster.Board
		s := scene(true)
		if x.inView {
			s.Resources = append(s.Resources, cluster.Resource{Name: "push"})
			s.Instances = append(s.Instances, cluster.Instance{Resource: "push", Node: "node1", Role: "Started", Ending: true})
		}
		board.Set(s)
		r := New(cluster.Config{RunDir: t.TempDir(), Host: laggingHost{testHost{Board: &board}, x.deletedIn}})
		t.Cleanup(r.Close)
		for _, operation := range []string{resources.Start, resources.Monitor, resources.Stop} { // the monitor waits for the update
			res := r.Run(t.Context(), resources.Request{Agent: Agent, Resource: "push", Operation: operation, Timeout: time.Minute, Revision: x.revision,
				Params: map[string]string{"server": "127.0.0.1:5310", "zone": "example.com", "records": name + "=web", "key": "paceline", "secret": secret}})
			if res.Code != resources.OK {
				t.Fatalf("%s: %s: %+v", name, operation, res)
			}
		}
		at := rrsetKey{name + ".example.com.", dns.TypeA}
		if got, err := c.read(t.Context(), []rrsetKey{at}); err != nil || got[at].text() != x.want {
			t.Errorf("%s: the server has %s, want %s; %v", name, got[at].text(), x.want, err)
		}
	}
}
