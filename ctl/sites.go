package ctl

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
)

var siteStatusCommand = command{
	path: "site status", short: "show the sites, how they are reached, and who has which ticket", run: runSiteStatus,
	long:  "It answers on an arbitrator, too, which does not know how others are reached.",
	flags: []flag{flagJSON}, examples: []string{"paceline site status"},
}

func runSiteStatus(in *invocation) error {
	r, err := in.api.Sites(in.ctx)
	if err != nil {
		return err
	}
	if in.json() {
		return in.writeJSON(r)
	}
	return in.showSites(&r.Sites)
}

func (in *invocation) showSites(s *api.Sites) error {
	if s.Self == "" {
		in.printf("the other sites have removed this one: `paceline site leave` forgets them\n")
		return nil
	}
	in.printf("This is %s. A site has a ticket for %v at a time, and is quiet within %v after it lost one.\n\n", s.Self, time.Duration(s.Lease), time.Duration(s.Quiet))
	w := tabwriter.NewWriter(in.Out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "NAME\tKIND\tANSWERS\tADDRESSES\tVERSION")
	for _, m := range s.Members {
		kind := "site"
		if m.Arbitrator {
			kind = "arbitrator"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Name, kind, answers(m), strings.Join(m.Addresses, ", "), render.OrDash(m.Version))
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

// answers says how a member is reached.
func answers(m api.SiteMember) string {
	switch {
	case m.Self, m.Fault == "" && m.RoundTrip == 0:
		return "-"
	case m.Fault == "":
		return "in " + time.Duration(m.RoundTrip).Round(100*time.Microsecond).String()
	case m.Ago == 0:
		return "no: " + m.Fault
	}
	return "not for " + time.Duration(m.Ago).Round(time.Second).String() + ": " + m.Fault
}

var flagSiteAddress = flag{name: "address", kind: flagList, def: "those of its nodes", usage: "`HOST[:PORT]` at which the others reach it; may be given several times"}

var siteInitCommand = command{
	path: "site init", short: "make this cluster the first of several sites", run: runSiteInit,
	long: "NAME is that of the place. Other clusters join with a token, and arbitrators: machines in further places that only have a say. Sites give\n" +
		"each other tickets when there are three members.",
	args: []arg{{name: "NAME"}},
	flags: []flag{
		{name: "lease", kind: flagDuration, def: api.SiteLease.String(), usage: "`TIME` for which a site has a ticket at a time: it may lose the others for a bit less"},
		{name: "quiet", kind: flagDuration, def: api.SiteQuiet.String(), usage: "`TIME` within which a site that lost a ticket has stopped what hangs on it, or its nodes are fenced"},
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
	if err != nil {
		return err
	}
	if in.json() {
		return in.writeJSON(reply)
	}
	switch {
	case r.Arbitrator:
		in.printf("this machine is %s, and arbitrates between %s\n", reply.Self, siteNames(reply))
	case r.Token != "":
		in.printf("this cluster is site %s, beside %s\n", reply.Self, siteNames(reply))
	default:
		in.printf("this cluster is site %s\n\nFor every other site, and every arbitrator: paceline site token\n", reply.Self)
	}
	return nil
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
	path: "site token", short: "print a token with which another cluster, or an arbitrator, joins the sites", run: runSiteToken,
	long:     "It is a secret, and good once. It carries no key of this cluster.",
	flags:    []flag{{name: "expires", kind: flagDuration, def: "24h", usage: "`TIME` for which it is good"}, flagJSON},
	examples: []string{"paceline site token"},
}

func runSiteToken(in *invocation) error {
	r, err := in.api.SiteToken(in.ctx, api.TokenRequest{TTL: api.Duration(in.c.Duration("expires"))})
	if err != nil {
		return err
	}
	if in.json() {
		return in.writeJSON(r)
	}
	in.printf("%s\n", r.Token) // alone, so that it can be piped into a join
	return nil
}

var siteJoinCommand = command{
	path: "site join", short: "make this cluster a site beside others, or this machine an arbitrator between them", run: runSiteJoin,
	long: "NAME is that of the place. The token is one of `paceline site token`; '-' has it read from standard input. Tickets that the sites give each\n" +
		"other already are revoked here, if they were granted by hand.",
	args: []arg{{name: "NAME"}, {name: "TOKEN"}},
	flags: []flag{
		{name: "arbitrator", usage: "this machine, which belongs to no cluster, only has a say in who gets tickets"},
		{name: "port", kind: flagNumber, def: "7947", usage: "`PORT` of an arbitrator, TCP"},
		flagSiteAddress, flagJSON,
	},
	examples: []string{"ssh east1 paceline site token | paceline site join west -", "ssh east1 paceline site token | paceline site join moon - --arbitrator"},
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
	path: "site leave", short: "take this cluster, or this arbitrator, out of the sites", run: runSiteLeave,
	long:     "A site first gives its tickets away. Afterwards tickets are granted by hand. --yes: also if no other site hears of it.",
	flags:    []flag{{name: "yes", alias: "y", usage: "go on though no other site hears of it"}, flagJSON},
	examples: []string{"paceline site leave"},
}

func runSiteLeave(in *invocation) error {
	return in.confirmed(func(yes bool) error {
		r, err := in.api.LeaveSites(in.ctx, api.SiteLeaveRequest{Yes: yes})
		if err != nil {
			return err
		}
		if in.json() {
			return in.writeJSON(r)
		}
		in.printf("it has nothing to do with other sites any more\n")
		return nil
	})
}

var siteRemoveCommand = command{
	path: "site remove", short: "take a site, or an arbitrator, that is gone for good out of the sites", run: runSiteRemove,
	long: "All others have to answer. A site that still has a ticket stays until a person has granted that elsewhere.",
	args: []arg{{name: "SITE"}}, flags: []flag{flagJSON}, examples: []string{"paceline site remove west"},
}

func runSiteRemove(in *invocation) error {
	r, err := in.api.LeaveSites(in.ctx, api.SiteLeaveRequest{Name: in.arg(0)})
	if err != nil {
		return err
	}
	if in.json() {
		return in.writeJSON(r)
	}
	in.printf("%s is none of the sites any more; there are %s\n", in.arg(0), render.OrDash(siteNames(r)))
	return nil
}
