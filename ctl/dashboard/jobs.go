package dashboard

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
)

func (v *live) jobs(selected func(string) bool) table {
	t := newTable("Jobs", "Job", "Schedule", "Last run", "Next run", "Actions")
	for _, j := range v.Jobs {
		if !selected(j.ID) {
			continue
		}
		name, last := cell{Link: v.linkTo("resource", j.ID)}, cell{Text: "none yet"}
		if j.Overdue {
			name.Mark = mark{bad, "overdue"}
		}
		switch {
		case j.Running != nil:
			last = cell{Mark: outcomeOf(*j.Running), Notes: notes("since " + render.Moment(j.Running.Began))}
		case j.Last != nil:
			last = cell{Mark: outcomeOf(*j.Last), Notes: notes(momentOf(*j.Last))}
		}
		next, actions := cell{Text: j.Off}, cell{}
		if j.Off == "" {
			next.Text = render.Moment(j.Next)
			next.Notes = notes(render.Prefixed("on ", j.Node))
		}
		if j.Running == nil && j.Node != "" && !v.unclean[j.Node] {
			actions.Buttons = v.offer("job-run", j.ID)
		}
		t.add(j.ID, name, cell{Text: j.Schedule}, last, next, actions)
	}
	return t
}

func outcomeOf(r api.JobRun) mark {
	switch r.Outcome {
	case "":
		return mark{busy, "running"}
	case api.RunDone:
		return mark{good, r.Outcome}
	case api.RunStopped:
		return mark{warn, r.Outcome}
	}
	return mark{bad, r.Outcome}
}

func momentOf(r api.JobRun) string {
	if r.Began.IsZero() {
		return "due " + render.Moment(r.Due)
	}
	return render.Moment(r.Began)
}

// runs is the history of a job.
func (v *live) runs(reply *api.JobReply) table {
	t := newTable("Runs", "Run", "Result", "Started", "Duration", "Node", "Output")
	for i, r := range reply.Runs {
		number, started := strconv.FormatInt(r.Run, 10), cell{Text: momentOf(r)}
		name, output, took := cell{Text: "-"}, cell{}, cell{}
		if r.Run > 0 {
			name.Text, output.Link = number, link{"Log of run " + number, v.linkTo("resource", reply.Job.ID).URL + "/runs/" + number}
		}
		started.Notes = notes(render.Prefixed("by ", r.By))
		if r.Took > 0 {
			took.Text = time.Duration(r.Took).Round(time.Millisecond).String()
		}
		t.add(strconv.Itoa(i), name, cell{Mark: outcomeOf(r), Notes: notes(r.Reason)}, started, took, cell{Text: r.Node}, output)
	}
	return t
}

// runLog shows the output of one run.
func (s *Server) runLog(w http.ResponseWriter, r *http.Request, p *session) {
	ctx := r.Context()
	v, name, run := s.liveView(ctx, p), r.PathValue("name"), r.PathValue("run")
	words := []string{"job", "log", name, "--run=" + run}
	l := logPage{Title: "Run " + run + " of " + name, Resource: v.linkTo("resource", name), Command: commandLine(words)}
	if l.Error = checkName(name); l.Error == nil {
		t := s.Shell(ctx, p.api, words, "")
		l.Text, l.Error = strings.TrimRight(t.Out, "\n"), t.Err
	}
	s.show(w, "-", l.Title, "log", v, l)
}
