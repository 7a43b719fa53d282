package lint

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/integration/testrun/suite"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	must(t, err)
	return string(text)
}

// testVariables are the variables that tests may read, beside the product's and those that begin with PACELINE_TEST_, with
// which a test starts its own binary in another role. What enables or lengthens a test is a suite.
var testVariables = map[string]string{
	"PACELINE_BIN":         "binaries that are built already",
	"PACELINE_KEEP":        "keeps a test's files",
	"PACELINE_SHOTS":       "where to save screenshots",
	"PACELINE_CONFORMANCE": "the recorded cases of Pacemaker",
	"PACELINE_LAB_CRASH":   "starts a test's binary in another role",
}

func TestNoTestHasAVariableOfItsOwn(t *testing.T) {
	variable := regexp.MustCompile(`^"(PACELINE_[A-Z0-9_]+)"$`)
	inTests, elsewhere := map[string]string{}, map[string]bool{}
	for _, f := range sources(t, token.NewFileSet(), true) {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && f.pkg != "integration/lint" {
				switch m := variable.FindStringSubmatch(literal.Value); {
				case m == nil:
				case strings.HasSuffix(f.path, "_test.go"):
					inTests[m[1]] = f.path
				default:
					elsewhere[m[1]] = true
				}
			}
			return true
		})
	}
	if inTests["PACELINE_CONFORMANCE"] == "" {
		t.Error("found no test that reads PACELINE_CONFORMANCE: this test looks in the wrong place")
	}
	for name, path := range inTests {
		if !elsewhere[name] && testVariables[name] == "" && !strings.HasPrefix(name, "PACELINE_TEST_") {
			t.Errorf("%s reads %s: use a flag, or a suite in integration/testrun/suite", path, name)
		}
	}
}

// A test that waits for a suite is run by make nightly: the suite is nightly, and includes the test's package.
func TestNightlyCoversEveryGate(t *testing.T) {
	gate, gates := regexp.MustCompile(`suite\.(?:Need|Input|Count|Is)\((?:t, )?"([a-z-]+)"`), 0
	for _, f := range sources(t, token.NewFileSet(), true) {
		for _, m := range gate.FindAllStringSubmatch(readFile(t, f.path), -1) {
			gates++
			s, ok := suite.Find(m[1])
			included := slices.ContainsFunc(strings.Fields(s.Tests), func(word string) bool { return matchesPackage(strings.TrimPrefix(word, "./"), f.pkg) })
			if !ok || !included || !s.Nightly && s.Name != "picture" {
				t.Errorf("%s waits for the suite %s, which make nightly does not run for that package", f.path, m[1])
			}
		}
	}
	if gates < 15 {
		t.Errorf("found only %d gates: this test looks in the wrong place", gates)
	}
}

// go test passes if -run selects nothing, so a suite would silently lose a test that is renamed or moved.
func TestSuitesSelectTests(t *testing.T) {
	selection, declaration := regexp.MustCompile(`-run '([^']+)'`), regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	for _, s := range suite.All {
		m := selection.FindStringSubmatch(s.Tests)
		if m == nil {
			continue
		}
		for _, word := range strings.Fields(s.Tests) {
			dir, isPackage := strings.CutPrefix(word, "./")
			if isPackage && !slices.ContainsFunc(declaration.FindAllStringSubmatch(goText(t, dir, "_test.go"), -1), func(test []string) bool {
				return regexp.MustCompile(m[1]).MatchString(test[1])
			}) {
				t.Errorf("the suite %s selects no test of %s", s.Name, dir)
			}
		}
	}
}

// A test that is renamed or moved would silently lose its weight.
func TestWeightsNameTests(t *testing.T) {
	weights := regexp.MustCompile(`"(Test\w+)": +labtest\.`)
	e2e, err := os.ReadDir(filepath.Join(root, "integration/e2e"))
	must(t, err)
	dirs := []string{"integration/packaging"}
	for _, d := range e2e {
		dirs = append(dirs, "integration/e2e/"+d.Name())
	}
	for _, dir := range dirs {
		text := goText(t, dir, "_test.go")
		for _, m := range weights.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(text, "\nfunc "+m[1]+"(") {
				t.Errorf("%s has a weight for %s, but no such test", dir, m[1])
			}
		}
	}
}
