package lockspace

import (
	"maps"
	"slices"
	"time"
)

// The kernels connect to each other directly, so their path can fail while the daemons stay connected. Only a fencing then frees the locks.

const (
	// SurveyInterval is the least time between two calls of Survey.
	SurveyInterval = 5 * time.Second
	// fenceAfter is how many consecutive surveys must find a path blocked before a node is fenced. They span at least a minute.
	fenceAfter = 13
	// proveAfter is where the count pauses until TCP has tried again in vain. In its backoff, a repaired path looks blocked for up to two minutes.
	proveAfter = 8
	// recoverAfter is how many start a recovery, in which every kernel contacts the others. An idle path shows no fault until then, and an
	// isolated node would look like its one busy peer.
	recoverAfter = 6
	// verdictLasts is after how many surveys a fencing is withdrawn, once an attempt has begun. Its proof is stale by then, and the count begins again.
	verdictLasts = 4
)

// path holds the IDs of two nodes, in order.
type path [2]string

// survey is the last request for Paths.
type survey struct {
	serial  uint64
	verdict verdict
	sent    time.Time
	blocked map[path]int // how many consecutive surveys before it have found each path blocked
}

// verdict says when a node last became due.
type verdict struct {
	serial      uint64
	lastAttempt int64 // of that node, before the verdict
}

// Survey evaluates the answers to the previous survey, and sends the next. It returns the ID of a node that is due to be fenced, or no longer
// due, or else "". The caller commits that in this term or not at all. A node that is due is Lost and Doomed from then on.
func (c *Coordinator) Survey(now time.Time) (victim string, due bool) {
	blocked := map[path]int{}
	if now.Sub(c.survey.sent) <= 2*SurveyInterval && c.mayFence() {
		for _, name := range c.spaceNames() {
			for _, w := range c.blockedPaths(name) {
				p := path{min(w.From, w.Node), max(w.From, w.Node)}
				surveys, from, to := c.survey.blocked[p], c.sessions[w.From], c.sessions[w.Node].self.Address.Unmap()
				if surveys != proveAfter || from.paths.Unanswered[to] > from.earlier.Unanswered[to] {
					surveys++
				}
				blocked[p] = max(blocked[p], surveys)
			}
		}
	}
	if victim = c.victim(blocked); victim != "" {
		clear(blocked)
		due, c.survey.verdict = true, verdict{c.survey.serial, c.facts[victim].LastAttempt}
	}
	working := !slices.ContainsFunc(c.sorted(), func(s *session) bool { return s.paths.Survey != c.survey.serial || len(s.paths.Unanswered) > 0 })
	for id := range c.sessions { // the fence device may have failed until after a repair
		expired := c.survey.serial >= c.survey.verdict.serial+verdictLasts && c.facts[id].LastAttempt != c.survey.verdict.lastAttempt
		if (working && c.survey.serial > 0 || expired) && c.facts[id].Doomed {
			victim = max(victim, id)
		}
	}
	c.survey = survey{c.survey.serial + 1, c.survey.verdict, now, blocked}
	restart := len(c.sessions) > 2 && slices.Contains(slices.Collect(maps.Values(blocked)), recoverAfter)
	for _, s := range c.sorted() {
		c.send(s, Down{Survey: c.survey.serial})
		for _, name := range slices.Sorted(maps.Keys(s.report.Spaces)) {
			if restart && s.report.Spaces[name].Recovered { // reconcile restarts a lockspace that is stopped
				c.seq++
				c.order(s, Order{Verb: Prepare, Space: name, Generation: Generation{c.term, c.seq}})
			}
		}
	}
	return victim, due
}

// mayFence reports whether every controller has answered the last survey, and no other failure or maintenance explains a blocked path.
func (c *Coordinator) mayFence() bool {
	for _, f := range c.facts {
		if f.Lost && !f.Left && !f.Fenced {
			return false
		}
	}
	return c.fencing && len(c.unknown()) == 0 && !slices.ContainsFunc(c.sorted(), func(s *session) bool {
		return s.paths.Survey != c.survey.serial || s.report.Failed || c.facts[s.self.Node].Maintenance
	})
}

// blockedPaths lists the members of a lockspace that do not respond to another. A node that is still joining does not count: its join fails.
// Neither does one that is disconnected or lost: the lockspace waits for it anyway, and its last answer may be hours old.
func (c *Coordinator) blockedPaths(name string) (waits []Wait) {
	members := slices.DeleteFunc(c.sorted(), func(s *session) bool {
		return !s.report.Spaces[name].Admitted || s.conn == 0 || c.facts[s.self.Node].Lost
	})
	for _, from := range members {
		for _, to := range members {
			if to != from && from.paths.Unanswered[to.self.Address.Unmap()] > 0 {
				waits = append(waits, Wait{to.self.Node, Unreachable, from.self.Node})
			}
		}
	}
	return waits
}

// victim returns the node with the most blocked paths, once one of them is overdue. Among equals it spares the coordinator, and then the
// lower number.
func (c *Coordinator) victim(blocked map[path]int) (victim string) {
	paths, longest := map[string]int{}, map[string]int{}
	for p, surveys := range blocked {
		for _, node := range p {
			paths[node]++
			longest[node] = max(longest[node], surveys)
		}
	}
	rank := func(node string) []int {
		if f := c.facts[node]; !f.Coordinator {
			return []int{paths[node], int(f.Number)}
		}
		return []int{paths[node]}
	}
	for node := range paths {
		if slices.Compare(rank(node), rank(victim)) > 0 {
			victim = node
		}
	}
	if longest[victim] < fenceAfter {
		return ""
	}
	return victim
}
