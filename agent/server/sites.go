package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// Sites is the multi-site service of a cluster or an arbitrator. SiteToken and SiteTicket are called only on a cluster's coordinator.
type Sites interface {
	// Sites returns the multi-site status; nil if this is neither a site nor an arbitrator.
	Sites(ctx context.Context) *api.Sites
	// BecomeSite returns when the cluster or arbitrator has joined.
	BecomeSite(ctx context.Context, r api.SiteRequest) error
	// LeaveSites returns when the named member, by default this one, has been removed.
	LeaveSites(ctx context.Context, r api.SiteLeaveRequest) error
	SiteToken(ctx context.Context, life time.Duration) (api.TokenReply, error)
	// SiteTicket returns when the ticket has been granted, moved or revoked.
	SiteTicket(ctx context.Context, ticket string, r api.SiteTicketRequest) error
}

// sitesService returns the cluster's service, or the arbitrator's on a machine outside any cluster.
func (s *handler) sitesService() (Sites, error) {
	switch {
	case s.Cluster != nil:
		return s.Sites, nil
	case s.Arbitrator != nil:
		return s.Arbitrator, nil
	}
	return nil, api.ErrUnconfigured
}

func (s *handler) sites(ctx context.Context, q *request) (any, error) {
	part, err := s.sitesService()
	if err != nil {
		return nil, err
	}
	x := part.Sites(ctx)
	if x == nil {
		return nil, q.refusal("this cluster is not a site yet").
			WithHint("create the first site with `paceline site init NAME`, or join with a token from another site: `paceline site join NAME TOKEN`")
	}
	return &api.SitesReply{Sites: *x}, nil
}

func (s *handler) becomeSite(ctx context.Context, q *request, r api.SiteRequest) (any, error) {
	part, err := s.sitesService()
	if err != nil {
		return nil, err
	}
	kind := "site"
	if r.Arbitrator {
		kind = "arbitrator"
	}
	if err := checkName(kind, r.Name); err != nil {
		return nil, err
	}
	for i, a := range r.Addresses {
		if r.Addresses[i], err = siteAddress(a); err != nil {
			return nil, q.usageError("%v", err)
		}
	}
	switch {
	case r.Arbitrator && s.Cluster != nil:
		return nil, q.refusal("this machine is part of a cluster, so it cannot be an arbitrator").
			WithHint("omit --arbitrator to join the cluster as a site; an arbitrator is a small standalone machine in a third location")
	case !r.Arbitrator && s.Cluster == nil:
		return nil, api.Errorf(api.CodeUnconfigured, q.what, "a site must be a cluster, and this machine is not part of one").
			WithHint("create a cluster with `paceline cluster init`, or add --arbitrator to make this machine an arbitrator")
	case !r.Arbitrator && r.Name == "":
		return nil, q.usageError("no site name specified").WithHint("name the site after its location, for example: `paceline site init east`")
	case r.Port < 0 || r.Port > 65535:
		return nil, q.usageError("invalid port %d", r.Port)
	case r.Token != "" && (r.Lease != 0 || r.Quiet != 0):
		return nil, q.usageError("a joining site cannot set timings: it uses those of the existing sites")
	}
	if err := part.BecomeSite(ctx, r); err != nil {
		return nil, refusedBySites(q, err)
	}
	return s.sites(ctx, q)
}

// siteAddress validates an address and adds the default port.
func siteAddress(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = text, strconv.Itoa(sitePort)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" || len(text) > 260 {
		return "", fmt.Errorf("invalid address %q: expected HOST or HOST:PORT", text)
	}
	return net.JoinHostPort(host, port), nil
}

// sitePort is the default peer port, which sites use too.
const sitePort = 7947

func (s *handler) siteToken(ctx context.Context, q *request) (any, error) {
	r, err := q.tokenRequest()
	if err != nil {
		return nil, err
	}
	reply, err := s.Sites.SiteToken(ctx, time.Duration(r.TTL))
	if err != nil {
		return nil, refusedBySites(q, err)
	}
	return &reply, nil
}

func (s *handler) leaveSites(ctx context.Context, q *request, r api.SiteLeaveRequest) (any, error) {
	part, err := s.sitesService()
	if err != nil {
		return nil, err
	}
	if err := part.LeaveSites(ctx, r); err != nil {
		return nil, refusedBySites(q, err)
	}
	reply := &api.SitesReply{Members: []api.SiteMember{}, Tickets: []api.SiteTicket{}}
	if x := part.Sites(ctx); x != nil {
		reply.Sites = *x
	}
	return reply, nil
}

