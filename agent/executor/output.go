package executor

import (
	"context"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources"
	"paceline/resources/host/output"
)

// outputWait bounds the reading of a service's log after a failure, because recovery waits for the result.
const outputWait = time.Second

// withOutput adds the last lines of the service's log to the result of a failed operation, if its agent has one.
func (e *Executor) withOutput(j *job, res transition.Result, began time.Time) transition.Result {
	code := resources.ExitCode(res.RC)
	good := res.Status == cib.OpDone && (res.RC == res.TargetRC || code == resources.Degraded || code == resources.DegradedPromoted)
	probe := res.Operation == resources.Monitor && res.IntervalMS == 0 && !res.Unasked
	if good || probe || res.Status == cib.OpCancelled || res.Operation == resources.Notify || j.kind == jobAlone || j.kind == jobProbe {
		return res
	}
	runner, _ := e.runnerOf(j.action) // a missing agent has no log
	reader, ok := runner.(output.Reader)
	if !ok {
		return res
	}
	q := output.Query{Lines: cib.OutputLines, Failure: true}
	if res.Operation == resources.Start {
		q.Since = began
	}
	ctx, cancel := context.WithTimeout(j.ctx, outputWait)
	defer cancel()
	req, read := e.request(j), make(chan []string, 1)
	go func() { read <- e.lastLines(ctx, reader, req, q) }() // it may hang with the log's file system
	select {
	case lines := <-read:
		if len(lines) > 0 {
			res.Output = resources.CleanText(strings.Join(lines, "\n"), resources.OutputMax, true)
		}
	case <-ctx.Done():
	}
	return res
}

// lastLines returns the end of a log without secrets; nothing if it cannot be read or masked.
func (e *Executor) lastLines(ctx context.Context, reader output.Reader, req resources.Request, q output.Query) []string {
	req, err := e.cfg.Secrets.Resolve(req)
	if err != nil {
		return nil
	}
	page, err := reader.Log(ctx, req, q)
	if err != nil {
		return nil
	}
	clean := output.Cleaner(e.Given())
	for i, line := range page.Lines {
		page.Lines[i] = clean(line)
	}
	return page.Lines
}
