package command

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
)

// ticketView is a ticket as it is shown.
type ticketView struct {
	ID          string    `json:"id"`
	Granted     bool      `json:"granted"`
	Standby     bool      `json:"standby"`
	LastGranted time.Time `json:"last_granted,omitzero"`
	// Constraints name it.
	Constraints []string `json:"constraints"`
}

// ticketsOf lists the tickets that have a state or that constraints name, by ID.
func ticketsOf(c *cib.CIB) []ticketView {
	out := []ticketView{}
	at := func(id string) *ticketView {
		i := slices.IndexFunc(out, func(t ticketView) bool { return t.ID == id })
		if i < 0 {
			i = len(out)
			out = append(out, ticketView{ID: id, Constraints: []string{}})
		}
		return &out[i]
	}
	for _, k := range c.Configuration.Constraints {
		if k.Ticket != nil {
			t := at(k.Ticket.Ticket)
			t.Constraints = append(t.Constraints, k.Ticket.ID)
		}
	}
	for _, s := range c.Status.OwnTickets() {
		t := at(s.ID)
		t.Granted, _ = cib.ParseBool(s.Granted)
		t.Standby, _ = cib.ParseBool(s.Standby)
		if n, err := strconv.ParseInt(s.LastGranted, 10, 64); err == nil && n > 0 {
			t.LastGranted = time.Unix(n, 0).UTC()
		}
	}
	slices.SortFunc(out, func(a, b ticketView) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

var ticketShowCommand = command{
	path: "ticket show", aliases: []string{"list"}, short: "show the tickets of this site", run: runTicketShow,
	args: []arg{{name: "TICKET", kind: argTicket, optional: true, repeat: true}}, flags: onlyJSON,
	examples: []string{"paceline ticket show"},
}

func runTicketShow(in *invocation) error { return in.showTickets(in.args) }

func (in *invocation) showTickets(ids []string) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	list := ticketsOf(state.CIB)
	for _, id := range ids {
		if !slices.ContainsFunc(list, func(t ticketView) bool { return t.ID == id }) {
			return noTicket("show ticket "+id, id)
		}
	}
	if len(ids) > 0 {
		list = lists.Filter(list, func(t ticketView) bool { return slices.Contains(ids, t.ID) })
	}
	if in.json() {
		return in.writeJSON(ticketsReply{api.Schema, list})
	}
	if len(list) == 0 {
		in.printf("no constraint refers to a ticket\n")
	}
	for _, t := range list {
		text := "revoked"
		if t.Granted {
			text = "granted"
		}
		if t.Standby {
			text += ", standby"
		}
		in.printf("%s: %s%s\n", t.ID, text, render.PrefixedMoment(", last granted ", t.LastGranted))
	}
	return nil
}

// ticketTime says when a ticket was granted last.
func (in *invocation) ticketTime(id string) error {
	if id == "" {
		return usagef("paceline site ticket time: missing TICKET")
	}
	state, err := in.state()
	if err != nil {
		return err
	}
	list := lists.Filter(ticketsOf(state.CIB), func(t ticketView) bool { return t.ID == id })
	switch {
	case len(list) == 0:
		return noTicket("show the time of ticket "+id, id)
	case in.json():
		return in.writeJSON(ticketsReply{api.Schema, list})
	case list[0].LastGranted.IsZero():
		in.printf("%s: never granted\n", id)
	default:
		in.printf("%s: last granted %s\n", id, render.Moment(list[0].LastGranted))
	}
	return nil
}

// ticketsReply is what the commands that show tickets answer with.
type ticketsReply struct {
	Schema  int          `json:"schema"`
	Tickets []ticketView `json:"tickets"`
}

func noTicket(what, id string) error {
	return notThere(what, "ticket", id, "run `paceline ticket show` to list tickets")
}

func ticketCommand(verb, short, long string) command {
	return command{
		path: "ticket " + verb, short: short, long: long, run: runTicket(verb),
		args: []arg{{name: "TICKET", kind: argTicket}}, flags: writes,
		examples: []string{"paceline ticket " + verb + " siteA"},
	}
}

// Flags of tickets that sites give each other.
var (
	flagAuto         = boolFlag("auto", "let the sites manage the ticket automatically from now on")
	flagConfirmedOff = textFlag("confirmed-off", "", "with --auto: confirm that you have verified that `SITE`, the ticket holder, is powered off")
)

func withFlags(c command, flags ...flag) command {
	c.flags = slices.Concat(flags, c.flags)
	return c
}

func runTicket(verb string) func(*invocation) error {
	return func(in *invocation) error {
		off := in.c.String("confirmed-off")
		switch {
		case off != "" && !in.c.Bool("auto"):
			return usagef("paceline ticket %s: --confirmed-off requires --auto: a manual change does not consult other sites", verb)
		case !in.c.Bool("auto"):
			return in.ticket(verb, in.arg(0))
		case in.isDryRun():
			return usagef("paceline ticket %s: --dry-run cannot be combined with --auto: the outcome depends on the vote of the other sites", verb)
		}
		return in.siteTicket(in.arg(0), api.SiteTicketRequest{Revoke: verb == "revoke", Off: off})
	}
}

var ticketMoveCommand = command{
	path: "ticket move", short: "move a ticket from this site to another (site switchover)", run: runTicketMove,
	long: "Dependent resources stop at this site before they start at the other, so there is some downtime but they are never\n" +
		"active at both. Only for tickets granted with --auto. Run the command at the site that holds the ticket.",
	args: []arg{{name: "TICKET", kind: argTicket}, {name: "SITE"}}, flags: onlyJSON,
	examples: []string{"paceline ticket move shop west"},
}

func runTicketMove(in *invocation) error {
	return in.siteTicket(in.arg(0), api.SiteTicketRequest{Site: in.arg(1)})
}

// siteTicket has the sites give each other a ticket.
func (in *invocation) siteTicket(id string, r api.SiteTicketRequest) error {
	reply, err := in.api.SiteTicket(in.ctx, id, r)
	return in.respond(reply, err, func() {
		in.printf("%s\n", reply.Ticket.Text())
		if how := reply.Ticket.Takeover(); how != "" {
			in.printf("%s\n", how)
		}
	})
}

func (in *invocation) ticket(verb, id string) error {
	return in.change("", func(yes bool) (*api.ChangeReply, error) {
		return in.api.Ticket(in.ctx, id, api.TicketRequest{
			Action: verb, Message: in.commitMessage(), DryRun: in.isDryRun(), Yes: yes, Wait: in.waitLimit(),
		})
	})
}

var siteTicketCommand = command{
	path: "site ticket", short: "grant, revoke, standby, activate, show or delete a ticket, or show when it was granted", run: runSiteTicket,
	args: []arg{choiceArg("ACTION", "grant", "revoke", "standby", "activate", "show", "time", "delete"),
		{name: "TICKET", kind: argTicket, optional: true}},
	flags: writes, examples: []string{"paceline site ticket grant siteA"},
}

func runSiteTicket(in *invocation) error {
	action, id := in.arg(0), in.arg(1)
	switch action {
	case "show":
		return in.showTickets(in.args[1:])
	case "time":
		return in.ticketTime(id)
	case "grant", "revoke", "standby", "activate", "delete":
		if id == "" {
			return usagef("paceline site ticket %s: missing TICKET", action)
		}
		return in.ticket(action, id)
	}
	return usagef("paceline site ticket: unknown action %q", action).
		withHint("valid actions: grant, revoke, standby, activate, show, time, delete")
}
