package builtin

import (
	"context"
	"maps"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/cluster/clustertest"
	"paceline/resources/conformance"
	"paceline/resources/nstest"
)

// emptyHost is the daemon of a cluster that has no other resources and stores nothing.
type emptyHost struct {
	*cluster.Board
	clustertest.Unimplemented
}

func (emptyHost) SetTransient(context.Context, string, string, string) error { return nil }
func (emptyHost) Attribute(context.Context, string, string) (string, error)  { return "", nil }
func (emptyHost) Get(context.Context, string) (string, error)                { return "", nil }
func (emptyHost) SetPrivate(context.Context, string, string, string) error   { return nil }
func (emptyHost) Private(context.Context, string) ([]string, error)          { return nil, nil }
func (emptyHost) Committed() (cluster.Committed, <-chan struct{})            { return cluster.Committed{}, nil }
func (emptyHost) NodeName() string                                           { return "alpha" }

func TestEveryAgentStopsWithAnyParameters(t *testing.T) {
	nstest.Need(t)
	veth(t)
	type table = map[string]map[string]string
	withHost := table{
		"balancer":   {"ip": "10.66.0.10", "nic": "multi0", "cidr_netmask": "24", "ports": "80", "dad_time": "10ms"},
		"cache":      {"path": t.TempDir()},
		"dns":        {"zone": "example.com", "records": "www=x", "listen": "127.0.0.1"},
		"dns-update": {"zone": "example.com", "records": "www=x", "server": "127.0.0.1:1"},
		"file":       {"path": t.TempDir() + "/file", "content": "text"},
		"member":     {"health_port": "8099", "ports": "80", "drain": "0s"},
	}
	// These cannot start here. The stops of dlm and vm read no parameters, and postgres runs the same check with real servers.
	stopped := table{"dlm": {}, "postgres": {"datadir": t.TempDir()}, "vm": {"disk": "/no/disk.raw"}}
	all := cases(t)
	delete(all["process"], "state")
	maps.Copy(all, withHost)
	maps.Copy(all, stopped)
	for _, n := range native {
		name := n.agent.Type
		t.Run(name, func(t *testing.T) {
			if all[name] == nil {
				t.Fatal("the agent has no parameters in this test")
			}
			c := Config{StateDir: t.TempDir()}
			if withHost[name] != nil {
				host := emptyHost{Board: &cluster.Board{}}
				host.Set(cluster.State{Fresh: true, Self: "alpha", Resources: []cluster.Resource{{Name: "x"}}})
				c.Host = host
			}
			runner := n.make(c.withDefaults())
			if r, ok := runner.(interface{ Close() }); ok {
				defer r.Close()
			}
			run := func(operation string, params map[string]string) resources.Result {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				res := runner.Run(ctx, resources.Request{Agent: n.agent, Resource: "x", Node: "alpha", Operation: operation, Timeout: time.Minute, Params: params})
				if operation == resources.Start && res.Code != resources.OK && stopped[name] == nil {
					t.Fatalf("start: %+v", res)
				}
				return res
			}
			meta := runner.(resources.Checker).Parameters()
			findings := append(conformance.CheckStops(meta, all[name], conformance.Invalid, run), conformance.CheckStops(meta, all[name], "", run)...)
			if len(findings) == 0 {
				t.Error("nothing was checked")
			}
			for _, f := range findings {
				if f.Verdict != conformance.Pass {
					t.Errorf("%s: %s", f.Check, f.Detail)
				}
			}
		})
	}
}
