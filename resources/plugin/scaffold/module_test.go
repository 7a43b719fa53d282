package scaffold

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// An agent can require another module, with or without a vendor directory, even if it has the name of the SDK's module.
func TestAgentWithDependency(t *testing.T) {
	dir := t.TempDir()
	create(t, dir, "paceline")
	put(t, dir, map[string]string{
		"lib/go.mod":        "module example.com/lib\n\ngo 1.22\n",
		"lib/lib.go":        "package lib\n\nconst Port = 1\n",
		"paceline/extra.go": "package main\n\nimport \"example.com/lib\"\n\nvar _ = lib.Port\n",
	})
	shell(t, dir, `cd paceline
go mod edit -replace example.com/lib=../lib
go mod tidy
go build -o agent
go mod vendor
go list -deps`)
}

// The commands of the tutorial convert an agent that the first release created, and it builds with the current SDK.
func TestUpdateOfReleasedAgent(t *testing.T) {
	page, err := os.ReadFile("../../../docs/tutorials/writing-agents.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("testdata/released-main.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, update, _ := strings.Cut(string(page), "## Update the SDK")
	_, update, _ = strings.Cut(update, "```sh\n")
	update, _, _ = strings.Cut(update, "```")
	dir := t.TempDir()
	create(t, dir, "sdk-update")
	put(t, dir, map[string]string{
		"shop/main.go":            string(source),
		"shop/go.mod":             "module shop\n\ngo 1.27\n\nrequire paceline v0.0.0\n",
		"shop/vendor/modules.txt": "# paceline v0.0.0\n## explicit; go 1.27\npaceline/resources/plugin\n",
		"shop/vendor/paceline/resources/plugin/agent.go": "package plugin\n",
	})
	const raNew = `paceline() { [ "$1 $2" = "ra new" ] && mv "../$3" .; }` + "\n"
	if out := shell(t, dir, raNew+update+"go build -o shop\n./shop meta-data"); !strings.Contains(out, `<resource-agent name="shop"`) {
		t.Errorf("the agent printed %s", out)
	}
}

func create(t *testing.T, dir, name string) {
	t.Helper()
	if _, err := New(filepath.Join(dir, name), name, "go"); err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, dir string, texts map[string]string) {
	t.Helper()
	files := map[string][]byte{}
	for name, text := range texts {
		files[name] = []byte(text)
	}
	if _, err := write(dir, files); err != nil {
		t.Fatal(err)
	}
}

// shell runs a script with a go command that has no network.
func shell(t *testing.T, dir, script string) string {
	t.Helper()
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("needs go to build the agent")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-exc", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOPROXY=off", "GOFLAGS=-trimpath", "GOWORK=off")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}
