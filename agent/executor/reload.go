package executor

import (
	"context"
	"strings"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources"
)

// reloading is what an agent's meta-data says about changed parameters.
type reloading struct {
	operation string // that tells the agent: reload-agent, or reload of API 1.0
	restart   string // in the form of cib.OpRecord.ForceRestart; empty: every change needs a restart
}

// reloading asks the agent of a job, while its operation runs, what can be reloaded. The function that it returns waits for
// the answer for so long: no result is held up by an agent that cannot say what it is.
func (e *Executor) reloading(runner resources.Runner, j *job) func(limit time.Duration) reloading {
	completes := j.awaits != nil || j.action.Operation == resources.Start || j.action.Operation == resources.ReloadAgent
	if j.kind != jobOrdered && !completes || !takesParameters(j.action) {
		return func(time.Duration) reloading { return noReloading }
	}
	var answer reloading
	answered := make(chan struct{})
	ask := sync.OnceFunc(func() {
		e.wg.Go(func() {
			answer = e.askReloading(runner, agentOf(j.action))
			close(answered)
		})
	})
	if j.action.Operation != resources.Monitor { // of a probe it matters only if it finds something, which few do
		ask()
	}
	return func(limit time.Duration) reloading {
		ask()
		select {
		case <-answered:
			return answer
		case <-time.After(limit):
			return noReloading
		}
	}
}

func (e *Executor) askReloading(runner resources.Runner, a resources.Agent) reloading {
	ctx, cancel := context.WithTimeout(e.ctx, metaDataMax)
	defer cancel()
	m, err := resources.Describe(ctx, runner, a)
	if err != nil {
		e.cfg.Logger.Debug("the agent does not report its reloadable parameters; a parameter change restarts the resource", "agent", a.String(), "cause", err)
		return noReloading
	}
	op, restart := m.Reloading()
	if op == "" {
		return noReloading
	}
	// The list is never empty: it says that all other parameters can be reloaded.
	return reloading{operation: op, restart: " " + strings.Join(restart, " ") + " "}
}

// takesParameters says whether a resource goes by an operation's parameters after it: a probe tells of what runs already, and
// so does a migration that leaves the resource where it is.
func takesParameters(a *transition.Action) bool {
	switch a.Operation {
	case resources.Start, resources.Promote, resources.Demote, resources.MigrateTo, resources.MigrateFrom, resources.ReloadAgent:
		return true
	case resources.Monitor:
		return a.IntervalMS == 0
	}
	return false
}

// running says whether an operation that ended so has left the resource active.
func running(code resources.ExitCode) bool {
	switch code {
	case resources.OK, resources.RunningPromoted, resources.Degraded, resources.DegradedPromoted:
		return true
	}
	return false
}

// noteReloading puts into a result what a later change of parameters has to be compared with.
func noteReloading(res *transition.Result, a *transition.Action, x reloading) {
	if x.restart != "" {
		res.ForceRestart, res.RestartDigest = x.restart, cib.RestartDigest(parametersOf(a), x.restart)
	}
}

// noReloading is assumed of an agent that does not say what it can reload.
var noReloading = reloading{operation: resources.ReloadAgent}
