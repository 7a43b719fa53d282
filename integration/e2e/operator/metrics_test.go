package operator

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/prometheus"
)

const (
	rulesFile     = "../../../agent/pacelined/install/paceline.rules.yml"
	dashboardFile = "../../../agent/pacelined/install/paceline.dashboard.json"
	metricsPage   = "../../../docs/reference/metrics.md"
)

// The manual lists exactly the shipped alert rules, with their severities.
func TestAlertRulesAreDocumented(t *testing.T) {
	list := func(file, pattern string) (rules []string) {
		text, err := os.ReadFile(file)
		must(t, err)
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			rules = append(rules, m[1]+" "+m[2])
		}
		return rules
	}
	shipped := list(rulesFile, `(?s)- alert: (\w+).*?\{severity: (\w+)`)
	documented := list(metricsPage, "(?m)^\\| `(Paceline\\w+)` \\| (\\w+) ")
	if len(shipped) == 0 || !slices.Equal(documented, shipped) {
		t.Errorf("%s lists\n%q\nand the rule file has\n%q", metricsPage, documented, shipped)
	}
}

// What is shipped for Prometheus and Grafana is made of figures that there are, and Prometheus understands it.
func TestShippedRulesAndDashboard(t *testing.T) {
	rules, err := os.ReadFile(rulesFile)
	must(t, err)
	dashboard, err := os.ReadFile(dashboardFile)
	must(t, err)
	page, err := os.ReadFile(metricsPage) // TestMetricsAreDocumented keeps it current
	must(t, err)
	for _, name := range regexp.MustCompile(`\bpaceline_[a-z_]+`).FindAllString(string(rules)+string(dashboard), -1) {
		if !strings.Contains(string(page), "\n| `"+name+"` |") {
			t.Errorf("there is no figure %s", name)
		}
	}
	var shown struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	must(t, json.Unmarshal(dashboard, &shown))
	text := "groups:\n- name: dashboard\n  rules:\n"
	for i, p := range shown.Panels {
		for k, x := range p.Targets {
			text += fmt.Sprintf("  - record: panel_%d_%d\n    expr: %q\n", i, k, x.Expr)
		}
	}
	file := filepath.Join(t.TempDir(), "dashboard.yml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	promtool(t, "check", "rules", rulesFile, file)
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("needs promtool (Debian: apt-get install prometheus)")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// calm are the figures of a cluster of three nodes at rest, of which n1 coordinates.
func calm() map[string]string {
	out := map[string]string{
		`paceline_coordinator_term{cluster="c",instance="n1"}`: "3", `paceline_protected{cluster="c",instance="n1"}`: "1",
		`paceline_quorum{cluster="c",instance="n1"}`: "1", `paceline_votes_spare{cluster="c",instance="n1"}`: "1", `paceline_voters{cluster="c",instance="n1"}`: "3",
		`paceline_maintenance{cluster="c",instance="n1"}`: "0", `paceline_resources_failed{cluster="c",instance="n1"}`: "0",
		`paceline_resources_blocked{cluster="c",instance="n1"}`: "0", `paceline_fencings_blocked{cluster="c",instance="n1"}`: "0",
		`paceline_balancer_members{cluster="c",instance="n1",balancer="b",state="serves"}`:                     "2",
		`paceline_service_health{cluster="c",instance="n1",resource="db",state="degraded"}`:                    "1",
		`paceline_alert_failing{cluster="c",instance="n1",alert="a",recipient="r"}`:                            "0",
		`paceline_problem{cluster="c",instance="n1",name="leftover-constraint",severity="warning",object="x"}`: "1",
	}
	nodes := []string{"n1", "n2", "n3"}
	for _, n := range nodes {
		out[of("member_has_coordinator", n)] = "1"
		out[of("member_store_ok", n)] = "1"
		out[of("member_info", n, "version", "1")] = "1"
		out[fmt.Sprintf(`paceline_node_state{cluster="c",instance="n1",node=%q,state="online"}`, n)] = "1"
		out[fmt.Sprintf(`paceline_node_state{cluster="c",instance="n1",node=%q,state="unclean"}`, n)] = "0"
		for _, peer := range nodes {
			if peer != n {
				out[of("member_link_up", n, "peer", peer, "link", "0")] = "1"
				out[of("member_link_up", n, "peer", peer, "link", "1")] = "1"
			}
		}
	}
	return out
}

// of names a series of a node.
func of(figure, node string, labels ...string) string {
	text := fmt.Sprintf(`paceline_%s{cluster="c",instance=%q,node=%q`, figure, node, node)
	for i := 0; i < len(labels); i += 2 {
		text += fmt.Sprintf(",%s=%q", labels[i], labels[i+1])
	}
	return text + "}"
}

// Each alert rule that is shipped fires when what it watches breaks, and it alone; none does at rest.
func TestAlertRules(t *testing.T) {
	const cluster = `{cluster="c",instance="n1"}`
	stories := map[string]struct {
		after  int // minutes
		breaks map[string]string
	}{
		"":                      {60, nil},
		"PacelineUnheard":       {5, map[string]string{"paceline_coordinator_term" + cluster: "3 stale _"}}, // and nothing after the first minute
		"PacelineNoCoordinator": {3, map[string]string{of("member_has_coordinator", "n1"): "0", of("member_has_coordinator", "n2"): "0", of("member_has_coordinator", "n3"): "0"}},
		"PacelineNodeLost":      {3, map[string]string{`paceline_node_state{cluster="c",instance="n1",node="n2",state="unclean"}`: "1"}},
		"PacelineNodeFenced":    {50, map[string]string{`paceline_fencing_last_timestamp_seconds{cluster="c",instance="n1",node="n2",result="ok"}`: "60"}},
		"PacelineNodeAlone":     {3, map[string]string{of("member_has_coordinator", "n3"): "0"}},

		"PacelineOutage":          {3, map[string]string{`paceline_service_health{cluster="c",instance="n1",resource="web",state="outage"}`: "1"}},
		"PacelineRecoveryBlocked": {3, map[string]string{"paceline_fencings_blocked" + cluster: "1"}},
		"PacelineNotProtected":    {7, map[string]string{"paceline_protected" + cluster: "0"}},
		"PacelineQuorumAtRisk":    {12, map[string]string{"paceline_votes_spare" + cluster: "0"}},
		"PacelineResourceFailed":  {3, map[string]string{"paceline_resources_failed" + cluster: "2"}},
		"PacelineResourceBlocked": {3, map[string]string{"paceline_resources_blocked" + cluster: "1"}},
		"PacelineBalancerEmpty":   {3, map[string]string{`paceline_balancer_members{cluster="c",instance="n1",balancer="b",state="serves"}`: "0"}},
		"PacelineProblem":         {7, map[string]string{`paceline_problem{cluster="c",instance="n1",name="job-overdue",severity="error",object="j"}`: "1"}},

		"PacelineWritesWait":     {3, map[string]string{`paceline_data_writes_wait{cluster="c",instance="n1",resource="db"}`: "1"}},
		"PacelineSingleCopy":     {7, map[string]string{`paceline_data_copies{cluster="c",instance="n1",resource="db"}`: "1"}},
		"PacelineReplicaLag":     {7, map[string]string{`paceline_data_lag_seconds{cluster="c",instance="n1",resource="db",node="n2"}`: "80"}},
		"PacelineReplicaStopped": {7, map[string]string{`paceline_data_stopped{cluster="c",instance="n1",resource="db",node="n2"}`: "1"}},

		"PacelineArchiveIncomplete":    {7, map[string]string{`paceline_problem{cluster="c",instance="n1",name="data-archive",severity="warning",object="db"}`: "1"}},
		"PacelineLinkDown":             {4, map[string]string{of("member_link_up", "n1", "peer", "n2", "link", "1"): "0"}},
		"PacelineStoreBroken":          {3, map[string]string{of("member_store_ok", "n2"): "0"}},
		"PacelineAlertsUndelivered":    {20, map[string]string{`paceline_alert_failing{cluster="c",instance="n1",alert="a",recipient="r"}`: "1"}},
		"PacelineMaintenanceForgotten": {13 * 60, map[string]string{"paceline_maintenance" + cluster: "1"}},
		"PacelineVersionsDiffer":       {25 * 60, map[string]string{of("member_info", "n2", "version", "1"): "_", of("member_info", "n2", "version", "2"): "1"}},
	}
	rules, err := os.ReadFile(rulesFile)
	must(t, err)
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if _, told := stories[m[1]]; !told {
			t.Errorf("no story breaks what %s watches", m[1])
		}
	}
	path, err := filepath.Abs(rulesFile)
	must(t, err)
	// What is recorded goes first: otherwise a step finds the figures of the step before, which are too old where steps are long.
	head := "rule_files: [" + strconv.Quote(path) + "]\ngroup_eval_order: [paceline-cluster, paceline-alerts]\nevaluation_interval: %dm\ntests:\n"
	quick, slow := fmt.Sprintf(head, 1), fmt.Sprintf(head, 30) // what is to hold for hours is looked at now and then
	for _, name := range slices.Sorted(maps.Keys(stories)) {
		s := stories[name]
		text := ""
		figures := calm()
		maps.Copy(figures, s.breaks)
		text += "- interval: 1m\n  input_series:\n"
		for _, series := range slices.Sorted(maps.Keys(figures)) {
			text += fmt.Sprintf("  - {series: '%s', values: '%sx%d'}\n", series, figures[series], s.after+1)
		}
		text += fmt.Sprintf("  promql_expr_test:\n  - expr: count by (alertname) (ALERTS{alertstate=\"firing\"})\n    eval_time: %dm\n", s.after)
		if name != "" {
			text += fmt.Sprintf("    exp_samples: [{labels: '{alertname=%q}', value: 1}]\n", name)
		}
		if s.after > 60 {
			slow += text
		} else {
			quick += text
		}
	}
	for name, text := range map[string]string{"quick": quick, "slow": slow} {
		file := filepath.Join(t.TempDir(), name+".yml")
		must(t, os.WriteFile(file, []byte(text), 0o600))
		promtool(t, "test", "rules", file)
	}
}

// asked asks Prometheus for an expression, at each second of a span.
func asked(t *testing.T, p *prometheus.Server, expr string, from, to time.Time) []prometheus.Series {
	t.Helper()
	all, err := p.Range(t.Context(), expr, from, to, time.Second)
	must(t, err)
	return all
}

// A real Prometheus scrapes three nodes while the coordinator loses its power: the cluster's own figures go on without a gap and are there once, and
// an alert tells of the lost node, which did not fire before.
func TestPrometheus(t *testing.T) {
	if err := prometheus.Missing(); err != nil {
		t.Skip(err)
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	for _, n := range c.Nodes() {
		file := n.Disk("/etc/paceline/paceline.json")
		text, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(file, []byte(strings.Replace(string(text), "{", `{"metrics": ":7948",`, 1)), 0o644))
		restartDaemon(t, c, n.Name)
		await(t, c, n.Name+" to be back", func(s *api.Status) bool { return cluster.Online(s, "node1", "node2", "node3") })
	}
	must(t, c.Load(t.Context(), shop))
	await(t, c, "the shop to open", open)
	p, err := prometheus.Start(t.Context(), c.Lab, hasty(), time.Second)
	must(t, err)
	const firing = `count by (alertname) (ALERTS{alertstate="firing"})`
	await(t, c, "Prometheus to have figures", func(*api.Status) bool {
		return len(asked(t, p, "cluster:paceline_protected:newest", time.Now(), time.Now())) == 1
	})
	begin := time.Now().Add(time.Second)
	time.Sleep(10 * time.Second) // at rest
	if got := asked(t, p, firing, begin, time.Now()); len(got) != 0 {
		t.Errorf("alerts fire at rest: %v", got)
	}
	s := await(t, c, "the shop to be open", open)
	must(t, c.Node(s.Coordinator).Kill())
	await(t, c, "an alert of the lost node", func(*api.Status) bool {
		return len(asked(t, p, `ALERTS{alertname="PacelineNodeLost",alertstate="firing",node="`+s.Coordinator+`"}`, time.Now(), time.Now())) == 1
	})
	await(t, c, "the shop to open elsewhere", open)
	end := time.Now().Add(-time.Second)
	for _, expr := range []string{"cluster:paceline_protected:newest", "cluster:paceline_quorum:newest", `count by (cluster) (cluster:paceline_node_state:newest == 1)`} {
		got := asked(t, p, expr, begin, end)
		if len(got) != 1 {
			t.Errorf("%s: %d series, want 1: %v", expr, len(got), got)
		}
		for _, x := range got {
			for at := begin.Unix(); at <= end.Unix(); at++ {
				if v, there := x.Values[at]; !there || strings.HasPrefix(expr, "count") && v != 3 {
					t.Errorf("%s after %d s: %v", expr, at-begin.Unix(), v)
				}
			}
		}
	}
	// The fencing device is left out: it is started elsewhere before its node is fenced, which it may be needed for.
	for _, x := range asked(t, p, `count by (resource) (cluster:paceline_resource_active:newest{resource!="power"} == 1)`, begin, end) {
		for at, v := range x.Values {
			if v != 1 {
				t.Errorf("%s is active %v times after %d s", x.Labels["resource"], v, at-begin.Unix())
			}
		}
	}
}
