// Package admin adds replicated databases to status, doctor, explain, metrics and commands. It reads node attributes (cluster.Copy,
// cluster.Setup), which the agent of any promotable clone may set.
package admin

import (
	"time"

	"paceline/agent/api"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// Extension covers the agent postgres.
var Extension = extension.Extension{
	Reserved:         []string{"accept-loss", "begin-anew", "nosync"},
	ReservedPrefixes: []string{cluster.CopyOf, cluster.RecloneOf, cluster.ArchiveOf, "wal-end-"},
	Report:           report,
	Problems:         problems,
	Checks:           []extension.Check{{Name: "configuration", Run: checkSettings}},
	Explain:          explain,
	Sections:         []extension.Section{{Title: "Data", Before: "Names", TerminalOnly: true, Lines: lines}},
	Metrics:          metrics, MetricsBefore: "alert_waiting",
	Commands: []extension.Command{recloneCommand},
}

func lines(st *api.Status) (out []extension.Line) {
	for _, d := range st.Data {
		out = append(out, extension.Line{Text: d.Text(), Warning: d.WritesWait || d.Copies == 1})
	}
	return out
}

func explain(st *api.Status, selected func(string) bool) (out []string) {
	for _, d := range st.Data {
		if selected(d.Resource) {
			out = append(out, "Replication: "+d.Text()+".")
		}
	}
	return out
}

var metrics = []extension.Metric{
	{Name: "data_copies", Labels: []string{"resource"},
		Help: "Number of nodes that have every acknowledged write of a replicated service.",
		Collect: func(st *api.Status, emit extension.Emit) {
			for _, d := range st.Data {
				emit(float64(d.Copies), d.Resource)
			}
		}},
	{Name: "data_writes_wait", Labels: []string{"resource"},
		Help: "Whether writes are blocked until a replica returns.",
		Collect: func(st *api.Status, emit extension.Emit) {
			for _, d := range st.Data {
				emit(extension.Bool(d.WritesWait), d.Resource)
			}
		}},
	perCopy("data_lag_seconds", "Replication lag of each node.", func(c api.DataCopy) float64 { return time.Duration(c.Lag).Seconds() }),
	perCopy("data_stopped", "Whether replication to a replica has stopped.", func(c api.DataCopy) float64 { return extension.Bool(c.State == "stopped") }),
	perCopy("data_pending_restart", "Number of settings that take effect at the next restart.", func(c api.DataCopy) float64 { return float64(len(c.PendingRestart)) }),
}

// perCopy makes a metric with a series for each node of a replicated service.
func perCopy(name, help string, value func(api.DataCopy) float64) extension.Metric {
	return extension.Metric{Name: name, Help: help, Labels: []string{"resource", "node"}, Collect: func(st *api.Status, emit extension.Emit) {
		for _, d := range st.Data {
			for _, c := range d.Nodes {
				emit(value(c), d.Resource, c.Node)
			}
		}
	}}
}
