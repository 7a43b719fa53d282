package diagnostics

import (
	"testing"

	"paceline/agent/cib"
	"paceline/fencing"
)

func TestAFenceTestIsNotAuditedAsAFencing(t *testing.T) {
	for action, want := range map[string]int{fencing.Test: 0, fencing.On: 0, fencing.Off: 1, fencing.Reboot: 1} {
		var c cib.CIB
		c.Status.Fencing = []*cib.FenceEvent{{Target: "a", Action: action, State: fencing.StateOK}}
		if got := vouched(&c); len(got) != want {
			t.Errorf("%s: %+v", action, got)
		}
	}
}
