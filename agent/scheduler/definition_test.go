package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

// planAfter settles a cluster on each configuration but the last, and returns the first plan for that one. "+NAME SERVICE" abbreviates a primitive.
func planAfter(t *testing.T, texts ...string) *Result {
	t.Helper()
	c, now := &cib.CIB{}, time.Unix(1900000000, 0)
	expand := func(text string) string {
		lines := strings.Split(text, "; ")
		for i, line := range lines {
			if name, rest, _ := strings.Cut(line, " "); strings.HasPrefix(name, "+") {
				lines[i] = "primitive " + name[1:] + " ocf:test:svc params svc=" + rest
			}
		}
		return n1Online + strings.Join(lines, "\n")
	}
	for _, text := range texts[:len(texts)-1] {
		for _, update := range reconfigured(t, c, expand(text)).DefinitionUpdates() {
			next, err := cib.Apply(c, update)
			if err != nil {
				t.Fatal(err)
			}
			c = next
		}
		if again := DefinitionUpdates(c, now); len(again) > 0 {
			t.Errorf("%s is updated twice", again[0].RecordOp.Resource)
		}
	}
	conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + expand(texts[len(texts)-1]))
	if err != nil {
		t.Fatal(err)
	}
	c.Configuration = *conf
	return Plan(c, now)
}

// actionsLike returns the actions that match "OPERATION RESOURCE" or "OPERATION RESOURCE NODE".
func actionsLike(p *Result, pattern string) []*transition.Action {
	return slices.DeleteFunc(slices.Clone(p.Graph.Actions), func(a *transition.Action) bool {
		return !strings.HasPrefix(a.Operation+" "+cib.BaseID(a.Resource)+" "+a.Node+" ", pattern+" ")
	})
}

func TestOutdatedInstancesStopAsStarted(t *testing.T) {
	const (
		abc     = "+a a; +b b; +c c; group g a b c"
		apart   = "+a a; +b b; location la a inf: n1; location lb b inf: n2"
		clones  = "; +fs fs; clone cf fs meta interleave=true; order o Mandatory: cd cf"
		primary = "+db db; clone cd db meta promotable=true; location p cd role=Promoted 10: n1; +app app; order o Mandatory: cd:promote app:start"
	)
	for name, c := range map[string]struct {
		configurations []string
		chain, never   string
	}{
		"deleted group":           {[]string{abc, ""}, "stop c, stop b, stop a", ""},
		"deleted around another":  {[]string{abc, "+b b"}, "stop c, stop a", "stop b"},
		"ungrouped, then deleted": {[]string{abc, "+a a; +b b; +c c; rsc_defaults resource-stickiness=1", ""}, "stop c, stop b, stop a", ""},
		"stopped links":           {[]string{"+a a; +b b meta target-role=Stopped; +x x; group g a b x; +c c; order o Optional: g c", ""}, "stop c, stop a", ""},
		"deleted member":          {[]string{abc, "+a a; +c c; group g a c"}, "stop b", "stop c"},
		"renamed member":          {[]string{abc, "+x a; +b b; +c c; group g x b c"}, "stop c, stop b, stop a, monitor x n1, start x, start b", ""},
		"renamed under unmanaged": {[]string{abc, "+x a; +b b meta is-managed=false; +c c; group g x b c"}, "monitor x", "stop a"},
		"swapped names":           {[]string{abc, "+b a; +a b; +c c; group g b a c"}, "stop c, stop b, stop a, start b, start a", ""},
		"deleted dependent":       {[]string{abc, "+a a meta target-role=Stopped"}, "stop c, stop b, stop a", ""},
		"later constraint":        {[]string{apart, apart + "; order o Mandatory: a b", ""}, "stop b n2, stop a n1", ""},
		"reversed constraint":     {[]string{apart + "; order o Mandatory: a b", apart + "; order o Mandatory: b a", ""}, "stop a, stop b", ""},
		"renamed clone": {
			[]string{"+dlm dlm; clone cd dlm" + clones, "+locks dlm; clone cd locks" + clones},
			"stop fs n2, stop dlm n2, monitor locks n2, start locks n2, start fs n2", "",
		},
		"no longer promotable":  {[]string{primary, "+db db; clone cd db; +app app"}, "stop app, demote db n1, start app", ""},
		"deleted ordered clone": {[]string{"+a a; +b b; group g a b; clone c g meta ordered=true clone-max=3", ""}, "stop b n1, stop a n1, stop b n2, stop a n2", ""},
		"deleted primary":       {[]string{primary, ""}, "stop app, demote db n1, stop db n1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := planAfter(t, c.configurations...)
			if len(p.Problems)+len(p.Unsafe)+len(actionsLike(p, c.never)) > 0 {
				t.Errorf("problems: %q, unsafe: %q, unwanted actions: %d", p.Problems, p.Unsafe, len(actionsLike(p, c.never)))
			}
			var later map[int]bool
			for pattern := range strings.SplitSeq(c.chain, ", ") {
				found := actionsLike(p, pattern)
				if len(found) == 0 || later != nil && !later[found[0].ID] {
					t.Fatalf("%s is missing, or does not wait in: %s", pattern, c.chain)
				}
				later = heldBy(p.Graph, []transition.Gate{{Holds: []int{found[0].ID}}})
			}
		})
	}
}

func TestOutdatedInstancesKeepTheirStopTimeout(t *testing.T) {
	for want, configurations := range map[int64][]string{
		90_000: {"+a a op stop timeout=90s", "+a other op stop timeout=5s"},
		60_000: {"+a a op stop timeout=30s", "+a other op stop timeout=60s"},
		50_000: {"+a a", "+a a op stop timeout=50s", ""},
		5_000:  {"+a a op stop timeout=90s", "+a a op stop timeout=5s", ""},
	} {
		if got := actionsLike(planAfter(t, configurations...), "stop a")[0].TimeoutMS; got != want {
			t.Errorf("%q: the stop has %d ms, want %d", configurations, got, want)
		}
	}
}
