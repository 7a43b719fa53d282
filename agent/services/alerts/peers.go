package alerts

import (
	"context"
	"errors"
	"sync"

	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
)

// A new coordinator fetches the queues of all other nodes. While it delivers, it pushes the receivers' progress to them.
var (
	fetchCall = nodeapi.Call[nodeapi.None, state]{Method: "GET", Path: "/node/v1/alerts", Max: bodyMax}
	pushCall  = nodeapi.Call[state, nodeapi.None]{Method: "POST", Path: "/node/v1/alerts", Max: bodyMax}
)

func (a *Alerts) serve(s *nodeapi.Server) {
	fetchCall.Handle(s, func(context.Context, peer.Identity, nodeapi.None) (state, error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.q.snapshot(), nil
	})
	pushCall.Handle(s, func(_ context.Context, _ peer.Identity, o state) (nodeapi.None, error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.leads {
			return nodeapi.None{}, errors.New("this node is the coordinator and delivers alerts itself")
		}
		a.q.merge(o)
		a.markDirty()
		return nodeapi.None{}, nil
	})
}

// others returns the incarnations of the other live members, by name.
func (a *Alerts) others() map[string]string {
	out := map[string]string{}
	for _, m := range a.c.Node.View().Members {
		if m.Alive() && m.Name != a.c.Name {
			out[m.Name] = m.Incarnation
		}
	}
	return out
}

// fetchQueues returns the queues of the nodes that respond within askMax.
func (a *Alerts) fetchQueues(ctx context.Context) []state {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	var mu sync.Mutex
	var out []state
	var wg sync.WaitGroup
	for name := range a.others() {
		wg.Go(func() {
			s, err := fetchCall.AskNode(ctx, a.c.Node, name, nodeapi.None{})
			if err != nil { // an older version, or a node that has just died
				a.c.Logger.Debug("cannot fetch the alert delivery state from a node", "node", name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			out = append(out, s)
		})
	}
	wg.Wait()
	return out
}

// follower is a node that progress is pushed to: one request at a time, each with the latest state.
type follower struct {
	incarnation string
	busy, again bool
}

// pushToAll sends the delivery progress to the other nodes asynchronously. The caller holds the lock.
func (a *Alerts) pushToAll(ctx context.Context) {
	for name, incarnation := range a.others() {
		a.pushTo(ctx, name, incarnation)
	}
}

// pushToNewPeers sends the progress to nodes that have joined or restarted. The caller holds the lock.
func (a *Alerts) pushToNewPeers(ctx context.Context) {
	if len(a.q.Marks) == 0 {
		return
	}
	others := a.others()
	for name := range a.peers {
		if _, there := others[name]; !there {
			delete(a.peers, name)
		}
	}
	for name, incarnation := range others {
		if p := a.peers[name]; p == nil || p.incarnation != incarnation {
			a.pushTo(ctx, name, incarnation)
		}
	}
}

func (a *Alerts) pushTo(ctx context.Context, name, incarnation string) {
	p := a.peers[name]
	if p == nil {
		p = &follower{}
		a.peers[name] = p
	}
	p.incarnation = incarnation
	if p.again = true; p.busy {
		return
	}
	p.busy = true
	a.wg.Go(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		for p.again && ctx.Err() == nil {
			p.again = false
			news := a.q.progress()
			a.mu.Unlock()
			if _, err := pushCall.AskNode(ctx, a.c.Node, name, news); err != nil {
				a.c.Logger.Debug("cannot send the alert delivery state to a node", "node", name, "err", err)
			}
			a.mu.Lock()
		}
		p.busy = false
	})
}
