package status

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
)

func TestSuggestedCommandsQuoteNames(t *testing.T) {
	for _, kind := range []string{scheduler.WhyTicket, scheduler.WhyUtilization, scheduler.WhyHealth, scheduler.WhyFencing, scheduler.WhyFailure, scheduler.WhyAsymmetric} {
		commands := remedies(api.Cause{Kind: kind, Resource: "web", Node: "t$(id)", Object: "t$(id)"}, &cib.CIB{})
		if len(commands) == 0 {
			t.Errorf("%s: nothing is suggested", kind)
		}
		for _, command := range commands {
			if strings.Contains(strings.ReplaceAll(command, "'t$(id)'", ""), "$") {
				t.Errorf("%s: %s", kind, command)
			}
		}
	}
}
