package daemon

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/scheduler/outcome"
	"paceline/resources"
)

// maskedAgent responds to every operation of db with one exit code, and notes whether it was given the secret.
type maskedAgent struct {
	wholeAgent
	code   resources.ExitCode
	stops  atomic.Int32
	leaked atomic.Bool
}

func (a *maskedAgent) Run(ctx context.Context, req resources.Request) resources.Result {
	if req.Resource != "db" {
		return a.wholeAgent.Run(ctx, req)
	}
	if req.Params["password"] == "Passw0rd" {
		a.leaked.Store(true)
	}
	if req.Operation == resources.Stop {
		a.stops.Add(1)
	}
	return resources.Result{Code: a.code}
}

// banned adds db with a password, and then adds a remote node from which db is banned.
func (w *whole) banned(password string, code resources.ExitCode, meta ...cib.NVPair) *maskedAgent {
	c := w.coordinator().current().State().Configuration
	db := &cib.Resource{ID: "db", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "whole", Type: "Service"}}
	db.Params = []cib.NVSet{{ID: "db-p", Pairs: []cib.NVPair{{ID: "db-password", Name: "password", Value: password}}}}
	db.Meta = []cib.NVSet{{ID: "db-meta", Pairs: meta}}
	db.Operations.Ops = []*cib.Op{{ID: "db-m", Name: "monitor", Interval: "5s", Timeout: "20s"}}
	c.Resources = append(slices.Clip(c.Resources), db)
	w.apply("db with a password", cib.Change{Configure: &cib.Configure{Configuration: c}})
	w.ban("")
	time.Sleep(5 * time.Second) // it starts, if it is managed
	far := w.remote("far")
	agent := &maskedAgent{wholeAgent: wholeAgent{far.wholeNode}, code: code}
	far.tune = func(o *Options) {
		o.Registry = &resources.Registry{}
		o.Registry.RegisterClass("ocf", agent)
	}
	far.on()
	w.connect(far, "web")
	return agent
}

func (w *whole) ban(discovery string) {
	w.apply("ban db from far", cib.Change{PutConstraint: &cib.PutConstraint{Constraint: cib.Constraint{
		Location: &cib.Location{ID: "db-not-far", Resource: "db", Node: "far", Score: "-INFINITY", Discovery: discovery},
	}}})
}

// A running service's agent fails on the mask when a remote node joins. The node is not fenced, and the error's remedy works.
func TestAgentThatFailsOnTheMask(t *testing.T) { failsWithoutPassword(t, "Passw0rd") }

// The same holds for a secret that the remote node is not given.
func TestAgentThatFailsWithoutItsSecret(t *testing.T) {
	failsWithoutPassword(t, cib.SecretReference("db"))
}

func failsWithoutPassword(t *testing.T, password string) {
	tell(t, 3, 1, func(w *whole) {
		if password == cib.SecretReference("db") {
			w.setSecret("db", "Passw0rd")
		}
		agent := w.banned(password, resources.GenericError)
		state := func() *cib.CIB { return w.coordinator().current().State() }
		if !w.must(time.Minute, "report the failed stop", func() string {
			if st := state().NodeState("far"); st != nil && slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool {
				return slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool {
					return op.Operation == resources.Stop && strings.Contains(op.ExitReason, "resource-discovery=never, and then run `paceline resource cleanup db`")
				})
			}) {
				return ""
			}
			return "there is none"
		}) {
			return
		}
		time.Sleep(10 * time.Second) // a fencing would fail the story
		w.ban("never")
		w.apply("clean db up", cib.Change{Batch: outcome.Cleanup(state(), state().NodeState("far"), instance.History(state().NodeState("far"), "db"))})
		time.Sleep(70 * time.Second) // inventories are compared meanwhile
		w.mu.Lock()
		copies := len(w.active["db"])
		w.mu.Unlock()
		if why := w.runsOn("web", "far")(); copies != 1 || agent.stops.Load() != 1 || agent.leaked.Load() || why != "" {
			w.violate("db runs %d times; far stopped it %d times, and had its password: %v; %s", copies, agent.stops.Load(), agent.leaked.Load(), why)
		}
	})
}

func TestBannedRemoteNodeGetsNoSecretOfWhatItReportsAsActive(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.setSecret("db", "Passw0rd")
		agent := w.banned(cib.SecretReference("db"), resources.OK, cib.NVPair{ID: "db-managed", Name: "is-managed", Value: "false"})
		w.must(time.Minute, "monitor db on far", func() string {
			if st := w.coordinator().current().State().NodeState("far"); st != nil && slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool {
				return h.ID == "db" && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return op.IntervalMS != "0" && op.CallID != "-1" })
			}) {
				return ""
			}
			return "no monitor has reported"
		})
		if agent.leaked.Load() {
			w.violate("far was given the secret")
		}
	})
}
