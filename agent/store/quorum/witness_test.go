package quorum

import "testing"

// Its next start would depend on the witness.
func TestTheLastNodeToStopAdmitsNoWitness(t *testing.T) {
	nodes := []Candidate{{ID: "a", Voter: true, Heard: true, Alive: true, Gone: true}, {ID: "w", Witness: true, Heard: true, Alive: true}}
	if step := Next("a", nodes); !step.None() {
		t.Errorf("the step is %+v", step)
	}
}
