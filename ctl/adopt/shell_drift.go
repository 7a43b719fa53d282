package adopt

import (
	"context"
	"strings"
	"time"

	"paceline/agent/api"
)

// probesCurrent is how long the comparison of a take-over that was not interrupted stays valid.
const probesCurrent = 30 * time.Second

// checkDrift refuses to go on, in either direction, while that would discard a change that was made in Pacemaker after the import.
// Every node checks its own copy, because a change reaches only the nodes on which Pacemaker still runs.
func (n *Node) checkDrift(ctx context.Context, state State) error {
	var live *api.CIBReply
	err := until(ctx, goneAfter, func() (err error) { live, err = n.API.CIB(ctx); return err })
	if err != nil || !MayDrift(state, live.CIB) {
		return err
	}
	var s *Source
	err = until(ctx, settleMax, func() error {
		u, err := unitOf(ctx, "pacemaker")
		if err == nil && u.active {
			s, err = readSource(ctx, liveCIB)
		} else if err == nil && state.Phase == StartingCorosync {
			s, err = readSource(ctx, diskCIB)
		}
		return err
	})
	if err != nil || s == nil {
		return err
	}
	changed, err := Drift(s, live.CIB, state)
	if err != nil || len(changed) == 0 {
		return err
	}
	return refusedf("Pacemaker was changed after paceline had imported it: %s", strings.Join(changed, ", ")).
		WithHint("with Pacemaker in maintenance mode, undo the change there or make it in paceline too; then repeat the command")
}

// reprobe finds the resources again before paceline manages them. Nothing monitors them in maintenance mode, so one that was moved
// during an interruption would be started a second time at its old place.
func (n *Node) reprobe(ctx context.Context) error {
	if time.Since(n.compared) < probesCurrent {
		return nil
	}
	before, err := n.API.CIB(ctx)
	if err != nil {
		return err
	}
	if _, err := n.API.Refresh(ctx, api.CleanupRequest{}); err != nil {
		return err
	}
	if err := n.setAttributes(ctx, FailCounts(before.CIB)); err != nil { // the refresh has cleared them
		return err
	}
	return until(ctx, settleMax, func() error {
		_, _, err := n.settled(ctx)
		return err
	})
}
