package scheduler

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// The kinds of a Why.
const (
	WhyNode        = "node"        // the state of the node
	WhyFencing     = "fencing"     // a node must be fenced first
	WhyQuorum      = "quorum"      //
	WhyLocation    = "location"    // Object is the constraint
	WhyColocation  = "colocation"  // Object is the constraint, or the group
	WhyOrder       = "order"       // Object is the constraint, or the group
	WhyTicket      = "ticket"      // Object is the ticket
	WhyUtilization = "utilization" // Object is the attribute that is short
	WhyHealth      = "health"      //
	WhyFailure     = "failure"     // what failed, or is not installed
	WhyTargetRole  = "target-role" // Object is the resource that has it
	WhyUnmanaged   = "unmanaged"   //
	WhyClone       = "clone"       // there is no room for another instance
	WhyAsymmetric  = "asymmetric"  // no constraint allows it, and the cluster asks for one
	WhyScore       = "score"       // another node is worth more
	WhyPromotion   = "promotion"   // no instance is promoted; Object is the clone
	WhyOther       = "other"
)

// Why is one thing that keeps a resource from a node, or from all where Node is empty; for the node where it is placed, what
// put it there.
type Why struct {
	Resource string `json:"resource"` // instance or member
	Node     string `json:"node,omitempty"`
	Kind     string `json:"kind"`
	Object   string `json:"object,omitempty"`
	Partner  string `json:"partner,omitempty"` // of a constraint: the other resource
	Needed   string `json:"needed,omitempty"`  // of utilization and clone-max the value that would do; of a constraint and of target-role the role that is lacking
	Text     string `json:"text"`
}

// Why lists what holds for the primitives of a resource: first what holds for it everywhere, then node by node. It is made
// on demand, since it looks at every node.
func (r *Result) Why(resource string) []Why {
	w := r.world
	if w == nil {
		return nil
	}
	var out []Why
	for _, r := range w.whyIndex.primitives[resource] {
		out = append(out, w.whyAnywhere(r)...)
		for _, n := range w.nodes {
			if n != r.assigned || n.unusableWhy() != "" {
				out = append(out, w.whyNotOn(r, n)...)
			}
		}
	}
	return out
}

func (r *rsc) because(n *node, kind, object, format string, args ...any) Why {
	y := Why{Resource: r.id, Kind: kind, Object: object, Text: fmt.Sprintf(format, args...)}
	if n != nil {
		y.Node = n.name
	}
	return y
}

// becauseOf is because with the other resource of a constraint.
func (r *rsc) becauseOf(partner, kind, object, format string, args ...any) Why {
	y := r.because(nil, kind, object, format, args...)
	y.Partner = partner
	return y
}

// whyAnywhere is what holds for an instance on every node.
func (w *world) whyAnywhere(r *rsc) []Why {
	var out []Why
	say := func(kind, object, format string, args ...any) {
		out = append(out, r.because(nil, kind, object, format, args...))
	}
	switch {
	case r.blocked:
		say(WhyFailure, "", "it is blocked: %s", r.blockedWhy)
	case !r.managed && w.opts.maintenance:
		say(WhyUnmanaged, "maintenance-mode", "the cluster is in maintenance mode: nothing is started, stopped or monitored")
	case !r.managed && r.maintained() != "":
		say(WhyUnmanaged, r.maintained(), "%s is in maintenance: the cluster does not manage or monitor it", r.maintained())
	case r.leftOn != nil:
		say(WhyNode, r.leftOn.name, "%s", r.leftWhy())
	case !r.managed && r.current() != nil && r.current().maintenance:
		say(WhyNode, r.current().name, "%s, where it is active, is in maintenance, so its resources are left as they are", r.current().name)
	case r.heldFor != nil:
		say(WhyNode, r.heldFor.name, "it is held for %s, where it ran, until the maintenance of that node ends", r.heldFor.name)
	case !r.managed:
		say(WhyUnmanaged, "", "it is not managed (is-managed=false): the cluster does not start or stop it")
	}
	if r.formerWhy != "" {
		say(WhyOther, "", "%s", r.formerWhy)
	}
	if by := r.targetOf(); by != "" && r.target == roleStopped {
		say(WhyTargetRole, by, "target-role of %s is Stopped", by)
	}
	for x := r; x != nil; x = x.parent {
		for _, t := range x.tickets {
			if why := t.ticket.whyLacking(); why != "" && t.role != rolePromoted {
				say(WhyTicket, t.ticket.id, "%s", why)
			}
		}
	}
	out = append(out, w.whyOrder(r)...)
	out = append(out, w.whyTogether(r)...)
	out = append(out, w.whyNoPrimary(r)...)
	if w.opts.stopAll {
		say(WhyOther, "stop-all-resources", "stop-all-resources is set")
	}
	if !w.quorum && w.opts.noQuorum != quorumIgnore && r.requires != requireNothing {
		say(WhyQuorum, "", "there is no quorum, and no-quorum-policy does not allow it to start")
	}
	for _, n := range r.running {
		if n.unclean {
			text := "it may be active on " + n.name + ", which must be fenced before it starts elsewhere"
			if !w.canFence(n) {
				text += "; fencing is not possible: " + w.whyNoFence()
			}
			say(WhyFencing, n.name, "%s", text)
		}
	}
	return out
}

