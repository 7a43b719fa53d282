package draft

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/ctl/crm"
)

func replaced(t *testing.T, base *cib.Configuration, text string) *cib.Configuration {
	t.Helper()
	c, err := crm.Replace(base, text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// operated returns one design after random commands.
func operated(t *testing.T, r *rand.Rand) *cib.Configuration {
	value := func(normal, other string) *string {
		if r.IntN(2) == 0 {
			return &other
		}
		return []*string{nil, &normal}[r.IntN(2)]
	}
	text := "node 1: a\nprimitive db systemd:db meta priority=1\ngroup shop db\n"
	if r.IntN(2) == 0 {
		text += "location cli-ban-shop-on-a shop -inf: a\n"
	}
	c, err := cib.Apply(&cib.CIB{Configuration: *replaced(t, &cib.Configuration{}, text)}, cib.Change{Batch: []cib.Change{
		{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: value("false", "true")}},
		{SetNodeAttr: &cib.SetNodeAttr{Node: "a", Name: "standby", Value: value("off", "on")}},
		{SetMeta: &cib.SetMeta{Resource: "shop", Name: "target-role", Value: value("Started", "Stopped")}},
		{SetMeta: &cib.SetMeta{Resource: "db", Name: "target-role", Value: value("Started", "Stopped")}},
		{SetMeta: &cib.SetMeta{Resource: "db", Name: "is-managed", Value: value("true", "false")}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return &c.Configuration
}

func TestTheSameDesignChangesNoOperatorState(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 200 {
		declared := i%2 == 0
		now, next := operated(t, r), operated(t, r)
		saved, state := ForFile(next)
		if declared {
			next = replaced(t, now, crm.Print(saved))
		}
		inputs := crm.Print(now) + crm.Print(next)
		got, _ := KeepOperatorState(now, next, func(s string) bool { return declared && !slices.Contains(state, s) })
		if d := cibxml.Diff(now, got); len(d) > 0 || inputs != crm.Print(now)+crm.Print(next) {
			t.Fatalf("declared %v: %v\n%s", declared, d, inputs)
		}
	}
}

func TestAFileCanEndOperatorState(t *testing.T) {
	now := replaced(t, &cib.Configuration{}, "primitive db systemd:db meta target-role=Stopped maintenance=true")
	got, notes := KeepOperatorState(now, replaced(t, now, "primitive db systemd:db meta target-role=Started"), func(string) bool { return true })
	if _, state := ForFile(got); !slices.Equal(state, []string{"maintenance=true of resource db"}) || len(notes) != 1 {
		t.Errorf("state %q, notes %q", state, notes)
	}
}

func TestRestoreBringsBackOrLists(t *testing.T) {
	fresh := replaced(t, &cib.Configuration{}, "node 1: a")
	got, notes := Load(fresh, ForRestore(replaced(t, fresh, `node 1: a attributes zone=dmz data=LATEST kept-by-agents="data zone"
primitive db systemd:db
location inside db rule -inf: zone eq dmz
location drbd-fence-by-handler-r0 db -inf: a`)), true)
	if text := crm.Print(got); !strings.Contains(text, "zone=dmz") || strings.Contains(text, "LATEST") ||
		len(notes) != 2 || !strings.Contains(notes[0], "data=LATEST") || !strings.Contains(notes[1], "handler-r0") {
		t.Errorf("notes %q for\n%s", notes, text)
	}
}

func TestAFileFromARestartDoesNotEndAStop(t *testing.T) {
	now := replaced(t, &cib.Configuration{}, "primitive db systemd:db meta target-role=Stopped")
	file := replaced(t, now, `primitive db systemd:db meta target-role=STOPPED paceline-restart="2027-01-01T00:00:00Z,Started"`)
	got, notes := KeepOperatorState(now, file, func(string) bool { return true })
	if d := cibxml.Diff(now, got); len(d) > 0 || len(notes) != 1 {
		t.Errorf("changes %v, notes %q", d, notes)
	}
}
