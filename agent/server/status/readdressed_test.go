package status

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/ctl/crm"
)

func TestNewAddressOfAConnectedNodeNeedsConfirmation(t *testing.T) {
	parse := func(text string) *cib.Configuration {
		c, err := crm.Parse("primitive power stonith:fence_lab\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	const far = "primitive x ocf:pacemaker:remote params server=192.0.2."
	const guest = "primitive x ocf:paceline:vm params disk=/a meta remote-node=in remote-addr=192.0.2."
	there := []Placement{{Resource: "x", Node: "node1", Role: "Started"}}
	for _, c := range []struct {
		old, next string
		active    []Placement
		want      string
	}{
		{far + "17", far + "71", there, "x would be reconnected at 192.0.2.71:3121 instead of 192.0.2.17:3121: if it does not respond there, its resources move"},
		{far + "17", far + "17 port=3112", there, "at 192.0.2.17:3112 instead"},
		{guest + "17", guest + "71", there, "x is restarted"},
		{far + "17", far + "17 port=3121 reconnect_interval=60s", there, ""},
		{far + "71", far + "17", nil, ""},
	} {
		p := Preview{Old: parse(c.old), Next: parse(c.next), Before: Plan{Active: c.active}, After: Plan{Wanted: there}}
		if got := strings.Join(p.Readdressed(), "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.next, got, c.want)
		}
		p.Before.Actions = []api.Action{{Operation: "start", Resource: "x"}}
		if got := p.Readdressed(); len(got) > 0 {
			t.Errorf("%s, while the connection is being started: got %q", c.next, got)
		}
	}
}
