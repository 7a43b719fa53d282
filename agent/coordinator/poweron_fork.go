package coordinator

import (
	"slices"

	"paceline/fencing"
)

// An operator powers the other nodes off before forcing a quorum. They must stay off: if a majority of the former voters booted and could
// not reach this node, it would continue the former history and fence this node.

// lostAtFork is the recorded cause of a member that was missing when a quorum was forced.
const lostAtFork = "it has not joined since quorum was forced"

// lostWhileOff is that of a member that was missing at a cold start, and had been switched off or confirmed off. Someone may be working on it.
const lostWhileOff = "it was switched off, and has not joined since the cluster started"

// cancelFormerPowerOns cancels the power-ons that were pending for unreachable members before a quorum was forced.
func (c *Core) cancelFormerPowerOns() {
	for _, st := range c.otherMembers() {
		if _, alive := c.alive(st.ID); !alive {
			c.cancelPowerOn(st.Uname)
		}
	}
}

// keepOff keeps the reboot of a member with one of these causes from powering it on, and returns Request.StayOff.
// The action stays a reboot, so that its timeouts and retries apply, and because a poison pill "off" would keep the daemon from starting.
func (c *Core) keepOff(f *fence, devices []fencing.Device) (stayOff []string) {
	st := c.stateByName(f.target)
	if f.person || f.action != fencing.Reboot || st == nil || st.Cause != lostAtFork && st.Cause != lostWhileOff || heard(c.view, c.snap.CIB, f.target) {
		return nil
	}
	f.staysOff = true
	for _, d := range devices {
		hasOff := len(d.Actions) == 0 || slices.Contains(d.Actions, fencing.Command(d, fencing.Off))
		if hasOff && d.Unfencing == "" && !counted(c.snap.CIB, d.ID) {
			stayOff = append(stayOff, d.ID)
		}
	}
	return stayOff
}
