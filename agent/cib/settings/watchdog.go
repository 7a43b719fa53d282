package settings

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
)

// WatchdogVoters is the minimum number of voters for watchdog fencing: of two, the survivor loses quorum too and also resets.
const WatchdogVoters = 3

// WatchdogFencing reports whether nodes may be presumed dead by their watchdogs (fencing-watchdog-timeout is not zero).
func WatchdogFencing(c *cib.CIB) bool { return watchdogTimeout(c) != 0 }

// NetworkMaintenance reports whether no node may reset itself for a loss of quorum.
func NetworkMaintenance(c *cib.CIB) bool {
	s := Of(&c.Configuration)
	return s.Maintenance() && s.OptionTrue("network-maintenance", false)
}

// SelfFencing returns a test of whether a node is to reset itself when it is isolated.
func SelfFencing(c *cib.CIB) func(node string) bool {
	if !WatchdogFencing(c) || NetworkMaintenance(c) {
		return func(string) bool { return false }
	}
	return watchdogHosts(c)
}

// Releasing reports whether a node may be told to stop self-fencing, because no coordinator relies on it any more.
func Releasing(st *cib.NodeState) bool { return facts.Releasing.Of(st) && !facts.PresumedDead.Has(st) }

// watchdogTimeout returns when a lost node counts as dead: 0 for never, negative if the time is derived automatically.
func watchdogTimeout(c *cib.CIB) time.Duration {
	v, ok := Of(&c.Configuration).Option("fencing-watchdog-timeout")
	if !ok {
		return 0
	}
	ms, _ := cib.ParseMilliseconds(v)
	if ms < 0 {
		return -1
	}
	return time.Duration(ms) * time.Millisecond
}

// PresumedDead returns how long after its last session a node has been reset by its watchdog, or why that is unknown. Both are zero without
// watchdog fencing. The node announced the time while it was a member; st is its state, or nil.
func PresumedDead(c *cib.CIB, st *cib.NodeState, voters int) (time.Duration, string) {
	chosen := watchdogTimeout(c)
	if chosen == 0 {
		return 0, ""
	}
	if st == nil {
		return 0, "its watchdog is unknown: the node has never joined"
	}
	announced, obstacle := facts.PresumedDead.Of(st), WatchdogObstacle(c, st.Uname, voters)
	switch {
	case st.Expected == "down" && st.Fenced == "" && st.Incarnation != "":
		return 0, "its watchdog was disarmed when it left"
	case announced == 0 && NetworkMaintenance(c):
		return 0, "self-fencing is suspended for network maintenance"
	case announced <= 0 && watchdogHosts(c)(st.Uname):
		return 0, "its watchdog was not armed when it was last online"
	case obstacle != "":
		return 0, obstacle
	}
	return max(chosen, announced), ""
}

// WatchdogObstacle says why even an armed watchdog cannot fence a node; "" if it can.
func WatchdogObstacle(c *cib.CIB, node string, voters int) string {
	switch {
	case !watchdogHosts(c)(node):
		return "the configured watchdog fence device does not list it"
	case voters < WatchdogVoters:
		return fmt.Sprintf("watchdog-only fencing needs three voters, but the cluster has %d: add a node or a witness (it may still reset the node if quorum is lost)", voters)
	}
	return ""
}

// watchdogHosts returns a test of whether a node's watchdog counts: it does unless the watchdog devices list only other nodes.
func watchdogHosts(c *cib.CIB) func(node string) bool {
	s := Of(&c.Configuration)
	var hostLists [][]string
	for _, r := range c.Primitives() {
		if a := s.Agent(r); a.Class == "stonith" && isWatchdogAgent(a.Type) {
			hostLists = append(hostLists, fencing.HostList(fencing.Device{Params: s.Params(r)}))
		}
	}
	return func(node string) bool {
		return hostLists == nil || slices.ContainsFunc(hostLists, func(hosts []string) bool { return len(hosts) == 0 || containsNode(hosts, node) })
	}
}
