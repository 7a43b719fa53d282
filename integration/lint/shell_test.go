package lint

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// shells are the places that hand a text to a shell, and whose text it is.
var shells = map[string]string{
	"ctl/command/filter.go":                    "a person's own words, on the command line",
	"ctl/command/patch.go":                     "a person's own words, on the command line",
	"ctl/rehearsal/rehearsal.go":               "a person's own words, on the command line",
	"ctl/rehearsal/postgres_tablespaces.go":    "ours, with the path and the text as arguments",
	"ctl/restore/restore.go":                   "the operator's own command, and ours with paths and settings as arguments",
	"resources/agents/postgres/archive.go":     "the database's archive, restore and switchover commands, as its user",
	"resources/agents/job/attend.go":           "a command that the operator configured to be one: that is what the agent is for",
	"resources/agents/job/settings.go":         "ours: it asks the shell whether it knows a word",
	"resources/agents/health/script/script.go": "a command that the operator configured to be one: that is what the agent is for",
}

// Nothing that comes from a configuration, a network or a file becomes a shell's text: programs are started with lists of arguments.
func TestNoShell(t *testing.T) {
	fset := token.NewFileSet()
	found := map[string]bool{}
	for _, f := range sources(t, fset, false) {
		if strings.HasPrefix(f.path, "integration/") {
			continue
		}
		for _, at := range shellCalls(fset, f.ast) {
			if shells[f.path] == "" {
				t.Errorf("%s hands a text to a shell", at)
			}
			found[f.path] = true
		}
	}
	for path, whose := range shells {
		if !found[path] {
			t.Errorf("%s has no shell any more (%s)", path, whose)
		}
	}
}

// shellCalls finds calls that have a shell's name and "-c" among their arguments, or one list that does.
func shellCalls(fset *token.FileSet, f *ast.File) []string {
	var out []string
	ast.Inspect(f, func(n ast.Node) bool {
		var list []ast.Expr
		switch n := n.(type) {
		case *ast.CallExpr:
			list = n.Args
		case *ast.CompositeLit:
			list = n.Elts
		default:
			return true
		}
		shell, command := false, false
		for _, a := range list {
			if lit, ok := a.(*ast.BasicLit); ok && lit.Kind == token.STRING {
				text, _ := strconv.Unquote(lit.Value)
				shell = shell || slices.Contains([]string{"sh", "bash", "dash", "ash", "zsh"}, filepath.Base(text))
				command = command || strings.HasPrefix(text, "-") && strings.Contains(text, "c")
			}
		}
		if shell && command {
			out = append(out, fset.Position(n.Pos()).String())
		}
		return true
	})
	return out
}
