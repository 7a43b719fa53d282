package explorer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// subject is what one drawn sequence of steps is about.
type subject struct {
	*drawer
	top     *top
	service string
	id      string // of the top resource or of the service's primitive
	node    string
}

func (d *drawer) steps() {
	if d.has("pace") {
		d.do("pace " + strconv.Itoa(2+d.IntN(3)))
	}
	for _, t := range d.tops {
		if len(t.services) > 1 && d.has("busy") {
			d.do("busy " + t.services[0])
		}
	}
	d.do(d.of("settle", "settle", "settle", "ops 3"))
	for range 3 + d.IntN(7) {
		d.sequence()
		d.pause()
		if d.with("explain", .7) {
			d.do("explain " + d.top().id)
		}
	}
}

func (d *drawer) pause() {
	d.do(d.of("settle", "settle", "settle", "wait 1ms", "wait 120ms", "ops 1", "ops 2", "ops 3", "wait 1500ms"))
}

// sequence draws one step, or a few that belong together.
func (d *drawer) sequence() {
	s := subject{drawer: d, top: d.top()}
	s.service = d.of(s.top.services...)
	s.id, s.node = d.of(s.top.id, s.top.id, d.ids[s.service]), d.of(d.node(), d.node(), "on:"+s.service)
	choices := []func(){s.command}
	for _, c := range []struct {
		feature feature
		draw    func()
	}{
		{"commands", s.command}, {"modes", s.mode}, {"probes", s.probe}, {"edits", s.edit}, {"structure", s.restructure}, {"neutral", s.neutral},
		{"fails", s.failure}, {"crashes", s.crash}, {"slow", s.slowOperation}, {"flapping", s.flappingNeighbor}, {"byhand", s.workByHand},
		{"power", s.power}, {"daemons", s.daemon}, {"offline", s.offlineNode}, {"network", s.network}, {"devices", s.device}, {"levels", s.device},
		{"ticket", s.ticket}, {"health", s.health}, {"rules", s.attribute}, {"vms", s.migration}, {"vms", s.migration}, {"migrate", s.migration},
		{"database", s.primary}, {"database", s.primary}, {"database", s.primary},
	} {
		if d.has(c.feature) {
			choices = append(choices, c.draw)
		}
	}
	choices[d.IntN(len(choices))]()
}

// andBack draws a step that is usually reverted later, perhaps after another sequence.
func (s subject) andBack(step, revert string) {
	if s.do(step); s.oneIn(3) {
		return
	}
	s.pause()
	if s.oneIn(2) {
		s.sequence()
		s.pause()
		revert = strings.Replace(revert, " on:"+s.service, " "+s.member(), 1)
	}
	s.do(strings.Replace(revert, " on:"+s.service, " same", 1))
}

// provoke makes the cluster act on the subject.
func (s subject) provoke() {
	if s.oneIn(5) {
		s.do("stop "+s.id, "wait 500ms", "start "+s.id)
	} else {
		s.do(s.of("restart "+s.id, "move "+s.top.id, words("ban", s.top.id, s.node), "standby "+s.node))
	}
}

func (s subject) command() {
	switch kind := s.IntN(9); {
	case kind == 0:
		s.andBack("stop "+s.id, "start "+s.id)
	case kind == 1:
		s.do(words("restart", s.id, s.of("", "", s.node)))
	case kind == 2:
		s.andBack(words("move", s.top.id, s.of("", s.node)), "clear "+s.top.id)
	case kind == 3:
		s.andBack(words("ban", s.top.id, s.node, s.of("", "", "10m")), "clear "+s.top.id)
	case kind == 4 && s.top.kind == promotableTop:
		s.andBack("demote "+s.top.id, "promote "+s.top.id)
	case kind == 5:
		s.do(words("explain", s.id, s.of("", s.node)))
	case kind == 6 && s.has("tuning"):
		s.andBack("edit property stop-all-resources=true", "edit property stop-all-resources=false")
	default:
		s.andBack("standby "+s.node, "online "+s.node)
	}
}

// maintenance returns the steps that begin and end maintenance at some level.
func (s subject) maintenance() (on, off string) {
	switch s.IntN(3) {
	case 0:
		return "maintain " + s.id, "unmaintain " + s.id
	case 1:
		return "maintenance " + s.node, "ready " + s.node
	}
	return "edit property maintenance-mode=true", "edit property maintenance-mode=false"
}

func (s subject) mode() {
	switch on, off := s.maintenance(); s.IntN(7) {
	case 2:
		if s.do(on, "settle"); s.oneIn(3) {
			s.do("leave on:"+s.service, "settle")
		}
		if s.restructure(); s.oneIn(3) {
			s.do("settle", "edit delete "+s.ids[s.service])
		}
		s.do("settle", off)
	case 0:
		s.andBack("unmanage "+s.id, "manage "+s.id)
	case 1:
		s.do(on, "settle", words("refresh", s.id, s.of("", s.node, "on:"+s.service)), "settle", off)
	default:
		s.andBack(on, off)
	}
}

