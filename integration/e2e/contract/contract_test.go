package contract

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

func TestMain(m *testing.M) { labtest.Main(m, labtest.Weights{"TestScriptsOfReleases": labtest.Heavy}) }

var must = labtest.Must

// current stands for the working tree where a release is expected.
const current = ""

// The scripts in testdata. A release's answers are in a file of the same name in its directory.
const (
	sessionScript = "session.txt" // on a new cluster
	storeScript   = "store.txt"   // makes the stored data
	reopenScript  = "reopen.txt"  // on the stored data
)

const storedData = "data.tar.gz"

// The commands and requests that were recorded from each release give the same exit statuses, JSON and columns. Backups are restored
// into the new cluster.
func TestScriptsOfReleases(t *testing.T) {
	c := newCluster(t, cluster.Options{Lab: labtest.StoryLab(t, 3)})
	results := play(t, c, script(t, sessionScript, current))
	used := map[*knownBreak]bool{}
	for _, release := range cluster.Releases {
		compare(t, release, readRecording(t, release, sessionScript), results, used)
	}
	notes, err := os.ReadFile("../../../CHANGELOG.md")
	must(t, err)
	for _, b := range knownBreaks {
		if !used[b] {
			t.Errorf("the known break of %s does not occur: remove it", b.step)
		}
		if !strings.Contains(string(notes), b.note) {
			t.Errorf("CHANGELOG.md lacks the upgrade note %q", b.note)
		}
	}
}

// Three nodes boot from the disks that a release left at a power failure. They have its configuration, history and secrets, and commit.
func TestStoredDataOfReleases(t *testing.T) {
	t.Parallel()
	for _, release := range cluster.Releases {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			c := reopen(t, cluster.Options{Lab: labtest.StoryLab(t, 3), Bin: labtest.Binaries(t)}, release)
			results := play(t, c, script(t, reopenScript, release))
			compare(t, release, readRecording(t, release, reopenScript), results, map[*knownBreak]bool{})
		})
	}
}

func compare(t *testing.T, release string, recorded recording, results map[string]result, used map[*knownBreak]bool) {
	t.Helper()
	if len(recorded) == 0 {
		t.Errorf("nothing is recorded of %s", release)
	}
	for _, line := range slices.Sorted(maps.Keys(recorded)) {
		lost := slices.DeleteFunc(without(recorded[line], withUnnamed(results[line].facts)), func(fact string) bool {
			i := slices.IndexFunc(knownBreaks, func(b *knownBreak) bool { return b.covers(release, line, fact) })
			if i >= 0 {
				used[knownBreaks[i]] = true
			}
			return i >= 0
		})
		if _, played := results[line]; !played {
			t.Errorf("%s\nwas recorded from %s, but is missing in the script", line, release)
		} else if len(lost) > 0 {
			t.Errorf("%s\nno longer answers as in %s:\n\t%s\nit prints:\n%.1500s", line, release, strings.Join(lost, "\n\t"), results[line].output)
		}
	}
}

// A knownBreak is an answer on which the releases disagree, or a wrong result that was corrected.
type knownBreak struct {
	until      string // the last release with the old answer
	step, fact string // regular expressions
	note       string // a part of its entry in CHANGELOG.md
}

func (b *knownBreak) covers(release, line, fact string) bool {
	return slices.Index(cluster.Releases, release) <= slices.Index(cluster.Releases, b.until) &&
		regexp.MustCompile(b.step).MatchString(line) && regexp.MustCompile(b.fact).MatchString(fact)
}

var knownBreaks = []*knownBreak{
	{"0a3b7da", `^columns: paceline resource locate web$`, `4:node1`, "`resource locate` prints the node in column 5"},
	{"0a3b7da", `^paceline -n (-w )?configure`, `^exit 0`, "`-n` before a command that has `--dry-run` is rejected"},
	{"0a3b7da", `^paceline job rehearse .*/var/tmp/staged`, `^exit 0`, "`job rehearse` needs `--writable`"},
	{"0a3b7da", `^printf 'primitive homeless`, `^exit 0`, "`--wait` exits with 0 only when the result is there"},
	{"0a3b7da", `^POST /v1/resources/dbs/stop`, ``, "`node` for a stop if the resource is also active elsewhere"},
	{"0a3b7da", `^metrics: GET`, `^paceline_job_\w+ job$`, "`resource` and `exported_job` instead of `job`"},
}

func shared(l *lab.Lab) string { return filepath.Join(l.Dir(), "shared") }

// prepare gives the nodes the files in testdata and the scripts' agent.
func prepare(l *lab.Lab) error {
	agent, err := os.ReadFile("testdata/stateful.sh")
	if err == nil {
		err = l.PutAgent("stateful", string(agent))
	}
	if err != nil {
		return err
	}
	return os.CopyFS(shared(l), os.DirFS("testdata"))
}

// newCluster has the slowest timing profile, because the answers name the coordinator.
func newCluster(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	o.Prepare, o.Profile = prepare, "wan"
	return labtest.Start(t, o)
}

// reopen boots a cluster from a release's stored data, and waits for its services.
func reopen(t *testing.T, o cluster.Options, release string) *cluster.Cluster {
	t.Helper()
	o.Prepare = func(l *lab.Lab) error {
		if err := exec.Command("tar", "--no-same-owner", "-xzf", filepath.Join("testdata", release, storedData), "-C", l.Dir()).Run(); err != nil {
			return err
		}
		return prepare(l)
	}
	c, err := cluster.Boot(t.Context(), o)
	must(t, err)
	labtest.CleanUp(t, c)
	// The stored status says the same, so the processes must exist too.
	labtest.Await(t, c, "the services to start", func(s *api.Status) bool {
		return labtest.ThreeNodesUp(s) && strings.Contains(labtest.Services(t, c), "sleep")
	})
	return c
}
