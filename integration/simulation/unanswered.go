package simulation

import (
	"slices"
	"time"

	"paceline/agent/cib/facts"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources"
)

// sentOrder is an order that has gone to the device. If its executor dies, its target rejoins only when it has expired.
type sentOrder struct {
	fencing.Order
	at time.Duration
}

// expiryGrace is the time to miss the result of an order, and to admit its target.
const expiryGrace = 6 * time.Second

// mayLosePower reports whether an unanswered order against a node, also under its former name, has yet to expire.
func (w *world) mayLosePower(n *node) bool {
	return slices.ContainsFunc(w.nodes, func(by *node) bool {
		return slices.ContainsFunc(by.executor.atDevice, func(o sentOrder) bool {
			return (o.Target == n.name || o.Target+renamedMark == n.name) && w.now < o.at+o.Budget+expiryGrace
		})
	})
}

// cannotAskAbout reports whether the coordinator waits for a recorded order against target, whose executor is kept out by another order, or
// reports under another name.
func (n *node) cannotAskAbout(target *node) bool {
	for o := range facts.Powering.For(fencing.Off).All(n.snapshot().CIB) {
		renamed := slices.ContainsFunc(n.w.nodes, func(by *node) bool { return by.id == o.Node.ID && by.renamed })
		if machine(o.Value.Target) == machine(target.name) && (renamed || n.sessions[o.Node.Uname] == nil) && n.w.now < n.coreSince+o.Value.Budget+expiryGrace {
			return true
		}
	}
	return false
}

// ordersAtDevice returns SessionUp.FenceOrders.
func (e *executor) ordersAtDevice() []fencing.Order {
	out := []fencing.Order{}
	for _, o := range e.atDevice {
		// As in the journal, an order replaces an earlier one with its number, such as that of a takeover in an earlier boot.
		out = slices.DeleteFunc(out, func(x fencing.Order) bool { return x.Term == o.Term && x.Fence == o.Fence && x.Step == o.Step })
		if o.Delay, o.Budget = 0, o.at+o.Budget-e.n.w.now; o.Budget > 0 {
			out = append(out, o.Order)
		}
	}
	return out
}

// noWorkBeforeCut is the rule that a node is given no work while a device is switching it off. The survivor of two is exempt.
const noWorkBeforeCut = "no work for a node that is being switched off"

// noteWork counts the starts and promotions that n orders.
func (n *node) noteWork(to string, a *transition.Action) {
	if (a.Operation == resources.Start || a.Operation == resources.Promote) && len(n.log.latest()) > 1 && len(n.view.Alive()) > 1 {
		n.w.node(to).work++
	}
}
