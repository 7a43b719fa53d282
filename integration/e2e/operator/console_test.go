package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/browser"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

// runs presses Run in the dialog, which must show the command, and closes it after the command has succeeded.
func (w *watcher) runs(command string) {
	w.t.Helper()
	w.reads("dialog", command)
	w.presses("dialog", "Run")
	w.sees(`document.querySelector("dialog .mark.good")`)
	w.presses("dialog", "Close")
}

func (w *watcher) evaluates(script string) {
	w.t.Helper()
	_, err := browser.Eval[bool](w.Page, script+"; true")
	must(w.t, err)
}

// brokenReports exits with a message that contains markup.
const brokenReports = `primitive reports ocf:paceline:process params command=/bin/cat args="/etc/<b>reports.conf" meta migration-threshold=1 op monitor interval=1s
`

// findsCause follows a failed service from the headline to its log.
func (w *watcher) findsCause(look func(name string)) {
	w.t.Helper()
	w.reads("#head", "Outage")
	w.reads("#findings", "reports: failed on node1, node2 and node3")
	w.sees(`document.querySelector("#findings pre")?.innerText.match(/<b>reports.conf.*No such file/)`)
	look("service-down")
	w.presses("#findings", "Log of reports")
	w.reads("#log", "No such file")
	w.reads("main", "paceline resource logs reports --node")
	look("log")
}

// confirmsOff cuts the power of a node that cannot be fenced, and confirms in the overview that it is off.
func (w *watcher) confirmsOff(node string, look func(name string)) {
	w.t.Helper()
	w.c.Switch().SetRefuse(node, "the outlet is locked")
	must(w.t, w.c.Node(node).Kill())
	w.reads("#findings", "the outlet is locked")
	w.sees(`document.body.innerText.split("failover from").length === 2`)
	look("node-lost")
	w.presses("#findings", "Confirm off")
	w.sees(`document.querySelector("dialog form:invalid")`)
	look("confirm")
	w.evaluates(`document.querySelector("#attested").click()`)
	w.runs("paceline node fence --confirmed " + node)
}

// In a browser, an operator adds a service with a form, finds the cause of a failed service, and confirms that a dead node is off.
func TestConsole(t *testing.T) {
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd, o.Units = true, map[string]string{"shop.service": "[Service]\nExecStart=sleep 1000000\n"}
	c := start(t, cluster.Options{Lab: o})
	w := watch(t, c)
	fencing, _, _ := strings.Cut(shop, "primitive ip")
	must(t, c.Load(t.Context(), fencing))
	w.logsIn("ann")
	noLook := func(string) {}

	w.presses("nav", "Add")
	w.presses("main", "Add a systemd service behind a virtual IP")
	must(t, w.Type("#field-unit", "missing"))
	must(t, w.Type("#field-vip", vip))
	w.presses("main", "Show the plan")
	w.reads("#field-unit + .field-error", "the unit missing does not exist")
	w.fits("form-error")
	must(t, w.Type("#field-unit", "shop"))
	w.presses("main", "Show the plan")
	w.reads("dialog", "group shop shop-ip shop-service")
	w.reads("dialog", "start shop-service on")
	if s := await(t, c, "a status", cluster.Quiet); cluster.Find(s.Resources, "shop") != nil {
		t.Fatal("showing the plan has committed it")
	}
	w.runs("paceline service add shop --vip " + vip)
	w.presses("nav", "Overview")
	w.reads("#head", "1 of 1 service is running")
	w.reads("#resources", vip)

	_, err := c.RunInput(t.Context(), "node1", brokenReports, "configure", "load", "update", "-")
	must(t, err)
	w.findsCause(noLook)

	must(t, c.Place(t.Context(), "shop", "node3"))
	w.presses("nav", "Overview")
	w.confirmsOff("node3", noLook)
	await(t, c, "the shop to fail over", func(s *api.Status) bool {
		return slices.Contains([]string{"node1", "node2"}, cluster.Together(s, "shop-ip", "shop-service"))
	})

	w.presses("#resources", "shop")
	w.reads("main", "new virtual IP")
	must(t, w.Type("#field-vip", "10.77.0.255"))
	w.presses("main", "Show the plan")
	w.reads("#field-vip + .field-error", "not a host address")
	w.fits("service")
	must(t, w.Type("#field-vip", "10.77.0.201"))
	w.presses("main", "Show the plan")
	w.runs("paceline service set --vip=10.77.0.201 shop")
	await(t, c, "the new address", func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Where(s, "shop-service") != "" })
	w.presses("main", "Remove")
	w.sees(`document.querySelector("dialog .steps")?.innerText.match(/stop shop-service.*stop shop-ip/s)`)
	w.presses("dialog", "Run anyway")
	await(t, c, "the shop to be removed", func(s *api.Status) bool { return cluster.Find(s.Resources, "shop") == nil })
	w.hasNoFaults()
}

