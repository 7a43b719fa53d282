package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"sort"
	"strconv"
	"testing"
)

// core is a package in which time, randomness and the outside world enter only as values. Every file counts, also a new one.
type core struct {
	pkg    string
	shells []string // patterns of the files that are exempt
	only   []string // for a package that is mostly a shell: patterns of its pure files
	reason string
}

var cores = []core{
	{pkg: "agent/coordinator", shells: []string{"runner.go", "stall.go"}, reason: "the simulator and the cluster run the same code"},
	{pkg: "agent/coordinator/lifecycle", reason: "the model checker and the cluster run the same code"},
	{pkg: "agent/coordinator/fencer", reason: "the simulator and the cluster run the same code"},
	{pkg: "agent/cib/facts", reason: "a record means the same to every node"},
	{pkg: "fencing", reason: "a fencing can be replayed step by step"},
	{pkg: "agent/sys/encoding", reason: "the same bytes say the same on every machine"},
	{pkg: "agent/cib", reason: "applying a change gives the same CIB on every node"},
	{pkg: "agent/cib/xpath", reason: "a permission holds for the same elements on every node"},
	{pkg: "agent/cib/cibxml", reason: "a document says the same on every node"},
	{pkg: "agent/scheduler/mirrors", reason: "the handlers of all nodes decide the same"},
	{pkg: "agent/coordinator/jobs", reason: "whoever coordinates decides the same"},
	{pkg: "resources/agents/job/schedule", reason: "a calendar names the same moments on every node"},
	{pkg: "agent/scheduler", reason: "the same CIB and time give the same plan: simulate, explain and the cluster agree"},
	{pkg: "agent/cib/instance", reason: "a history means the same to every node"},
	{pkg: "agent/cib/settings", reason: "a configuration means the same to every node"},
	{pkg: "agent/server/access", reason: "the same rules give the same rights on every node"},
	{pkg: "agent/server/status", reason: "the same state reads the same on every node, and in every test"},
	{pkg: "agent/store/quorum", reason: "a verdict can be tested over every membership"},
	{pkg: "agent/sites/register", reason: "the simulator and the sites run the same code"},
	{pkg: "agent/server/metrics", reason: "the same status gives the same figures"},
	{pkg: "agent/transition", reason: "the simulator and the cluster run the same code"},
	{pkg: "agent/scheduler/outcome", reason: "the simulator and the cluster run the same code"},
	{pkg: "agent/scheduler/verify", reason: "every node holds back the same actions"},
	{pkg: "agent/scheduler/whatif", reason: "the same question has the same answer"},
	{pkg: "resources/cluster/purge", reason: "every cache reads the same in the orders"},
	{pkg: "agent/services/reach", shells: []string{"reach.go"}, reason: "outages can be replayed round by round"},
	{pkg: "agent/services/pair", shells: []string{"pair.go"}, reason: "every order of faults of two nodes can be tried"},
	{pkg: "agent/services/purges", reason: "whoever coordinates gives the same orders"},
	{pkg: "resources/agents/balancer/pool", reason: "every node has the same table of connections"},
	{pkg: "resources/agents/dns/names", reason: "the same state gives the same answers on every node, and in every status"},
	{pkg: "agent/services/overview/summary", reason: "a status and the agents see the same"},
	{pkg: "resources/agents/balancer/admin", reason: "the same state reads the same on every node"},
	{pkg: "resources/agents/dns/admin", shells: []string{"query.go"}, reason: "the same state reads the same on every node"},
	{pkg: "resources/agents/postgres/admin", shells: []string{"reclone.go"}, reason: "the same state reads the same on every node"},
	{pkg: "resources/agents/dlm/lockspace", reason: "the simulation and the cluster run the same code"},
	{pkg: "resources/agents/dlm/plock", reason: "every order of requests and lost messages can be tried"},
	{pkg: "resources/agents/dlm/admin", reason: "the same state reads the same on every node"},
	{pkg: "fencing/manual", reason: "a person's word needs no device"},
	{pkg: "ctl/adopt", shells: []string{"shell_*.go"}, reason: "a model can try every order of crashes and reboots in a hand-over"},
	{pkg: "ctl/booth", reason: "the same text gives the same commands"},
	{pkg: "ctl/keepalived", reason: "the same files give the same configuration"},
	{pkg: "ctl/templates", reason: "the command line and the web UI write the same text"},
	{pkg: "ctl/crm", reason: "the same text gives the same configuration"},
	{pkg: "ctl/crm/ids", reason: "the same text gives the same configuration"},
	{pkg: "ctl/crm/draft", reason: "the same words on the same configuration make the same session"},

	{pkg: "agent/executor", only: []string{"core_*.go"}, reason: "the simulator and the cluster run the same lease"},
	{pkg: "agent/services/alerts", only: []string{"derive.go", "event.go"}, reason: "every node finds the same events"},
	{pkg: "agent/services/alerts", only: []string{"receiver.go"}, reason: "every node knows the same receivers"},
	{pkg: "agent/services/alerts", only: []string{"queue.go"}, reason: "every order of messages between nodes can be tried"},
	{pkg: "agent/network/links", only: []string{"table.go"}, reason: "which link is best is decided without a clock"},
	{pkg: "resources/agents/postgres", only: []string{"record.go", "marks.go"}, reason: "every node reads the same in what is committed"},
	{pkg: "resources/agents/postgres", only: []string{"start_action.go", "eligibility.go"}, reason: "every state of the data can be tried"},
	{pkg: "resources/agents/postgres", only: []string{"history.go"}, reason: "every pair of histories can be tried"},
	{pkg: "resources/agents/postgres", only: []string{"copies.go"}, reason: "every order of losses can be tried"},
	{pkg: "resources/agents/vm", only: []string{"settings.go", "command.go"}, reason: "a machine is the same on every node"},
	{pkg: "resources/agents/dns", only: []string{"zone.go"}, reason: "the same state gives the same answers on every node"},
	{pkg: "resources/agents/dns", only: []string{"packed.go"}, reason: "what is packed before is what is answered otherwise"},
	{pkg: "resources/agents/dns/dnsupdate", only: []string{"plan.go", "message.go"}, reason: "what is replaced in a server can be tried in every order"},
	{pkg: "integration/chaos", only: []string{"plan.go"}, reason: "the same seed draws the same faults"},
	{pkg: "integration/chaos", only: []string{"facts.go"}, reason: "the same journals tell the same facts"},
	{pkg: "integration/lab/cluster", only: []string{"facts.go"}, reason: "the same journals tell the same facts"},
	{pkg: "fencing/sbd", only: []string{"watch.go", "delivery.go"}, reason: "every order of steps can be tried"},
	{pkg: "fencing/sbd", only: []string{"times.go"}, reason: "the arithmetic is the same wherever it is checked"},
	{pkg: "fencing/sbd", only: []string{"format.go"}, reason: "the same bytes mean the same on every node"},
}

