package model

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
)

// evidence is what a node of the model knows of another.
type evidence uint8

const (
	reachable evidence = 1 << iota // it has heartbeats and a session
	beingFenced
	recordedFenced // in an earlier boot
	asPeer         // the survivor of two asks, not a coordinator
	evidenceCount
)

// verdicts has the state of the real life-cycle machine for each kind of evidence. The model has no time, so all waits run out.
var verdicts = func() (states [evidenceCount]lifecycle.State) {
	for x := range evidenceCount {
		now := time.Unix(1, 0)
		n := lifecycle.Node{Cluster: &lifecycle.Cluster{
			Timing: lifecycle.TimingFor(time.Second, 5*time.Second), CanFence: true, NodeTimeout: 3 * time.Second, Elected: now, Pair: x&asPeer != 0,
		}}
		e := lifecycle.Evidence{
			Record: &cib.NodeState{InCCM: "true", Expected: "member", Boot: "1"}, Gossip: membership.Member{Status: membership.Failed, Boot: "1", Since: now},
			FenceDue: x&beingFenced != 0, FenceRuns: x&beingFenced != 0,
		}
		if x&reachable != 0 {
			e.Gossip.Status, e.Connected = membership.Alive, true
		}
		if x&recordedFenced != 0 {
			e.Record = &cib.NodeState{InCCM: "false", Expected: "down", Boot: "0", Fenced: "1"}
		}
		for n.Step(now, e); !n.Recheck.IsZero(); {
			n.Step(n.Recheck, e)
		}
		states[x] = n.State
	}
	return states
}()

// verdict returns the state in which a node has j, given what its failure detector says.
func (x *explorer) verdict(n *node, j int, e evidence) lifecycle.State {
	if n.fencing != noFencing && int(n.target) == j {
		e |= beingFenced
	}
	if n.role != leader {
		e |= asPeer
	} else if x.gone(n, j) {
		e |= recordedFenced
	}
	return verdicts[e]
}
