package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// emit turns what must and can be done into a transition graph.
func (w *world) emit() *transition.Graph {
	list := w.wanted()
	for i, a := range list {
		a.id = i + 1
	}
	w.cutLoops(list)
	g, probes := &transition.Graph{Actions: make([]*transition.Action, 0, len(list))}, newProbeTemplates(w)
	for _, a := range list {
		g.Actions = append(g.Actions, w.emitAction(a, probes))
	}
	return g
}

// wanted lists the actions of the transition, in a stable order.
func (w *world) wanted() []*action {
	list := lists.Filter(w.actions, func(a *action) bool {
		return a.done() && !a.beforeStop.done() && (a.unless == nil || !a.unless.need)
	})
	if !slices.ContainsFunc(list, func(a *action) bool { return !a.pseudo }) {
		return nil // marks alone do nothing: the cluster is at rest
	}
	kindRank := func(a *action) int {
		switch {
		case a.kind == transition.KindFence:
			return 0
		case a.isProbe():
			return 1
		}
		return 2
	}
	slices.SortStableFunc(list, func(a, b *action) int { return kindRank(a) - kindRank(b) })
	for _, a := range list {
		a.listed = true
	}
	return list
}

// inputs are the edges into an action whose first action is in the transition too.
func inputs(a *action) []*edge {
	return lists.Filter(a.in, counts)
}

// counts tells whether an edge orders two actions of the transition.
func counts(e *edge) bool {
	return e.first.listed && e.then.listed && !e.cut && e.flags&hidden == 0 && !e.apart()
}

// cutLoops drops orderings that would make the transition wait for itself: the weakest of each loop goes. That is a fault of the
// configuration unless the ordering was meant to give way.
func (w *world) cutLoops(list []*action) {
	for rest := waiting(list); len(rest) > 0; rest = waiting(rest) {
		loop := findLoop(rest)
		weakest := slices.MinFunc(loop, func(a, b *edge) int { return w.weight(a, loop) - w.weight(b, loop) })
		if weakest.cut = true; weakest.flags == forcesFirst|upward || weakest.first.node == nil && w.awaitsUnreachable(weakest, loop) { // the member keeps the other orderings of its group or clone
			for _, e := range inputs(weakest.first) {
				w.order(e.first, weakest.then, yields)
			}
		}
		// What is outside the loop still waits for a start or stop on the remote node.
		if f, n := weakest.first, weakest.first.node; n != nil && n.remote() && (f.task == taskStart || endsRole(f) && !w.isNeededToReach(n, f.rsc)) && w.awaitsUnreachable(weakest, loop) {
			for _, e := range weakest.then.out {
				if counts(e) && !n.hangsOn(e.then.rsc) {
					w.order(f, e.then, flagIf(e.then.node != n || !endsRole(f), yields))
				}
			}
		}
		if w.weight(weakest, loop) < 0 || w.giveUpMigrations(loop) || slices.ContainsFunc(loop, (*edge).isAsStarted) {
			continue
		}
		w.problemf("the order constraints form a loop; %s does not wait for %s", weakest.then.describe(),
			weakest.first.describe())
	}
}

// waiting lists the actions that wait for themselves, directly or through others, or for such. The list is sorted by ID.
func waiting(list []*action) []*action {
	if len(list) == 0 {
		return nil
	}
	// By ID: one more than the number of unfinished inputs; 0 for an action that is not in the list.
	left := make([]int32, list[len(list)-1].id+1)
	isListed := func(a *action) bool { return a.id < len(left) && left[a.id] > 0 }
	for _, a := range list {
		left[a.id] = 1
	}
	var ready []*action
	for _, a := range list {
		for _, e := range a.in {
			if counts(e) && isListed(e.first) {
				left[a.id]++
			}
		}
		if left[a.id] == 1 {
			ready = append(ready, a)
		}
	}
	for ; len(ready) > 0; ready = ready[1:] {
		for _, e := range ready[0].out {
			if !counts(e) || !isListed(e.then) {
				continue
			}
			if left[e.then.id]--; left[e.then.id] == 1 {
				ready = append(ready, e.then)
			}
		}
	}
	return lists.Filter(list, func(a *action) bool { return left[a.id] > 1 })
}

