// Command pacelined is paceline's daemon: one runs on every node. Under another name - a link in an OCF folder, for
// example /usr/lib/ocf/resource.d/paceline/vip - it is that native resource agent as an OCF executable, and as crm_attribute,
// crm_master, attrd_updater, crm_node or crm_resource it is that tool, for the agents that call it.
//
// On a machine that joined sites as an arbitrator it is that: one port and one file.
//
// "pacelined remote" is the daemon of a remote node: a machine that runs services for a cluster without being a member. In the container of a bundle
// the program is the first process (as pacemaker-remoted) and the command line (as paceline).
//
// Signals: SIGTERM and SIGINT leave the cluster in good order, which moves the node's resources away first; SIGHUP ends the
// daemon with status 75 and leaves its resources running, for upgrades and restarts: it tells the others to wait for it, and the
// shipped unit starts it anew. A second signal ends it at once.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"paceline/agent"
	"paceline/agent/ocftools"
	"paceline/ctl"
	"paceline/fencing/watchdog"
	"paceline/resources/builtin"
	"paceline/resources/guest"
	"paceline/resources/job"
)

// version is set by the linker (-X main.version=...).
var version = "devel"

// exitRestart is EX_TEMPFAIL of sysexits.h: the service manager is to start the daemon again.
const exitRestart = 75

func main() {
	if watchdog.Keeper(os.Args) || job.Attend(os.Args) {
		return
	}
	if name := filepath.Base(os.Args[0]); builtin.IsAgent(name) {
		os.Exit(builtin.OCFMain(append([]string{name}, os.Args[1:]...), os.Environ()))
	} else if slices.Contains(ocftools.Names(), name) {
		os.Exit(ocftools.Main(name, os.Args[1:]))
	} else if name == filepath.Base(guest.Daemon) {
		os.Exit(firstProcess())
	} else if name == filepath.Base(guest.Client) {
		os.Exit(client())
	}
	os.Exit(run())
}

func run() int {
	var opt agent.Options
	how, remote := agent.RemoteOptions{}, len(os.Args) > 1 && os.Args[1] == "remote"
	flags := flag.NewFlagSet("pacelined", flag.ExitOnError)
	flags.StringVar(&opt.ConfigDir, "config-dir", agent.ConfigDir, "folder of paceline.json and the cluster key")
	flags.StringVar(&opt.DataDir, "data-dir", agent.DataDir, "folder of the cluster's state and the journal; must survive a power cut")
	flags.StringVar(&opt.RunDir, "run-dir", agent.RunDir, "folder of the control socket; must be emptied by a reboot")
	logLevel := flags.String("log-level", "info", "debug, info, warn or error")
	showVersion := flags.Bool("version", false, "print the version and exit")
	args, usage := os.Args[1:], "usage: pacelined [flags]\n       pacelined remote [flags]\n\nThe daemon of a paceline cluster node; with remote, that of a remote node. It is administered with paceline(8).\n\n"
	if remote {
		args, usage = os.Args[2:], "usage: pacelined remote [flags]\n\nThe daemon of a remote node: a machine that runs services for a cluster without being a member.\n\n"
		flags.StringVar(&how.Token, "token", os.Getenv("PACELINE_REMOTE_TOKEN"), "`token` that makes this machine a remote node (paceline node token NAME, on a member); needed once, and harmless later")
		flags.Func("token-file", "`file` that has the token", func(path string) (err error) {
			how.Token, err = readToken(path)
			return err
		})
		flags.StringVar(&how.Listen, "listen", "", "`address:port` at which members call (default: every address, and the port that the token names)")
	} else {
		flags.StringVar(&opt.Metrics, "metrics", "", "`address:port` at which Prometheus reads this node's figures (default: \"metrics\" of paceline.json)")
	}
	flags.Usage = func() {
		fmt.Fprint(flags.Output(), usage)
		flags.PrintDefaults()
	}
	_ = flags.Parse(args) // it exits where it fails
	if flags.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "error: pacelined takes no arguments, got %q\nhint: paceline --help lists the commands\n", flags.Args())
		return 2
	}
	if *showVersion {
		fmt.Println("pacelined", version)
		return 0
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(*logLevel)); err != nil {
		fmt.Fprintf(os.Stderr, "error: --log-level %q: debug, info, warn or error\n", *logLevel)
		return 2
	}
	opt.Version = version
	opt.Program, _ = os.Executable() // without one there are no tools for agents, and the daemon says so
	opt.Logger = newLog(level)
	opt.Ready = func() { daemon.SdNotify(false, daemon.SdNotifyReady) } // nobody listening is no error

	if remote {
		return serve(opt, func(ctx context.Context, leave, restart <-chan struct{}) error {
			return agent.RunRemote(ctx, opt, how, leave, restart)
		})
	}
	ctl.Version = version
	opt.Page = ctl.Page
	opt.Stirred = make(chan int, 1)
	return serve(opt, func(ctx context.Context, leave, restart <-chan struct{}) error {
		for {
			err := agent.Run(ctx, opt, leave, restart)
			if errors.Is(err, agent.ErrRemoteNode) {
				return agent.RunRemote(ctx, opt, how, leave, restart)
			}
			if errors.Is(err, agent.ErrArbitrator) {
				err = agent.RunArbitrator(ctx, opt, leave, restart)
			}
			if !errors.Is(err, agent.ErrLeftSites) {
				return err
			}
		}
	})
}

// serve runs a daemon until a signal ends it, and returns the exit status.
func serve(opt agent.Options, run func(ctx context.Context, leave, restart <-chan struct{}) error) int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	leave, anew := make(chan struct{}), make(chan struct{})
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	var restart atomic.Bool
	go func() {
		first := <-signals
		restart.Store(first == syscall.SIGHUP)
		if first == syscall.SIGHUP {
			opt.Logger.Info("the daemon ends to start anew, and leaves its resources running", "signal", first)
			close(anew)
		} else {
			daemon.SdNotify(false, daemon.SdNotifyStopping)
			close(leave)
		}
		for s := range signals {
			opt.Logger.Warn("asked a second time: the daemon ends now and leaves its resources running", "signal", s)
			restart.Store(s == syscall.SIGHUP)
			cancel()
		}
	}()
	go tune(ctx, opt.Stirred)
	good := pace(opt.RunDir, opt.Logger, ctx.Done(), leave, anew)
	if err := run(ctx, leave, anew); err != nil {
		opt.Logger.Error("pacelined can not go on", "err", err)
		if !toJournal() {
			fmt.Fprintf(os.Stderr, "error: %v\n", err)
		}
		return 1
	}
	good()
	if restart.Load() {
		return exitRestart
	}
	return 0
}
