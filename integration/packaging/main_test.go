package packaging

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"paceline/integration/lab"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

var (
	scratch  string     // a directory for what several tests share
	building sync.Mutex // held while something is built in scratch
)

func TestMain(m *testing.M) {
	lab.Main()
	labtest.SetWeights(labtest.Weights{
		"TestClusterFromDeb":            labtest.Busy,
		"TestClusterFromSource":         labtest.Heavy,
		"TestClusterFromRPM":            labtest.Busy,
		"TestClusterOfTwoArchitectures": labtest.Alone,
		"TestRole":                      labtest.Heavy,
		"TestRoleWithRPM":               labtest.Heavy,
	})
	var err error
	if scratch, err = os.MkdirTemp("", "paceline-packaging-"); err != nil {
		panic(err)
	}
	code := m.Run()
	_ = os.RemoveAll(scratch) // it is below the temporary directory
	os.Exit(code)
}

const top = "../.."

// dist returns the output directory of make dist, and skips the test without one.
func dist(t *testing.T) string {
	t.Helper()
	return suite.Input(t, "test-dist")
}

// artifact returns the path of the file with the suffix that the last build wrote to dir.
func artifact(t *testing.T, dir, suffix string) string {
	t.Helper()
	for _, name := range strings.Fields(read(t, filepath.Join(dir, "SHA256SUMS"))) {
		if strings.HasSuffix(name, suffix) {
			return filepath.Join(dir, name)
		}
	}
	t.Fatalf("%s/SHA256SUMS lists no *%s", dir, suffix)
	return ""
}

// The ends of the names of this machine's packages.
var (
	nativeDeb = "_" + runtime.GOARCH + ".deb"
	nativeRPM = map[string]string{"amd64": ".x86_64.rpm", "arm64": ".aarch64.rpm"}[runtime.GOARCH]
)

// nextVersion is newer than any release.
const nextVersion = "9999.0-1-gabcdef0"

// nextRelease returns a directory with a .deb and an .rpm of nextVersion.
func nextRelease(t *testing.T) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir := filepath.Join(scratch, "next")
	if _, err := os.Stat(dir + "/SHA256SUMS"); err != nil {
		run(t, top, "make", "dist", "DIST="+dir, "VERSION="+nextVersion, "ARCHES="+runtime.GOARCH, "FORMATS=deb rpm")
	}
	return dir
}

// program returns the path of one of the module's programs: in PACELINE_BIN, or else built once.
func program(t *testing.T, pkg string) string {
	t.Helper()
	if dir := os.Getenv("PACELINE_BIN"); dir != "" {
		return filepath.Join(dir, filepath.Base(pkg))
	}
	building.Lock()
	defer building.Unlock()
	path := filepath.Join(scratch, filepath.Base(pkg))
	if _, err := os.Stat(path); err != nil {
		run(t, top, "env", "CGO_ENABLED=0", "go", "build", "-o", path, "./"+pkg)
	}
	return path
}

// clone returns a new clone of the repository.
func clone(t *testing.T, parent string) string {
	t.Helper()
	source, err := filepath.Abs(top)
	must(t, err)
	dir := filepath.Join(parent, "paceline")
	run(t, top, "git", "clone", "--quiet", "file://"+source, dir)
	return dir
}

// command prepares a command that does not inherit the variables of the make that runs the tests.
func command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=")
	return cmd
}

func run(t *testing.T, dir string, args ...string) string {
	t.Helper()
	out, err := command(t.Context(), dir, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// need fails a test whose tool is missing: whoever runs make test-dist asks for all of them.
func need(t *testing.T, tool, debianPackage string) {
	t.Helper()
	if _, err := exec.LookPath(tool); err != nil {
		t.Fatalf("needs %s (Debian: apt-get install %s)", tool, debianPackage)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