func (s *handler) siteTicket(ctx context.Context, q *request, r api.SiteTicketRequest, snap status.Snapshot) (any, error) {
	id := q.PathValue("ticket")
	if err := checkTicket(q, snap.CIB, id); err != nil {
		return nil, err
	}
	// The sites change the ticket's state in the user's name.
	next, err := cib.Apply(snap.CIB, cib.Change{SetTicket: &cib.SetTicket{ID: id, State: &cib.TicketState{ID: id, Granted: "unknown"}}})
	if err != nil {
		return nil, err
	}
	if err := mayWrite(q, snap.CIB, next); err != nil {
		return nil, err
	}
	if err := s.Sites.SiteTicket(ctx, id, r); err != nil {
		return nil, refusedBySites(q, err)
	}
	reply := &api.SiteTicketReply{Ticket: api.SiteTicket{Name: id}}
	if x := s.Sites.Sites(ctx); x != nil {
		for _, t := range x.Tickets {
			if t.Name == id {
				reply.Ticket = t
			}
		}
	}
	return reply, nil
}

// checkTicket fails unless a constraint or the status names the ticket.
func checkTicket(q *request, c *cib.CIB, id string) error {
	known := c.Configuration.Tickets()
	for _, t := range c.Status.OwnTickets() {
		known = append(known, t.ID)
	}
	if slices.Contains(known, id) {
		return nil
	}
	e := q.notFound("there is no ticket %q: no rsc_ticket constraint refers to it", id)
	if near := cib.Near(id, lists.SortUnique(known)); near != "" {
		e = e.WithHint("did you mean %s?", near)
	}
	return e
}

// refusedBySites converts a generic failure of the sites to CodeRefused, since nothing is broken.
func refusedBySites(q *request, err error) error {
	if e := api.AsError(err, q.what, ""); e.Code != api.CodeFailed {
		return e
	}
	why, hint, _ := strings.Cut(err.Error(), " (hint: ")
	e := q.refusal("%s", why)
	e.Hint = strings.TrimSuffix(hint, ")")
	return e
}

// checkManualTicket refuses a manual change to a ticket that the sites manage.
func checkManualTicket(q *request, c *cib.CIB, id, action string) error {
	if _, yes := settings.BySites(c, id); !yes {
		return nil
	}
	hint := map[string]string{
		"grant":  "`paceline ticket grant %[1]s --auto` requests it from the sites; `paceline site status` shows who holds it",
		"revoke": "`paceline ticket move %[1]s SITE` moves it to another site; `paceline ticket revoke %[1]s --auto` revokes it from all sites",
		"delete": "`paceline ticket revoke %[1]s --auto` revokes it from all sites; `paceline site leave` returns tickets to manual control",
	}[action]
	if hint == "" {
		return nil
	}
	return q.refusal(
		"ticket %s is managed automatically by the sites: a manual change could leave two sites holding it", id).WithHint(hint, id)
}

// checkTicketDependencies refuses a change that frees a resource from a site-managed ticket while it is active or could start: another site
// may run it too. No confirmation overrides that. now is the plan before the change.
func checkTicketDependencies(q *request, before, after *cib.CIB, now status.Plan) error {
	deps := effectiveDependencies(before)
	if len(deps) == 0 {
		return nil
	}
	kept, startable, bundleOf := map[[2]string]bool{}, map[string]bool{}, map[string]string{}
	for _, h := range effectiveDependencies(after) {
		kept[[2]string{h.Ticket, h.Resource}] = true
	}
	s := settings.Of(&after.Configuration)
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) { startable[r.ID] = !s.Stopped(r, ancestors) })
	for _, r := range after.Configuration.Resources {
		for _, m := range settings.ContainersAndAddresses(r) {
			startable[m.ID] = !s.Stopped(r, nil)
		}
	}
	for _, r := range before.Configuration.Resources {
		for _, m := range settings.ContainersAndAddresses(r) {
			bundleOf[m.ID] = r.ID
		}
	}
	for _, h := range deps {
		if _, shared := settings.BySites(before, h.Ticket); !shared || kept[[2]string{h.Ticket, h.Resource}] {
			continue
		}
		if startable[h.Resource] || slices.ContainsFunc(now.Active, func(p status.Placement) bool { return h.Covers(p.Resource, p.Role) }) {
			return q.refusal("%s would no longer depend on ticket %s, and could be active at two sites at once", h.Resource, h.Ticket).
				WithHint("stop it first (`paceline resource stop %s --wait`), then repeat the change; start it again only if no other site can run it",
					cmp.Or(bundleOf[h.Resource], h.Resource))
		}
	}
	return nil
}

// effectiveDependencies is settings.Covered without those for the promoted role of a resource that has no such role.
func effectiveDependencies(c *cib.CIB) []settings.TicketDependency {
	deps := settings.Covered(c)
	if len(deps) == 0 {
		return nil
	}
	s, promotable := settings.Of(&c.Configuration), map[string]bool{}
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		promotable[r.ID] = slices.ContainsFunc(ancestors, func(a *cib.Resource) bool {
			return a.Bundle != nil || a.Promotable() || a.Kind == cib.KindClone && s.MetaTrue(a, nil, "promotable", false)
		})
	})
	return slices.DeleteFunc(deps, func(h settings.TicketDependency) bool { return h.Promoted && !promotable[h.Resource] })
}
