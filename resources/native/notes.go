package native

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"paceline/resources/host/statefile"
)

// Notes records what an agent's starts created, in one file per resource, so that the agent can tell its own objects from foreign ones.
// Notes outlive the daemon and, like those objects, are valid for one boot.
type Notes struct {
	dir string
}

// NewNotes returns the notes of one agent type, in a directory that a reboot empties.
func NewNotes(runDir, kind string) Notes {
	runDir = cmp.Or(runDir, "/run/paceline")
	return Notes{dir: filepath.Join(runDir, kind)}
}

// note is the file format.
type note struct {
	Boot string          `json:"boot"`
	Made json.RawMessage `json:"made"`
}

func (n Notes) file(resource string) string {
	return filepath.Join(n.dir, url.PathEscape(resource)+".json")
}

// Load reads a resource's note into made. It returns false, leaving made alone, if the file is missing, torn or from an earlier boot.
func (n Notes) Load(resource string, made any) bool {
	var x note
	return statefile.Read(n.file(resource), &x) == nil && x.Boot == BootID() && json.Unmarshal(x.Made, made) == nil
}

// Resources lists the resources that have a note, in no particular order.
func (n Notes) Resources() []string {
	files, err := os.ReadDir(n.dir)
	if err != nil {
		return nil
	}
	var out []string
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), ".json"); ok {
			if resource, err := url.PathUnescape(name); err == nil {
				out = append(out, resource)
			}
		}
	}
	return out
}

// Save writes a resource's note.
func (n Notes) Save(resource string, made any) error {
	raw, err := json.Marshal(made)
	if err == nil {
		err = statefile.Create(n.file(resource), 0o600, note{Boot: BootID(), Made: raw})
	}
	if err != nil {
		return fmt.Errorf("save the state of %s: %w", resource, err)
	}
	return nil
}

// Forget removes the note of a resource.
func (n Notes) Forget(resource string) error {
	if err := statefile.Remove(n.file(resource)); err != nil {
		return fmt.Errorf("remove the state of %s: %w", resource, err)
	}
	return nil
}

// BootID returns the kernel's boot ID, or "" if it is unavailable.
func BootID() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b))
}
