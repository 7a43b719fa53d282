package adopt

import (
	"strings"
	"testing"

	"paceline/agent/cib"
)

func TestChangesAfterTheImportAreFound(t *testing.T) {
	imported := source(t)
	live := &cib.CIB{Configuration: *must(ToPaceline(imported, joined())), Status: imported.CIB.Status}
	const header, later = `<cib `, `<cib epoch="1" `
	for name, c := range map[string]struct {
		change []string
		want   string
	}{
		"nothing":                 {nil, ""},
		"a refresh":               {[]string{header, later, `<nvpair id="o" `, `<nvpair id="m" name="last-lrm-refresh" value="1"/><nvpair id="o" `}, ""},
		"a constraint":            {[]string{header, later, `node="b"`, `node="a"`}, "drbd-fence-by-handler-r0-web"},
		"only paceline's agents":  {[]string{`name="rack" value="7"`, `name="rack" value="8"`}, ""},
		"a revoked ticket":        {[]string{`granted="true" standby`, `granted="false" standby`}, "ticket north"},
		"no tickets after a boot": {[]string{`<ticket_state id="north" granted="true" standby="true"/>`, ""}, ""},
	} {
		got := strings.Join(must(Drift(source(t, c.change...), live, State{Epoch: "0"})), ", ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDriftCountsUntilPacelineHasTheNewerConfiguration(t *testing.T) {
	for want, histories := range map[bool][][]Phase{
		true: {{StoppingPacemaker}, {StoppingPacemaker, StartingCorosync}, {StoppingPacemaker, StartingCorosync, StoppingPacemaker}},
		false: {
			{StoppingPacemaker, StoppingCorosync, Adopted, StartingCorosync},
			{StoppingPacemaker, StartingCorosync, StartingPacemaker, Exporting, StoppingPacemaker, StartingCorosync},
		},
	} {
		for _, phases := range histories {
			live := must(cib.Apply(&cib.CIB{}, cib.Change{Batch: append(State{}.Enter(Verifying, ""), setState(epochOption, "7"))}))
			for _, phase := range phases {
				live = must(cib.Apply(live, cib.Change{Batch: must(StateOf(&live.Configuration)).Enter(phase, "canceled")}))
			}
			if MayDrift(must(StateOf(&live.Configuration)), live) != want {
				t.Errorf("after %v: want %v", phases, want)
			}
		}
	}
}

func TestProbesAreRenewedBeforePacelineManages(t *testing.T) {
	a := Next(View{Phase: StoppingCorosync, Step: 4, Goal: TakeOver, First: true, Done: 4})
	if a.Task != Reprobe || a.Enter != Adopted || a.Back != "" {
		t.Errorf("got %+v", a)
	}
	if kept := FailCounts(source(t).CIB); len(kept) != 1 || kept[0].Name != "fail-count-web#start_0" {
		t.Errorf("restored after the probes: %+v", kept)
	}
}

func TestHandlersOfDRBDNeedADecision(t *testing.T) {
	f := Assess(source(t, `provider="heartbeat" type="Dummy"`, `provider="linbit" type="drbd"`), facts)
	if !strings.Contains(strings.Join(f.Decisions, "\n"), "fence-peer") {
		t.Errorf("got %q", f.Decisions)
	}
}
