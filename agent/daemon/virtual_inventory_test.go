package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store"
)

// callAPI sends a request of root to the coordinator's API, and returns the error that it answers with.
func (w *whole) callAPI(method, path string, request, reply any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	q, answer := httptest.NewRequest(method, path, bytes.NewReader(body)), httptest.NewRecorder()
	q.Header.Set("Paceline-User", "root")
	q.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
	q.Header.Set("Paceline-Forwarded", "test")
	w.coordinator().server.PeerHandler().ServeHTTP(answer, q)
	if answer.Code != http.StatusOK {
		return api.ReadError(answer.Code, answer.Body)
	}
	return json.Unmarshal(answer.Body.Bytes(), reply)
}

func (w *whole) nodeState(n *wholeNode) *cib.NodeState {
	return w.coordinator().current().State().NodeState(n.name)
}

// forgetting is what a refresh of a resource commits, on every node.
func (w *whole) forgetting(resources ...string) []cib.Change {
	c := w.coordinator().current().State()
	var out []cib.Change
	for _, st := range c.Status.Nodes {
		for _, r := range resources {
			if h := instance.History(st, r); h != nil {
				out = append(out, outcome.Release(c, st, h)...)
			}
		}
	}
	return out
}

func setMeta(resource, name, value string) cib.Change {
	return cib.Change{SetMeta: &cib.SetMeta{Resource: resource, Name: name, Value: &value}}
}

func (w *whole) withoutResource(id string) cib.Change {
	c := w.coordinator().current().State().Configuration
	c.Resources = slices.DeleteFunc(slices.Clone(c.Resources), func(r *cib.Resource) bool { return r.ID == id })
	return cib.Change{Configure: &cib.Configure{Configuration: c}}
}

func (w *whole) runsNowhere(resources ...string) func() string {
	return func() string {
		for _, r := range resources {
			if on := w.activeOn(r); len(on) > 0 {
				return fmt.Sprintf("%s is active on %v", r, on)
			}
		}
		return ""
	}
}

func TestInstancesBeyondCloneMaxAreStoppedAfterARefresh(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		c := w.coordinator().current().State().Configuration
		c.Resources = append(slices.Clone(c.Resources), &cib.Resource{ID: "unique", Kind: cib.KindClone, Children: []*cib.Resource{
			{ID: "u", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "whole", Type: "Service"}},
		}})
		w.apply("a unique clone", cib.Change{Batch: []cib.Change{{Configure: &cib.Configure{Configuration: c}}, setMeta("unique", "globally-unique", "true")}})
		if !w.settle(time.Minute, true, "start the clone") || w.on("u:2") == nil {
			return
		}
		w.apply("refresh, and a lower clone-max", cib.Change{Batch: append(w.forgetting("u:0", "u:1", "u:2"), setMeta("unique", "clone-max", "1"))})
		w.must(5*time.Second, "stop the surplus instances", w.runsNowhere("u:1", "u:2"))
		w.on("u:0")
	})
}

func TestARefreshWithoutProbesStartsNoSecondCopy(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		at, starts := w.on("g1"), w.started()
		w.apply("no probes", cib.Change{SetOption: &cib.SetOption{Name: "enable-startup-probes", Value: new("false")}})
		w.apply("refresh", cib.Change{Batch: w.forgetting("g1", "g2")})
		if w.stays("g1", at, 10*time.Second, "after the refresh") && w.started() != starts {
			w.violate("the refresh caused %d starts", w.started()-starts)
		}
	})
}

// The status loses all trace of a resource that is deleted at the same time. Only the node knows that it runs.
func TestWhatOnlyTheNodeKnowsIsStopped(t *testing.T) {
	for name, within := range map[string]time.Duration{"periodically": 70 * time.Second, "at session start": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			tell(t, 3, 1, func(w *whole) {
				far := w.remote("far")
				far.on()
				w.connect(far, "web")
				if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
					return
				}
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + 5*time.Second)))
				member := w.on("g1")
				c := w.withoutResource("g").Configure.Configuration
				c.Resources = slices.DeleteFunc(c.Resources, func(r *cib.Resource) bool { return r.ID == "web" })
				c.Constraints = c.Constraints[:len(c.Constraints)-1]
				w.apply("lose the records", cib.Change{Batch: []cib.Change{
					{Configure: &cib.Configure{Configuration: c}},
					{ForgetOps: &cib.ForgetOps{NodeID: w.nodeState(member).ID, Resource: "g1"}},
					{ForgetOps: &cib.ForgetOps{NodeID: "far", Resource: "web"}},
				}})
				if !w.stays("g1", member, 5*time.Second, "before an inventory") {
					return
				}
				if name == "at session start" {
					far.off(false, "its daemon restarts")
					<-far.done
					far.on()
					member.reloadNow(0)
				}
				w.must(within, "stop both", w.runsNowhere("g1", "web"))
			})
		})
	}
}

