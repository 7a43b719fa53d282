package daemon

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/memberlist"

	"paceline/agent/store"
	"paceline/fencing"
	"paceline/fencing/watchdog"
	"paceline/resources"
	"paceline/resources/host/secret"
)

// Default directories.
const (
	ConfigDir = "/etc/paceline"
	DataDir   = "/var/lib/paceline"
	RunDir    = "/run/paceline"
)

// Options configure a daemon. Empty fields get the defaults.
type Options struct {
	ConfigDir string
	DataDir   string // survives a power loss
	RunDir    string // must be emptied by a reboot: the boot identity lives there
	Version   string
	Logger    *slog.Logger
	// Registry holds the resource agents; nil means the built-in ones. Devices runs fence devices; nil means the fence-agents family.
	Registry *resources.Registry
	Devices  fencing.Driver
	// Ready is called once when the daemon answers on its socket.
	Ready func()
	// Reload examines the daemon that follows in a reload.
	Reload Reload
	// Stirred receives the member count when a member joins or leaves, which announces work. The send does not block. It may be nil.
	Stirred chan int
	// Page creates the web UI that is served at the option web-listen; nil disables it.
	Page Page
	// network replaces the kernel's, for simulation; nil is the kernel's.
	network network
	// compaction replaces the store's, for simulation, where a log of thousands of entries takes too long.
	compaction store.Compaction
	// compactFrom is leadership.Config.CompactFrom, for simulation, whose clusters are small.
	compactFrom int
	// beforeWrite fails or stalls the state disk, for simulation; nil otherwise.
	beforeWrite func() error
	// uptime replaces the time since the machine's boot, for simulation; nil is the kernel's.
	uptime func() time.Duration
	// watchdog replaces the configured watchdog device, for simulation.
	watchdog func() (watchdog.Timer, error)
	// Group is the group whose members may use the control socket, beside root; empty: haclient.
	Group string
	// Metrics is the host:port of the Prometheus endpoint; empty: the value in paceline.json.
	Metrics string
	// Program is the path of this executable. Resource agents get links to it in their PATH, named after the tools that they call
	// (crm_attribute etc.); empty: no links.
	Program string
	// Tools are the names of those links.
	Tools []string
}

// network replaces the kernel's network in simulations.
type network interface {
	Gossip(address string, port int) (memberlist.Transport, error)
	Listen(ctx context.Context, address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

func (o *Options) complete() {
	o.ConfigDir, o.DataDir, o.RunDir = cmp.Or(o.ConfigDir, ConfigDir), cmp.Or(o.DataDir, DataDir), cmp.Or(o.RunDir, RunDir)
	o.Version = cmp.Or(o.Version, "devel")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Ready == nil {
		o.Ready = func() {}
	}
	secret.Reserve(o.keyPath(), o.secretsPath(), o.givenPath(), o.logPath(), o.snapshotsPath(), filepath.Join(o.ConfigDir, "web"), filepath.Join(o.DataDir, "history"),
		filepath.Join(o.DataDir, "*.json*"))
}

func (o *Options) filePath() string { return filepath.Join(o.ConfigDir, "paceline.json") }
func (o *Options) keyPath() string  { return filepath.Join(o.ConfigDir, "key") }

// secretsPath caches the secrets that a node without a log was given.
func (o *Options) secretsPath() string { return filepath.Join(o.RunDir, "secrets.json") }

// givenPath holds the values that are masked in the output of services.
func (o *Options) givenPath() string { return filepath.Join(o.RunDir, "masked.json") }

// remotePath holds a remote node's credentials.
func (o *Options) remotePath() string { return filepath.Join(o.DataDir, "remote.json") }

// isRemoteNode reports whether this machine has a remote node's credentials and is not a cluster member.
func (o *Options) isRemoteNode() bool { return o.isOutsiderWith(o.remotePath()) }

// isOutsiderWith reports whether this machine has a file and is not a cluster member.
func (o *Options) isOutsiderWith(path string) bool {
	_, member := os.Stat(o.filePath())
	_, err := os.Stat(path)
	return err == nil && errors.Is(member, fs.ErrNotExist)
}

// RemoteOrArbitrator reports whether the files on disk make this machine a remote node or an arbitrator.
func RemoteOrArbitrator(opt Options) bool {
	opt.complete()
	return opt.isRemoteNode() || opt.isArbitrator()
}

// logPath and snapshotsPath are created by the store.
func (o *Options) logPath() string       { return filepath.Join(o.DataDir, "raft.db") }
func (o *Options) snapshotsPath() string { return filepath.Join(o.DataDir, "snapshots") }

func (o *Options) jobLogs() string { return filepath.Join(o.DataDir, "jobs") }

func (o *Options) traceDir() string { return filepath.Join(o.DataDir, "trace") }
