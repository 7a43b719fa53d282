package server_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/server/status"
)

// replicated is a cluster on which a promotable clone runs on three nodes, promoted on node2.
func replicated(t *testing.T, beforePlan ...func(*cib.CIB)) (*apitest.Cluster, *api.Client) {
	t.Helper()
	c := apitest.New("node1", "node2", "node3")
	runs := func(state *cib.CIB, _ time.Time) status.Plan {
		for _, call := range beforePlan {
			call(state)
		}
		there := []status.Placement{
			{Resource: "db:0", Node: "node1", Role: "Unpromoted"}, {Resource: "db:1", Node: "node2", Role: "Promoted"}, {Resource: "db:2", Node: "node3", Role: "Unpromoted"},
		}
		return status.Plan{Blocked: map[string]string{}, Active: there, Wanted: there}
	}
	client := api.NewClient(servePlans(t, c, filepath.Join(t.TempDir(), "paceline.sock"), runs))
	t.Cleanup(client.Close)
	base, err := client.Configuration(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	conf := *base.Configuration
	conf.Resources = []*cib.Resource{{ID: "dbs", Kind: cib.KindClone, Meta: []cib.NVSet{{ID: "m", Pairs: []cib.NVPair{{ID: "p", Name: "promotable", Value: "true"}}}},
		Children: []*cib.Resource{{ID: "db", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "Stateful"}}}}}
	if _, err := client.Change(t.Context(), api.ChangeRequest{Configuration: &conf, BaseRevision: base.Revision}); err != nil {
		t.Fatal(err)
	}
	return c, client
}

// A primary that cannot move is refused with what its agent says of the replica, and with those that would do.
func TestMoveToAReplicaThatIsNotFit(t *testing.T) {
	c, client := replicated(t)
	says := func(node string, pairs ...cib.NVPair) {
		t.Helper()
		for _, p := range pairs {
			c.Do(func(c *apitest.Cluster) {
				next, err := cib.Apply(c.Snap.CIB, cib.Change{SetTransient: &cib.SetTransient{NodeID: c.Snap.CIB.NodeByName(node).ID, Name: p.Name, Value: &p.Value}})
				if err != nil {
					t.Fatal(err)
				}
				c.Snap.CIB = next
			})
		}
	}
	move := func(words ...string) {
		t.Helper()
		_, err := client.Resource(t.Context(), "dbs", "move", api.ResourceRequest{Node: "node3"})
		refused(t, err, api.CodeRefused, words...)
	}
	says("node1", cib.NVPair{Name: "master-db", Value: "100"})
	says("node2", cib.NVPair{Name: "master-db", Value: "1000"})
	move("would not be promoted on node3", "has not set a promotion score yet", "It can be promoted on node1")
	says("node3", cib.NVPair{Name: "master-db", Value: "-INFINITY"})
	move("its agent gives it a promotion score of -INFINITY")
	says("node3", cib.NVPair{Name: "copy-db", Value: "state=async"})
	move("it does not have every acknowledged write yet", "wait until the replica has caught up")
	says("node3", cib.NVPair{Name: "master-db", Value: "100"})
	move("would not run on node3") // what else keeps it away is told as for any resource
	c.Do(func(c *apitest.Cluster) {
		next := *c.Snap.CIB
		next.Configuration.Constraints = append(slices.Clone(next.Configuration.Constraints),
			&cib.Constraint{Location: &cib.Location{ID: "never-here", Resource: "dbs", Role: "Promoted", Node: "node3", Score: "-INFINITY"}})
		c.Snap.CIB = &next
	})
	move("would not be promoted on node3", "location constraint never-here")
}

// The primary of a database stops when no replica runs any more: its agent keeps it out afterwards, if it left any behind.
func TestReplicasStopBeforeTheirPrimary(t *testing.T) {
	c, client := replicated(t)
	var steps []string
	base, err := client.Configuration(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	conf := base.Configuration // with an address for the primary, which stops first
	conf.Resources = append(conf.Resources, &cib.Resource{ID: "ip", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "heartbeat", Type: "Dummy"}})
	conf.Constraints = []*cib.Constraint{{Colocation: &cib.Colocation{ID: "with", Resource: "ip", With: "dbs", WithRole: "Promoted", Score: "INFINITY"}}}
	if _, err := client.Change(t.Context(), api.ChangeRequest{Configuration: conf, BaseRevision: base.Revision}); err != nil {
		t.Fatal(err)
	}
	c.Do(func(c *apitest.Cluster) {
		c.Refusal = func(cmd server.Command) error {
			step := "the rest"
			if b := cmd.Change.Batch; len(b) > 0 && b[0].PutConstraint != nil {
				step = "ban"
				for _, ch := range b {
					ban := ch.PutConstraint.Constraint.Location
					step += " " + ban.Resource + ban.Rules[0].Role
					if node := ban.Rules[0].Expressions[0].Attribute; node != nil {
						step += " but on " + node.Value
					}
				}
			} else if m := cmd.Change.SetMeta; m != nil {
				step = m.Name + " " + *m.Value
			}
			steps = append(steps, step)
			return nil
		}
	})
	if _, err := client.Resource(t.Context(), "dbs", "restart", api.ResourceRequest{}); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(steps, []string{"ban ip dbsPromoted but on node2", "ban dbs but on node2", "target-role STOPPED", "the rest"}) {
		t.Errorf("got %q", steps)
	}
	if n := len(c.Snap.CIB.Configuration.Constraints); n != 1 {
		t.Errorf("%d constraints are left, want the colocation alone", n)
	}
}

