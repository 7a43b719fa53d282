package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/sys/lists"
)

// record is one entry of the history of an instance on a node, interpreted.
type record struct {
	op       *cib.OpRecord
	rsc      *rsc
	node     *node
	task     string
	interval int64
	call     int
	rc       int
	status   int
	target   int // expected exit code; -1 when not known
	failed   bool
	expired  bool
	fail     onFail
}

func (h *record) probe() bool { return h.task == taskMonitor && h.interval == 0 }

// changed is the time of the last change of the result, in Unix seconds; 0 when not known.
func (h *record) changed() int64 {
	t, _ := strconv.ParseInt(h.op.LastRCChange, 10, 64)
	if t == 0 {
		t, _ = strconv.ParseInt(h.op.LastRun, 10, 64)
	}
	return t
}

// follows reports whether h happened after k, which may be on another node. Transitions decide where they can: clocks differ, and count only seconds.
func (h *record) follows(k *record) bool {
	mine, its := instance.Transition(h.op), instance.Transition(k.op)
	if order := slices.Compare(mine, its); mine[0] > 0 && its[0] > 0 && order != 0 && h.interval == 0 {
		return order > 0
	}
	return k.changed() > 0 && h.changed() > k.changed()
}

// unpackHistory reads what every node has done. Members decide whether remote and guest nodes are up, and all of them whether a bundle's
// containers are. A migration from or to a remote node comes last, because its meaning depends on that.
func (w *world) unpackHistory() {
	var last []func()
	for round := 0; round < 3; round++ {
		for _, s := range w.cib.Status.Nodes {
			n := w.find(s)
			if n == nil || n.unpacked {
				continue
			}
			if n.remote() && (round == 0 || round == 1 && n.bundle || !w.unpackRemote(n, s, round == 2)) {
				continue
			}
			n.unpacked = true
			compact := w.newCompactReader(n, s)
			for _, h := range s.Resources {
				switch {
				case compact.unpack(h):
				case slices.ContainsFunc(h.Ops, w.hasRemotePeer):
					last = append(last, func() { w.unpackResourceHistory(n, h) })
				default:
					w.unpackResourceHistory(n, h)
				}
			}
		}
	}
	for _, n := range w.nodes {
		if n.remote() && !n.unpacked {
			w.unpackRemote(n, nil, true)
		}
	}
	for _, unpack := range last {
		unpack()
	}
	w.markUnreachable()
	w.settleHistory()
}

// hasRemotePeer reports whether an operation is half of a migration from or to a remote node.
func (w *world) hasRemotePeer(op *cib.OpRecord) bool {
	from, to := w.byName[op.MigrateSource], w.byName[op.MigrateTarget]
	return from != nil && from.remote() || to != nil && to.remote()
}

func (w *world) unpackResourceHistory(n *node, h *cib.ResourceHistory) {
	records := interpret(n, h)
	if len(records) == 0 && h.ShutdownLock == "" {
		return
	}
	r := w.instanceFor(n, h, records)
	if r == nil {
		return
	}
	if h.ShutdownLock != "" {
		w.lockHistory(r, n, h)
	}
	if len(records) == 0 {
		return
	}
	for _, k := range records {
		k.rsc = r
	}
	mark := slices.IndexFunc(h.Ops, instance.IsStaleMark)
	if !everActive(records) && (r.knownOn(n) || mark >= 0 && !r.answersAs(n, h.ID)) {
		return // an older history of the same thing, which no probe can confirm
	}
	r.noteName(n, h.ID, records)
	r.hist.add(n, records, len(w.nodes))
	w.replay(r, n, records)
	if mark >= 0 {
		r.markStale(n, h.Ops[mark])
	}
	r.noteAgent(n, h.Agent)
}

// historyName is the name under which a node would record an instance today.
func (r *rsc) historyName() string {
	if r.exchangeable() {
		return r.base
	}
	return r.id
}

// answersAs reports whether a probe of r on n is recorded under a name. An instance gains or loses its number when globally-unique changes, but
// keeps its name while it is active.
func (r *rsc) answersAs(n *node, name string) bool {
	return name == r.historyName() && (r.inClone() == nil || !slices.ContainsFunc(n.stat.Resources, func(h *cib.ResourceHistory) bool {
		return h.ID != name && (h.ID == r.base || cib.BaseID(h.ID) == name) && instance.Of(h).MayBeActive()
	}))
}