func (s subject) probe() {
	if s.with("fails", .3) {
		s.do(words("fail", s.service, "probe", s.of("1", "1", "2", "3", "4", "5", "6", outcomeTimeout), "1"), words("fail", s.service, "stop 1", s.of("0", "0", "1")))
	} else if s.oneIn(8) {
		s.do(words("failcount", s.ids[s.service], s.node, s.of("", "1", "3")))
		return
	}
	s.do(words(s.of("cleanup", "refresh", "refresh"), s.of("*", s.id), s.of("", s.node)))
}

func (s subject) addConstraint() { s.do("edit " + strings.Join(s.constraint(), " ; ")) }

func (s subject) edit() {
	switch kind := s.IntN(7); {
	case kind > 3 && s.top.kind == promotableTop && s.oneIn(2):
		s.do(words("param", s.ids[s.service], "place v2"), "settle")
	case kind == 6 && s.top.kind == primitiveTop && !s.has("vms"):
		s.do(fmt.Sprintf("edit primitive %s ocf:x:%s params svc=%s%s", s.top.id, s.of("S", "T"), s.service, monitorOps))
	case kind == 6 && s.top.kind == promotableTop:
		s.andBack(words("meta", s.top.id, "target-role Unpromoted"), words("meta", s.top.id, "target-role Started"))
	case kind < 2:
		s.do(words("param", s.ids[s.service], s.of("place", "place", "tune"), s.of("v0", "v1")))
	case kind == 2:
		s.addConstraint()
	case kind == 3:
		s.do("edit delete " + s.of(append(slices.Clone(s.constraints), "k1")...))
	case kind == 4 && (s.top.kind == cloneTop || s.top.kind == promotableTop):
		s.do(words("meta", s.top.id, "clone-max", s.of("1", "2", "3")))
	case kind == 4:
		s.do(words("meta", s.top.id, "resource-stickiness", s.of("1", "500")))
	default:
		s.do("undo")
	}
}

func (s subject) restructure() {
	t, primitive, other := s.top, s.ids[s.service], s.drawer.top()
	switch kind := s.IntN(7); {
	case kind == 0:
		s.andBack("edit delete "+s.id, "undo")
	case kind == 1 && t.kind != bundleTop:
		s.rename()
	case kind == 2 && t.kind == groupTop:
		s.do(words("edit modgroup", t.id, "remove", primitive))
	case kind == 3 && t.kind == groupTop && other.kind == primitiveTop && len(s.constraints) == 0 && !slices.Contains(s.tied, other): // a constraint could become a cycle
		s.do(words("edit modgroup", t.id, "add", other.id, s.of("", "before "+primitive)))
	case kind == 4 && (t.kind == primitiveTop || t.kind == groupTop):
		s.andBack(fmt.Sprintf("edit clone w%s %[1]s", t.id), "undo")
	case kind >= 5 && t.kind == groupTop:
		all := []string{"edit delete", t.id}
		for _, service := range t.services {
			all = append(all, s.ids[service])
		}
		s.andBack(words(all...), "undo")
	default:
		s.addConstraint()
	}
}

func (s subject) rename() {
	primitive := s.ids[s.service]
	if s.top.kind == bundleTop {
		return
	}
	switch rename := words("edit rename", primitive, primitive+"x"); s.IntN(6) { // an agent finds its service whatever mode it has, but only in its place
	case 0:
		s.do(words("param", primitive, s.of("mode", "mode", "place"), "v1"), rename)
	case 1:
		s.do(rename, words("param", primitive+"x", "mode v2"))
	default:
		s.do(rename)
	}
	if s.ids[s.service] += "x"; s.top.id == primitive {
		s.top.id += "x"
	}
}

func (s subject) ticket() {
	if s.oneIn(4) {
		s.andBack("ticket standby", "ticket activate")
	} else {
		s.andBack("ticket revoke", "ticket grant")
	}
}

func (s subject) health() {
	s.andBack(words("attr", s.node, "#health-disk", s.of("red", "red", "yellow")), words("attr", s.node, "#health-disk green"))
}

func (s subject) attribute() { s.do(words("attr", s.node, "zone", s.of("east", "west"))) }

func (s subject) neutral() {
	gap, node := s.of(" then settle then ", " then wait 50ms then "), s.drawer.node()
	choices := []string{
		"refresh", words("refresh", s.id, s.of("", node)), "refresh * " + node, "elect", "reload " + node, "reapply", "refresh" + gap + "elect",
		"edit property maintenance-mode=true" + gap + "edit property maintenance-mode=false",
		"edit property maintenance-mode=true" + gap + "refresh" + gap + "edit property maintenance-mode=false",
		"maintenance " + node + gap + "ready " + node,
		"maintain " + s.id + gap + "unmaintain " + s.id,
		"unmanage " + s.id + gap + "manage " + s.id,
		words("param", s.ids[s.service], "tune v2"), words("meta", s.id, "owner ops"), "edit op_defaults timeout=40s",
		fmt.Sprintf("edit primitive %s ocf:x:S params svc=%[1]s%s%sedit delete %[1]s", bystander, monitorOps, gap),
	}
	if s.has("patience") && !s.has("nofencing") {
		choices = append(choices, words("stall", s.member(), s.of("5s", "25s")))
	}
	s.do("neutral " + s.of(choices...))
}
