package coordinator

import (
	"errors"
	"fmt"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
)

// Announce returns the change by which a node's daemon says that it ends and starts anew, while what it started runs on. It is
// refused of a boot and incarnation that is not the member that is known: what it says holds for no other.
func Announce(c *cib.CIB, id, boot, incarnation string) (cib.Change, error) {
	switch st := c.NodeState(id); {
	case !settings.Online(st) || st.Expected == "down" || st.Fenced != "":
		return cib.Change{}, errors.New("the node is not currently a member")
	case boot == "" || incarnation == "" || st.Boot != boot || st.Incarnation != incarnation:
		return cib.Change{}, fmt.Errorf("the cluster knows this node as incarnation %s, not %s", st.Incarnation, incarnation)
	}
	return facts.Restart.Set(id, facts.Daemon{Boot: boot, Incarnation: incarnation}), nil
}

// Responded reports that a member's machine has just accepted or refused a connection to its peer port. That only ever delays a fencing, so
// it needs no authentication.
type Responded struct{ ID string }

func (Responded) event() {}

// Reloading returns the members that have announced a restart, and whose next daemon gossip has not seen yet.
func Reloading(c *cib.CIB, v membership.View) (out []membership.Member) {
	if c == nil {
		return nil
	}
	for _, st := range c.Status.Nodes {
		if lifecycle.Restarting(st) {
			if m, _ := v.ByID(st.ID); m.Incarnation == st.Incarnation {
				out = append(out, m)
			}
		}
	}
	return out
}

// noteRestarts takes in the committed announcements.
func (c *Core) noteRestarts(now time.Time) {
	for _, st := range c.snap.CIB.Status.Nodes {
		if c.member(st.ID).Note(now, st) && c.fencer.ConfirmedAt(st.Uname).IsZero() {
			c.tell("info", now, st.Uname, fmt.Sprintf("%s announced a daemon restart: the cluster waits up to %v for it to return", st.Uname, lifecycle.ReloadMax))
		}
	}
}
