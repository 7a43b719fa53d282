package main

import (
	"strings"
	"testing"
)

func TestAnUnexpectedSkipFails(t *testing.T) {
	expected, err := readExpectedSkips("../../.ci/expected-skips")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	r := &run{out: &out, closing: []string{"ok  \tpaceline/resources/agents/vm\t1s\n", "ok  \tpaceline/resources/agents/vip\t1s\n"}, skipped: map[string]string{
		"resources/agents/vip TestVLAN": "this kernel has no devices of type vlan",
		"resources/agents/vm TestVLAN":  "needs QEMU", // a listed test, for another reason
	}}
	r.failUnexpectedSkips(expected, "the list")
	r.summary()
	want := "failed:\n  resources/agents/vm TestVLAN (unexpected skip)\n\n0 passed, 1 failed, 1 skipped\n" +
		"ok  \tpaceline/resources/agents/vip\t1s\nFAIL\tpaceline/resources/agents/vm\t1s\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got:\n%s\nwant at the end:\n%s", out.String(), want)
	}
}
