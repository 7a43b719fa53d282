package lint

import (
	"archive/tar"
	"bytes"
	"errors"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// stablePackages keep their import paths and their exported API from release to release.
var stablePackages = []string{
	"resources", "resources/plugin", "resources/native", "resources/conformance", "resources/nstest", "fencing",
	"agent/api", "agent/cib", "agent/invariants", "agent/scheduler", "agent/timeline", "agent/transition",
}

// releases are the commits against which other programs may have been written.
var releases = []struct {
	commit string
	// reshaped lists the packages that the next release changed incompatibly. That release's row guards what it kept of them.
	reshaped []string
	// broken lists the changes that a later release made and that cannot be undone without breaking its users. The upgrade notes name them.
	broken []string
}{
	{"218265a", []string{"agent/api", "agent/cib", "agent/transition"}, nil},
	{"0a3b7da", nil, incomparable},
	{"b3b76c9", nil, incomparable},
	{"78d5bf06", nil, nil},
	{"852a561", nil, nil},
}

// These types have gained the fields During, a function, and PendingRestart, a slice.
var incomparable = []string{"./agent/api.Client: old is comparable, new is not", "./agent/api.DataCopy: old is comparable, new is not"}

// sourceDirectories hold the stable packages and everything that they import.
var sourceDirectories = []string{"agent", "resources", "fencing"}

// releasedSource reads the Go files of a commit from the history.
func releasedSource(t *testing.T, commit string) sourceTree {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("the history has no revision %s (%v): it is a shallow clone", commit, err)
	}
	args := []string{"archive", commit, "--", ":(exclude)*_test.go"}
	for _, dir := range sourceDirectories {
		args = append(args, dir+"/*.go")
	}
	tree := sourceTree{}
	for archive := tar.NewReader(bytes.NewReader(output(t, "git", args...))); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return tree
		}
		must(t, err)
		if header.Typeflag == tar.TypeReg {
			tree[header.Name], err = io.ReadAll(archive)
			must(t, err)
		}
	}
}

// currentSource reads the Go files of the working tree.
func currentSource(t *testing.T) sourceTree {
	t.Helper()
	tree := sourceTree{}
	for _, dir := range sourceDirectories {
		must(t, filepath.WalkDir(filepath.Join(root, dir), func(file string, _ os.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
				tree[strings.TrimPrefix(file, root+"/")], err = os.ReadFile(file)
			}
			return err
		}))
	}
	return tree
}

// incompatibilities lists the changes that can break a program, by apidiff's rules.
func incompatibilities(released, current *apidiff.Module) (out []string) {
	for _, c := range apidiff.ModuleChanges(released, current).Changes {
		if !c.Compatible {
			out = append(out, c.Message)
		}
	}
	return out
}

// A program that compiled against a release still compiles.
func TestReleasedGoAPI(t *testing.T) {
	loader := newAPILoader()
	current := loader.load(t, currentSource(t), stablePackages)
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			packages := slices.DeleteFunc(slices.Clone(stablePackages), func(pkg string) bool { return slices.Contains(r.reshaped, pkg) })
			released, declarations := loader.load(t, releasedSource(t, r.commit), packages), 0
			for _, pkg := range released.Packages {
				declarations += pkg.Scope().Len()
			}
			if declarations < 300 {
				t.Fatalf("only %d declarations were read", declarations)
			}
			for _, finding := range incompatibilities(released, current) {
				if !slices.Contains(r.broken, finding) {
					t.Error(finding)
				}
			}
		})
	}
	t.Run("self-contained", func(t *testing.T) {
		for _, finding := range unstableTypes(current) {
			t.Error(finding)
		}
	})
}

// unstableTypes lists the exported declarations that mention an exported type of another package of the project, which may move.
func unstableTypes(m *apidiff.Module) (out []string) {
	stable := map[string]bool{}
	var exported []types.Object
	for _, pkg := range m.Packages {
		for _, name := range pkg.Scope().Names() {
			o := pkg.Scope().Lookup(name)
			if _, isType := o.(*types.TypeName); !isType || !o.Exported() {
				exported = append(exported, o)
				continue
			}
			stable[types.Unalias(o.Type()).String()], stable[pkg.Path()+"."+name] = true, true
			if s, ok := o.Type().Underlying().(*types.Struct); ok {
				for f := range s.Fields() {
					exported = append(exported, f)
				}
			} else {
				exported = append(exported, types.NewVar(0, pkg, name, o.Type().Underlying()))
			}
			for method := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
				exported = append(exported, method.Obj())
			}
		}
	}
	ours := regexp.MustCompile(`paceline/[\w/]+\.[A-Z]\w*`)
	for _, o := range exported {
		for _, name := range ours.FindAllString(o.Type().String(), -1) {
			if o.Exported() && !stable[name] {
				out = append(out, o.String()+" exposes "+name+", whose package may move")
			}
		}
	}
	return out
}

func TestIncompatibilitiesAreFound(t *testing.T) {
	const released = `type T struct{ A int; b bool }; func (T) M(x int) {}; type I interface{ M(int) }; const C = "c"; func F(T) {}`
	loader := newAPILoader()
	load := func(text, moved string) *apidiff.Module {
		return loader.load(t, sourceTree{"p/p.go": []byte("package p; " + text), "q/q.go": []byte("package q; " + moved)}, []string{"p"})
	}
	for _, c := range []struct {
		old, new string
		breaks   bool
	}{
		{"x int", "renamed int", false},
		{"b bool", "B string", false},
		{"b bool", "b []bool", true},
		{"A int", "A int64", true},
		{"A int", "a int", true},
		{"(T) M", "(*T) M", true},
		{"M(int) }", "M(int); N() }", true},
		{`"c"`, `"d"`, true},
		{"F(T)", "F(T, ...int)", true},
		{"func F(T) {}", "", true},
	} {
		if got := incompatibilities(load(released, ""), load(strings.Replace(released, c.old, c.new, 1), "")); (len(got) > 0) != c.breaks {
			t.Errorf("%q replaced by %q: got %q", c.old, c.new, got)
		}
	}
	aliased := load(`import "paceline/q"; type T = q.U; func F(q.U) {}; func G(q.V) {}`, "type U struct{ A int }; type V int")
	if got := unstableTypes(aliased); len(got) != 1 || !strings.Contains(got[0], "exposes paceline/q.V") {
		t.Errorf("want only the type of another package that has no alias, got %q", got)
	}
}

func TestStablePackagesAreDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/how-to/upgrade.md"))
	must(t, err)
	for _, pkg := range stablePackages {
		if !bytes.Contains(page, []byte("`paceline/"+pkg+"`")) {
			t.Errorf("docs/how-to/upgrade.md does not list paceline/%s", pkg)
		}
	}
}
