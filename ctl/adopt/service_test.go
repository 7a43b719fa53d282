package adopt

import (
	"strings"
	"testing"
)

func TestService(t *testing.T) {
	s := Service{
		Running: map[string]string{
			"https_proxy": "http://me:hunter2@proxy", "PCMK_debug": "yes", "INVOCATION_ID": "1", "PATH": "/usr/local/sbin:/usr/bin:/bin", "KEY": "a\nb",
		},
		File:    map[string]string{"ADDED_LATER": "1"},
		DropIns: []string{"/etc/late.conf"},
	}
	const want = "own=1\nhttps_proxy='http://me:hunter2@proxy'\n"
	if got := s.AgentsFile("own=1"); got != want || s.AgentsFile(got) != want {
		t.Errorf("got %q and then %q, want %q", got, s.AgentsFile(got), want)
	}
	var f Findings
	f.service(s)
	if len(f.Maps) != 1 || strings.Contains(f.Maps[0], "hunter2") || len(f.Unused) != 4 {
		t.Fatalf("got %+v", f)
	}
	for i, name := range []string{"ADDED_LATER", "KEY", "PCMK_debug", "late.conf"} {
		if !strings.Contains(f.Unused[i], name) {
			t.Errorf("%q does not name %s", f.Unused[i], name)
		}
	}
}
