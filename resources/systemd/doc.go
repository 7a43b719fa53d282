// Package systemd runs the class "systemd": units as resources, over D-Bus, never by the systemctl command.
//
// Guarantees: what systemd can start can be a resource, by any of its names: services, instances of templates, sockets, timers, mounts,
// aliases. Start and stop wait for the unit's job and say in words how it ended; they wait for systemd itself for as long as their own
// time-out lets them, over its re-execution too. While the cluster has a unit, a drop-in below /run keeps systemd from restarting it by itself
// and orders it before the cluster manager, so that a shutdown of the machine stops resources in the cluster's order. The end of a unit is
// seen at once, by its properties. What else starts a unit at boot is found (Rival). Where a unit
// should be stopped, it is kept so (Guard), also after a boot (GuardBoot).
//
// The drop-in stays after a stop, since writing it costs a reload of all units, and a start must be quick. It goes when the cluster has the
// unit no more (Keep), and with a reboot.
//
// Tested against a real systemd in namespaces of its own.
package systemd
