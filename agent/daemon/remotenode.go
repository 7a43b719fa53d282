package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
	"paceline/agent/network/peer"
	"paceline/agent/network/remote"
	"paceline/agent/server"
	"paceline/agent/services/attributes"
	"paceline/agent/services/diagnostics"
	"paceline/agent/services/overview"
	"paceline/agent/services/secrets"
	"paceline/agent/services/units"
	"paceline/fencing/bmc"
	"paceline/resources/builtin"
	"paceline/resources/host/watch"
)

// RemoteOptions are the additional options of a remote node's daemon.
type RemoteOptions struct {
	// Token makes this machine a remote node. A token that was already used here is ignored.
	Token string
	// Listen is the host:port or :port that members connect to; empty: all addresses, with the token's port.
	Listen string
}

// becomeRemote stores a remote node's credentials. The daemon then continues as that node, and waits for a member to connect.
func (d *Daemon) becomeRemote(req api.JoinRequest) (api.JoinReply, error) {
	if req.Node != "" || req.Address != "" || len(req.Links)+len(req.SBD) > 0 || req.Witness || req.Watchdog != "" {
		return api.JoinReply{}, api.Errorf(api.CodeUsage, "cluster join",
			"this is a remote node token: it determines the name, port and cluster, and accepts no other options")
	}
	creds, err := remote.OpenCredentials(d.opt.remotePath(), req.Token)
	if err != nil {
		return api.JoinReply{}, api.Errorf(api.CodeUsage, "cluster join", "%v", err)
	}
	if creds.Elsewhere {
		if err := d.opt.forgetJournal(); err != nil { // its terms have nothing to do with those of the new cluster
			return api.JoinReply{}, err
		}
	}
	close(d.remote)
	now := creds.Now()
	return api.JoinReply{Node: now.Node, Address: ":" + now.Port, Role: api.RoleRemote}, nil
}

// remoteNode is this machine as a remote node: an executor and agents behind one port. It has no gossip, log, votes or cluster key.
type remoteNode struct {
	records
	outsider

	opt    Options
	creds  *remote.Credentials
	server *remote.Server
	exec   *executor.Executor
	known  *secrets.Cache
	logs   *diagnostics.Logs
	units  *units.Units
	rejoin chan string // receives a new token
	parts  stack
	calls  server.AgentCalls
	vitals atomic.Pointer[settings.Vitals]
	// cluster reaches the connected member. It is set after the executor has started.
	cluster atomic.Pointer[http.RoundTripper]
	wg      sync.WaitGroup
}

// RunRemote runs the daemon of a remote node until ctx ends or restart is closed (its resources then keep running), or until leave is
// closed (the cluster then moves them away first). It returns when everything that it started has ended.
func RunRemote(parent context.Context, opt Options, cfg RemoteOptions, leave, restart <-chan struct{}) error {
	opt.complete()
	if _, err := os.Stat(opt.filePath()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("this machine is a cluster node: %s exists (hint: run `paceline cluster leave` to remove it from the cluster)", opt.filePath())
	}
	ctx, cancel := context.WithCancel(parent)
	n := &remoteNode{opt: opt, rejoin: make(chan string, 1)}
	n.records, n.outsider = n.source, n.refuse
	defer n.parts.stop(opt.Logger)
	defer cancel() // first, because the parts wait for their goroutines
	if err := n.start(ctx, cfg); err != nil {
		return err
	}
	opt.Ready()
	leaving, restarting := reloadGate{opt: &opt, exec: n.exec}.watch(ctx, leave, restart)
	select {
	case <-ctx.Done():
	case <-leaving:
		n.leave(ctx)
		n.units.Release(false)
	case <-restarting:
	case cfg.Token = <-n.rejoin:
		cancel()
		n.parts.stop(opt.Logger)
		return RunRemote(parent, opt, cfg, leave, restart)
	}
	return nil
}

