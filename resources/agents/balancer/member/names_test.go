package member

import (
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/agents/balancer/pool/pooltest"
	"paceline/resources/cluster"
)

// A member to which names lead waits in its stop until resolvers have forgotten the node, and for nothing where what serves has failed.
func TestDrainWaitsForResolverCaches(t *testing.T) { synctest.Test(t, testWhoComesByName) }

func testWhoComesByName(t *testing.T) {
	pools := pooltest.New("test", nil)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pools})
	t.Cleanup(r.Close)
	params := map[string]string{}
	run(t, r, "validate-all", time.Second, params, 0, "")
	run(t, r, "start", time.Second/2, params, 1, "no name in the records parameter of an ocf:paceline:dns or dns-update resource points to it")
	for _, c := range []struct {
		failed      bool
		least, most time.Duration
	}{{false, time.Second + ttlMargin, 3*time.Second + ttlMargin}, {true, 0, 2 * time.Second}} {
		s := cluster.State{Self: "test", Fresh: true, Resources: []cluster.Resource{{Name: "member", Named: 1}}}
		s.Instances = []cluster.Instance{{Resource: "member", Node: "test", Role: "Started"}}
		pools.Set(s)
		run(t, r, "start", 5*time.Second, params, 0, "")
		go func() { // the word why comes after the order
			time.Sleep(100 * time.Millisecond)
			s.Instances = []cluster.Instance{{Resource: "member", Node: "test", Role: "Started", Ending: true, Failed: c.failed}}
			pools.Set(s)
		}()
		began := time.Now()
		run(t, r, "stop", 20*time.Second, params, 0, "")
		if took := time.Since(began); took < c.least || took > c.most {
			t.Errorf("failed %v: the stop took %v", c.failed, took)
		}
	}
	run(t, r, "start", 5*time.Second, params, 0, "")
	pools.Change(func(f *pool.Facts) { f.CutOff = true })
	began := time.Now()
	run(t, r, "stop", 20*time.Second, params, 0, "")
	if took := time.Since(began); took > time.Second {
		t.Errorf("a node that is cut off took %v to stop", took)
	}
}
