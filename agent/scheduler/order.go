package scheduler

import (
	"cmp"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// ordering is an order between resources, before it is known which actions they have.
type ordering struct {
	id                  string
	first, then         *rsc
	firstTask, thenTask string
	flags               edgeFlag
	inverse             bool
	clonMin             bool
	gate                *action // set orderings with require-all=false: the mark between the sets
	gateThen            *action
	mandatory           bool
	loose               bool // the reverse of an order that some of several satisfy: it forces nothing
}

type orderKind uint8

const (
	orderMandatory orderKind = iota
	orderOptional
	orderSerialize
)

// orderSpec is what an order constraint says, interpreted.
type orderSpec struct {
	id                  string
	kind                orderKind
	symmetric           bool
	firstTask, thenTask string
}

func (w *world) unpackOrder(c *cib.Order) {
	s := orderSpec{id: c.ID, symmetric: true}
	switch c.Kind {
	case "":
		if c.Score != "" {
			if n, err := cib.ParseScore(c.Score); err == nil && n <= 0 {
				s.kind = orderOptional
			}
		}
	case "Mandatory":
	case "Optional":
		s.kind = orderOptional
	case "Serialize":
		s.kind = orderSerialize
	default:
		w.problemf("constraint %s: invalid kind %q; using Mandatory", c.ID, c.Kind)
	}
	if s.kind == orderSerialize {
		s.symmetric = false
	}
	if c.Symmetrical != "" {
		if b, err := cib.ParseBool(c.Symmetrical); err == nil && !(s.kind == orderSerialize && b) {
			s.symmetric = b
		} else {
			w.problemf("constraint %s: symmetrical=%q is not valid here; it is ignored", c.ID, c.Symmetrical)
		}
	}
	if len(c.Sets) > 0 {
		w.orderSets(c, s)
		return
	}
	s.firstTask, s.thenTask = cmp.Or(c.FirstAction, taskStart), cmp.Or(c.ThenAction, c.FirstAction, taskStart)
	firsts, thens := w.lookup(c.First, c.ID), w.lookup(c.Then, c.ID)
	for _, f := range firsts {
		for _, t := range thens {
			w.orderPair(s, f, t, c.RequireAll)
		}
	}
}

// orderPair makes the ordering of two resources, and its reverse when it is symmetrical.
func (w *world) orderPair(s orderSpec, first, then *rsc, requireAll string) {
	if first == then {
		return
	}
	o := &ordering{id: s.id, first: first, then: then, firstTask: s.firstTask, thenTask: s.thenTask,
		flags: s.flags(false), mandatory: s.kind == orderMandatory}
	o.clonMin = requireAll != "" && !settings.True(requireAll, true) && first.hasInstances() && first.cloneMin() == 0
	held := w.addOrdering(o)
	if !s.symmetric {
		return
	}
	back := &ordering{id: s.id, first: then, then: first, firstTask: inverse[s.thenTask], thenTask: inverse[s.firstTask],
		flags: s.flags(true), inverse: true, mandatory: s.kind == orderMandatory}
	switch {
	case o.clonMin || first.cloneMin() > 0:
		back.flags, back.loose = 0, true
	case !held:
		back.flags = 0 // nothing is started for the other, so nothing has to stop for it
	}
	if back.firstTask != "" && back.thenTask != "" {
		w.addOrdering(back)
	}
}

// addOrdering adds an ordering, unless a constraint before it orders the same two: that one holds. What binds contents to their container holds in
// any case.
func (w *world) addOrdering(o *ordering) bool {
	k := orderKey{o.first, o.then, o.firstTask, o.thenTask}
	if old := w.ordered[k]; old != nil && !strings.HasPrefix(o.id, "#") {
		if old.flags != o.flags && !o.inverse {
			w.problemf("constraint %s: the earlier constraint %s orders %s and %s differently and takes precedence; remove one of the two",
				o.id, old.id, o.first.id, o.then.id)
		}
		return false
	}
	w.ordered[k] = o
	w.orderings = append(w.orderings, o)
	return true
}

// orderKey is what an ordering is about.
type orderKey struct {
	first, then         *rsc
	firstTask, thenTask string
}

// flags are those of the edges of an order: of its reverse if back.
func (s orderSpec) flags(back bool) edgeFlag {
	var f edgeFlag
	switch s.kind {
	case orderSerialize:
		return serial
	case orderOptional:
		return 0
	}
	if back {
		return forcesFirst
	}
	f = forcesThen | needsFirst
	if !s.symmetric {
		f |= oneWay
	}
	return f
}

var inverse = map[string]string{taskStart: taskStop, taskStop: taskStart, taskPromote: taskDemote, taskDemote: taskPromote}

// orderSets makes the orderings within and between the sets of a constraint.
func (w *world) orderSets(c *cib.Order, s orderSpec) {
	sets := w.members(c.Sets, c.ID)
	for i := range sets {
		w.orderWithin(s, &sets[i])
	}
	for i := 0; i+1 < len(sets); i++ {
		w.orderBetween(s, &sets[i], &sets[i+1])
	}
}

func setTask(m *setMembers) string { return cmp.Or(strings.ToLower(m.conf.Action), taskStart) }

func (w *world) orderWithin(s orderSpec, m *setMembers) {
	s.firstTask, s.thenTask = setTask(m), setTask(m)
	if s.kind == orderSerialize {
		for i := range m.rscs {
			for j := 0; j < i; j++ {
				w.orderPair(s, m.rscs[j], m.rscs[i], "")
			}
		}
		return
	}
	if !m.sequential {
		return
	}
	for i := 1; i < len(m.rscs); i++ {
		w.orderPair(s, m.rscs[i-1], m.rscs[i], "")
	}
}

func (w *world) orderBetween(s orderSpec, a, b *setMembers) {
	if len(a.rscs) == 0 || len(b.rscs) == 0 {
		return
	}
	s.firstTask, s.thenTask = setTask(a), setTask(b)
	if !settings.True(a.conf.RequireAll, true) && s.kind != orderSerialize {
		w.orderSome(s, a, b)
		return
	}
	for _, f := range a.last() {
		for _, t := range b.first() {
			w.orderPair(s, f, t, "")
		}
	}
}

// orderSome makes a mark that some member of a set has to reach before the next set may go on.
func (w *world) orderSome(s orderSpec, a, b *setMembers) {
	gate := w.pseudoAction("one-or-more:"+a.conf.ID, s.id, 1)
	for _, f := range a.rscs {
		w.orderings = append(w.orderings, &ordering{id: s.id, first: f, firstTask: s.firstTask, gateThen: gate,
			flags: anyOf})
	}
	for _, t := range b.rscs {
		w.orderings = append(w.orderings, &ordering{id: s.id, then: t, thenTask: s.thenTask, gate: gate,
			flags: needsFirst})
	}
	if !s.symmetric {
		return
	}
	for _, f := range a.rscs {
		for _, t := range b.first() {
			back := &ordering{id: s.id, first: t, then: f, firstTask: inverse[s.thenTask], thenTask: inverse[s.firstTask],
				inverse: true, loose: true}
			if back.firstTask != "" && back.thenTask != "" {
				w.orderings = append(w.orderings, back)
			}
		}
	}
}

// unpackTicket ties resources to a ticket.
func (w *world) unpackTicket(c *cib.RscTicket) {
	t := w.tickets[c.Ticket]
	if t == nil {
		t = &ticket{id: c.Ticket}
		w.tickets[c.Ticket] = t
	}
	tie := func(id, roleText string) {
		for _, r := range w.lookup(id, c.ID) {
			r.tickets = append(r.tickets, &rscTicket{ticket: t, role: parseRole(roleText), loss: c.LossPolicy})
			if c.LossPolicy == "fence" && !w.opts.fencing {
				w.problem("constraint " + c.ID + ": loss-policy fence requires fencing, which is disabled; using stop")
				r.tickets[len(r.tickets)-1].loss = "stop"
			}
		}
	}
	if c.Resource != "" {
		tie(c.Resource, c.Role)
	}
	for i := range c.Sets {
		s := w.set(&c.Sets[i])
		for _, id := range s.Resources {
			tie(id, s.Role)
		}
	}
}

func (w *world) unpackTickets() {
	w.tickets = map[string]*ticket{}
	for _, s := range w.cib.Status.Tickets {
		t := &ticket{id: s.ID}
		t.granted, _ = cib.ParseBool(s.Granted)
		t.standby, _ = cib.ParseBool(s.Standby)
		_, t.shared = settings.GivenBySites(s)
		_, t.enforced = settings.Enforced(s)
		w.tickets[s.ID] = t
	}
}
