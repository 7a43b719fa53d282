package lint

import (
	"fmt"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layers are the directories of agent, from top to bottom. Each imports only those below it. Tests may import anything.
var layers = []string{
	"pacelined",
	"daemon",
	"server",
	"sites",
	"services",
	"api",
	"coordinator",
	"invariants",
	"executor",
	"scheduler",
	"timeline",
	"transition",
	"store",
	"cib",
	"network",
	"sys",
}

// importRule restricts the imports of packages beyond the order of the layers. Every rule that matches a package applies.
// Each field lists patterns, separated by spaces: a package, in which * stands for one name, or "DIR/..." for a package and all below it.
type importRule struct {
	from, except string
	only         string // if set, nothing else of paceline may be imported
	never        string // if set, these may not be imported, except those in but
	but          string
	reason       string
}

var importRules = []importRule{
	{from: "agent/... ctl/...", never: "integration/...", reason: "test code is not shipped"},
	{from: "ctl/...", never: "ctl/ocftools", reason: "the tools link the agents, so only the daemon's binary has them"},
	{from: "agent/...", except: "agent/pacelined", never: "ctl/...", reason: "only main links the daemon with the command line"},
	{
		from: "agent/... ctl/...", never: "resources/agents/...", but: "resources/agents/job/... resources/agents/remote/...",
		reason: "a native agent reaches the daemon and the command line through resources/builtin; only jobs and remote nodes are part of the core",
	},

	{
		from: "resources/...", except: "resources/agents/... resources/builtin/... resources/extension", only: "resources/...",
		reason: "third parties build agents without the rest of paceline",
	},
	{
		from: "resources/agents/... resources/builtin/... resources/extension", only: "resources/... agent/api agent/cib agent/cib/settings agent/scheduler agent/sys/...",
		reason: "an extension knows the API's types and the configuration, and nothing of the daemon or the command line",
	},
	{
		from: "resources/agents/...", except: "resources/agents/*/admin", never: "agent/...", but: "agent/api agent/sys/lists",
		reason: "a running agent sees the cluster only through cluster.Host",
	},
	{
		from: "resources/extension resources/builtin/extensions ctl/...", except: "ctl/ocftools", never: "resources/builtin",
		reason: "the command line links the extensions, but not the agents with their kernel and database code",
	},
	{
		from:   "resources/native resources/plugin resources/host/bounded resources/host/statefile",
		only:   "resources resources/native resources/host/bounded resources/host/statefile",
		reason: "`ra new` copies only the packages in resources.Source",
	},
	{from: "resources", never: "resources/...", reason: "the contract depends on no implementation"},
	{from: "fencing/...", only: "fencing/...", reason: "third parties build fence drivers without the rest of paceline"},
	{from: "fencing", never: "fencing/...", reason: "the contract depends on no implementation"},

	{from: "agent/sys/...", only: "agent/sys/...", reason: "these utilities know nothing of clusters"},
	{from: "agent/cib", only: "agent/cib/xpath agent/sys/encoding agent/sys/lists", reason: "every layer uses the data model, so it depends on almost nothing"},
	{from: "agent/cib/...", only: "agent/cib/... agent/sys/encoding agent/sys/lists fencing resources/host/diskaccess", reason: "the meaning of a configuration depends on nothing else"},
	{from: "resources/host/diskaccess", never: "resources/...", reason: "the meaning of a configuration depends on it"},
	{from: "agent/store/quorum agent/sites/register", only: "agent/cib", reason: "a model or a simulation can try every case of the protocol"},
	{from: "agent/scheduler/verify", only: "agent/transition resources", reason: "the verifier shares no code with the planner"},
	{from: "agent/transition agent/timeline", only: "agent/cib agent/transition", reason: "executing or recording a graph does not depend on how it was planned"},
	{
		from: "agent/scheduler/...", only: "agent/scheduler/... agent/cib agent/cib/facts agent/cib/instance agent/cib/settings agent/sys/lists agent/transition resources resources/host/diskaccess fencing",
		reason: "a plan is a function of the CIB and the time, never of the store or the network",
	},
	{
		from: "agent/executor", never: "agent/scheduler/... agent/store/... agent/network/...",
		reason: "an executor carries out orders, also on a node that has no log and no cluster",
	},
	{from: "agent/coordinator/lifecycle", only: "agent/cib/... agent/network/membership", reason: "the verdict on a node can be read in one place"},
	{from: "agent/invariants", only: "agent/cib agent/cib/settings resources", reason: "the rules judge facts, independently of the code that they check"},
	{
		from: "agent/coordinator agent/coordinator/jobs agent/coordinator/fencer", never: "agent/executor agent/store agent/network/peer agent/coordinator/leadership",
		reason: "the control loop decides; the simulator replaces everything through which it acts",
	},
	{
		from: "agent/api", only: "agent/cib agent/invariants agent/scheduler agent/timeline agent/network/peer resources resources/host/clock",
		reason: "a client needs no server and no store",
	},
	{
		from: "agent/server/...", never: "agent/store agent/executor agent/coordinator agent/coordinator/leadership",
		reason: "the server acts only through server.Cluster, so that tests can serve a cluster in memory",
	},
	{
		from: "agent/services/selffencing agent/services/stonith", never: "agent/store agent/coordinator/... agent/network/membership",
		reason: "fencing works without a quorum",
	},
	{from: "agent/sites/bulletin", never: "agent/sites agent/sites/register", reason: "no ticket depends on a bulletin"},

	{
		from: "ctl/...", except: "ctl/ocftools", never: "agent/...",
		but:    "agent/api agent/cib/... agent/scheduler/... agent/transition agent/timeline agent/sys/... agent/server/metrics agent/sites/register",
		reason: "the command line reaches a cluster only through the API client",
	},
	{
		from: "ctl/ocftools", never: "agent/...",
		but:    "agent/api agent/cib/... agent/scheduler/... agent/transition agent/sys/... agent/server/status agent/services/stonith",
		reason: "the tools reach a cluster only through the API client; without one, they summarize a CIB file and describe the local agents",
	},
	{from: "ctl/crm/...", only: "ctl/crm/... agent/cib agent/cib/cibxml agent/sys/encoding", reason: "the language is a function of its text"},
	{
		from: "ctl/render ctl/dashboard", never: "agent/... ctl/command", but: "agent/api agent/timeline agent/sys/...",
		reason: "output shows what the API answers, and computes no state of its own",
	},
	{from: "ctl/shell ctl/rehearsal ctl/restore", never: "agent/api ctl/command", reason: "these work without a cluster"},
}

// matchesPackage reports whether one of the patterns, separated by spaces, matches pkg.
func matchesPackage(patterns, pkg string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		dir, below := strings.CutSuffix(pattern, "/...")
		same, _ := path.Match(dir, pkg) // an invalid pattern matches nothing, which fails its rule
		return same || below && strings.HasPrefix(pkg, dir+"/")
	})
}