// maintained names what puts the resource into maintenance; "" if nothing does but its node.
func (r *rsc) maintained() string {
	for x := r; x != nil; x = x.parent {
		if settings.True(x.meta["maintenance"], false) && own(x, "maintenance") {
			return x.base
		}
	}
	if r.maintenance {
		return r.base
	}
	return ""
}

// targetOf names what has the target-role that holds for r.
func (r *rsc) targetOf() string {
	for x := r; x != nil; x = x.parent {
		if own(x, "target-role") {
			return x.base
		}
	}
	if r.target == roleStopped {
		return r.base
	}
	return ""
}

// own tells whether the resource's own meta attributes have a name.
func own(r *rsc, name string) bool {
	return r.conf != nil && slices.ContainsFunc(r.conf.Meta, func(s cib.NVSet) bool {
		_, ok := s.Get(name)
		return ok
	})
}

// whyOrder is which resources that must be active first are not going to be.
func (w *world) whyOrder(r *rsc) []Why {
	var out []Why
	for _, i := range w.awaited(r) {
		o := w.orderings[i]
		if !goesOn(o.first, o.firstTask == taskPromote) {
			out = append(out, r.becauseOf(o.first.id, WhyOrder, o.id, "constraint %s orders it after %s, which will not be %s%s", o.id, o.first.id,
				map[bool]string{true: "promoted", false: "active"}[o.firstTask == taskPromote], stoppedText(o.first)))
			out[len(out)-1].Needed = lacks(o.first, o.firstTask == taskPromote)
		}
	}
	return append(out, w.whyGroup(r)...)
}

// whyGroup is which member before it in its group is not going to be active.
func (w *world) whyGroup(r *rsc) []Why {
	if g := r.parent; g.isGroup() && g.ordered {
		for _, k := range r.earlierMembers() {
			if k.placed && k.assigned == nil {
				return []Why{r.becauseOf(k.base, WhyOrder, g.base, "%s, which precedes it in group %s, will not be active%s", k.base, g.base,
					stoppedText(k))}
			}
		}
	}
	return nil
}

// goesOn tells whether any primitive in r is going to be active.
func goesOn(r *rsc, promoted bool) bool {
	return r.anyLeaf(func(l *rsc) bool {
		return l.assigned != nil && l.next >= roleStarted && (!promoted || l.next == rolePromoted)
	})
}

// primaryOf names what a colocation wants its dependent with.
func primaryOf(c *colocation) string {
	if c.priRole == rolePromoted {
		return "the promoted instance of " + c.pri.id
	}
	return c.pri.id
}

