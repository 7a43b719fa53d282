package dashboard

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
)

// mark is a state label with its CSS class.
type mark struct{ Class, Word string }

// Classes of marks.
const (
	good = "good"
	busy = "busy" // in progress
	warn = "warn"
	bad  = "bad"
	off  = "off" // intentionally off
)

// live is the cluster's state as pages show it. The sections of a page are its methods, so that only those in use are computed.
type live struct {
	Base string
	*api.Status
	details
	Lost    error
	Since   string
	Ended   bool
	known   bool            // there is a status
	unclean map[string]bool // nodes whose resource states are unknown
}

func newLive(base string, s snapshot) *live {
	v := &live{
		Base: base, Status: s.status, details: s.details, Lost: s.lost, Since: render.Moment(s.since), Ended: s.ended,
		known: s.status != nil, unclean: map[string]bool{},
	}
	if !v.known {
		v.Status = &api.Status{}
	}
	for _, n := range v.Nodes {
		v.unclean[n.Name] = n.State == api.NodeUnclean && !n.Online
	}
	return v
}

// headline is the top of every page.
type headline struct {
	Lead       mark
	Summary    []string
	Protection mark // empty if Lead says it all
	Because    []string
	Explained  bool   // further reasons are among the findings
	Say        string // one-sentence summary for screen readers
}

var healthMarks = map[api.HealthState]mark{
	api.HealthHealthy: {good, "Healthy"}, api.HealthDegraded: {warn, "Degraded"}, api.HealthOutage: {bad, "Outage"},
	api.HealthUnknown: {warn, "Health unknown"},
}

// Headline leads with the health of the services, and puts protection second.
func (v *live) Headline() headline {
	var h headline
	var old []string
	if v.Stale {
		old = []string{"Last state known to " + v.Node + ": " + v.StaleReason}
	}
	switch {
	case !v.known && v.Lost != nil:
		return headline{Lead: mark{bad, "Cluster unreachable"}, Say: "Cluster unreachable"}
	case !v.known:
		return headline{Lead: mark{busy, "Connecting to the cluster"}, Say: "Connecting to the cluster"}
	case !v.Quorum.Quorate:
		h.Lead, h.Summary = mark{bad, "No quorum"}, append([]string{v.Quorum.Reason}, old...)
	case v.Stale:
		h.Lead, h.Summary = mark{bad, "Stale"}, old
	default:
		_, summary, _ := strings.Cut(render.HealthText(v.Status), ": ")
		h.Lead, h.Summary = healthMarks[v.Health.State], []string{summary}
		var because []string
		h.Protection, because = v.protection()
		h.Because = lists.WithoutFunc(first(because, findingsShown), func(b string) bool {
			return slices.ContainsFunc(v.Problems, func(p api.Problem) bool { return p.What == b })
		})
		h.Explained = len(h.Because) < len(because)
	}
	h.Say = fmt.Sprintf("%s. %d of %s online, %d of %s active.", strings.TrimSuffix(h.Lead.Word+". "+h.Protection.Word, ". "),
		v.Counts.Online, render.Plural(v.Counts.Nodes, "node"), v.Counts.Active, render.Plural(v.Counts.Resources, "resource"))
	if n := len(v.Problems); n > 0 {
		h.Say += " " + render.Plural(n, "finding") + "."
	}
	return h
}

func (v *live) protection() (mark, []string) {
	switch {
	case v.Maintenance:
		return mark{warn, "In maintenance"}, []string{"Resources are not monitored or recovered."}
	case !v.Protected.Yes:
		return mark{bad, "Not protected"}, v.Protected.Because
	}
	return mark{good, "Protected"}, v.Protected.Because
}

// Changed describes the last commit.
func (v *live) Changed() string {
	c := v.LastChange
	if c == nil {
		return ""
	}
	return strings.TrimSuffix(render.Moment(c.Time)+" by "+c.User+": "+c.Message, ": ")
}

// ClusterButtons are the actions on the whole cluster.
func (v *live) ClusterButtons() []button {
	switch {
	case !v.known || v.Stale:
		return nil
	case v.Maintenance:
		return v.offer("resume-all", "")
	}
	return v.offer("pause-all", "")
}

// link is a reference to another page.
type link struct{ Text, URL string }

// linkTo returns the link to the page of a node or a resource.
func (v *live) linkTo(kind, name string) link {
	return link{name, v.Base + "/" + kind + "/" + url.PathEscape(name)}
}
