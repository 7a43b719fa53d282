package lint

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// avoidedWord is a wording that the manual and the program do not use, because administrators know the thing by another term.
type avoidedWord struct {
	pattern string // matched as whole words, ignoring case
	use     string
	example string
	// ordinary matches the phrases in which the word has its everyday meaning, and ordinaryIn the paths where it always has.
	ordinary, ordinaryIn string
}

var avoidedWords = []avoidedWord{
	{pattern: `figures`, use: "metrics", example: "read this node's figures", ordinary: `(measured|these|the following) figures`},
	{pattern: `the (cluster's )?page`, use: "the web UI", example: "the page in a browser", ordinary: `the page (cache|size)`, ordinaryIn: `cache|purge|edge|^agent/store/pages`},
	{pattern: `hears?|heard|unheard|hearing|silent`, use: "reachable, unreachable, missed heartbeats", example: "node2 is not heard"},
	{pattern: `(is|are|was|were|be|been|being|not|last) told|tells? (people|somebody|nobody)`, use: "notify, report, print", example: "nobody is told", ordinary: `told apart`},
	{pattern: `mend(s|ed|ing)?`, use: "fix", example: "the command that mends it"},
	{pattern: `anew`, use: "restart, reload, again", example: "it starts anew"},
	{pattern: `by (itself|themselves)`, use: "automatically", example: "it rejoins by itself"},
	{pattern: `a person('s)?`, use: "an operator", example: "it waits for a person"},
	{pattern: `(%[qsv]|") is no`, use: "invalid X", example: "%q is no address", ordinary: `is no (longer|more|less)`},
	{pattern: `what (ran|lives|hangs)`, use: "resources, active instances, dependents", example: "what ran on the node"},
	{pattern: `hangs? on`, use: "depends on", example: "nothing hangs on the ticket"},
	{pattern: `for good|for ever`, use: "permanently", example: "it is lost for good"},
	{pattern: `in good order`, use: "gracefully, cleanly", example: "it left in good order"},
	{pattern: `cut[- ]off|cut links?`, use: "partitioned, isolated", example: "a cut-off node"},
	{pattern: `ends? itself`, use: "self-fences", example: "the node ends itself"},
	{pattern: `management (board|controller)s?|power switch(es)?`, use: "BMC, PDU", example: "its management board", ordinary: `baseboard management controllers?`},
	{pattern: `authority|authorities`, use: "certificate authority, CA", example: "the cluster's authority", ordinary: `certificate authorit(y|ies)|authority section`,
		ordinaryIn: `^agent/server/access/mask\.go$`}, // a list of JSON keys
	{pattern: `rehearsals?|rehearsed`, use: "fence test, restore test", example: "the last rehearsal failed", ordinary: `rehearsal/`},
	{pattern: `promise[sd]?`, use: "guarantee", example: "a broken promise"},
	{pattern: `(takes?|taken|took) (it )?back`, use: "undo, cancel", example: "take back the last commit"},
	{pattern: `folders?`, use: "directory", example: "the data folder"},
	{pattern: `processors?`, use: "CPU", example: "short of processor time", ordinary: `word processors?`},
	{pattern: `blanks|a blank`, use: "space", example: "separated by blanks", ordinary: `a blank (line|disk)`},
	{pattern: `time-outs?`, use: "timeout", example: "the operation's time-out"},
	{pattern: `virtual address(es)?`, use: "virtual IP", example: "the virtual address moves"},
	{pattern: `burns?|burnt`, use: "site outage, permanent loss", example: "a burnt site"},
	{pattern: `takeover of two`, use: "two-node mode", example: "the takeover of two"},
	{pattern: `rooms?`, use: "package, space, capacity", example: "no room is left", ordinary: `server rooms?`,
		ordinaryIn: `^resources/cluster/copy\.go$`}, // NoRoom is stored, and compared between releases
	{pattern: `story|stories`, use: "integration test", example: "a story in the lab"},
	{pattern: `truth journals?`, use: "operation log", example: "the truth journal"},
}

// identifier matches names that are not prose and cannot change: single words in backticks, link targets, flags, problem codes,
// attribute names and CSS classes.
var identifier = regexp.MustCompile("`[^` ]+`|\\]\\([^)]*\\)|--[a-z-]+|\\b[a-z]+-(silent|room|anew)\\b|class=\"[^\"]*\"")

