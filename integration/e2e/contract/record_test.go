package contract

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

var record = flag.String("record", "", "record the answers and stored data of these `releases`, separated by commas, in testdata")

// recordRuns is how often a script is run. Only the facts of all runs are kept.
const recordRuns = 3

func TestRecord(t *testing.T) {
	for release := range strings.FieldsFuncSeq(*record, func(c rune) bool { return c == ',' }) {
		must(t, os.MkdirAll(filepath.Join("testdata", release), 0o755))
		if _, err := os.Stat(filepath.Join("testdata", release, storedData)); err != nil {
			if !t.Run(release+"/store", func(t *testing.T) { recordStoredData(t, release) }) {
				return
			}
		}
		bin := releaseBinaries(t, release)
		recordAnswers(t, release, reopenScript, nil, func(t *testing.T) *cluster.Cluster {
			return reopen(t, cluster.Options{Lab: labtest.StoryLab(t, 3), Bin: bin}, release)
		})
		earlier := cluster.Releases[:slices.Index(cluster.Releases, release)]
		recordAnswers(t, release, sessionScript, earlier, func(t *testing.T) *cluster.Cluster {
			return newCluster(t, cluster.Options{Lab: labtest.StoryLab(t, 3), Bin: bin})
		})
	}
}

func releaseBinaries(t *testing.T, release string, flags ...string) string {
	t.Helper()
	bin := t.TempDir()
	must(t, os.Chmod(bin, 0o755))
	must(t, os.CopyFS(bin, os.DirFS(labtest.Binaries(t)))) // for the lab's programs
	_, err := cluster.BuildRevision(t.Context(), release, bin, flags...)
	must(t, err)
	return bin
}

func isSuccess(fact string) bool { return fact == "exit 0" || fact == "exit 200" }
func isFailure(fact string) bool { return strings.HasPrefix(fact, "exit ") && !isSuccess(fact) }

// recordAnswers leaves out the facts that the recordings of the earlier releases require anyway, and the failure of a step that must succeed
// for one of them.
func recordAnswers(t *testing.T, release, name string, earlier []string, start func(*testing.T) *cluster.Cluster) {
	steps, r := script(t, name, release), recording{}
	for run := range recordRuns {
		if !t.Run(fmt.Sprint(release, "/", name, "/", run), func(t *testing.T) {
			for line, result := range play(t, start(t), steps) {
				if run == 0 {
					r[line] = result.facts
				}
				varying := without(r[line], result.facts)
				if slices.ContainsFunc(varying, func(fact string) bool { return strings.HasPrefix(fact, "exit ") }) {
					t.Errorf("%s: the exit status varies:\n%s", line, result.output)
				}
				r[line] = without(r[line], varying)
			}
		}) {
			t.FailNow()
		}
	}
	for _, e := range earlier {
		for line, facts := range readRecording(t, e, name) {
			required := slices.DeleteFunc(facts, func(fact string) bool {
				return slices.ContainsFunc(knownBreaks, func(b *knownBreak) bool { return b.covers(e, line, fact) })
			})
			if slices.ContainsFunc(required, isSuccess) && slices.ContainsFunc(r[line], isFailure) {
				delete(r, line)
			}
			r[line] = without(r[line], required)
		}
	}
	r.write(t, release, name, steps)
}

// recordStoredData runs a release with lower thresholds, so that a small cluster writes snapshots and every log format.
func recordStoredData(t *testing.T, release string) {
	files := map[string]string{}
	const compact = "agent/coordinator/leadership/compact.go"
	if source, err := exec.Command("git", "show", release+":"+compact).Output(); err == nil { // else the release has no compact format
		files[compact] = strings.Replace(string(source), "compactFrom = 5000", "compactFrom = 1", 1)
	}
	o := cluster.Options{Lab: labtest.StoryLab(t, 3), Bin: releaseBinaries(t, release, labtest.CompactOften(t, files)...), Prepare: prepare}
	c := labtest.Start(t, o)
	for line, result := range play(t, c, script(t, storeScript, release)) {
		if slices.ContainsFunc(result.facts, isFailure) {
			t.Fatalf("%s: %s", line, result.output)
		}
	}
	dir, err := filepath.Abs(filepath.Join("testdata", release))
	must(t, err)
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(shared(c.Lab), "saved"))))
	args := []string{"-czf", filepath.Join(dir, storedData), "--sort=name", "--numeric-owner", "-C", c.Dir()}
	for _, n := range c.Nodes() {
		must(t, n.Pause()) // so that none sees the others fail
	}
	for _, n := range c.Nodes() {
		if found, _ := filepath.Glob(n.Disk("/var/lib/paceline/snapshots/*/state.bin")); len(found) == 0 {
			t.Fatalf("%s has no snapshot", n.Name)
		}
		args = append(args, n.Name+"/etc/paceline", n.Name+"/var/lib/paceline")
	}
	if out, err := exec.Command("tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
