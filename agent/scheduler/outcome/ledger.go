package outcome

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// ledger is the state during Execute. Applying a change copies a node's list of histories, so that playing a whole graph would take
// quadratic time. The ledger keeps these lists apart, and plays an operation on a state that has only the history of its resource.
type ledger struct {
	c     *cib.CIB              // the histories of the nodes in lists are outdated
	lists map[string]*histories // by node ID
}

// histories are those of one node.
type histories struct {
	list []*cib.ResourceHistory // nil where one was deleted
	at   map[string]int
	next int64 // NextCall of the node; 0 if it is not known
}

func (l *ledger) of(st *cib.NodeState) *histories {
	h := l.lists[st.ID]
	if h == nil {
		h = &histories{list: slices.Clone(st.Resources), at: make(map[string]int, len(st.Resources))}
		for i, r := range slices.Backward(h.list) {
			h.at[r.ID] = i
		}
		l.lists[st.ID] = h
	}
	return h
}

// only returns a list with the history of one resource, if there is any.
func (h *histories) only(resource string) []*cib.ResourceHistory {
	if i, ok := h.at[resource]; ok {
		return []*cib.ResourceHistory{h.list[i]}
	}
	return nil
}

func (h *histories) all() []*cib.ResourceHistory {
	return lists.Filter(h.list, func(r *cib.ResourceHistory) bool { return r != nil })
}

// set replaces the history of a resource by the one in list, or deletes it.
func (h *histories) set(resource string, list []*cib.ResourceHistory) {
	switch next := NextCall(&cib.NodeState{Resources: list}); {
	case h.next == 0:
	case next >= h.next:
		h.next = next
	case NextCall(&cib.NodeState{Resources: h.only(resource)}) == h.next: // the newest record may be gone
		h.next = 0
	}
	switch i, had := h.at[resource]; {
	case had && len(list) > 0:
		h.list[i] = list[0]
	case had:
		h.list[i] = nil
		delete(h.at, resource)
	case len(list) > 0:
		h.at[resource] = len(h.list)
		h.list = append(h.list, list[0])
	}
}

// play is end on the ledger's state.
func (l *ledger) play(a *transition.Action, now time.Time, v Verdict) (Done, error) {
	if a.Kind != transition.KindResource || a.Agent == settings.RemoteAgent { // these concern a whole node
		next, d, err := end(l.state(), a, now, v, 0)
		l.c = next
		return d, err
	}
	narrow, name := *known(l.c, a.Node), HistoryName(a)
	own, source := narrow.NodeState(a.Node), narrow.NodeState(a.Meta["migrate_source"])
	h := l.of(own)
	var target *cib.NodeState
	if left := Departure(&cib.NodeState{Uname: own.Uname, Resources: h.only(name)}, name); left != nil {
		target = narrow.NodeState(left.MigrateTarget)
	}
	narrow.Status.Nodes = slices.Clone(narrow.Status.Nodes)
	for i, st := range narrow.Status.Nodes {
		if st == own || st == source || st == target {
			part := *st
			part.Resources = l.of(st).only(name)
			narrow.Status.Nodes[i] = &part
		}
	}
	if h.next == 0 {
		h.next = NextCall(&cib.NodeState{Resources: h.all()})
	}
	next, d, err := end(&narrow, a, now, v, h.next)
	l.c = next
	h.set(name, next.NodeState(a.Node).Resources)
	if target != nil {
		l.of(target).set(name, next.NodeState(target.Uname).Resources)
	}
	return d, err
}

// state returns the complete state.
func (l *ledger) state() *cib.CIB {
	if len(l.lists) == 0 {
		return l.c
	}
	whole := *l.c
	whole.Status.Nodes = slices.Clone(whole.Status.Nodes)
	for i, st := range whole.Status.Nodes {
		if h := l.lists[st.ID]; h != nil {
			complete := *st
			complete.Resources = h.all()
			whole.Status.Nodes[i] = &complete
		}
	}
	l.c = &whole
	clear(l.lists)
	return l.c
}
