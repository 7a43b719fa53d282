package lint

import (
	"bytes"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// sourceTree holds the Go files of one revision, by path below the project's directory.
type sourceTree map[string][]byte

// apiLoader type-checks the declarations of source trees. Other modules and the standard library come from the compiler's export data.
type apiLoader struct {
	fset    *token.FileSet
	exports map[string]string // export data files, by import path
	foreign types.Importer
}

func newAPILoader() *apiLoader {
	l := &apiLoader{fset: token.NewFileSet(), exports: map[string]string{"unsafe": ""}}
	l.foreign = importer.ForCompiler(l.fset, "gc", func(pkg string) (io.ReadCloser, error) { return os.Open(l.exports[pkg]) })
	return l
}

// parse returns the files of the packages and of all that they import from the tree, and finds the export data of their other imports.
func (l *apiLoader) parse(t *testing.T, tree sourceTree, packages []string) map[string][]*ast.File {
	t.Helper()
	target := build.Default
	target.OpenFile = func(name string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(tree[name])), nil }
	names := slices.Sorted(maps.Keys(tree))
	files, missing := map[string][]*ast.File{}, map[string]bool{}
	for queue := slices.Clone(packages); len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		if files[dir] != nil {
			continue
		}
		for _, name := range names {
			if path.Dir(name) != dir {
				continue
			}
			built, err := target.MatchFile(dir, path.Base(name))
			must(t, err)
			if !built {
				continue
			}
			f, err := parser.ParseFile(l.fset, name, tree[name], parser.SkipObjectResolution)
			must(t, err)
			files[dir] = append(files[dir], f)
			for _, i := range f.Imports {
				if pkg, ours := strings.CutPrefix(strings.Trim(i.Path.Value, `"`), "paceline/"); ours {
					queue = append(queue, pkg)
				} else if _, known := l.exports[pkg]; !known {
					missing[pkg] = true
				}
			}
		}
	}
	if len(missing) > 0 {
		args := slices.AppendSeq([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, maps.Keys(missing))
		for line := range strings.Lines(string(output(t, "go", args...))) {
			pkg, file, _ := strings.Cut(strings.TrimSpace(line), " ")
			l.exports[pkg] = file
		}
	}
	return files
}

// treeImporter type-checks the packages of one tree on demand.
type treeImporter struct {
	*apiLoader
	files   map[string][]*ast.File
	checked map[string]*types.Package
}

func (i *treeImporter) Import(importPath string) (*types.Package, error) {
	dir, ours := strings.CutPrefix(importPath, "paceline/")
	if !ours {
		return i.foreign.Import(importPath)
	}
	var err error
	if i.checked[dir] == nil {
		config := types.Config{Importer: i, IgnoreFuncBodies: true}
		i.checked[dir], err = config.Check(importPath, i.fset, i.files[dir], nil)
	}
	return i.checked[dir], err
}

// load type-checks those of the packages that the tree has.
func (l *apiLoader) load(t *testing.T, tree sourceTree, packages []string) *apidiff.Module {
	t.Helper()
	imports := &treeImporter{l, l.parse(t, tree, packages), map[string]*types.Package{}}
	module := &apidiff.Module{Path: "paceline"}
	for _, dir := range packages {
		if imports.files[dir] != nil {
			pkg, err := imports.Import("paceline/" + dir)
			must(t, err)
			module.Packages = append(module.Packages, pkg)
		}
	}
	return module
}
