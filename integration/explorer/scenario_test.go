package explorer

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestParseRejectsInvalidLines(t *testing.T) {
	for text, want := range map[string]string{
		"seed x":                       "line 1: invalid seed",
		"\nnodes 1":                    "line 2: invalid number of nodes",
		"conf":                         "conf needs a statement",
		"run settle":                   `unknown keyword "run"`,
		"do":                           "a step is missing",
		"do dance":                     `unknown step "dance"`,
		"do wait soon":                 "expected wait TIME",
		"do ops -1":                    "expected ops COUNT",
		"do standby":                   "expected standby NODE",
		"do standby n1 n2":             "expected standby NODE",
		"do ticket lose":               "expected ticket grant|",
		"do neutral":                   "a step is missing",
		"do neutral elect then":        "a step is missing",
		"do neutral elect then wait x": "expected wait TIME",
		"do neutral neutral elect":     "cannot be nested",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// What the parser accepts is printed so that it parses to the same scenario.
func FuzzParse(f *testing.F) {
	for seed := range uint64(10) {
		f.Add(Draw(seed).String())
	}
	f.Add("# a comment\n\ndo neutral refresh then wait 1s\ndo edit a ; b")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(s.String()); err != nil || !reflect.DeepEqual(s, again) {
			t.Errorf("%q is printed as %q, which parses to %q, %v", text, s, again, err)
		}
	})
}

// The second run has several threads, so the Go scheduler orders the product's goroutines differently.
func TestReplayIsExact(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for i := range max(*seeds, 15) {
		seed := *first + i
		runtime.GOMAXPROCS(1)
		one := Run(t, Draw(seed), Options{Detail: FullTrace}).Trace
		runtime.GOMAXPROCS(4)
		other := Run(t, Draw(seed), Options{Detail: FullTrace}).Trace
		if !slices.Equal(one, other) {
			at := 0
			for at < min(len(one), len(other))-1 && one[at] == other[at] {
				at++
			}
			t.Errorf("seed %d plays in two ways:\n%s\nor, in place of the last line:\n%s", seed, strings.Join(one[max(at-4, 0):at+1], "\n"), other[at])
		}
	}
}

// A stop is not neutral, so this scenario violates a rule without a fault in the product.
func TestShrinkKeepsOnlyWhatMatters(t *testing.T) {
	s, err := Parse(`nodes 3
conf primitive a ocf:x:S params svc=a meta priority=5 op monitor interval=10s
conf primitive b ocf:x:S params svc=b op monitor interval=10s
conf order k1 Mandatory: a b
do settle
do standby n2
do elect
do neutral stop a
do online n2`)
	must(t, err)
	v := Run(t, s, Options{}).Violation
	if v == nil || v.Rule != RuleNeedless {
		t.Fatalf("got %v, want a violation of %s", v, RuleNeedless)
	}
	want := "seed 0\nnodes 2\nconf primitive a ocf:x:S params svc=a op monitor interval=10s\ndo neutral stop a\n"
	if got := Shrink(t, s, v, nil).String(); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
