package watchdog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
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

func TestIPMIWatchdogIsJudgedByItsParameters(t *testing.T) {
	sys, ipmi := t.TempDir(), &unix.WatchdogInfo{Identity: [32]byte{'I', 'P', 'M', 'I'}}
	set := func(name, value string) {
		if err := errors.Join(os.MkdirAll(sys+ipmiParameters, 0o755), os.WriteFile(sys+ipmiParameters+name, []byte(value+"\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for action, usable := range map[string]bool{"reset": true, "power_cycle": true, "none": false} {
		if set("action", action); (checkDriver(sys, ipmi) == nil) != usable {
			t.Errorf("action=%s is misjudged", action)
		}
		if checkDriver(sys, &unix.WatchdogInfo{}) == nil {
			t.Error("another driver without magic close is accepted")
		}
	}
	for value, want := range map[string]bool{"Y": true, "N": false} {
		if set("nowayout", value); unstoppable(sys, 10, 130) != want {
			t.Errorf("nowayout=%s is misjudged", value)
		}
	}
}
