package exec

import (
	"strings"
	"testing"

	"paceline/fencing"
)

func TestAHostMapHoldsTheAddressesOfBMCs(t *testing.T) {
	a := newAgents(t)
	a.write("fence_bmc", "ip plug port_as_ip", "on off reboot monitor", "grep -qx ip=10.0.9.2 now") // the BMC of n1 is dead
	d, device := a.driver(), dev("fence_bmc", "pcmk_host_map", "n1:10.0.9.1;n2:10.0.9.2")
	if err := d.Do(t.Context(), device, fencing.Reboot, "n2"); err != nil || strings.Contains(a.read("input"), "plug=") {
		t.Errorf("reboot n2: %v, with\n%s", err, a.read("input"))
	}
	if err := d.Do(t.Context(), device, fencing.Monitor, ""); err != nil {
		t.Errorf("one dead BMC fails the monitor of the whole device: %v", err)
	}
	if d.Do(t.Context(), device, fencing.Monitor, "n1") == nil {
		t.Error("the check for n1 succeeds although its BMC is dead")
	}
	if err := d.Do(t.Context(), device, fencing.Reboot, "n3"); err == nil || !strings.Contains(err.Error(), "no BMC address for n3") {
		t.Errorf("reboot a node that is not in the map: %v", err)
	}
}
