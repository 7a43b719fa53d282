package explorer

import (
	"fmt"
	"slices"
	"strconv"
)

func (d *drawer) constraintID() string {
	d.constraints = append(d.constraints, "k"+strconv.Itoa(len(d.constraints)+1))
	return d.constraints[len(d.constraints)-1]
}

// reference names a resource, or sometimes a member of a group.
func (d *drawer) reference(t *top) string {
	if t.kind == groupTop && d.with("members", .5) {
		return d.ids[d.of(t.services...)]
	}
	return t.id
}

// constraint returns statements in which a later resource depends on an earlier one. They have no cycle, so any loop is the product's.
func (d *drawer) constraint() []string {
	if len(d.tops) < 2 || d.oneIn(3) {
		return d.location()
	}
	count := 2
	if len(d.tops) > 2 && d.with("sets", .5) {
		count = 3
	}
	picks := d.Perm(len(d.tops))[:count]
	slices.Sort(picks)
	if count == 3 {
		return d.sets(d.tops[picks[0]], d.tops[picks[1]], d.tops[picks[2]])
	}
	return d.pair(d.tops[picks[0]], d.tops[picks[1]])
}

func (d *drawer) location() []string {
	t, id, score, role := d.top(), d.constraintID(), d.of("100", "50", "inf", "-inf"), ""
	if t.kind == promotableTop && d.oneIn(2) {
		role = " role=Promoted"
	}
	switch {
	case d.with("dates", .6): // they do not change within a run
		return []string{fmt.Sprintf("location %s %s rule%s %s: #uname eq %s and date %s", id, t.id, role, score, d.node(), d.of(
			"gt 1999-12-01", "lt 1999-12-01", "gt 2001-W01-1", "lt 2000-100", "in start=1999-12-01 end=2000-02-01", "in start=1999-12-01 months=2", "spec years=2000 hours=0-23 weekdays=1-7", "spec months=6"))}
	case d.with("rules", .15):
		return []string{fmt.Sprintf("location %s %s rule%s rank: defined rank", id, t.id, role)}
	case d.with("rules", .6):
		return []string{fmt.Sprintf("location %s %s rule%s %s: %s", id, t.id, role, score, d.of(
			"zone eq east", "zone ne east", "not_defined zone or zone eq west", "rank number:gt 0", "rank lte 50 and #kind eq cluster", "rank version:gte 50", "rank lt 1.5"))}
	case d.with("discovery", .2) && t.kind != guestTop:
		return []string{fmt.Sprintf("location %s %s resource-discovery=always %s: %s", id, t.id, score, d.node())}
	case d.with("discovery", .3) && !d.running:
		return []string{fmt.Sprintf("location %s %s resource-discovery=exclusive 100: %s", id, t.id, d.member())}
	case d.with("dates", .5):
		return []string{fmt.Sprintf(`xml <rsc_location id="%s" rsc="%s" node="%s" score="100"><lifetime><rule id="%[1]sr" score="INFINITY"><date_expression id="%[1]sd" operation="%[4]s" start="1999-01-01" end="1999-02-01"/></rule></lifetime></rsc_location>`,
			id, t.id, d.node(), d.of("gt", "lt"))}
	case d.with("discovery", .6):
		return []string{fmt.Sprintf("location %s %s resource-discovery=never -inf: %s", id, t.id, d.node())}
	case d.with("references", .3):
		return []string{fmt.Sprintf(d.of("location %s /^%s$/ %s: %s", "location %s /^(%s)$/ rule %s: #uname eq %s or defined for-%%1"), id, t.id, score, d.node())}
	case d.with("references", .4):
		return []string{fmt.Sprintf("tag t%s: %s", id, t.id), fmt.Sprintf("location %s t%[1]s %s: %s", id, score, d.node())}
	case d.with("sets", .2):
		return []string{fmt.Sprintf("location %s { %s } %s: %s", id, t.id, score, d.node())}
	}
	return []string{fmt.Sprintf("location %s %s%s %s: %s", id, t.id, role, score, d.node())}
}

