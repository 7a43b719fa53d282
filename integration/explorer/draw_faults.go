package explorer

import (
	"slices"
	"strconv"
	"strings"
)

func (s subject) operation(more ...string) string {
	ops := append(more, "start", "start", "stop", "stop")
	if s.top.kind == promotableTop {
		ops = append(ops, "promote", "promote", "demote")
	}
	return s.of(ops...)
}

func (s subject) failure() {
	op, outcome := s.operation(), s.of("1", "1", "1", outcomeTimeout)
	if op == "start" && s.oneIn(4) {
		outcome = s.of("2", "3", "5", "6")
	}
	s.do(words("fail", s.service, op, outcome, s.of("1", "2")))
	s.provoke()
}

func (s subject) crash() { s.do(words(s.of("crash", "sick"), s.service, strconv.Itoa(s.IntN(3)))) }

func (s subject) slowOperation() {
	s.do(words("slow", s.service, s.operation("monitor", "notify"), s.of("2s", "8s")))
	s.provoke()
	if s.oneIn(2) { // a change of mind, while the operation is in flight
		s.do("ops " + s.of("1", "2"))
		s.sequence()
	}
}

// migration moves a service, and lets that fail or interrupts it.
func (s subject) migration() {
	switch draw := s.IntN(4); {
	case draw >= 2 && s.top.kind == guestTop:
		s.do(words("fail", s.service, "migrate_to", outcomeStays, s.of("1", "2")))
	case draw == 0:
		s.do(words("fail", s.service, "migrate_to", s.of("1", outcomeTimeout, outcomeStays, outcomeStays, outcomeArrives), "1"))
	case draw == 1:
		s.do(words("fail", s.service, "migrate_from 1 1"))
	}
	if s.oneIn(3) {
		s.do(words("move", s.top.id, s.drawer.node()))
	} else {
		s.do("standby on:" + s.service)
	}
	s.do(words("await", s.of("migrate_to", "migrate_to", "migrate_from"), s.service))
	if s.oneIn(10) { // the source forgets the migration
		s.do("edit delete "+s.id, s.of("kill", "reset")+" same", "wait 100ms", "join same", "settle", "undo")
	}
	s.do(s.of("online same", "online same", "online same", "standby "+s.member(), "maintenance "+s.member(), "reset "+s.member(), "elect",
		words("refresh", s.ids[s.service], s.member()), "settle"))
}

// flappingNeighbor recovers a service slowly while another one keeps failing.
func (s subject) flappingNeighbor() {
	neighbor := s.of(s.drawer.top().services...)
	s.do(words("slow", s.service, "start 12s"), "crash "+s.service, "await start "+s.service, words("flap", neighbor, s.of("1", "2")), "settle")
}

// workByHand changes a service while the cluster does not watch it.
func (s subject) workByHand() {
	byHand := func(action, node string) string { return words("byhand", action, s.service, node) }
	holder, other := "on:"+s.service, "off:"+s.service
	if s.top.kind != guestTop && s.oneIn(4) {
		s.hideByHand()
		return
	}
	if s.top.kind == guestTop && !s.oneIn(4) {
		s.migrateGuestByHand()
		return
	}
	if s.oneIn(3) {
		s.do("leave "+s.of(other, holder), "settle", byHand("start", "same"), "join same")
		return
	}
	if s.oneIn(8) {
		s.do("standby "+s.of(other, holder), "settle", byHand("upgrade", "same"))
		if s.oneIn(3) { // before the new coordinator's first plan
			s.do("elect", "wait 400ms")
		}
		s.do("online same")
		return
	}
	if slices.Contains(s.nodes, remoteNode) && s.oneIn(4) {
		s.do("edit property stop-all-resources=true", "settle", "wait 20s", byHand("start", remoteNode), "edit property stop-all-resources=false", "settle")
		return
	}
	if s.oneIn(4) {
		s.workOnTwoNodes()
		return
	}
	on, off := s.maintenance()
	s.do(on, "settle")
	switch {
	case slices.Contains(s.nodes, remoteNode) && s.oneIn(4):
		s.replaceRemote(off)
	case s.oneIn(6): // a probe has looked, and answers late
		target := s.member()
		s.do(words("slow", s.service, "monitor", s.of("4s", "4s", "15s"), target), "refresh "+s.id, "wait 1s", byHand("start", target), byHand("stop", holder))
		s.mayRedefine()
	case s.oneIn(6): // the node leaves, and its last probe may fail
		s.do(byHand("start", other), words("fail", s.service, "probe", s.of("1", outcomeTimeout), s.of("0", "1")), "leave same", "settle", byHand("stop", holder))
	case slices.Contains(s.nodes, remoteNode) && s.oneIn(2):
		away, back := "stop "+remoteNode, "start "+remoteNode
		if s.oneIn(3) {
			away, back = "edit delete "+remoteNode, "undo"
		}
		s.do(byHand("start", remoteNode), byHand("stop", holder), away, "settle", off, "settle", back)
	case s.top.kind == promotableTop && !s.oneIn(4):
		s.switchRoles()
	case s.oneIn(4): // the cluster looks while it is stopped
		s.do(byHand("stop", holder), s.of("reload same", "refresh"), "settle")
		if s.oneIn(3) { // its package is missing for a while
			s.do(words("fail", s.service, "probe", s.of("5", "2", "1"), strconv.Itoa(s.members)), "refresh", "settle", s.of("cleanup", "refresh "+s.id, "leave same"), "settle")
		}
		s.mayRestructure()
	case s.oneIn(2):
		s.do(byHand("start", other), byHand("stop", holder))
		s.mayRedefine()
	default:
		s.do(s.of(byHand("start", other), byHand("stop", holder)))
		s.mayRestructure()
	}
	s.do(off)
	s.mayRedefine()
}

