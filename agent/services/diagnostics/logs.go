package diagnostics

import (
	"context"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources"
	"paceline/resources/agents/job"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
)

const (
	// logReadsMax bounds concurrent reads of logs on a node. Each holds its slot for at least logReadTime, which bounds their rate.
	logReadsMax = 4
	logReadTime = 200 * time.Millisecond
)

// LogRequest asks a node for the end of a resource's log.
type LogRequest struct {
	Resource string            `json:"resource"` // the instance
	Agent    cib.Agent         `json:"agent"`
	Params   map[string]string `json:"params,omitempty"`
	Query    output.Query      `json:"query"`
}

// Logs reads the logs of the resources on one node.
type Logs struct {
	agents  *resources.Registry
	secrets secret.Store
	slots   chan struct{}
}

// NewLogs returns a reader for the logs that these agents know.
func NewLogs(agents *resources.Registry, secrets secret.Store) *Logs {
	return &Logs{agents: agents, secrets: secrets, slots: make(chan struct{}, logReadsMax)}
}

// Read returns the end of a resource's log, without secrets and control characters.
func (l *Logs) Read(ctx context.Context, from Source, r LogRequest) (output.Page, error) {
	what := "read the log of resource " + r.Resource
	req := resources.Request{Agent: resources.Agent(r.Agent), Resource: r.Resource, Params: r.Params, Node: from.Node}
	runner, _ := l.agents.Find(req.Agent) // a missing agent has no log
	reader, ok := runner.(output.Reader)
	if !ok {
		return output.Page{}, noLog(what, req)
	}
	select {
	case l.slots <- struct{}{}:
	case <-ctx.Done():
		return output.Page{}, api.Errorf(api.CodeTimeout, what, "%s is busy with other requests for logs", from.Node).WithHint("try again later")
	}
	var page output.Page
	read, began := make(chan error, 1), time.Now()
	go func() { // it may hang with the log's file system
		var err error
		page, err = reader.Log(ctx, req, r.Query)
		page.Lines = l.masked(page.Lines, req, from)
		read <- err
		time.AfterFunc(logReadTime-time.Since(began), func() { <-l.slots })
	}()
	select {
	case err := <-read:
		return page, err
	case <-ctx.Done():
		return output.Page{}, ctx.Err()
	}
}

func noLog(what string, req resources.Request) error {
	e, id := api.Errorf(api.CodeNotFound, what, "agent %s has no log that paceline can read", req.Agent), cib.ShellWord(cib.BaseID(req.Resource))
	if req.Agent == job.Agent {
		return e.WithHint("`paceline job log %s` prints the output of a run", id)
	}
	return e.WithHint("`paceline explain %s` shows the agent's last output after a failure", id)
}

// masked cleans lines in place. It masks the configuration's secrets, those that were given to resources, and those that the resource's parameters refer to.
func (l *Logs) masked(lines []string, req resources.Request, from Source) []string {
	referenced := from.Given
	for name, value := range req.Params {
		one := req
		one.Params = map[string]string{name: value}
		if full, err := l.secrets.Resolve(one); err == nil { // one that is missing does not affect the others
			referenced = append(referenced, output.Secrets(full)...)
		}
	}
	clean, redact := output.Cleaner(referenced), cib.Redactor(from.Secrets)
	for i, line := range lines {
		lines[i] = string(redact([]byte(clean(line))))
	}
	return lines
}
