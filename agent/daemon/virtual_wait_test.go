package daemon

import (
	"context"
	"fmt"
	"testing"
	"time"

	"paceline/agent/api"
)

// The record of a device check is a revision that needs no new plan. --wait for it, as after a change that changes nothing, must end.
func TestAnIdleClusterHasPlannedForItsNewestRevision(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		m := member{w.coordinator().current()}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if _, err := m.Fence(ctx, api.FenceRequest{Node: w.nodes[2].name, Action: "test", User: "root"}); err != nil {
			w.violate("fence test: %v", err)
		}
		w.must(5*time.Second, "a plan for the newest revision", func() string {
			snap, err := m.Snapshot(ctx)
			live := backend{m.d}.Live(ctx)
			if err != nil || !live.Transition.Idle || live.Planned < snap.Revision {
				return fmt.Sprintf("revision %d, planned for %d, idle: %v, %v", snap.Revision, live.Planned, live.Transition.Idle, err)
			}
			return ""
		})
	})
}