// noteName notes that an instance is active on a node under another name than it would get there today.
func (r *rsc) noteName(n *node, name string, records []*record) {
	if name == r.historyName() || !everActive(records) {
		return
	}
	if r.knownAs == nil {
		r.knownAs = map[*node]string{}
	}
	r.knownAs[n] = name
}

func (w *world) lockHistory(r *rsc, n *node, h *cib.ResourceHistory) {
	since, err := strconv.ParseInt(h.ShutdownLock, 10, 64)
	if err != nil || !w.opts.shutdownLock {
		return
	}
	r.lockNode, r.lockSince = n, since
}

// interpret reads the records of one resource and puts them into the order in which they happened.
func interpret(n *node, h *cib.ResourceHistory) []*record {
	all, out := make([]record, len(h.Ops)), make([]*record, 0, len(h.Ops))
	for i, op := range h.Ops {
		if instance.IsStaleMark(op) {
			continue
		}
		k := &all[i]
		out = append(out, k)
		*k = record{op: op, node: n, task: canonicalTask(op.Operation), target: instance.ExpectedCode(op)}
		k.interval, _ = strconv.ParseInt(op.IntervalMS, 10, 64)
		k.call, _ = strconv.Atoi(op.CallID)
		k.rc, _ = strconv.Atoi(op.RC)
		k.status, _ = strconv.Atoi(op.OpStatus)
		if op.OpStatus == "" && op.TransitionMagic != "" {
			if s, _, ok := strings.Cut(op.TransitionMagic, ":"); ok {
				k.status, _ = strconv.Atoi(s)
			}
		}
		if op.RC == "" {
			k.rc = 193
		}
	}
	if len(out) > 1 { // of most there is one, on the many nodes where it never ran
		slices.SortStableFunc(out, func(a, b *record) int {
			return cmp.Or(cmp.Compare(callOrder(a), callOrder(b)), cmp.Compare(a.changed(), b.changed()))
		})
		if last := out[len(out)-1]; last.call < 0 {
			out = slices.DeleteFunc(out, func(k *record) bool { return k.call < 0 && slices.ContainsFunc(out, k.overtaken) })
		}
	}
	return out
}

// overtaken tells whether other ended in a later transition than that in which h was begun: then h is over as well.
func (h *record) overtaken(other *record) bool {
	mine, graph := transitionOf(h.op.TransitionKey)
	whose, later := transitionOf(other.op.TransitionKey)
	return other.call >= 0 && mine == whose && graph < later
}

// transitionOf reads from a transition key ("action:graph:target:uuid") who counts the transitions, and the number.
func transitionOf(key string) (who string, graph int) {
	if parts := strings.Split(key, ":"); len(parts) > 3 {
		graph, _ = strconv.Atoi(parts[1])
		who = parts[3]
	}
	return who, graph
}

func callOrder(k *record) int {
	if k.call < 0 {
		return 1 << 30
	}
	return k.call
}

// canonicalTask maps names that older documents use.
func canonicalTask(name string) string {
	if name == "status" {
		return taskMonitor
	}
	return name
}

// splitInstance separates "ip:1" into "ip" and 1; -1 without number.
func splitInstance(id string) (string, int) {
	if base, number, found := strings.CutLast(id, ":"); found {
		if n, err := strconv.Atoi(number); err == nil && n >= 0 {
			return base, n
		}
	}
	return id, -1
}

// instanceFor finds the instance that a node's history speaks of, and makes one when there is none.
func (w *world) instanceFor(n *node, h *cib.ResourceHistory, records []*record) *rsc {
	base, number := splitInstance(h.ID)
	if r := w.byRsc[h.ID]; r != nil && r.primitive() && !r.removed {
		if c := r.inClone(); c == nil || c.clone.unique {
			return r
		}
	}
	var leaf *rsc // some instance of the same primitive
	for _, id := range []string{h.ID + ":0", base + ":0", base} {
		if r := w.byRsc[id]; r != nil && r.primitive() && !r.removed {
			leaf = r
			break
		}
	}
	if leaf != nil {
		c := leaf.inClone()
		switch {
		case c == nil && number >= 0 && leaf.id == base:
			return w.formerInstance(leaf, h) // it was a clone once
		case c == nil:
			return leaf
		case c.clone.unique:
			if number < 0 && (inBundle(leaf) || !everActive(records)) {
				return w.removed(h) // its instance number is unknown
			}
			if number < 0 {
				return w.byRsc[base+":0"]
			}
			if r := w.byRsc[leaf.base+":"+strconv.Itoa(number)]; r != nil {
				return r
			}
			return w.formerInstance(leaf, h) // its clone has no such number any more
		default:
			r := w.anonymousInstance(c, leaf, n, records)
			if r != nil && r.histName == "" && number >= 0 && everActive(records) {
				r.histName = h.ID
			}
			return r
		}
	}
	return w.removed(h)
}

