package scheduler

import (
	"slices"

	"paceline/agent/cib"
)

// checkAgent is the health check. Its start waits for the service, so on an unhealthy node it lasts until its timeout.
var checkAgent = cib.Agent{Class: "ocf", Provider: "paceline", Type: "check"}

// pendingCheck returns a cloned health check that r must be with, and that is placed on n but has not passed there yet; nil if there is none.
func (r *rsc) pendingCheck(n *node) (check *rsc) {
	if r.inClone() != nil {
		return nil
	}
	for _, c := range r.withList() {
		if c.score < infinity || !c.pri.isClone() {
			continue
		}
		for _, instance := range c.pri.kids {
			if instance.assigned != n {
				continue
			}
			instance.leaves(func(l *rsc) {
				if l.agent == checkAgent && (l.failed || l.startPending || !slices.Contains(l.running, n)) {
					check = l
				}
			})
		}
	}
	return check
}

// checkedNode returns the best node, unless a health check has yet to pass there. Then it returns r's current node or the next best
// candidate, if r may run there and the checks have passed. The plan after the check's start moves r.
func (w *world) checkedNode(r *rsc, best *node, candidates []*node) *node {
	if r.pendingCheck(best) == nil {
		return best
	}
	usable := func(n *node) bool { return r.at(n) >= 0 && w.available(r, n) && r.pendingCheck(n) == nil }
	if n := r.current(); slices.Contains(candidates, n) && usable(n) {
		return n
	}
	if i := slices.IndexFunc(candidates, usable); i >= 0 {
		return candidates[i]
	}
	return best
}
