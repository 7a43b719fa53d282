package scheduler

import "paceline/agent/cib"

// absent marks a node that a resource does not consider: in an asymmetric cluster, one that no constraint names.
const absent = -cib.Infinity - 1

const (
	infinity = cib.Infinity
	banned   = -cib.Infinity
)

func add(a, b int) int { return cib.AddScores(a, b) }

// at returns the score of a node; an absent one counts as banned.
func (r *rsc) at(n *node) int {
	return max(r.scores[n.idx], banned)
}

// addAt adds to the score of a node that is considered.
func (r *rsc) addAt(n *node, score int) {
	if r.scores[n.idx] != absent {
		r.scores[n.idx] = add(r.scores[n.idx], score)
	}
}

// ban forbids every node.
func (r *rsc) ban() {
	for i, s := range r.scores {
		if s != absent {
			r.scores[i] = banned
		}
	}
}

// exclude bans the resource and everything in it from a node, or from all nodes if n is nil.
func (r *rsc) exclude(n *node) {
	if n != nil {
		r.addAt(n, banned)
	} else {
		r.ban()
	}
	for _, k := range r.kids {
		k.exclude(n)
	}
}

// excludeFor is exclude with a reason for each primitive.
func (r *rsc) excludeFor(n *node, why string) {
	r.exclude(n)
	r.leaves(func(l *rsc) { l.banWhy(n, why) })
}
