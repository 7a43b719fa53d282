package daemon

import (
	"cmp"
	"time"

	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/services/config"
	"paceline/agent/store"
)

// profile is the one place from which all time-outs of a node derive.
type profile struct {
	gossip membership.Profile
	raft   store.Timings
	lease  time.Duration // node lease: see safety rule 6
	timing lifecycle.Timing
}

// profileFor returns a named profile: lan, fast or wan.
func profileFor(name string) (profile, error) {
	lease, leaseErr := config.NodeLease(name)
	gossip, gossipErr := membership.ProfileByName(name)
	raft, raftErr := store.Profile(name)
	if err := cmp.Or(leaseErr, gossipErr, raftErr); err != nil {
		return profile{}, err
	}
	return profile{gossip: gossip, raft: raft, lease: lease, timing: lifecycle.TimingFor(gossip.Detect(3), lease)}, nil
}
