package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
)

// These set what people want of a resource beside running or not: its role, and whether the cluster touches it.

// targetRole wants as many instances of a promotable clone promoted as its configuration says, or none of them.
func targetRole(role string) answerFunc {
	return withResource(func(s *handler, ctx context.Context, q *request, r api.ResourceRequest, _ status.Snapshot, t status.Target) (any, error) {
		clone := t.Resource
		for _, a := range t.Ancestors {
			if a.Kind == cib.KindClone {
				clone = a
			}
		}
		if !clone.Promotable() {
			return nil, q.refusal("%s has no promoted role: it is not a promotable clone", t.Resource.ID).
				WithHint("create one with `paceline configure clone ID %s meta promotable=true`", t.Resource.ID)
		}
		e := resourceEdit(q, r, setMetaThroughout(clone, "target-role", role))
		e.named = status.Primitives(clone)
		return s.commit(ctx, q, e)
	})
}

// maintain begins the maintenance of a resource, which also ends its monitoring. Off ends the maintenance.
func (s *handler) maintain(ctx context.Context, q *request, r api.ResourceRequest) (any, error) {
	if r.Off {
		return hands("maintenance", "false", true)(s, ctx, q)
	}
	return hands("maintenance", "true", false)(s, ctx, q)
}

// hands sets a boolean meta attribute on a resource. Where that takes a person's earlier word back, the attribute goes,
// everywhere in the resource, and is set only if something the resource inherits says otherwise.
func hands(name, value string, back bool) answerFunc {
	return withResource(func(s *handler, ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
		cfg := &snap.CIB.Configuration
		var batch []cib.Change
		if !back {
			batch = setMetaThroughout(t.Resource, name, value).Batch
		} else {
			batch = dropMeta([]*cib.Resource{t.Resource}, name, func(_ *cib.Resource, v string) bool { return v != value })
			if want := value == "true"; settings.Of(cfg).MetaTrue(status.Bare(t.Resource), t.Ancestors, name, want) != want {
				batch = append(batch, setMeta(t.Resource.ID, name, &value))
			}
		}
		reply, err := s.commit(ctx, q, resourceEdit(q, r, cib.Change{Batch: batch}))
		if err == nil && back && settings.Of(cfg).Maintenance() {
			reply.Notes = append(reply.Notes, "the whole cluster is in maintenance mode: `paceline maintenance off` ends it")
		}
		return reply, err
	})
}

// ban keeps a resource away from a node until it is cleared, or for a time. Without a node it is the one it runs on.
func (s *handler) ban(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	m := mover{s: s, q: q, r: r, resource: t.Top(), members: status.Primitives(t.Top()), cfg: &snap.CIB.Configuration}
	if m.resource.Promotable() && r.Node == "" {
		m.role = "Promoted"
	}
	m.from = r.Node
	if r.Node == "" {
		m.from = m.where(s.planOf(ctx, snap, time.Now()).Active)
		if m.from == "" {
			return nil, q.refusal("%s is not running: specify the node to ban it from", m.resource.ID)
		}
	} else if _, err := s.findNode(ctx, snap.CIB, r.Node); err != nil {
		return nil, err
	}
	m.r.Node, m.r.Stay = "", true // a ban expires only with Until
	l := m.constraint(m.end(time.Now()))
	var batch []cib.Change
	for _, old := range status.Leftovers(m.cfg) {
		// The ban goes before an earlier preference for the same node; bans of other nodes stay.
		if old.Resource == m.resource.ID && old.Node == m.from {
			batch = append(batch, dropConstraint(old.ID))
		}
	}
	batch = append(batch, putLocation(l))
	reply, err := s.commit(ctx, q, resourceEdit(q, r, cib.Change{Batch: batch}))
	if err == nil && !r.DryRun {
		reply.Notes = append(reply.Notes, m.stays())
	}
	return reply, err
}

func valueEdit(r api.ValueRequest, what string, change cib.Change) edit {
	return edit{
		change: change, message: cmp.Or(r.Message, what), dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait),
	}
}

