package daemon

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/server"
	"paceline/agent/server/status"
	"paceline/agent/services/config"
	"paceline/agent/sites"
)

// ErrArbitrator is returned by Run on a machine that is, or has just become, an arbitrator. The caller then runs RunArbitrator.
var ErrArbitrator = errors.New("this machine is a site arbitrator")

func (o *Options) arbitratorPath() string { return filepath.Join(o.DataDir, "arbitrator.json") }

// isArbitrator reports whether this machine has an arbitrator's file and is not a cluster member.
func (o *Options) isArbitrator() bool { return o.isOutsiderWith(o.arbitratorPath()) }

func (o *Options) arbitratorConfig() (sites.ArbitratorConfig, error) {
	f, err := sites.OpenFile(o.arbitratorPath())
	c := sites.ArbitratorConfig{File: f, Uptime: o.clock(), Logger: o.Logger, Version: o.Version}
	if o.network != nil {
		c.Listen, c.Dial = o.network.Listen, o.network.Dial
	}
	return c, err
}

// candidate is a machine that belongs to no cluster, and may become an arbitrator.
type candidate struct{ d *Daemon }

func (c candidate) Sites(context.Context) *api.Sites {
	cfg, err := c.d.opt.arbitratorConfig()
	if err != nil {
		return nil
	}
	return sitesOf(cfg.File.View())
}

// BecomeSite makes this machine an arbitrator; Run then returns ErrArbitrator.
func (c candidate) BecomeSite(ctx context.Context, r api.SiteRequest) error {
	d := c.d
	release, err := d.reserve("site join", false)
	if err != nil {
		return err
	}
	defer release()
	t, err := siteToken(r.Token)
	if err != nil {
		return err
	}
	f, err := config.New("", r.Name, "", nil, 0, r.Port, "")
	if err != nil && len(r.Addresses) == 0 {
		return api.Errorf(api.CodeUsage, "", "%v", err).WithHint("use --address to set the address at which the sites reach this machine")
	}
	at := r.Addresses
	if len(at) == 0 {
		at = []string{f.PeerAddress()}
	}
	cfg, err := d.opt.arbitratorConfig()
	if err != nil {
		return err
	}
	if err := sites.JoinAsArbitrator(ctx, cfg, t, f.Node, ":"+strconv.Itoa(f.PeerPort), at); err != nil {
		return err
	}
	close(d.arbitrator)
	return nil
}

func (candidate) notASite() error {
	return api.Errorf(api.CodeRefused, "", "this machine is neither a site nor an arbitrator")
}

func (c candidate) LeaveSites(context.Context, api.SiteLeaveRequest) error { return c.notASite() }

func (c candidate) SiteToken(context.Context, time.Duration) (api.TokenReply, error) {
	return api.TokenReply{}, c.notASite()
}

func (c candidate) SiteTicket(context.Context, string, api.SiteTicketRequest) error {
	return c.notASite()
}

// arbitratorDaemon is the daemon of an arbitrator: one port, one file, and a control socket.
type arbitratorDaemon struct {
	candidate
	outsider
	opt  *Options
	part *sites.Arbitrator
	name string
	left chan struct{} // closed when it has left the sites
	once sync.Once
}

// ErrLeftSites is returned by RunArbitrator when the machine has left the sites. The caller then runs Run.
var ErrLeftSites = errors.New("this machine is no longer an arbitrator")

// RunArbitrator runs an arbitrator until ctx ends, or leave or restart is closed. It needs no graceful shutdown: its promises are on disk.
func RunArbitrator(ctx context.Context, opt Options, leave, restart <-chan struct{}) error {
	opt.complete()
	cfg, err := opt.arbitratorConfig()
	if err != nil {
		return err
	}
	a := &arbitratorDaemon{opt: &opt, name: cfg.File.Identity().Name, left: make(chan struct{})}
	a.outsider = a.refuse
	if a.part, err = sites.NewArbitrator(cfg); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	failed := make(chan error, 2)
	wg.Go(func() { failed <- a.part.Run(ctx) })
	s := server.New(server.Config{Daemon: a, Cluster: func() *server.Cluster { return nil }, Arbitrator: a, Group: opt.Group, Logger: opt.Logger})
	l, err := s.ListenUnix(opt.socketPath())
	if err != nil {
		return err
	}
	wg.Go(func() {
		if err := s.ServeUnix(ctx, l); err != nil {
			failed <- fmt.Errorf("serve the control socket: %w", err)
		}
	})
	opt.Logger.Info("site arbitrator starting", "version", opt.Version, "name", a.name, "address", cfg.File.Identity().Listen)
	opt.Ready()
	leave, restart = reloadGate{opt: &opt}.watch(ctx, leave, restart)
	select {
	case <-ctx.Done():
	case <-leave:
	case <-restart:
	case <-a.left:
		err = ErrLeftSites
	case err = <-failed:
	}
	return err
}

func (a *arbitratorDaemon) Live(context.Context) status.Live {
	return status.Live{Node: a.name, Version: a.opt.Version, Arbitrates: true}
}

func (a *arbitratorDaemon) Sites(context.Context) *api.Sites {
	select {
	case <-a.left:
		return nil
	default:
		return sitesOf(a.part.View())
	}
}

func (a *arbitratorDaemon) BecomeSite(context.Context, api.SiteRequest) error {
	return a.refuse("join sites")
}

func (a *arbitratorDaemon) LeaveSites(ctx context.Context, r api.SiteLeaveRequest) error {
	if r.Name != "" && r.Name != a.name {
		return api.Errorf(api.CodeRefused, "", "this machine is an arbitrator and can remove only itself").WithHint("run the command at a site")
	}
	if err := a.part.Leave(ctx, r.Yes); err != nil {
		return confirmAlone(err)
	}
	a.once.Do(func() { close(a.left) })
	return nil
}

func (a *arbitratorDaemon) refuse(what string) error {
	return api.Errorf(api.CodeRefused, what, "this machine is the site arbitrator %s", a.name).WithHint("run `paceline site leave` to end its role as an arbitrator")
}
