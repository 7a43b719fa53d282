package status

import (
	"fmt"
	"strings"
	"testing"

	"paceline/agent/api"
)

const failedAndStopped = `<lrm id="x"><lrm_resources><lrm_resource id="web" class="ocf" provider="test" type="Dummy">
<lrm_rsc_op id="web_last_failure_0" operation="start" interval="0" call-id="5" rc-code="5" op-status="0" transition-key="1:1:0:x" last-rc-change="9"/>
<lrm_rsc_op id="web_last_0" operation="stop" interval="0" call-id="6" rc-code="0" op-status="0" transition-key="2:1:0:x" last-rc-change="9"/>
</lrm_resource></lrm_resources></lrm>`

func TestHealth(t *testing.T) {
	const (
		stopped     = `<nvpair id="s" name="target-role" value="Stopped"/>`
		afterWeb    = `<rsc_order id="o" first="web" then="shop"/>`
		ticket      = `<rsc_ticket id="t" rsc="web" ticket="main"/>`
		maintenance = `<nvpair id="mm" name="maintenance-mode" value="true"/>`
		device      = `<primitive id="power" class="stonith" type="fence_test"/>`
	)
	running, failed := ran("web", "start", 0, 1), ran("web", "start", 6, 1)
	migrated := strings.Replace(ran("web", "migrate_to", 0, 2), "interval=", `migrate_source="n1" migrate_target="n2" interval=`, 1)
	shop, promotable := dummy("shop", ""), `<clone id="db"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
<nvpair id="x" name="clone-max" value="1"/></meta_attributes>`+plainWeb+`</clone>`
	for want, e := range map[string]explained{
		"healthy 1/1":                            {resources: plainWeb + device, n1: running},
		"outage 0/1, web: waiting to be started": {},
		"outage 0/2, web: web failed on n1, shop: web failed on n1": {resources: plainWeb + shop, constraints: afterWeb, n1: failed},
		"outage 0/1, web: waiting for n1 to be fenced":              {resources: plainWeb + device, n1: running, lost: true},
		"outage 0/1, web: there is no quorum":                       {noQuorum: true},
		"outage 0/1, web: no node can run web":                      {options: `<nvpair id="y" name="symmetric-cluster" value="false"/>`},
		"outage 0/1, shop: web is disabled":                         {resources: dummy("web", stopped) + shop, constraints: afterWeb},
		"healthy 0/0 (rest of a group)":                             {resources: `<group id="g">` + dummy("web", stopped) + shop + `</group>`},
		"healthy 0/0 (standby site)":                                {resources: plainWeb + shop, constraints: ticket + afterWeb},
		"outage 0/1, db: no instance of web is promoted":            {resources: promotable, n1: running},
		"healthy 1/1 (primary)":                                     {resources: promotable, n1: ran("web", "promote", 0, 1) + transient("master-web", "5")},
		"healthy 1/1 (primary elsewhere)":                           {resources: promotable, n1: running, constraints: `<rsc_ticket id="t" rsc="db" rsc-role="Promoted" ticket="main"/>`},
		"healthy 1/1 (failed over)":                                 {n1: failedAndStopped, n2: running},
		"degraded 1/1, web: web is active on n1 and n2":             {options: maintenance, n1: running, n2: running},
		"healthy 1/1 (clone)":                                       {resources: `<clone id="farm">` + plainWeb + `</clone>`, options: maintenance, n1: running, n2: running},
		"healthy 1/1 (migrating)":                                   {resources: dummy("web", `<nvpair id="a" name="allow-migrate" value="true"/>`), n1: migrated, n2: ran("web", "monitor", 7, 1)},
		"degraded 1/1, farm: web failed on n1":                      {resources: `<clone id="farm">` + plainWeb + `</clone>`, n1: ran("web", "start", 5, 1), n2: running},
	} {
		if !strings.Contains(e.resources, device) {
			e.options += noFencing
		}
		_, _, st := e.seen(t)
		got := fmt.Sprintf("%s %d/%d", st.Health.State, st.Health.Running, st.Health.Services)
		for _, i := range st.Health.Impaired {
			got += fmt.Sprintf(", %s: %s", i.Resource, i.Cause)
		}
		if wanted, _, _ := strings.Cut(want, " ("); got != wanted {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	snap, p, _ := explained{n1: running}.seen(t)
	if st := Summarize(snap, Live{Stale: "no coordinator"}, p, explainedAt); st.Health.State != api.HealthUnknown {
		t.Errorf("a stale status has %+v", st.Health)
	}
	cold := Live{Quorum: api.Quorum{Quorate: true}, Missing: []Missing{{Node: "n1", Holds: true}}}
	if st := Summarize(snap, cold, p, explainedAt); st.Health.State != api.HealthOutage {
		t.Errorf("a service on a node that is missing since a cold start has %+v", st.Health)
	}
}

func TestBlockedLockspaceDegradesTheDLM(t *testing.T) {
	dlm := `<primitive id="web" class="ocf" provider="paceline" type="dlm"/>`
	snap, p, st := explained{options: noFencing, resources: dlm, n1: ran("web", "start", 0, 1)}.seen(t)
	for _, c := range []struct {
		problem api.Problem
		want    api.HealthState
	}{
		{api.Problem{Name: "lockspace-waits", Severity: api.SeverityError, What: "lockspace files waits"}, api.HealthDegraded},
		{api.Problem{Name: "lockspace-waits", Severity: api.SeverityWarning, What: "a daemon is stopped"}, api.HealthHealthy},
		{api.Problem{Name: "other", Severity: api.SeverityError, What: "unrelated"}, api.HealthHealthy},
	} {
		st.Problems = []api.Problem{c.problem}
		if got := health(snap.CIB, Live{}, p, st); got.State != c.want {
			t.Errorf("%s: got %+v, want %s", c.problem.What, got, c.want)
		}
	}
}

func TestRemovedResourceKeepsItsAgent(t *testing.T) {
	_, _, st := explained{options: noFencing, n1: ran("old", "start", 0, 1)}.seen(t)
	if r := st.Resources[len(st.Resources)-1]; !r.Orphan || r.Agent != "ocf:test:Dummy" || r.Health != "" {
		t.Errorf("got %+v", r)
	}
}

func TestLocateLog(t *testing.T) {
	group := `<group id="g">` + plainWeb + dummy("shop", "") + `</group>`
	for _, c := range []struct {
		explained
		want string
	}{
		{explained{n1: failedAndStopped, n2: ran("web", "start", 0, 1)}, "web on n2 of [n2 n1]"},
		{explained{n1: ran("web", "stop", 0, 1), n2: ran("web", "stop", 0, 9)}, "web on n2 of []"},
		{explained{n1: ran("web", "start", 0, 1), node: "n3"}, "web on n3 of [n1]"},
		{explained{resources: `<clone id="farm">` + plainWeb + `</clone>`, n2: ran("web", "start", 0, 1), ask: "farm"}, "web on n2 of [n2]"},
		{explained{resources: group, ask: "g"}, "g is a group of 2 resources"},
		{explained{}, "no record of where it last ran"},
	} {
		snap, p, _ := c.seen(t)
		if c.ask == "" {
			c.ask = "web"
		}
		at, err := LocateLog(snap.CIB, p, c.ask, c.node)
		if got := fmt.Sprintf("%s on %s of %v %v", at.Instance, at.Node, at.Nodes, err); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
