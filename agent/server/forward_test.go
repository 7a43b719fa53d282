package server_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
)

// A request that an election interrupts is repeated only if it has committed nothing, on whichever node it arrived.
func TestInterruptedRequestCommitsOnce(t *testing.T) {
	for _, x := range []struct{ forwarded, committed bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			old, successor := apitest.New("node1", "node2", "node3"), apitest.New("node2", "node1", "node3")
			load(t, serve(t, old), "web")
			load(t, serve(t, successor), "web")
			toOld := peer(t, old)
			toSuccessor := server.Route{Coordinator: "node2", Transport: peer(t, successor)}

			var elected atomic.Bool
			var commits atomic.Int32
			routing := func(before server.Route) func(context.Context) (server.Route, error) {
				return func(context.Context) (server.Route, error) {
					if elected.Load() {
						return toSuccessor, nil
					}
					return before, nil
				}
			}
			successor.Do(func(c *apitest.Cluster) {
				c.Refusal = func(server.Command) error { commits.Add(1); return nil }
			})
			old.Do(func(c *apitest.Cluster) {
				c.Still, c.Routing = true, routing(server.Route{Coordinator: "node1", Local: true})
				c.Refusal = func(server.Command) error {
					c.State.Coordinator = "node2"
					if !x.forwarded {
						elected.Store(true)
					}
					if !x.committed {
						return api.Errorf(api.CodeNoCoordinator, "", "not the leader")
					}
					commits.Add(1)
					return nil
				}
			})
			entry := old
			if x.forwarded { // it learns of the election with the response
				entry = apitest.New("node3", "node1", "node2")
				entry.Routing = routing(server.Route{Coordinator: "node1", Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
					defer elected.Store(true)
					return toOld.RoundTrip(r)
				})})
			}

			_, err := serve(t, entry).Resource(t.Context(), "web", "stop", api.ResourceRequest{Yes: true, Wait: api.Duration(time.Minute)})
			if commits.Load() != 1 {
				t.Fatalf("got %d commits and error %v, want one commit", commits.Load(), err)
			}
			if x.committed {
				refused(t, err, api.CodeNoCoordinator, "committed changes remain in effect")
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}
