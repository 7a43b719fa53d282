package attributes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi/nodeapitest"
)

// withRemoteNode runs a test on a coordinator that relays for the remote node "far". An operator has set rack on far and zone on alpha;
// rules read zone, tier and pingd.
func withRemoteNode(t *testing.T, test func(t *testing.T, log *commits, set func(scope, name string, value *string) error)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		rule := &cib.Rule{ScoreAttribute: "pingd", Expressions: []cib.Expression{
			{Attribute: &cib.AttributeExpr{Attribute: "zone"}}, {Rule: &cib.Rule{Expressions: []cib.Expression{{Attribute: &cib.AttributeExpr{Attribute: "tier"}}}}},
		}}
		log := &commits{number: 1, c: &cib.CIB{
			Configuration: cib.Configuration{
				Nodes: []*cib.Node{
					{ID: "1", Uname: "alpha", Attributes: []cib.NVSet{{ID: "a", Pairs: []cib.NVPair{{ID: "a1", Name: "zone", Value: "office"}}}}},
					{ID: "far", Uname: "far", Attributes: []cib.NVSet{{ID: "f", Pairs: []cib.NVPair{{ID: "f1", Name: "rack", Value: "7"}}}}},
				},
				Constraints: []*cib.Constraint{{Location: &cib.Location{ID: "l", Rules: []*cib.Rule{rule}}}},
			},
			Status: cib.Status{Nodes: []*cib.NodeState{{ID: "far", Uname: "far"}}},
		}}
		var cluster nodeapitest.Cluster
		node := &member{Node: cluster.Add("alpha"), commits: log}
		cluster.Lead("alpha")
		k := New(ctx, Config{Name: "alpha", ID: "1", Boot: "1", File: filepath.Join(t.TempDir(), "p"), Node: node, Logger: slog.New(slog.DiscardHandler)}, node.Server)
		go k.Run()
		test(t, log, func(scope, name string, value *string) error {
			return k.Set(ctx, api.AttributesRequest{Origin: "crm_attribute", RemoteNode: "far", Changes: []api.AttributeChange{{Scope: scope, Node: "far", Name: name, Value: value}}})
		})
	})
}

var errForbidden = &api.Error{Code: api.CodeForbidden}

func TestARemoteNodeChangesOnlyWhatAgentsMay(t *testing.T) {
	withRemoteNode(t, func(t *testing.T, log *commits, set func(scope, name string, value *string) error) {
		for _, c := range []struct {
			scope, name string
			value       *string
			allowed     bool
		}{
			{"permanent", "rack", new("8"), false}, {"permanent", "rack", nil, false}, {"transient", "rack", new("8"), false},
			{"permanent", "zone", new("office"), false}, {"transient", "zone", new("office"), false}, {"permanent", "tier", new("1"), false},
			{"transient", "pingd", new("100"), true},
			{"permanent", "data-status", new("LATEST"), true}, {"permanent", "data-status", new("OLD"), true}, {"permanent", "data-status", nil, true},
		} {
			if err := set(c.scope, c.name, c.value); c.allowed && err != nil || !c.allowed && !errors.Is(err, errForbidden) {
				t.Errorf("%s %s: %v", c.scope, c.name, err)
			}
		}
		if got := fmt.Sprint(log.authors); strings.Count(got, "crm_attribute on far") != 4 {
			t.Errorf("committed by %s", got)
		}
	})
}

func TestQuotasOfAttributes(t *testing.T) {
	withRemoteNode(t, func(t *testing.T, _ *commits, set func(scope, name string, value *string) error) {
		large := new(strings.Repeat("x", 16000))
		for scope, room := range map[string]int{"permanent": 4, "transient": 65} {
			for i := range room + 1 {
				if err := set(scope, fmt.Sprint(scope, i), large); (err == nil) != (i < room) {
					t.Errorf("%s attribute %d: %v", scope, i, err)
				}
			}
			if err := errors.Join(set(scope, scope+"0", nil), set(scope, scope+"-next", large)); err != nil {
				t.Errorf("%s, after a deletion: %v", scope, err)
			}
		}
		time.Sleep(time.Hour)
		for i := range RemoteCommitsMax + 1 {
			if err := set("permanent", "count", new(fmt.Sprint(i))); (err == nil) != (i < RemoteCommitsMax) {
				t.Errorf("change %d within an hour: %v", i, err)
			}
		}
		time.Sleep(time.Hour)
		if err := set("permanent", "count", new("later")); err != nil {
			t.Error(err)
		}
	})
}

func TestPrivateAttributesOfARemoteNodeAreCommittedAsSuch(t *testing.T) {
	withRemoteNode(t, func(t *testing.T, log *commits, set func(scope, name string, value *string) error) {
		for _, scope := range []string{api.ScopePrivate, api.ScopeTransient} {
			if err := set(scope, "lsn", &scope); err != nil {
				t.Fatal(err)
			}
			if got, _ := log.c.NodeState("far").Transient("lsn"); got != scope || log.private != (scope == api.ScopePrivate) {
				t.Errorf("a %s change stored %q, with Private=%v", scope, got, log.private)
			}
		}
	})
}
