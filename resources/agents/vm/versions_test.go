package vm

import (
	"testing"

	"paceline/integration/testrun/suite"
)

// A machine moves to a node with another version of QEMU, and back; one whose hardware the other does not know stays, and says why.
// The suite qemu-versions names the program.
func TestOtherVersion(t *testing.T) {
	other := suite.Input(t, "qemu-versions")
	here, there, _ := pair(t)
	there.r.program = func() (string, error) { return other, nil }
	here.install(false)
	here.run("start", 0, "")
	life := here.lives().life
	here.moveTo("there", 0, "")
	there.run("migrate_from", 0, "")
	there.lives()
	there.moveTo("here", 0, "")
	here.run("migrate_from", 0, "")
	if now := here.lives(); now.life != life {
		t.Error("the guest was booted anew")
	}
	here.run("monitor", 0, "")
	here.end()

	there.run("start", 0, "")
	life = there.lives().life
	if res := there.moveTo("here", 1, "here refuses the VM: QEMU failed to start: unsupported machine type"); !res.Stays {
		t.Errorf("it does not stay: %+v", res)
	}
	if now := there.lives(); now.life != life {
		t.Error("the guest was booted anew")
	}
}
