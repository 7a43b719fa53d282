package vms

import (
	"slices"
	"testing"

	"paceline/agent/api"
	"paceline/integration/vms/guests"
)

// A rolling upgrade with apt, under armed watchdogs, interrupts nothing. The upgraded cluster survives a power failure.
func TestUpgradeFromRelease(t *testing.T) {
	l := guests.Start(t, guests.Options{Guests: 2, Package: guests.ReleasePackage(t, "852a561")})
	one, two := l.Guests[0], l.Guests[1]
	l.Each(l.Guests, func(g *guests.Guest) { loadWatchdog(g, "i6300esb") })
	service := installHeartbeat(t, l, l.Guests)
	l.Form(l.Guests, watchdogFlags)
	one.Configure(guests.FenceDevice(l.Guests) + heartbeatResource("0") + "location first service 1: node1\nrsc_defaults resource-stickiness=100\n")
	old := awaitProtected(one, two).Version

	for _, g := range l.Guests {
		g.Run("apt-get install -y " + g.Share(guests.Package(t)) + "; sync")
		g.AwaitStatus("its new version", guests.Patience, func(s *api.Status) bool {
			return slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Name == g.Name && n.Version != "" && n.Version != old })
		})
		expectNoIncident(t, awaitProtected(one, two))
		if state := g.Run("cat /sys/class/watchdog/watchdog0/state"); state != "active" {
			t.Errorf("the watchdog of %s is %s after the upgrade", g.Name, state)
		}
	}
	service.expect("node1 started")
	if ends := append(one.Ends(), two.Ends()...); len(ends) > 0 {
		t.Fatalf("a node went down during the upgrade: %v", ends)
	}

	one.CutPower()
	awaitProtected(two, one)
	service.expect("node1 started", "node2 started")
}
