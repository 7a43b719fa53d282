package fencer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/fencing"
)

// orderGrace is how long an order may be on its way, beyond its own timeout.
const orderGrace = 5 * time.Second

func isPill(d fencing.Device) bool { return d.Agent == settings.PillAgent }

// isTimed reports whether a device confirms by the passing of time. It needs the target's daemon, and a new session invalidates it.
func isTimed(d fencing.Device) bool { return d.ID == settings.WatchdogDevice || isPill(d) }

// ByAccess reports whether a device fences by revoking access to shared storage.
func ByAccess(d fencing.Device) bool { return d.Unfencing != "" }

// named returns the devices of a history entry. One that is not configured, such as the watchdog, has only its ID.
func named(c *cib.CIB, ids string) (list []fencing.Device) {
	devices := settings.Devices(c)
	for id := range strings.SplitSeq(ids, "+") {
		d := fencing.Device{ID: id, Switching: fencing.NoOn}
		if at := slices.IndexFunc(devices, func(d fencing.Device) bool { return d.ID == id }); at >= 0 {
			d = devices[at]
		}
		list = append(list, d)
	}
	return list
}

func revokesAccess(c *cib.CIB, ids string) bool {
	return len(slices.DeleteFunc(named(c, ids), ByAccess)) == 0
}

// FencedByAccess reports whether a node's last fencing only revoked its storage access, and names the devices. It may still be reachable.
func FencedByAccess(c *cib.CIB, node string) (devices string, yes bool) {
	for _, e := range slices.Backward(c.Status.Fencing) {
		if e.Target == node && (e.Action == fencing.Off || e.Action == fencing.Reboot) && e.State == fencing.StateOK {
			return e.Device, revokesAccess(c, e.Device)
		}
	}
	return "", false
}

// ReachesStopped reports whether a device may be able to fence a node whose daemon is stopped.
func ReachesStopped(c *cib.CIB, node string) bool {
	return slices.ContainsFunc(settings.Devices(c), func(d fencing.Device) bool { return !isTimed(d) && settings.MayReach(d, node) })
}

// switchedWith returns the devices of the level in which a device switches one of several power supplies of a node, joined with "+".
// Otherwise it returns the device.
func switchedWith(c *cib.CIB, device, node string) string {
	for _, ids := range settings.Levels(c, node) {
		if len(ids) > 1 && slices.Contains(ids, device) {
			return strings.Join(ids, "+")
		}
	}
	return device
}

// cutsPower reports whether a device switches a power supply of a node.
func cutsPower(d fencing.Device, node string) bool {
	return !ByAccess(d) && !isTimed(d) && d.Agent != "" && !strings.HasPrefix(d.Agent, "fence_heuristics_") && settings.MayReach(d, node)
}

// reportsPower reports whether a device's "off" means that the node has no power. That holds only for one that could confirm its fencing alone.
func reportsPower(c *cib.CIB, d fencing.Device, node string) bool {
	return cutsPower(d, node) && settings.ConfirmsAlone(settings.Levels(c, node), d.ID)
}

// aimed tells the devices that send poison pills which boot of the target they are for, and all devices its identity. It changes its argument.
func aimed(c *cib.CIB, list []fencing.Device, st *cib.NodeState) []fencing.Device {
	machine := facts.MachineIn(c, st)
	for i, d := range list {
		if isPill(d) && st != nil {
			list[i].Params = maps.Clone(d.Params)
			list[i].Params[fencing.BootParameter] = facts.Pill.Of(st).Boot
			list[i].Params[fencing.SetParameter] = facts.PillSet.Of(st)
		}
		list[i].Machine = expectedMachine(machine, st, d)
	}
	return list
}

// expectedMachine returns the fencing.Device.Machine of an order for a node with that identity, as facts.MachineIn gives it.
func expectedMachine(machine string, st *cib.NodeState, d fencing.Device) string {
	fields := strings.Split(machine, "&")
	for match := range strings.SplitSeq(facts.Match.For(d.Agent).Of(st), "&") {
		if match != "" && slices.Contains(fields, match) && !slices.Contains(fields, "shared-"+match) {
			return machine + fencing.Matched
		}
	}
	return machine
}

// devices returns the configured devices for an attempt, followed by the target's watchdog if it counts.
func (f *Fencer) devices(now time.Time, x *fence, st *cib.NodeState) []fencing.Device {
	list := settings.DevicesFor(f.state(), x.Target)
	voters := len(f.Cluster().Voters)
	if st != nil && !f.Cluster().Voters[st.ID] { // only one of two voters keeps its lease without a coordinator
		voters = settings.WatchdogVoters
	}
	wait, _ := settings.PresumedDead(f.state(), st, voters)
	switch {
	case x.unfences() && x.manual && settings.Online(st): // this undoes what a wrong device has switched off
		list = settings.ToVerify(f.state(), list)
	case x.unfences() && !settings.Online(st): // it may have survived its fencing, so only its next boot gets the access back
		list = slices.DeleteFunc(list, ByAccess)
	case !x.unfences() && (wait > 0 || slices.ContainsFunc(list, isPill)): // with a session it would survive, and one may be opening
		f.Disconnect(now, x.Target, "the node must self-fence through its watchdog")
	}
	if x.began = f.Link(x.Target); wait == 0 || x.unfences() {
		return list
	}
	x.SelfFenced = x.began.Tied.Add(wait)
	return append(list, fencing.Device{
		ID: settings.WatchdogDevice, Agent: settings.WatchdogDevice, Passive: true,
		Actions: []string{fencing.Off, fencing.Reboot, fencing.Status, fencing.List, fencing.Monitor},
		Params: map[string]string{
			"pcmk_host_check": fencing.StatusCheck, // so that it follows every device that is known to reach the target
			"pcmk_delay_base": fmt.Sprintf("%dms", max(x.SelfFenced.Sub(now), 0).Milliseconds()+1),
			// After the delay, the device only has to respond.
			"pcmk_off_timeout": "10000ms", "pcmk_reboot_timeout": "10000ms",
		},
	})
}

// unfencedUntil returns until when a pending unfencing, from any coordinator, may still take effect. Fencing by storage access waits for
// that time, so that the access is not restored afterwards. A start time in the future (clock skew) counts as now.
func unfencedUntil(now time.Time, c *cib.CIB, target string, devices []fencing.Device) time.Time {
	for _, e := range slices.Backward(c.Status.Fencing) {
		if e.Target != target || e.Action != fencing.On {
			continue
		}
		if e.State != fencing.StatePending || !slices.ContainsFunc(devices, ByAccess) {
			break
		}
		bound := settings.FencingTimeout(c) + orderGrace
		for _, d := range devices {
			for _, name := range []string{"pcmk_on_timeout", "pcmk_list_timeout"} {
				own, _ := fencing.ParseTime(d.Params[name])
				bound += own
			}
		}
		return lifecycle.Earliest(now, time.UnixMilli(e.Started)).Add(bound)
	}
	return time.Time{}
}

// UndoneUntil returns until when the recorded orders of an earlier coordinator may undo a fencing.
func UndoneUntil(now time.Time, c *cib.CIB, s Status) time.Time {
	until := unfencedUntil(now, c, s.Target, settings.Devices(c))
	for o := range facts.Powering.For(fencing.On).All(c) {
		if mayUndo(c, o.Value, s) {
			until = lifecycle.Latest(until, now.Add(o.Value.Budget+orderGrace))
		}
	}
	return until
}
