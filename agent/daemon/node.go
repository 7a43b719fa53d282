package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/leadership"
	"paceline/agent/executor"
	"paceline/agent/network/links"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/server/parameters"
	"paceline/agent/services/alerts"
	"paceline/agent/services/attributes"
	"paceline/agent/services/config"
	"paceline/agent/services/contact"
	"paceline/agent/services/diagnostics"
	"paceline/agent/services/keyring"
	"paceline/agent/services/nodefiles"
	"paceline/agent/services/overview"
	"paceline/agent/services/pair"
	"paceline/agent/services/reach"
	"paceline/agent/services/secrets"
	"paceline/agent/services/selffencing"
	"paceline/agent/services/software"
	"paceline/agent/services/stonith"
	"paceline/agent/services/units"
	"paceline/agent/sites"
	"paceline/agent/sites/bulletin"
	"paceline/agent/store"
	"paceline/agent/sys/durable"
	"paceline/agent/timeline"
	"paceline/fencing/bmc"
	"paceline/resources"
	connection "paceline/resources/agents/remote"
	"paceline/resources/builtin"
	"paceline/resources/extension"
	"paceline/resources/host/watch"
)

// node is this machine as a member of its cluster.
type node struct {
	records

	d       *Daemon
	id      identity // who this machine is in this cluster: it gets another one when it leaves
	vitals  settings.Vitals
	file    config.File
	profile profile
	log     *slog.Logger

	past       *timeline.Recorder // what this node did as coordinator; nil if it cannot be kept
	keys       *keyring.Keyring
	secrets    *secrets.Secrets
	files      *nodefiles.Files
	links      *links.Net
	peer       *peer.Peer
	kept       *http.Transport // to the peer ports of others, for what is asked often
	asked      *nodeapi.Server // answers the other nodes
	store      *store.Store
	exec       *executor.Executor
	devices    *stonith.Fencer
	guard      *selffencing.Guard
	registry   *resources.Registry
	logs       *diagnostics.Logs
	members    *membership.Membership
	leadership *leadership.Monitor
	attributes *attributes.Manager
	pair       *pair.Pair
	reach      *reach.Service
	units      *units.Units
	parameters *parameters.Review
	commits    commitChanges
	software   *software.Watcher
	overview   *overview.Overview // what agents of this node see of the cluster
	told       *diagnostics.Collector
	alerts     *alerts.Alerts
	tokens     *peer.Issued
	contact    *contact.Finder
	remotes    remotes // ties to remote nodes
	sites      *sites.Sites
	bulletins  *bulletin.Exchange

	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	parts   stack
	finders []func() []api.Problem // what parts find wrong with this node

	stopExecutor func() // may be called again

	viewed   watch.Signal                      // the view or unreached changed
	collided atomic.Pointer[membership.Member] // see noteCollision
	relayed  watch.Signal                      // a connection to a member needed a relay

	served time.Time // since when the peer port is served

	unscraped atomic.Pointer[error] // why nobody can read this node's figures; nil: somebody can, or nobody is to

	mu        sync.Mutex
	unreached []api.Problem // unreachable from here, although gossip reports them as alive
	view      membership.View

	confirmedOff map[string]time.Time // by name; see recordConfirmation
	diskTest     *diskTest            // under way; nil if none is
}

