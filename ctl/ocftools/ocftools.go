package ocftools

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources/ocf"
)

// daemon is what the tools ask of this node's daemon.
type daemon interface {
	Attributes(ctx context.Context, want api.Attribute) (*api.AttributesReply, error)
	SetAttributes(ctx context.Context, r api.AttributesRequest) error
	Health(ctx context.Context) (*api.Health, error)
	Status(ctx context.Context) (*api.Status, error)
	Configuration(ctx context.Context, revision uint64) (*api.ConfigurationReply, error)
	LastConfiguration(ctx context.Context) (*api.ConfigurationReply, error)
	CIB(ctx context.Context) (*api.CIBReply, error)
	LastCIB(ctx context.Context) (*api.CIBReply, error)
	Change(ctx context.Context, r api.ChangeRequest) (*api.ChangeReply, error)
	Agents(ctx context.Context) (*api.AgentsReply, error)
	Resource(ctx context.Context, resource, verb string, r api.ResourceRequest) (*api.ChangeReply, error)
	ResourceValue(ctx context.Context, resource string, r api.ValueRequest) (*api.ChangeReply, error)
	Refresh(ctx context.Context, r api.CleanupRequest) (*api.ChangeReply, error)
	Ticket(ctx context.Context, ticket string, r api.TicketRequest) (*api.ChangeReply, error)
	Wait(ctx context.Context, revision uint64, d time.Duration) (*api.WaitReply, error)
	NodeValue(ctx context.Context, node string, r api.ValueRequest) (*api.ChangeReply, error)
	Cleanup(ctx context.Context, r api.CleanupRequest) (*api.ChangeReply, error)
	Failcount(ctx context.Context, resource string, r api.FailcountRequest) (*api.ChangeReply, error)
}

// call is one call of a tool.
type call struct {
	ctx     context.Context
	name    string
	args    []string
	env     func(string) string
	daemon  daemon
	stdin   io.Reader
	stdout  io.Writer
	stderr  io.Writer
	out     output
	verbose bool

	// For DRBD's handlers: what DRBD says of a resource, a call that goes on when this one has ended, and the system's log.
	drbd    func(ctx context.Context, resource string) (string, error)
	later   func(name string, args ...string) error
	journal func(text string)
}

func (c *call) status() (*api.Status, error)  { return c.daemon.Status(c.ctx) }
func (c *call) state() (*api.CIBReply, error) { return c.daemon.CIB(c.ctx) }
func (c *call) health() (*api.Health, error)  { return c.daemon.Health(c.ctx) }

// tools is the table of names.
var tools = map[string]func(*call) error{
	"attrd_updater":        attrdUpdater,
	"cibadmin":             cibAdmin,
	"corosync-cmapctl":     cmapTool,
	"corosync-quorumtool":  quorumTool,
	"crm-fence-peer.9.sh":  crmFencePeer,
	"crm-fence-peer.sh":    crmFencePeer,
	unfenceName:            crmUnfencePeer,
	"crm-unfence-peer.sh":  crmUnfencePeer,
	"crm_attribute":        crmAttribute,
	"crm_diff":             crmDiff,
	"crm_failcount":        crmFailcount,
	"crm_master":           crmMaster,
	"crm_mon":              crmMon,
	"crm_node":             crmNode,
	"crm_resource":         crmResource,
	"crm_shadow":           crmShadow,
	"crm_simulate":         crmSimulate,
	"crm_standby":          crmStandby,
	"crm_ticket":           crmTicket,
	"crm_verify":           crmVerify,
	"crmadmin":             crmAdmin,
	"dlm_tool":             dlmTool,
	"iso8601":              iso8601,
	"pacemaker-based":      optionMetadata(optionsOf("based")),
	"pacemaker-controld":   optionMetadata(optionsOf("controld")),
	"pacemaker-fenced":     optionMetadata(cib.DeviceParameters),
	"pacemaker-schedulerd": optionMetadata(optionsOf("schedulerd")),
	"pacemakerd":           pacemakerd,
	"stonith_admin":        stonithAdmin,
}

// Names lists the names that the program answers to as a tool.
func Names() []string {
	return lists.SortedKeys(tools)
}

// AgentNames lists the tools that come first on the PATH of agents. The others serve DRBD, pcs and crmsh: an agent that found one of them
// might conclude that Corosync runs, or miss an option of the real program.
func AgentNames() []string {
	names := slices.DeleteFunc(Names(), func(name string) bool {
		return strings.HasPrefix(name, "pacemaker") ||
			slices.Contains([]string{"corosync-quorumtool", "crm-fence-peer.sh", "crm-unfence-peer.sh", "crm_shadow", "crm_simulate", "iso8601", "stonith_admin"}, name)
	})
	return append(names, ocf.DaemonsDir+"/pacemakerd")
}

// Main runs the tool of that name with the process's environment and streams, and returns its exit code.
func Main(name string, args []string) (exitCode int) {
	client := connect(name, cmp.Or(os.Getenv("PACELINE_SOCKET"), api.SocketDefault), os.Getenv)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), budget)
	defer cancel()
	if os.Getenv("OCF_RESOURCE_INSTANCE") != "" {
		ctx = api.WithOccasion(ctx, api.ByAgent)
	}
	c := &call{ctx: ctx, name: name, args: args, env: os.Getenv, daemon: client, stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr,
		drbd: drbdEvents, later: inBackground, journal: func(text string) { toJournal(name, text) }}
	if !terminal() {
		c.daemon = client.By(c.origin())
	}
	return run(c)
}

// terminal says whether a person typed the call, or the script that makes it: agents, handlers and timers have no terminal.
func terminal() bool {
	f, err := os.Open("/dev/tty")
	return err == nil && f.Close() == nil
}

func run(c *call) int {
	tool := tools[c.name]
	if tool == nil {
		fmt.Fprintf(c.stderr, "unknown tool %s: expected one of %v\n", c.name, Names())
		return exitUsage
	}
	c.daemon = c.target()
	err := tool(c)
	c.reportRejection(err)
	code := c.codeOf(err)
	if err := c.finish(code); err != nil && code == exitOK {
		return c.codeOf(err)
	}
	return code
}

// longer gives the call the time that it was told to take, in the place of the budget.
func (c *call) longer(d time.Duration) context.CancelFunc {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), d+budget)
	c.ctx = ctx
	return cancel
}

// origin says who asks: the resource whose agent calls.
func (c *call) origin() string {
	if r := c.env("OCF_RESOURCE_INSTANCE"); r != "" {
		return "resource " + r
	}
	return c.name
}