// findLoop walks back from an action that waits in vain until it meets itself.
func findLoop(rest []*action) []*edge {
	in, at := lists.Set(rest), map[*action]int{}
	var path []*edge
	for a := rest[0]; ; {
		if i, seen := at[a]; seen {
			return path[i:]
		}
		at[a] = len(path)
		for _, e := range inputs(a) {
			if in[e.first] {
				path = append(path, e)
				a = e.first
				break
			}
		}
	}
}

// weight tells how much would be lost with an ordering. What migrates is never down: that something else stops after it, or comes
// into the room that it leaves, matters little, unless it needs that resource on its source.
func (w *world) weight(e *edge, loop []*edge) int {
	f, t := e.first, e.then
	if w.isSpeculative(e) || t.endsGuest() && f.task == taskStop && f.node == f.rsc.current() && w.fences[f.node] != nil { // the guest ends with its host
		return -4
	}
	if w.protects(e) {
		return 32
	}
	if e.awaitsOtherNodes() {
		return -3
	}
	if e.flags&yields != 0 {
		return -2
	}
	if t.rsc != nil && t.rsc != f.rsc && (f.rsc != nil && f.rsc.migrating && f.task == taskStop && beginning(t.task) == taskStop && !e.protectsSource(f) ||
		t.rsc.migrating && (t.task == taskStop || f.rsc == nil && e.flags == 0)) {
		return -1
	}
	switch {
	case w.awaitsUnreachable(e, loop):
		return -1
	case e.flags == loadOnly && t.task == taskStart && slices.ContainsFunc(loop, func(k *edge) bool { return k.then.node != nil && k.then.node.remote() }):
		return -1 // the room becomes free only after an action on a remote node that needs this start
	case f.endsGuest(), f.pseudo && endsRole(f) && f.node != nil && f.node.kind == kindGuest:
		return -1 // a guest that is lost, and what ran in it, ends with its container, and so not before it
	case f.isProbe() && (beginning(t.task) == taskStop || t.task == taskDemote) && e.flags == 0:
		return -1 // a search that only comes back when something has stopped cannot come before that
	case endsRole(f) && endsRole(t) && f.node != nil && t.node != nil && f.node != t.node && f.rsc.uber() == t.rsc.uber() && !e.isAsStarted() && slices.ContainsFunc(loop, (*edge).isAsStarted):
		return -1 // the members of a group that was cloned need only those on their own node
	case f.task == taskDelete && f.node != t.node:
		return -1 // the history on one node does not affect a start on another
	case endsRole(t) && t.rsc != nil && t.node != nil && t.rsc.withheldFrom.has(t.node) && f.node != t.node &&
		slices.ContainsFunc(loop, func(k *edge) bool { return t.node.hangsOn(k.first.rsc) && !k.first.rsc.migrating }):
		return -1 // found on a remote node that it is banned from, and whose connection depends on it
	}
	n := 0
	if e.flags&(forcesFirst|forcesThen) != 0 {
		n++
	}
	if e.flags&(needsFirst|asStarted) != 0 && (e.flags != asStarted || f.node == t.node) { // an optional order across nodes matters least
		n += 2
	}
	if e.flags&(upward|restarts) != 0 {
		n += 4
	}
	if e.flags&halves != 0 {
		n += 8
	}
	if e.isInternal() {
		n += 16
	}
	return n
}

func (w *world) emitAction(a *action, probes *probeTemplates) *transition.Action {
	t := &transition.Action{ID: a.id, Kind: a.kind, Operation: a.task, Key: a.key, IntervalMS: a.interval,
		TargetRC: a.targetRC, Reason: w.reasonOf(a), After: []int{}}
	if a.pseudo {
		t.Kind = transition.KindPseudo
	}
	if a.fenceOp != "" {
		t.Operation = a.fenceOp
		t.StartDelayMS = w.fenceDelay(a.node)
	}
	for _, e := range a.in {
		if counts(e) {
			t.After = append(t.After, e.first.id)
		}
	}
	t.After = lists.SortUnique(t.After)
	if a.rsc != nil {
		t.Resource = a.rsc.id
		if a.rsc.failed && lowers(a.task) {
			t.ReasonCode = transition.ReasonFailure
		}
	}
	if a.node != nil {
		t.Node = a.node.name
	}
	if a.kind != transition.KindPseudo {
		t.Key = ""
	}
	if t.Kind == transition.KindResource {
		probes.fill(t, a)
	}
	return t
}

