package fencing

import "time"

// Turn returns how much longer to delay an order that cuts power. at is when it is due, plus the configured delays that its level has left
// then. spent is how long the devices of the level that have succeeded took to switch.
type Turn func(at time.Time, spent time.Duration) time.Duration

// LeastDelays returns the cumulative configured delay before each level or device acts, in the order in which they are tried. It counts
// pcmk_delay_base and the agent's own delay parameter, but no priority delay or random delay. The result has at least one element.
func LeastDelays(req Request) []time.Duration {
	req.Rand = nil
	list, _, _ := NewMachine(req).ways()
	out := make([]time.Duration, max(len(list), 1))
	var total time.Duration
	for i, w := range list {
		total += delayOf(w.tasks)
		out[i] = total
	}
	return out
}

func (t task) cuts() bool { return t.action == Off || t.action == Reboot }

// delayOf sums the configured delays of tasks.
func delayOf(tasks []task) (total time.Duration) {
	for _, t := range tasks {
		if t.cuts() {
			own, _ := ParseTime(t.dev.Params["delay"])
			total += t.delay + own
		}
	}
	return total
}

// TurnWait returns how long the current order has to wait for Request.Turn if it is due at a time.
func (m *Machine) TurnWait(due time.Time) time.Duration {
	t := m.current()
	if m.req.Turn == nil || !t.cuts() {
		return 0
	}
	rest := m.list[m.way].tasks[m.task:]
	due = due.Add(-t.delay) // it has passed by then
	wait := m.req.Turn(due.Add(delayOf(rest)), m.spent)
	m.switches = due.Add(wait + delayOf(rest[:1]))
	return wait
}