func (n *remoteNode) start(ctx context.Context, cfg RemoteOptions) error {
	id, err := n.opt.identity()
	if err != nil {
		return fmt.Errorf("determine the node's identity: %w", err)
	}
	if n.creds, err = remote.OpenCredentials(n.opt.remotePath(), cfg.Token); err != nil {
		return err
	}
	if n.creds.Elsewhere {
		if err := n.opt.forgetJournal(); err != nil { // its terms have nothing to do with those of the new cluster
			return err
		}
	}
	name := n.creds.Now().Node
	registry := n.opt.Registry
	if registry == nil {
		c := n.opt.agentConfig()
		c.ClusterName = func() string { return n.creds.Now().Cluster }
		registry = builtin.Registry(c)
	}
	n.vitals.Store(new(n.opt.vitals(name, nil)))
	n.known = secrets.NewCache(ctx, n.opt.secretsPath(), n.askSecret, n.opt.Logger)
	n.logs = diagnostics.NewLogs(registry, n.known.Lookup)
	n.calls.CannotWait = func() bool { return n.exec.Status().CutOff != "" && n.exec.OnlyStops() }
	n.calls.Attributes = attributes.NewRemote(ctx, name, n.calls.CannotWait, n.opt.Logger)
	n.exec, err = executor.New(executor.Config{
		Secrets: n.known.Lookup, Screen: n.screen, Permits: n.opt.permitsPath(), Given: n.opt.givenPath(), Machine: bmc.LocalIdentity("/").Encode(),
		Node: name, ID: name, Incarnation: id.Incarnation, Boot: id.Boot, Registry: registry, Dir: n.opt.DataDir, Uptime: n.opt.uptime, Logger: n.opt.Logger,
		Blocked: n.calls.Blocked, Outdates: n.calls.Attributes.Outdates,
	})
	if err != nil {
		return fmt.Errorf("start the executor: %w", err)
	}
	n.parts.onStop("executor", func() { closeExecutor(n.exec, n.opt.Logger) })
	listen := peer.ListenTCP
	if n.opt.network != nil {
		listen = n.opt.network.Listen
	}
	l, err := listen(ctx, cmp.Or(cfg.Listen, ":"+n.creds.Now().Port))
	if err != nil {
		return fmt.Errorf("listen for cluster connections: %w", err)
	}
	n.server = remote.NewServer(remote.ServerConfig{
		Credentials: n.creds, Listener: l, Release: n.opt.Version, Boot: id.Boot, Incarnation: id.Incarnation, Logger: n.opt.Logger,
		Answer: server.RecordsHandler(name, n),
		Execute: func(ctx context.Context, c net.Conn) {
			n.reachedAt(c.LocalAddr())
			if err := n.exec.Serve(ctx, c); watch.Failed(ctx, err) {
				n.opt.Logger.Debug("coordinator session ended", "err", err)
			}
		},
	})
	n.cluster.Store(new(n.server.Transport()))
	n.parts.onStop("port", n.wg.Wait)
	n.wg.Go(func() { logEnd(ctx, n.opt.Logger, "the listener for cluster connections", n.server.Serve(ctx)) })
	var configured overview.Remote
	n.units = units.New(name, func() ([]string, bool) { return configured.Units(ctx, *n.cluster.Load(), n.exec.Status().Epoch) }, registry, n.opt.Logger)
	n.units.Owners, n.units.Holdings = configured.UnitOwners, n.exec.Holdings
	n.wg.Go(n.calls.Attributes.Run)
	n.wg.Go(func() { n.units.Run(ctx) })
	n.wg.Go(func() { n.units.Guard(ctx) })
	if n.opt.network == nil { // a simulated node has no local clients
		if err := n.serveSocket(ctx); err != nil {
			return err
		}
	}
	n.opt.Logger.Info("remote node starting", "version", n.opt.Version, "node", name, "address", l.Addr().String(), "boot", id.Boot, "incarnation", id.Incarnation)
	return nil
}

func (n *remoteNode) askSecret(ctx context.Context, name string) (string, error) {
	t := n.cluster.Load()
	if t == nil {
		return "", errors.New("this node is still starting")
	}
	return secrets.AskMember(ctx, *t, name)
}