// everything has a resource of each kind that has a table: with shop, 20 instances.
const everything = `primitive pg ocf:paceline:postgres params datadir=/var/lib/postgresql/data ip=10.77.0.202 cidr_netmask=24 \
	op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted utilization memory=4096
clone db pg meta promotable=true notify=true
primitive httpd ocf:paceline:process params command=python3 args="-m http.server 80" op monitor interval=10s utilization memory=512
primitive member ocf:paceline:member params balancer=front op monitor interval=10s
group backend httpd member
clone farm backend meta interleave=true
primitive front ocf:paceline:balancer params ip=10.77.0.201 ports=80 op monitor interval=10s
primitive names ocf:paceline:dns params zone=ha.example.com records="www=httpd shop=ip" op monitor interval=10s
clone dns names
primitive nightly ocf:paceline:job params schedule="02:30" command="echo backup complete"
primitive mailer ocf:paceline:process params command=sleep args=1000001 op monitor interval=10s
primitive indexer ocf:paceline:process params command=sleep args=1000002 op monitor interval=10s
primitive importer ocf:paceline:process params command=sleep args=1000003 meta target-role=Stopped
order farm-first Optional: farm front
order db-first Mandatory: db:promote shop:start
colocation shop-with-db inf: shop db:Promoted
colocation nightly-with-db inf: nightly db:Promoted
order mail-later Optional: shop mailer
order mail-after-db Optional: db mailer
alert ops /bin/true to ops@example.com
`

// Every page of a cluster with a database, a balancer, DNS, a job and an alert fits and is accessible, and its buttons work.
func TestConsoleWithDatabase(t *testing.T) {
	suite.Need(t, "console")
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) == 0 {
		t.Fatal("needs the package postgresql")
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	run := func(args ...string) {
		t.Helper()
		_, err := c.Run(t.Context(), "node1", args...)
		must(t, err)
	}
	for _, n := range c.Nodes() {
		must(t, os.MkdirAll(n.Disk("/var/log/postgresql"), 0o755))
		run("node", "utilization", n.Name, "set", "memory", "16384")
	}
	must(t, c.Load(t.Context(), shop+everything))
	replicated := func(s *api.Status) bool {
		return len(s.Data) == 1 && s.Data[0].Copies == 3 && cluster.Quiet(s) && s.Health.State == api.HealthHealthy
	}
	await(t, c, "a primary", func(s *api.Status) bool { return len(labtest.Promoted(s, "db")) == 1 })
	primary := labtest.Promoted(await(t, c, "three copies", replicated), "db")[0]
	w := watch(t, c)
	w.logsIn("ann")
	w.reads("#head", "Healthy")
	w.reads("#nodes", "memory 4608/16384")
	w.fits("healthy")

	next := map[string]string{"node1": "node3", "node2": "node3", "node3": "node2"}[primary]
	await(t, c, next+" to be eligible for promotion", func(*api.Status) bool {
		out, err := c.Run(t.Context(), next, "node", "status-attr", next, "show", "master-pg")
		return err == nil && !strings.Contains(out, "-INFINITY")
	})
	w.presses(fmt.Sprintf(`#more tr[data-key="db %s"]`, next), "Switch over")
	w.reads("dialog", "promote pg")
	w.fits("switchover")
	w.runs("paceline resource move db " + next)
	await(t, c, next+" to be the primary", func(s *api.Status) bool {
		return replicated(s) && slices.Equal(labtest.Promoted(s, "db"), []string{next})
	})

	w.presses("#more", "Test")
	w.runs("paceline alert test ops")
	w.presses("#more", "Run now")
	w.runs("paceline job run nightly")
	w.presses("#more", "nightly")
	w.sees(`document.querySelector("[data-key=Runs] .mark.good")`)
	w.fits("job")
	w.presses("main", "Log of run 1")
	w.reads("#log", "backup complete")

	w.presses("nav", "Fencing")
	w.presses("main", "Test fencing")
	w.runs("paceline fence test node1")
	w.reads("main", "passed")
	w.fits("fencing")
	w.presses("nav", "Dependencies")
	w.sees(`document.querySelector("main").textContent.includes("shop starts after and runs with db")`)
	w.fits("graph")
	w.presses("nav", "Doctor")
	w.reads("main", "paceline fence test node2")
	w.fits("doctor")
	w.presses("nav", "Add")
	w.presses("main", "Fence nodes through their BMCs, with Redfish")
	w.sees(`document.querySelector("#field-insecure")`)
	w.fits("form")

	w.presses("nav", "Overview")
	_, err := c.RunInput(t.Context(), "node1", brokenReports, "configure", "load", "update", "-")
	must(t, err)
	w.findsCause(w.fits)
	w.presses("nav", "Overview")
	w.confirmsOff(next, w.fits)
	await(t, c, "another primary", func(s *api.Status) bool { at := labtest.Promoted(s, "db"); return len(at) == 1 && at[0] != next })
	w.hasNoFaults()
}
