// Package scaffold makes the first version of a new resource agent: one that works, for its author to change.
//
// Guarantee: what it makes builds without a network and passes the conformance check; nothing that exists is overwritten. An agent in
// Go contains a copy of the SDK as a local module, so it needs neither paceline's source nor a module proxy, and can require other modules.
package scaffold

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"paceline/resources"
)

//go:embed template
var templates embed.FS

// Languages in which agents can be made.
var Languages = []string{"go", "sh"}

// goVersion is the language version of the kit, for go.mod.
const goVersion = "1.27"

// The SDK is the module sdkModule. Its path cannot be downloaded, so the agent's go.mod replaces it with the directory sdkDir.
const (
	sdkModule = "paceline"
	sdkDir    = "paceline-sdk"
)

var names = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]{0,62}$`)

// New makes the folder dir (for "go") or the file dir/name (for "sh"), and returns the files made, relative to dir.
func New(dir, name, language string) ([]string, error) {
	if !names.MatchString(name) {
		return nil, fmt.Errorf("invalid agent name %q: use up to 63 letters, digits, - and _, starting with a letter", name)
	}
	data := struct{ Name, Type string }{name, typeName(name)}
	files := map[string][]byte{}
	switch language {
	case "go":
		var err error
		if files, err = sdk(); err != nil {
			return nil, err
		}
		module := name
		if module == sdkModule {
			module += "-agent"
		}
		files["go.mod"] = fmt.Appendf(nil, "module %s\n\ngo %s\n\nrequire %s v0.0.0\n\nreplace %[3]s => ./%s\n", module, goVersion, sdkModule, sdkDir)
		if files["main.go"], err = expand("template/main.go.tmpl", data); err != nil {
			return nil, err
		}
	case "sh":
		text, err := expand("template/agent.sh.tmpl", data)
		if err != nil {
			return nil, err
		}
		files[name] = text
	default:
		return nil, fmt.Errorf("unsupported language %q: use one of %s", language, strings.Join(Languages, ", "))
	}
	return write(dir, files)
}

func expand(path string, data any) ([]byte, error) {
	t, err := template.ParseFS(templates, path)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, data)
	return b.Bytes(), err
}

// typeName makes a Go type's name of an agent's: my-shop is MyShop.
func typeName(name string) string {
	var out string
	for _, w := range strings.FieldsFunc(name, func(c rune) bool { return c == '-' || c == '_' }) {
		out += strings.ToUpper(w[:1]) + w[1:]
	}
	return out
}

// sdk returns the files of the SDK's module, by their path in the agent's directory.
func sdk() (map[string][]byte, error) {
	out := map[string][]byte{sdkDir + "/go.mod": fmt.Appendf(nil, "module %s\n\ngo %s\n", sdkModule, goVersion)}
	err := fs.WalkDir(resources.Source, ".", func(path string, d fs.DirEntry, err error) error {
		// The source of the source would want its files again.
		if err != nil || d.IsDir() || strings.HasSuffix(path, "_test.go") || path == "source.go" {
			return err
		}
		out[sdkDir+"/resources/"+path], err = fs.ReadFile(resources.Source, path)
		return err
	})
	return out, err
}

// write makes the files, none of which may be there.
func write(dir string, files map[string][]byte) ([]string, error) {
	made := slices.Sorted(maps.Keys(files))
	for _, path := range made {
		if _, err := os.Lstat(filepath.Join(dir, path)); !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s already exists", filepath.Join(dir, path))
		}
	}
	for _, path := range made {
		full := filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
			return nil, err
		}
		mode := fs.FileMode(0o644)
		if bytes.HasPrefix(files[path], []byte("#!")) {
			mode = 0o755
		}
		f, err := os.OpenFile(full, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if err != nil {
			return nil, err
		}
		_, err = f.Write(files[path])
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
	}
	return made, nil
}
