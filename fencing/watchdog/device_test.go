package watchdog

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDeviceResetsBySysrq(t *testing.T) {
	for name, end := range map[string]func(Timer, string) error{"reset": Timer.Reset, "off": Timer.Off} {
		trigger, err := os.Create(filepath.Join(t.TempDir(), "trigger"))
		if err != nil {
			t.Fatal(err)
		}
		if err := end(&device{sysrq: trigger}, "test"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := trigger.Close(); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(trigger.Name()); err != nil || string(got) != "b" {
			t.Errorf("%s wrote %q, %v", name, got, err)
		}
		if end(&device{}, "test") == nil {
			t.Errorf("%s succeeded without a trigger", name)
		}
	}
}
