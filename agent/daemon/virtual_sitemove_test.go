package daemon

import (
	"context"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sites"
)

// A daemon that is stopped in maintenance leaves its resources running, so the site must not give their ticket away.
func TestTicketStaysWhileAResourceIsLeftBehind(t *testing.T) {
	m := maintenances[2] // of the resource
	// A move does not begin while the resource is unmanaged, but a revocation does.
	for when, to := range map[string]string{"before the move": "west", "during a revocation": ""} {
		t.Run(when, func(t *testing.T) {
			abroad(t, func(a *atlas) {
				if a.eastRuns() == nil {
					return
				}
				n := a.runOnFollower()
				if n == nil || !a.east.insists("maintenance", m.set(n.name, new("true"))) {
					return
				}
				time.Sleep(5 * time.Second)
				site := a.east.coordinator().current().sites
				if when == "before the move" {
					n.leave()
					time.Sleep(5 * time.Second)
				} else {
					a.wg.Go(func() { time.Sleep(2 * time.Second); n.leave() })
				}
				ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
				defer cancel()
				err := site.Release(ctx, "shop", to)
				time.Sleep(30 * time.Second)
				if err == nil || !strings.Contains(err.Error(), "r1 may still run on "+n.name) {
					a.east.violate("the answer to the move is %v", err)
					return
				}
				n.on()
				if a.east.insists("end the maintenance", m.set(n.name, nil)) &&
					a.east.do("move the ticket", func(ctx context.Context, s *sites.Sites) error { return s.Release(ctx, "shop", "west") }) {
					a.runs(20*time.Second, a.west, "west")
				}
			})
		})
	}
}

// runOnFollower moves r1 to the node of east that is not the coordinator, and returns that node.
func (a *atlas) runOnFollower() *wholeNode {
	follower, coordinator := a.east.nodes[0], a.east.nodes[1]
	if follower.daemon() == a.east.coordinator() {
		follower, coordinator = coordinator, follower
	}
	standby := cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: coordinator.name, Name: "standby", Value: new("true")}}
	if !a.east.insists("standby", standby) || !a.east.must(time.Minute, "move r1", func() string {
		if at := a.east.at(); len(at) != 1 || at[0] != follower.name {
			return "it is active on " + strings.Join(at, ", ")
		}
		return ""
	}) {
		return nil
	}
	return follower
}
