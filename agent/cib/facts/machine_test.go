package facts

import (
	"strings"
	"testing"

	"paceline/agent/cib"
)

func TestAContainerDoesNotMakeTheIdentityOfItsHostShared(t *testing.T) {
	node := func(id string, more ...cib.NVPair) *cib.NodeState {
		return &cib.NodeState{ID: id, Attributes: []cib.NVSet{{Pairs: append(more, cib.NVPair{Name: Machine.Name, Value: "uuid=1"})}}}
	}
	host := node("host")
	for other, shared := range map[*cib.NodeState]bool{node("blade"): true, node("box-0", cib.NVPair{Name: Container.Name, Value: "box-podman-0"}): false} {
		c := &cib.CIB{Status: cib.Status{Nodes: []*cib.NodeState{host, other}}}
		if got := MachineIn(c, host); strings.Contains(got, "shared-") != shared {
			t.Errorf("beside %s, the identity is %q", other.ID, got)
		}
	}
}