// whyNoPrimary is why no instance of a promotable clone is promoted although some run.
func (w *world) whyNoPrimary(r *rsc) []Why {
	c := r.inClone()
	if c == nil || !r.promotable() || c.clone.promotedMax < 1 || r.assigned == nil || !settled(c) || goesOn(c, true) {
		return nil
	}
	if by := r.targetOf(); by != "" && r.target == roleUnpromoted {
		y := r.because(nil, WhyTargetRole, by, "target-role of %s is Unpromoted", by)
		y.Needed = rolePromoted.String()
		return []Why{y}
	}
	var scores []string
	for _, n := range w.nodes {
		if s, ok := w.promotionOn(r, n); ok {
			scores = append(scores, cib.FormatScore(s)+" on "+n.name)
		}
	}
	if len(scores) == 0 {
		return []Why{r.because(nil, WhyPromotion, c.base, "no instance of %s is promoted: its agent has not set a promotion score on any node", c.base)}
	}
	return []Why{r.because(nil, WhyPromotion, c.base, "no instance of %s is promoted: its promotion scores are %s", c.base, strings.Join(scores, ", "))}
}

// lacks names the role that is missing of something that is going to be active all the same.
func lacks(r *rsc, promoted bool) string {
	if promoted && goesOn(r, false) {
		return rolePromoted.String()
	}
	return ""
}

// settled tells whether the place of everything in r is decided: reasons are also asked for on the way.
func settled(r *rsc) bool {
	return !r.anyLeaf(func(l *rsc) bool { return !l.placed })
}

// stoppedText is why something is not active, to follow a sentence part.
func stoppedText(r *rsc) string {
	text := ""
	r.leaves(func(l *rsc) {
		if text == "" && l.stopWhy != "" {
			text = ": " + l.stopWhy
		}
	})
	return text
}

// whyTogether is which resources that it must be with are placed nowhere.
func (w *world) whyTogether(r *rsc) []Why {
	var out []Why
	for _, c := range r.withList() {
		if c.score < infinity || c.depRole == rolePromoted || !settled(c.pri) || goesOn(c.pri, c.priRole == rolePromoted) {
			continue
		}
		if c.id == groupMembers {
			continue // said as an order
		}
		text := c.pri.id + ", which is not running" + stoppedText(c.pri)
		if lacks(c.pri, c.priRole == rolePromoted) != "" {
			text = primaryOf(c) + ", but no instance is promoted"
		}
		out = append(out, r.becauseOf(c.pri.id, WhyColocation, c.id, "constraint %s colocates it with %s", c.id, text))
		out[len(out)-1].Needed = lacks(c.pri, c.priRole == rolePromoted)
	}
	return out
}

// whyNotOn is what keeps an instance from a node.
func (w *world) whyNotOn(r *rsc, n *node) []Why {
	var out []Why
	say := func(kind, object, format string, args ...any) {
		out = append(out, r.because(n, kind, object, format, args...))
	}
	if why := n.unusableWhy(); why != "" {
		kind := WhyNode
		if n.unclean {
			kind = WhyFencing
		}
		say(kind, n.name, "%s is unavailable: %s", n.name, why)
	}
	if why := r.bannedWhy(n); why != "" && why != occupied {
		kind, object := banKind(why)
		say(kind, object, "%s", why)
		for _, c := range r.withList() {
			if kind == WhyColocation && c.id == object {
				out[len(out)-1].Needed = lacks(c.pri, c.priRole == rolePromoted)
			}
		}
	} else if why == occupied {
		say(WhyClone, "", "%s", occupied)
	}
	for _, c := range r.withList() {
		if why := apartText(n, c); why != "" {
			say(WhyColocation, c.id, "%s", why)
		}
	}
	for _, c := range r.dependentList() {
		if c.score <= banned && c.priRole != rolePromoted && c.depRole != rolePromoted && places(c.dep, n, c.attr) {
			say(WhyColocation, c.id, "constraint %s keeps it apart from %s, which is placed there", c.id, c.dep.id)
		}
	}
	if w.opts.byCapacity {
		for _, k := range lists.SortedKeys(r.util) {
			if r.util[k] > n.capacity[k] {
				say(WhyUtilization, k, "it needs %d of %s, but %s has only %d of %d left", r.util[k], k, n.name, n.capacity[k], n.offered[k])
				out[len(out)-1].Needed = strconv.Itoa(n.offered[k] - n.capacity[k] + r.util[k])
			}
		}
	}
	if n.health <= banned {
		attr, _, _ := strings.Cut(healthText(n), " ")
		say(WhyHealth, attr, "the health status of %s excludes it (%s)", n.name, healthText(n))
	}
	if r.scores[n.idx] == absent {
		say(WhyAsymmetric, "", "no location constraint allows it there, and symmetric-cluster is false")
	}
	if len(out) == 0 && r.managed && r.assigned != nil && r.assigned != n {
		if c := r.inClone(); c != nil && c.clone.max < len(w.nodes) {
			say(WhyClone, c.base, "clone-max of %s is %d, and all instances are on other nodes", c.base, c.clone.max)
			out[len(out)-1].Needed = strconv.Itoa(c.clone.max + 1)
		} else if check := r.pendingCheck(n); check != nil {
			say(WhyScore, "", "the health check %s has not passed there yet", check.base)
		} else if mine, best := r.notedAt(n), r.notedAt(r.assigned); mine < best {
			say(WhyScore, "", "it scores %s here, and %s on %s", cib.FormatScore(mine), cib.FormatScore(best), r.assigned.name)
		} else {
			say(WhyScore, "", "it is allowed here; %s has the same score and was chosen because it is less loaded or sorts first", r.assigned.name)
		}
	}
	return out
}