func applied(t *testing.T, c *cib.CIB, changes ...cib.Change) *cib.CIB {
	t.Helper()
	next, err := cib.Apply(c, cib.Change{Batch: changes})
	if err != nil {
		t.Error(err)
		return c
	}
	return next
}

func TestTheNextCoordinatorUndoesOnlyWhatARestartHasChanged(t *testing.T) {
	for _, instance := range []string{"", "node2"} {
		c, client := replicated(t)
		if _, err := client.Resource(t.Context(), "dbs", "ban", api.ResourceRequest{Node: "node3", Yes: true}); err != nil {
			t.Fatal(err)
		}
		var before *cib.CIB
		c.Do(func(c *apitest.Cluster) {
			before = applied(t, c.Snap.CIB, cib.Change{SetMeta: &cib.SetMeta{Resource: "dbs", Name: "target-role", Value: new("Promoted")}})
			c.Snap.CIB = before
			c.Refusal = func(cmd server.Command) error {
				if strings.Contains(cmd.Message, ": start ") {
					return api.Errorf(api.CodeNoCoordinator, "commit", "not the leader")
				}
				return nil
			}
		})
		_, err := client.Resource(t.Context(), "dbs", "restart", api.ResourceRequest{Instance: instance})
		refused(t, err, api.CodeNoCoordinator, "a new coordinator starts what has stopped")
		left := c.Snap.CIB
		if len(status.Differences(&before.Configuration, &left.Configuration)) == 0 {
			t.Fatal("the restart has changed nothing")
		}
		after := applied(t, left, settings.FinishRestarts(&left.Configuration, time.Now())...)
		if d := status.Differences(&before.Configuration, &after.Configuration); len(d) > 0 {
			t.Errorf("instance %q: left behind: %+v", instance, d)
		}
		late := applied(t, left, settings.FinishRestarts(&left.Configuration, time.Now().Add(24*time.Hour))...)
		if instance == "" && !status.Stopped(late.Resource("dbs").Meta) {
			t.Error("a restart was finished after its deadline")
		}
	}
}

func TestACommandDuringARestartTakesPrecedence(t *testing.T) {
	for _, role := range []string{"Stopped", "Unpromoted"} {
		for _, before := range []string{": replicas first", ": start again"} {
			c, client := replicated(t)
			command := cib.Change{SetMeta: &cib.SetMeta{Resource: "dbs", Name: "target-role", Value: &role}}
			want := applied(t, c.Snap.CIB, command)
			c.Do(func(c *apitest.Cluster) {
				c.Refusal = func(cmd server.Command) error {
					if strings.HasSuffix(cmd.Message, before) {
						c.Snap.CIB = applied(t, c.Snap.CIB, command)
					}
					return nil
				}
			})
			if _, err := client.Resource(t.Context(), "dbs", "restart", api.ResourceRequest{}); err != nil {
				t.Fatal(err)
			}
			if d := status.Differences(&want.Configuration, &c.Snap.CIB.Configuration); len(d) > 0 {
				t.Errorf("%s before%s: %+v", role, before, d)
			}
		}
	}
}

func TestASecondRestartOfACloneIsRefused(t *testing.T) {
	var previewed atomic.Bool
	began, resume, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	_, client := replicated(t, func(c *cib.CIB) {
		if len(c.Configuration.Constraints) > 0 && !previewed.Swap(true) {
			close(began)
			<-resume
		}
	})
	restart := func(id, node string) error {
		_, err := client.Resource(t.Context(), id, "restart", api.ResourceRequest{Instance: node})
		return err
	}
	go func() { ended <- restart("dbs", "node1") }()
	<-began
	err := restart("db", "node3")
	close(resume)
	refused(t, err, api.CodeRefused, "another restart of dbs is in progress")
	if err := errors.Join(<-ended, restart("db", "node3")); err != nil {
		t.Error(err)
	}
}
