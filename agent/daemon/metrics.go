package daemon

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/metrics"
	"paceline/agent/server/metrics/scrape"
	"paceline/resources/builtin/extensions"
	"paceline/resources/host/clock"
)

// facts collects the input of a scrape. Only the coordinator computes a status for it.
func (d *Daemon) facts(ctx context.Context) (*metrics.Facts, error) {
	n := d.current()
	if n == nil {
		return nil, api.ErrUnconfigured
	}
	name, here := n.leadership.Coordinator()
	v := n.leadership.Verdict()
	f := &metrics.Facts{
		Node: n.file.Node, Cluster: n.file.Cluster, Version: d.opt.Version, Coordinator: name, Term: n.leadership.Term(), Revision: n.store.Snapshot().Revision,
		Quorum: api.Quorum{Quorate: v.Quorate, Votes: v.Votes, Total: v.Total, Needed: v.Needed}, Members: map[string]int{}, Links: n.linkStates(),
		Problems: n.problems(), CutOff: n.CutOff(), StoreBroken: n.store.Health() != nil, Past: metrics.Tally(n.leadership.Tally()),
	}
	for _, t := range n.exec.Timings() {
		f.Timings = append(f.Timings, metrics.Timing(t))
	}
	for _, m := range n.View().Members {
		f.Members[string(m.Status)]++
	}
	for _, x := range extensions.All {
		for _, m := range x.NodeMetrics {
			samples, err := n.sample(m.Name)
			if err != nil {
				n.log.Warn("metric collection failed", "metric", m.Name, "err", err)
			}
			f.Samples = append(f.Samples, samples...)
		}
	}
	if !here {
		return f, nil
	}
	var err error
	f.Status, err = d.server.Status(ctx)
	return f, err
}

// metricsRetry spaces attempts to listen: at boot the machine may not have the address yet.
const metricsRetry = 5 * time.Second

// serveMetrics serves Prometheus on a separate address, if one is configured. A failure is not fatal.
func (n *node) serveMetrics() {
	address := cmp.Or(n.d.opt.Metrics, n.file.Metrics)
	if address == "" {
		return
	}
	for {
		l, err := new(net.ListenConfig).Listen(n.ctx, "tcp", address)
		if err == nil {
			n.unscraped.Store(nil)
			err = scrape.Serve(n.ctx, l, scrape.Handler(n.d.facts, n.log))
		}
		if n.ctx.Err() != nil {
			return
		}
		if n.unscraped.Swap(&err) == nil {
			n.log.Error("cannot serve metrics to Prometheus", "address", address, "err", err)
		}
		if !clock.Sleep(n.ctx, metricsRetry) {
			return
		}
	}
}

func (n *node) metricsProblems() []api.Problem {
	err := n.unscraped.Load()
	if err == nil {
		return nil
	}
	return []api.Problem{n.problem("metrics", api.SeverityWarning,
		fmt.Sprintf("Prometheus cannot scrape the metrics of %s: %v", n.file.Node, *err),
		"see \"metrics\" in "+n.d.opt.filePath())}
}