// valueText is what a value request does, in words.
func valueText(r api.ValueRequest, section, object string) string {
	if r.Value == nil {
		return fmt.Sprintf("delete %s %s of %s", section, r.Name, object)
	}
	return fmt.Sprintf("set %s %s of %s", section, r.Name, object)
}

// resourceValue sets or deletes a parameter, meta attribute or utilization of a resource.
func (s *handler) resourceValue(ctx context.Context, q *request, r api.ValueRequest, snap status.Snapshot) (any, error) {
	t, err := status.Find(&snap.CIB.Configuration, q.PathValue("resource"))
	if err != nil {
		return nil, err
	}
	if err := q.requireReadableValue(r.Name, "resource "+t.Resource.ID, func(c *cib.CIB) []cib.NVSet { return setsOf(c.Resource(t.Resource.ID)) }); err != nil {
		return nil, err
	}
	what := valueText(r, r.Section, t.Resource.ID)
	if r.Section == api.SectionMeta && r.Value != nil && slices.Contains([]string{"target-role", "is-managed", "maintenance"}, r.Name) {
		return s.commit(ctx, q, valueEdit(r, what, setMetaThroughout(t.Resource, r.Name, *r.Value)))
	}
	if r.Section == api.SectionMeta {
		return s.commit(ctx, q, valueEdit(r, what, setMeta(t.Resource.ID, r.Name, r.Value)))
	}
	var next *cib.Configuration
	switch {
	case r.Section == api.SectionParam && r.Operation != "":
		what += " for its " + r.Operation
		next, err = snap.CIB.Configuration.WithOperationValue(t.Resource.ID, r.Operation, r.Interval, r.Name, r.Value)
	case r.Section == api.SectionParam:
		next, err = snap.CIB.Configuration.WithValue(t.Resource.ID, cib.SectionParams, r.Name, r.Value)
	case r.Section == api.SectionUtilization:
		next, err = snap.CIB.Configuration.WithValue(t.Resource.ID, cib.SectionUtilization, r.Name, r.Value)
	default:
		return nil, q.usageError("invalid kind of resource value %q", r.Section).
			WithHint("use %s, %s or %s", api.SectionParam, api.SectionMeta, api.SectionUtilization)
	}
	if err != nil {
		return nil, q.invalid("%v", err)
	}
	return s.commit(ctx, q, valueEdit(r, what, configureChange(next)))
}

// nodeValue sets or deletes an attribute or capacity of a node. A transient attribute is part of the status.
func (s *handler) nodeValue(ctx context.Context, q *request, r api.ValueRequest, snap status.Snapshot) (any, error) {
	node, err := s.findNode(ctx, snap.CIB, q.PathValue("node"))
	if err != nil {
		return nil, err
	}
	if r.Name == "" {
		return nil, q.usageError("the attribute has no name")
	}
	if err := q.requireReadableValue(r.Name, "node "+node.Uname, func(c *cib.CIB) []cib.NVSet {
		return nodeSets(c, node.ID, r.Transient && r.Section != api.SectionUtilization)
	}); err != nil {
		return nil, err
	}
	switch {
	case r.Section == api.SectionUtilization:
		next, err := snap.CIB.Configuration.WithNodeUtilization(node.Uname, r.Name, r.Value)
		if err != nil {
			return nil, q.invalid("%v", err)
		}
		return s.commit(ctx, q, valueEdit(r, valueText(r, r.Section, node.Uname), configureChange(next)))
	case r.Section != "" && r.Section != "attribute":
		return nil, q.usageError("invalid kind of node value %q", r.Section).
			WithHint("use attribute or utilization")
	case !r.Transient:
		return s.commit(ctx, q, valueEdit(r, valueText(r, "attribute", node.Uname), setNodeAttr(node.Uname, r.Name, r.Value)))
	}
	ns := snap.CIB.NodeState(node.ID)
	if ns == nil {
		return nil, q.refusal("%s has never joined, and a transient attribute exists only while its node is up", node.Uname).
			WithHint("without --until-reboot the attribute is permanent: `paceline node attribute %s set %s VALUE`", cib.ShellWord(node.Uname), cib.ShellWord(r.Name))
	}
	if err := checkReserved(q, r.Name); err != nil {
		return nil, err
	}
	var text string
	switch old := transientOf(ns, r.Name); {
	case r.Value == nil && old != nil:
		text = fmt.Sprintf("node %s: attribute %s=%s removed (until reboot)", node.Uname, r.Name, *old)
	case r.Value != nil && (old == nil || *old != *r.Value):
		text = fmt.Sprintf("node %s: attribute %s=%s (until reboot)", node.Uname, r.Name, *r.Value)
	}
	return s.commitStatus(ctx, q, valueEdit(r, valueText(r, "attribute", node.Uname), cib.TransientChange(ns.ID, r.Name, r.Value)), text)
}

