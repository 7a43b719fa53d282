package procfs

import (
	"os/exec"
	"strings"
	"testing"
)

// A process that is missed during an exec would survive the stop of its resource.
func TestAMarkIsFoundDuringExec(t *testing.T) {
	const again, entry = `exec env -i "PAD=$PAD" "MARK=$MARK" /bin/sh -c "$0" "$0"`, "MARK=exec"
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", again, again)
	cmd.Env = []string{"PAD=" + strings.Repeat("x", 30000), entry}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	m := mark{entry: entry}
	for i := range 10000 {
		if m.waits = 0; !m.on(Process{PID: cmd.Process.Pid}) {
			t.Fatalf("read %d missed the mark", i)
		}
	}
}
