package daemon

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
)

// commandMax bounds a command that finds no coordinator: the search, and the last connection attempt.
const commandMax = api.RouteWait + time.Second

// withCommands injects a fault, and at once gives a command on each survivor that was not the coordinator. No command can have reached a
// coordinator that the fault took away, so each must end in time with a definite result.
func (w *whole) withCommands(survivors []*wholeNode, fault func()) {
	token, coordinator := w.accessToken("operator"), w.coordinator()
	time.Sleep(time.Second)
	fault()
	for _, n := range survivors {
		if d := n.daemon(); d == nil || d == coordinator {
			continue
		}
		w.wg.Go(func() {
			began := time.Now()
			code, body := n.call(token, "POST /v1/nodes/"+n.name+"/ready")
			if took := time.Since(began); took > commandMax || code != http.StatusOK && !strings.Contains(body, string(api.CodeNoCoordinator)) {
				w.violate("a command on %s ended after %v with status %d: %.300s", n.name, took, code, body)
			}
		})
	}
}

// followers returns the nodes that do not coordinate, and the one that does.
func (w *whole) followers() (others []*wholeNode, coordinator *wholeNode) {
	at := slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return n.daemon() == w.coordinator() })
	return slices.Delete(slices.Clone(w.nodes), at, at+1), w.nodes[at]
}

// A machine without power does not refuse connections. What is sent to it before its loss is known goes to the next coordinator.
func TestRequestsDoNotWaitForADeadCoordinator(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		token := w.accessToken("operator")
		time.Sleep(time.Second)
		others, coordinator := w.followers()
		w.kill(coordinator)
		began := time.Now()
		w.wg.Go(func() {
			if code, body := others[0].call(token, "POST /v1/nodes/"+others[0].name+"/standby"); code != http.StatusOK {
				w.violate("standby: status %d: %s", code, body)
			}
		})
		change := api.AttributeChange{Scope: api.ScopeTransient, Name: "score", Value: new("1")}
		err := others[1].daemon().current().attributes.Set(w.t.Context(), api.AttributesRequest{Changes: []api.AttributeChange{change}})
		if took := time.Since(began); err != nil || took > api.RouteWait {
			w.violate("setting an attribute took %v: %v", took, err)
		}
		time.Sleep(commandMax)
	})
}

// A non-voter knows the coordinator from its session, which outlasts the coordinator by up to a lease.
func TestANonvoterDoesNotWaitForADeadMajority(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		w.expectFencing()
		var survivor *wholeNode
		for _, n := range w.nodes {
			if !n.daemon().current().Voter() {
				survivor = n
			}
		}
		for _, n := range w.nodes {
			if n != survivor {
				w.kill(n)
			}
		}
		time.Sleep(api.RouteWait)
		began := time.Now()
		_, err := askState.Ask(w.t.Context(), survivor.daemon().current(), struct{}{})
		if took := time.Since(began); err == nil || took > api.RouteWait {
			w.violate("a request to the coordinator took %v: %v", took, err)
		}
	})
}
