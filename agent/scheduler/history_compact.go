package scheduler

import (
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// compactReader unpacks a node's compact records ("not running here") of plain primitives. They are most of a large cluster's status. All
// nodes share one for each resource, so it is interpreted once, and its replay is known: the node needs no probe.
type compactReader struct {
	w       *world
	n       *node
	records []record // allocated together
	lists   []*record
}

func (w *world) newCompactReader(n *node, s *cib.NodeState) *compactReader {
	count := lists.Count(s.Resources, (*cib.ResourceHistory).IsCompact)
	if count == 0 || !n.online {
		return nil
	}
	if w.compact == nil {
		w.compact = make(map[*cib.ResourceHistory]*record, count)
	}
	return &compactReader{w: w, n: n, records: make([]record, count), lists: make([]*record, count)}
}

// unpack has the same effect as unpackResourceHistory, or none if it returns false. c may be nil.
func (c *compactReader) unpack(h *cib.ResourceHistory) bool {
	if c == nil || !h.IsCompact() {
		return false
	}
	shared, known := c.w.compact[h]
	if !known {
		shared = c.w.interpretCompact(h)
		c.w.compact[h] = shared
	}
	if shared == nil || shared.rsc.knownOn(c.n) {
		return false
	}
	k, list := &c.records[0], c.lists[:1:1]
	c.records, c.lists = c.records[1:], c.lists[1:]
	*k, list[0] = *shared, k
	k.node = c.n
	k.rsc.hist.add(c.n, list, len(c.w.nodes))
	k.rsc.known.add(c.n)
	return true
}

// interpretCompact returns the record of a compact history without its node, or nil if it has any other consequence.
func (w *world) interpretCompact(h *cib.ResourceHistory) *record {
	r := w.byRsc[h.ID]
	if r == nil || !r.primitive() || r.removed || r.inClone() != nil || inBundle(r) || r.agent != h.Agent || h.ShutdownLock != "" {
		return nil
	}
	records := interpret(nil, h)
	if len(records) != 1 {
		return nil
	}
	k := records[0]
	if !k.probe() || k.rc != rcNotRunning || k.status != cib.OpDone {
		return nil
	}
	k.rsc = r
	return k
}
