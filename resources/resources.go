// Package resources is the contract of resource agents: operations, results, meta-data, OCF exit codes, and the registry
// in which a daemon keeps the kinds it has. It follows the Open Cluster Framework's resource agent API 1.1
// (https://github.com/ClusterLabs/OCF-spec), so that every OCF executable fits behind it.
//
// Guarantees to callers: Run returns when the operation has ended or its context has; it leaves no process of its own
// behind in either case. Guarantees wanted of implementations: start and stop are idempotent, monitor changes nothing,
// stop of something that is not there succeeds.
//
// The package imports nothing of paceline: it is what outsiders build against.
package resources

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// ExitCode is an OCF exit code.
type ExitCode int

// The OCF exit codes.
const (
	OK               ExitCode = 0
	GenericError     ExitCode = 1
	InvalidArgument  ExitCode = 2 // "args": a parameter makes no sense on this node
	Unimplemented    ExitCode = 3
	InsufficientPriv ExitCode = 4
	NotInstalled     ExitCode = 5
	NotConfigured    ExitCode = 6 // a parameter makes no sense on any node
	NotRunning       ExitCode = 7 // stopped cleanly
	RunningPromoted  ExitCode = 8
	FailedPromoted   ExitCode = 9
	Degraded         ExitCode = 190
	DegradedPromoted ExitCode = 191
	Unknown          ExitCode = 193 // no result yet
)

// Defined says whether OCF gives the code a meaning.
func (c ExitCode) Defined() bool {
	return c >= OK && c <= FailedPromoted || c == Degraded || c == DegradedPromoted
}

// String returns the code's name in words.
func (c ExitCode) String() string {
	return cmp.Or(exitNames[c], fmt.Sprintf("exit code %d", c))
}

var exitNames = map[ExitCode]string{
	OK: "ok", GenericError: "error", InvalidArgument: "invalid parameter", Unimplemented: "unimplemented", InsufficientPriv: "insufficient privileges",
	NotInstalled: "not installed", NotConfigured: "not configured", NotRunning: "not running", RunningPromoted: "promoted",
	FailedPromoted: "promoted (failed)", Degraded: "degraded", DegradedPromoted: "promoted (degraded)", Unknown: "unknown",
}

// Names of operations.
const (
	Start       = "start"
	Stop        = "stop"
	Monitor     = "monitor"
	Promote     = "promote"
	Demote      = "demote"
	Notify      = "notify"
	MigrateTo   = "migrate_to"
	MigrateFrom = "migrate_from"
	ValidateAll = "validate-all"
	MetaDataOp  = "meta-data" // the type MetaData is what it answers
	Reload      = "reload"
	ReloadAgent = "reload-agent"
)

// Agent names an agent: class:provider:type. Provider is empty for classes that have none.
type Agent struct{ Class, Provider, Type string }

// String returns the name as people write it.
func (a Agent) String() string {
	if a.Provider == "" {
		return a.Class + ":" + a.Type
	}
	return a.Class + ":" + a.Provider + ":" + a.Type
}

// Request is one operation to run.
type Request struct {
	Agent     Agent
	Resource  string            // instance name, for example "ip" or "ip:1"
	Operation string            // one of the names above
	Interval  time.Duration     // of a recurring monitor; 0 for a probe or a one-off
	Timeout   time.Duration     // the budget the context was made with; agents may divide it
	Params    map[string]string // OCF_RESKEY_*
	Meta      map[string]string // CRM_meta_* values, without the prefix
	Node      string            // name of the node it runs on
	Secret    []string          // parameters whose values must not be seen: not in results, logs or command lines
	// Earlier has the secrets of earlier operations on this node, which a service may print too.
	Earlier []string `json:"-"`
	// Revision is that of the cluster state for which the coordinator ordered the operation; 0 if none did. Only built-in agents get it.
	Revision uint64
}

// IsSecret says whether a parameter's value must not be seen.
func (r *Request) IsSecret(parameter string) bool { return slices.Contains(r.Secret, parameter) }

// Result is how an operation ended.
type Result struct {
	Code     ExitCode
	Reason   string // one line for people: why it is not OK (OCF exit reason)
	Output   string // tail of what was printed, at most OutputMax bytes
	TimedOut bool   // the budget ran out; Code is then GenericError and Reason says what it was doing
	Stays    bool   // of a migrate_to that failed: the resource runs here as before, and nowhere else
}

// Errorf makes a Result of a code and a reason.
func Errorf(code ExitCode, format string, args ...any) Result {
	return Result{Code: code, Reason: fmt.Sprintf(format, args...)}
}

