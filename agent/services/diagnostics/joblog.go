package diagnostics

import (
	"errors"
	"io/fs"
	"os"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/agents/job"
	"paceline/resources/host/output"
)

// JobLog returns the output of a job's run on this node.
func JobLog(from Source, resource, run string) (string, error) {
	text, err := os.ReadFile(job.Log(from.JobLogs, resource, run))
	if errors.Is(err, fs.ErrNotExist) {
		return "", api.Errorf(api.CodeNotFound, "read the log of "+resource, "%s has no log of that run", from.Node).
			WithHint("a node keeps the output of a job's most recent runs only; `paceline job history %s` lists them", resource)
	}
	if err != nil {
		return "", err
	}
	return string(cib.Redactor(from.Secrets)([]byte(output.Hider(from.Given)(string(text))))), nil
}
