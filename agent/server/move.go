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

// move puts a resource on a node (or away from where it is), waits until it is there, and takes the preference that did it
// away again, unless the request asks for it to stay. While it works the preference carries an end date, so that it does
// not outlive a coordinator that dies in between.
func (s *handler) move(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	m := mover{s: s, q: q, r: r, resource: t.Top(), members: status.Primitives(t.Top()), cfg: &snap.CIB.Configuration}
	m.what, m.stopped = q.what+" away", status.KeptStopped(m.cfg, t)
	if r.Node != "" {
		m.what = q.what + " to " + r.Node
	}
	m.r.Message = cmp.Or(r.Message, m.what)
	if m.resource.Kind == cib.KindClone && !m.resource.Promotable() {
		return nil, q.refusal("%s is a clone: it already runs on multiple nodes", m.resource.ID).
			WithHint("keep it off a node with a location constraint, or use `paceline node standby NODE`")
	}
	if m.resource.Promotable() {
		m.role = "Promoted"
	}
	plan := s.planOf(ctx, snap, time.Now())
	m.from = m.where(plan.Active)
	if r.Node != "" {
		if _, err := s.findNode(ctx, snap.CIB, r.Node); err != nil {
			return nil, err
		}
		leaves := cmp.Or(m.where(plan.Wanted), m.from) != m.from || slices.ContainsFunc(m.members, func(id string) bool { return migrationTarget(snap.CIB.NodeState(r.Node), id) != "" })
		if m.from == r.Node && !leaves && r.Until == 0 && !r.Stay && !snap.Pending {
			reply := emptyReply(snap, m.resource.ID+" is already running on "+r.Node)
			reply.Settled = true
			return reply, nil
		}
	} else if m.from == "" {
		return nil, q.refusal("%s is not running, so it cannot be moved away", m.resource.ID).
			WithHint("`paceline explain %s` shows why it is not running", m.resource.ID)
	}
	e := resourceEdit(m.q, m.r, m.change(m.end(time.Now())))
	e.moved = m.members
	var err error
	if e.foreseen, err = m.foresee(snap, e.change); err != nil {
		return nil, err
	}
	return m.carryOut(ctx, e)
}

// mover is one move on its way.
type mover struct {
	s        *handler
	q        *request
	r        api.ResourceRequest
	cfg      *cib.Configuration
	resource *cib.Resource // what moves: the outermost collection of what was named
	members  []string
	role     string // Promoted: only that role moves
	from     string
	stopped  string // why the configuration keeps it stopped
	what     string // "move resource web to node2"
}

// where returns the node on which the resource is, by its first active member.
func (m *mover) where(list []status.Placement) string {
	for _, id := range m.members {
		for _, p := range list {
			if status.BaseID(p.Resource) == id && p.Node != "" && (m.role == "" && p.Role != "Stopped" || m.role != "" && promoted(p.Role)) {
				return p.Node
			}
		}
	}
	return ""
}

// unpromotedOn says whether an instance is on a node, and is not promoted there.
func (m *mover) unpromotedOn(list []status.Placement, node string) bool {
	return slices.ContainsFunc(list, func(p status.Placement) bool {
		return p.Node == node && p.Role != "Stopped" && !promoted(p.Role) && slices.Contains(m.members, status.BaseID(p.Resource))
	})
}

func promoted(role string) bool { return role == "Promoted" || role == "Master" }

// constraint makes the preference. A zero end makes one that stays.
func (m *mover) constraint(end time.Time) *cib.Location {
	id, score, node := status.PreferPrefix+m.resource.ID, "INFINITY", m.r.Node
	if node == "" {
		id, score, node = status.BanPrefix+m.resource.ID+"-on-"+m.from, "-INFINITY", m.from
		for slices.ContainsFunc(status.Leftovers(m.cfg), func(l api.Constraint) bool { return l.ID == id && l.Node != "" && l.Node != node }) {
			id += "-2" // that ban has followed a renamed node
		}
	}
	if end.IsZero() {
		return &cib.Location{ID: id, Resource: m.resource.ID, Role: m.role, Node: node, Score: score}
	}
	return expiring(id, m.resource.ID, m.role, score, end, nodeExpression(id+"-node", "eq", node))
}

// change replaces an earlier preference of the resource, and a ban from the target, by a new preference. Bans from other nodes stay.
func (m *mover) change(end time.Time) cib.Change {
	own := m.constraint(end).ID
	batch := dropLeftovers(m.cfg, m.resource.ID, func(l api.Constraint) bool {
		return l.ID == own || !strings.HasPrefix(l.ID, status.BanPrefix) || m.r.Node != "" && l.Node == m.r.Node
	})
	return cib.Change{Batch: append(batch, putLocation(m.constraint(end)))}
}

// dropOwn makes the changes that remove this move's constraint, unless a move to another node has replaced it.
func (m *mover) dropOwn() []cib.Change {
	own := m.constraint(time.Time{}).ID
	return dropLeftovers(m.cfg, m.resource.ID, func(l api.Constraint) bool { return l.ID == own && l.Node == cmp.Or(m.r.Node, m.from) })
}

