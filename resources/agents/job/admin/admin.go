// Package admin adds scheduled jobs to status, checks, metrics and commands. The coordinator schedules runs and keeps their history.
package admin

import (
	"strings"

	"paceline/agent/api"
	"paceline/resources/agents/job/schedule"
	"paceline/resources/extension"
)

// Extension covers the agent job.
var Extension = extension.Extension{
	Verify:   verify,
	Sections: []extension.Section{{Title: "Jobs", Lines: lines}},
	Metrics:  metrics, MetricsBefore: "alert_waiting",
	Commands: []extension.Command{jobListCommand, jobRunCommand, jobHistoryCommand, jobLogCommand},
}

func verify(_ extension.Config, p extension.Primitive) []api.Problem {
	if p.Agent != extension.Builtin("job") || p.Params["schedule"] == "" {
		return nil // a missing parameter is reported from the meta-data
	}
	if _, err := schedule.Read(p.Params); err != nil {
		return []api.Problem{{Name: "job-never-runs", Severity: api.SeverityError, Attribute: "params",
			What: strings.TrimPrefix(err.Error(), "parameter "), Hint: "see `paceline ra info " + p.Agent.String() + "`"}}
	}
	return nil
}

func lines(st *api.Status) (out []extension.Line) {
	for _, j := range st.Jobs {
		out = append(out, extension.Line{Text: j.ID + ": " + jobText(j)})
	}
	return out
}

// perJob returns a metric with at most one value for each job. Its labels name the job twice: Prometheus renames a metric's "job" label to
// "exported_job", and existing queries use that.
func perJob(name, help string, collect func(j api.Job, emit func(float64))) extension.Metric {
	return extension.Metric{Name: name, Help: help, Labels: []string{"resource", "exported_job"}, Collect: func(st *api.Status, emit extension.Emit) {
		for _, j := range st.Jobs {
			collect(j, func(value float64) { emit(value, j.ID, j.ID) })
		}
	}}
}

var metrics = []extension.Metric{
	perJob("job_running", "Whether a job is running.", func(j api.Job, emit func(float64)) {
		emit(extension.Bool(j.Running != nil))
	}),
	perJob("job_overdue", "Whether a job's last successful run is older than its max-age.", func(j api.Job, emit func(float64)) {
		emit(extension.Bool(j.Overdue))
	}),
	perJob("job_last_success_timestamp_seconds", "Time of a job's last successful run.", func(j api.Job, emit func(float64)) {
		if j.Success != nil {
			emit(float64(j.Success.Ended().Unix()))
		}
	}),
	perJob("job_last_failed", "Whether a job's last finished run was unsuccessful.", func(j api.Job, emit func(float64)) {
		if j.Last != nil {
			emit(extension.Bool(j.Last.Outcome != api.RunDone))
		}
	}),
}
