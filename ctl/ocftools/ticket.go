package ocftools

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// ticketCall holds the options of crm_ticket.
type ticketCall struct {
	command, value, ticket string
	newValue, fallback     string
	force                  bool
}

// crmTicket prints and changes the tickets of this site. booth calls it.
func crmTicket(c *call) error {
	t := ticketCall{command: "info"}
	o := commonOptions(c)
	o.commands(&t.command, [][]string{
		{"info", "l"}, {"details", "L"}, {"raw", "w"}, {"query-xml", "q"}, {"constraints", "c"},
		{"grant", "g"}, {"revoke", "r"}, {"standby", "s"}, {"activate", "a"}, {"cleanup", "C"},
	})
	o.commandWith(&t.command, &t.value, "get-attr", "G")
	o.commandWith(&t.command, &t.value, "set-attr", "S")
	o.refused("a ticket is granted, revoked, in standby or active; custom attributes are not supported",
		"delete-attr", "D", "set-name", "n", "nvpair", "i")
	o.text(&t.newValue, "attr-value", "v")
	o.text(&t.fallback, "default", "d")
	o.text(&t.ticket, "ticket", "t")
	o.bool(&t.force, "force", "f")
	o.accept(noValue, "quiet", "Q")
	if err := o.parse(c); err != nil {
		return err
	}
	needs := !slices.Contains([]string{"info", "details", "raw", "constraints"}, t.command)
	if needs && t.ticket == "" {
		return fail(exitUsage, "Must supply ticket ID with -t")
	}
	if t.command == "set-attr" {
		yes, err := cib.ParseBool(t.newValue)
		if err != nil || t.value != "granted" && t.value != "standby" {
			return fail(exitUnsupported, "--set-attr supports only granted and standby, with the value true or false")
		}
		t.command = map[string]string{"granted true": "grant", "granted false": "revoke", "standby true": "standby",
			"standby false": "activate"}[fmt.Sprint(t.value, " ", yes)]
	}
	switch t.command {
	case "grant", "revoke":
		if !t.force {
			return fail(exitPrivilege, "--force is required: the cluster cannot check whether ticket %s is granted at another site", t.ticket)
		}
	case "standby", "activate":
	case "cleanup":
		t.command = "delete"
	default:
		return t.print(c, o)
	}
	_, err := c.daemon.Ticket(c.ctx, t.ticket, api.TicketRequest{Action: t.command, Message: t.command + " by " + c.origin(), Yes: true})
	return err
}

func (t *ticketCall) print(c *call, o *options) error {
	reply, err := c.state()
	if err != nil {
		return err
	}
	other := func(s *cib.TicketState) bool { return filteredOut(t.ticket, s.ID) }
	all := slices.DeleteFunc(reply.CIB.Status.OwnTickets(), other)
	switch {
	case t.command == "constraints":
		return t.constraints(c, reply.CIB)
	case t.command == "get-attr":
		if len(all) > 0 {
			v := map[string]string{
				"granted": cmp.Or(all[0].Granted, "false"), "standby": all[0].Standby, "last-granted": all[0].LastGranted,
			}[t.value]
			if v != "" {
				c.say(v+"\n", element("ticket", "id", t.ticket, t.value, v))
				return nil
			}
		}
		if o.has("default") {
			c.say(t.fallback+"\n", element("ticket", "id", t.ticket, t.value, t.fallback))
			return nil
		}
		return failure{code: exitNoSuch}
	case t.ticket != "" && len(all) == 0:
		return fail(exitNoSuch, "Could not query ticket XML: No such device or address")
	case t.command == "query-xml":
		s := element("ticket_state", "id", all[0].ID, "granted", cmp.Or(all[0].Granted, "false"),
			unless(all[0].LastGranted == "", "last-granted"), all[0].LastGranted, unless(all[0].Standby == "", "standby"), all[0].Standby)
		c.say("State XML:\n\n"+xmlText(s), s)
		return nil
	}
	var text strings.Builder
	list := tickets(&cib.CIB{Status: cib.Status{Tickets: all}})
	for _, e := range list.ChildElements() {
		if t.command == "raw" {
			fmt.Fprintln(&text, get(e, "id"))
		} else {
			fmt.Fprintf(&text, "%s\t%s%s\n", get(e, "id"), get(e, "status"), given(" last-granted=", get(e, "last-granted")))
		}
	}
	c.say(text.String(), list)
	return nil
}

func (t *ticketCall) constraints(c *call, state *cib.CIB) error {
	list := element("constraints")
	for _, k := range state.Configuration.Constraints {
		if k.Ticket != nil && !filteredOut(t.ticket, k.Ticket.Ticket) {
			addElement(list, "rsc_ticket", "id", k.Ticket.ID, "rsc", k.Ticket.Resource, "ticket", k.Ticket.Ticket,
				"loss-policy", cmp.Or(k.Ticket.LossPolicy, "stop"))
		}
	}
	c.say("Constraints XML:\n\n"+xmlText(list), list)
	return nil
}

// crmVerify says whether a configuration has errors.
func crmVerify(c *call) error {
	var a cibCall
	var live bool
	o := commonOptions(c)
	o.bool(&live, "live-check", "L")
	o.text(&a.file, "xml-file", "x")
	o.bool(&a.pipe, "xml-pipe", "p")
	o.text(&a.text, "xml-text", "X")
	o.refused("use `cibadmin --query` to print the XML", "save-xml", "S")
	if err := o.parse(c); err != nil {
		return err
	}
	var state *cib.CIB
	if given, err := a.input(c); err != nil {
		return err
	} else if given != nil {
		if state, err = decodeEdited(given); err != nil {
			return err
		}
	} else if !live {
		return fail(exitUsage, "No configuration source specified. Use --live-check, --xml-file, --xml-pipe or --xml-text")
	} else if reply, err := c.state(); err != nil {
		return err
	} else {
		state = reply.CIB
	}
	bad := false
	for _, p := range cib.Validate(state) {
		if p.Severity == cib.SeverityError || c.verbose {
			c.warn("%s: %s: %s", p.Severity, p.Object, p.Message)
		}
		bad = bad || p.Severity == cib.SeverityError
	}
	if bad {
		return fail(exitConfig, "Errors found during check: config not valid")
	}
	return nil
}