// startNode starts d.node. contacts are gossip addresses to begin with, beside those remembered. With late the machine may not have the
// node's address yet: the node then begins without the others.
func startNode(d *Daemon, f config.File, ring peer.Ring, contacts []string, late bool) (*node, error) {
	if err := selffencing.MayJoin(d.opt.DataDir); err != nil {
		return nil, err
	}
	p, err := profileFor(f.Profile)
	if err != nil {
		return nil, err
	}
	n := &node{d: d, id: d.id, file: f, profile: p, log: d.log, confirmedOff: map[string]time.Time{}}
	n.records = n.source
	n.ctx, n.cancel = context.WithCancel(d.ctx)
	if err := n.start(ring, contacts, late); err != nil {
		n.stop()
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.node = n
	return n, nil
}

// stop ends everything that start began, also where that failed halfway. Resources keep running.
func (n *node) stop() {
	n.cancel()
	n.parts.stop(n.log)
}

// start starts the parts of a node. Each part is made, run, asked for its problems and stopped by what stands here, and uses only parts
// above it.
func (n *node) start(ring peer.Ring, contacts []string, late bool) error {
	d, f, data := n.d, n.file, n.d.opt.DataDir
	var err error
	if n.past, err = timeline.Open(filepath.Join(data, "history"), d.opt.Version, n.log); err != nil {
		n.log.Error("cannot open the history; transitions will not be recorded", "err", err) // the cluster does without
	} else {
		n.parts.onStop("history", n.past.Close)
	}
	n.parts.onStop("loops", n.wg.Wait)
	started := make(chan struct{})

	n.asked = nodeapi.NewServer(d.server.PeerHandler())
	n.keys = keyring.New(keyring.Config{
		File: f, ID: n.id.ID, Version: d.opt.Version, Path: d.opt.keyPath(), Node: n, Logger: n.log,
		Accepted: func(ctx context.Context) error { return errors.Join(n.sites.Reseal(ctx), n.secrets.Reseal(ctx)) },
	}, ring)
	n.keys.Serve(n.asked)

	gossip, err := n.linked(late)
	if err != nil {
		return err
	}
	n.contact = contact.New(contact.Config{
		File: f, Path: filepath.Join(data, "peers.json"), View: n.View, Join: n.joinGossip, Unheard: n.keys.Fetch, Dial: n.plainDial(), Logger: n.log,
		Sole: n.isSole,
	})

	listen := f.PeerAddress()
	n.peer, err = peer.New(peer.Config{
		Keys: ring.Keys(), Identity: n.identity(), Listen: listen, NetListen: n.links.Listen, NetDial: n.links.Dial, Logger: n.log,
		Refuse: n.refuseRemoved,
	})
	if err != nil {
		return fmt.Errorf("listen on the peer port: %w", err)
	}
	n.parts.onStop("peer port", func() { n.peer.Close() })
	n.kept = n.peer.Transport()
	n.kept.DisableKeepAlives, n.kept.IdleConnTimeout = false, nodeapi.Timeout
	n.parts.onStop("idle connections", n.kept.CloseIdleConnections)

	askDisk.Handle(n.asked, n.handleDisk)
	n.store, err = store.Open(store.Config{
		StallIsShared: n.stallIsShared, BeforeWrite: d.opt.beforeWrite,
		ID: n.id.ID, Name: f.Node, Dir: data, Stream: &raftStream{n.peer, n.links, n.peer.Listener(peer.ALPNRaft)},
		Address: listen, Resolve: n.raftAddresses, Timings: n.profile.raft, Compaction: d.opt.compaction, Bootstrap: f.Bootstrap, Logger: n.log,
		FormatOf: n.logFormatOf,
	})
	if err != nil {
		return fmt.Errorf("open the cluster state: %w", err)
	}
	n.parts.onStop("store", func() { n.store.Close() })
	n.founded()
	if err := n.claimName(); err != nil {
		return err
	}
	n.secrets = secrets.New(n.ctx, secrets.Config{
		Name: f.Node, Node: n, Keys: n.keys.Current, Cache: d.opt.secretsPath(), Save: n.store.SaveCommitIndex, Plan: member{n}.Planned, Started: started, Logger: n.log,
	}, n.asked)

	n.overview = overview.New(overview.Config{Name: f.Node, Node: n, Changed: d.notify.Subscribe, Plan: n.plan, Sample: n.sample, Sites: n.otherSites, Pair: n.pairState, Alone: n.pairOverview, Logger: n.log}, n.asked)
	n.attributes = attributes.New(n.ctx, attributes.Config{
		Name: f.Node, ID: n.id.ID, Boot: n.id.Boot, File: filepath.Join(d.opt.RunDir, "private-attributes.json"), Node: n, Logger: n.log,
	}, n.asked)
	n.startRemotes(started)
	if err := n.startExecutor(); err != nil {
		return err
	}
	n.units = units.New(f.Node, n.overview.Units, n.registry, n.log)
	n.units.Disabled, n.units.Owners, n.units.Holdings = n.overview.DisabledUnits, n.overview.UnitOwners, n.exec.Holdings
	n.parameters = parameters.New(n.registry, n, n.asked)
	n.parameters.Secrets = n.secrets.Lookup
	n.files = nodefiles.New(d.opt.ConfigDir, []string{d.opt.keyPath(), d.opt.filePath()}, n, n.asked)
	n.software = n.newSoftware()
	n.pair = n.newPair()

	role := membership.RoleVoter
	if f.Witness {
		role = membership.RoleWitness
	}
	n.members, err = membership.Start(membership.Config{
		Name: f.Node, ID: n.id.ID, Incarnation: n.id.Incarnation, Boot: n.id.Boot, Address: f.Address, Port: f.GossipPort,
		PeerPort: f.PeerPort, Role: role, Version: d.opt.Version, Keys: n.keys.Gossip(), Cluster: f.Cluster, Profile: n.profile.gossip,
		Links: f.Links, Transport: gossip, Learn: n.learn, Collided: n.noteCollision,
		Refused: n.links.Refused, LogFormat: store.Format, Lineage: uint64(n.store.Lineage()), Logger: n.log,
	})
	if err != nil {
		return fmt.Errorf("start membership: %w", err)
	}
	n.parts.onStop("membership", n.members.Close)
	n.finders = []func() []api.Problem{
		n.linkProblems, n.keys.Problems, n.contact.Problems, n.addressProblems, n.units.Problems,
		n.memberProblems, n.peerProblems, n.storeProblems, n.lineageProblems, n.timeoutProblems, n.metricsProblems, n.reachProblems, n.guard.Problems,
	}
	n.reportLibraries(n.store.CheckLibrary(), n.members.CheckLibrary())

	n.leadership = leadership.New(n.ctx, leadership.Config{
		Self: n.identity(), Incarnation: n.id.Incarnation, MayBeCopy: n.mayBeCopy,
		Timing: n.profile.timing, Detect: n.profile.gossip.Detect(2),
		Store: n.store, Exec: n.exec, Disks: n.guard.Station(), History: n.past, View: n.View, Viewed: n.viewed.Subscribe, FenceAgent: n.devices.How,
		Dial: n.dialExecutor, DialRemote: n.dialRemote, Changed: d.notify.Notify, Uptime: d.opt.uptime, Logger: n.log,
		Announce: n.members.SetStanding, CheckDisk: n.checkDisk, RecordFence: n.recordFence,
		DialPlain: n.links.Dial, TicketLease: n.ticketLease, CompactFrom: d.opt.compactFrom, Reaches: n.reaches, Unusable: n.isUnusable,
	})
	n.sites = sites.New(sites.Config{
		Node: siteNode{n}, Dial: n.links.Dial, Uptime: d.opt.clock(), Changed: d.notify.Subscribe, Watch: n.store.Watch, Tokens: filepath.Join(data, "site-tokens.json"), Logger: n.log,
		Cluster: n.overview,
		Version: d.opt.Version, Uses: d.server.TicketUses,
	}, n.asked)
	n.bulletins = bulletin.New(bulletin.Config{
		Node: siteNode{n}, Sites: n.sites, Cluster: n.overview, Purging: d.server.PurgeLock(), Changed: d.notify.Subscribe, Notify: d.notify.Notify, Logger: n.log,
	})
	n.told = diagnostics.NewCollector(f.Node, n.asked, d.notify.Notify)
	n.alerts = alerts.New(alerts.Config{
		Name: f.Node, ID: n.id.ID, Cluster: f.Cluster, Version: d.opt.Version, File: filepath.Join(data, "alerts.json"), Node: n,
		Follow: n.store.Follow, Changed: d.notify.Subscribe, Status: d.server.Status, Logger: n.log,
		Tools: d.opt.toolsPath(), Socket: d.opt.socketPath(), Variables: d.opt.agentEnvironment, Secrets: n.secrets.Lookup, Given: n.exec.Given,
	}, n.asked)
	n.tokens = peer.OpenIssued(filepath.Join(data, "tokens.json"))
	n.registerMemberHandlers()

	close(started)
	n.served = time.Now()
	n.serve()
	for _, run := range []func(){
		n.watchViews, n.withdrawIfTwin, n.announceLineage, n.maintainWitnesses, n.checkPeers, n.notifyRemoved, n.leadership.Run, n.attributes.Run, n.serveMetrics,
	} {
		n.wg.Go(run)
	}
	n.wg.Go(func() { n.contact.Run(n.ctx, contacts) })
	for _, m := range builtin.Runners[extension.Maintainer](n.registry) {
		n.wg.Go(func() { m.Maintain(n.ctx) })
	}
	for _, run := range []func(context.Context){
		n.pair.Run, n.reach.Run, n.sites.Run, n.bulletins.Run, n.units.Run, n.units.Guard, n.software.Run, n.overview.Run, n.alerts.Run,
	} {
		n.wg.Go(func() { run(n.ctx) })
	}
	n.wg.Go(func() { n.overview.Follow(n.ctx, n.store.Watch(n.ctx), n.viewed.Subscribe(n.ctx)) })
	n.wg.Go(func() { diagnostics.ReportProblems(n.ctx, f.Node, n, n.problems, n.log) })
	return nil
}

// startExecutor starts the executor, with the agents and fencing devices that it runs and what ends this machine if it has to.
func (n *node) startExecutor() error {
	opt := &n.d.opt
	guard, err := selffencing.New(n.file, n.id.Boot, n.log)
	if err != nil {
		return err
	}
	guard.Open = opt.watchdog
	fencer := stonith.New(stonith.Config{
		Driver: opt.Devices, Pills: guard.Station(), BMCs: n.newBMCs(), Dir: filepath.Join(opt.RunDir, "fencing"), Logger: n.log,
		Cmapctl: filepath.Join(opt.toolsPath(), "corosync-cmapctl"), Variables: opt.agentEnvironment, Secrets: n.secrets.Lookup,
	})
	n.registry = opt.Registry
	if n.registry == nil {
		c := opt.agentConfig()
		c.Host, c.Guests = agentHost{n.overview, n.attributes.Ledger(), n}, n.outfit()
		n.registry = builtin.Registry(c)
	}
	n.logs = diagnostics.NewLogs(n.registry, n.secrets.Lookup)
	n.devices = fencer
	n.registry.RegisterClass("stonith", fencer)
	n.registry.Register(connection.Agent, connection.New(connection.Config{
		RunDir: opt.RunDir, Connections: n.remotes, ConnectGuest: n.remotes.ConnectGuest,
		StartMax: max(2*time.Second, n.profile.gossip.Detect(2)), // over slow links a machine needs seconds to enrol
	}))
	n.vitals = opt.vitals(n.file.Node, n.file.Addresses())
	c, err := guard.Protect(executor.Config{
		Node: n.file.Node, ID: n.id.ID, Incarnation: n.id.Incarnation, Boot: n.id.Boot, Machine: bmc.LocalIdentity("/").Encode(),
		Registry: n.registry, Dir: opt.DataDir, Fence: fencer.CarryOut, Uptime: opt.uptime, Logger: n.log,
		Permits: opt.permitsPath(), Given: opt.givenPath(), Screen: n.screen, Attributes: n.sessionAttributes, Outdates: n.attributes.Outdates, Secrets: n.secrets.Lookup,
	})
	if err != nil {
		return err
	}
	for _, b := range builtin.Runners[extension.Blocker](n.registry) {
		c.Blocked = b.Blocked
	}
	for _, m := range builtin.Runners[executor.Migrator](n.registry) {
		c.Migrator = m
	}
	if n.exec, err = executor.New(c); err != nil {
		return fmt.Errorf("start the executor: %w", err)
	}
	n.guard, guard.DataDir, guard.RunDir = guard, opt.DataDir, opt.RunDir
	guard.Start(n.exec)
	n.exec.ResumeWatchdog()
	n.stopExecutor = sync.OnceFunc(func() {
		closeExecutor(n.exec, n.log)
		guard.Stop()
	})
	n.parts.onStop("executor", n.stopExecutor)
	return nil
}

func closeExecutor(e *executor.Executor, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := e.Close(ctx); err != nil {
		log.Warn("operations were left running", "err", err)
	}
}

// founded takes the word that makes a node found its cluster out of its configuration, once it has: if it lost its data
// later it would found another one of the same name and key, whose entries pass for those of the real one's first term.
func (n *node) founded() {
	if !n.file.Bootstrap {
		return
	}
	n.file.Bootstrap = false
	if err := durable.WriteJSON(n.d.opt.filePath(), 0o644, n.file); err != nil {
		n.log.Error("this node would bootstrap a second cluster if it lost its data: remove \"bootstrap\" from its configuration", "path", n.d.opt.filePath(), "err", err)
	}
}

// serve answers at the peer port. The listeners are there before anybody is let in: who asks for a protocol that nobody serves yet is
// refused, and shown as a problem.
func (n *node) serve() {
	exec, peers, joins := n.peer.Listener(peer.ALPNExec), n.peer.Listener(peer.ALPNHTTP), n.peer.Listener(peer.ALPNJoin)
	n.serveMigrations()
	n.serveCoordinated()
	n.relayRemotes()
	n.wg.Go(func() { logEnd(n.ctx, n.log, "the peer port listener", n.peer.Serve()) })
	n.wg.Go(func() { n.serveExecutor(exec) })
	n.wg.Go(func() { logEnd(n.ctx, n.log, "the peer API", n.asked.Serve(n.ctx, peers)) })
	n.wg.Go(func() { n.serveJoins(joins) })
	var web chan<- string
	if n.d.opt.Page != nil {
		web = n.servePage()
	}
	n.wg.Go(func() { n.serveAccess(web) })
	n.wg.Go(n.keepLastKnown)
}

// raftStream gives raft its streams over the peer port, each over the link that it asks for.
type raftStream struct {
	peer  *peer.Peer
	links *links.Net
	net.Listener
}

func (s *raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := s.peer.DialBy(ctx, s.links.DialOne, string(address), peer.ALPNRaft)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (n *node) serveExecutor(l net.Listener) {
	var wg sync.WaitGroup
	defer wg.Wait()
	context.AfterFunc(n.ctx, func() { l.Close() })
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			if err := n.exec.Serve(n.ctx, c); err != nil && n.ctx.Err() == nil {
				n.log.Debug("coordinator session ended", "err", err)
			}
		})
	}
}

// watchViews keeps the newest view and tells those who wait for it.
func (n *node) watchViews() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case v, ok := <-n.members.Views():
			if !ok {
				return
			}
			select {
			case n.d.opt.Stirred <- len(v.Members):
			default:
			}
			n.observeLineages(v)
			n.mu.Lock()
			n.view = v
			n.mu.Unlock()
			n.followLinks(v)
			n.viewed.Notify()
			n.d.notify.Notify()
			n.contact.Learn(v, n.State())
		}
	}
}
