package cibxml

import (
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
)

func (d *decoder) status(e *etree.Element, s *cib.Status) {
	d.attrs(e, none, nil)
	for _, child := range e.ChildElements() {
		switch child.Tag {
		case "node_state":
			s.Nodes = append(s.Nodes, d.nodeState(child))
		case "tickets":
			d.attrs(child, none, nil)
			d.tickets(child, s)
		case "paceline-fencing":
			d.attrs(child, none, nil)
			d.fencing(child, s)
		case "paceline-access":
			d.attrs(child, none, nil)
			d.access(child, s)
		default:
			d.unknown(child)
		}
	}
}

func (d *decoder) nodeState(e *etree.Element) *cib.NodeState {
	n := &cib.NodeState{Since: d.number64(e, "paceline-since")}
	d.attrs(e, n.XMLAttributes, &n.Extra, "paceline-since")
	for _, child := range e.ChildElements() {
		switch child.Tag {
		case "lrm":
			n.HasHistory = true
			d.attrs(child, none, nil, "id") // repeats the node's
			for list := range d.children(child, "lrm_resources") {
				d.attrs(list, none, nil, "id") // always "lrm_resources"
				d.histories(list, n)
			}
		case "transient_attributes":
			d.attrs(child, none, nil, "id")
			d.nvsets(child, setsByTag{"instance_attributes": &n.Attributes, "utilization": &n.Utilization})
		default:
			d.unknown(child)
		}
	}
	return n
}

func (d *decoder) histories(e *etree.Element, n *cib.NodeState) {
	n.Resources = append(n.Resources, d.taken[e]...)
	for child := range d.children(e, "lrm_resource") {
		h := &cib.ResourceHistory{}
		d.attrs(child, h.XMLAttributes, &h.Extra)
		for op := range d.children(child, "lrm_rsc_op") {
			record := &cib.OpRecord{}
			d.leafAttrs(op, record.XMLAttributes, &record.Extra)
			h.Ops = append(h.Ops, record)
		}
		n.Resources = append(n.Resources, h)
	}
}

// tickets reads both forms: a ticket_state for each ticket, and the pairs of old documents.
func (d *decoder) tickets(e *etree.Element, s *cib.Status) {
	for _, child := range e.ChildElements() {
		switch child.Tag {
		case "ticket_state":
			t := &cib.TicketState{}
			d.leafAttrs(child, t.XMLAttributes, &t.Extra)
			s.Tickets = append(s.Tickets, t)
		case "instance_attributes":
			for _, pair := range d.nvset(child).Pairs {
				if !oldTicket(pair, s) {
					d.warn(child, "pair %s=%q does not belong to a ticket", pair.Name, pair.Value)
				}
			}
		default:
			d.unknown(child)
		}
	}
}

// oldTicket puts a pair like granted-ticket-T=true into the state of ticket T.
func oldTicket(pair cib.NVPair, s *cib.Status) bool {
	for _, prefix := range []string{"granted-ticket-", "last-granted-", "standby-"} {
		id, found := strings.CutPrefix(pair.Name, prefix)
		if !found || id == "" {
			continue
		}
		var state *cib.TicketState
		for _, t := range s.Tickets {
			if t.ID == id {
				state = t
			}
		}
		if state == nil {
			state = &cib.TicketState{ID: id}
			s.Tickets = append(s.Tickets, state)
		}
		switch prefix {
		case "granted-ticket-":
			state.Granted = pair.Value
		case "last-granted-":
			state.LastGranted = pair.Value
		default:
			state.Standby = pair.Value
		}
		return true
	}
	return false
}

func (d *decoder) fencing(e *etree.Element, s *cib.Status) {
	for child := range d.children(e, "event") {
		f := &cib.FenceEvent{
			Started:   d.number64(child, "started"),
			Completed: d.number64(child, "completed"),
			Attempt:   int(d.number64(child, "attempt")),
		}
		d.leafAttrs(child, f.XMLAttributes, nil, "started", "completed", "attempt")
		s.Fencing = append(s.Fencing, f)
	}
}

func (d *decoder) access(e *etree.Element, s *cib.Status) {
	for child := range d.children(e, "token") {
		t := &cib.AccessToken{Created: d.number64(child, "created"), Expires: d.number64(child, "expires")}
		d.leafAttrs(child, t.XMLAttributes, nil, "created", "expires")
		s.Access = append(s.Access, t)
	}
}
