package keepalived

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// unit is an instance or a sync group: a group of resources that move together.
type unit struct {
	id    string
	roles []*role
}

// role is a unit as the file of one node has it.
type role struct {
	Place
	node                                string
	priority                            int
	master, nopreempt                   bool
	delay                               time.Duration
	tracks                              []track
	balancers, addresses, routes, hooks []string // IDs
}

func (r *role) members() []string { return slices.Concat(r.balancers, r.addresses, r.routes) }

// bounds returns the lowest and the highest priority that the weights of trackers can give.
func (r *role) bounds() (low, high int) {
	low, high = r.priority, r.priority
	for _, t := range r.tracks {
		if t.lowers() {
			low -= max(t.weight, -t.weight)
		} else {
			high += max(t.weight, -t.weight)
		}
	}
	return low, high
}

// lowers reports whether the weight is subtracted in the tracker's worse state, and not added in its better one.
func (t track) lowers() bool { return (t.weight < 0) != t.reverse }

// join adds a node's role to a unit.
func (im *importer) join(id string, r *role) {
	i := slices.IndexFunc(im.units, func(u *unit) bool { return u.id == id })
	if i < 0 {
		i, im.units = len(im.units), append(im.units, &unit{id: id})
	}
	for _, u := range im.units {
		for _, other := range u.roles {
			if (u.id != id || other.node == r.node) && lists.Overlap(r.addresses, other.addresses) {
				im.add(Refused, r.Place, fmt.Sprintf("one of its addresses is also at %s; an instance needs the same virtual_router_id, addresses and sync group on every node", other.Place))
				return
			}
		}
	}
	im.units[i].roles = append(im.units[i].roles, r)
}

// groupLines returns the group of a unit and its constraints.
func (im *importer) groupLines(u *unit) []string {
	var all role
	var nodes []string
	for _, r := range u.roles {
		all.balancers, all.addresses = union(all.balancers, r.balancers), union(all.addresses, r.addresses)
		all.routes, all.hooks = union(all.routes, r.routes), union(all.hooks, r.hooks)
		nodes = append(nodes, r.node)
	}
	for _, r := range u.roles {
		if len(r.members()) != len(all.members()) {
			im.add(Lost, r.Place, "another node has more virtual servers or routes for these addresses; the output has all of them on every node")
		}
	}
	if len(nodes) < len(im.nodes) {
		im.add(Review, u.roles[0].Place, "not every file has this instance; its addresses stay off the other nodes")
	}
	roles := u.roles
	if len(im.nodes) == 1 {
		roles = append(slices.Clone(roles), im.assumedPeer(roles[0]))
	}
	// A group's stickiness is the sum of its members'. With 1 for each, it breaks ties, and must stay below one step of priority.
	scale := 10
	for scale <= len(all.members()) {
		scale *= 10
	}
	scores, highest := im.scores(roles)
	stickiness := 1
	if im.keepsHolder(roles) {
		stickiness = (highest + 1) * scale
	}
	group := fmt.Sprintf("group %s %s meta safe-to-duplicate=true resource-stickiness=%d", u.id, strings.Join(all.members(), " "), stickiness)
	if len(all.addresses) > 1 && len(all.addresses) == len(all.members()) {
		group += " ordered=false"
	}
	// One delay serves all nodes: that of the node to which the addresses return.
	first := slices.MaxFunc(u.roles, func(a, b *role) int { return a.priority - b.priority })
	if slices.ContainsFunc(u.roles, func(r *role) bool { return (r.delay - first.delay).Abs() > first.delay/4 }) {
		im.add(Review, first.Place, "the nodes differ in preempt_delay or advert_int; this node's delay applies to all")
	}
	// VRRP does not remember failures.
	group += " move-delay=" + cib.FormatDuration(first.delay) + " failure-move-after=0 failure-timeout=10s"
	lines := append([]string{group}, im.onlyOn(u.id, nodes)...)
	for i, r := range roles {
		if r.node == "" {
			lines = append(lines, im.location(u.id, "peer", fmt.Sprintf("rule %d: #uname ne %s", scores[i]*scale, nodes[0])))
		} else {
			lines = append(lines, im.location(u.id, r.node, fmt.Sprintf("%d: %s", scores[i]*scale, r.node)))
		}
	}
	before := all.hooks
	for i, r := range u.roles {
		for _, t := range r.tracks {
			before = lists.AppendNew(before, t.attribute)
			everywhere := !slices.ContainsFunc(u.roles, func(other *role) bool { return count(other.tracks, t) != count(r.tracks, t) })
			if !everywhere {
				lines = append(lines, im.location(u.id, t.attribute+"-"+r.node, t.rule(scale)+" and #uname eq "+r.node))
			} else if i == 0 {
				lines = append(lines, im.location(u.id, t.attribute, t.rule(scale)))
			}
		}
	}
	for _, id := range before {
		lines = append(lines, fmt.Sprintf("order %s Optional: %s %s", im.id("order "+id+" "+u.id, id+"-first"), im.cloneID(id), u.id))
	}
	return lines
}

