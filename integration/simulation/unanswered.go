package simulation

import (
	"slices"
	"time"

	"paceline/fencing"
)

// sentOrder is a coordinator's order to cut a node's power. If it or its result is lost with a session, the node rejoins only when it has expired.
type sentOrder struct {
	fencing.Order
	at time.Duration
}

// expiryGrace is the time to miss the result of an order, and to admit its target.
const expiryGrace = 3 * time.Second

func (w *world) noteAnswer(r fencing.Result) {
	w.unanswered = slices.DeleteFunc(w.unanswered, func(o sentOrder) bool { return o.Term == r.Term && o.Fence == r.Fence && o.Step == r.Step })
}

// mayLosePower reports whether an unanswered order against a node, also under its former name, has yet to expire.
func (w *world) mayLosePower(n *node) bool {
	return slices.ContainsFunc(w.unanswered, func(o sentOrder) bool {
		return (o.Target == n.name || o.Target+renamedMark == n.name) && w.now < o.at+o.Delay+o.Budget+expiryGrace
	})
}
