package pair

import (
	"testing"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

type formerVoter struct {
	Node
	state *cib.CIB
}

func (n formerVoter) State() *cib.CIB { return n.state }
func (formerVoter) Voter() bool       { return false }

// The fourth node of a cluster keeps the configuration from when it last had a vote. Its addresses may have been deleted since.
func TestOutdatedConfigurationIsNotRun(t *testing.T) {
	conf, err := crm.Parse("node 1: a\nnode 2: b\nproperty stonith-enabled=false\nprimitive ip ocf:paceline:vip meta safe-to-duplicate=true")
	if err != nil {
		t.Fatal(err)
	}
	state := &cib.CIB{Configuration: *conf}
	state.Header.Epoch = 7
	for reported, want := range map[int64]bool{0: true, 7: true, 8: false} {
		if p := (&Pair{c: Config{ID: "1", Node: formerVoter{state: state}}, epoch: reported}); p.applies() != want {
			t.Errorf("with epoch %d reported, acting alone is %v", reported, !want)
		}
	}
}
