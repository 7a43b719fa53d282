package command

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/apitest"
)

// The request to fence the coordinator loses its connection. The command reports the confirmation that follows, not an earlier one or a
// failed attempt, unless that blocks the failover. For any other node, a lost connection stays an error.
func TestFencingTheCoordinatorFollowsTheOutcome(t *testing.T) {
	for _, c := range []struct {
		args    string
		status  int
		says    string
		blocked bool
	}{
		{"node1", exitDone, "node1: reboot confirmed by second", false},
		{"node1 --wait", exitDone, "node1: reboot confirmed by second", false},
		{"node1 --action off", exitFailed, "may boot again: no device", false},
		{"node1 --action on", exitUnreachable, "lost the connection", false},
		{"node1", exitFailed, "unblock the failover", true},
		{"node2", exitUnreachable, "lost the connection", false},
	} {
		cluster, socket := serveFake(t, "node1", "node2", "node3")
		blocked := c.blocked
		record := func(action, device, state string, at time.Time) {
			cluster.Do(func(c *apitest.Cluster) {
				c.Change(cib.Change{RecordFence: &cib.RecordFence{Event: cib.FenceEvent{
					Target: "node1", Action: action, Device: device, State: state, Detail: "no device", Started: at.UnixMilli(), Completed: at.UnixMilli(),
				}}})
			})
		}
		cluster.Do(func(c *apitest.Cluster) {
			conf := c.Snap.CIB.Configuration
			conf.Resources = []*cib.Resource{{ID: "power", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_x"}}}
			c.Change(cib.Change{Configure: &cib.Configure{Configuration: conf}})
			c.Fencer = func(api.FenceRequest) (api.FenceReply, error) {
				if blocked {
					cluster.Do(func(c *apitest.Cluster) {
						c.State.Fencing = []api.FencePending{{Target: "node1", Action: "reboot", Attempt: 2, Detail: "refused"}}
					})
				} else {
					time.AfterFunc(2*successorPoll, func() {
						record("reboot", "second", "ok", time.Now())
						record("off", "", "failed", time.Now().Add(time.Second))
					})
				}
				record("reboot", "first", "failed", time.Now().Add(time.Second))
				return api.FenceReply{}, api.Errorf(api.CodeUnreachable, "", "lost the connection to the coordinator")
			}
		})
		record("reboot", "earlier", "ok", time.Now().Add(time.Hour)) // by a clock that is ahead
		var out bytes.Buffer
		status := Run(t.Context(), strings.Fields("paceline node fence --yes "+c.args), Streams{
			In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(name string) string { return map[string]string{"PACELINE_SOCKET": socket}[name] },
		})
		if status != c.status || !strings.Contains(out.String(), c.says) {
			t.Errorf("%s: exit status %d, want %d with %q: %s", c.args, status, c.status, c.says, &out)
		}
	}
}
