package ocftools

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// None of these needs a daemon.
func TestMetadata(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PACELINE_FENCE_PATH", dir)
	agent := "#!/bin/sh\necho '<resource-agent name=\"fence_probe\"><parameters><parameter name=\"plug\" required=\"1\"/><parameter name=\"ip\" required=\"1\"/></parameters></resource-agent>'\n"
	if err := os.WriteFile(filepath.Join(dir, "fence_probe"), []byte(agent), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, k := range []struct {
		line   string
		code   int
		prints string
	}{
		{"crm_resource --show-metadata ocf:paceline:vip", 0, `<resource-agent name="vip"`},
		{"crm_resource --show-metadata systemd:no-such-unit", 0, `<action name="monitor" timeout="100s".*\s*<action name="meta-data"`},
		{"crm_resource --show-metadata stonith:fence_probe", 0, `(?s)"plug" required="0".*"ip" required="1"`},
		{"crm_resource --show-metadata ocf:paceline:none", exitNoSuch, ""},
		{"crm_resource --show-metadata vip", exitUsage, ""},
		{"crm_resource --list-agents ocf:paceline", 0, "\nvip\n"},
		{"pacemaker-schedulerd metadata", 0, `(?s)"fencing-enabled".*"stonith-enabled".*<option value="freeze"/>`},
		{"pacemaker-based metadata", 0, "enable-acl"},
		{"pacemaker-fenced metadata", 0, "pcmk_host_list"},
		{"pacemaker-controld", exitUnsupported, ""},
		{"iso8601 -d 2031-W02-1", 0, "^Date: 2031-01-0"},
		{"iso8601 -d soon", exitInvalidParameter, ""},
		{"crm_resource --list-options other", exitUsage, "invalid --list-options"},
	} {
		if code, out := invoke(t, nil, nil, k.line); code != k.code || !regexp.MustCompile(k.prints).MatchString(out) {
			t.Errorf("%s: exit status %d, want %d and %q:\n%.2000s", k.line, code, k.code, k.prints, out)
		}
	}
}

func TestQuorumAndFencingHistory(t *testing.T) {
	for line, want := range map[string]string{"corosync-quorumtool -s": "Quorate:          Yes\n", "stonith_admin --history *": "0 events found\n"} {
		if code, out := invoke(t, &fake{}, nil, line); code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: exit status %d, want %q:\n%s", line, code, want, out)
		}
	}
}

// A new name on the PATH of agents can change what an existing agent does.
func TestToolsOnThePathOfAgents(t *testing.T) {
	const want = "attrd_updater cibadmin corosync-cmapctl crm-fence-peer.9.sh crm-unfence-peer.9.sh crm_attribute crm_diff crm_failcount crm_master " +
		"crm_mon crm_node crm_resource crm_standby crm_ticket crm_verify crmadmin dlm_tool daemons/pacemakerd"
	if got := strings.Join(AgentNames(), " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