// wordChecker finds the avoided words in a text.
type wordChecker []struct {
	avoidedWord
	word, allowed, allowedIn *regexp.Regexp
}

func newWordChecker() wordChecker {
	checker := make(wordChecker, len(avoidedWords))
	for i, w := range avoidedWords {
		checker[i].avoidedWord = w
		checker[i].word = regexp.MustCompile(`(^|\W)(` + w.pattern + `)\b`)
		if w.ordinary != "" {
			checker[i].allowed = regexp.MustCompile(w.ordinary)
		}
		if w.ordinaryIn != "" {
			checker[i].allowedIn = regexp.MustCompile(w.ordinaryIn)
		}
	}
	return checker
}

// findings describes each avoided word in a text of the file at path.
func (c wordChecker) findings(path, text string) []string {
	text = strings.ToLower(strings.Join(strings.Fields(identifier.ReplaceAllString(text, "X")), " "))
	var out []string
	for _, w := range c {
		if !w.word.MatchString(text) || w.allowedIn != nil && w.allowedIn.MatchString(path) {
			continue
		}
		rest := text
		if w.allowed != nil {
			rest = w.allowed.ReplaceAllString(text, "X")
		}
		for _, at := range w.word.FindAllStringSubmatchIndex(rest, -1) {
			context := rest[max(0, at[4]-40):min(len(rest), at[5]+40)]
			out = append(out, strconv.Quote(rest[at[4]:at[5]])+" in "+strconv.Quote(context)+": write "+w.use)
		}
	}
	return out
}

func TestWordListFindsItsExamples(t *testing.T) {
	checker := newWordChecker()
	for _, w := range avoidedWords {
		if got := checker.findings("README.md", w.example); len(got) != 1 || !strings.HasSuffix(got[0], w.use) {
			t.Errorf("%q: got %q, want one finding that suggests %q", w.example, got, w.use)
		}
	}
	for _, text := range []string{"the certificate\nauthority", "run `paceline job rehearse`", "the code `node-silent`", "%s is no longer active", "the history"} {
		if got := checker.findings("README.md", text); len(got) > 0 {
			t.Errorf("%q is ordinary, but got %q", text, got)
		}
	}
}

// The README, the release notes, the manual with its generated references, and the installed man page and alert rules use the field's terms.
func TestWordListInDocuments(t *testing.T) {
	checker := newWordChecker()
	files := 0
	for _, top := range []string{"README.md", "CHANGELOG.md", "docs", "agent/pacelined/install", "ctl/dashboard"} {
		must(t, filepath.WalkDir(filepath.Join(root, top), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".md", ".8", ".yml", ".json", ".html"}, filepath.Ext(path)) {
				return err
			}
			files++
			text, err := os.ReadFile(path)
			name := strings.TrimPrefix(path, root+"/")
			for _, finding := range checker.findings(name, string(text)) {
				t.Errorf("%s: %s", name, finding)
			}
			return err
		}))
	}
	if files < 50 {
		t.Errorf("only %d files were checked", files)
	}
}

// The messages of the shipped programs use the field's terms. A literal without a space is a key or a name, and is not checked.
func TestWordListInMessages(t *testing.T) {
	checker := newWordChecker()
	fset := token.NewFileSet()
	literals := 0
	for _, f := range sources(t, fset, false) {
		if !shipped(f.pkg) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			text, ok := constantText(n)
			if ok && strings.Contains(text, " ") {
				literals++
				for _, finding := range checker.findings(f.path, text) {
					t.Errorf("%s:%d: %s", f.path, fset.Position(n.Pos()).Line, finding)
				}
			}
			return !ok
		})
	}
	if literals < 3000 {
		t.Errorf("only %d literals were checked", literals)
	}
}

// shipped is false for packages that only tests and benchmarks use.
func shipped(pkg string) bool {
	return !strings.HasSuffix(pkg, "test") && !strings.HasPrefix(pkg, "integration")
}

// constantText returns the value of a string literal, or of a sum of string literals.
func constantText(n ast.Node) (string, bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, n.Kind == token.STRING && err == nil
	case *ast.BinaryExpr:
		left, ok := constantText(n.X)
		right, ok2 := constantText(n.Y)
		return left + right, n.Op == token.ADD && ok && ok2
	}
	return "", false
}