// end is when the preference ends by itself; zero for one that stays.
func (m *mover) end(now time.Time) time.Time {
	switch {
	case m.r.Until > 0:
		return now.Add(time.Duration(m.r.Until))
	case m.r.Stay:
		return time.Time{}
	}
	return now.Add(max(MoveExpiry, time.Duration(m.r.Wait)+time.Minute))
}

// foresee plans for a move, and refuses one that the scheduler would not make, with its reasons.
func (m *mover) foresee(snap status.Snapshot, change cib.Change) (foreseen, error) {
	if m.r.Node == "" {
		return foreseen{}, nil
	}
	next, err := cib.Apply(snap.CIB, change)
	if err != nil {
		return foreseen{}, m.q.invalid("%v", err)
	}
	p := m.s.plan(next, time.Now())
	if m.where(p.Wanted) == m.r.Node || len(p.Wanted) == 0 {
		return foreseen{snap.Revision, &p}, nil
	}
	if m.role != "" && m.unpromotedOn(p.Wanted, m.r.Node) {
		if why, hint := status.PromotionObstacle(snap.CIB, m.members, m.r.Node, m.from); why != "" {
			return foreseen{}, m.q.refusal("%s would not be promoted on %s: %s", m.resource.ID, m.r.Node, why).WithHint("%s", hint)
		}
		if id := m.promotionBan(next); id != "" {
			return foreseen{}, m.q.refusal("%s would not be promoted on %s: the location constraint %s forbids it", m.resource.ID, m.r.Node, id).
				WithHint("choose another node, or remove the constraint: `paceline configure delete %s`", id)
		}
	}
	var why []string
	for _, r := range p.Reasons {
		own := strings.Contains(r.Text, status.PreferPrefix+m.resource.ID)
		if (r.Node == m.r.Node || strings.Contains(r.Text, "is blocked")) && !own && (r.Resource == m.resource.ID || slices.Contains(m.members, status.BaseID(r.Resource))) {
			why = append(why, r.Text)
		}
	}
	text := strings.Join(why, "; ")
	return foreseen{}, m.q.refusal("%s would not run on %s: %s", m.resource.ID, m.r.Node, cmp.Or(m.stopped, text, "the scheduler places it elsewhere")).
		WithHint("`paceline explain %s %s` shows details", m.resource.ID, m.r.Node)
}

// carryOut commits the preference, waits until the resource has moved, and takes the preference back.
func (m *mover) carryOut(ctx context.Context, e edit) (any, error) {
	wait := cmp.Or(time.Duration(m.r.Wait), api.WaitDefault)
	e.wait, e.step, e.last = wait, true, true
	if m.r.DryRun {
		return m.s.commit(ctx, m.q, e)
	}
	// From here on it ends in good order, whether or not somebody listens.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+api.RequestMax)
	defer cancel()
	reply, err := m.s.commit(ctx, m.q, e)
	if err != nil {
		return nil, err
	}
	snap, err := m.s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	m.cfg = &snap.CIB.Configuration
	plan := m.s.planOf(ctx, snap, time.Now())
	at := m.where(plan.Active)
	if !m.reached(at) {
		if !reply.Settled && m.reached(m.where(plan.Wanted)) {
			// Withdrawing the preference now would restart the resource where it was, and turn a live migration into a reboot.
			return nil, api.Errorf(api.CodeFailed, m.q.what, "the move did not finish within %v and is still in progress", wait).
				WithHint("the move continues: `paceline status` shows its progress, and how long its location constraint remains")
		}
		return nil, m.giveUp(ctx, snap.CIB, at, reply)
	}
	if m.r.Until > 0 || m.r.Stay {
		reply.Notes = append(reply.Notes, m.stays())
		return reply, nil
	}
	return reply, m.release(ctx, snap.CIB, at, reply)
}

// reached reports whether a node is where the move is to end.
func (m *mover) reached(node string) bool {
	return node != "" && (node == m.r.Node || m.r.Node == "" && node != m.from)
}

// giveUp takes the preference back after a move that did not arrive.
func (m *mover) giveUp(ctx context.Context, c *cib.CIB, at string, reply *api.ChangeReply) error {
	what := "it is not running now"
	if at != "" {
		what = "it is running on " + at
	}
	why := "the move failed: " + what
	if !reply.Settled && len(reply.Notes) > 0 {
		why += "; " + reply.Notes[len(reply.Notes)-1]
	}
	for _, f := range status.Failures(c) {
		if !slices.Contains(m.members, status.BaseID(f.Resource)) {
			continue
		}
		switch {
		case f.Node == m.r.Node:
			why += fmt.Sprintf("; %s of %s failed on %s: %s", f.Operation, f.Resource, f.Node, cmp.Or(f.Reason, f.RCText))
		case f.Node == m.from && f.Operation == "migrate_to": // what the target refuses fails on the source
			why += fmt.Sprintf("; it cannot migrate live: %s", cmp.Or(f.Reason, f.RCText))
		}
	}
	err := api.Errorf(api.CodeFailed, m.q.what, "%s", why).WithHint("the location constraint was removed; `paceline explain %s` shows why it is placed where it is", m.resource.ID)
	if drop := m.dropOwn(); len(drop) == 0 {
		err.Hint = "another command has removed or replaced its location constraint"
	} else if _, derr := m.s.followUp(ctx, m.q, c, cib.Change{Batch: drop}, m.what+": withdrawn"); derr != nil {
		err.Hint = "the location constraint remains; to remove it: `paceline resource clear " + m.resource.ID + "`"
	}
	return err
}

