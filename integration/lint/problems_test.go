package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/resources/builtin/extensions"
)

// problemName is the form of a name; beside a severity there may also be a text.
var problemName = regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)

// problemNames finds the names that a file gives to problems: beside a severity, in a composite literal of a problem, and where kinds of
// problems are declared.
func problemNames(f *ast.File) []string {
	var out []string
	add := func(e ast.Expr) {
		if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			if name, err := strconv.Unquote(lit.Value); err == nil && problemName.MatchString(name) {
				out = append(out, name)
			}
		}
	}
	severity := func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident:
			return e.Name == "severity"
		case *ast.SelectorExpr:
			return strings.HasPrefix(e.Sel.Name, "Severity")
		}
		return false
	}
	typeName := func(e ast.Expr) string {
		switch e := e.(type) {
		case *ast.Ident:
			return e.Name
		case *ast.SelectorExpr:
			return e.Sel.Name
		}
		return ""
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr: // add("name", severity, ...) and add(check, severity, "name", ...)
			for i := range len(n.Args) - 1 {
				if severity(n.Args[i]) {
					add(n.Args[i+1])
				} else if i == 0 && severity(n.Args[i+1]) {
					add(n.Args[i])
				}
			}
		case *ast.CompositeLit:
			if t := typeName(n.Type); n.Type != nil && t != "Problem" && t != "unfenceable" {
				return true
			}
			problem := n.Type != nil || slices.ContainsFunc(n.Elts, func(e ast.Expr) bool {
				kv, ok := e.(*ast.KeyValueExpr)
				return ok && severity(kv.Value)
			})
			for _, e := range n.Elts {
				if kv, ok := e.(*ast.KeyValueExpr); ok && problem && strings.EqualFold(typeName(kv.Key), "name") {
					add(kv.Value)
				}
			}
		case *ast.AssignStmt: // of a problem that has a name already
			if s, ok := n.Lhs[0].(*ast.SelectorExpr); ok && len(n.Rhs) == 1 && s.Sel.Name == "name" {
				add(n.Rhs[0])
			}
		case *ast.GenDecl:
			if n.Tok == token.CONST && strings.HasPrefix(n.Doc.Text(), "Kinds of problems") {
				for _, s := range n.Specs {
					for _, v := range s.(*ast.ValueSpec).Values {
						add(v)
					}
				}
			}
		}
		return true
	})
	return out
}

// Alerts hang on the names of problems: each name that a daemon uses is in the table that says what it means, and no other.
func TestEveryProblemHasAMeaning(t *testing.T) {
	used := map[string]bool{api.ProblemRival: false, api.ProblemParameter: false, api.ProblemOtherManager: false, api.ProblemTicketStop: false, api.ProblemDRBDHandler: true} // name: only the doctor uses it
	for _, f := range sources(t, token.NewFileSet(), false) {
		if !strings.HasPrefix(f.pkg, "agent") && !strings.HasPrefix(f.pkg, "resources/agents/") && f.pkg != "ctl/ocftools" && f.pkg != "resources/extension" || f.path == "agent/api/problems.go" {
			continue
		}
		if strings.HasSuffix(f.path, "/admin/verify.go") { // the command line finds these, not a daemon
			continue
		}
		doctor := strings.HasSuffix(f.path, "/admin/doctor.go") || strings.HasPrefix(f.path, "agent/server/status/doctor") || f.path == "agent/server/status/fenceable.go" ||
			f.pkg == "agent/services/hostcheck"
		for _, name := range problemNames(f.ast) {
			only, known := used[name]
			used[name] = doctor && (only || !known)
		}
	}
	last := ""
	for _, k := range problemKinds() {
		doctor, known := used[k.Name]
		switch {
		case !known:
			t.Errorf("nothing finds a problem %q", k.Name)
		case doctor != k.Doctor:
			t.Errorf("%s: only the doctor finds it: %v, and the table says %v", k.Name, doctor, k.Doctor)
		case k.Name <= last:
			t.Errorf("%s stands after %s", k.Name, last)
		case !strings.HasSuffix(k.Text, ".") || strings.Count(k.Text, ". ") > 0:
			t.Errorf("%s: %q is not one sentence", k.Name, k.Text)
		}
		last = k.Name
		delete(used, k.Name)
	}
	for name := range used {
		t.Errorf("problem %q is in neither api.ProblemKinds nor an extension", name)
	}
}

// problemKinds returns api.ProblemKinds with those of the extensions.
func problemKinds() []api.ProblemKind {
	kinds := slices.Clone(api.ProblemKinds)
	for _, x := range extensions.All {
		for _, k := range x.ProblemKinds {
			i, _ := slices.BinarySearchFunc(kinds, k.Name, func(k api.ProblemKind, name string) int { return strings.Compare(k.Name, name) })
			kinds = slices.Insert(kinds, i, k)
		}
	}
	return kinds
}
