package access

import (
	"encoding/json"
	"regexp"
	"strings"

	"paceline/agent/cib"
)

// jobReason matches the reason of a run in the JSON state of a job.
var jobReason = regexp.MustCompile(`"reason":"(?:[^"\\]|\\.)*"`)

// jobOutput matches the reason of a successful run, which is its last line of output.
var jobOutput = regexp.MustCompile(`("outcome":"done"),` + jobReason.String())

// maskReasons masks hidden values in the free text of a filtered status: agents quote their parameters when they fail. seen is changed.
func maskReasons(full, seen *cib.CIB) {
	var mask *Mask
	clean := func(text *string) {
		if *text == "" {
			return
		}
		if mask == nil { // of the configuration alone, which is far smaller than the status
			readable := &cib.CIB{Configuration: seen.Configuration}
			mask = NewMask(nil, Visible(readable), Values(&cib.CIB{Configuration: full.Configuration}, readable))
		}
		*text = mask.Text(*text)
	}
	for _, node := range seen.Status.Nodes {
		clean(&node.Cause)
		for _, history := range node.Resources {
			for _, op := range history.Ops {
				clean(&op.ExitReason)
				op.SetOutput("") // a service may print anything
			}
		}
	}
	for _, event := range seen.Status.Fencing {
		clean(&event.Detail)
		clean(&event.Cause)
	}
	for _, ticket := range seen.Status.Tickets {
		for i, a := range ticket.Extra {
			ticket.Extra[i].Value = jobReason.ReplaceAllStringFunc(jobOutput.ReplaceAllString(a.Value, "$1"), func(member string) string {
				key, quoted, _ := strings.Cut(member, ":")
				var reason string
				_ = json.Unmarshal([]byte(quoted), &reason) // an unreadable reason is dropped
				clean(&reason)
				return key + ":" + string(encoded(reason))
			})
		}
	}
}