// formerInstance returns the removed resource for a numbered instance of a primitive that is still configured. It shares that one's maintenance.
func (w *world) formerInstance(leaf *rsc, h *cib.ResourceHistory) *rsc {
	r := w.removed(h)
	if r != nil && (leaf.maintenance || !w.flag(leaf, "is-managed", true)) {
		r.managed = false
	}
	return r
}

// anonymousInstance gives history on a node to an instance: the one already there, else the first that is free. A second
// history of the same thing on a node where an instance is active gets an instance of its own, one too many: only a clone
// that was globally unique once leaves such, and each number was a resource of its own.
func (w *world) anonymousInstance(c, leaf *rsc, n *node, records []*record) *rsc {
	var free *rsc
	again := false
	for _, kid := range c.kids {
		l := leafOf(kid, leaf.base)
		switch {
		case l == nil:
		case kid.claimed == n && !l.isRunningOn(n):
			return l
		case kid.claimed == n:
			again = true
		case kid.claimed == nil && free == nil:
			free = kid
		}
	}
	if again {
		free = nil
	}
	if free == nil {
		free = w.addFiller(c)
	}
	if free == nil {
		return nil // its name is taken; the problem has been noted
	}
	if everActive(records) {
		free.claimed = n
	} // nothing but "not running" is true of whichever instance would come here
	return leafOf(free, leaf.base)
}

// addFiller adds an instance for history beyond clone-max, with the effects of the failures that were read before; nil if its name is taken.
func (w *world) addFiller(c *rsc) *rsc {
	kid := w.addInstance(c)
	if kid != nil {
		kid.filler = true
		kid.leaves(func(l *rsc) {
			first := cmp.Or(leafOf(c.kids[0], l.base), l)
			l.filler, l.scores, l.bans = true, slices.Clone(first.scores), maps.Clone(first.bans)
			if first.target == roleStopped { // as after on-fail=stop
				l.next, l.target, l.stopWhy = roleStopped, roleStopped, first.stopWhy
			}
		})
	}
	return kid
}

// everActive tells whether anything in the history may mean that the instance is active.
func everActive(records []*record) bool {
	active := false
	for _, k := range records {
		switch {
		case k.task == taskStop && k.rc == 0 && k.status == cib.OpDone:
			active = false
		case k.task == taskMonitor && k.rc == rcNotRunning && (k.interval == 0 || k.target == rcNotRunning):
			active = active && k.interval != 0 || instance.Held(k.op) != instance.Unknown
		case k.task == taskNotify || k.task == taskMigrateTo && k.rc == 0:
		case k.task == taskMonitor && k.interval == 0 && k.status == cib.OpPending:
		default:
			active = true
		}
	}
	return active
}

// leafOf returns the primitive of that base name in an instance.
func leafOf(kid *rsc, base string) (found *rsc) {
	kid.leaves(func(l *rsc) {
		if l.base == base {
			found = l
		}
	})
	return found
}

// removed makes a resource for history whose configuration is gone: it is to be stopped and forgotten.
func (w *world) removed(h *cib.ResourceHistory) *rsc {
	id := h.ID
	now := w.byRsc[id]
	switch {
	case w.former[id] != nil:
		return w.former[id]
	case now != nil && now.removed:
		return now
	case now != nil && now.primitive():
		return nil
	}
	delete(w.byRsc, id) // a collection may have its name now
	conf := &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: h.Agent}
	if h.Container != "" {
		conf.Meta = setOf(id+"-meta", "container", h.Container, "internal-resource", "true")
	}
	r := w.build(conf, nil, "")
	if now != nil {
		w.byRsc[id], w.former[id] = now, r
	}
	if r == nil {
		return nil
	}
	r.removed = true
	if h.Container != "" {
		if c := w.byRsc[h.Container]; c != nil {
			r.container = c
			r.containerRemoved = true
		}
	}
	if isRemoteAgent(h.Agent) {
		if g := w.byName[id]; g != nil && g.conn == nil {
			g.conn = r
		} else if g == nil {
			w.lateNode(id, r)
		}
	}
	if !w.opts.stopRemoved {
		r.managed = false
	} else {
		r.target = roleStopped
	}
	w.top = append(w.top, r)
	return r
}