// Imports that a core may not have. net/netip and net/url are arithmetic on text, and allowed.
var coreImports = map[string]string{
	"os": "the outside world", "os/exec": "the outside world", "os/signal": "the outside world", "syscall": "the outside world",
	"golang.org/x/sys/unix": "the outside world", "net": "the network", "net/http": "the network", "net/rpc": "the network",
	"math/rand": "a global random source", "crypto/rand": "a global random source", "log": "a global logger", "unsafe": "memory",
	"sync": "goroutines, which a core does not have", "sync/atomic": "goroutines, which a core does not have",
}

// Calls that a core may not make, by package and name.
var coreCalls = map[string][]string{
	"time": {"Now", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Sleep"},
}

// Of math/rand/v2 a core may use what makes or names a source that is handed in.
var randAllowed = []string{"Rand", "Source", "New", "NewPCG", "NewChaCha8", "NewZipf", "PCG", "ChaCha8", "Zipf"}

func TestCoresArePure(t *testing.T) {
	fset := token.NewFileSet()
	files := map[string][]sourceFile{}
	for _, f := range sources(t, fset, false) {
		files[f.pkg] = append(files[f.pkg], f)
	}
	for _, c := range cores {
		if len(files[c.pkg]) == 0 {
			t.Errorf("core %s does not exist: update its row", c.pkg)
		}
		for _, pattern := range slices.Concat(c.shells, c.only) {
			if !slices.ContainsFunc(files[c.pkg], func(f sourceFile) bool { return f.matches(pattern) }) {
				t.Errorf("core %s has no file %s: update its row", c.pkg, pattern)
			}
		}
		for _, f := range files[c.pkg] {
			if slices.ContainsFunc(c.shells, f.matches) || c.only != nil && !slices.ContainsFunc(c.only, f.matches) {
				continue
			}
			for _, wrong := range impurities(fset, f.ast) {
				t.Errorf("%s, but %s is a core: %s", wrong, c.pkg, c.reason)
			}
		}
	}
}

// matches reports whether the file's name fits the pattern. An invalid pattern fits no file, which fails its row.
func (f sourceFile) matches(pattern string) bool {
	ok, _ := path.Match(pattern, path.Base(f.path))
	return ok
}

// impurities lists what a core may not have.
func impurities(fset *token.FileSet, f *ast.File) []string {
	var out []string
	names := map[string]string{} // name in this file -> package
	for _, i := range f.Imports {
		p, err := strconv.Unquote(i.Path.Value)
		if err != nil {
			continue
		}
		if why, bad := coreImports[p]; bad {
			out = append(out, fmt.Sprintf("%s: imports %q (%s)", fset.Position(i.Pos()), p, why))
		}
		name := path.Base(p)
		if p == "math/rand/v2" {
			name = "rand"
		}
		if i.Name != nil {
			name = i.Name.Name
		}
		names[name] = p
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			out = append(out, fmt.Sprintf("%s: starts a goroutine", fset.Position(n.Pos())))
		case *ast.SelectStmt:
			out = append(out, fmt.Sprintf("%s: waits on channels", fset.Position(n.Pos())))
		case *ast.SelectorExpr:
			id, ok := n.X.(*ast.Ident)
			if !ok {
				return true
			}
			p := names[id.Name]
			if slices.Contains(coreCalls[p], n.Sel.Name) {
				out = append(out, fmt.Sprintf("%s: uses %s.%s", fset.Position(n.Pos()), id.Name, n.Sel.Name))
			}
			if p == "math/rand/v2" && !slices.Contains(randAllowed, n.Sel.Name) {
				out = append(out, fmt.Sprintf("%s: uses the global random source: rand.%s", fset.Position(n.Pos()), n.Sel.Name))
			}
		}
		return true
	})
	sort.Strings(out)
	return out
}

func TestImpuritiesAreFound(t *testing.T) {
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "x.go", `package x
import ("os"; "time"; "math/rand/v2"; clock "time")
func f(r *rand.Rand) { go f(nil); _ = time.Now(); _ = clock.NewTimer(0); _ = rand.IntN(3); _ = r.IntN(3); _ = os.Args; _ = time.Second }
`, 0)
	if err != nil {
		t.Fatal(err)
	}
	got := impurities(fset, f)
	if len(got) != 5 {
		t.Errorf("found %q", got)
	}
}