// rule returns the location rule of a track. Scores are never negative, since a negative total bans a node. A tracker without a
// result counts as being in its worse state.
func (t track) rule(scale int) string {
	better := 1
	if t.reverse {
		better = 0
	}
	if t.weight == 0 {
		return fmt.Sprintf("rule -inf: %s ne %d", t.attribute, better)
	}
	return fmt.Sprintf("rule %d: %s eq %d", max(t.weight, -t.weight)*scale, t.attribute, better)
}

// scores returns each role's score with all trackers in their worse state, and the highest score that any can reach.
func (im *importer) scores(roles []*role) (scores []int, highest int) {
	offset, floored, capped := 0, 0, 0
	beyond := false
	for _, r := range roles {
		low, high := r.bounds()
		offset, highest, scores = max(offset, 1-low), max(highest, high), append(scores, low)
		if low <= 1 {
			floored++
		}
		if high >= ownerPriority-1 {
			capped++
		}
		beyond = beyond || low < min(1, r.priority) && floored > 1 || high > max(ownerPriority-1, r.priority) && capped > 1
	}
	if beyond {
		im.add(Review, roles[0].Place, "keepalived limits a weighted priority to 1 to 254, which can make the nodes equal; the scores have no such limit")
	}
	for i := range scores {
		scores[i] += offset
	}
	return scores, highest + offset
}

// keepsHolder reports whether the addresses stay on their node although another has a higher priority.
func (im *importer) keepsHolder(roles []*role) bool {
	var preempts, yields bool // some node that can outrank another does take the addresses, or does not
	for _, r := range roles {
		_, high := r.bounds()
		outranks := slices.ContainsFunc(roles, func(other *role) bool { low, _ := other.bounds(); return other != r && low < high })
		preempts, yields = preempts || outranks && !r.nopreempt, yields || outranks && r.nopreempt
	}
	if preempts && yields {
		im.add(Lost, roles[0].Place, "nopreempt: it cannot apply to some nodes only; the node with the highest priority always takes the addresses")
	}
	return yields && !preempts
}

// assumedPeer returns the role of the node whose file is not given. Its node is "".
func (im *importer) assumedPeer(r *role) *role {
	peer := *r
	relation := "1 lower, since the state is MASTER or the instance has nopreempt"
	if peer.node, peer.priority = "", r.priority-1; !r.master && !r.nopreempt {
		peer.priority, relation = r.priority+1, "1 higher, since the state is BACKUP"
	}
	im.add(Review, r.Place, fmt.Sprintf("this is taken as the file of %s, and the peer's priority as %s; for the real priorities, give NODE=FILE for both nodes", r.node, relation))
	return &peer
}

func union(list, more []string) []string {
	for _, id := range more {
		list = lists.AppendNew(list, id)
	}
	return list
}

func count(tracks []track, t track) int {
	return lists.Count(tracks, func(other track) bool { return other == t })
}
