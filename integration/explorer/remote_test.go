package explorer

import (
	"regexp"
	"strings"
	"testing"
)

// No oracle forbids a restart after a join, because a member may return with services.
func TestAReturningMemberInterruptsNoRemoteNode(t *testing.T) {
	s := readScenario(t, "testdata/member-returns-with-an-old-connection-failure.txt")
	trace := strings.Join(Run(t, s, options(Trace)).Trace, "\n")
	if _, after, joined := strings.Cut(trace, "== join n2"); !joined || strings.Contains(after, "stop q") {
		t.Errorf("want a join, and no stop after it:\n%s", trace)
	}
}

// Without a replace step, no oracle would see a service that is left at the previous address.
func TestARemoteNodeIsVacatedBeforeItsAddressChanges(t *testing.T) {
	trace := strings.Join(Run(t, readScenario(t, "testdata/remote-node-gets-another-address.txt"), options(Trace)).Trace, "\n")
	if before, _, found := strings.Cut(trace, "disconnects from far"); !found || !strings.Contains(before, "stop a on far \n") {
		t.Errorf("want a stop before the connection ends:\n%s", trace)
	}
}

// RuleStaysDown does not see this: a new cluster waits for the first probe of the remote node.
func TestABlockedConnectionKeepsNoServiceDown(t *testing.T) {
	out := Run(t, readScenario(t, "testdata/blocked-connection-holds-nothing.txt"), Options{Detail: Trace})
	if _, after, _ := strings.Cut(strings.Join(out.Trace, "\n"), "== restart b"); !strings.Contains(after, "start b on n") {
		t.Errorf("b does not start on a member:%s", after)
	}
}

// No oracle demands this, because the service could as well keep running, or its node be fenced.
func TestARemoteNodeIsDrainedIfItsConnectionCannotRestart(t *testing.T) {
	for _, name := range []string{
		"tunnel-blocked-while-fencing-is-disabled", "tunnel-blocked-in-maintenance", "tunnel-blocked-across-reboot", "remote-loses-its-only-member",
	} {
		trace := strings.Join(Run(t, readScenario(t, "testdata/"+name+".txt"), options(Trace)).Trace, "\n")
		if before, _, _ := strings.Cut(trace, "== all faults end"); !strings.Contains(before, "start a on n") || strings.Contains(trace, "fences far") {
			t.Errorf("%s: a does not move to a member, or far is fenced:\n%s", name, trace)
		}
	}
}

// No oracle limits how long a recovery takes.
func TestAnOpenFenceOrderForARemoteNodeDelaysNoOtherRecovery(t *testing.T) {
	s := readScenario(t, "testdata/fence-order-for-remote-stays-open.txt")
	trace := strings.Join(Run(t, s, options(Trace)).Trace, "\n")
	if before, _, _ := strings.Cut(trace, "== all faults end"); !strings.Contains(before, "fences n4") {
		t.Errorf("n4 is not fenced:\n%s", trace)
	}
}

// No oracle forbids a restart after a join.
func TestASecondConnectionToAGuestInterruptsNothing(t *testing.T) {
	trace := strings.Join(Run(t, readScenario(t, "testdata/source-returns-with-a-guest-connection.txt"), options(Trace)).Trace, "\n")
	if _, after, _ := strings.Cut(trace, "== all faults end"); !strings.Contains(after, "stop guest on n2") || strings.Contains(after, "stop a") {
		t.Errorf("want only the second connection to stop:\n%s", trace)
	}
}

// No oracle demands this, because a change by hand on a node that has left need not be found.
func TestNoPromotionBesideAnUnprobedInstanceOnARemoteNode(t *testing.T) {
	trace := strings.Join(Run(t, readScenario(t, "testdata/promotion-waits-for-a-readdressed-node.txt"), options(Trace)).Trace, "\n")
	_, after, _ := strings.Cut(trace, "== replace")
	if before, rest, _ := strings.Cut(after, "== all faults end"); strings.Contains(before, "promote a on") || strings.Contains(before, "stop a on") ||
		!strings.Contains(rest, "promote a on n1") {
		t.Errorf("want no stop, and a promotion only after the confirmation:\n%s", trace)
	}
}

func TestARefusedMoveOfAGuestNamesWhatBlocksIt(t *testing.T) {
	trace := strings.Join(Run(t, readScenario(t, "testdata/move-of-a-guest-is-blocked.txt"), options(Trace)).Trace, "\n")
	if _, why, _ := strings.Cut(trace, "refused: a would not run"); !strings.Contains(why, "b is not managed") {
		t.Errorf("want a refusal that names b:\n%s", trace)
	}
}

// No oracle demands this, because a remote node that was lost in maintenance is waited for.
func TestARemoteNodeThatHasShutDownInMaintenanceHoldsNoStart(t *testing.T) {
	for _, name := range []string{"remote-node-leaves-in-its-maintenance", "remote-node-leaves-an-unmanaged-resource"} {
		trace := strings.Join(Run(t, readScenario(t, "testdata/"+name+".txt"), options(Trace)).Trace, "\n")
		_, after, _ := strings.Cut(trace, "far was released")
		if after, _, _ = strings.Cut(after, "== all faults end"); !regexp.MustCompile(`start b on n\d \n`).MatchString(after) {
			t.Errorf("%s: b does not start while far is away:\n%s", name, trace)
		}
	}
}
