package executor

import (
	"maps"
	"slices"
	"sync"

	"paceline/resources"
	"paceline/resources/host/secret"
)

// A secret can become unusable while its resource runs: a file is rewritten with the wrong mode or a wrong value, or a cluster secret is
// removed before the resource has restarted with another. That says nothing about the service. Without the last value, its monitor would
// fail, and a failed stop would get the node fenced.

// lastSecrets holds the secrets that each active resource last worked with.
type lastSecrets struct {
	mu     sync.Mutex
	values map[string]map[string]string // by resource and reference; the inner maps are immutable
}

// recall returns the values that an operation may fall back on. One that activates a resource gets none, and discards them. Nor does a
// fence device: fencing reads its secrets each time, so its monitor must fail without them.
func (l *lastSecrets) recall(req resources.Request) map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if activates(req.Operation) || req.Agent.Class == "stonith" {
		delete(l.values, req.Resource)
	}
	return l.values[req.Resource]
}

// remember records the secrets of a finished operation. asked has the references, and full their values.
func (l *lastSecrets) remember(asked, full resources.Request, out resources.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case asked.Operation == resources.Stop && out.Code == resources.OK:
		delete(l.values, asked.Resource)
	case len(full.Secret) == 0:
	case running(out.Code) && asked.Operation != resources.Notify, l.values[asked.Resource] == nil && asked.Operation != resources.Monitor:
		values := map[string]string{}
		for _, name := range full.Secret {
			values[asked.Params[name]] = full.Params[name]
		}
		if l.values == nil {
			l.values = map[string]map[string]string{}
		}
		l.values[asked.Resource] = values
	}
}

// reveal replaces references by their secrets. If one is unavailable, or a built-in agent rejects it, the values in earlier are used, and
// stale says why. Without those, a monitor, demotion or stop runs with the references, and any other operation is refused.
func (e *Executor) reveal(j *job, runner resources.Runner, req resources.Request, earlier map[string]string) (full resources.Request, refused *resources.Result, stale error) {
	full, stale, err := e.cfg.Secrets.ResolveOrRecall(req, earlier)
	e.noteSecrets(full)
	if agent, builtIn := runner.(resources.Checker); builtIn && err == nil {
		if err = secret.Rejected(agent, req, full); err != nil && hasAll(earlier, req, full) {
			full, stale, err = secret.Recall(req, earlier), err, nil
		}
	}
	full.Earlier = e.Given()       // for what the agent stores itself
	code := resources.NotInstalled // another node may have it
	switch j.noSecret = nil; {
	case err == nil:
		return full, nil, stale
	case deactivates(req.Operation), req.Operation == resources.Monitor && req.Interval == 0:
		e.log.Warn("running an agent without one of its secrets", "res", req.Resource, "op", req.Operation, "cause", err)
		j.noSecret = err
		return req, nil, nil
	case req.Operation == resources.Monitor && req.Agent.Class != "stonith":
		return req, nil, err
	case req.Operation == resources.Monitor:
		code = resources.GenericError
	}
	out := resources.Errorf(code, "%v", err).Trim()
	return req, &out, nil
}

func deactivates(operation string) bool {
	return operation == resources.Stop || operation == resources.Demote
}

// hasAll reports whether a request has secrets, and earlier has a value for each.
func hasAll(earlier map[string]string, asked, full resources.Request) bool {
	return len(full.Secret) > 0 && !slices.ContainsFunc(full.Secret, func(name string) bool { return earlier[asked.Params[name]] == "" })
}

// attempts returns the request to run and, if a secret has changed, another for when that fails. A monitor tries the new value first. A
// demotion or stop begins with the one that is known to work, because a wrong one could use up its timeout.
func attempts(asked, full resources.Request, earlier map[string]string) (first resources.Request, second *resources.Request) {
	if !hasAll(earlier, asked, full) {
		return full, nil
	}
	switch last, next := secret.Recall(asked, earlier), full; {
	case maps.Equal(last.Params, next.Params):
	case asked.Operation == resources.Monitor:
		return next, &last
	case deactivates(asked.Operation):
		return last, &next
	}
	return full, nil
}

// withStaleSecret turns the success of a recurring monitor that ran with a remembered secret, or none, into a warning. stale is the cause,
// or nil.
func withStaleSecret(req resources.Request, out resources.Result, stale error) resources.Result {
	if stale == nil || req.Operation != resources.Monitor || req.Interval == 0 {
		return out
	}
	if !running(out.Code) {
		if len(req.Secret) == 0 { // the agent's own code could stop the resource on all nodes
			out.Code, out.Reason = resources.GenericError, joinReason(stale.Error(), out.Reason)
		}
		return out
	}
	switch out.Code {
	case resources.OK:
		out.Code, out.Reason = resources.Degraded, ""
	case resources.RunningPromoted:
		out.Code, out.Reason = resources.DegradedPromoted, ""
	}
	out.Reason = joinReason(out.Reason, "the next start on this node will fail: "+stale.Error())
	return out
}
