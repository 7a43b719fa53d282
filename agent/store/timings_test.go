package store

import (
	"testing"
	"time"
)

func TestProfileTimingsAreConsistent(t *testing.T) {
	for _, name := range []string{"", "lan", "fast", "wan"} {
		p, err := Profile(name)
		mustNot(t, err)
		for rule, holds := range map[string]bool{
			"a busy machine keeps its leader":                         p.Heartbeat >= 20*time.Millisecond,
			"an election takes at least a heartbeat timeout":          p.Election >= p.Heartbeat,
			"an isolated leader steps down before another is elected": p.Lease >= 5*time.Millisecond && p.Lease <= p.Heartbeat*3/4,
			"four heartbeats fit into their timeout":                  p.Beat >= time.Millisecond && p.Beat <= p.Heartbeat/4,
			"idle heartbeats fall on ticks, twice per lease":          p.Rest%p.Beat == 0 && p.Rest <= p.Lease/2,
			"a commit is announced within a heartbeat timeout":        p.Commit >= time.Millisecond && p.Commit <= p.Heartbeat,
			"an RPC may take one to ten heartbeat timeouts":           p.RPC >= p.Heartbeat && p.RPC <= 10*p.Heartbeat,
		} {
			if !holds {
				t.Errorf("profile %q breaks the rule that %s", name, rule)
			}
		}
	}
}
