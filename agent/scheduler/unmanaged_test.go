package scheduler

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

func TestASecondCopyOfAnUnmanagedResourceDrawsNoDependent(t *testing.T) {
	for _, ties := range []string{"colocation k inf: b a", "group g a b", "group g a\ncolocation k inf: b g"} {
		for home, stray := range map[string]string{"n1": "n2", "n2": "n1"} {
			rest := "\nprimitive b ocf:x:S meta resource-stickiness=1000\nlocation l a 100: " + home + "\n" + ties
			state := &cib.CIB{}
			reconfigured(t, state, n1Online+"primitive a ocf:x:S"+rest)
			*instance.History(state.NodeState(stray), "a") = *instance.History(owned(state).NodeState(home), "a")
			if got, want := activeText(reconfigured(t, state, n1Online+"primitive a ocf:x:S meta is-managed=false"+rest)), "a@n1 a@n2 b@"+home; got != want {
				t.Errorf("%s: active are %s, want %s", ties, got, want)
			}
		}
	}
}
