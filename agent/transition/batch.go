package transition

import (
	"container/heap"
	"time"
)

// Batch identifies probes that were handed out together for one node. The node runs Width of them at a time, so that they count as that many
// actions toward the limits.
type Batch struct{ Width int }

// ProbeOrder asks a node to run a batch of probes. Those that have not begun within Window are returned.
type ProbeOrder struct {
	Numbers Numbers       `json:"numbers"` // without Action
	Width   int           `json:"width"`
	Window  time.Duration `json:"window"`
	Actions []*Action     `json:"actions"`
}

// ProbeAnswer answers all or part of a ProbeOrder. A probe that finds its resource or fails has a Result instead. Unlike a Result, an answer is
// not acknowledged or repeated: if it is lost with its session, the resources are probed again.
type ProbeAnswer struct {
	Numbers  Numbers        `json:"numbers"` // without Action
	Stopped  []StoppedProbe `json:"stopped,omitempty"`
	Returned []int          `json:"returned,omitempty"` // IDs of the actions that will not begin
}

// StoppedProbe is a probe that found its resource not running. The fields are those of Result.
type StoppedProbe struct {
	Action     int    `json:"action"`
	CallID     int64  `json:"call_id"`
	StartedMS  int64  `json:"started_ms"`
	TookMS     int64  `json:"took_ms,omitempty"`
	ExitReason string `json:"exit_reason,omitempty"`
}

// IsProbe reports whether the action is a monitor that runs once.
func (a *Action) IsProbe() bool {
	return a.Kind == KindResource && a.Operation == "monitor" && a.IntervalMS == 0
}

// UseBatches makes Ready hand out probes in batches, for the nodes that accept them. The orders of a batch are adjacent, and have the same Batch.
func (m *Machine) UseBatches(accepts func(node string) bool) {
	m.acceptsBatches, m.batches = accepts, map[int]*Batch{}
}

// HasQueuedProbes reports whether a batch has more probes in flight than its width, so that its node may return some.
func (m *Machine) HasQueuedProbes() bool {
	slots := batchSlots{}
	for _, b := range m.batches {
		if !slots.takes(b) {
			return true
		}
	}
	return false
}

// BatchOf returns the batch of an action that is in flight, or nil.
func (m *Machine) BatchOf(action int) *Batch { return m.batches[action] }

// Return makes a probe ready again that its node has returned. It does nothing once the probe has ended or expired.
func (m *Machine) Return(action int) {
	if _, awaited := m.deadline[action]; !awaited || m.batches[action] == nil {
		return
	}
	m.land(action, waiting)
	m.enqueue(m.byID[action])
}

// handOutBatch hands out a dequeued probe together with the probes that follow it in its node's queue, using at most so many slots. It returns
// nil if the action goes alone.
func (m *Machine) handOutBatch(now time.Time, first *Action, slots int) []Order {
	if m.acceptsBatches == nil || !first.IsProbe() || !m.acceptsBatches(first.Node) {
		return nil
	}
	slots = min(slots, probesInARow)
	probes, size, queued := []*Action{first}, parameterBytes(first), m.queue.of(first)
	for len(probes) < slots*probesPerSlot && queued.Len() > 0 {
		a := m.order[queued.first()]
		if size += parameterBytes(a); !a.IsProbe() || a.Priority != first.Priority || size > batchBytesMax {
			break
		}
		heap.Pop(queued)
		probes = append(probes, a)
	}
	if len(probes) == 1 {
		return nil
	}
	batch := &Batch{Width: min(slots, len(probes))}
	out := make([]Order, len(probes))
	for i, a := range probes {
		m.batches[a.ID] = batch
		m.deadline[a.ID] = now.Add(ProbeWindow + a.Budget() + m.limits.Grace)
		out[i] = m.handOut(a)
	}
	return out
}

// parameterBytes returns the size of the parameters, the only part of a probe that can be large.
func parameterBytes(a *Action) (size int) {
	for _, values := range []map[string]string{a.Params, a.Args} {
		for name, value := range values {
			size += len(name) + len(value)
		}
	}
	return size
}

// batchSlots counts the operations of each batch.
type batchSlots map[*Batch]int

// takes reports whether one more operation of a batch takes a slot. One that belongs to no batch always does.
func (s batchSlots) takes(b *Batch) bool {
	if b == nil {
		return true
	}
	s[b]++
	return s[b] <= b.Width
}
