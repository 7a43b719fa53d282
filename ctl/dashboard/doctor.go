package dashboard

import (
	"cmp"
	"net/http"
	"slices"

	"paceline/agent/api"
	"paceline/ctl/render"
)

// checkup is the result of `paceline doctor`, with the failed checks first.
type checkup struct {
	When   string
	Checks []check
	Error  error
}

type check struct {
	Name, Text string
	Mark       mark
	Findings   []finding
	More       int
}

func (s *Server) doctor(w http.ResponseWriter, r *http.Request, p *session) {
	ctx := r.Context()
	v := s.liveView(ctx, p)
	reply, err := p.api.Checkup(ctx)
	page := checkup{Error: err}
	if err == nil {
		page.When = render.Moment(reply.Time)
		for _, c := range reply.Checks {
			page.Checks = append(page.Checks, checkOf(c))
		}
		slices.SortStableFunc(page.Checks, func(a, b check) int { return cmp.Compare(severityRank[a.Mark.Class], severityRank[b.Mark.Class]) })
	}
	s.show(w, "doctor", "Doctor", "doctor", v, page)
}

func checkOf(c api.Check) check {
	if c.State == api.StateOK {
		return check{Name: c.Name, Text: c.Text, Mark: mark{good, c.State}}
	}
	out := check{Name: c.Name, Mark: findingOf(api.Problem{Severity: c.State}).Mark, More: max(0, len(c.Findings)-tableRows)}
	for _, f := range first(c.Findings, tableRows) {
		out.Findings = append(out.Findings, findingOf(f))
	}
	return out
}
