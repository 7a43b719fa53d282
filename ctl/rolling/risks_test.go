package rolling

import (
	"context"
	"slices"
	"testing"
	"time"

	"paceline/agent/api"
)

// unreported makes db a clone whose agent does not report its replication, as with DRBD.
func (f *fake) unreported() {
	f.alter = func(st *api.Status) {
		st.Data, st.Revision = nil, f.revision+uint64(time.Now().Unix()) // the scores change with time
		db := st.Resources[0]
		for _, node := range db.Nodes {
			if node != f.primary {
				db.Instances = append(db.Instances, api.Instance{Node: node, Role: "Unpromoted"})
			}
		}
		st.Resources = []api.Resource{{ID: "mirror", Kind: "clone", Children: []api.Resource{db}}}
	}
}

func (f *fake) allInSync() bool {
	return !slices.ContainsFunc(names, func(n string) bool { return !f.inSync(n) })
}

func TestReplicasOfOtherAgents(t *testing.T) {
	scenario(t, "no replica can be promoted yet", func(t *testing.T, f *fake) {
		f.unreported()
		f.preview = func(node string) api.ChangeReply {
			actions := []api.Action{{Operation: "demote", Resource: "db:0", Node: node}, {Operation: "promote", Resource: "db:1"}}
			if !f.allInSync() {
				actions = actions[:1]
			}
			return api.ChangeReply{Actions: actions}
		}
		r := f.run("a")
		r.Yes, r.Nodes = true, []string{"node2", "node3"}
		if err := r.Do(t.Context()); err != nil || len(f.rebooted) != 2 {
			t.Fatalf("rebooted %v: %v", f.rebooted, err)
		}
	})
	scenario(t, "no replica can ever be promoted", func(t *testing.T, f *fake) {
		f.preview = func(node string) api.ChangeReply {
			return api.ChangeReply{Actions: []api.Action{{Operation: "demote", Resource: "db:0", Node: node}}}
		}
		r := f.run("a")
		fails(t, r.Do(t.Context()), api.CodeConfirm, "db would have no promoted instance")
		r.Yes = true
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "a low score during the resynchronization", func(t *testing.T, f *fake) {
		f.unreported()
		f.score = func(string) string {
			if f.allInSync() {
				return "10000"
			}
			return "10"
		}
		f.finished(f.run("a").Do(t.Context()))
	})
	scenario(t, "the score stays low", func(t *testing.T, f *fake) {
		f.unreported()
		f.score = func(string) string {
			if len(f.rebooted) == 0 {
				return "10000"
			}
			return "10"
		}
		fails(t, f.run("a").Do(t.Context()), api.CodeTimeout, "promotion score")
		fails(t, f.resumed("b").Do(t.Context()), api.CodeTimeout, "promotion score")
		r := f.resumed("c")
		r.Yes, r.Exec = true, func(context.Context, string) error { return ErrInterrupted }
		fails(t, r.Do(t.Context()), api.CodeFailed, "node2 has not rebooted")
	})
}

func TestYesCoversOnlyKnownRisks(t *testing.T) {
	scenario(t, "a service can no longer move", func(t *testing.T, f *fake) {
		f.preview = func(node string) api.ChangeReply {
			if node == "node2" && len(f.rebooted) > 0 {
				return api.ChangeReply{Confirm: "web would no longer run on any node"}
			}
			return api.ChangeReply{}
		}
		r := f.run("a")
		r.Yes = true
		fails(t, r.Do(t.Context()), api.CodeTimeout, "without node2, web would no longer run")
		if f.standby("node2") {
			t.Fatal("node2 was drained")
		}
		r = f.resumed("b")
		r.Yes = true
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "the primary does not return elsewhere", func(t *testing.T, f *fake) {
		f.alter = func(st *api.Status) {
			if f.standby("node3") {
				st.Resources[0].Role = "Unpromoted"
			}
		}
		r := f.run("a")
		r.Yes = true
		fails(t, r.Do(t.Context()), api.CodeTimeout, "no promoted instance")
		if len(f.rebooted) > 0 {
			t.Errorf("rebooted %v during an outage", f.rebooted)
		}
	})
}
