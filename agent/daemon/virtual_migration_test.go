package daemon

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/resources"
	"paceline/resources/builtin"
)

// copyTime is how long a migration of a migrant takes.
const copyTime = 15 * time.Second

// migration is the one migration that is in progress.
type migration struct {
	target   atomic.Pointer[string] // nil if there is none
	boots    atomic.Int32
	canceled atomic.Bool
	ignores  atomic.Bool // the agent cannot cancel, as in an older release
}

// migrant is a node's VM agent.
type migrant struct {
	wholeAgent
	*migration
}

func (m migrant) CancelMigration(string) bool {
	m.canceled.Store(!m.ignores.Load())
	return m.canceled.Load()
}

func (m migrant) Receiving() bool {
	to := m.target.Load()
	return to != nil && *to == m.n.name
}

func (m migrant) Run(ctx context.Context, req resources.Request) resources.Result {
	if w, to := m.n.w, req.Meta["migrate_target"]; req.Operation == resources.MigrateTo {
		m.target.Store(&to)
		defer m.target.Store(nil)
		for range copyTime / time.Second {
			if time.Sleep(time.Second); m.canceled.Swap(false) {
				return resources.Result{Code: resources.GenericError, Stays: true}
			}
		}
		w.mu.Lock()
		w.active[req.Resource] = map[string]bool{to: true}
		w.mu.Unlock()
	}
	if req.Operation == resources.Start {
		m.boots.Add(1)
	}
	return m.wholeAgent.Run(ctx, req)
}

// duringMigration runs a scenario while begin's request makes the resource vm migrate. Neither node is the coordinator.
func duringMigration(t *testing.T, begin func(from, to string) (path string, request api.ResourceRequest), scenario func(w *whole, m *migration, from, to *wholeNode)) {
	t.Helper()
	tell(t, 3, 1, func(w *whole) {
		m := &migration{}
		for _, n := range w.nodes {
			n.tune = func(o *Options) { o.Registry.Register(resources.Agent(settings.VMAgent), migrant{wholeAgent{n}, m}) }
			n.reload(0)
			w.settle(time.Minute, false, "reload")
		}
		nodes := w.leaderAndOthers()
		from, to := nodes[1], nodes[2]
		w.edit("add vm", func(c cib.Configuration) (*cib.Configuration, error) {
			c.Resources = append(slices.Clip(c.Resources), &cib.Resource{
				ID: "vm", Kind: cib.KindPrimitive, Agent: settings.VMAgent,
				Meta:       []cib.NVSet{{ID: "vm-meta", Pairs: []cib.NVPair{{ID: "vm-migrates", Name: "allow-migrate", Value: "true"}}}},
				Operations: cib.Operations{Ops: []*cib.Op{{ID: "vm-monitor", Name: "monitor", Interval: "5s"}, {ID: "vm-copy", Name: "migrate_to", Interval: "0", Timeout: "5m"}}},
			})
			c.Constraints = append(slices.Clip(c.Constraints),
				&cib.Constraint{Location: &cib.Location{ID: "vm-home", Resource: "vm", Node: from.name, Score: "100"}},
				&cib.Constraint{Location: &cib.Location{ID: "vm-next", Resource: "vm", Node: to.name, Score: "50"}})
			return &c, nil
		})
		if !w.must(time.Minute, "start vm", w.runsOn("vm", from.name)) || !w.settle(time.Minute, false, "monitor vm") {
			return
		}
		path, request := begin(from.name, to.name)
		w.wg.Go(func() { _ = w.callAPI(http.MethodPost, path, request, &api.ChangeReply{}) }) // a move that is canceled fails
		time.Sleep(2 * time.Second)
		if m.target.Load() == nil {
			w.violate("vm does not migrate")
			return
		}
		scenario(w, m, from, to)
	})
}

func moveThere(_, to string) (string, api.ResourceRequest) {
	return "/v1/resources/vm/move", api.ResourceRequest{Node: to}
}

// cancelsWith checks that a request ends the migration, and leaves the VM running and monitored on its source, without a failure.
func (w *whole) cancelsWith(path string, request api.ResourceRequest, m *migration, from *wholeNode) {
	var reply api.ChangeReply
	if err := w.callAPI(http.MethodPost, path, request, &reply); err != nil || len(reply.Failures) > 0 || !slices.Contains(reply.Notes, "canceling the live migration of vm") {
		w.violate("%s: %v, %+v", path, err, reply)
	}
	time.Sleep(3 * time.Second)
	for range copyTime / time.Second {
		if why := w.runsOn("vm", from.name)(); why != "" || m.target.Load() != nil {
			w.violate("the migration continues: %s", why)
			return
		}
		time.Sleep(time.Second)
	}
	if st, err := w.coordinator().server.Status(context.Background()); err != nil || len(st.Failures) > 0 {
		w.violate("status: %v, %+v", err, st)
	}
	w.mu.Lock()
	clear(w.active["vm"])
	w.mu.Unlock()
	w.must(10*time.Second, "recover vm after a crash", w.runsOn("vm", from.name))
}