// layerOf returns the index of a package's layer, or -1.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(dir string) bool { return matchesPackage("agent/"+dir+"/...", pkg) })
}

// importViolation says why from may not import target. It is empty if the import is allowed.
func importViolation(from, target string) string {
	if own, other := layerOf(from), layerOf(target); other >= 0 && other < own {
		return fmt.Sprintf("agent/%s is a higher layer than agent/%s", layers[other], layers[own])
	}
	for _, r := range importRules {
		if !matchesPackage(r.from, from) || matchesPackage(r.except, from) {
			continue
		}
		if r.only != "" && !matchesPackage(r.only, target) || matchesPackage(r.never, target) && !matchesPackage(r.but, target) {
			return r.reason
		}
	}
	return ""
}

func TestLayers(t *testing.T) {
	var packages []string
	for _, f := range sources(t, token.NewFileSet(), false) {
		packages = append(packages, f.pkg)
		for _, i := range f.ast.Imports {
			if target, ours := strings.CutPrefix(strings.Trim(i.Path.Value, `"`), "paceline/"); ours {
				if why := importViolation(f.pkg, target); why != "" {
					t.Errorf("%s may not import %s: %s", f.path, target, why)
				}
			}
		}
	}
	for _, r := range importRules {
		for _, pattern := range strings.Fields(strings.Join([]string{r.from, r.except, r.only, r.never, r.but}, " ")) {
			if !slices.ContainsFunc(packages, func(pkg string) bool { return matchesPackage(pattern, pkg) }) {
				t.Errorf("no package matches %s: update the rule %q", pattern, r.reason)
			}
		}
	}
}

