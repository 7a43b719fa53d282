package scheduler

import (
	"slices"
	"strings"
)

// After a cleanup or refresh, a plan takes a running resource for stopped until its probe finds it, which ends the transition. The plan may
// start or promote it anew, or elsewhere, and so restart or move what is tied to it. None of that may begin before the probe.

// orderAfterReprobes makes the stops, demotions and migrations that may follow from a discarded history wait for the probe that restores it.
func (w *world) orderAfterReprobes() {
	var tops []*rsc
	probes, interruptions := map[*rsc][]*action{}, map[*rsc][]*action{} // by top-level resource
	for _, a := range w.actions {
		switch {
		case a.rsc == nil || a.pseudo || !a.done():
		case a.interrupts():
			interruptions[a.rsc.uber()] = append(interruptions[a.rsc.uber()], a)
		case a.isReprobe():
			for _, r := range w.revealedBy(a.rsc) {
				top := r.uber()
				if probes[top] == nil {
					tops = append(tops, top)
				}
				probes[top] = append(probes[top], a)
			}
		}
	}
	if len(tops) == 0 || len(interruptions) == 0 {
		return
	}
	t := w.ties()
	for _, c := range w.colocations { // an optional one can also move either resource
		if pri, dep := c.pri.uber(), c.dep.uber(); !c.mandatory() {
			t.dependents[pri], t.prerequisites[dep] = append(t.dependents[pri], dep), append(t.prerequisites[dep], pri)
		}
	}
	for _, top := range tops {
		held := map[*rsc]bool{}
		for _, first := range reachable(top, t.prerequisites) {
			if held[first] || first != top && interruptions[first] == nil { // a prerequisite that moves takes its other dependents along
				continue
			}
			for _, then := range reachable(first, t.dependents) {
				if !held[then] {
					w.orderEach(probes[top], interruptions[then])
				}
				held[then] = true
			}
		}
	}
}

// revealedBy returns r and, if it is a connection or a container, the resources that were active behind it. They count as stopped or lost until it is found.
func (w *world) revealedBy(r *rsc) []*rsc {
	out := []*rsc{r}
	for _, n := range w.nodes {
		if !n.hangsOn(r) {
			continue
		}
		for _, l := range w.all {
			if l.wasActiveOn(n) || l.isRunningOn(n) {
				out = append(out, l)
			}
		}
	}
	return out
}

func (w *world) orderEach(firsts, thens []*action) {
	for _, first := range firsts {
		for _, then := range thens {
			w.order(first, then, 0)
		}
	}
}

// interrupts reports whether an action ends the role of a healthy instance, or announces a change of its clone.
func (a *action) interrupts() bool {
	return !a.rsc.failed && (endsRole(a) || strings.HasPrefix(a.notify, "pre-"))
}

// isReprobe reports whether an action probes a resource that was active on its node, and can begin at once. One that has to wait might
// wait for a stop.
func (a *action) isReprobe() bool {
	if !a.isProbe() || a.node == nil || slices.ContainsFunc(a.in, func(e *edge) bool { return e.first.done() }) {
		return false
	}
	return a.rsc.wasActiveOn(a.node)
}