func transientOf(ns *cib.NodeState, name string) *string {
	if v, ok := ns.Transient(name); ok {
		return &v
	}
	return nil
}

// commitStatus commits a change of the status that an operator asked for; text describes it, and is empty if it changes nothing.
func (s *handler) commitStatus(ctx context.Context, q *request, e edit, text string) (*api.ChangeReply, error) {
	e.statusOnly = true
	if text == "" {
		e.change = cib.Change{}
	}
	reply, err := s.commit(ctx, q, e)
	if err != nil || text == "" {
		return reply, err
	}
	object, _, _ := strings.Cut(text, ":")
	reply.Changes = append(reply.Changes, api.Change{Object: object, Kind: "changed", Text: text})
	return reply, nil
}

// ticket changes a ticket's state at this site. A ticket that no constraint names and nobody has granted is refused, so
// that a slip of the finger does not make one.
func (s *handler) ticket(ctx context.Context, q *request, r api.TicketRequest, snap status.Snapshot) (any, error) {
	id := q.PathValue("ticket")
	if err := cmp.Or(checkTicket(q, snap.CIB, id), checkManualTicket(q, snap.CIB, id, r.Action)); err != nil {
		return nil, err
	}
	next := cib.TicketState{ID: id, Granted: "false"}
	for _, t := range snap.CIB.Status.Tickets {
		if t.ID == id {
			next = *t
		}
	}
	before := next
	switch r.Action {
	case "grant":
		if !settings.True(next.Granted, false) {
			next.LastGranted = fmt.Sprint(time.Now().Unix())
		}
		next.Granted = "true"
	case "revoke":
		next.Granted = "false"
	case "standby":
		next.Standby = "true"
	case "activate":
		next.Standby = "false"
	case "delete":
		if settings.True(next.Granted, false) {
			return nil, q.refusal("the ticket is granted here").WithHint("revoke it first: paceline ticket revoke %s", cib.ShellWord(id))
		}
	default:
		return nil, q.usageError("invalid ticket action %q", r.Action).
			WithHint("use grant, revoke, standby, activate or delete")
	}
	set := &cib.SetTicket{ID: id, State: &next}
	text := "ticket " + id + ": " + ticketText(next)
	if r.Action == "delete" {
		set.State, text = nil, "ticket "+id+": state deleted"
	} else if ticketText(before) == ticketText(next) {
		text = ""
	}
	e := edit{change: cib.Change{SetTicket: set}, message: cmp.Or(r.Message, q.what), dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait)}
	reply, err := s.commitStatus(ctx, q, e, text)
	if err == nil && r.Action == "grant" && text != "" {
		reply.Notes = append(reply.Notes, "granted manually: make sure that no other site holds it, because nothing checks this")
	}
	return reply, err
}

func ticketText(t cib.TicketState) string {
	text := "revoked"
	if settings.True(t.Granted, false) {
		text = "granted"
	}
	if settings.True(t.Standby, false) {
		text += ", standby"
	}
	return text
}
