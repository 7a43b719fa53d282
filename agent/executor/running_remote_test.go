package executor

import (
	"testing"

	"paceline/agent/cib/settings"
	"paceline/agent/transition"
)

func TestOnlyAProbeUsesTheNewAddressOfARemoteNode(t *testing.T) {
	at := func(operation, server string) *transition.Action {
		return &transition.Action{Resource: "far", Agent: settings.RemoteAgent, Operation: operation, Params: map[string]string{"server": server}, Digest: server}
	}
	s := State{Active: []Active{{Resource: "far", Action: at("start", "old")}}}
	if probe := s.asStarted(at("monitor", "new")); probe.Params["server"] != "new" || probe.Digest != "old" {
		t.Errorf("the probe is %+v", probe)
	}
	if stop := s.asStarted(at("stop", "new")); stop.Params["server"] != "old" {
		t.Errorf("the stop is %+v", stop)
	}
}
