package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
)

// A field that would limit a request is rejected where it has no effect.
func TestLimitingFieldsAreNotIgnored(t *testing.T) {
	for route, bodies := range map[string][]string{
		"POST /v1/jobs/{job}/run":               {`{"dry_run":true}`},
		"POST /v1/alerts/{alert}/test":          {`{"dry_run":true}`},
		"POST /v1/access/tokens/{token}/revoke": {`{"dry_run":true}`},
		"POST /v1/resources/{resource}/stop":    {`{"node":"node2"}`, `{"instance":"node2"}`, `{"until":"1h"}`},
	} {
		for _, body := range bodies {
			if status, text := call(t, serverFor(t, route), root, "POST", uriOf(route), body); status != http.StatusBadRequest {
				t.Errorf("%s %s: status %d, want 400: %.100s", route, body, status, text)
			}
		}
	}
}

func TestRoutesWithoutFieldsIgnoreHarmlessOnes(t *testing.T) {
	for _, route := range []string{"POST /v1/jobs/{job}/run", "POST /v1/alerts/{alert}/test", "POST /v1/access/tokens/{token}/revoke"} {
		want, _ := call(t, serverFor(t, route), root, "POST", uriOf(route), "")
		const body = `{"yes": true, "message": "deploy 12", "wait": "1m", "dry_run": false}`
		if status, text := call(t, serverFor(t, route), root, "POST", uriOf(route), body); status != want || status == http.StatusBadRequest {
			t.Errorf("%s: status %d, want %d: %.100s", route, status, want, text)
		}
	}
}

func TestStopMayNameTheOnlyActiveNode(t *testing.T) {
	const route = "POST /v1/resources/{resource}/stop"
	if status, text := call(t, serverFor(t, route), root, "POST", uriOf(route), `{"node":"node1"}`); status != http.StatusOK {
		t.Errorf("status %d: %.200s", status, text)
	}
}

// crm_resource --restart --node sends this request.
func TestRestartOnANodeSparesOtherInstances(t *testing.T) {
	c, client := replicated(t)
	var steps []string
	c.Do(func(c *apitest.Cluster) {
		c.Refusal = func(cmd server.Command) error {
			_, step, _ := strings.Cut(cmd.Message, ": ")
			steps = append(steps, step)
			return nil
		}
	})
	if _, err := client.Resource(t.Context(), "dbs", "restart", api.ResourceRequest{Node: "node3"}); err != nil {
		t.Fatal(err)
	}
	if want := []string{"stop on node3", "start on node3"}; !slices.Equal(steps, want) {
		t.Errorf("got %q, want %q", steps, want)
	}

	reconfigure(t, c, "", func(conf *cib.Configuration) {
		conf.Resources = append(conf.Resources, &cib.Resource{ID: "pods", Kind: cib.KindBundle, Bundle: &cib.Bundle{}})
	})
	_, err := client.Resource(t.Context(), "pods", "restart", api.ResourceRequest{Node: "node3"})
	refused(t, err, api.CodeRefused, "single node")
}
