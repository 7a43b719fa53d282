// Package builtin names the agents that paceline brings along, in one table: for the daemon's registry, and for the daemon's
// binary when it is called as an OCF agent by the agent's name.
//
// Guarantee: an agent behaves the same in process and as an executable, but for what needs a process that stays (events,
// announcements that are repeated later).
package builtin

import (
	"cmp"
	"log/slog"
	"slices"

	"paceline/resources"
	"paceline/resources/agents/balancer"
	"paceline/resources/agents/balancer/member"
	"paceline/resources/agents/cache"
	"paceline/resources/agents/dlm"
	"paceline/resources/agents/dlm/controller"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/agents/dns"
	"paceline/resources/agents/dns/dnsupdate"
	"paceline/resources/agents/file"
	"paceline/resources/agents/filelease"
	"paceline/resources/agents/health"
	"paceline/resources/agents/health/check"
	"paceline/resources/agents/health/ping"
	"paceline/resources/agents/hook"
	"paceline/resources/agents/job"
	"paceline/resources/agents/mount"
	"paceline/resources/agents/postgres"
	"paceline/resources/agents/process"
	"paceline/resources/agents/remote"
	"paceline/resources/agents/remote/guest"
	"paceline/resources/agents/vip"
	"paceline/resources/agents/vm"
	"paceline/resources/cluster"
	"paceline/resources/cluster/attribute"
	"paceline/resources/extension"
	"paceline/resources/host/output"
	"paceline/resources/host/supervisor"
	"paceline/resources/ocf"
	"paceline/resources/systemd"
)

// Config says where agents keep their state.
type Config struct {
	StateDir string       // emptied by a reboot; empty: /run/paceline
	OCFRoot  string       // empty: /usr/lib/ocf
	Tools    string       // folder of the tools that OCF agents call (crm_attribute and the like); empty: none
	Socket   string       // of the daemon, for these tools; empty: the usual one
	Cgroup   string       // folder for the cgroups of OCF agents' operations, and of commands under our own supervision; empty: they have none of their own
	Host     cluster.Host // nil: agents that need the cluster cannot be started
	JobLogs  string       // folder for the output of scheduled jobs; empty: it is kept until the next boot
	Output   output.Store // keeps the output of ocf:paceline:process; empty: it is discarded
	TraceDir string       // where the output of OCF agents is kept whose resource has trace_ra; empty: nowhere
	Logger   *slog.Logger // nil: none

	// ClusterName returns the cluster's name on a remote node, which has no Host.
	ClusterName func() string
	// Guests is what machines and containers get that are guest nodes; without it they cannot be started.
	Guests guest.Provisioner

	oneShot bool             // the process ends with the operation
	tracked *attribute.Local // connects trackers and hooks

	// Variables returns the operator's environment variables for OCF agents and init scripts; it may be nil.
	Variables func() map[string]string
}

func (c Config) cluster() cluster.Config {
	return cluster.Config{RunDir: c.StateDir, Host: c.Host, Logger: c.Logger}
}

// native is the table of agents in process.
var native = []struct {
	agent resources.Agent
	make  func(Config) resources.Runner
}{
	{process.Agent, func(c Config) resources.Runner {
		return process.New(process.Config{RunDir: c.StateDir, Output: c.Output, Cgroup: c.Cgroup, Logger: c.Logger})
	}},
	{balancer.Agent, func(c Config) resources.Runner { return balancer.New(c.cluster()) }},
	{cache.Agent, func(c Config) resources.Runner { return cache.New(c.cluster()) }},
	{check.Agent, func(c Config) resources.Runner { return check.New(c.attribute()) }},
	{health.Disk, func(c Config) resources.Runner { return health.NewDisk(c.attribute()) }},
	{dlm.Agent, func(c Config) resources.Runner { return dlm.New(c.cluster()) }},
	{dns.Agent, func(c Config) resources.Runner { return dns.New(c.cluster()) }},
	{dnsupdate.Agent, func(c Config) resources.Runner { return dnsupdate.New(c.cluster()) }},
	{file.Agent, func(c Config) resources.Runner { return file.New(c.StateDir) }},
	{filelease.Agent, func(c Config) resources.Runner { return filelease.New(filelease.Config{RunDir: c.StateDir}) }},
	{hook.Agent, func(c Config) resources.Runner {
		return hook.New(hook.Config{RunDir: c.StateDir, Tracked: c.tracked, OneShot: c.oneShot, Logger: c.Logger})
	}},
	{job.Agent, func(c Config) resources.Runner {
		return job.New(job.Config{RunDir: c.StateDir, LogDir: c.JobLogs, Cgroup: c.Cgroup, Logger: c.Logger})
	}},
	{health.Load, func(c Config) resources.Runner { return health.NewLoad(c.attribute()) }},
	{member.Agent, func(c Config) resources.Runner { return member.New(c.cluster()) }},
	{mount.Agent, func(c Config) resources.Runner { return mount.New(mount.Config{RunDir: c.StateDir, Logger: c.Logger}) }},
	{ping.Agent, func(c Config) resources.Runner { return ping.New(c.attribute()) }},
	{postgres.Agent, func(c Config) resources.Runner {
		return postgres.New(postgres.Config{RunDir: c.StateDir, Cgroup: c.Cgroup, Host: c.Host, Logger: c.Logger})
	}},
	{vip.Agent, func(c Config) resources.Runner {
		return vip.New(vip.Config{RunDir: c.StateDir, Logger: c.Logger, OneShot: c.oneShot})
	}},
	{vm.Agent, func(c Config) resources.Runner {
		config := vm.Config{RunDir: c.StateDir, Cgroup: c.Cgroup, Cluster: c.ClusterName, Remote: c.ClusterName != nil, Guests: c.Guests, Logger: c.Logger}
		if c.Host != nil {
			config.Cluster, config.Dial = c.Host.ClusterName, c.Host.Dial
		}
		return vm.New(config)
	}},
}

