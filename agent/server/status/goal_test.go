package status

import (
	"cmp"
	"strings"
	"testing"

	"paceline/agent/cib"
)

func TestExpectations(t *testing.T) {
	const (
		none          = " "
		stopped       = `<nvpair id="s" name="target-role" value="Stopped"/>`
		maintenance   = `<nvpair id="mm" name="maintenance-mode" value="true"/>`
		standby       = `<nvpair id="sb" name="standby" value="on"/>`
		nowhere       = `<nvpair id="y" name="symmetric-cluster" value="false"/>`
		onlyN1        = `<rsc_location id="l" rsc="web" node="n1" score="1"/>`
		banned        = `<rsc_location id="b1" rsc="web" node="n1" score="-INFINITY"/><rsc_location id="b2" rsc="web" node="n2" score="-INFINITY"/>`
		withPrimary   = `<rsc_colocation id="c" rsc="shop" with-rsc="db" with-rsc-role="Promoted" score="INFINITY"/>`
		primaryOnN1   = `<rsc_location id="l" rsc="db"><rule id="r" role="Promoted" score="-INFINITY"><expression id="e" attribute="#uname" operation="ne" value="n1"/></rule></rsc_location>`
		chain         = `<rsc_order id="o" first="web" then="shop"/><rsc_order id="o2" first="shop" then="mail"/>`
		redefinedWeb  = `<primitive id="web" class="ocf" provider="heartbeat" type="Other"/>`
		stoppedRemote = `<primitive id="far" class="ocf" provider="pacemaker" type="remote"><meta_attributes id="fm">` + stopped + `</meta_attributes></primitive>`
		roleTicket    = `<rsc_ticket id="t" rsc="db" rsc-role="Promoted" ticket="main"/>`
	)
	clone := func(meta string) string {
		return `<clone id="db"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>` + meta + `</meta_attributes>` + plainWeb + `</clone>`
	}
	timed := func(name, value string) string {
		return `<primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="m"><rule id="r" score="INFINITY">
<date_expression id="d" operation="lt" end="2099-01-01"/></rule><nvpair id="v" name="` + name + `" value="` + value + `"/></meta_attributes></primitive>`
	}
	empty, shop, db := explained{resources: none}, dummy("shop", ""), clone("")
	running, failed, primary := ran("web", "start", 0, 1), ran("web", "start", 6, 1), ran("web", "promote", 0, 1)+transient("master-web", "5")
	for name, x := range map[string]struct {
		old, next explained
		commit    Commit
		want      string
	}{
		"added":                {old: empty, want: "web"},
		"added, with no place": {old: empty, next: explained{constraints: banned}, want: "web"},
		"added for a node that does not exist": {old: empty, next: explained{
			options: nowhere, constraints: `<rsc_location id="l" rsc="web" node="typo" score="1"/>`}, want: "web"},
		"added to an opt-in cluster": {old: empty, next: explained{options: nowhere}},
		"added after one that is not opted in": {old: empty, next: explained{
			resources: plainWeb + shop, options: nowhere, constraints: onlyN1 + `<rsc_order id="o" first="shop" then="web"/>`}},
		"opted in":                             {old: explained{options: nowhere}, next: explained{options: nowhere, constraints: onlyN1}, want: "web"},
		"added and opted in on a standby node": {old: empty, next: explained{options: nowhere, constraints: onlyN1, nodes: standby}, want: "web"},
		"added as stopped":                     {old: empty, next: explained{resources: dummy("web", stopped)}},
		"added in maintenance":                 {old: empty, next: explained{options: maintenance}},
		"added without its ticket":             {old: empty, next: explained{constraints: `<rsc_ticket id="t" rsc="web" ticket="main"/>`}},
		"added after a stopped one": {old: empty, next: explained{
			resources: dummy("web", stopped) + shop, constraints: `<rsc_order id="o" first="web" then="shop"/>`}},
		"added outside its hours": {old: empty, next: explained{constraints: `<rsc_location id="l" rsc="web"><rule id="r" score="-INFINITY">
<date_expression id="d" operation="lt" end="2099-01-01"/></rule></rsc_location>`}},
		"enabled, with no place":  {old: explained{resources: dummy("web", stopped), options: nowhere}, next: explained{options: nowhere}, want: "web"},
		"beside an older failure": {old: explained{n1: failed}, next: explained{resources: plainWeb + shop, n1: failed}, want: "shop"},
		"the end of maintenance":  {old: explained{n1: failed, options: maintenance}, next: explained{resources: plainWeb, n1: failed}},
		"asked to start again":    {old: explained{n1: failed}, next: explained{n1: failed}, commit: Commit{Named: []string{"web"}}, want: "web"},
		"moved by a standby":      {old: explained{n1: running}, next: explained{n1: running, nodes: standby}, commit: Commit{Drained: "n1"}, want: "web-n1 web"},
		"standby of its last node": {
			old:  explained{n1: running, options: nowhere, constraints: onlyN1},
			next: explained{n1: running, options: nowhere, constraints: onlyN1, nodes: standby}, commit: Commit{Drained: "n1", Confirmed: true}, want: "web-n1"},
		"a new database":                      {old: empty, next: explained{resources: db + shop, constraints: withPrimary}, want: "web+promoted+writable shop"},
		"a database kept a replica":           {old: empty, next: explained{resources: clone(`<nvpair id="s" name="target-role" value="Unpromoted"/>`) + shop, constraints: withPrimary}, want: "web"},
		"a database at a standby site":        {old: empty, next: explained{resources: db + shop, constraints: withPrimary + roleTicket}, want: "web"},
		"beside a database without a primary": {old: explained{resources: db, n1: running}, next: explained{resources: db + shop, n1: running}, want: "shop"},
		"standby of a primary without a successor": {
			old: explained{resources: db, n1: primary, n2: running}, next: explained{resources: db, n1: primary, n2: running, nodes: standby},
			commit: Commit{Drained: "n1"}, want: "web-n1 web+promoted"},
		"standby of the only node that may be promoted": {
			old:  explained{resources: db, constraints: primaryOnN1, n1: primary, n2: running},
			next: explained{resources: db, constraints: primaryOnN1, n1: primary, n2: running, nodes: standby}, commit: Commit{Drained: "n1"}, want: "web-n1"},
		"redefined while its node is in standby": {
			old:  explained{options: nowhere, constraints: onlyN1, nodes: standby},
			next: explained{resources: redefinedWeb, options: nowhere, constraints: onlyN1, nodes: standby}},
		"redefined after a failure": {
			old: explained{n1: failed}, next: explained{resources: redefinedWeb, n1: failed, options: nowhere}, want: "web"},
		"added in a chain after a stopped one": {old: empty, next: explained{resources: dummy("web", stopped) + shop + dummy("mail", ""), constraints: chain}},
		"added in a chain after one with no place": {old: empty, want: "web shop mail", next: explained{
			resources: plainWeb + shop + dummy("mail", ""), constraints: chain + `<rsc_location id="l" rsc="web" node="n1" score="-INFINITY"/>
<rsc_location id="l2" rsc="web" node="n2" score="-INFINITY"/><rsc_location id="l3" rsc="web" node="n3" score="-INFINITY"/>`}},
		"added before the hours that let it run": {old: empty, next: explained{options: nowhere, constraints: `<rsc_location id="l" rsc="web"><rule id="r" score="1">
<date_expression id="d" operation="gt" start="2099-01-01"/></rule></rsc_location>`}},
		"added on a stopped remote node": {old: empty, next: explained{
			resources: plainWeb + stoppedRemote, options: nowhere, constraints: `<rsc_location id="l" rsc="web" node="far" score="1"/>`}},
		"added with no place, beside a stopped remote node": {old: empty, next: explained{resources: plainWeb + stoppedRemote, options: nowhere, constraints: banned}, want: "web"},
		"added while a rule stops it":                       {old: empty, next: explained{resources: timed("target-role", "Stopped")}},
		"added in its maintenance window":                   {old: empty, next: explained{resources: timed("maintenance", "true")}},
		"standby of a primary, confirmed": {
			old: explained{resources: db, n1: primary, n2: running}, next: explained{resources: db, n1: primary, n2: running, nodes: standby},
			commit: Commit{Drained: "n1", Confirmed: true}, want: "web-n1"},
	} {
		plan := func(c *cib.CIB) Plan { return PlanBySchedule(c, explainedAt) }
		x.old.options, x.next.options = x.old.options+noFencing, x.next.options+noFencing
		c := x.commit
		c.Old, c.Next = x.old.cib(t), x.next.cib(t)
		c.Before, c.After = plan(c.Old), plan(c.Next)
		var got []string
		for _, e := range c.Expectations(plan) {
			text := strings.TrimSuffix(e.Resource+"-"+e.Node, "-")
			if e.Promoted {
				text += "+promoted"
			}
			if e.Writable {
				text += "+writable"
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("%s: got %q, want %s", name, got, cmp.Or(x.want, "nothing"))
		}
	}
}
