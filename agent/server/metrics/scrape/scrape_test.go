package scrape

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"paceline/agent/api"
	"paceline/agent/server/metrics"
	"paceline/resources/cluster"
)

func facts(status bool) *metrics.Facts {
	f := &metrics.Facts{
		Node: "a", Cluster: `c "d"`, Version: "1", Coordinator: "a", Term: 7, Members: map[string]int{"alive": 2},
		Links:   []api.Link{{Node: "b", Link: 1, State: api.LinkUp, RoundTrip: api.Duration(time.Millisecond)}, {Node: "b", Link: 2, State: api.LinkDown}},
		Timings: []metrics.Timing{{Agent: "systemd:web", Operation: "start", Count: 2, Total: time.Second}},
		Samples: []cluster.Sample{
			{Name: "dns_answers_total", Labels: []string{"names", "records"}, Value: 5}, {Name: "dns_answers_total", Labels: []string{"names", "nodata"}},
		},
	}
	if status {
		f.Status = &api.Status{
			Health: api.ServiceHealth{State: api.HealthOutage}, Failures: []api.Failure{{Resource: "<script>", Node: "a", Count: "3"}},
			Nodes: []api.Node{{Name: "a", State: api.NodeOnline}, {Name: "b", State: api.NodeUnclean}},
			Resources: []api.Resource{{ID: "g", Kind: "group", Health: api.HealthOutage, Children: []api.Resource{
				{ID: "<script>", Kind: "primitive", Instances: []api.Instance{{Node: "a", Role: "Started"}, {Node: "a", Role: "Started"}}}, {ID: "off\xff\n", Kind: "primitive", Role: "Stopped", Failed: true, Blocked: "it failed to stop"},
			}}},
			Fencing:   api.Fencing{Last: []api.FenceEvent{{Target: "b", OK: true, Completed: time.Unix(9, 0)}, {Target: "b", OK: true, Completed: time.Unix(5, 0)}}, Tested: []api.FenceTest{{Node: "b", OK: true, When: time.Unix(3, 0)}}},
			Balancers: []api.Balancer{{ID: "x", Members: []api.PoolMember{{Node: "a", State: api.PoolServes, Connections: 4}}}}, Tickets: []api.Ticket{{ID: "t", Granted: true}},
			Sites:    &api.Sites{Members: []api.SiteMember{{Name: "west"}}, Tickets: []api.SiteTicket{{Name: "t", Holder: "west"}}},
			Data:     []api.Data{{Resource: "db", Copies: 2, Nodes: []api.DataCopy{{Node: "b", State: "sync", Lag: api.Duration(time.Minute)}}}},
			Edges:    []api.Edge{{Site: "west", Weight: 50, Behind: 2}},
			Zones:    []api.Zone{{Resource: "z", Zone: "example.com", Nodes: []string{"a"}, Names: []api.ZoneName{{Name: "www.example.com"}}}},
			Jobs:     []api.Job{{ID: "j", Last: &api.JobRun{Outcome: api.RunDone}, Success: &api.JobRun{Outcome: api.RunDone, Began: time.Unix(7, 0)}}},
			Alerts:   []api.AlertReceiver{{Alert: "w", Waiting: 3, Failure: "no", Delivered: time.Unix(8, 0)}},
			Problems: []api.Problem{{Name: "store", Severity: api.SeverityError, What: "one"}, {Name: "store", Severity: api.SeverityError, What: "two"}},
		}
	}
	return f
}

// Names and kinds follow Prometheus's conventions, every metric of the table is there, and none twice.
func TestMetrics(t *testing.T) {
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(collector{facts(true)})
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("%v, %v", problems, err)
	}
	there := map[string]bool{}
	for _, f := range families {
		there[f.GetName()] = true
	}
	page, err := os.ReadFile("../../../../docs/reference/metrics.md") // TestMetricsAreDocumented keeps it current
	rows := regexp.MustCompile("(?m)^\\| `(paceline_\\w+)` ").FindAllStringSubmatch(string(page), -1)
	if len(rows) == 0 {
		t.Fatalf("the manual lists no metrics: %v", err)
	}
	for _, row := range rows {
		if !there[row[1]] {
			t.Errorf("%s is in the manual, but is not exported", row[1])
		}
	}
}

// Who does not coordinate tells nothing of the cluster; who knows nothing says so.
func TestScrape(t *testing.T) {
	var now *metrics.Facts
	h := Handler(func(context.Context) (*metrics.Facts, error) {
		if now == nil {
			return nil, errors.New("belongs to no cluster")
		}
		return now, nil
	}, slog.New(slog.DiscardHandler))
	ask := func() (int, string) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		return w.Code, w.Body.String()
	}
	if code, text := ask(); code != http.StatusServiceUnavailable || !strings.Contains(text, "no cluster") {
		t.Errorf("%d %s", code, text)
	}
	now = facts(true)
	_, text := ask()
	for _, want := range []string{
		`paceline_resource_active{cluster="c \"d\"",node="a",resource="<script>",role="Started"} 1`, `paceline_coordinator_term{cluster="c \"d\""} 7`,
		`paceline_fencing_last_timestamp_seconds{cluster="c \"d\"",node="b",result="ok"} 9`, "process_resident_memory_bytes",
		`paceline_data_lag_seconds{cluster="c \"d\"",node="b",resource="db"} 60`, "go_goroutines",
		`paceline_dns_answers_total{answer="records",cluster="c \"d\"",node="a",resource="names"} 5`,
	} {
		if !strings.Contains(text, want+"\n") && !strings.Contains(text, want+" ") {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	now = facts(false)
	if _, text := ask(); strings.Contains(text, "paceline_protected") || !strings.Contains(text, "paceline_member_coordinates") {
		t.Errorf("a node that does not coordinate says\n%s", text)
	}
}

func TestServeEndsWithItsContext(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // nothing is looked up
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- Serve(ctx, l, http.NotFoundHandler()) }()
	resp, err := http.Get("http://" + l.Addr().String() + "/v1/status") //nolint:noctx // it is here
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusNotFound { //nolint:errcheck // it is only shown
		t.Errorf("more than figures is served: %d %s", resp.StatusCode, text)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
