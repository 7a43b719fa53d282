package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/fencing"
)

// usableAfterHeartbeat lets c prove that it is alive, and reports whether the device may then fence it.
func (w *world) usableAfterHeartbeat() bool {
	w.sleep(time.Second)
	w.core.Hear(map[string]time.Time{"c": w.now})
	w.step(Tick{})
	return settings.MayReach(settings.Devices(w.snap.CIB)[0], "c")
}

func TestTheSurveyAndTheFenceTestShareOneVerdict(t *testing.T) {
	answers := map[string]bool{saysOn: true, fencing.ErrUnidentified.Error(): true, saysOff: false, "BMC: " + fencing.OtherMachine: false}
	for first, usable := range answers {
		for second, afterTest := range answers {
			w := surveyed(t, first)
			if w.usableAfterHeartbeat() != usable {
				t.Errorf("after %q: want usable %v", first, usable)
			}
			for _, words := range []string{second, saysNothing} { // a failed query changes no verdict
				w.step(FenceRehearsed{Target: "c"})
				w.answerPower(words)
				if w.usableAfterHeartbeat() != afterTest || (len(facts.Trusted.Of(w.state("c"))) == 1) != afterTest {
					t.Errorf("after %q and a test with %q: want usable and trusted %v", first, words, afterTest)
				}
			}
		}
	}
}

func TestADeviceIsRightAboutANodeThatHasJustDied(t *testing.T) {
	w := surveyed(t, saysOff)
	w.core.Hear(map[string]time.Time{"c": w.now})
	w.sleep(2 * time.Second)
	w.status("c", membership.Failed)
	if w.rejoinC(); !w.usableAfterHeartbeat() {
		t.Error("the verdict outlived the boot")
	}
	w = surveyed(t, saysOff)
	w.core.Hear(map[string]time.Time{"c": w.now})
	if w.sleep(2 * time.Second); !settings.MayReach(settings.Devices(w.snap.CIB)[0], "c") {
		t.Error("the device is rejected although the node has not responded since")
	}
}

// The release may have reached the node, so switching self-fencing on again must not bring the old promise back.
func TestAWithdrawnWatchdogCountsOnlyAfterANewSession(t *testing.T) {
	w := watched(t)
	session := func(presumed time.Duration) {
		w.step(SessionUp{Node: "c", ID: "id-c", Boot: "boot1", Incarnation: "inc1", PresumedDead: presumed, Releases: true})
	}
	expect := func(when, node string, counts, releasing bool) {
		t.Helper()
		if st := w.state(node); (facts.Text(cib.PresumedDeadAttribute).Of(st) != "") != counts || settings.Releasing(st) != releasing {
			t.Fatalf("%s: %+v", when, st.Attributes)
		}
	}
	session(presumedTime)
	w.setOption("stonith-watchdog-timeout", "0")
	expect("switched off", "c", false, true)
	expect("an older release", "b", true, false)
	w.setOption("stonith-watchdog-timeout", "-1")
	expect("switched on again", "c", false, true)
	session(presumedTime)
	expect("the release was lost", "c", false, true)
	session(0)
	expect("released", "c", false, false)
	session(presumedTime)
	expect("bound again", "c", true, false)
}