// mayRedefine sometimes ends the definition with which a service was started by hand.
func (s subject) mayRedefine() {
	if s.oneIn(3) {
		s.do(s.of(words("param", s.ids[s.service], "place v1"), "edit delete "+s.id), "settle")
	}
}

// mayRestructure sometimes renames, deletes or regroups a service on which an operator has worked.
func (s subject) mayRestructure() {
	switch s.IntN(4) {
	case 0:
		s.rename()
	case 1:
		s.restructure()
	default:
		return
	}
	s.do("settle")
}

// workOnTwoNodes changes a service while two nodes are in maintenance, and ends that on one node at a time.
func (s subject) workOnTwoNodes() {
	first, second := s.member(), s.member()
	if s.oneIn(3) {
		off, on, action := "stop "+s.tops[0].id, "start "+s.tops[0].id, "start" // the subject may depend on it
		switch {
		case s.top.kind == promotableTop && s.oneIn(2):
			off, on, action = "demote "+s.top.id, "promote "+s.top.id, "promote"
		case s.oneIn(2):
			off, on = "stop "+s.id, "start "+s.id
		}
		s.do(off, "settle", "maintenance "+first, "settle", words("byhand", action, s.service, first), on, "settle", "ready "+first)
		return
	}
	down, up := "stop", "start"
	if s.top.kind == promotableTop {
		down, up = "demote", "promote"
	}
	s.do("maintenance "+first, "maintenance "+second, "settle", words("byhand", down, s.service, first), words("byhand", up, s.service, second))
	s.do(s.of("ready "+first, "ready "+first, words("refresh", s.id, first), "reset "+first), "settle", "ready "+second, "ready "+first)
}

// switchRoles promotes another instance by hand. Its monitor is slow, so the cluster learns of the demotion first.
func (s subject) switchRoles() {
	replica := s.member()
	s.do(words("byhand demote", s.service, "on:"+s.service), words("byhand promote", s.service, replica), words("slow", s.service, "monitor 4s", replica))
}

// primary leaves the cluster in doubt about where the first resource is promoted.
func (s subject) primary() {
	s.top = s.tops[0]
	s.id, s.service = s.top.id, s.top.services[0]
	switch s.do("settle"); s.IntN(3) {
	case 0:
		s.do("refresh")
	case 1:
		s.do("maintenance on:"+s.service, "settle", words("refresh", s.id, "same"), "settle", "ready same")
	default:
		s.do("maintain "+s.id, "settle")
		s.switchRoles()
		s.do("unmaintain " + s.id)
	}
}

// offlineNode cleans up while a service runs on a node whose daemon is gone.
func (s subject) offlineNode() {
	cleanup := words(s.of("cleanup", "cleanup", "refresh"), s.of("*", s.id), s.of("", "same"))
	if s.oneIn(2) {
		s.do(words("fail", s.service, "stop 1 1"), "break power", "leave on:"+s.service, "await stop "+s.service, "wait 3s", "kill same", "wait 3s", cleanup, "settle", "repair power")
		return
	}
	if s.oneIn(2) {
		s.do(words("fail", s.service, "start 1 1"))
	}
	s.do("crash "+s.service, "settle", "maintenance on:"+s.service, "settle", "leave same", "settle", cleanup, "settle", "join same")
}