// Maintenance, delete, cleanup is how an operator takes a running service away from the cluster.
func TestAReleasedResourceIsNotStoppedByAnInventory(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		at, maintenance := w.on("g1"), handsOffR1["maintenance of the cluster"]
		w.apply("maintenance", maintenance(true, at))
		w.apply("delete", w.withoutResource("g"))
		time.Sleep(time.Second)
		w.apply("cleanup", cib.Change{Batch: w.forgetting("g1", "g2")})
		w.apply("the end of maintenance", maintenance(false, at))
		w.stays("g1", at, 150*time.Second, "after it was released")
	})
}

func TestInventoriesCommitNothingAtRest(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		store := w.coordinator().current().store
		before := store.Snapshot().Revision
		time.Sleep(150 * time.Second)
		if now := store.Snapshot().Revision; now != before {
			w.violate("the revision went from %d to %d", before, now)
		}
	})
}

func (w *whole) cutRemote(far *wholeRemote, cut bool) {
	for _, n := range w.nodes {
		w.wires.set(n.ip, far.ip, cut)
		w.wires.set(far.ip, n.ip, cut)
	}
}

func TestWhatARemoteNodeLeftRunningStartsNowhereElse(t *testing.T) {
	for _, mode := range []string{"maintenance of the cluster", "maintenance of the node"} {
		for _, returns := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, returns %v", mode, returns), func(t *testing.T) {
				tell(t, 3, 1, func(w *whole) {
					if !w.fencingOff() {
						return
					}
					far := w.remote("far")
					far.on()
					w.connect(far, "web")
					if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
						return
					}
					stays := func(what string) bool {
						time.Sleep(40 * time.Second)
						return w.must(0, what, w.runsOn("web", "far"))
					}
					w.apply(mode, handsOffR1[mode](true, far.wholeNode))
					time.Sleep(time.Second)
					w.cutRemote(far, true)
					if !stays("while it is partitioned") {
						return
					}
					w.apply("the end of "+mode, handsOffR1[mode](false, far.wholeNode))
					if !stays("after maintenance") || !w.must(time.Second, "explain", func() string { return w.explained(far.wholeNode, "web") }) {
						return
					}
					if returns {
						w.cutRemote(far, false)
						w.apply("try the connection again", cib.Change{Batch: w.clearingConnection("far")})
						stays("when it is back")
						w.apply("stop web", setMeta("web", "target-role", "Stopped"))
						w.must(5*time.Second, "manage web again", w.runsNowhere("web"))
						return
					}
					far.off(true, "the operator cuts the power")
					if err := w.callAPI("POST", "/v1/nodes/far/fence", api.FenceRequest{Confirmed: true}, &api.FenceReply{}); err != nil {
						w.violate("confirm that far is off: %v", err)
					}
					w.moves("web", far.wholeNode, time.Minute, "start web elsewhere")
				})
			})
		}
	}
}

// clearingConnection is what a cleanup of the connection to a remote node commits.
func (w *whole) clearingConnection(name string) []cib.Change {
	out := w.forgetting(name)
	for _, st := range w.coordinator().current().State().Status.Nodes {
		out = append(out, cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: "fail-count-" + name + "#start_0"}})
	}
	return out
}

func TestAConnectedRemoteNodeIsAuditedAndCannotBeConfirmedOff(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(2 * time.Second)
		err := w.callAPI("POST", "/v1/nodes/far/fence", api.FenceRequest{Confirmed: true}, &api.FenceReply{})
		if err == nil || !strings.Contains(err.Error(), "remote node far responds") {
			w.violate("the confirmation was answered with: %v", err)
		}
		w.sayOff(far.wholeNode)
		time.Sleep(time.Second)
		if f := w.coordinator().current().State().Status.Fencing; len(f) != 1 || f[0].State == "ok" {
			w.violate("the coordinator took the confirmation: %+v", f)
		}
		var audit api.AuditReply
		err = w.callAPI("GET", "/v1/audit", nil, &audit)
		at := slices.IndexFunc(audit.Nodes, func(n api.AuditNode) bool { return n.Name == "far" && n.Facts > 0 })
		if err != nil || !audit.OK || at < 0 || !audit.From.Before(audit.Nodes[at].From) {
			w.violate("the audit: %+v, %v", audit, err)
		}
	})
}

// A cleanup that was derived from an older state would overwrite the results since.
func TestNoResultIsCommittedWhileAChangeIsDerived(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n := w.coordinator().current()
		w.apply("stop g2", setMeta("g2", "target-role", "Stopped"))
		_, err := n.leadership.CommitDerived(context.Background(), store.Command{User: "root"}, func(c *cib.CIB) []cib.Change {
			w.must(time.Minute, "stop g2", w.runsNowhere("g2"))
			if time.Sleep(time.Second); n.State() != c {
				w.violate("the state changed meanwhile")
			}
			return w.forgetting("g2")
		})
		if err != nil {
			w.violate("commit: %v", err)
		}
	})
}