// notedAt is what a node was worth when the instance was placed.
func (r *rsc) notedAt(n *node) int {
	if n.idx < len(r.noted) && r.noted[n.idx] != absent {
		return r.noted[n.idx]
	}
	return r.at(n)
}

// banKind tells what the text of a ban speaks of.
func banKind(why string) (kind, object string) {
	id, ok := strings.CutPrefix(why, "constraint ")
	switch {
	case ok && !strings.Contains(id, " "):
		return WhyLocation, id
	case ok:
		id, _, _ = strings.Cut(id, " ")
		return WhyColocation, id
	case strings.HasPrefix(why, "ticket "):
		return WhyTicket, ""
	case strings.HasPrefix(why, "it failed"), strings.Contains(why, " reported: "), strings.HasPrefix(why, "a failure"):
		return WhyFailure, ""
	}
	return WhyOther, ""
}

// apartText is why a colocation keeps its dependent from a node; "" if it does not.
func apartText(n *node, c *colocation) string {
	if c.depRole == rolePromoted {
		return ""
	}
	there := places(c.pri, n, c.attr)
	switch {
	case c.score <= banned && there:
		return fmt.Sprintf("constraint %s keeps it apart from %s, which is placed there", c.id, c.pri.id)
	case c.score >= infinity && !there && goesOn(c.pri, c.priRole == rolePromoted):
		if c.id == groupMembers {
			return fmt.Sprintf("%s, which precedes it in the group, is placed on %s", c.pri.base, nodeNames(spread(c.pri)))
		}
		return fmt.Sprintf("constraint %s colocates it with %s, which is placed on %s", c.id, c.pri.id, nodeNames(spread(c.pri)))
	}
	return ""
}

// spread lists the nodes that something is placed on.
func spread(r *rsc) []*node {
	var out []*node
	r.leaves(func(l *rsc) {
		if l.assigned != nil {
			out = lists.AppendNew(out, l.assigned)
		}
	})
	return out
}

// places tells whether something is placed on a node, or on one with the same value of an attribute.
func places(r *rsc, n *node, attr string) bool {
	return slices.ContainsFunc(spread(r), func(m *node) bool {
		return m == n || attr != "" && attr != "#uname" && m.attrs[attr] != "" && m.attrs[attr] == n.attrs[attr]
	})
}

// healthText lists the health attributes of a node that are not green.
func healthText(n *node) string {
	var parts []string
	for name, value := range n.attrs {
		if strings.HasPrefix(name, "#health") && value != "green" {
			parts = append(parts, name+" is "+value)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// leftWhy says why nothing is done about what an unreachable node may still run.
func (r *rsc) leftWhy() string {
	cause := "was instructed to leave it running"
	if r.arrived {
		cause = "has received it by a migration"
	}
	return r.leftOn.name + " is unreachable, " + cause + ", and may still be running it: it does not start elsewhere until " + r.leftOn.name + " is reachable again or is confirmed to be off"
}