func TestTheVMAgentIsAMigrator(t *testing.T) {
	if n := len(builtin.Runners[executor.Migrator](builtin.Registry(builtin.Config{StateDir: t.TempDir()}))); n != 1 {
		t.Errorf("%d agents are", n)
	}
}

func TestMovingBackCancelsAMigration(t *testing.T) {
	duringMigration(t, moveThere, func(w *whole, m *migration, from, _ *wholeNode) {
		w.cancelsWith("/v1/resources/vm/move", api.ResourceRequest{Node: from.name, Stay: true}, m, from)
		if !slices.ContainsFunc(w.coordinator().current().State().Configuration.Constraints, func(c *cib.Constraint) bool {
			return c.Location != nil && c.Location.ID == "cli-prefer-vm"
		}) {
			w.violate("the first move has removed the constraint of the second")
		}
	})
}

func TestANewCoordinatorCancelsAMigration(t *testing.T) {
	duringMigration(t, moveThere, func(w *whole, m *migration, from, _ *wholeNode) {
		_, before := w.term()
		w.leaderAndOthers()[0].reload(500 * time.Millisecond)
		time.Sleep(3 * time.Second)
		if _, now := w.term(); now <= before {
			w.violate("there was no election")
		}
		w.cancelsWith("/v1/resources/vm/clear", api.ResourceRequest{}, m, from)
	})
}

func TestEndingStandbyCancelsAMigration(t *testing.T) {
	standby := func(from, _ string) (string, api.ResourceRequest) {
		return "/v1/nodes/" + from + "/standby", api.ResourceRequest{Yes: true}
	}
	duringMigration(t, standby, func(w *whole, m *migration, from, _ *wholeNode) {
		w.cancelsWith("/v1/nodes/"+from.name+"/online", api.ResourceRequest{}, m, from)
	})
}

func TestDrainingTheTargetCancelsAMigration(t *testing.T) {
	standby := func(from, _ string) (string, api.ResourceRequest) {
		return "/v1/nodes/" + from + "/standby", api.ResourceRequest{Yes: true}
	}
	duringMigration(t, standby, func(w *whole, m *migration, _, to *wholeNode) {
		third := w.leaderAndOthers()[0].name
		var reply api.ChangeReply
		err := w.callAPI(http.MethodPost, "/v1/nodes/"+to.name+"/standby", api.ResourceRequest{Yes: true}, &reply)
		if err != nil || !slices.Contains(reply.Notes, "canceling the live migration of vm") {
			w.violate("%v, %q", err, reply.Notes)
		}
		time.Sleep(5 * time.Second)
		if now := m.target.Load(); now == nil || *now != third {
			w.violate("vm does not migrate to %s", third)
		}
		w.must(5*time.Minute, "complete the migration", w.runsOn("vm", third))
	})
}

func TestAMigrationThatCannotBeCanceledIsReversed(t *testing.T) {
	duringMigration(t, moveThere, func(w *whole, m *migration, from, _ *wholeNode) {
		m.ignores.Store(true)
		starts := w.started()
		var reply api.ChangeReply
		err := w.callAPI(http.MethodPost, "/v1/resources/vm/move", api.ResourceRequest{Node: from.name}, &reply)
		if why := w.runsOn("vm", from.name)(); err != nil || why != "" || m.target.Load() != nil || w.started() != starts ||
			!strings.Contains(strings.Join(reply.Notes, "\n"), "cannot be canceled") {
			w.violate("%v, %q, %d starts; %s", err, reply.Notes, w.started()-starts, why)
		}
	})
}

func TestReloadWaitsForAnIncomingMigration(t *testing.T) {
	duringMigration(t, moveThere, func(w *whole, m *migration, _, to *wholeNode) {
		starts := w.started()
		if to.hangUp(); m.target.Load() != nil {
			w.violate("the daemon has exited during the copy")
		}
		to.on()
		if w.settle(time.Minute, false, "complete the migration") && (w.runsOn("vm", to.name)() != "" || w.started() != starts) {
			w.violate("vm is active on %v, after %d starts", w.activeOn("vm"), w.started()-starts)
		}
	})
}

func TestCancelingAMigrationToALostTargetKeepsTheVM(t *testing.T) {
	duringMigration(t, moveThere, func(w *whole, m *migration, from, to *wholeNode) {
		time.Sleep(700 * time.Millisecond) // so that the agent notices the cancellation before the target is fenced
		w.mu.Lock()
		w.calm = false
		w.mu.Unlock()
		to.off(true, "a power loss")
		if err := w.callAPI(http.MethodPost, "/v1/resources/vm/clear", api.ResourceRequest{}, &api.ChangeReply{}); err != nil {
			w.violate("clear: %v", err)
		}
		if time.Sleep(2 * time.Minute); w.runsOn("vm", from.name)() != "" || m.boots.Load() != 1 {
			w.violate("vm is active on %v, after %d boots", w.activeOn("vm"), m.boots.Load())
		}
	})
}
