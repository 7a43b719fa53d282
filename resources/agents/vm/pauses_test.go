package vm

import (
	"os"
	"testing"
	"time"

	"paceline/resources"
)

func TestIOErrorsAreRetriedForABoundedTime(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.req.Params["io_timeout"] = "1s"
	m.req.Params["options"] = `-device virtio-blk-pci,drive=bad,bootindex=0,rerror=stop -blockdev ` +
		`driver=blkdebug,node-name=bad,image.driver=null-co,image.size=1048576,inject-error.0.event=none,inject-error.0.errno=5`
	hear := m.watch()
	m.run("start", 0, "")
	m.finds(hear, resources.Degraded, "is retried")
	hear("was resumed")
	m.finds(hear, resources.GenericError, "returns I/O errors")
	hear("was resumed") // as long as no recovery stops it
	m.run("stop", 0, "")
}

// powerOff is an ACPI power-off: mov dx,0x604; mov ax,0x2000; out dx,ax; hlt.
var powerOff = []byte{0xba, 0x04, 0x06, 0xb8, 0x00, 0x20, 0xef, 0xf4}

func TestGuestStaysOffOnRequest(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	disk := make([]byte, 1<<20)
	copy(disk, powerOff)
	disk[510], disk[511] = 0x55, 0xaa
	must(t, os.WriteFile(m.req.Params["disk"], disk, 0o600))
	m.req.Params["on_poweroff"] = "stay"
	hear := m.watch()
	m.run("start", 0, "")
	m.finds(hear, resources.Degraded, "powered itself off")
	m.run("stop", 0, "")
	m.run("monitor", resources.NotRunning, "")
}

func TestPoweroffOfAGuestIsNamed(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	disk := make([]byte, 1<<20)
	copy(disk, []byte{0xba, 0xfd, 0x03, 0xec, 0xa8, 0x01, 0x74, 0xfb}) // wait for serial input: mov dx,0x3fd; in al,dx; test al,1; jz back
	copy(disk[8:], powerOff)
	disk[510], disk[511] = 0x55, 0xaa
	must(t, os.WriteFile(m.req.Params["disk"], disk, 0o600))
	hear := m.watch()
	m.run("start", 0, "")
	hear("events may have been missed")
	for m.r.TypeOnConsole(t.Context(), "shopdb", []byte("x")) == nil { // the firmware may discard input
		time.Sleep(50 * time.Millisecond)
	}
	hear("has powered off")
	for m.r.health(t.Context(), m.req).Code != resources.NotRunning {
		time.Sleep(time.Millisecond)
	}
	m.run("monitor", resources.NotRunning, "powered itself off")
	m.run("stop", 0, "")
	if res := m.run("monitor", resources.NotRunning, ""); res.Reason != "" {
		t.Errorf("after a stop: %s", res.Reason)
	}
}