func TestImportViolationsAreFound(t *testing.T) {
	for _, c := range []struct {
		from, to string
		allowed  bool
	}{
		{"agent/cib", "agent/transition", false},
		{"agent/scheduler", "agent/transition", true},
		{"agent/scheduler", "agent/store", false},
		{"agent/transition", "agent/scheduler", false},
		{"agent/store", "agent/coordinator", false},
		{"agent/network/membership/memnet", "agent/network/membership", true},
		{"agent/daemon", "integration/simulation", false},
		{"agent/daemon", "ctl/ocftools", false},
		{"agent/daemon", "resources/agents/vip", false},
		{"agent/daemon", "resources/agents/remote/guest", true},
		{"agent/pacelined", "agent/daemon", true},
		{"agent/pacelined", "ctl/command", true},
		{"resources/agents/vip", "resources", true},
		{"resources/agents/vip", "agent/cib", false},
		{"resources", "resources/agents/vip", false},
		{"ctl/command", "agent/api", true},
		{"ctl/command", "agent/store", false},
		{"ctl/command", "agent/coordinator", false},
		{"ctl/command", "agent/server", false},
		{"ctl/command", "agent/server/status", false},
		{"ctl/ocftools", "agent/server", false},
	} {
		if why := importViolation(c.from, c.to); (why == "") != c.allowed {
			t.Errorf("%s imports %s: want allowed = %v, got %q", c.from, c.to, c.allowed, why)
		}
	}
}

// listDirectory returns the subdirectories and the files of a directory of the project, sorted.
func listDirectory(t *testing.T, dir string) (dirs, files []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(root, dir))
	must(t, err)
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, e.Name())
		} else {
			files = append(files, e.Name())
		}
	}
	return dirs, files
}

// directoriesMax is how many subdirectories a reader can take in at a glance.
const directoriesMax = 16

func TestLayout(t *testing.T) {
	for _, top := range []string{"agent", "ctl", "resources", "integration"} {
		if dirs, _ := listDirectory(t, top); len(dirs) > directoriesMax {
			t.Errorf("%s has %d directories, at most %d are allowed: put the new package below an existing one", top, len(dirs), directoriesMax)
		}
	}
	dirs, files := listDirectory(t, "agent")
	if !slices.Equal(dirs, slices.Sorted(slices.Values(layers))) {
		t.Errorf("the directories of agent are %v, but the layers are %v", dirs, layers)
	}
	for _, name := range files {
		if filepath.Ext(name) == ".go" {
			t.Errorf("agent/%s belongs in one of the layers", name)
		}
	}
}

// diagramLine matches a directory in the diagram: at the top level, or indented below one.
var diagramLine = regexp.MustCompile(`(?m)^(  )?([a-z0-9]+)/`)

// The diagram that opens the architecture page lists every directory, and those of agent in the order of the layers.
func TestArchitectureDiagram(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/contributing/architecture.md"))
	must(t, err)
	opening, _, _ := strings.Cut(string(page), "\n## ")
	drawn := map[string][]string{}
	top := ""
	for _, m := range diagramLine.FindAllStringSubmatch(opening, -1) {
		if m[1] == "" {
			top = m[2]
		} else {
			drawn[top] = append(drawn[top], m[2])
		}
	}
	if !slices.Equal(drawn["agent"], layers) {
		t.Errorf("the diagram shows the layers %v, want %v", drawn["agent"], layers)
	}
	for _, top := range []string{"ctl", "resources", "fencing", "integration"} {
		dirs, _ := listDirectory(t, top)
		dirs = slices.DeleteFunc(dirs, func(name string) bool { return name == "testdata" })
		if got := slices.Sorted(slices.Values(drawn[top])); !slices.Equal(got, dirs) {
			t.Errorf("the diagram shows %v in %s, but it has %v", got, top, dirs)
		}
	}
}

// The command line links every admin package. Of its agent, such a package may import only pure packages.
func TestAdminPackagesLinkNoAgent(t *testing.T) {
	checked := 0
	for _, f := range sources(t, token.NewFileSet(), false) {
		if !matchesPackage("resources/agents/...", f.pkg) || !strings.HasSuffix(f.pkg, "/admin") {
			continue
		}
		checked++
		for _, i := range f.ast.Imports {
			target := strings.TrimPrefix(strings.Trim(i.Path.Value, `"`), "paceline/")
			pure := slices.ContainsFunc(cores, func(c core) bool { return c.pkg == target && c.only == nil })
			if matchesPackage("resources/agents/...", target) && !pure {
				t.Errorf("%s imports %s, which is not a pure package", f.path, target)
			}
		}
	}
	if checked == 0 {
		t.Error("no admin package was found")
	}
}
