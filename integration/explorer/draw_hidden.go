package explorer

import "slices"

// This file draws work by hand that a loss hides from the cluster.

// hideByHand moves a service or its primary, in its maintenance, between nodes of any kind. The target is lost before that maintenance ends.
// What connects or contains it may be in maintenance too.
func (s subject) hideByHand() {
	target, holder := s.anyNode()
	source, host := s.member(), ""
	if s.oneIn(3) {
		source, host = s.anyNode()
	}
	if target == remoteNode && s.oneIn(2) {
		holder = remoteNode
	}
	if s.oneIn(3) {
		s.do(words("meta", s.id, "requires quorum"))
	}
	s.do(words("move", s.top.id, source), "settle", "maintain "+s.id)
	if holder != "" {
		s.do("maintain " + holder)
	}
	down := "stop"
	if s.top.kind == promotableTop {
		down = "demote"
	}
	s.do("settle", words("byhand", down, s.service, "on:"+s.service), words("byhand hide", s.service, target))
	if s.do("lag power " + s.of("0s", "8s")); s.oneIn(4) {
		s.do("break power", "break spare")
		defer s.do("repair power", "repair spare")
	}
	s.lose(target, holder)
	switch {
	case s.oneIn(3) && source == guestNode: // so may be the node on which it is recorded
		s.do("reset on:" + host)
	case s.oneIn(3):
		s.do("reset " + source)
	case s.oneIn(4):
		s.do(words("fail", s.service, "probe 1", s.of("1", "3")))
	case s.oneIn(4):
		s.do(s.of("refresh", "cleanup", "refresh "+s.id, "elect"))
	case target == remoteNode && s.oneIn(2):
		s.do("stop " + remoteNode)
		defer s.do("start " + remoteNode)
	}
	s.do("unmaintain "+s.id, "wait 20s", "lag power 0s")
}

// anyNode prefers guest and remote nodes. For a guest, it also returns the container.
func (s subject) anyNode() (node, container string) {
	node = s.drawer.node()
	for _, t := range s.tops {
		if t.kind == guestTop && (node == guestNode || !s.oneIn(3)) {
			node, container = guestNode, t.id
		}
	}
	if container == "" && slices.Contains(s.nodes, remoteNode) && s.oneIn(2) {
		node = remoteNode
	}
	return node, container
}

// lose takes a node away before the subject is probed there.
func (s subject) lose(node, holder string) {
	loss := s.of("kill "+node, words("partition", node, "30s"))
	switch {
	case node == guestNode && s.oneIn(2):
		loss = "leave on:" + holder
	case node == remoteNode && s.oneIn(3): // during its shutdown
		s.do(words("slow", s.service, "monitor 8s", node), "leave "+node, "wait 1s")
	case s.oneIn(3): // its last probe fails
		s.do(words("fail", s.service, "probe 1 1"))
		loss = words("leave", node, s.of("0s", "30s"))
	}
	s.do(loss, "wait "+s.of("1s", "4s", "20s"))
}

// migrateGuestByHand moves a guest's machine in maintenance, and then disturbs the host that it has left.
func (s subject) migrateGuestByHand() {
	on, off := s.maintenance()
	s.do(words("move", s.drawer.top().id, guestNode), "settle", on, "settle", words("byhand migrate", s.service, "off:"+s.service))
	if s.oneIn(2) {
		s.do(words("slow", s.service, "monitor 2s"))
	}
	if s.oneIn(4) { // the new host is lost instead
		s.do("kill on:"+s.service, "wait "+s.of("1s", "4s"), off, "wait 20s")
		return
	}
	s.do(s.of("leave same", "reset same", "reboot same", words("refresh", s.id, "same"), "elect", "wait 1s"), "settle", off)
}
