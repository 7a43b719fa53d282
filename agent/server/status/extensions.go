package status

import (
	"cmp"
	"net/netip"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/services/overview/summary"
	"paceline/resources/builtin/extensions"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// extensionInput returns what extensions compute their part of a status from. plan may be nil.
func extensionInput(c *cib.CIB, live Live, plan *scheduler.Result, st *api.Status) extension.Input {
	var failed []string
	for _, m := range live.Members {
		if m.State == MemberFailed {
			failed = append(failed, m.Name)
		}
	}
	in := extension.Input{Config: extension.NewConfig(c, st.Time), Status: st, Samples: live.Samples, Sites: live.OtherSites, Unheard: live.Unheard}
	in.Committed = summary.SharedOf(in.Config).WithFailed(failed)
	if live.Alone != nil && live.Alone.State != nil {
		in.Committed = summary.SharedOf(extension.NewConfig(live.Alone.State, st.Time)).WithFailed(failed)
	}
	if plan != nil {
		in.State = func() cluster.State { return withLiveState(summary.Of(c, plan, st.Time), live) }
	}
	return in
}

// runExtensions fills in the extensions' fields of the status, and returns their problems.
func runExtensions(in extension.Input) (problems []api.Problem) {
	for _, x := range extensions.All {
		if x.Report != nil {
			x.Report(in)
		}
	}
	for _, x := range extensions.All {
		if x.Problems != nil {
			problems = append(problems, x.Problems(in)...)
		}
	}
	return problems
}

// withExtensionChecks adds the extensions' checks to doctor's. In a check that gets findings, errors are listed first.
func (p DoctorInput) withExtensionChecks(checks []api.Check) []api.Check {
	in := extensionInput(p.CIB, p.Live, nil, p.Status)
	for _, x := range extensions.All {
		for _, check := range x.Checks {
			i := slices.IndexFunc(checks, func(c api.Check) bool { return c.Name == check.Name })
			if i < 0 {
				i, checks = len(checks), append(checks, api.Check{Name: check.Name, Text: check.Text})
			}
			checks[i].Findings = append(checks[i].Findings, check.Run(in)...)
			slices.SortStableFunc(checks[i].Findings, func(a, b api.Problem) int { return cmp.Compare(a.Severity, b.Severity) })
		}
	}
	return checks
}

// withLiveState adds the reachability and address of each node, and the state of other sites.
func withLiveState(s cluster.State, live Live) cluster.State {
	s.Site, s.Sites = live.Site, live.OtherSites
	for i, n := range s.Nodes {
		for _, m := range live.Members {
			if m.Name == n.Name {
				s.Nodes[i].Heard = m.State == MemberAlive
				if at, err := netip.ParseAddrPort(m.Address); err == nil {
					s.Nodes[i].Address = at.Addr().String()
				}
			}
		}
	}
	return s
}
