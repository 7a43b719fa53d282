package supervisor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"paceline/resources"
	"paceline/resources/native"
)

// Timeouts are the timeouts that an agent advises, by operation.
type Timeouts map[string]time.Duration

// MonitorInterval is the key in Timeouts for the interval of the monitor.
const MonitorInterval = "interval"

// Actions returns the usual actions of an agent. own changes their timeouts, and may add migration and reload-agent.
func Actions(own Timeouts) (out []resources.Action) {
	const usual, brief = 20 * time.Second, 5 * time.Second
	for _, a := range []resources.Action{
		{Name: resources.Start, Timeout: usual},
		{Name: resources.Stop, Timeout: usual},
		{Name: resources.Monitor, Timeout: usual, Interval: cmp.Or(own[MonitorInterval], 10*time.Second)},
		{Name: resources.MigrateTo},
		{Name: resources.MigrateFrom},
		{Name: resources.ReloadAgent},
		{Name: resources.ValidateAll, Timeout: brief},
		{Name: resources.MetaDataOp, Timeout: brief},
	} {
		if a.Timeout = cmp.Or(own[a.Name], a.Timeout); a.Timeout > 0 {
			out = append(out, a)
		}
	}
	return out
}

// Operations returns the operations of an agent that has only the mandatory ones.
func Operations(start, stop, monitor native.Operation) map[string]native.Operation {
	return map[string]native.Operation{resources.Start: start, resources.Stop: stop, resources.Monitor: monitor}
}

// Err is the inverse of Result.
func Err(res resources.Result) error {
	if res.Code == resources.OK {
		return nil
	}
	return errors.New(res.Reason)
}

// Result converts the error of an operation, which may be nil.
func Result(err error) resources.Result {
	if err == nil {
		return resources.Result{}
	}
	return Failf("%v", err)
}

// Failf is the result of an operation that has failed for a reason without an exit code of its own.
func Failf(format string, args ...any) resources.Result {
	return resources.Errorf(resources.GenericError, format, args...)
}

// Unavailable is the result of an operation that lacks something on this node, so that another node may run the resource.
func Unavailable(err error) resources.Result {
	return Unavailablef("%v", err)
}

// Unavailablef is Unavailable with a formatted reason.
func Unavailablef(format string, args ...any) resources.Result {
	return resources.Errorf(resources.NotInstalled, format, args...)
}

// Invalid is the result of an operation whose parameters no node can work with.
func Invalid(err error) resources.Result {
	return Invalidf("%v", err)
}

// Invalidf is Invalid with a formatted reason.
func Invalidf(format string, args ...any) resources.Result {
	return resources.Errorf(resources.NotConfigured, format, args...)
}

// PrivilegedResult is Result for an operation that needs root, and tells a lack of privileges from other failures.
func PrivilegedResult(err error) resources.Result {
	if errors.Is(err, os.ErrPermission) {
		return resources.Errorf(resources.InsufficientPriv, "%v", err)
	}
	return Result(err)
}

// Logger returns an agent's logger, or one that discards everything if it has none.
func Logger(configured *slog.Logger) *slog.Logger {
	return cmp.Or(configured, slog.New(slog.DiscardHandler))
}

// Validator returns the validation of an agent that checks its parameters by reading them.
func Validator[S any](read func(resources.Request) (S, resources.Result)) native.Operation {
	return func(_ context.Context, req resources.Request) resources.Result {
		_, res := read(req)
		return res
	}
}

// Nothing is an operation that has nothing to do.
func Nothing(context.Context, resources.Request) resources.Result { return resources.Result{} }

// Builtin returns the name of the agent ocf:paceline:TYPE.
func Builtin(agentType string) resources.Agent {
	return resources.Agent{Class: "ocf", Provider: "paceline", Type: agentType}
}

// Parameter reads a parameter with a parser. The parser's error becomes that of the parameter.
func Parameter[T any](v *resources.Values, name string, parse func(string) (T, error)) T {
	value, err := parse(v.String(name))
	if err != nil {
		v.Failf(name, "%v", err)
	}
	return value
}
