package command

import (
	"fmt"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

var siteStatusCommand = command{
	path: "site status", short: "show sites, their connectivity and ticket ownership", run: runSiteStatus,
	long:  "Also works on an arbitrator, which does not report connectivity to the others.",
	flags: onlyJSON, examples: []string{"paceline site status"},
}

func runSiteStatus(in *invocation) error {
	r, err := in.api.Sites(in.ctx)
	if err != nil || in.json() {
		return in.orJSON(r, err)
	}
	s := &r.Sites
	if s.Self == "" {
		in.printf("the other sites have removed this site; run `paceline site leave` to discard the multi-site state\n")
		return nil
	}
	in.printf("This is %s. Tickets are leased for %v; a site that loses a ticket stops its dependent resources within %v.\n\n", s.Self, time.Duration(s.Lease), time.Duration(s.Quiet))
	w := extension.Table(in.Out)
	fmt.Fprintln(w, "NAME\tKIND\tREACHABLE\tADDRESSES\tVERSION")
	for _, m := range s.Members {
		kind := "site"
		if m.Arbitrator {
			kind = "arbitrator"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Name, kind, reachability(m), strings.Join(m.Addresses, ", "), render.OrDash(m.Version))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if len(s.Tickets) > 0 {
		in.printf("\nTickets:\n")
	}
	for _, t := range s.Tickets {
		in.printf("  * %s\n", t.Text())
		if how := t.Takeover(); how != "" {
			in.printf("    %s\n", how)
		}
	}
	return nil
}

// reachability describes the connectivity to a site or arbitrator.
func reachability(m api.SiteMember) string {
	switch {
	case m.Self, m.Fault == "" && m.RoundTrip == 0:
		return "-"
	case m.Fault == "":
		return "yes, " + time.Duration(m.RoundTrip).Round(100*time.Microsecond).String()
	case m.Ago == 0:
		return "no: " + m.Fault
	}
	return "no, last reached " + time.Duration(m.Ago).Round(time.Second).String() + " ago: " + m.Fault
}

var flagSiteAddress = flag{name: "address", kind: flagList, def: "the addresses of its nodes",
	usage: "`HOST[:PORT]` at which other sites reach this one; can be repeated"}

var siteInitCommand = command{
	path: "site init", short: "make this cluster the first site of a multi-site setup", run: runSiteInit,
	long: "NAME is the name of this site. Other clusters join with a token, as do arbitrators: machines in other locations that\n" +
		"only vote. Automatic ticket failover needs at least three sites or arbitrators in total.",
	args: []arg{nameArg},
	flags: []flag{
		{name: "lease", kind: flagDuration, def: api.SiteLease.String(),
			usage: "ticket lease `TIME`; a site tolerates losing contact with the others for slightly less than this"},
		{name: "quiet", kind: flagDuration, def: api.SiteQuiet.String(),
			usage: "`TIME` within which a site that lost a ticket must stop the dependent resources, or its nodes are fenced"},
		flagSiteAddress, flagJSON,
	},
	examples: []string{"paceline site init east"},
}

func runSiteInit(in *invocation) error {
	return in.becomeSite(api.SiteRequest{Name: in.arg(0), Lease: api.Duration(in.c.Duration("lease")), Quiet: api.Duration(in.c.Duration("quiet"))})
}

func (in *invocation) becomeSite(r api.SiteRequest) error {
	r.Addresses = in.c.StringSlice("address")
	reply, err := in.api.BecomeSite(in.ctx, r)
	return in.respond(reply, err, func() {
		switch {
		case r.Arbitrator:
			in.printf("this machine is now arbitrator %s for %s\n", reply.Self, siteNames(reply))
		case r.Token != "":
			in.printf("this cluster is site %s; other sites and arbitrators: %s\n", reply.Self, siteNames(reply))
		default:
			in.printf("this cluster is site %s\n\nFor each additional site or arbitrator, run: paceline site token\n", reply.Self)
		}
	})
}

// siteNames lists the other members.
func siteNames(r *api.SitesReply) string {
	var out []string
	for _, m := range r.Members {
		if !m.Self {
			out = append(out, m.Name)
		}
	}
	return strings.Join(out, ", ")
}

var siteTokenCommand = command{
	path: "site token", short: "create a join token for another site or an arbitrator", run: runSiteToken,
	long:     "The token is a secret and works once. It does not contain this cluster's key.",
	flags:    []flag{flagExpires, flagJSON},
	examples: []string{"paceline site token"},
}

func runSiteToken(in *invocation) error {
	r, err := in.api.SiteToken(in.ctx, api.TokenRequest{TTL: api.Duration(in.c.Duration("expires"))})
	return in.respond(r, err, func() {
		in.printf("%s\n", r.Token) // alone, so that it can be piped into a join
	})
}

var siteJoinCommand = command{
	path: "site join", short: "join a multi-site setup as a site or an arbitrator", run: runSiteJoin,
	long: "NAME is the name of this site or arbitrator. Create the token with `paceline site token`; use '-' to read it from\n" +
		"standard input. Tickets that the sites already manage automatically are revoked here if they were granted manually.",
	args: []arg{nameArg, {name: "TOKEN"}},
	flags: []flag{
		boolFlag("arbitrator", "join as an arbitrator: a machine outside any cluster that only votes on tickets"),
		numberFlag("port", "7947", "TCP `PORT` of the arbitrator"),
		flagSiteAddress, flagJSON,
	},
	examples: []string{"ssh east1 paceline site token | paceline site join west -", "ssh east1 paceline site token | paceline site join north - --arbitrator"},
}

func runSiteJoin(in *invocation) error {
	token, err := in.tokenOf(in.arg(1))
	if err != nil {
		return err
	}
	if token == "" {
		return usagef("paceline site join: the token is empty")
	}
	return in.becomeSite(api.SiteRequest{Name: in.arg(0), Token: token, Arbitrator: in.c.Bool("arbitrator"), Port: in.c.Int("port")})
}

var siteLeaveCommand = command{
	path: "site leave", short: "remove this cluster or arbitrator from the multi-site setup", run: runSiteLeave,
	long:     "A site must give up its tickets first. Afterwards, tickets are granted manually. With --yes, leaves even if no other\nsite can be notified.",
	flags:    []flag{{name: "yes", alias: "y", usage: "leave even if no other site can be notified"}, flagJSON},
	examples: []string{"paceline site leave"},
}

func runSiteLeave(in *invocation) error {
	return in.confirmed(func(yes bool) error {
		r, err := in.api.LeaveSites(in.ctx, api.SiteLeaveRequest{Yes: yes})
		return in.respond(r, err, func() { in.printf("left the multi-site setup\n") })
	})
}

var siteRemoveCommand = command{
	path: "site remove", short: "remove a permanently lost site or arbitrator", run: runSiteRemove,
	long: "All remaining sites and arbitrators must be reachable. A site that still holds a ticket cannot be removed until an\noperator grants the ticket elsewhere.",
	args: []arg{{name: "SITE"}}, flags: onlyJSON, examples: []string{"paceline site remove west"},
}

func runSiteRemove(in *invocation) error {
	r, err := in.api.LeaveSites(in.ctx, api.SiteLeaveRequest{Name: in.arg(0)})
	return in.respond(r, err, func() {
		in.printf("removed %s; remaining sites and arbitrators: %s\n", in.arg(0), render.OrDash(siteNames(r)))
	})
}
