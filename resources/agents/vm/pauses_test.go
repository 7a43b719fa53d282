package vm

import (
	"os"
	"testing"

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
	m.run("stop", 0, "")
}

func TestGuestStaysOffOnRequest(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	disk := make([]byte, 1<<20)
	copy(disk, []byte{0xba, 0x04, 0x06, 0xb8, 0x00, 0x20, 0xef, 0xf4}) // ACPI power-off: mov dx,0x604; mov ax,0x2000; out dx,ax; hlt
	disk[510], disk[511] = 0x55, 0xaa
	must(t, os.WriteFile(m.req.Params["disk"], disk, 0o600))
	m.req.Params["on_poweroff"] = "stay"
	hear := m.watch()
	m.run("start", 0, "")
	m.finds(hear, resources.Degraded, "powered itself off")
	m.run("stop", 0, "")
	m.run("monitor", resources.NotRunning, "")
}
