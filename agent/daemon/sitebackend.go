package daemon

import (
	"cmp"
	"context"
	"errors"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/peer"
	"paceline/agent/scheduler"
	"paceline/agent/sites"
	"paceline/agent/sites/register"
	"paceline/resources/cluster"
)

// sitesOf converts the multi-site status to its API type.
func sitesOf(v *sites.View) *api.Sites {
	if v == nil {
		return nil
	}
	out := &api.Sites{Self: v.Self, Lease: api.Duration(v.Rules.Lease), Quiet: api.Duration(v.Rules.Quiet), Members: []api.SiteMember{}, Tickets: []api.SiteTicket{}}
	for _, m := range v.Members {
		out.Members = append(out.Members, api.SiteMember{
			Name: m.Name, Arbitrator: m.Arbitrator, Self: m.Self, Addresses: m.Addresses, Fault: m.Fault, Ago: api.Duration(m.Ago), RoundTrip: api.Duration(m.Took),
			Version: m.Version, ClockOff: api.Duration(m.ClockOff),
		})
	}
	for _, t := range v.Tickets {
		out.Tickets = append(out.Tickets, api.SiteTicket{
			Name: t.Name, Holder: t.Holder, Here: t.Here, Idle: t.Idle, Epoch: t.Epoch, Left: api.Duration(t.Left), Within: api.Duration(t.Within), Stays: t.Stays,
			RestsOn: t.RestsOn,
		})
	}
	return out
}

// otherSites is for components that are created before n.bulletins.
func (n *node) otherSites() (self string, others []cluster.Site) { return n.bulletins.Known() }

// siteToken parses and checks another site's token.
func siteToken(text string) (peer.Token, error) {
	t, err := peer.ParseSiteToken(text)
	if err == nil {
		err = t.Check(time.Now())
	}
	if err != nil {
		return t, api.Errorf(api.CodeUsage, "", "%v", err).WithHint("run `paceline site token` at a site to get a new token")
	}
	return t, nil
}

func (n member) Sites(context.Context) *api.Sites { return sitesOf(n.sites.View()) }

func (n member) BecomeSite(ctx context.Context, r api.SiteRequest) error {
	if r.Token == "" {
		rules := register.Rules{Lease: cmp.Or(time.Duration(r.Lease), api.SiteLease), Quiet: cmp.Or(time.Duration(r.Quiet), api.SiteQuiet)}
		return n.sites.Init(ctx, r.Name, r.Addresses, rules)
	}
	t, err := siteToken(r.Token)
	if err != nil {
		return err
	}
	return n.sites.Join(ctx, t, r.Name, r.Addresses)
}

// LeaveSites removes the named member, by default this cluster, from the sites.
func (n member) LeaveSites(ctx context.Context, r api.SiteLeaveRequest) error {
	if r.Name != "" {
		return n.sites.Remove(ctx, r.Name)
	}
	return confirmAlone(n.sites.Leave(ctx, r.Yes))
}

// confirmAlone requires the operator's confirmation to leave when no other member can be notified.
func confirmAlone(err error) error {
	if !sites.ErrAlone(err) {
		return err
	}
	return api.Errorf(api.CodeConfirm, "leave the sites",
		"%v: if this site leaves anyway, the others are not notified and keep granting its tickets to each other", err).
		WithHint("before you grant a ticket manually here, make sure that no other site runs the resources that depend on it, and that none can come back automatically; then add --yes")
}

func (n member) SiteToken(ctx context.Context, life time.Duration) (api.TokenReply, error) {
	t, err := n.sites.Token(ctx, life)
	return api.TokenReply{Token: t.EncodeSite(), Expires: t.Expires}, err
}

// SiteTicket grants, moves or revokes a ticket. It waits for stops as long as their timeouts allow.
func (n member) SiteTicket(ctx context.Context, ticket string, r api.SiteTicketRequest) error {
	limit := max(api.WaitDefault, api.RequestMax+scheduler.StopOrder(n.State(), time.Now()).Patience())
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch {
	case r.Revoke:
		return n.sites.Release(ctx, ticket, "")
	case r.Site != "":
		if v := n.sites.View(); v != nil && v.Self == r.Site {
			return errors.New("that is the local site (hint: `paceline ticket grant " + cib.ShellWord(ticket) + " --auto` requests the ticket from the other sites)")
		}
		return n.sites.Release(ctx, ticket, r.Site)
	}
	return n.sites.Grant(ctx, ticket, r.Off)
}
