package fencing

import (
	"strings"
	"testing"
)

func TestRehearsalComparesIdentities(t *testing.T) {
	req := Request{Target: "b", Action: Reboot, Self: "a", Live: []string{"a", "b"}, Devices: []Device{{ID: "x", Agent: IPMI, Params: map[string]string{"pcmk_host_list": "b"}}}}
	for answer, passes := range map[string]bool{"": true, "no UUID; " + ErrUnidentified.Error(): true, "it controls another machine": false} {
		for _, up := range []bool{true, false} {
			d, _ := rehearse(t, req, up, func(o Order, _ string) string {
				if asked := o.Device.Params[IdentifyParameter] != ""; asked != up {
					t.Errorf("the target is up: %v, and its identity is asked for: %v", up, asked)
				}
				return answer
			})
			if d.OK != passes || !strings.Contains(d.Detail, answer) {
				t.Errorf("%q: %+v", answer, d)
			}
		}
	}
}

func TestADisabledComparisonIsLeftOutOfTheOrder(t *testing.T) {
	d := Device{Agent: IPMI, Params: map[string]string{IdentifyParameter: "false"}}
	if got := Identifying(d).Params; len(got) != 0 || len(d.Params) != 1 {
		t.Errorf("the order has %v, and the device %v", got, d.Params)
	}
}
