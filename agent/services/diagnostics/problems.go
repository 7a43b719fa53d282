package diagnostics

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/sys/beat"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

const (
	// reportInterval is how often a node reports its problems to the coordinator.
	reportInterval = 2 * time.Second
	// reportTTL is how long a report stays valid: a few intervals.
	reportTTL      = 7 * time.Second
	reportBytesMax = 64 << 10
)

// reportCall is repeated while a node has problems.
var reportCall = nodeapi.Call[[]api.Problem, nodeapi.None]{Method: "POST", Path: "/node/v1/trouble", Max: reportBytesMax, Often: true}

// Collector holds the problems that other nodes report. The coordinator's status must include what only a node itself can detect, such as a
// full disk or packets of a foreign cluster.
type Collector struct {
	self    string
	mu      sync.Mutex
	reports map[string]problemReport
}

type problemReport struct {
	at       time.Time
	problems []api.Problem
}

// NewCollector registers a collector at s. It calls changed after each report.
func NewCollector(self string, s *nodeapi.Server, changed func()) *Collector {
	t := &Collector{self: self, reports: map[string]problemReport{}}
	reportCall.Handle(s, func(_ context.Context, from peer.Identity, problems []api.Problem) (nodeapi.None, error) {
		t.record(from.Node, problems, time.Now())
		changed()
		return nodeapi.None{}, nil
	})
	return t
}

func (t *Collector) record(node string, problems []api.Problem, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if node != t.self { // this node may have been elected after it chose the recipient
		t.reports[node] = problemReport{now, problems}
	}
}

// Problems lists the recently reported problems, ordered by node.
func (t *Collector) Problems(now time.Time) []api.Problem {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.reports, func(_ string, r problemReport) bool { return now.Sub(r.at) > reportTTL })
	var out []api.Problem
	for _, node := range lists.SortedKeys(t.reports) {
		out = append(out, t.reports[node].problems...)
	}
	return out
}

// ReportProblems sends the result of find to the coordinator periodically, until ctx ends.
func ReportProblems(ctx context.Context, self string, c nodeapi.Cluster, find func() []api.Problem, log *slog.Logger) {
	for clock.Wait(ctx, beat.Tick(reportInterval)) {
		problems := find()
		if name, err := c.Coordinator(); len(problems) == 0 || err != nil || name == self {
			continue
		}
		if _, err := reportCall.Ask(ctx, c, problems); err != nil {
			log.Debug("cannot report this node's problems to the coordinator", "err", err)
		}
	}
}
