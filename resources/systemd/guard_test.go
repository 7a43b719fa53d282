package systemd

import (
	"errors"
	"maps"
	"testing"
	"time"
)

// byHand runs a job as systemctl would, and returns the unit afterwards.
func byHand(t *testing.T, r *Runner, method, name string) unit {
	t.Helper()
	if result, err := r.await(t.Context(), unit{name: name}, method); err != nil || result != "done" {
		t.Fatalf("%s %s: %s, %v", method, name, result, err)
	}
	return settled(t, r, name)
}

func settled(t *testing.T, r *Runner, name string) unit {
	t.Helper()
	if err := r.settle(t.Context(), unit{name: name}); err != nil {
		t.Fatal(err)
	}
	u, err := r.bus.look(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestGuard(t *testing.T) {
	const name = "real.service"
	r, req := boot(t), request("nick")
	type claims = map[string]Claim
	guard := func(c claims) map[string]bool {
		strays, err := r.Guard(t.Context(), func() claims { return c })
		if err != nil {
			t.Fatal(err)
		}
		return strays
	}
	run(t, r, req, "monitor", 7)
	for _, c := range []struct {
		what, started string
		before, after claims
		strays        map[string]bool
		runs          bool
	}{
		{"watched", name, claims{"nick": Stopped}, claims{"nick": Stopped}, map[string]bool{name: true}, false},
		{"refused", name, claims{"nick": Refused}, claims{"nick": Refused}, nil, false},
		{"refused as a dependency", "needs.service", claims{"nick": Refused}, claims{"nick": Refused}, nil, false},
		{"removed", name, nil, nil, nil, true},
		{"started in maintenance", name, claims{"nick": Allowed}, claims{"nick": Refused}, map[string]bool{name: false}, true},
		{"run under another name", name, claims{"nick": Refused, "real": Allowed}, claims{"nick": Refused, "real": Allowed}, nil, true},
		{"needed by a resource", "needs.service", claims{"nick": Stopped}, claims{"nick": Stopped, "needs": Allowed}, nil, true},
		{"needed indirectly", "outer.service", claims{"nick": Stopped}, claims{"nick": Stopped, "outer": Allowed}, nil, true},
	} {
		guard(c.before)
		byHand(t, r, "StartUnit", c.started)
		if strays := guard(c.after); !maps.Equal(strays, c.strays) || settled(t, r, name).runs() != c.runs {
			t.Errorf("%s: strays %v, and the unit is %s", c.what, strays, settled(t, r, name).active)
		}
		byHand(t, r, "StopUnit", c.started)
		run(t, r, req, "stop", 0)
	}
	guard(claims{"nick": Refused})
	run(t, r, req, "start", 0)
	run(t, r, req, "stop", 0)

	guard(claims{"nick": Stopped})
	found := byHand(t, r, "StartUnit", name)
	guard(claims{"nick": Stopped})
	guard(claims{"nick": Allowed}) // a start changes the claim first
	if stray, err := r.admit(found); !stray || err != nil {
		t.Errorf("a start does not recognize the stray copy: %v", err)
	}
	run(t, r, req, "stop", 0)

	for _, c := range []claims{nil, {"nick": Stopped}} {
		guard(c)
		stray := byHand(t, r, "StartUnit", name)
		run(t, r, req, "start", 0)
		own := settled(t, r, name)
		run(t, r, req, "start", 0)
		if again := settled(t, r, name); own.invocation == stray.invocation || again.invocation != own.invocation {
			t.Errorf("a start must replace a stray copy, and keep its own: %s, %s, %s", stray.invocation, own.invocation, again.invocation)
		}
		run(t, r, req, "stop", 0)
	}
}

func TestGuardBoot(t *testing.T) {
	const name = "real.service"
	r, req := boot(t), request("nick")
	starts := func(when string, want bool, err error) {
		t.Helper()
		if got := byHand(t, r, "StartUnit", name).runs(); got != want || err != nil {
			t.Fatalf("%s: started %v, %v", when, got, err)
		}
		byHand(t, r, "StopUnit", name)
	}
	run(t, r, req, "monitor", 7)
	starts("before a boot", true, r.GuardBoot(t.Context(), []string{"nick"}))
	starts("after a boot", false, r.Keep(t.Context(), nil)) // which empties /run, as a boot does
	run(t, r, req, "monitor", 7)
	starts("after the probe", false, nil)
	if time.Since(r.Skipped("real")) > time.Hour {
		t.Error("the skipped start was not recorded")
	}
	run(t, r, req, "start", 0)
	run(t, r, req, "stop", 0)
	starts("released", true, errors.Join(r.GuardBoot(t.Context(), nil), r.Keep(t.Context(), nil)))
}

func TestStartKeepsWhatAResourceRequires(t *testing.T) {
	r := boot(t)
	run(t, r, request("outer"), "start", 0)
	before := settled(t, r, "real.service")
	run(t, r, request("real"), "start", 0)
	if settled(t, r, "real.service").invocation != before.invocation {
		t.Error("the unit was restarted, and with it the resource that requires it")
	}
	run(t, r, request("outer"), "stop", 0)
	run(t, r, request("real"), "stop", 0)
}

func TestMonitorWaitsForRestart(t *testing.T) {
	r, req := boot(t), request("prepared")
	run(t, r, req, "start", 0)
	tell(t, r, "RestartUnit", "prepared.service", "replace")
	req.Interval = time.Second
	for range 20 {
		run(t, r, req, "monitor", 0)
	}
	run(t, r, req, "stop", 0)
}

func TestProbeWaitsForAQueuedStart(t *testing.T) {
	r, req := boot(t), request("prepared")
	tell(t, r, "StartUnit", "prepared.service", "replace")
	run(t, r, req, "monitor", 0)
	run(t, r, req, "stop", 0)
}

func TestUmbrella(t *testing.T) {
	r := boot(t)
	for name, want := range map[string]bool{"brief": true, "slow": false, "good": false, "calls.socket": false, "nowhere": false} {
		if _, got := r.Umbrella(t.Context(), request(name).Agent); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// systemd loads a stopped unit for each query, and then announces the units that it depends on as changed.
func TestGuardDoesNotWakeItself(t *testing.T) {
	r := boot(t)
	run(t, r, request("real"), "start", 0)
	defer run(t, r, request("real"), "stop", 0)
	wakes := func(f func()) bool {
		woken := r.Changes(t.Context())
		f()
		byHand(t, r, "StopUnit", "other.target") // the end of this job follows all earlier signals
		return len(woken) > 0
	}
	guard := func() {
		if _, err := r.Guard(t.Context(), func() map[string]Claim { return map[string]Claim{"real": Allowed, "needs": Stopped} }); err != nil {
			t.Fatal(err)
		}
	}
	wakes(guard) // the first announcement of a unit is news
	if wakes(guard) {
		t.Error("Guard's own queries ask for another round")
	}
	for range 2 {
		if !wakes(func() { byHand(t, r, "StartUnit", "needs.service") }) {
			t.Error("a start outside the cluster goes unnoticed")
		}
		byHand(t, r, "StopUnit", "needs.service")
	}
}
