package overview

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/nodeapi/nodeapitest"
	"paceline/agent/network/peer"
	"paceline/agent/services/overview/summary"
	"paceline/resources/cluster"
)

func balancedCluster() *cib.CIB {
	c := &cib.CIB{}
	c.Configuration.Nodes = []*cib.Node{{ID: "1", Uname: "alpha"}}
	c.Configuration.Resources = []*cib.Resource{
		{ID: "front", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "paceline", Type: "balancer"},
			Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "ports", Value: "80"}}}}},
		{ID: "web", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "systemd", Type: "nginx"}},
	}
	c.Status.Nodes = []*cib.NodeState{{ID: "1", Uname: "alpha", InCCM: "true", CRMD: "online", Join: "member", Expected: "member",
		Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "balancer-front", Value: "weight=1"}, {Name: "pingd", Value: "1"}}}}}}
	return c
}

func newCoordinator(node *nodeapitest.Node) *Overview {
	sample := func(name string) ([]cluster.Sample, error) {
		return []cluster.Sample{{Name: name, Labels: []string{"front"}, Value: 5}}, nil
	}
	return New(Config{Name: node.Name, Node: &machine{Node: node, c: balancedCluster()}, Sample: sample}, node.Server)
}

// A node without a vote learns the shared state from the coordinator.
func TestSharedStateWithoutAVote(t *testing.T) {
	var c nodeapitest.Cluster
	c.Lead("alpha")
	alpha, beta := c.Add("alpha"), c.Add("beta")
	newCoordinator(alpha)
	o := New(Config{Name: "beta", Node: &machine{Node: beta}}, beta.Server)
	o.updateShared(t.Context(), false)
	state, changed := o.Committed()
	units, known := o.Units()
	got := fmt.Sprint(state, units, known, o.Samples(t.Context()))
	if want := "{[alpha] map[balancer:map[front:map[ports:80]]] map[balancer-front:map[alpha:weight=1]] [] false map[]} [nginx] true [{connections alpha [front] 5}]"; got != want {
		t.Errorf("got\n%s, want\n%s", got, want)
	}
	alpha.Lose(true)
	o.updateShared(t.Context(), true)
	select {
	case <-changed:
	default:
		t.Error("the loss of a node wakes no agent")
	}
	state, _ = o.Committed()
	if _, known := o.Units(); known || !slices.Equal(state.Lost, []string{"alpha"}) || len(state.Params) == 0 {
		t.Errorf("without a coordinator the state is %+v, and the units are current: %v", state, known)
	}
}

func TestANewSessionCausesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c nodeapitest.Cluster
		c.Lead("alpha")
		alpha, beta := c.Add("alpha"), c.Add("beta")
		requests := 0
		sharedCall.Handle(alpha.Server, func(context.Context, peer.Identity, nodeapi.None) (summary.Shared, error) {
			requests++
			return summary.Shared{}, nil
		})
		node := &machine{Node: beta}
		o := New(Config{Name: "beta", Node: node}, beta.Server)
		for i, step := range []struct {
			after    time.Duration
			epoch    int64
			requests int
			current  bool
		}{{0, 7, 1, true}, {time.Second, 0, 1, false}, {time.Second, 7, 1, true}, {time.Second, 8, 2, true}, {staleAfter, 0, 3, true}} {
			time.Sleep(step.after)
			node.epoch = step.epoch
			o.updateShared(t.Context(), false)
			if _, current := o.Units(); requests != step.requests || current != step.current {
				t.Errorf("step %d: %d requests, current: %v", i, requests, current)
			}
		}
	})
}
