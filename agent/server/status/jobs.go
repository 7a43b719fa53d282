package status

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/coordinator/jobs"
	"paceline/resources/extension"
)

func jobsOf(c *cib.CIB, st *api.Status, now time.Time) []api.Job {
	var out []api.Job
	for _, j := range jobs.Of(&c.Configuration) {
		s := jobs.StateOf(c, j.ID)
		x := api.Job{ID: j.ID, Schedule: j.Text, Off: cmp.Or(j.Wrong, j.Off), Next: j.Next(s, now), MaxAge: api.Duration(j.MaxAge)}
		if r := extension.FindResource(st.Resources, j.ID); r != nil && len(r.Nodes) > 0 {
			x.Node = r.Nodes[0]
		}
		x.Running, x.Success = runOf(s.Open), runOf(s.Good)
		if len(s.Past) > 0 {
			x.Last = runOf(&s.Past[0])
		}
		x.Overdue = j.MaxAge > 0 && s.Since > 0 && now.Sub(lastSuccess(&s)) > j.MaxAge
		out = append(out, x)
	}
	return out
}

// lastSuccess returns when the latest successful run ended, or else when the job was first seen.
func lastSuccess(s *jobs.State) time.Time {
	if s.Good == nil {
		return time.UnixMilli(s.Since)
	}
	return time.UnixMilli(s.Good.BeganMS + s.Good.TookMS)
}

func runOf(r *jobs.Run) *api.JobRun {
	if r == nil {
		return nil
	}
	return new(RunOf(r))
}

// RunOf converts a run to its API type.
func RunOf(r *jobs.Run) api.JobRun {
	out := api.JobRun{
		Run: r.Number, Slots: r.Slots, By: r.By, Node: r.Node, Took: api.Duration(time.Duration(r.TookMS) * time.Millisecond),
		Outcome: string(r.Outcome), Reason: r.Reason,
	}
	if r.Slot > 0 {
		out.Due = time.Unix(r.Slot, 0)
	}
	if r.Number > 0 {
		out.Log, out.Began = r.Key, time.UnixMilli(cmp.Or(r.BeganMS, r.OpenedMS))
	}
	return out
}

// JobHistory returns a job with its runs, newest first; false if there is no such job.
func JobHistory(c *cib.CIB, st *api.Status, id string) (*api.JobReply, bool) {
	for _, j := range st.Jobs {
		if j.ID != id {
			continue
		}
		s := jobs.StateOf(c, id)
		out := &api.JobReply{Job: j, Runs: []api.JobRun{}}
		if s.Open != nil {
			out.Runs = append(out.Runs, RunOf(s.Open))
		}
		for _, r := range s.Past {
			out.Runs = append(out.Runs, RunOf(&r))
		}
		return out, true
	}
	return nil, false
}

// newJobFaults lists the jobs that a change leaves unable to run, unless they had the same fault before.
func newJobFaults(old, next *cib.Configuration) []api.Problem {
	before := map[string]string{}
	for _, j := range jobs.Of(old) {
		before[j.ID] = j.Wrong
	}
	var out []api.Problem
	for _, j := range jobs.Of(next) {
		if j.Wrong != "" && j.Wrong != before[j.ID] {
			out = append(out, api.Problem{
				Name: jobNeverRuns, Severity: api.SeverityError, Object: "primitive " + strconv.Quote(j.ID), What: "the job would never run: " + j.Wrong,
			})
		}
	}
	return out
}

// Kinds of problems that both validation and the status report.
const jobNeverRuns = "job-never-runs"

// jobProblems reports the jobs that cannot run, have failed or are overdue.
func jobProblems(c *cib.CIB, st *api.Status, add addProblem) {
	for _, j := range jobs.Of(&c.Configuration) {
		if j.Wrong != "" {
			add(jobNeverRuns, api.SeverityError, j.ID, fmt.Sprintf("job %s never runs: %s", j.ID, j.Wrong), "paceline configure edit "+j.ID)
		} else if s := jobs.StateOf(c, j.ID); j.Ahead(s, st.Time) {
			add("job-ahead", api.SeverityError, j.ID,
				fmt.Sprintf("job %s will not run until %s: a system clock was set ahead, and a scheduled run never starts twice",
					j.ID, time.Unix(s.Until, 0).Format(time.DateTime)), "to resume the schedule from now: paceline job run "+j.ID)
		}
	}
	for _, j := range st.Jobs {
		last := ""
		if r := j.Last; r != nil && r.Outcome != api.RunDone {
			last = r.Outcome
			if r.Reason != "" {
				last += ": " + r.Reason
			}
		}
		hint := "paceline job history " + j.ID
		if j.Last != nil && j.Last.Run > 0 {
			hint = "paceline job log " + j.ID
		}
		switch {
		case j.Overdue:
			what := "has never succeeded"
			if j.Success != nil {
				what = "last succeeded at " + j.Success.Ended().Format(time.DateTime)
			}
			if last != "" {
				what += "; last run: " + last
			}
			add("job-overdue", api.SeverityError, j.ID, fmt.Sprintf("job %s %s (max-age is %v)", j.ID, what, time.Duration(j.MaxAge)), hint)
		case last != "" && j.Off == "":
			add("job-failed", api.SeverityWarning, j.ID, fmt.Sprintf("last run of job %s: %s", j.ID, last), hint)
		}
	}
}
