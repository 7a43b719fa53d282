package selffencing

import (
	"errors"
	"slices"

	"paceline/agent/services/config"
)

// Armed reports whether the watchdog is counting. It keeps counting through a reload, until the next daemon has a session.
func (g *Guard) Armed() bool { return g.watchdog != nil && g.watchdog.Armed() }

// KeepsDevices returns an error unless a daemon that starts with next uses the watchdog and the shared disks of the running one.
func KeepsDevices(running, next config.File) error {
	if running.Watchdog != nil && (next.Watchdog == nil || next.Watchdog.Device != running.Watchdog.Device) {
		return errors.New("the watchdog device was changed or removed, but the old one is armed and would reset this node")
	}
	if running.SBD != nil && (next.SBD == nil || !slices.Equal(next.SBD.Devices, running.SBD.Devices)) {
		return errors.New("the SBD devices were changed or removed, but the other nodes rely on the old ones for fencing")
	}
	return nil
}
