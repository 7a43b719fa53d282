package lockspace

import (
	"cmp"
	"slices"

	"paceline/agent/sys/lists"
)

// change is a generation for which a lockspace is being stopped.
type change struct {
	generation Generation
	members    []Member
}

// party is a node that has a lockspace, or waits to join it.
type party struct {
	*session
	Space
}

// reconcile takes the next step for a lockspace, or returns whom it waits for.
//
// Nothing is stopped until the whole change can be made. While a node is only unreachable, the kernel blocks whatever needs its locks.
func (c *Coordinator) reconcile(name string, unknown []string) []Wait {
	holders, joiners, waits := c.parties(name)
	for _, node := range unknown {
		waits = append(waits, c.waitFor(node))
	}
	for node, f := range c.facts {
		// Nobody can say that a lost node lacks the lockspace if its registration was deleted, or is missing from a forced quorum's log.
		if len(holders) == 0 && len(joiners) > 0 && f.Lost && !f.Left && !f.Fenced && c.sessions[node] == nil {
			waits = append(waits, Wait{Node: node, Reason: Lost})
		}
	}
	if len(waits) > 0 {
		slices.SortFunc(waits, func(a, b Wait) int { return cmp.Compare(a.Node, b.Node) })
		return slices.Compact(waits)
	}
	if slices.ContainsFunc(slices.Concat(holders, joiners), func(p party) bool { return !p.current() }) || c.expel(name, holders) {
		return nil
	}

	next := lists.WithoutFunc(holders, func(p party) bool { return p.Leaving })
	involved, settled := holders, steady(holders) && len(next) == len(holders)
	if joiner, ok := c.admit(name, holders, joiners, settled); ok {
		next, involved = append(next, joiner), append(involved, joiner)
	} else if settled {
		delete(c.changes, name)
		return nil
	}

	members, ch := membersOf(next), c.changes[name]
	if ch == nil || !slices.Equal(ch.members, members) || slices.ContainsFunc(involved, func(p party) bool { return p.Prepared != ch.generation }) {
		c.seq++
		ch = &change{Generation{c.term, c.seq}, members}
		c.changes[name] = ch
		for _, p := range involved {
			c.order(p.session, Order{Verb: Prepare, Space: name, Generation: ch.generation, Members: members})
		}
		return nil
	}
	for _, p := range involved {
		if slices.Contains(members, p.self) {
			gone := lists.WithoutFunc(p.Members, func(m Member) bool { return !c.gone(m) })
			c.order(p.session, Order{Verb: Start, Space: name, Generation: ch.generation, Members: members, Gone: gone})
		} else {
			c.order(p.session, Order{Verb: Release, Space: name})
		}
	}
	delete(c.changes, name)
	return nil
}

// parties sorts the nodes that report a lockspace. Those that cannot take orders are waited for, unless they have never started it.
func (c *Coordinator) parties(name string) (holders, joiners []party, waits []Wait) {
	for _, s := range c.sorted() {
		space, has := s.report.Spaces[name]
		absent := s.conn == 0 || c.facts[s.self.Node].Lost || s.report.Failed
		switch {
		case !has, absent && space.joining() && s.current():
		case s.report.Failed:
			waits = append(waits, Wait{Node: s.self.Node, Reason: Lost})
		case absent:
			waits = append(waits, c.waitFor(s.self.Node))
		case space.joining():
			joiners = append(joiners, party{s, space})
		default:
			holders = append(holders, party{s, space})
		}
	}
	return holders, joiners, waits
}

func (c *Coordinator) waitFor(node string) Wait {
	if f := c.facts[node]; f.Lost && !f.Left {
		return Wait{Node: node, Reason: Lost}
	}
	return Wait{Node: node, Reason: Disconnected}
}

// expel finds the holders without which another has resumed. That takes a false confirmation of a fencing; merging their locks would hide it.
func (c *Coordinator) expel(name string, holders []party) (found bool) {
	for _, p := range holders {
		excludes := func(q party) bool { return p.Started.compare(q.Started) <= 0 && !slices.Contains(q.Members, p.self) }
		if !p.Leaving && slices.ContainsFunc(holders, excludes) { // one that is leaving may only have missed its Release
			c.order(p.session, Order{Verb: Expel, Space: name})
			found = true
		}
	}
	return found
}

// steady reports whether all holders run one generation, of which they are the members.
func steady(holders []party) bool {
	members := membersOf(holders)
	return !slices.ContainsFunc(holders, func(p party) bool {
		return p.stopped() || p.Started != holders[0].Started || !slices.Equal(p.Members, members)
	})
}

// admit picks the node that joins next. One joins at a time, and only after every kernel has finished the previous recovery: otherwise a kernel
// could miss that a node was removed before it came back.
func (c *Coordinator) admit(name string, holders, joiners []party, settled bool) (party, bool) {
	for _, p := range joiners {
		if ch := c.changes[name]; ch != nil && p.Prepared == ch.generation && slices.Contains(ch.members, p.self) {
			return p, true
		}
	}
	if i := slices.IndexFunc(holders, func(p party) bool { return p.Stalled != "" }); i >= 0 && settled {
		for _, p := range joiners {
			c.order(p.session, Order{Verb: Refuse, Space: name, Awaited: holders[i].Stalled})
		}
		return party{}, false
	}
	if !settled || slices.ContainsFunc(holders, func(p party) bool { return !p.Recovered }) {
		return party{}, false
	}
	for _, p := range joiners {
		// A kernel has one connection to each node, for all lockspaces. It is reset when the node's previous life has left the last of them.
		if !slices.ContainsFunc(c.named(), func(m Member) bool { return m.Number == p.self.Number && m != p.self }) {
			return p, true
		}
	}
	return party{}, false
}

func membersOf(parties []party) (members []Member) {
	for _, p := range parties {
		members = append(members, p.self)
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	return members
}
