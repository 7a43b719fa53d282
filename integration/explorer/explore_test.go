package explorer

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paceline/agent/cib/cibxml"
)

const fixedSeeds = 200

var (
	seeds   = flag.Uint64("seeds", 0, "number of seeds for TestExplore; 0 runs the fixed ones")
	first   = flag.Uint64("first", 0, "the first of these seeds; 0 picks a fresh one")
	shrinks = flag.Int("shrink", 1, "how many scenarios to shrink for each violated rule")
	having  = flag.String("having", "", "skip the seeds whose scenario has too few of these texts, which are separated by commas")
	least   = flag.Int("least", 1, "how many of the texts of -having a scenario needs")
	dense   = flag.Bool("dense", false, "draw the rare features more often")
	vary    = flag.String("vary", "", "play neighbors of the scenario files that match this pattern, instead of new scenarios")
	saveTo  = flag.String("save", "", "directory for the scenario, trace and plan input of each reported violation")
	play    = flag.String("play", "", "a scenario file or a seed for TestPlay")
	full    = flag.Bool("monitors", false, "trace monitors and notifications too")
	ignore  = flag.String("ignore", "", "rules that do not end a run, separated by commas")
)

func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1) // a run has one active goroutine at a time, and handing it to another thread is slow
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(200 << 20)
	if flag.Parse(); *dense {
		raiseShares()
	}
	os.Exit(m.Run())
}

// raiseShares makes rare features meet more often: a share of 10 % becomes 28 %. Those that mostly cost time keep theirs.
func raiseShares() {
	for f, share := range features {
		if !slices.Contains([]feature{"neutral", "pace", "bundle", "explain", "notify"}, f) {
			features[f] = math.Pow(share, .55)
		}
	}
}

func options(detail Detail) Options {
	if *full && detail == Trace {
		detail = FullTrace
	}
	o := Options{Detail: detail}
	for rule := range strings.SplitSeq(*ignore, ",") {
		o.Ignore = append(o.Ignore, Rule(rule))
	}
	return o
}

func cpuTime(t *testing.T) time.Duration {
	var used syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func isSelected(scenario string) bool {
	found := slices.DeleteFunc(strings.Split(*having, ","), func(text string) bool { return !strings.Contains(scenario, text) })
	return len(found) >= *least
}

// generator returns the function that makes the scenario of a seed.
func generator(t *testing.T) func(uint64) Scenario {
	if *vary == "" {
		return Draw
	}
	paths, err := filepath.Glob(*vary)
	if must(t, err); len(paths) == 0 {
		t.Fatalf("no file matches -vary %s", *vary)
	}
	return func(seed uint64) Scenario { return Vary(readScenario(t, paths[seed%uint64(len(paths))]), seed) }
}

func TestExplore(t *testing.T) {
	from, count := cmp.Or(*first, 1), cmp.Or(*seeds, fixedSeeds)
	if *seeds > 0 && *first == 0 {
		from = 1_000_000 + rand.Uint64N(1<<40)
	}
	t.Logf("%d seeds from %d", count, from)
	draw, groups := generator(t), map[string][]uint64{}
	played, transitions, refused, cpu := 0, 0, 0, time.Duration(0)
	for seed := from; seed < from+count; seed++ {
		s, began := draw(seed), cpuTime(t)
		if !isSelected(s.String()) {
			continue
		}
		out := Run(t, s, options(NoTrace))
		played, transitions, cpu = played+1, transitions+out.Transitions, cpu+cpuTime(t)-began
		if out.Refusal != nil {
			refused++
			t.Logf("seed %d: the configuration was refused: %.200v", seed, out.Refusal)
		}
		v := out.Violation
		if v == nil {
			continue
		}
		group := string(v.Rule)
		groups[group] = append(groups[group], seed)
		t.Errorf("seed %d: %s: %.300s", seed, group, v.Detail)
		if len(groups[group]) <= *shrinks {
			report(t, fmt.Sprintf("%s-%d", v.Rule, seed), Shrink(t, s, v, options(NoTrace).Ignore))
		}
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		list := groups[group]
		t.Logf("%5d x %s, in the seeds %v", len(list), group, list[:min(len(list), 8)])
	}
	t.Logf("%d seeds and %d transitions in %v of CPU time: %.0f seeds per core-hour", played, transitions, cpu.Round(time.Second), float64(played)/cpu.Hours())
	if count >= fixedSeeds && uint64(refused) > count/20 {
		t.Errorf("%d of %d configurations were refused, so they tested nothing", refused, count)
	}
}

// report prints a scenario that violates a rule. With -save it also writes the scenario, its trace and the input of the offending plan.
func report(t *testing.T, name string, s Scenario) {
	out := Run(t, s, options(Trace))
	text := fmt.Sprintf("# %.300s\n%s", strings.ReplaceAll(fmt.Sprint(out.Violation), "\n", " "), s)
	t.Logf("shrunk to:\n%s", text)
	if *saveTo == "" || out.Violation == nil {
		return
	}
	must(t, os.MkdirAll(*saveTo, 0o755))
	path := filepath.Join(*saveTo, name)
	must(t, os.WriteFile(path+".txt", []byte(text), 0o644))
	must(t, os.WriteFile(path+".trace", []byte(strings.Join(out.Trace, "\n")+"\n"), 0o644))
	if input := out.Violation.Input; input != nil {
		c := *input
		c.Header.ExecutionDate = strconv.FormatInt(out.Violation.At.Unix(), 10)
		var xml strings.Builder
		must(t, cibxml.Export(&xml, &c))
		must(t, os.WriteFile(path+".xml", []byte(xml.String()), 0o644))
	}
}

func readScenario(t *testing.T, path string) Scenario {
	text, err := os.ReadFile(path)
	must(t, err)
	s, err := Parse(string(text))
	must(t, err)
	return s
}

// TestPlay prints the trace of one scenario. With -save it shrinks the scenario too.
func TestPlay(t *testing.T) {
	name := cmp.Or(*play, "1")
	var s Scenario
	if seed, err := strconv.ParseUint(name, 10, 64); err == nil {
		s = generator(t)(seed)
	} else {
		s = readScenario(t, name)
	}
	out := Run(t, s, options(Trace))
	must(t, out.Refusal)
	if len(out.Trace) == 0 {
		t.Error("the run has no trace")
	}
	if *play == "" {
		return
	}
	fmt.Printf("%s\n%s\n", s, strings.Join(out.Trace, "\n"))
	if v := out.Violation; v != nil {
		if t.Error(v); *saveTo != "" {
			report(t, strings.TrimSuffix(filepath.Base(name), ".txt"), Shrink(t, s, v, options(NoTrace).Ignore))
		}
	}
}

// Each scenario in testdata once violated a rule.
func TestRegressions(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	must(t, err)
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			out := Run(t, readScenario(t, path), Options{Detail: Trace})
			must(t, out.Refusal)
			if out.Violation != nil {
				t.Errorf("%s\n%s", out.Violation, strings.Join(out.Trace, "\n"))
			}
		})
	}
}