// Runner runs operations of one class of agents, or of one native agent. Run may be called concurrently for different
// resources, never for the same one.
type Runner interface {
	Run(ctx context.Context, req Request) Result
	// MetaData returns the agent's OCF meta-data as XML.
	MetaData(ctx context.Context, agent Agent) ([]byte, error)
}

// Watcher is implemented by runners that see failures as they happen. Watch calls changed whenever the resource may have
// changed (spurious calls are fine: the caller runs a monitor), until ctx ends. changed must not block.
type Watcher interface {
	Watch(ctx context.Context, req Request, changed func(why string)) error
}

// Work is one run of a job, at a moment that the cluster's coordinator chose.
type Work struct {
	Key string    // tells it from every other run that the cluster ever gave to a node
	Due time.Time // the moment that it is for; zero: a person asked for it
}

// Worked is how a run ended. NotRunning says that the resource was stopped, and the run with it; Unknown, that it goes on.
type Worked struct {
	Result
	Began, Ended time.Time // zero: it never did
}

// Worker is implemented by runners whose resources are jobs: while one is started on a node, runs of it may begin there.
//
// Work carries a run out and returns how it ended. With the key of the newest run it begins nothing, also in a later daemon: it waits for the
// end of that one. If ctx ends before, the run goes on. Work may be called while Run is.
type Worker interface {
	Work(ctx context.Context, req Request, w Work) Worked
}

// Lister is implemented by runners that can name the agents they have.
type Lister interface {
	Agents(ctx context.Context) ([]Agent, error)
}

// Rival is something else on a machine that starts what the cluster runs, and would make it run twice.
type Rival struct {
	What string // one line for people
	Mend string // the command, or the change, that ends it
}

// RivalFinder is implemented by runners that know who else starts a resource of an agent on this machine; nil: nobody.
type RivalFinder interface {
	Rival(ctx context.Context, agent Agent) (*Rival, error)
}

// Keeper is implemented by runners that leave marks on the machine for what the cluster has. Keep is told all agents of the runner's class
// that the configuration names, from time to time and after changes, and takes away the marks of others.
type Keeper interface {
	Keep(ctx context.Context, agents []Agent) error
}

// Describer is implemented by runners that have their meta-data parsed.
type Describer interface {
	Describe(ctx context.Context, agent Agent) (*MetaData, error)
}

// Describe returns an agent's parsed meta-data.
func Describe(ctx context.Context, r Runner, a Agent) (*MetaData, error) {
	if d, ok := r.(Describer); ok {
		return d.Describe(ctx, a)
	}
	b, err := r.MetaData(ctx, a)
	if err != nil {
		return nil, err
	}
	return ParseMetaData(b)
}

// Registry finds the Runner of an agent. The zero value is empty. It is filled before use and not changed afterwards.
type Registry struct {
	exact map[Agent]Runner
	class map[string]Runner
}

// Register makes r the runner of exactly that agent.
func (g *Registry) Register(a Agent, r Runner) {
	if g.exact == nil {
		g.exact = map[Agent]Runner{}
	}
	g.exact[a] = r
}

// RegisterClass makes r the runner of every agent of the class that has no runner of its own.
func (g *Registry) RegisterClass(class string, r Runner) {
	if g.class == nil {
		g.class = map[string]Runner{}
	}
	g.class[class] = r
}

// Find returns the runner of an agent, or an error that says what is known.
func (g *Registry) Find(a Agent) (Runner, error) {
	if r, ok := g.exact[a]; ok {
		return r, nil
	}
	if r, ok := g.class[a.Class]; ok {
		return r, nil
	}
	return nil, fmt.Errorf("unsupported agent class %q; the supported classes are %v", a.Class, g.Classes())
}

// Agents lists all agents that the registered runners can name, sorted by name, and the errors of those that could not.
func (g *Registry) Agents(ctx context.Context) ([]Agent, error) {
	out := slices.Collect(maps.Keys(g.exact))
	var errs []error
	for _, c := range g.Classes() {
		if l, ok := g.class[c].(Lister); ok {
			as, err := l.Agents(ctx)
			out, errs = append(out, as...), append(errs, err)
		}
	}
	slices.SortFunc(out, func(a, b Agent) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(out), errors.Join(errs...)
}

// Classes lists the classes that have a runner, sorted.
func (g *Registry) Classes() []string {
	seen := map[string]bool{}
	for c := range g.class {
		seen[c] = true
	}
	for a := range g.exact {
		seen[a.Class] = true
	}
	return slices.Sorted(maps.Keys(seen))
}
