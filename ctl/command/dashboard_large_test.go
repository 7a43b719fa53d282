package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/server/apitest"
	"paceline/integration/testrun/suite"
)

// crowd configures resources that run evenly spread over the nodes. Two in ten depend on another, and the last is a fence device.
func crowd(c *apitest.Cluster, resources int) {
	conf := c.Snap.CIB.Configuration
	for i := range resources {
		id := fmt.Sprintf("app%04d", i)
		conf.Resources = append(conf.Resources, &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "systemd", Type: id}})
		if i%10 == 1 || i%10 == 2 {
			conf.Constraints = append(conf.Constraints, &cib.Constraint{Order: &cib.Order{ID: id + "-later", First: fmt.Sprintf("app%04d", i-i%10), Then: id}})
		}
	}
	conf.Resources[resources-1].Agent = cib.Agent{Class: "stonith", Type: "fence_ipmilan"}
	c.Change(cib.Change{Configure: &cib.Configure{Configuration: conf}})
	for i, r := range conf.Resources {
		node := c.Snap.CIB.Status.Nodes[i%len(conf.Nodes)]
		node.Resources = append(node.Resources, &cib.ResourceHistory{ID: r.ID, Agent: r.Agent, Ops: []*cib.OpRecord{{
			ID: r.ID + "_last_0", Operation: "start", IntervalMS: "0", CallID: "5", RC: "0", OpStatus: "0", TransitionKey: "1:1:0:u",
		}}})
	}
}

// With 1,000 resources on 100 nodes, the pages fit, are accessible, show an outage first, and can be searched.
func TestDashboardOfALargeCluster(t *testing.T) {
	suite.Need(t, "console")
	p := openBrowser(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	sees := func(condition string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(p.Await(ctx, condition))
	}
	fits := func(name string) {
		t.Helper()
		for _, width := range []int64{390, 1440} {
			must(p.SetViewport(width, 900, false))
			findings, err := p.Overflow()
			must(err)
			if axe, err := os.ReadFile(suite.Tools + "/axe.min.js"); err == nil {
				barriers, err := p.AccessibilityViolations(string(axe))
				must(err)
				findings = append(findings, barriers...)
			}
			if len(findings) > 0 {
				t.Errorf("%s, %d wide: %q", name, width, findings)
			}
			if dir := os.Getenv("PACELINE_SHOTS"); dir != "" {
				must(p.Screenshot(filepath.Join(dir, fmt.Sprintf("large-%s-%d.png", name, width)), true))
			}
		}
	}
	var nodes []string
	for i := range 100 {
		nodes = append(nodes, fmt.Sprintf("node%03d", i))
	}
	c, socket := serveFake(t, nodes...)
	c.Do(func(c *apitest.Cluster) { crowd(c, 1000) })
	link := dashboardOf(t, socket)
	base, _, _ := strings.Cut(link, "/open")
	must(p.Go(link))
	sees(`document.querySelector("#head")?.innerText.includes("Healthy") && document.querySelector("#resources tbody tr")`)
	fits("healthy")
	c.Do(func(c *apitest.Cluster) { c.Lose("node070") })
	sees(`document.querySelector("#head").innerText.includes("Outage") && document.querySelector("#resources tbody th").innerText.includes("app0070")`)
	fits("failure")
	must(p.Go(base + "/resources"))
	must(p.Type("#q", "app077"))
	sees(`document.querySelectorAll("#results tbody tr").length === 10 && document.querySelector("#results").innerText.includes("app0779")`)
	fits("search")
	must(p.Go(base + "/graph"))
	fits("graph")
	if faults := p.Faults(); len(faults) > 0 {
		t.Errorf("policy violations or script errors: %q", faults)
	}
}