func (s subject) power() {
	if other := s.of(s.drawer.top().services...); s.oneIn(3) { // beside a slow operation
		op := s.of("start", "stop")
		s.do(words("slow", other, op, "18s"), "restart "+s.ids[other], words("await", op, other), "poweroff on:"+s.service, "settle", "poweron same")
		return
	}
	if slices.Contains(s.nodes, remoteNode) && s.oneIn(4) { // a member may take its maintenance, and a connection, with it
		member := s.member()
		s.do("maintenance "+member, "settle", "reset "+member, "settle", "ready "+member)
		return
	}
	if s.oneIn(5) { // two at once
		s.do("reset " + s.member())
	}
	s.andBack(words(s.of("poweroff", "reset"), s.node), "poweron "+s.node)
}

func (s subject) daemon() {
	switch s.IntN(5) {
	case 0:
		s.do("leave "+s.node, "settle", s.of("join same", "join same", "wait 40s"))
	case 1:
		s.do("kill "+s.node, "wait "+s.of("100ms", "5s"), "join same")
	default:
		s.do(s.of("elect", "reload "+s.node, "reboot "+s.node))
	}
}

func (s subject) network() {
	if slices.Contains(s.nodes, remoteNode) && s.oneIn(3) { // its port is late when another member takes the connection over
		s.do("blip "+s.of("3s", "12s"), s.of("reset ", "reboot ", "reload ")+s.member(), "settle", "blip 0s")
		return
	}
	s.do(words(s.of("stall", "partition"), s.node, s.of("500ms", "3s", "12s", "30s", "60s")))
}

func (s subject) device() {
	if s.oneIn(4) {
		s.slowDevice()
		return
	}
	if s.oneIn(3) {
		s.do("fence " + s.member())
		return
	}
	// An operator gives up on a broken device. That is safe while the lost node is off, and the others stop their resources when isolated.
	// A node whose daemon was killed does not.
	if s.has("patience") && !s.has("network") && !s.has("remote") && !s.oneIn(3) && !strings.Contains(s.text.String(), "do kill ") {
		s.do("break power", "break spare", "poweroff "+s.member(), "wait 45s", words("partition", s.member(), s.of("10s", "30s", "90s")), "wait 3s",
			"edit property stonith-enabled=false", s.of("settle", "settle", "elect"), "settle")
		return
	}
	device := s.of("power", "power", "spare")
	s.do("break "+device, s.of("poweroff "+s.node, "kill "+s.node, words("partition", s.node, "30s")), "wait 5s")
	s.do(s.of("repair "+device, "repair "+device, "fence same"))
}

// slowDevice disturbs the other members while a device is switching one off. Any of them may have sent the order.
func (s subject) slowDevice() {
	target := s.member()
	s.do("lag power "+s.of("8s", "15s"), s.of("fence "+target, words("partition", target, "4s")), "wait "+s.of("1s", "3900ms", "5s"))
	for range 1 + s.IntN(2) {
		other := s.member()
		switch s.IntN(4) {
		case 0:
			s.do("elect")
		case 1:
			s.do("kill "+other, "wait 100ms", "join same")
		default:
			s.do("poweroff "+other, "wait "+s.of("100ms", "2s", "20s"), "poweron same")
		}
		s.do("wait " + s.of("100ms", "1s"))
	}
	s.do("settle", "lag power 0s")
}

// replaceRemote leaves a service on the remote node's machine, and gives the node a new one. off ends the present maintenance.
func (s subject) replaceRemote(off string) {
	if s.do(off, words("move", s.top.id, remoteNode), "settle"); s.oneIn(3) {
		s.do("edit property maintenance-mode=true", "settle", "leave "+remoteNode, s.of("wait 500ms", "settle"), "replace", "edit property maintenance-mode=false")
		return
	}
	s.do("maintain "+s.top.id, "stop "+remoteNode, "settle", "replace")
	last := []string{"start " + remoteNode, "unmaintain " + s.top.id, s.of("elect", "cleanup", "refresh", "clear "+s.top.id)}
	if s.oneIn(4) { // its connection, and then its entry
		last = append(last, "edit delete "+remoteNode, "edit delete "+remoteNode)
	}
	for _, i := range s.Perm(len(last)) {
		s.do(last[i])
		s.pause()
	}
}