// release removes the preference if the resource stays where it is without it; else it keeps it and says so.
func (m *mover) release(ctx context.Context, c *cib.CIB, at string, reply *api.ChangeReply) error {
	drop := cib.Change{Batch: m.dropOwn()}
	if len(drop.Batch) == 0 {
		return nil
	}
	without, err := cib.Apply(c, cib.Change{Batch: slices.Concat(drop.Batch, dropMoveDelays(c))})
	if err != nil {
		return err
	}
	message := m.what + ": done"
	back := m.where(m.s.plan(without, time.Now()).Wanted)
	change := drop
	if back != at && back != "" {
		change = m.change(time.Time{})
		message += ", constraint kept"
	}
	applied, err := m.s.followUp(ctx, m.q, c, change, message)
	if err != nil {
		return api.AsError(err, m.q.what, "").WithHint("it has moved; `paceline resource clear %s` removes the location constraint", m.resource.ID)
	}
	reply.Revision, reply.ConfigRevision = applied.Revision, applied.ConfigRevision
	reply.Changes = []api.Change{}
	if back != at && back != "" {
		reply.Notes = append(reply.Notes, "it would otherwise move back to "+back+", so "+m.stays())
	}
	return nil
}

// dropMoveDelays returns the changes after which a plan shows where resources end up.
func dropMoveDelays(c *cib.CIB) (out []cib.Change) {
	s := settings.Of(&c.Configuration)
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if _, set := s.Meta(r, ancestors, "move-delay"); set {
			out = append(out, setMeta(r.ID, "move-delay", new("0")))
		}
	})
	return out
}

// stays says what a move leaves behind.
func (m *mover) stays() string {
	id := m.constraint(time.Time{}).ID
	if m.r.Until > 0 {
		return fmt.Sprintf("constraint %s remains until %s", id, time.Now().Add(time.Duration(m.r.Until)).Format(time.DateTime))
	}
	return fmt.Sprintf("constraint %s remains; `paceline resource clear %s` removes it", id, m.resource.ID)
}

// clear removes what moves and bans left behind; with a node, only what names that node.
func (s *handler) clear(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	selected := func(l api.Constraint) bool { return r.Node == "" || l.Node == r.Node }
	batch := dropLeftovers(&snap.CIB.Configuration, t.Resource.ID, selected)
	if t.Top() != t.Resource {
		batch = append(batch, dropLeftovers(&snap.CIB.Configuration, t.Top().ID, selected)...)
	}
	return s.commit(ctx, q, resourceEdit(q, r, cib.Change{Batch: batch}))
}

// dropLeftovers makes the changes that remove the selected constraints of those that moves made for a resource.
func dropLeftovers(c *cib.Configuration, resource string, selected func(api.Constraint) bool) []cib.Change {
	var out []cib.Change
	for _, l := range status.Leftovers(c) {
		if (l.Resource == resource || strings.HasPrefix(l.ID, replicasBan(resource)+clientsInfix)) && selected(l) {
			out = append(out, dropConstraint(l.ID))
		}
	}
	return out
}

// promotionBan returns the ID of a location constraint that keeps the promoted role off the target node; "" if there is none.
func (m *mover) promotionBan(c *cib.CIB) string {
	for _, k := range c.Configuration.Constraints {
		l := k.Location
		if l == nil || l.Node != m.r.Node || !promoted(l.Role) || l.Resource != m.resource.ID && !slices.Contains(m.members, l.Resource) {
			continue
		}
		if score, err := cib.ParseScore(l.Score); err == nil && score <= -cib.Infinity {
			return l.ID
		}
	}
	return ""
}

func putLocation(l *cib.Location) cib.Change {
	return cib.Change{PutConstraint: &cib.PutConstraint{Constraint: cib.Constraint{Location: l}}}
}

func dropConstraint(id string) cib.Change {
	return cib.Change{DropConstraint: &cib.DropConstraint{ID: id}}
}

// nodeExpression compares the name of a node.
func nodeExpression(id, operation, node string) cib.Expression {
	return cib.Expression{Attribute: &cib.AttributeExpr{ID: id, Attribute: "#uname", Operation: operation, Type: "string", Value: node}}
}

// expiring returns a location constraint that holds until end, on the nodes that match all expressions.
func expiring(id, resource, role, score string, end time.Time, nodes ...cib.Expression) *cib.Location {
	expiry := cib.Expression{Date: &cib.DateExpr{ID: id + "-end", Operation: "lt", End: end.UTC().Format("2006-01-02 15:04:05Z")}}
	return &cib.Location{ID: id, Resource: resource, Rules: []*cib.Rule{
		{ID: id + "-rule", Score: score, BooleanOp: "and", Role: role, Expressions: append(nodes, expiry)},
	}}
}
