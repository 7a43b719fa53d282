package coordinator

import (
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

// watchdogActionTime bounds what the device does when the wait is over: nothing but answer.
const watchdogActionTime = 10 * time.Second

// devices returns the devices for one fencing: those that are configured and, after them, the target's own watchdog, which
// has surely reset it when the target was without a session for long enough. The time counts from the last tie that this
// coordinator had with it, or from its election: the coordinator before may have had one until then.
func (c *Core) devices(now time.Time, f *fence) []fencing.Device {
	st := c.stateByName(f.target)
	list := aimed(c.snap.CIB, settings.DevicesFor(c.snap.CIB, f.target), st)
	f.presumedFrom = time.Time{}
	if f.unfences() {
		if !settings.Online(st) { // it may run on since it was fenced: only its next start may give it back what it lost
			list = slices.DeleteFunc(list, func(d fencing.Device) bool { return d.Unfencing != "" })
		}
		return list
	}
	wait, _ := settings.PresumedDead(c.snap.CIB, st, len(c.voters))
	if wait == 0 && !pills(list) {
		return list
	}
	if c.isUp(f.target) { // tied to a coordinator it would live on without its shared disks
		c.dropSession(now, f.target, "the node must self-fence through its watchdog")
	}
	f.presumedFrom = maxOf(c.started, c.tied[f.target])
	if wait == 0 {
		return list
	}
	left := max(wait-now.Sub(f.presumedFrom), 0)
	action := strconv.FormatInt(watchdogActionTime.Milliseconds(), 10) + "ms"
	return append(list, fencing.Device{
		ID: settings.WatchdogDevice, Agent: settings.WatchdogDevice, Actions: []string{fencing.Off, fencing.Reboot, fencing.Status, fencing.List, fencing.Monitor},
		Passive: true,
		Params: map[string]string{
			// Asked whether it reaches the target, it comes after every device that is known to.
			"pcmk_host_check": fencing.StatusCheck, "pcmk_delay_base": strconv.FormatInt(left.Milliseconds()+1, 10) + "ms",
			"pcmk_off_timeout": action, "pcmk_reboot_timeout": action,
		},
	})
}

// withdraw stops relying on a node's watchdog when self-fencing is switched off. As with a grace period, only one order is safe:
//
//  1. The presumed-dead time is replaced by settings.ReleasingAttribute in one commit.
//  2. The policy releases the node, which ends its session.
//  3. The next session announces no such time, which removes the attribute.
//
// This completes even if self-fencing is switched on again meanwhile, because the release may be on its way.
func (c *Core) withdraw(st *cib.NodeState) {
	if s := c.sessions[st.Uname]; s != nil && s.releases && s.presumed > 0 && (!settings.SelfFencing(c.snap.CIB) || settings.Releasing(c.snap.CIB, st)) {
		s.presumed, s.withdrawn = 0, true
	}
}

// announcements are the commits of what a node announced and the status does not say yet.
func announcements(c *cib.CIB, s *session, id string, st *cib.NodeState) []cib.Change {
	var presumed, pill, releasing string
	if s.withdrawn {
		releasing = "true"
	}
	if s.presumed > 0 {
		presumed = strconv.FormatInt(settings.GraceOf(c, st).PresumedDead(s.presumed).Milliseconds(), 10)
	}
	if s.pillWait > 0 {
		pill = s.boot + " " + strconv.FormatInt(s.pillWait.Milliseconds(), 10)
	}
	var out []cib.Change
	for _, said := range [...]struct{ name, value string }{{cib.PresumedDeadAttribute, presumed}, {cib.PillAttribute, pill}, {settings.ReleasingAttribute, releasing}} {
		if said.value == attribute(c, st, said.name) {
			continue
		}
		ch := cib.SetTransient{NodeID: id, Name: said.name}
		if said.value != "" {
			ch.Value = new(said.value)
		}
		out = append(out, cib.Change{SetTransient: &ch})
	}
	return out
}

// attribute returns a transient attribute of a node.
func attribute(c *cib.CIB, st *cib.NodeState, name string) string {
	return settings.Transient(c, st, name)
}