func (c Config) attribute() attribute.Config {
	return attribute.Config{StateDir: c.StateDir, Host: c.Host, Tools: c.Tools, Socket: c.Socket, Logger: c.Logger, Local: c.tracked, OneShot: c.oneShot}
}

func (c Config) withDefaults() Config {
	c.tracked = &attribute.Local{}
	c.StateDir = cmp.Or(c.StateDir, "/run/paceline")
	c.Logger = supervisor.Logger(c.Logger)
	return c
}

// Registry returns a registry with all agents: those of paceline in process, and the classes ocf, systemd, lsb and service.
func Registry(c Config) *resources.Registry {
	c = c.withDefaults()
	g := &resources.Registry{}
	for _, n := range native {
		runner := n.make(c)
		if g.Register(n.agent, runner); n.agent == dlm.Agent {
			g.Register(dlm.Controld, runner) // before the script of that name, which needs Corosync
		}
	}
	g.Register(remote.Agent, remote.New(remote.Config{RunDir: c.StateDir})) // before the script of that name; members have one that connects
	agents := ocf.Config{Root: c.OCFRoot, RunDir: c.StateDir, Tools: c.Tools, Socket: c.Socket, Cgroup: c.Cgroup, Trace: c.TraceDir, Variables: c.Variables, Logger: c.Logger}
	units := systemd.New(systemd.Config{Logger: c.Logger})
	init := ocf.NewScripts("", agents)
	g.RegisterClass("ocf", guest.Containers{Runner: ocf.New(agents), Provisioner: c.Guests, RunDir: c.StateDir})
	g.RegisterClass("systemd", units)
	g.RegisterClass("lsb", init)
	g.RegisterClass("service", ocf.Services{Units: units, Scripts: init})
	return g
}

// Runners returns the runners of built-in agents that implement T, one of the interfaces of package extension.
func Runners[T any](g *resources.Registry) (out []T) {
	for _, n := range native {
		runner, _ := g.Find(n.agent) // the registry of a test may lack it
		if t, ok := runner.(T); ok {
			out = append(out, t)
		}
	}
	return out
}

// RunController runs the DLM's controller if the process was started as that, and otherwise returns false at once.
func RunController(args []string) bool { return controller.Main(args) }

// RunsLockManager reports whether a node has registered a controller of the DLM, given its transient attributes.
func RunsLockManager(attribute func(name string) string) bool {
	token := attribute(lockspace.Attribute)
	return token != "" && token != lockspace.Off
}

// ProtectAddresses keeps the agents from removing the node's own addresses.
func ProtectAddresses(stateDir string, addresses []string) error {
	return vip.Protect(stateDir, addresses)
}

// Names lists the agents that can be called as OCF executables, sorted.
func Names() (out []string) {
	for _, n := range native {
		out = append(out, n.agent.Type)
	}
	slices.Sort(out)
	return out
}

// IsAgent says whether a program called by that name is one of the agents.
func IsAgent(name string) bool { return find(name) >= 0 }

func find(name string) int {
	for i, n := range native {
		if n.agent.Type == name {
			return i
		}
	}
	return -1
}

// The daemon finds these interfaces by type assertion, so a changed signature would otherwise go unnoticed.
var (
	_ output.Reader                = (*process.Runner)(nil)
	_ output.Reader                = (*postgres.Runner)(nil)
	_ output.Reader                = (*systemd.Runner)(nil)
	_ output.Reader                = ocf.Services{}
	_ extension.Maintainer         = (*balancer.Runner)(nil)
	_ extension.Maintainer         = (*member.Runner)(nil)
	_ extension.Sampler            = (*balancer.Runner)(nil)
	_ extension.ChangeReviewer     = (*member.Runner)(nil)
	_ extension.Sampler            = (*dlm.Runner)(nil)
	_ extension.Coordinated        = (*dlm.Runner)(nil)
	_ extension.Blocker            = (*dlm.Runner)(nil)
	_ extension.Sampler            = (*dns.Runner)(nil)
	_ extension.Server             = (*vm.Runner)(nil)
	_ extension.Consoles           = (*vm.Runner)(nil)
	_ extension.DefinitionReviewer = (*vm.Runner)(nil)
	_ extension.ChangeReviewer     = (*vm.Runner)(nil)
)
