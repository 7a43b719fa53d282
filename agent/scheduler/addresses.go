package scheduler

import (
	"maps"
	"slices"

	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// duplicable reports whether a resource may run twice.
func (w *world) duplicable(r *rsc) bool {
	return !w.opts.fencing && w.flag(r, settings.DuplicateMeta, false)
}

// avoidOutages plans again without the nodes that have lost the network of a virtual IP while another node has it. An outage is ignored
// if avoiding it would leave anything stopped or unpromoted.
func avoidOutages(plan *Result) *Result {
	w := plan.world
	var confirmed []string
	for _, n := range w.nodes {
		for _, r := range settings.ParseLinkReports(n.attrs[facts.Network.Name]) {
			if n.usable() {
				confirmed = append(confirmed, r.Confirms...)
			}
		}
	}
	if len(confirmed) == 0 {
		return plan
	}
	byResource := map[string]map[[2]string]string{}
	all := map[[2]string]string{}
	for _, n := range w.nodes {
		for _, r := range settings.ParseLinkReports(n.attrs[facts.Network.Name]) {
			for _, id := range r.Resources {
				if key := [2]string{id, n.name}; slices.Contains(confirmed, r.Outage) {
					if byResource[id] == nil {
						byResource[id] = map[[2]string]string{}
					}
					all[key], byResource[id][key] = r.Name, r.Name
				}
			}
		}
	}
	try := func(outages map[[2]string]string) bool {
		l := newLessons()
		l.outages, l.leading = outages, w.leading
		maps.Copy(l.outages, plan.world.outages)
		next := planFrom(l, w.cib, w.now)
		if service(next) >= service(plan) {
			plan = next
		}
		return plan == next
	}
	if !try(all) && len(byResource) > 1 {
		for _, id := range lists.SortedKeys(byResource) {
			try(byResource[id])
		}
	}
	return plan
}

// service counts the instances and promotions that a plan results in.
func service(plan *Result) (count int) {
	for _, p := range plan.Placements {
		if count++; p.Role == "Promoted" {
			count++
		}
	}
	return count
}

// applyOutages bans the nodes that avoidOutages has chosen.
func (w *world) applyOutages() {
	for key, link := range w.outages {
		for _, r := range w.all {
			if n := w.byName[key[1]]; r.id == key[0] && r.managed {
				r.addAt(n, banned)
				r.banWhy(n, "no neighbor responds on "+link+" there, while another node reaches that network")
			}
		}
	}
}
