package status

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func TestOnlyAnOfflineMemberIsConfirmedToBeDown(t *testing.T) {
	for role, confirmed := range map[string]bool{api.RoleVoter: true, api.RoleRemote: false} {
		st := &api.Status{Nodes: []api.Node{{Name: "n1", Role: role, State: api.NodeOffline}}}
		text := strings.Join(ExplainNode(Snapshot{CIB: &cib.CIB{}}, "n1", Plan{}, st).Summary, " ")
		if strings.Contains(text, "confirmed to be down") != confirmed {
			t.Errorf("%s: %s", role, text)
		}
	}
}
