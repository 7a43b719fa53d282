package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/cib"
)

// readers are the functions that read a cluster option by its name, the first argument that is a text.
var readers = []string{"Option", "OptionTrue", "Duration", "flag", "amount", "choice", "score", "get", "number"}

// Each cluster option that is described is read by something, or its description says that it is without effect: an import would call it
// taken, and nobody would miss it before it is needed.
func TestEveryClusterOptionIsReadOrSaysThatItIsWithoutEffect(t *testing.T) {
	read := map[string]bool{}
	for _, f := range sources(t, token.NewFileSet(), false) {
		if !strings.HasPrefix(f.pkg, "agent") ||
			f.pkg == "agent/server/status" || strings.HasPrefix(f.pkg, "agent/api") {
			continue // who decides reads them there; these tell people, or pretend
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			name := ""
			switch fun := call.Fun.(type) {
			case *ast.Ident:
				name = fun.Name
			case *ast.SelectorExpr:
				name = fun.Sel.Name
			}
			if !slices.Contains(readers, name) {
				return true
			}
			for _, arg := range call.Args {
				if lit, ok := arg.(*ast.BasicLit); ok && lit.Kind == token.STRING {
					option, _ := strconv.Unquote(lit.Value)
					read[cib.CanonicalOption(option)] = true
					break
				}
			}
			return true
		})
	}
	for _, o := range cib.ClusterOptions() {
		if _, idle := o.Idle(); idle == read[o.Name] {
			t.Errorf("%s: it is read: %v, and its description is %q", o.Name, read[o.Name], o.Text)
		}
	}
}
