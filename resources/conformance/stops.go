package conformance

import (
	"fmt"
	"maps"

	"paceline/resources"
)

// Invalid is a value that few parameters accept, and that is harmless in a shell command.
const Invalid = "%invalid-ß%"

// CheckStops checks that a resource can be demoted and stopped after one of its parameters has changed to value. It tries each parameter for
// which validate-all rejects that value. run runs one operation, and params are valid. If the resource does not start, only the stop of the
// stopped resource is checked.
//
// The verdict is Warn for a fault. It is Skip if the agent refuses to work without a required parameter, or needs a unique one, which
// identifies the service.
func CheckStops(meta *resources.MetaData, params map[string]string, value string, run func(operation string, params map[string]string) resources.Result) []Finding {
	var out []Finding
	_, promotable := meta.Action(resources.Promote)
	for _, p := range meta.Parameters {
		bad := map[string]string{}
		maps.Copy(bad, params)
		bad[p.Name] = value
		if code := run(resources.ValidateAll, bad).Code; code == resources.OK || code == resources.Unimplemented {
			continue
		}
		if code := run(resources.Monitor, bad).Code; code == resources.OK || code == resources.RunningPromoted {
			continue // the agent has fallen back on a default, and found another service
		}
		f := Finding{Check: "stop works with an invalid " + p.Name, Verdict: Pass}
		try := func(operation string, want resources.ExitCode) {
			if f.Verdict == Warn {
				return
			}
			if res := run(operation, bad); res.Code != resources.OK {
				f.Verdict, f.Detail = Warn, fmt.Sprintf("%s exited with %d: %s", operation, res.Code, res.Reason)
				if p.Required {
					f.Verdict = Skip
				}
			} else if code := run(resources.Monitor, params).Code; code != want {
				f.Verdict, f.Detail = Warn, fmt.Sprintf("%s succeeded, but monitor then exited with %d instead of %d", operation, code, want)
			}
		}
		try(resources.Stop, resources.NotRunning)
		if run(resources.Start, params).Code == resources.OK {
			if promotable && run(resources.Promote, params).Code == resources.OK {
				try(resources.Demote, resources.OK)
				run(resources.Demote, params)
			}
			try(resources.Stop, resources.NotRunning)
		}
		run(resources.Stop, params)
		if p.Unique && f.Verdict == Warn {
			f.Verdict = Skip
		}
		out = append(out, f)
	}
	return out
}
