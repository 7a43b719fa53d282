package metrics

import (
	flags "flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

const metricsPage = "../../../docs/reference/metrics.md"

var updateMetrics = flags.Bool("update-metrics", false, "regenerate the metric tables of docs/reference/metrics.md")

func metricTable(kind string, list []metric, labels ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s metric | Labels | Description |\n| --- | --- | --- |\n", kind)
	for _, m := range list {
		fmt.Fprintf(&b, "| `paceline_%s` | %s | %s |\n", m.name, strings.Join(slices.Concat(labels, m.labels), ", "), m.help)
	}
	return b.String()
}

// The metric tables in the manual match the code. `make docs` regenerates them.
func TestMetricsAreDocumented(t *testing.T) {
	text, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- metrics -->\n", "<!-- end of the metrics -->\n"
	before, rest, found := strings.Cut(string(text), begin)
	old, after, closed := strings.Cut(rest, end)
	tables := metricTable("Cluster", clusterMetrics(), "cluster") + "\n" + metricTable("Node", nodeMetrics(), "cluster", "node")
	switch {
	case !found || !closed:
		t.Errorf("%s has no markers for the metric tables", metricsPage)
	case old == tables:
	case !*updateMetrics:
		t.Errorf("the metrics in %s are out of date: run `make docs`", metricsPage)
	default:
		if err := os.WriteFile(metricsPage, []byte(before+begin+tables+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