// orderFormer lets starts and probes wait for the stops of what was removed, if they are of something new, and of what was removed or
// redefined, if they are of the same agent. It may be the same thing under another name, or take over what the other had until now:
// that would be found running, run twice, or lose to the stop what its start has just made.
func (w *world) orderFormer() {
	configured := lists.WithoutFunc(w.all, func(r *rsc) bool { return r.removed || !r.primitive() || isRemoteAgent(r.agent) })
	for _, old := range w.all {
		agent := old.agent
		if len(old.otherAgent) > 0 {
			agent = old.formerAgent
		}
		if !old.removed && old.primitive() && !isRemoteAgent(agent) && agent.Class != "stonith" {
			w.awaitFormerDefinition(old)
		}
		if !old.removed && len(old.changedOn)+len(old.otherAgent) == 0 || isRemoteAgent(agent) || agent.Class == "stonith" {
			continue
		}
		for _, n := range old.unanswered {
			w.awaitFormerAnswer(old, n, configured)
		}
		if old.removed && len(old.running) > 0 {
			w.awaitFormerCopy(old, configured)
		}
		for _, stop := range slices.Concat(old.acting(taskStop), old.acting(taskDemote)) { // the stop may be blocked
			for _, r := range configured {
				if old.removed && (r.isOnlyFoundOn(stop.node) || r.agent == agent && slices.Contains(r.dangling, stop.node)) { // the stop may end it, and is followed by another probe
					for _, a := range r.acts {
						if a.node == stop.node {
							w.order(stop, a, yields)
						}
					}
				}
				if r == old || stop.node.hangsOn(r) && stop.node.isDetached() || r.agent != agent && (!old.removed || len(r.hist.nodes) > 0 && !r.isFirstProbedOn(stop.node)) {
					continue
				}
				if w.isNeededToReach(stop.node, r) && stop.node.kind == kindRemote && w.stateOf(stop.node) == connectionRecovered {
					continue
				}
				beside := w.ranBeside(r, old)
				other := beside || r.stale.has(stop.node) && r.knownOn(stop.node)                 // old may have to wait for its probe
				if other && old.removed && stop.node != nil && w.sameService(r, old, stop.node) { // it started while old's node was away
					other = false
				}
				for _, a := range r.acts {
					if a.interval == 0 && (a.task == taskStart && !beside || a.task == taskMonitor && a.node == stop.node && !r.isRunningOn(a.node) && !other) {
						w.order(stop, a, 0)
					}
				}
			}
		}
	}
}

// isOnlyFoundOn reports whether only probes show that r is active on n.
func (r *rsc) isOnlyFoundOn(n *node) bool {
	return r.isRunningOn(n) && !slices.ContainsFunc(sinceStop(r, n), func(k *record) bool { return !k.probe() })
}

func (r *rsc) isFirstProbedOn(n *node) bool { return r.probed.has(n) && len(r.hist.on(n)) == 0 }

// ranBeside reports whether r has been running beside old, with the definition that it has now. It is then a different service that takes
// nothing over, and its start need not wait. What was only found running on a node of old may be old itself.
func (w *world) ranBeside(r, old *rsc) bool {
	if len(r.running) == 0 || len(r.otherAgent) > 0 {
		return false
	}
	for _, n := range r.running {
		if n != r.partialTo && !slices.ContainsFunc(sinceStop(r, n), func(k *record) bool {
			began := slices.Contains([]string{taskStart, taskPromote, taskMigrateTo, taskMigrateFrom}, k.task) || k.probe() && k.rc != rcNotRunning && !old.isRunningOn(n)
			return began && !k.failed && r.ranWith(w.digestParams(r, n, k.task, 0), k.op)
		}) {
			return false
		}
	}
	return true
}

// lateNode adds the remote node of a removed connection, and room for it in every score table.
func (w *world) lateNode(name string, conn *rsc) {
	n := w.addNode(name, name, kindRemote)
	n.conn = conn
	for _, s := range w.cib.Status.Nodes {
		if w.find(s) == n {
			n.stat = s
		}
	}
	w.unpackAttributes(n)
	n.shutdown = true
	for _, r := range w.all {
		s := banned
		if !w.opts.symmetric {
			s = absent
		}
		r.scores = append(r.scores, s)
	}
}
