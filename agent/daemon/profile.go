package daemon

import (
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
	lease, err := config.NodeLease(name)
	if err != nil {
		return profile{}, err
	}
	gossip, err := membership.ProfileByName(name)
	if err != nil {
		return profile{}, err
	}
	raft, err := store.Profile(name)
	if err != nil {
		return profile{}, err
	}
	return profile{gossip: gossip, raft: raft, lease: lease, timing: lifecycle.TimingFor(gossip.Detect(3), lease)}, nil
}