func (d *drawer) sets(a, b, c *top) []string {
	if a.kind == promotableTop && max(b.kind, c.kind) <= groupTop && d.oneIn(2) { // each set is colocated with the next one
		return []string{
			fmt.Sprintf("colocation %s inf: %s %s %s:Promoted", d.constraintID(), b.id, c.id, a.id),
			fmt.Sprintf("order %s Mandatory: %s:promote %s:start %s:start", d.constraintID(), a.id, b.id, c.id),
		}
	}
	form := d.of("%s %s %s", "%s %s %s", "( %s %s ) %s", "%s ( %s %s )", "[ %s %s ] %s")
	list := fmt.Sprintf(form, d.reference(a), d.reference(b), d.reference(c))
	order := fmt.Sprintf("order %s %s: %s", d.constraintID(), d.orderKind(), list)
	if form == "( %s %s ) %s" && d.oneIn(3) && a.kind <= groupTop && b.kind <= groupTop && c.kind <= groupTop { // each set depends on the next one
		return []string{fmt.Sprintf("colocation %s %s: ( %s %s ) %s", d.constraintID(), d.of("inf", "100"), c.id, b.id, a.id)}
	}
	if form != "%s %s %s" || d.oneIn(2) {
		return []string{order}
	}
	return []string{fmt.Sprintf("colocation %s %s: %s", d.constraintID(), d.of("inf", "inf", "100"), list), order}[:1+d.IntN(2)]
}

func (d *drawer) orderKind() string {
	if d.with("optional", .4) {
		return d.of("Optional", "Serialize")
	}
	return "Mandatory"
}

// pair lets b depend on a.
func (d *drawer) pair(a, b *top) []string {
	x, y := d.reference(a), d.reference(b)
	first, then, with, dependent := x, y, x, y
	if a.kind == promotableTop && !d.oneIn(4) {
		first, then, with = x+":promote", y+":start", x+":Promoted"
	}
	if b.kind == promotableTop && d.oneIn(2) {
		if then, dependent = y+":promote", y+":Promoted"; first == x {
			first = x + ":start"
		}
	}
	if d.with("references", .3) && first == x {
		tag := "t" + d.constraintID()
		if d.oneIn(2) && a.kind <= groupTop && b.kind <= groupTop {
			return []string{fmt.Sprintf("tag %s: %s", tag, x), fmt.Sprintf("colocation %s inf: %s %s", d.constraintID(), y, tag)}
		}
		return []string{fmt.Sprintf("tag %s: %s", tag, x), fmt.Sprintf("order %s Mandatory: %s %s", d.constraintID(), tag, y)}
	}
	if a.kind == cloneTop && d.with("few", .2) {
		return []string{fmt.Sprintf(`xml <rsc_order id="%s" first="%s" then="%s" score="%s" require-all="false"/>`, d.constraintID(), x, y, d.of("INFINITY", "0"))}
	}
	order := func() string {
		if kind := d.orderKind(); kind != "Serialize" {
			return fmt.Sprintf("order %s %s: %s %s%s", d.constraintID(), kind, first, then, d.word("asymmetric", .5, "symmetrical=false"))
		}
		return fmt.Sprintf("order %s Serialize: %s %s", d.constraintID(), x, y)
	}
	colocation := func(score string) string {
		return fmt.Sprintf("colocation %s %s: %s %s%s%s", d.constraintID(), score, dependent, with, d.word("attribute", .5, "node-attribute=zone"), d.word("influence", .4, "influence=false"))
	}
	many := func(t *top) bool { return t.kind == cloneTop || t.kind == promotableTop }
	switch {
	case d.with("anti", .35):
		return []string{colocation(d.of("-inf", "-inf", "-100"))}
	case d.with("soft", .35):
		return []string{colocation(d.of("50", "200"))}
	case d.oneIn(4) || (b.kind == bundleTop || many(b) && dependent == y) && !many(a):
		return []string{order()}
	case d.oneIn(5):
		return []string{colocation("inf")}
	}
	return []string{colocation("inf"), order()}
}

func (d *drawer) ticket() {
	t := d.top()
	list := t.id
	if other := d.top(); other != t && d.with("sets", .5) {
		list += " " + other.id
	} else if t.kind == promotableTop && d.oneIn(2) {
		list += ":Promoted"
	}
	policy := d.of("stop", "demote", "freeze", "fence")
	if policy == "fence" && (d.has("nofencing") || t.kind > groupTop || list != t.id) { // it could fence every member at once
		policy = "stop"
	}
	d.conf("rsc_ticket kt t: %s loss-policy=%s", list, policy)
	d.do("ticket grant")
}
