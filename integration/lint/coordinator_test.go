package lint

import (
	"go/ast"
	"go/token"
	"strings"
	"testing"
)

// fieldsMax is how many fields a reader can keep in mind.
const fieldsMax = 25

// The coordinator has no large struct, and leaves the names and encodings of node attributes to package facts.
func TestCoordinatorStructure(t *testing.T) {
	set, structs := token.NewFileSet(), 0
	for _, f := range sources(t, set, false) {
		if !matchesPackage("agent/coordinator/...", f.pkg) {
			continue
		}
		for node := range ast.Preorder(f.ast) {
			switch n := node.(type) {
			case *ast.StructType:
				if structs++; n.Fields.NumFields() > fieldsMax {
					t.Errorf("%s: %d fields; at most %d are allowed", set.Position(n.Pos()), n.Fields.NumFields(), fieldsMax)
				}
			case *ast.BasicLit:
				if strings.HasPrefix(n.Value, `"#`) && n.Value != `"#uname"` {
					t.Errorf("%s: declare %s in agent/cib/facts", set.Position(n.Pos()), n.Value)
				}
			}
		}
	}
	if structs == 0 {
		t.Error("no struct was found")
	}
}