// fillOperation adds what an executor needs to carry an operation out.
func (w *world) fillOperation(t *transition.Action, a *action) {
	r := a.rsc
	task := cmp.Or(a.cancelOf, a.task)
	meta := w.opMeta(r, task, a.interval)
	t.Agent = r.agent
	if a.cancelOf != "" {
		meta = map[string]string{"timeout": "0"}
	} else {
		t.TimeoutMS = a.timeout(w.timeoutOf(meta))
	}
	if v, ok := meta["start-delay"]; ok {
		if ms, err := cib.ParseMilliseconds(v); err == nil && ms > 0 {
			t.StartDelayMS = ms
		}
	}
	t.Params = w.paramsOn(r, a.node)
	if op := r.op(task, a.interval); op != nil {
		for k, v := range w.values(op.Params, scope{node: a.node, agent: &r.agent}) {
			if _, have := t.Params[k]; !have {
				t.Params[k] = v
				t.Own = append(t.Own, k)
			}
		}
		slices.Sort(t.Own)
	}
	w.bundleParams(t, a)
	withholdCredentials(t, a)
	splitArgs(t)
	digested := task
	if task == taskReload {
		digested = taskStart // what it brings about is what a start with the new parameters would
	}
	t.Digest = cib.ParametersDigest(w.digestParams(r, a.node, digested, a.interval))
	if a.interval == 0 {
		t.RestartDigest = t.Digest
		w.define(t, r)
	}
	t.Meta = operationMeta(t, a, task, meta)
	if c := r.inClone(); c != nil {
		w.cloneMetaOf(t, r, c)
	}
	maps.Copy(t.Meta, a.extraMeta)
	t.Notify, t.NotifyLists, t.CloneLists, t.KnownAs = a.notify, a.notifyLists, a.cloneLists, w.knownAs(a)
	t.Router = w.routerOf(a)
	t.Priority = r.uber().priority
}

// knownAs is the name under which a node knows what an operation is for, if that began when its clone numbered its instances and now
// does not, or the other way round; empty otherwise.
func (w *world) knownAs(a *action) string {
	name := a.rsc.knownAs[a.node]
	switch a.task {
	case taskMigrateFrom:
		return ""
	case taskStart, taskMonitor, taskPromote, taskNotify:
		if start := w.existing(a.rsc, taskStart, a.node); start.done() && !start.again && !a.isProbe() {
			return ""
		}
	}
	return name
}

// metaOnNode is the meta attribute that names an operation's node.
const metaOnNode = "on_node"

// operationMeta is what an agent is told of the operation itself. A role stands as it was written: agents know old and new names.
func operationMeta(t *transition.Action, a *action, task string, configured map[string]string) map[string]string {
	out := map[string]string{"timeout": strconv.FormatInt(t.TimeoutMS, 10), "name": task, metaOnNode: a.node.name}
	if a.interval > 0 {
		out["interval"] = strconv.FormatInt(a.interval, 10)
	}
	if t.StartDelayMS > 0 {
		out["start-delay"] = strconv.FormatInt(t.StartDelayMS, 10)
	}
	for _, name := range []string{"role", "on-fail"} {
		if v := configured[name]; v != "" {
			out[name] = v
		}
	}
	return out
}

// splitArgs tells arguments by position from named parameters: no name begins with a digit.
func splitArgs(t *transition.Action) {
	for name, v := range t.Params {
		if name[0] < '0' || name[0] > '9' {
			continue
		}
		if t.Args == nil {
			t.Args = map[string]string{}
		}
		t.Args[name] = v
		delete(t.Params, name)
	}
}

// cloneMetaOf adds what agents of clones are told.
func (w *world) cloneMetaOf(t *transition.Action, r, c *rsc) {
	k := c.clone
	t.Meta["clone"] = strconv.Itoa(max(0, instanceNumber(r)))
	t.Meta["clone_max"] = strconv.Itoa(k.max)
	t.Meta["clone_node_max"] = strconv.Itoa(k.nodeMax)
	t.Meta["globally_unique"] = strconv.FormatBool(k.unique)
	t.Meta["notify"] = strconv.FormatBool(k.notify)
	if k.promotable {
		t.Meta["promoted_max"], t.Meta["promoted_node_max"] = strconv.Itoa(k.promotedMax), strconv.Itoa(k.promotedNodeMax)
		t.Meta["master_max"], t.Meta["master_node_max"] = t.Meta["promoted_max"], t.Meta["promoted_node_max"]
	}
}

func instanceNumber(r *rsc) int {
	for ; r != nil; r = r.parent {
		if r.number >= 0 {
			return r.number
		}
	}
	return -1
}
