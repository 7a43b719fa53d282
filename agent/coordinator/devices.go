package coordinator

import (
	"regexp"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/fencing"
)

// headStart returns how long the side that did not coordinate waits for its peer.
func headStart(c *cib.CIB) time.Duration { return courtesy(c) + switchMargin(c) }

// takesTurns reports whether the head start is long enough for a power switch. Random delays would only make the two sides' orders coincide.
func takesTurns(c *cib.CIB) bool { return headStart(c) >= switchTime }

// randomDelay returns the most that the devices can add at random (pcmk_delay_max) to a fencing of target by its peer.
func randomDelay(c *cib.CIB, target string) (most time.Duration) {
	for _, d := range settings.Devices(c) {
		if settings.MayReach(d, target) && !takesTurns(c) {
			limit, _ := fencing.ParseTime(d.Params["pcmk_delay_max"])
			most += max(limit-fencing.DelayBase(d, target), 0)
		}
	}
	return most
}

// fixedLead returns by how much the configured delays put this node ahead of target at the level that is tried first; it is negative if this
// node is behind.
func (t *Takeover) fixedLead(target string) time.Duration {
	return t.fixedDelays(target, t.self)[0] - t.fixedDelays(t.self, target)[0]
}

// fixedDelays returns how long the fencing of target by self is held back at least, as configured: priority-fencing-delay, and the delays
// of each level or device in turn, if those before it fail.
func (t *Takeover) fixedDelays(self, target string) []time.Duration {
	c := t.snap
	delays := fencing.LeastDelays(fencing.Request{
		Target: target, Action: settings.FencingAction(c), Devices: settings.Devices(c), Levels: settings.Levels(c, target),
		Live: []string{self}, Self: self, DeferOn: true,
	})
	for i := range delays {
		delays[i] += t.priorityDelay(self, target)
	}
	return delays
}

// longestLead returns the most by which the configured delays put self ahead of target at any level; it is negative if self is always behind.
// A first level may fail on both sides as a rule, as fence_kdump does in a partition.
func (t *Takeover) longestLead(self, target string) time.Duration {
	own, other := t.fixedDelays(self, target), t.fixedDelays(target, self)
	lead := other[0] - own[0]
	for i := range max(len(own), len(other)) {
		lead = max(lead, other[min(i, len(other)-1)]-own[min(i, len(own)-1)])
	}
	return lead
}

// courtesy is the delay of the side that did not coordinate, from what the history knows of the devices' speed: twice their
// response time, and a little.
func courtesy(c *cib.CIB) time.Duration {
	return min(courtesyMin+2*fencer.ResponseTime(c), courtesyMax)
}

// needsNoMargin matches the agents that switch nothing, and that of poison pills, which decide a race themselves.
var needsNoMargin = regexp.MustCompile(`^(sbd|fence_kdump|fence_heuristics_.*)$`)

// switchMargin is what courtesy lacks of switchTime for each device of the longest level: monitors switch nothing, so they do not show how
// long "off" takes. SCSI reservations decide a race themselves, and the devices of remote nodes take no part in it.
func switchMargin(c *cib.CIB) time.Duration {
	longest, devices, isSlow := 1, settings.Devices(c), false
	for _, n := range c.Configuration.Members() {
		for _, d := range devices {
			isSlow = isSlow || settings.Lists(d, n.Uname) && d.Unfencing != fencing.UnfencedByTarget && !needsNoMargin.MatchString(d.Agent)
		}
		for _, level := range settings.Levels(c, n.Uname) {
			longest = max(longest, len(level))
		}
	}
	if !isSlow {
		return 0
	}
	return max(switchTime*time.Duration(longest)-courtesy(c), 0)
}
